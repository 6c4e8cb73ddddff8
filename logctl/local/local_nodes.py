"""Nodes on this machine: their directories, processes and addresses.

A data folder holds one log directory for each node (`node-1/`) and the logs of nodes in the background (`node-1.log`).
A running node holds the lock `.lock` in each of its log directories, as Apache Kafka does, and describes itself in
`.logctl-node.json` beside it. Only the lock decides whether a node runs: the kernel releases it with the process, so it
cannot be stale. A description without a lock holder belongs to a node that did not stop in order.

Where Apache Kafka runs the nodes of a folder, `apache/cluster.json` records it. Such a node is described by the process
that started it, and takes its lock a second after its start; until then the process itself is checked.

A node is stopped by SIGTERM, and has ended when the lock on its log directory is free.

Uses the standard library only, because the engine, the administration suite and the shell commands share it.
"""

from __future__ import annotations

import fcntl
import json
import os
import shlex
import signal
import struct
import sys
import time
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import BinaryIO, Final

from logctl.common import folders
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import DeadlineExceeded, OperationFailed

LOCK: Final = ".lock"
DESCRIPTION: Final = ".logctl-node.json"
APACHE_FOLDER: Final = "apache"
APACHE_MEMORY: Final = "cluster.json"
APACHE_PREFIX: Final = ".logctl-apache."
"""Of Apache Kafka's files in a log directory."""
ENGINES_FILE: Final = "engines.json"
CLEAN_SHUTDOWN: Final = ".kafka_cleanshutdown"

_POLL_S: Final = 0.02
_BATCH_HEAD = struct.Struct(">qiibihi")
_POSIX_LOCK = "qqihh" if sys.platform == "darwin" else "hhqqi"


@dataclass(frozen=True, slots=True)
class LocalNode:
    """The description of a node. `state`: starting, running or stopping; `stopped` and `died` follow from the lock.
    `addresses`: its listeners for clients, as host:port. `diary`: its log file, if any. `engine`: "logctl" for the
    bundled one, or "apache". `metrics_address`: host:port of its metrics endpoint, if it has one."""

    node_id: int
    cluster_id: str
    log_dir: str
    state: str
    pid: int | None = None
    addresses: list[str] = field(default_factory=list)
    roles: list[str] = field(default_factory=list)
    log_dirs: list[str] = field(default_factory=list)
    started_ms: int = 0
    diary: str | None = None
    engine: str = "logctl"
    metrics_address: str | None = None

    @property
    def metrics_url(self) -> str | None:
        return self.metrics_address and f"http://{self.metrics_address}/metrics"

    @property
    def is_running(self) -> bool:
        return self.pid is not None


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


def nodes_in(data: Path) -> list[LocalNode]:
    """The nodes of a data folder, or the one node whose log directory this is; empty when there is none."""
    if (data / "meta.properties").exists():
        return [describe(data)]
    found = [path for path in data.glob("node-*") if (path / "meta.properties").exists()]
    return [describe(path) for path in sorted(found, key=lambda path: (len(path.name), path.name))]


def engine_of(data: Path) -> str:
    """The engine whose layout a data folder has: "logctl" or "apache". Nodes may have switched (`node_engines`)."""
    try:
        recorded = json.loads((data / APACHE_FOLDER / APACHE_MEMORY).read_text(encoding="utf-8"))
        return "apache" if recorded["engine"] == "apache" else "logctl"
    except (OSError, ValueError, TypeError, KeyError):
        return "logctl"


def describe(log_dir: Path) -> LocalNode:
    """The state of the node of a formatted log directory, running or not."""
    holder = lock_holder(log_dir)
    described = _description(log_dir)
    if described is None or (holder is not None and described.pid != holder):
        identity = read_properties(log_dir / "meta.properties")
        node_id, cluster_id = int(identity.get("node.id", -1)), identity.get("cluster.id", "")
        state, engine = "starting" if holder else "stopped", _engine_of_node(log_dir.parent, node_id)
        return LocalNode(node_id, cluster_id, str(log_dir), state, holder, engine=engine)
    if holder is not None or is_apache_process(described):
        return described
    in_order = described.engine == "apache" and (log_dir / CLEAN_SHUTDOWN).exists()
    return _with(described, state="stopped" if in_order else "died", pid=None, addresses=[], metrics_address=None)


