"""Records what the checkout offers and stores, for a release: `python -m tests.released.record VERSION`.

The documented names, the options and the routes replace those in the JSON files of this folder, and the stored files go into the folder VERSION.
The tests of this folder must pass first, because today's signatures and routes replace the recorded ones.
Then add VERSION to `RELEASES`, and run this.
"""

import inspect
import json
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import chdir
from enum import EnumType
from pathlib import Path
from typing import Any

import click
import quorate

from checker.cli.app import group
from checker.engine.native.partitions import checkpoint
from impl.cluster.client import Client
from tests.released.test_stored_by_commit import HERE, SERVICES, USER_SERVICES, copy_specs

PUT = ["kv put greeting hello"]
TRANSFER = ["transfer cash@n1 bob@n2 30"]
WRITES = {
    "store": [
        *PUT,
        "counter add visits 2",
        "lock acquire printer --owner ann --lease 86400",
        "kv txn --put a 1 --put b 2",
        "kv put worker busy --expires 86400",
        "cluster export ../store-export.jsonl",
    ],
    "crdt-counter": ["counter add visits 2"],
    "failure-detector": [],
    "two-phase-bank": TRANSFER,
    "three-phase-bank": TRANSFER,
    "auction": ["cluster request 'Bid(amount=40)'"],
    "bidding": ["cluster request 'Bid(amount=40)'"],
    "reference-raft": ["""cluster request 'Write(value="hello")'"""],
}
"""The commands that give a cluster its data. Any other service gets `PUT`."""

VIOLATED = {
    "processes.py": ["ExpiringLock", "Oversell", "EarlyAlarm", "DoubleCharge"],
    "services.py": ["LostUpdate", "WithTasks", "Overwrite"],
    "bidding.py": ["Forgetful"],
}
SEARCHES = {
    "search": "two-phase-commit -c rms=4 --no-symmetry --max-depth 6",
    "search-guessed": "processes.py:Grid --max-depth 28",
    "search-service": "processes.py:ExpiringLock --max-depth 3",
}


def run(command: str, expected: int = 0, attempts: int = 1) -> None:
    """Run a command of Quorate until it gives the expected exit code."""
    for _ in range(attempts):
        arguments = [sys.executable, "-m", "quorate", *shlex.split(command)]
        done = subprocess.run(arguments, capture_output=True, text=True, check=False)
        if done.returncode == expected:
            return
    sys.exit(f"quorate {command} exited with {done.returncode}:\n{done.stdout}{done.stderr}")


def archive(target: Path, folder: Path, files: Iterable[Path]) -> None:
    with tarfile.open(target, "w:gz") as packed:
        for file in sorted(files):
            packed.add(file, file.relative_to(folder))


def save(name: str, table: dict[str, Any]) -> None:
    """Write one entry on each line, so that a diff shows which have changed."""
    lines = (f"{json.dumps(key)}: {json.dumps(value, separators=(',', ':'))}" for key, value in table.items())
    (HERE / name).write_text("{\n" + ",\n".join(lines) + "\n}\n")


# -- names --


def list_arguments(value: Any) -> list[str] | None:
    """Return the members of an Enum, or the arguments of a function or class, with `=` after those with a default."""
    if isinstance(value, EnumType):
        return list(value.__members__)
    try:
        parameters = inspect.signature(value).parameters.values()
    except TypeError, ValueError:
        return None
    named = [each for each in parameters if each.kind not in (each.VAR_POSITIONAL, each.VAR_KEYWORD)]
    return [each.name if each.default is each.empty else f"{each.name}=" for each in named]


def record_names(root: Path) -> None:
    """Record the names of `quorate`, what the docs import from the library, and the members that the docs mention."""
    files = [root / "README.md", *(root / "docs").rglob("*")]
    docs = "\n".join(file.read_text() for file in files if file.suffix in (".md", ".py", ".ipynb"))
    words = set(re.findall(r"\w+", docs))
    shown = {"quorate": set(dir(quorate)) & words}
    for module, imported in re.findall(r"from (specs\.[\w.]+) import (\([^)]*|[\w, ]+)", docs):
        shown.setdefault(module, set()).update(re.findall(r"(?<! as )\b(?!as\b)\w+", imported))
    names, members = {}, json.loads((HERE / "members.json").read_text())  # earlier docs showed some others
    for module in sorted(shown):
        for name in sorted(shown[module]):
            value = getattr(__import__(module, fromlist=[name]), name)
            names.setdefault(module, {})[name] = list_arguments(value)
            if isinstance(value, type) and (known := words.intersection(list_members(value))):
                members[f"{module}:{name}"] = sorted(known.union(members.get(f"{module}:{name}", ())))
    save("names.json", names)
    save("members.json", members)


