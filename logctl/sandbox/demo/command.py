"""Runs a command or service for `logctl dash --demo`: `python -m logctl.sandbox.demo.command DESCRIPTOR WORD...`.

DESCRIPTOR is the reading end of a pipe from the demo's process. The command ends with that process, also after a kill.
The command has a separate journal, so that the set-up does not push the demo's incidents out of the recent changes.
"""

from __future__ import annotations

import os
import runpy
import sys
import threading

from logctl.admin.journal import journal
from logctl.common.system.folders import state_home


def _exit_at_end_of(descriptor: int) -> None:
    os.read(descriptor, 1)
    os._exit(1)


if __name__ == "__main__":
    threading.Thread(target=_exit_at_end_of, args=(int(sys.argv.pop(1)),), daemon=True).start()
    journal.state_home = lambda: state_home() / "set-up"  # type: ignore[attr-defined]
    runpy.run_module("logctl", run_name="__main__")
