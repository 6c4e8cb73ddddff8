"""The way back for log directories that refuse writes or are closed.

Theory of operation
-------------------
    working    the usual state, also on a full volume, where only producers are refused (`disk_space.py`)
    refusing   a write was refused (no space, a read-only disk, no descriptor), and nothing is left half done. Reads go
               on, and each write is tried. Among other brokers, which can lead instead, a read-only disk or an empty
               reserve file closes the directory.
    closed     after any other fault. The replicas answer KAFKA_STORAGE_ERROR, and heartbeats report the directory.

Writes to open files succeed in a directory that was deleted, replaced or unmounted. So each directory's identity is
checked twice a second, also on an idle node, and a failed check closes the directory like any other fault.

While a directory is not working, all directories are probed each second, off the broker's thread. A refusing directory
that passes works again. For a closed directory nothing in memory is trusted, and the controller accepts it only with a
new registration. So once all directories pass, the node *reopens*: it stops in order and starts again within its
process, and recovers the closed directory as after a crash. If a directory closes again soon, the next pause doubles.

A node that can serve nothing exits when `log.dir.failure.timeout.ms` has passed. It waits longer only for space, rights
or descriptors, which a restart would not bring. A file system that the kernel has made read-only needs a repair, for
which the node must let go of it.
"""

from __future__ import annotations

import errno
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.partitions.damaged_replicas import DamageReport
    from logctl.engine.broker.partitions.log_dirs import LogDir

_CHECK_EVERY_MS: Final = 500
_PROBE_EVERY_MS: Final = 1000
_SOON_MS: Final = 10_000
_LONGEST_PAUSE_MS: Final = 300_000
_PROBE_FILE: Final = "probe.tmp"
_ROOM_BYTES: Final = 4 << 20
_ROOM_SHARE: Final = 0.05

Probed = list[DiskFault | None]
"""For each directory, why it cannot be used."""


@dataclass(slots=True)
class Reopenings:
    """What a process remembers across reopenings. `has_served`: clients were admitted at some time. `damage_reports`:
    of replaced and lost logs."""

    has_served: bool = False
    pause_ms: int = 0
    damage_reports: deque[DamageReport] | None = None