def list_members(cls: type) -> Iterator[str]:
    """Yield the public attributes of a class, without those that it inherits from Python or a dependency."""
    for base in cls.__mro__:
        if base.__module__.partition(".")[0] in ("checker", "quorate"):
            yield from (name for name in vars(base) if not name.startswith("_") and hasattr(cls, name))


def record_options() -> None:
    options = {
        path: sorted({flag for each in command.params for flag in (*each.opts, *each.secondary_opts)})
        for path, command in list_commands(group)
    }
    save("options.json", options)


def list_commands(parent: click.Group, prefix: str = "") -> Iterator[tuple[str, click.Command]]:
    context = click.Context(parent)
    for name in parent.list_commands(context):
        command = parent.get_command(context, name)
        yield prefix + name, command
        if isinstance(command, click.Group):
            yield from list_commands(command, f"{prefix}{name} ")


# -- stored files --


def record_cluster(service: str, target: Path) -> dict[str, Any]:
    """Store the folders of two nodes, without their keys and logs, and return the routes that they serve."""
    source = [
        str(Path(word).absolute()) if ".py" in word else word
        for word in USER_SERVICES.get(service, [service])
    ]
    Path(service).mkdir()
    with chdir(service):
        folder = Path("cluster")
        run(f"cluster init --nodes 2 --service {shlex.join(source)}")
        settings = folder / "cluster.toml"
        settings.write_text(f"journal = true\n{settings.read_text()}")
        run("cluster start")
        try:
            for command in WRITES.get(service, PUT):
                run(command, attempts=10)  # a leader may not have been elected yet
            with Client(folder, 60) as client:
                paths = client.persist("GET", "/openapi.json").json()["paths"]
        finally:
            run("cluster stop")
        patterns = ("authority.pem", "n*/born", "n*/journal.jsonl", "n*/node.db*")
        archive(
            target / f"{service}.tar.gz", folder, (file for each in patterns for file in folder.glob(each))
        )
    return {
        path: {
            method: sorted(route["responses"]) for method, route in methods.items() if method != "parameters"
        }
        for path, methods in paths.items()
    }


def record_traces(target: Path) -> None:
    for file, models in VIOLATED.items():
        for model in models:
            check = f"check {file}:{model} --no-larger-bounds --no-cache"
            run(f"{check} --format json --output {model}.result.json --save-trace {model}.trace.json", 1)
            for suffix in ("itf", "run"):
                run(f"{check} --save-trace {model}.{suffix}.json", 1)
    traces = list(Path().glob("*.json"))
    for trace in traces:
        trace.write_text(trace.read_text().replace(f"{Path.cwd()}/", ""))
    archive(target / "traces.tar.gz", Path(), traces)
    adapter = shlex.quote(shlex.join([sys.executable, "adapter.py"]))
    run(f"test --command {adapter} --save {shlex.quote(str(target / 'implementation-trace.json'))}", 1)


def record_searches(target: Path) -> None:
    for name, arguments in SEARCHES.items():
        run(f"check {arguments} --no-larger-bounds --disk {name}", 3)
        saved = checkpoint.read(Path(name))
        saved.arguments["spec"] = arguments.split()[0]  # the stored path is absolute
        checkpoint.write(Path(name), saved)
        archive(target / f"{name}.tar.gz", Path(name), Path(name).iterdir())


def record_write_ahead_log(target: Path) -> None:
    with quorate.WriteAheadLog("log") as log:
        log.append(b"one")
        log.append(b"two")
        log.checkpoint(b"one;two")
        log.append(b"three")
        log.append(b"\0\xff")
    archive(target / "write-ahead-log.tar.gz", Path("log"), Path("log").iterdir())


def main(version: str) -> None:
    target = HERE / version
    target.mkdir(exist_ok=True)
    record_names(HERE.parents[1])
    record_options()
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        copy_specs(version, Path(folder))
        record_traces(target)
        record_searches(target)
        record_write_ahead_log(target)
        save("routes.json", {service: record_cluster(service, target) for service in SERVICES})
        shutil.copy("store-export.jsonl", target)


if __name__ == "__main__":
    main(*sys.argv[1:])
