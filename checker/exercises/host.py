"""Runs a student's methods, and answers the grader's calls of them. As a program, it exchanges lines of JSON.

The grader trusts nothing that comes from here once the submission has loaded: a forged reply is just another answer, which
the grader's search then checks.
"""

from __future__ import annotations

import builtins
import json
import linecache
import os
import random
import re
import signal
import sys
import traceback
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from importlib import import_module
from pathlib import Path
from types import ModuleType
from typing import Any, NoReturn

from checker.exercises.guard import Forbidden, install_guard
from checker.exercises.wire import Wire, WireError, find_classes, find_modules
from checker.frontend.owners import Owner, owner_of, owner_of_module
from checker.lang.model import Model, constants_of
from checker.library.constants import instantiate
from checker.library.discovery import find

MAX_MESSAGE = 300
PREFIX = "quorate_submission_"
"""The start of the names of a submission's modules."""


class _FormError(Exception):
    """The submission does not have the form that the exercise asks for. The arguments are a code and a message."""


class Host:
    """One submission to one exercise."""

    def __init__(self, spec: type[Model[Any]], methods: Sequence[str], start: str) -> None:
        self._spec, self._methods, self._wire = spec, methods, Wire(spec)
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
        self._sources: Mapping[str, str] = {}
        self._modules: dict[str, ModuleType] = {}
        self._cls = spec
        self._models: dict[tuple[str, ...], Model[Any]] = {}

    def answer(self, request: Mapping[str, Any]) -> dict[str, Any]:
        """Load the submission or call a method. A failure becomes a reply with an `error` code and a `text`."""
        try:
            with self._without_spec_methods():
                return self._load(**request) if "sources" in request else self._call(**request)
        except _FormError as error:
            code, text = error.args
        except Forbidden as error:
            code, text = "forbidden", f"{error}{self._locate(error)}"
        except MemoryError:
            code, text = "memory", ""
        except WireError as error:
            code, text = "value", str(error)
        except SyntaxError as error:
            code, text = "raised", f"SyntaxError: {error.msg} ({error.filename}, line {error.lineno})"
        except (Exception, SystemExit) as error:
            message = re.sub(
                r" at 0x[0-9a-f]+| \(/[^()]*\)$", "", str(error)[:MAX_MESSAGE]
            )  # these vary by run
            code, text = "raised", f"{type(error).__name__}: {message}".rstrip(": ") + self._locate(error)
        return {"error": code, "text": text}

    def _locate(self, error: BaseException) -> str:
        places = [
            f" ({frame.f_code.co_filename}, line {line})"
            for frame, line in traceback.walk_tb(error.__traceback__)
            if str(frame.f_globals.get("__name__")).startswith(PREFIX)
        ]
        return places[-1] if places else ""

    @contextmanager
    def _without_spec_methods(self) -> Iterator[None]:
        """Replace every spec's version of the methods, so that no alias, `getattr` or `super()` reaches one."""
        originals = [(cls, name, vars(cls)[name]) for cls, name in self._owners]
        for cls, name, _ in originals:
            setattr(cls, name, _refuse_call(name))
        try:
            yield
        finally:
            for cls, name, method in originals:
                setattr(cls, name, method)

    def _load(self, sources: Mapping[str, str], main: str, name: str) -> dict[str, Any]:
        self._sources, self._modules, self._models = sources, {}, {}
        self._cls = self._select_class(self._run_module(main), name)
        own = [cls for cls in self._cls.__mro__ if cls not in self._spec.__mro__]
        defined = {member for cls in own for member in vars(cls) if not member.startswith("_")}
        if extra := sorted(defined.intersection(dir(self._spec)).difference(self._methods)):
            raise _FormError("other-method", f"`{self._cls.__name__}` also has `{extra[0]}`")
        for method in self._methods:
            if not any(method in vars(cls) for cls in own):
                raise _FormError("no-method", f"`{self._cls.__name__}` does not define `{method}`")
        return {"value": None}

    def _run_module(self, name: str) -> ModuleType:
        if name not in self._modules:
            module = self._modules[name] = sys.modules[PREFIX + name] = ModuleType(PREFIX + name)
            vars(module).update(
                __builtins__={**vars(builtins), "__import__": self._import}, __file__=f"{name}.py"
            )
            code = compile(self._sources[name], f"{name}.py", "exec", dont_inherit=True)
            exec(code, vars(module))  # noqa: S102 -- running the submission is the purpose
        return self._modules[name]

    def _import(self, name: str, *arguments: Any, **options: Any) -> ModuleType:
        if name in self._spec_modules:
            return self._spec_modules[name]
        if name.startswith(("specs.", "quorate.specs.")) and name not in sys.modules:
            raise Forbidden(f"may not import `{name}`, which is not part of this exercise's spec")
        if name in self._sources and name not in (*sys.stdlib_module_names, "quorate", "specs"):
            return self._run_module(name)
        return builtins.__import__(name, *arguments, **options)

    def _select_class(self, module: ModuleType, name: str) -> type[Model[Any]]:
        classes = [cls for cls in find_classes(module, module) if name in ("", cls.__name__)]
        derived = [cls for cls in classes if issubclass(cls, self._spec)]
        leaves = [cls for cls in derived if not any(cls in other.__mro__[1:] for other in derived)]
        base = self._spec.__name__
        if len(leaves) == 1:
            return leaves[0]
        if leaves:
            raise _FormError("other-class", f"the file has {len(leaves)} subclasses of `{base}`, and not one")
        if classes:
            raise _FormError("other-class", f"`{classes[-1].__name__}` is not a subclass of `{base}`")
        raise _FormError(
            "other-class", f"the file has no subclass of `{base}`" + (f" named `{name}`" * bool(name))
        )

    def _call(self, method: str, constants: Sequence[str], arguments: list[Any]) -> dict[str, Any]:
        size = tuple(constants)
        if size not in self._models:
            self._models[size] = self._cls(**constants_of(instantiate(self._spec, constants)))
        values = [self._wire.decode(data, masked=True) for data in arguments]
        reply = {"value": self._wire.encode(getattr(self._models[size], method)(*values))}
        after = [self._wire.encode(value) for value in values]
        return reply if after == arguments else {**reply, "arguments": after}


