"""Finds background nodes that still run although their log directory was deleted, replaced or unmounted.

Such a node's lock and description are gone with the directory. Its command line still names its log file, and the
process still has the lock's file open. Only Linux shows both; elsewhere the node is not found, and exits by itself.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.node_description import LocalNode
from logctl.common.system.process_lock import LOCK, lock_holder

OFFLINE: Final = "offline"
"""The state of such a node."""
_NODE_LOG: Final = re.compile(rb"\0-m\0logctl\.engine\0.*\0--node-log=([^\0]*)/node-(\d+)\.log\0", re.DOTALL)


def lost_nodes(folder: Path, cluster_id: str) -> Iterator[LocalNode]:
    """Yield the folder's nodes that run without their log directory. The folder itself may be gone."""
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):  # the process has ended, or is another user's
            found = _NODE_LOG.search((process / "cmdline").read_bytes())
            if found is None or os.path.realpath(os.fsdecode(found[1])) != os.path.realpath(folder):
                continue
            node_id, pid = int(found[2]), int(process.name)
            log_dir = folder / f"node-{node_id}"
            shares_paths = os.path.samefile(process / "root", "/")  # a container's paths name other folders
            # The holder is read twice, because a node may take or release its lock meanwhile.
            if shares_paths and lock_holder(log_dir) != pid and holds_a_lock(pid) and lock_holder(log_dir) != pid:
                yield LocalNode(node_id, cluster_id, str(log_dir), OFFLINE, pid)


def holds_a_lock(pid: int) -> bool:
    """Return whether the process has the lock of any log directory open."""
    with suppress(OSError):
        for descriptor in list(Path(f"/proc/{pid}/fd").iterdir()):
            with suppress(OSError):
                if descriptor.readlink().name in (LOCK, f"{LOCK} (deleted)"):
                    return True
    return False
