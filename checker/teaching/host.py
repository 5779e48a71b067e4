"""Runs a student's Python: the methods of a fix, or a node of a lab. As a program, it exchanges lines of JSON.

The grader trusts nothing that comes from here once the submission has loaded: a forged reply is just another answer, which
the grader's search then checks.
"""

import builtins
import json
import linecache
import os
import random
import re
import signal
import sys
import traceback
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import lru_cache, partial
from importlib import import_module
from pathlib import Path
from types import FrameType, ModuleType
from typing import Any, BinaryIO, NoReturn

from checker.lang.errors import SpecError
from checker.lang.introspection import own_annotations
from checker.lang.model import Model, constants_of
from checker.lang.node_class import HANDLES, BaseNode
from checker.lang.owners import Owner, owner_of, owner_of_module
from checker.library.constants import instantiate
from checker.library.discovery import find, load_file
from checker.teaching.guard import Forbidden, install_guard
from checker.teaching.loop_budget import COUNTER, EndlessLoop, compile_counted, count_iteration, refill
from checker.teaching.node_methods import call_method, find_node_class
from checker.teaching.wire import Wire, WireError, find_classes, find_modules

MAX_MESSAGE = 300
PREFIX = "quorate_submission_"
"""The start of the names of a submission's modules."""


class _FormError(Exception):
    """The submission does not have the form that the exercise asks for. The arguments are a code and a message."""


class _Modules:
    """The modules of one run of a submission. They may import each other, and the lecturer's `own` ones.

    `refusal` ends the message about an import of any other spec.
    """

    def __init__(self, sources: Mapping[str, str], own: Mapping[str, ModuleType], refusal: str) -> None:
        self._sources, self._own, self._refusal = sources, own, refusal
        self.loaded: dict[str, ModuleType] = {}

    def run(self, name: str) -> ModuleType:
        """Return a module, after running it if that is needed."""
        if name not in self.loaded:
            module = self.loaded[name] = sys.modules[PREFIX + name] = ModuleType(PREFIX + name)
            vars(module).update(
                __builtins__={**vars(builtins), "__import__": self._import, COUNTER: count_iteration},
                __file__=f"{name}.py",
            )
            exec(compile_counted(self._sources[name], f"{name}.py"), vars(module))  # noqa: S102 -- that is the purpose
        return self.loaded[name]

    def _import(self, name: str, *arguments: Any, **options: Any) -> ModuleType:
        if name in self._own:
            return self._own[name]
        if name.startswith(("specs.", "quorate.specs.")) and name not in sys.modules:
            raise Forbidden(f"may not import `{name}`{self._refusal}")
        if name in self._sources and name not in (*sys.stdlib_module_names, "quorate", "specs"):
            return self.run(name)
        return builtins.__import__(name, *arguments, **options)


def _locate(frames: Iterable[tuple[FrameType, int]]) -> str:
    """Name the last of some lines that is the submission's."""
    places = [
        f" ({frame.f_code.co_filename}, line {line})"
        for frame, line in frames
        if str(frame.f_globals.get("__name__")).startswith(PREFIX)
    ]
    return places[-1] if places else ""


def _describe_error(error: BaseException) -> str:
    if isinstance(error, SyntaxError):
        return f"SyntaxError: {error.msg} ({error.filename}, line {error.lineno})"
    message = re.sub(r" at 0x[0-9a-f]+| \(/[^()]*\)$", "", str(error)[:MAX_MESSAGE])  # these vary by run
    return f"{type(error).__name__}: {message}".rstrip(": ") + _locate(traceback.walk_tb(error.__traceback__))


def _describe_breach(error: Forbidden | EndlessLoop) -> str:
    return f"{error}{_locate(traceback.walk_tb(error.__traceback__))}"


def _describe_lab_error(error: BaseException) -> str:
    if not isinstance(error, SpecError):
        return _describe_error(error)
    at = error.problem.at
    where = f" ({at.file}, line {at.line})" if at else _locate(traceback.walk_tb(error.__traceback__))
    return f"SpecError: {error.problem.what}{where}. {error.problem.instead}".removesuffix(".")


