"""Nodes on this machine: their directories, processes and addresses.

A data folder holds one log directory for each node (`node-1/`) and the logs of nodes in the background (`node-1.log`).
A running node holds the lock `.lock` in each of its log directories, as Apache Kafka does, and describes itself in
`.logctl-node.json` beside it. Only the lock decides whether a node runs: the kernel releases it with the process, so it
cannot be stale. A description without a lock holder belongs to a node that did not stop in order.

Where Apache Kafka runs the nodes of a folder, `apache/cluster.json` records it. Such a node is described by the process
that started it, and takes its lock a second after its start; until then the process itself is checked.

A node is stopped by SIGTERM, and has ended when the lock on its log directory is free.
"""

from __future__ import annotations

import json
import os
import shlex
import signal
import struct
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import BinaryIO, Final

from logctl.common.errors import DeadlineExceeded, OperationFailed
from logctl.common.node_description import DESCRIPTION, LocalNode
from logctl.common.reserve_file import write_with_reserve
from logctl.common.system import folders
from logctl.common.system.process_lock import lock_holder
from logctl.local.lost_nodes import OFFLINE, holds_a_lock
from logctl.local.node_engines import APACHE_FOLDER, engine_of, load_engines

APACHE_PREFIX: Final = ".logctl-apache."
"""Of Apache Kafka's files in a log directory."""
CLEAN_SHUTDOWN: Final = ".kafka_cleanshutdown"

_POLL_S: Final = 0.02
_BATCH_HEAD = struct.Struct(">qiibihi")


def data_home() -> Path:
    """The default data folder. Raises UsageError."""
    named = os.environ.get("LOGCTL_DATA")
    if named:
        return Path(named)
    return folders.data_home()


def data_flag(data: Path) -> str:
    """The option that selects this data folder: " --data DIR", or nothing for the default one."""
    try:
        is_default = data.absolute() == data_home().absolute()
    except folders.NoHome:
        is_default = False
    return "" if is_default else f" --data {shlex.quote(str(data))}"


def log_dir_of(data: Path, node_id: int) -> Path:
    return data / f"node-{node_id}"


def log_file_of(log_dir: Path) -> Path:
    return log_dir.with_name(f"{log_dir.name}.log")


def nodes_in(data: Path) -> list[LocalNode]:
    """The nodes of a data folder, or the one node whose log directory this is; empty when there is none."""
    if (data / "meta.properties").exists():
        return [describe(data)]
    found = [path for path in data.glob("node-*") if (path / "meta.properties").exists()]
    return [describe(path) for path in sorted(found, key=lambda path: (len(path.name), path.name))]


def running_in(data: Path) -> list[LocalNode]:
    return [node for node in nodes_in(data) if node.is_running]


def describe(log_dir: Path) -> LocalNode:
    """The state of the node of a formatted log directory, running or not."""
    holder = lock_holder(log_dir)
    described = _description(log_dir)
    if described is not None and not is_same_path(log_dir, Path(described.log_dir)):
        # The description came with a copy or a move, and counts only for the process that holds this lock.
        is_holder = holder is not None and described.pid == holder
        described = replace(described, log_dir=str(log_dir)) if is_holder else None
    if described is None or (holder is not None and described.pid != holder):
        identity = read_properties(log_dir / "meta.properties")
        node_id, cluster_id = _node_id(log_dir, identity.get("node.id", "")), identity.get("cluster.id", "")
        state, engine = "starting" if holder else "stopped", _engine_of_node(log_dir.parent, node_id)
        return LocalNode(node_id, cluster_id, str(log_dir), state, holder, engine=engine)
    if holder is not None or is_apache_process(described):
        return described
    in_order = described.engine == "apache" and (log_dir / CLEAN_SHUTDOWN).exists()
    return replace(described, state="stopped" if in_order else "died", pid=None, addresses=[], metrics_address=None)


def is_same_path(first: Path, second: Path) -> bool:
    """Return whether both paths name the same existing folder."""
    try:
        return first.samefile(second)
    except OSError, ValueError:
        return False