def _refuse_call(name: str) -> Callable[..., NoReturn]:
    def refuse(*_: object, **__: object) -> NoReturn:
        raise Forbidden(f"calls the spec's own `{name}`, which is the method that you are to write")

    return refuse


def main() -> None:
    """Serve requests on standard input. The first one describes the exercise."""
    import resource  # not in the browser

    requests, replies = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    setup = json.loads(requests.readline())
    nothing = os.open(os.devnull, os.O_RDWR)
    os.dup2(nothing, 0)
    os.dup2(nothing, 1)
    host = Host(find(setup["spec"]), setup["methods"], setup["start"])
    os.dup2(nothing, 2)  # only now, so that a spec that does not load is reported
    with suppress(ValueError, OSError):  # RLIMIT_DATA does not count shared mappings
        resource.setrlimit(resource.RLIMIT_AS, (2 * setup["memory_bytes"],) * 2)
    linecache.clearcache()
    random.seed(0)  # even a random answer gets the same grade every time
    install_guard(lambda path: owner_of(path) in (Owner.PYTHON, Owner.QUORATE, Owner.INSTALLED))
    reply: dict[str, Any] = {"value": None}
    while True:
        replies.write(json.dumps(reply).encode() + b"\n")
        replies.flush()
        if not (line := requests.readline()):
            return
        signal.setitimer(signal.ITIMER_PROF, setup["call_cpu_s"])  # SIGPROF ends the process, even in C code
        reply = host.answer(json.loads(line))
        signal.setitimer(signal.ITIMER_PROF, 0)


if __name__ == "__main__":
    main()
