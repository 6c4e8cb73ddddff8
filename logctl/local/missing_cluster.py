"""Recognizes a data folder that has held a cluster, and has lost the log directories of all its nodes.

The former cluster id comes from `location.json`, or for a folder of an earlier release from the first node's log.
"""

from __future__ import annotations

import re
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.local import folder_copies, local_nodes, start_options
from logctl.local.lost_nodes import lost_nodes

_STARTED: Final = re.compile(r"Node \d+ of cluster (\S+) is starting")


def missing_cluster_warnings(folder: Path) -> list[str]:
    """Return the warnings for a start that puts an empty cluster in the place of the folder's former cluster."""
    if local_nodes.nodes_in(folder):
        return []
    former_id = folder_copies.last_cluster_id(folder) or _logged_cluster_id(folder)
    if not former_id:
        return []
    keeps_data_elsewhere = not {"log.dirs", "log.dir"}.isdisjoint(start_options.load(folder).settings)
    if keeps_data_elsewhere or any(lost_nodes(folder, former_id)):  # the start refuses a node that still runs
        return []
    flag = local_nodes.data_flag(folder)
    started = "the cluster empty" if folder_copies.cluster_id_of(folder) else "a new, empty cluster with another id"
    return [
        f"{folder} held the cluster {former_id}, but no log directory of its nodes is left, so all its topics are "
        f"missing; this command starts {started}",
        f"to get the topics back, stop any new nodes with `logctl down{flag}`, put the former log directories in the "
        f"place of {local_nodes.log_dir_of(folder, 1)} and any others, and run `logctl up{flag}`; or restore a backup "
        "into the empty cluster, as `logctl backup restore --help` shows",
    ]


def _logged_cluster_id(folder: Path) -> str:
    """Return the cluster id of the last start in the first node's log, or an empty text."""
    cluster_id = ""
    path = local_nodes.log_file_of(local_nodes.log_dir_of(folder, 1))
    with suppress(OSError), path.open(encoding="utf-8", errors="replace") as lines:
        for line in lines:
            if started := _STARTED.search(line):
                cluster_id = started[1]
    return cluster_id