class Host:
    """One submission to a fix. It subclasses the spec, or the node class whose name is `role`."""

    def __init__(self, spec: type[Model[Any]], methods: Sequence[str], start: str, role: str) -> None:
        self._spec, self._methods, self._wire = spec, methods, Wire(spec)
        self._base: type[Any] = find_node_class(spec, role) if role else spec
        for name in re.findall(r"^(?:from|import) ((?:specs|quorate)\b[\w.]*)", start, re.MULTILINE):
            with suppress(ImportError):
                import_module(name)
        own = [module for module in find_modules(spec) if owner_of_module(module) is Owner.USER]
        library = [module for name, module in sys.modules.items() if name.startswith("quorate.specs.")]
        for module in library:  # under the guard, `specs.x` could no longer load its packages
            import_module(module.__name__.removeprefix("quorate."))
        self._spec_modules = {Path(module.__file__).stem: module for module in own if module.__file__}
        self._owners = [
            (cls, name)
            for module in (*own, *library)
            for cls in find_classes(module, module)
            for name in methods
            if name in vars(cls)
        ]
        self._cls = self._base
        self._models: dict[tuple[str, ...], Model[Any]] = {}

    def answer(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Load the submission or call a method. A failure becomes a reply with an `error` code and a `text`."""
        refill()
        try:
            with self._without_spec_methods():
                return self._load(**request) if "sources" in request else self._call(**request)
        except _FormError as error:
            code, text = error.args
        except (Forbidden, EndlessLoop) as error:
            code, text = "forbidden", _describe_breach(error)
        except MemoryError:
            code, text = "memory", ""
        except WireError as error:
            code, text = "value", str(error)
        except (Exception, SystemExit) as error:
            code, text = "raised", _describe_error(error)
        return {"error": code, "text": text}

    @contextmanager
    def _without_spec_methods(self) -> Iterator[None]:
        """Replace every spec's version of the methods, so that no alias, `getattr` or `super()` reaches one."""
        originals = [(cls, name, vars(cls)[name]) for cls, name in self._owners]
        for cls, name, method in originals:
            setattr(cls, name, _refuse_call(name, method))
        try:
            yield
        finally:
            for cls, name, method in originals:
                setattr(cls, name, method)

    def _load(self, sources: Mapping[str, str], main: str, name: str) -> dict[str, Any]:
        self._models = {}
        modules = _Modules(sources, self._spec_modules, ", which is not part of this exercise's spec")
        self._cls = self._select_class(modules.run(main), name)
        own = [cls for cls in self._cls.__mro__ if cls not in self._base.__mro__]
        defined = {member for cls in own for member in vars(cls) if not member.startswith("_")}
        defined.intersection_update(dir(self._base))
        if issubclass(self._base, BaseNode):  # the grader's nodes have no room for another field
            defined.update(*map(own_annotations, own))
            constants, inherited = self._cls.__quorate_constants__, self._base.__quorate_constants__
            defined -= constants.keys()  # every subclass has these attributes
            defined |= {name for name in constants if constants[name] != inherited.get(name)}
        if extra := sorted(defined.difference(self._methods)):
            raise _FormError("other-method", f"`{self._cls.__name__}` also has `{extra[0]}`")
        for method in self._methods:
            if not any(method in vars(cls) for cls in own):
                raise _FormError("no-method", f"`{self._cls.__name__}` does not define `{method}`")
        return {"value": None}

    def _select_class(self, module: ModuleType, name: str) -> type[Any]:
        classes = [cls for cls in find_classes(module, module) if name in ("", cls.__name__)]
        derived = [cls for cls in classes if issubclass(cls, self._base)]
        leaves = [cls for cls in derived if not any(cls in other.__mro__[1:] for other in derived)]
        base = self._base.__name__
        if len(leaves) == 1:
            return leaves[0]
        if leaves:
            raise _FormError("other-class", f"the file has {len(leaves)} subclasses of `{base}`, and not one")
        if classes:
            raise _FormError("other-class", f"`{classes[-1].__name__}` is not a subclass of `{base}`")
        raise _FormError(
            "other-class", f"the file has no subclass of `{base}`" + (f" named `{name}`" if name else "")
        )

    def _call(self, method: str, constants: Sequence[str], arguments: list[Any]) -> dict[str, Any]:
        values = [self._wire.decode(data, masked=True) for data in arguments]
        if issubclass(self._cls, BaseNode):
            result = call_method(self._spec, self._base, self._cls, method, *values)
        else:
            size = tuple(constants)
            if size not in self._models:
                self._models[size] = self._cls(**constants_of(instantiate(self._spec, constants)))
            result = getattr(self._models[size], method)(*values)
        reply = {"value": self._wire.encode(result)}
        after = [self._wire.encode(value) for value in values]
        return reply if after == arguments else {**reply, "arguments": after}


def _refuse_call(name: str, method: object) -> Callable[..., NoReturn]:
    def refuse(*_: object, **__: object) -> NoReturn:
        raise Forbidden(f"calls the spec's own `{name}`, which is the method that you are to write")

    # The submission's class inherits its handlers, and which event each takes.
    if (events := getattr(method, HANDLES, None)) is not None:
        vars(refuse)[HANDLES] = events
    return refuse


def _serve_fix(requests: BinaryIO, replies: BinaryIO) -> None:
    """The first request describes the exercise."""
    import resource  # not in the browser

    setup = json.loads(requests.readline())
    host = Host(find(setup["spec"]), setup["methods"], setup["start"], setup["role"])
    os.dup2(1, 2)  # only now, so that a spec that does not load is reported
    with suppress(ValueError, OSError):  # RLIMIT_DATA does not count shared mappings
        resource.setrlimit(resource.RLIMIT_AS, (2 * setup["memory_bytes"],) * 2)
    _confine(Owner.QUORATE, Owner.INSTALLED)
    # SIGPROF ends the process, even in C code.
    _serve(requests, replies, {"value": None}, host.answer, setup["call_cpu_s"])


def _serve_lab(requests: BinaryIO, replies: BinaryIO, file: str) -> None:
    """Speak the adapter protocol. `file` has the sources and the time limit. The last line on stderr explains an exit."""
    # The static site lacks what these import.
    from checker.teaching.lab_driver import LabNames, prepare_process
    from checker.teaching.lab_node import LabNodeHost, Unusable

    setup, log = json.loads(Path(file).read_bytes()), os.dup(2)
    simulate = _prepare_simulation(setup["lab"], setup["call_cpu_s"]) if "lab" in setup else None
    prepare_process(setup["sources"])

    def stop(reason: str) -> NoReturn:
        os.write(log, f"\n{reason}\n".encode(errors="replace"))
        os._exit(1)

    def load() -> list[ModuleType]:
        modules = _Modules(setup["sources"], {}, ": in a lab, derive each node from `quorate.BaseNode`")
        modules.run(setup["main"])
        return list(modules.loaded.values())

    os.dup2(1, 2)
    _confine(c_function=_load_scheduler() if simulate else None)
    if simulate is not None:
        _serve(requests, replies, None, partial(simulate, load), 0)
        return
    signal.setitimer(signal.ITIMER_PROF, setup["call_cpu_s"])
    try:
        host = LabNodeHost(setup["sources"].values(), load(), _describe_lab_error, LabNames(*setup["names"]))
    except (Exception, SystemExit, EndlessLoop) as error:
        stop(f"it cannot be imported: {_describe_lab_error(error)}")
    try:
        greeting = {"protocol": 2, "name": setup["main"], "network": "unordered"}
        _serve(requests, replies, greeting, host.answer, setup["call_cpu_s"])
    except Unusable as error:
        stop(str(error))
    except EndlessLoop as error:
        stop(f"it {_describe_breach(error)}")
    except MemoryError:
        stop("it exceeds the limit on memory")


def _load_scheduler() -> int | None:
    """Load the grader's copy of the schedulers, and return the address of the function that takes a run."""
    from ctypes import c_void_p, cast

    from checker.engine.simulation.library import find_schedulers, load_schedulers

    load_schedulers(Path("schedulers.so").absolute())
    return cast(find_schedulers().play_in_python, c_void_p).value


def _prepare_simulation(
    lab_name: str, call_cpu_s: float
) -> Callable[[Callable[[], list[ModuleType]], Mapping[str, Any]], Any]:
    """Load a lab, given as MODULE:CLASS or FILE:CLASS. Return the function that serves a request for runs."""
    from checker.teaching.labs.in_place import Simulator

    place, _, name = lab_name.rpartition(":")
    cls = getattr(load_file(Path(place)) if place.endswith(".py") else import_module(place), name)
    renew_limit = partial(signal.setitimer, signal.ITIMER_PROF, call_cpu_s)

    @lru_cache(maxsize=1)
    def build(load: Callable[[], list[ModuleType]], keys: str) -> Simulator:
        lab = cls()
        vars(lab).update(json.loads(keys))
        return Simulator(lab, load, renew_limit)

    def simulate(load: Callable[[], list[ModuleType]], request: Mapping[str, Any]) -> Any:
        return build(load, json.dumps(request["keys"])).search(request["steps"], request["seed"])

    return simulate


def _confine(*owners: Owner, c_function: int | None = None) -> None:
    """From now on, allow reading only the standard library and the code of these owners."""
    linecache.clearcache()
    random.seed(0)  # even a random answer gets the same grade every time
    install_guard(lambda path: owner_of(path) in (Owner.PYTHON, *owners), c_function)


def _serve(
    requests: BinaryIO, replies: BinaryIO, first: Any, answer: Callable[[Any], Any], call_cpu_s: float
) -> None:
    """Write a first line, and then the answer to each request that has one, until the input ends."""
    reply, encode = first, json.JSONEncoder(default=repr, check_circular=False).encode
    while True:
        if reply is not None:
            replies.write(encode(reply).encode() + b"\n")
            replies.flush()
        if not (line := requests.readline()):
            return
        signal.setitimer(signal.ITIMER_PROF, call_cpu_s)
        reply = answer(json.loads(line.decode()))
        signal.setitimer(signal.ITIMER_PROF, 0)


def main() -> None:
    """Serve a fix on standard input, or with a file as the argument a node of a lab."""
    requests, replies = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    nothing = os.open(os.devnull, os.O_RDWR)
    os.dup2(nothing, 0)
    os.dup2(nothing, 1)  # `print` must not disturb the protocol
    if sys.argv[1:]:
        _serve_lab(requests, replies, sys.argv[1])
    else:
        _serve_fix(requests, replies)


if __name__ == "__main__":
    main()
