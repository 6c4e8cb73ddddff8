"""The executable. What must be quick is answered here, before anything is loaded that takes time."""

from __future__ import annotations

import atexit
import gc
import os
import sys

_INTERRUPTED = 130
_OBJECTS_PER_COLLECTION = 20_000
"""Python's own 700 costs a short command 5 % of its time: what is imported stays, and is looked at again and again."""


def main() -> int:
    """Run the command that the arguments name; answers the exit code."""
    if sys.version_info < (3, 14):  # installers check this, but the single executable runs under any `python3`
        print(f"error: logctl needs Python 3.14 or newer, and {sys.executable} is older", file=sys.stderr)
        print(f"hint: name a newer Python, as in `python3.14 {sys.argv[0]}`", file=sys.stderr)
        return 1
    try:
        if os.getpid() == 1:
            from logctl.common.system.init_process import fork_under_init

            fork_under_init()
        return _run()
    except KeyboardInterrupt:  # during the imports, before the command handles Ctrl-C
        return _INTERRUPTED


def _run() -> int:
    from logctl.cli.shell import streams

    streams.prepare()
    gc.set_threshold(_OBJECTS_PER_COLLECTION)
    atexit.register(gc.freeze)  # the interpreter's last collection would visit every imported object
    if sys.argv[1:] == ["--version"]:
        from logctl.common.build import this_build

        return streams.printed(f"logctl {this_build()}\n")
    if sys.argv[1:2] == ["__complete"]:
        from logctl.cli.completion.complete import answer

        return streams.printed(answer(sys.argv[2:]))
    if sys.argv[1:2] == ["apache"] and sys.argv[2:3] not in ([], ["link"]) and not sys.argv[2].startswith("-"):
        from logctl.cli.apache.start import run_script

        return run_script(sys.argv[2:])
    if sys.argv[1:2] in (["up"], ["node"]):
        gc.disable()  # collections during a node's imports find no garbage; the node enables them before it serves
        from logctl.cli.local.foreground import quick_start

        code = quick_start(sys.argv[1:])
        gc.enable()
        if code is not None:
            return code
    if sys.argv[1:2] in (["sql"], ["record"], ["dash"]):
        os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # importing numpy would start a spinning thread on each core
    from logctl.cli.main import main as run

    return run()


if __name__ == "__main__":
    sys.exit(main())
