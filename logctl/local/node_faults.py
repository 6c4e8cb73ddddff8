"""Why a node of this machine is down: a full volume, or an error at the end of its log."""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from typing import Final, NamedTuple

from logctl.common.node_description import LocalNode
from logctl.common.reserve_file import FREE_SPACE_HINT, reserved_bytes
from logctl.local.node_logs import log_file

_FULL_SHARE: Final = 0.05
_FULL_BYTES: Final = 256 << 20
_TAIL_BYTES: Final = 32 << 10
_SHOWN_CHARACTERS: Final = 200
_ERROR: Final = re.compile(r"(?:error:|\S+Z (?:failed|disk) |\[[^]]*\] (?:ERROR|FATAL))\s*(.+)")
_READY: Final = re.compile(r"\S+Z ready |\S+Z disk .* accepts producers' records again|.*Kafka Server started")


class NodeFault(NamedTuple):
    """`full_volume` and `last_error` are empty where there is none; `log` is the path of the node's log."""

    full_volume: str
    last_error: str
    log: str

    @property
    def hint(self) -> str:
        if self.full_volume:
            return (
                "the node would stop again because its volume is full; before you start the node, "
                f"{FREE_SPACE_HINT}; the node's log is {self.log}"
            )
        return f"start the node; the last error in {self.log} is: {self.last_error}"


def faults_of(nodes: Iterable[LocalNode]) -> dict[int, NodeFault]:
    """By id, for the nodes that are down with a visible reason."""
    logs = {node.node_id: (node, log_file(node)) for node in nodes if not node.is_running}
    faults = {node_id: NodeFault(full_volume(node), _last_error(log), log) for node_id, (node, log) in logs.items()}
    return {node_id: fault for node_id, fault in faults.items() if fault.full_volume or fault.last_error}


def full_volume(node: LocalNode) -> str:
    """'the disk is full (0 MiB free in /data)' if a log directory has almost no space left; otherwise empty.
    A node of logctl runs on a full volume while it has a reserve file."""
    for log_dir in dict.fromkeys((node.log_dir, *node.log_dirs)):
        if node.engine == "logctl" and reserved_bytes(log_dir):
            continue
        try:
            volume = os.statvfs(log_dir)
        except OSError:
            continue
        free_bytes = volume.f_bavail * volume.f_frsize
        if free_bytes < min(_FULL_BYTES, _FULL_SHARE * volume.f_blocks * volume.f_frsize):
            return f"the disk is full ({free_bytes >> 20} MiB free in {os.path.dirname(log_dir)})"
    return ""


def _last_error(log: str) -> str:
    try:
        with open(log, "rb") as file:
            file.seek(max(0, os.fstat(file.fileno()).st_size - _TAIL_BYTES))
            return last_error_in(file.read(_TAIL_BYTES).decode("utf-8", "replace"))
    except OSError:
        return ""


def last_error_in(log: str) -> str:
    """The last error since the node was last ready, in the text of a log of either engine; empty without an error."""
    for line in reversed(log.splitlines()):
        if _READY.match(line):
            break
        if error := _ERROR.match(line):
            return error[1][:_SHOWN_CHARACTERS]
    return ""