class DirectoryWatch:
    """`directories`: all of the node, that of the metadata log first. `run(probe)` calls `probe` in any thread, and
    `probed` with its result on the broker's."""

    def __init__(
        self,
        broker: Broker,
        directories: Sequence[LogDir],
        past: Reopenings,
        *,
        on_reopen: Callable[[], None],
        on_fatal: Callable[[str], None],
    ) -> None:
        self.run: Callable[[Callable[[], Probed]], None] = lambda probe: self.probed(probe())
        self._broker = broker
        self.directories = directories
        self._past = past
        damages = broker.replicas.damages
        past.damage_reports = damages.past_reports = past.damage_reports or damages.past_reports
        self._on_reopen = on_reopen
        self._on_fatal = on_fatal
        self._served_from_ms: int | None = None
        self._check_ms = broker.clock() + _CHECK_EVERY_MS
        self._probe_ms: int | None = None
        self._exit_ms: int | None = None
        self._is_probing = self._has_closed = self._has_ended = False

    def on_unfenced(self) -> None:
        self._past.has_served = True
        if self._served_from_ms is None:
            self._served_from_ms = self._broker.clock()

    def close_after(self, fault: DiskFault) -> None:
        """Close the directory of a fault that has interrupted some work of the broker."""
        broker = self._broker
        holding = (one for one in broker.replicas.directories if f"{fault.path}/".startswith(f"{one.path}/"))
        directory = next(holding, None)
        if directory is None or fault.path.startswith(broker.metadata.log.path):
            broker.metadata.on_flush_failed(fault)
        else:
            broker.replicas.faults.fail(directory, fault)
            broker.lifecycle.send_heartbeat_soon()

    @property
    def outage(self) -> DiskFault | None:
        """The fault because of which the node can serve nothing, neither as a broker nor as a voter."""
        broker = self._broker
        metadata, for_logs = broker.metadata, broker.replicas.directories
        if metadata.has_failed or not broker.replicas.is_started:
            return metadata.log.failed
        is_needed = metadata.log.failed is None and metadata.raft.is_voter and not broker.is_alone
        return None if is_needed or not all(one.failed for one in for_logs) else for_logs[0].fault

    def next_deadline_ms(self) -> int | None:
        if self._has_ended:
            return None
        if not self._has_fault():
            return self._check_ms
        if self._is_probing:
            return min(self._check_ms, self._exit_ms or self._check_ms)
        if self._probe_ms is None or self._has_closed != self._is_any_closed():
            return 0
        return min(self._check_ms, self._probe_ms)

    def _has_fault(self) -> bool:
        for directory in self.directories:  # faster than any(), and called in every turn of the loop
            if directory.fault is not None:
                return True
        return self._broker.metadata.log.failed is not None

    def _close_lost_directories(self) -> None:
        for directory in self.directories:
            try:
                directory.check_mounted()
            except DiskFault as fault:
                if directory is self.directories[0] and self._broker.metadata.log.failed is None:
                    self._broker.metadata.on_flush_failed(fault)
                if not directory.failed:
                    self.close_after(fault)

    def tick(self, now_ms: int) -> None:
        if self._has_ended:
            return
        if now_ms >= self._check_ms:
            self._check_ms = now_ms + _CHECK_EVERY_MS
            self._close_lost_directories()
        if not self._has_fault():
            return
        home, fault = self.directories[0], self._broker.metadata.log.failed
        if fault is not None:
            self._broker.replicas.faults.fail(home, fault)
        if not self._has_closed and self._is_any_closed():
            self._has_closed = True
            self._probe_ms = now_ms + self._next_pause_ms(now_ms)
        elif self._probe_ms is None:
            self._probe_ms = now_ms + _PROBE_EVERY_MS
        self._exit_if_due(now_ms)
        if now_ms >= self._probe_ms and not self._is_probing and not self._has_ended:
            self._is_probing = True
            faults = [one.fault for one in self.directories]
            self.run(lambda: list(map(_probe, self.directories, faults, strict=False)))

    def _is_any_closed(self) -> bool:
        return self._broker.metadata.log.failed is not None or any(one.failed for one in self.directories)

    def _next_pause_ms(self, now_ms: int) -> int:
        is_soon = self._served_from_ms is None or now_ms - self._served_from_ms < _SOON_MS
        past = self._past
        past.pause_ms = min(max(2 * past.pause_ms * is_soon, _PROBE_EVERY_MS), _LONGEST_PAUSE_MS)
        return past.pause_ms

    def _exit_if_due(self, now_ms: int) -> None:
        """A start that cannot succeed fails at once."""
        fault = self.outage
        latest = next((one.obstacle for one in self.directories if one.fault is fault and one.obstacle), fault)
        if latest is None or (is_worth_waiting(latest) and self._past.has_served):
            self._exit_ms = None
            return
        timeout_ms = self._broker.settings.integer("log.dir.failure.timeout.ms") if self._past.has_served else 0
        self._exit_ms = now_ms + timeout_ms if self._exit_ms is None else self._exit_ms
        self._probe_ms = min(self._probe_ms or self._exit_ms, self._exit_ms)
        if now_ms >= self._exit_ms:
            self._has_ended = True
            self._on_fatal(f"The node has no usable log directory: {latest.message}. {latest.hint}".strip())

    def probed(self, faults: Probed) -> None:
        """A probe of all directories has ended."""
        self._is_probing = False
        self._probe_ms = self._broker.clock() + _PROBE_EVERY_MS
        for directory, fault in zip(self.directories, faults, strict=True):
            if fault is not None and directory.fault is not None:
                is_news = fault.code != directory.fault.code or not fault.path.endswith(_PROBE_FILE)
                directory.obstacle = fault if is_news else None
            elif directory.fault is not None and not directory.failed:
                directory.fault = directory.obstacle = None
                self._broker.log_event("disk", f"The log directory {directory.path} accepts writes again")
        if self._has_closed and not self._has_ended and not any(faults):
            self._has_ended = True
            closed = " and ".join(one.path for one in self.directories if one.failed)
            self._broker.log_event("disk", f"{closed} can be written again: the node reopens its log directories")
            self._on_reopen()


def is_worth_waiting(fault: DiskFault) -> bool:
    """Whether a node that can serve nothing waits for the end of this fault without a limit."""
    return fault.is_refusal and fault.code != errno.EROFS


def _probe(directory: LogDir, fault: DiskFault | None) -> DiskFault | None:
    """Write and flush a file in the directory, and beside the file of its fault; return what fails."""
    try:
        directory.check_mounted()
        write_probe_file(directory, directory.path)
        if fault is not None and fault.is_full:
            _check_room(directory)
        elif fault is not None:
            _check_place(directory, fault.path)
    except DiskFault as lasting:
        return lasting.detached()
    return None


def write_probe_file(directory: LogDir, folder: str) -> None:
    path = f"{folder}/{_PROBE_FILE}"
    file = directory.disk.open(path, create=True)
    try:
        file.pwritev([b"probe\n"], 0)
        file.sync()
    finally:
        file.close()
        with suppress(DiskFault):
            directory.disk.remove(path)


def _check_room(directory: LogDir) -> None:
    size_bytes, free_bytes = directory.disk.space(directory.path)
    needed_bytes = min(_ROOM_BYTES, int(size_bytes * _ROOM_SHARE))
    if free_bytes < needed_bytes:
        reason = f"{free_bytes >> 10} KiB are free, and the node needs {needed_bytes >> 10} KiB"
        raise DiskFault("Checking the disk space of", directory.path, errno.ENOSPC, reason=reason)


def _check_place(directory: LogDir, path: str) -> None:
    """Rights and attributes can differ for the folder of one log, and for one segment."""
    disk, folder = directory.disk, path.rpartition("/")[0]
    if folder.startswith(f"{directory.path}/") and disk.exists(folder):
        write_probe_file(directory, folder)
        if path.endswith(".log") and disk.exists(path):
            disk.open(path).pwritev([b""], 0)