def _node_id(log_dir: Path, stored: str) -> int:
    """The id in meta.properties; if that is damaged, the id in the directory's name, so that the node's start reports
    the damage; or else -1."""
    texts = stored, log_dir.name.removeprefix("node-") if log_dir.name.startswith("node-") else ""
    return next((int(text) for text in texts if text.isascii() and text.isdecimal() and len(text) <= 10), -1)


def _engine_of_node(data: Path, node_id: int) -> str:
    try:
        return load_engines(data).of(node_id)
    except OperationFailed:
        return engine_of(data)  # the next start reports the file


def is_apache_process(node: LocalNode) -> bool:
    """Whether the process named in a description of Apache Kafka is still that node."""
    if node.engine != "apache" or node.pid is None:
        return False
    return f"{apache_file(Path(node.log_dir), 'properties')}" in _command_line(node.pid)


def apache_file(log_dir: Path, ending: str) -> Path:
    """A file of a node's Apache Kafka process: in the log directory if the start lock is there (`by_config.py`), else
    in the data folder."""
    if os.path.exists(log_dir / f"{APACHE_PREFIX}lock"):
        return log_dir / f"{APACHE_PREFIX}{ending}"
    return log_dir.parent / APACHE_FOLDER / f"{log_dir.name}.{ending}"


def memory_bytes(pid: int) -> int | None:
    """The resident memory of a process; None when it cannot be read."""
    try:
        pages = int(Path(f"/proc/{pid}/statm").read_text(encoding="ascii").split()[1])
        return pages * os.sysconf("SC_PAGE_SIZE")
    except OSError, ValueError, IndexError:
        kib = _ps(pid, "rss=").strip()
        return int(kib) * 1024 if kib.isdecimal() else None


def continue_process(pid: int) -> None:
    """Let a suspended process run again. Raises OSError."""
    os.kill(pid, signal.SIGCONT)


def is_suspended(node: LocalNode) -> bool:
    """Whether the node's process is stopped by a signal, such as SIGSTOP."""
    if node.pid is None or node.pid <= 0:
        return False
    try:
        state = Path(f"/proc/{node.pid}/stat").read_bytes().rpartition(b")")[2].decode("ascii")
    except OSError:
        state = "" if Path("/proc/self").exists() else _ps(node.pid, "state=")
    return state.lstrip().startswith("T")


def _command_line(pid: int) -> str:
    """The command line of a process; empty when it has ended."""
    try:
        return Path(f"/proc/{pid}/cmdline").read_bytes().replace(b"\0", b" ").decode("utf-8", "surrogateescape")
    except OSError:
        return "" if Path("/proc/self").exists() else _ps(pid, "command=")


def _ps(pid: int, field: str) -> str:
    import subprocess  # only where there is no /proc

    try:
        return subprocess.run(
            ["ps", "-ww", "-o", field, "-p", str(pid)], capture_output=True, text=True, check=False
        ).stdout
    except OSError:
        return ""


def default_address() -> tuple[str, int] | None:
    """The address of the node in the default data folder, when it runs."""
    try:
        data = data_home()
    except folders.NoHome:
        return None
    for address in addresses_in(data):
        host, _, port = address.rpartition(":")
        return host.strip("[]"), int(port)
    return None


def addresses_in(data: Path) -> list[str]:
    """The addresses of the running brokers of a data folder, as host:port."""
    running = (node for node in nodes_in(data) if node.is_running and "broker" in node.roles)
    return [node.addresses[0] for node in running if node.addresses]


def stop(node: LocalNode, timeout_s: float) -> None:
    """Stop a running node in order, and wait for its end. Raises DeadlineExceeded or OperationFailed."""
    ask_to_stop(node)
    wait_for_end(node, timeout_s)


def stop_together(nodes: Sequence[LocalNode], timeout_s: float, report: Callable[[str], None]) -> None:
    """Ask all nodes to stop, then wait for each: one after the other, the last would wait for a majority in vain."""
    begun_s = time.monotonic()
    for node in nodes:
        ask_to_stop(node)
    for node in nodes:
        wait_for_end(node, timeout_s)
        report(f"node {node.node_id} (process {node.pid}) stopped in {time.monotonic() - begun_s:.1f} s")