def _engine_of_node(data: Path, node_id: int) -> str:
    from logctl.local.node_engines import load_engines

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
    except (OSError, ValueError, IndexError):
        kib = _ps(pid, "rss=").strip()
        return int(kib) * 1024 if kib.isdecimal() else None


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


def publish(node: LocalNode) -> None:
    """Write a node's description. The node does this itself, while it holds the lock."""
    described = asdict(node)
    if node.metrics_address is None:
        del described["metrics_address"]  # earlier releases cannot read a description with this field
    atomic_write(Path(node.log_dir) / DESCRIPTION, json.dumps(described))


def withdraw(node: LocalNode) -> None:
    """Remove a node's description, at an orderly stop."""
    (Path(node.log_dir) / DESCRIPTION).unlink(missing_ok=True)


def stop(node: LocalNode, timeout_s: float) -> None:
    """Stop a running node in order, and wait for its end. Raises DeadlineExceeded or OperationFailed."""
    ask_to_stop(node)
    wait_for_end(node, timeout_s)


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
    """Wait until the lock on its directory is free. Raises DeadlineExceeded."""
    deadline = time.monotonic() + timeout_s
    while lock_holder(Path(node.log_dir)) == node.pid:
        if time.monotonic() > deadline:
            raise DeadlineExceeded(
                f"node {node.node_id} (process {node.pid}) is still stopping after {timeout_s:g} s",
                f"wait for the node to stop, or end it now with `kill {node.pid}`: no acknowledged record is lost, but "
                "the next start has to recover the logs",
            )
        time.sleep(_POLL_S)


def take_lock(log_dir: Path) -> int | None:
    """Lock the directory for this process; returns the descriptor that holds the lock, or None when another process
    does.

    The lock belongs to the process: opening and closing the file anywhere else in it would release it.
    """
    fd = os.open(log_dir / LOCK, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o644)
    try:
        fcntl.lockf(fd, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except (BlockingIOError, PermissionError):
        os.close(fd)
        return None
    return fd


def lock_holder(log_dir: Path) -> int | None:
    """The process that holds the lock, or None. Does not lock."""
    try:
        fd = os.open(log_dir / LOCK, os.O_RDONLY | os.O_CLOEXEC)  # the disk may have become read-only
    except OSError:
        return None
    try:
        reply = fcntl.fcntl(fd, fcntl.F_GETLK, _lock_query())
    finally:
        os.close(fd)
    fields = struct.unpack_from(_POSIX_LOCK, reply)
    kind, pid = (fields[3], fields[2]) if sys.platform == "darwin" else (fields[0], fields[4])
    return None if kind == fcntl.F_UNLCK else pid


def _lock_query() -> bytes:
    if sys.platform == "darwin":
        return struct.pack(_POSIX_LOCK, 0, 0, 0, fcntl.F_WRLCK, os.SEEK_SET)
    return struct.pack(_POSIX_LOCK + "4x", fcntl.F_WRLCK, os.SEEK_SET, 0, 0, 0)


def write_private(path: Path, text: str) -> None:
    """Write a file with access for its owner only, since settings may hold passwords. Atomic."""
    atomic_write(path, text, 0o600)


def read_properties(path: Path) -> dict[str, str]:
    """`name=value` lines of a file that a node wrote; empty when it cannot be read."""
    try:
        lines = path.read_text(encoding="utf-8").splitlines()
    except (OSError, UnicodeDecodeError):
        return {}
    pairs = (line.partition("=") for line in lines if line and line[0] not in "#!")
    return {name.strip(): value.strip() for name, _, value in pairs}


def _description(log_dir: Path) -> LocalNode | None:
    try:
        return LocalNode(**json.loads((log_dir / DESCRIPTION).read_text(encoding="utf-8")))
    except (OSError, ValueError, TypeError):
        return None


def _with(node: LocalNode, **changes: object) -> LocalNode:
    return LocalNode(**{**asdict(node), **changes})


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
