"""`python -I -S limited_launcher.py SETTINGS COMMAND...` applies resource limits, then becomes the command.

`checker.exercises.limits` writes the settings. `preexec_fn` could do the same, but is unsafe in a process with threads.
"""

import json
import os
import signal
import sys


def main() -> None:
    """Apply the settings, and replace this process."""
    import resource  # not in the browser, which imports every module of the package

    settings, command = json.loads(sys.argv[1]), sys.argv[2:]
    for name, soft in settings["limits"].items():
        kind = getattr(resource, name)
        # The soft limit on time sends SIGXCPU, which names the cause. The hard one ends a program that ignores it.
        hard = soft + 1 if name == "RLIMIT_CPU" else soft
        inherited = resource.getrlimit(kind)[1]
        if inherited != resource.RLIM_INFINITY:
            soft, hard = min(soft, inherited), min(hard, inherited)
        try:
            resource.setrlimit(kind, (soft, hard))
        except (ValueError, OSError):
            if (sys.platform, name) != ("darwin", "RLIMIT_DATA"):  # macOS does not limit memory
                raise
    for number in (
        signal.SIGPIPE,
        signal.SIGXFSZ,
    ):  # Python ignores these, and the command would inherit that
        signal.signal(number, signal.SIG_DFL)
    folder = settings["folder"]
    os.chdir(folder)
    environment = {
        "PATH": os.environ.get("PATH", os.defpath),
        "HOME": folder,
        "TMPDIR": folder,
        "LANG": "C.UTF-8",
        "PYTHONUTF8": "1",
        "PYTHONHASHSEED": "0",
        "PYTHONDONTWRITEBYTECODE": "1",
        **settings["environment"],
    }
    try:
        os.execvpe(command[0], command, environment)  # noqa: S606 -- running the command is the purpose
    except OSError as error:
        sys.exit(f"cannot start `{command[0]}`: {error.strerror}")


if __name__ == "__main__":
    main()