def kill(node: LocalNode) -> bool:
    """Send SIGKILL. Returns False for a node without a visible process."""
    if node.pid is None or node.pid <= 0:
        return False
    with suppress(ProcessLookupError):
        os.kill(node.pid, signal.SIGKILL)
    return True


def ask_to_stop(node: LocalNode) -> None:
    """Send SIGTERM, once: at a second one a node ends at once. Raises OperationFailed."""
    assert node.pid is not None
    try:
        os.kill(node.pid, signal.SIGTERM)
    except ProcessLookupError:
        pass
    except PermissionError:
        raise OperationFailed(
            f"node {node.node_id} (process {node.pid}) belongs to another user",
            "stop the node as the user who started it",
        ) from None


def wait_for_end(node: LocalNode, timeout_s: float) -> None:
    """Wait until the lock on the node's directory is free, and a JVM has ended too. Raises DeadlineExceeded."""
    deadline = time.monotonic() + timeout_s
    while _still_runs(node):
        if time.monotonic() > deadline:
            raise DeadlineExceeded(
                f"node {node.node_id} (process {node.pid}) is still stopping after {timeout_s:g} s",
                f"wait for the node to stop, or end it now with `kill {node.pid}`: no acknowledged record is lost, but "
                "the next start has to recover the logs",
            )
        time.sleep(_POLL_S)


def _still_runs(node: LocalNode) -> bool:
    if node.state == OFFLINE and node.pid is not None:
        return holds_a_lock(node.pid)
    return lock_holder(Path(node.log_dir)) == node.pid or is_apache_process(node)


def write_private(path: Path, text: str) -> None:
    """Write a file with access for its owner only, since settings may hold passwords. Atomic."""
    write_with_reserve(path, text)


def read_properties(path: Path) -> dict[str, str]:
    """`name=value` lines of a file that a node wrote; empty when it cannot be read."""
    try:
        lines = path.read_text(encoding="utf-8").splitlines()
    except OSError, UnicodeDecodeError:
        return {}
    pairs = (line.partition("=") for line in lines if line and line[0] not in "#!")
    return {name.strip(): value.strip() for name, _, value in pairs}


def _description(log_dir: Path) -> LocalNode | None:
    try:
        return LocalNode(**json.loads((log_dir / DESCRIPTION).read_text(encoding="utf-8")))
    except OSError, ValueError, TypeError:
        return None


def metadata_end(node: LocalNode) -> int | None:
    """The offset after the last record of a node's metadata log, read from its files; None when there are none."""
    folder = Path(node.log_dir) / "__cluster_metadata-0"
    segments = sorted(folder.glob("[0-9]" * 20 + ".log"))
    if not segments:
        return None
    try:
        with open(segments[-1], "rb") as file:
            return _end_of_batches(file, _near_the_end(segments[-1].with_suffix(".index")), int(segments[-1].stem))
    except OSError:
        return None


def _near_the_end(index: Path) -> int:
    """The position of the last entry of a sparse index, ignoring the preallocated zeros behind it."""
    position = 0
    try:
        entries = index.read_bytes()
    except OSError:
        return 0
    for offset, found in struct.iter_unpack(">ii", entries[: len(entries) // 8 * 8]):
        if offset == 0 and found == 0:
            break
        position = found
    return position


def _end_of_batches(file: BinaryIO, position: int, end: int) -> int:
    """Read the headers of whole batches from `position` on; see wire/records for the layout."""
    size = os.fstat(file.fileno()).st_size
    while position + _BATCH_HEAD.size <= size:
        file.seek(position)
        base_offset, length, _, _, _, _, last_delta = _BATCH_HEAD.unpack(file.read(_BATCH_HEAD.size))
        if length <= 0 or position + 12 + length > size:
            break
        end = base_offset + last_delta + 1
        position += 12 + length
    return end
