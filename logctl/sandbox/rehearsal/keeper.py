"""Ends a rehearsal, however its command ends: `python -m logctl.sandbox.rehearsal.keeper FOLDER`.

It waits until stdin ends, which also happens when the command is killed. Then it kills the nodes of the folder and
removes the folder.
"""

from __future__ import annotations

import shutil
import sys
import time
from pathlib import Path
from typing import Final

from logctl.local import local_nodes

NODES: Final = "nodes"
_PAUSE_S: Final = 0.05
_QUIET_S: Final = 3.0
"""A node that a killed command was about to start would make its directory again: so long it is looked for."""
_PATIENCE_S: Final = 30.0


def main(folder: Path) -> None:
    """Return when the folder has gone for good."""
    is_orderly = bool(sys.stdin.buffer.read())
    begun_s = seen_s = time.monotonic()
    while folder.exists() or (not is_orderly and time.monotonic() < seen_s + _QUIET_S):
        if folder.exists():
            seen_s = time.monotonic()
            _remove(folder)
        if time.monotonic() > begun_s + _PATIENCE_S:
            return
        time.sleep(_PAUSE_S)


def _remove(folder: Path) -> None:
    for node in local_nodes.nodes_in(folder / NODES):
        local_nodes.kill(node)
    shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
