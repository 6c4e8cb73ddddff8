"""Detects a disk that has stopped completing writes, and has the other nodes take over.

Theory of operation
-------------------
A stalled disk holds a flusher or the event loop itself, so the watch has its own thread and connections. When one of
the two makes no progress, the watch *probes* each log directory: another thread writes and flushes a few bytes there.
The probe identifies the disk, and returns at once if the cause is a large flush or a busy loop.

    slow        a probe has taken 1 s. The node asks all nodes to probe their own disks (ReportStalledDisks).
    stalled     a probe has taken 3 s. The reports name the directory, and the *successors*: the nodes whose probes
                return without delay. Leaderships go only to successors, so nothing moves when all disks are slow.
    probation   a later probe has returned in time. The node copies what it lacks, but joins only in-sync sets that
                are below their minimum. Probation doubles with each stall that soon follows another.

All directories share the flusher and the loop, so the node hands over the partitions of all. It then disconnects its
clients, which would otherwise wait for their request timeout before they look for the new leaders. A controller of
Apache Kafka knows no handover, but fences a node whose loop is blocked for a session, so that node disconnects too,
provided that another broker still answers.

The watch counts its own ticks as time, so that a suspended process does not blame its disk.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Final, Protocol

from logctl import __version__
from logctl.engine.broker.partitions.directory_watch import write_probe_file
from logctl.engine.broker.request import STALL_LANE
from logctl.engine.log.disk import DiskFault
from logctl.wire.messages.api_versions import ApiVersionsRequest, ApiVersionsResponse
from logctl.wire.messages.report_stalled_disks import ReportStalledDisksRequest, ReportStalledDisksResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.metadata.quorum_channel import Transport
    from logctl.engine.broker.partitions.log_dirs import LogDir

TICK_MS: Final = 500
_HELD_MS: Final = 1500
"""Longer than the pause between two sweeps of an idle server."""
_SLOW_MS: Final = 1000
_STALLED_MS: Final = 3000
_RECENT_MS: Final = 1500
"""For so long a probe or a response shows that a disk works."""
_SLOWNESS_REMEMBERED_MS: Final = 5000
_STALL_REMEMBERED_MS: Final = 600_000
_FIRST_PROBATION_MS: Final = 10_000
_LONGEST_PROBATION_MS: Final = 160_000
_LONG_AGO_MS: Final = -_STALL_REMEMBERED_MS
_SESSION: Final = "broker.session.timeout.ms"


class WatchedServer(Protocol):
    """The server, as the watch's thread may use it."""

    now_ms: int

    def running_flushes(self) -> list[tuple[str, int]]: ...
    def disconnect_clients(self) -> None: ...


@dataclass(slots=True)
class Probe:
    """The probes of one directory. `begun_ms` is the start of the latest, `passed_ms` of the latest that returned."""

    directory: LogDir
    begun_ms: int = _LONG_AGO_MS
    passed_ms: int = _LONG_AGO_MS
    is_stalled: bool = False

    @property
    def is_running(self) -> bool:
        return self.passed_ms < self.begun_ms

    def run(self) -> None:
        """Write and flush a small file. An error is no stall, and is left to `directory_watch.py`."""
        with suppress(DiskFault):
            write_probe_file(self.directory, self.directory.path)
        self.finish()

    def finish(self) -> None:
        self.passed_ms = self.begun_ms


class StallWatch:
    """`tick` belongs to the watch's thread. The public attributes may be read in any thread."""

    def __init__(self, broker: Broker) -> None:
        self.stalled: list[str] = []
        """The paths of the stalled directories."""
        self.can_take_over = False
        self._broker = broker
        self._session_ms = broker.settings.integer(_SESSION)
        tolerated_ms = self._session_ms if broker.settings.is_set(_SESSION) else 0
        self._stalled_after_ms = max(_STALLED_MS, tolerated_ms - _HELD_MS)
        self._now_ms = self._probation_ms = 0
        self._asked_ms = self._slow_ms = self._stalled_ms = self._peer_heard_ms = _LONG_AGO_MS
        self._last_stalled: list[str] = []
        self._running_since_ms: dict[tuple[str, int], int] = {}
        self._unanswered: set[int] = set()
        self._successors_ms: dict[int, int] = {}
        self._handover_offset = self._disconnected_offset = 0

    def attach(
        self,
        server: WatchedServer,
        transport: Transport,
        start_probe: Callable[[Probe], None],
        log: Callable[[str], None],
    ) -> None:
        """Prepare for `tick`. `transport` belongs to the watch's thread; `start_probe` and `log` must not block."""
        self._server, self._transport, self._start_probe, self._log = server, transport, start_probe, log
        self._probes = [Probe(directory) for directory in self._broker.directory_watch.directories]

    @property
    def is_metadata_outdated(self) -> bool:
        """Whether this node has yet to apply its handover, and so would name itself as the leader."""
        return self._broker.metadata.applied_offset < self._disconnected_offset

    def probe_soon(self) -> None:
        """Keep `can_take_over` current, for another node that asks."""
        self._asked_ms = self._now_ms

    def tick(self) -> None:
        """Call this every `TICK_MS`."""
        self._now_ms += TICK_MS
        held = self._held_threads()
        probes = [probe for probe in self._probes if not probe.directory.failed]
        self._judge(probes)
        is_reporting = self._since(self._slow_ms) < _RECENT_MS or self._since(self._stalled_ms) <= self._probation_ms
        if held or is_reporting or self._since(self._asked_ms) < _RECENT_MS:
            for probe in probes:
                if not probe.is_running:
                    probe.begun_ms = self._now_ms
                    self._start_probe(probe)
        if is_reporting:
            self._report()
        is_session_over = held.get("loop", 0) > self._session_ms and self._since(self._peer_heard_ms) <= _RECENT_MS
        is_blocked = is_session_over or ("loop" in held and self.is_metadata_outdated)
        # One tick after the response, the other brokers know the new leaders too.
        if self.stalled and (is_blocked or self._disconnected_offset < self._handover_offset):
            self._disconnected_offset = self._handover_offset
            self._server.disconnect_clients()

    def _since(self, then_ms: int) -> int:
        return self._now_ms - then_ms

    def _held_threads(self) -> dict[str, int]:
        """Return the threads that have been at the same step for long, by name, with that time in ms."""
        steps = [("loop", self._server.now_ms), *self._server.running_flushes()]
        self._running_since_ms = {step: self._running_since_ms.get(step, self._now_ms) for step in steps}
        ages_ms = {name: self._since(since_ms) for (name, _), since_ms in self._running_since_ms.items()}
        return {name: age_ms for name, age_ms in ages_ms.items() if age_ms >= _HELD_MS}

    def _judge(self, probes: list[Probe]) -> None:
        """Derive the node's state from the age of the running probes."""
        slow = [probe for probe in probes if probe.is_running and self._since(probe.begun_ms) >= _SLOW_MS]
        if slow:
            self._slow_ms = self._now_ms
            self._broker.controller_tasks.punctuality.note_slow_disk()
        self._broker.metadata.waits_for_disk = self._probes[0] in slow  # the first directory has the metadata log
        have_passed = all(self._since(probe.passed_ms) <= _RECENT_MS for probe in probes)
        self.can_take_over = have_passed and self._since(self._slow_ms) > _SLOWNESS_REMEMBERED_MS
        for probe in probes:
            is_overdue = self._since(probe.begun_ms) >= self._stalled_after_ms
            if is_overdue and probe.is_running:
                probe.is_stalled = True
            elif not is_overdue and not probe.is_running:
                probe.is_stalled = False
        stalled = [probe.directory.path for probe in probes if probe.is_stalled]
        if stalled != self.stalled:
            self._change_to(stalled)
        if stalled:
            self._stalled_ms, self._last_stalled = self._now_ms, stalled

    def _change_to(self, stalled: list[str]) -> None:
        if not self.stalled:
            self._handover_offset = self._disconnected_offset
            doubled_ms = 2 * self._probation_ms if self._since(self._stalled_ms) < _STALL_REMEMBERED_MS else 0
            self._probation_ms = min(doubled_ms or _FIRST_PROBATION_MS, _LONGEST_PROBATION_MS)
        if stalled:
            waited = f"a small write has not completed for {self._stalled_after_ms / 1000:g} s"
            message = f"The disk of {' and '.join(stalled)} has stalled: {waited}. Check the volume and the kernel log"
            outlook = "Nodes with working disks take over where they can"
        else:
            message = f"The disk of {' and '.join(self.stalled)} completes writes again"
            outlook = f"Replicas that left their in-sync set rejoin after {self._probation_ms // 1000} s"
        self.stalled = stalled
        self._log(message if self._broker.is_alone else f"{message}. {outlook}")

    def _report(self) -> None:
        """Send this node's state to all voters and brokers, including this node, which may be the controller."""
        broker = self._broker
        is_on_probation = 0 < self._since(self._stalled_ms) <= self._probation_ms
        report = ReportStalledDisksRequest(
            node_id=broker.node_id,
            broker_epoch=broker.broker_epoch,
            log_dirs=self._last_stalled if is_on_probation else self.stalled,
            is_on_probation=is_on_probation,
            successors=[node for node, heard_ms in self._successors_ms.items() if self._since(heard_ms) <= _RECENT_MS],
        )
        voters = broker.metadata.raft.voters
        nodes = {*voters, *broker.image.brokers}
        for node_id in sorted(nodes - self._unanswered) if len(nodes) > 1 else ():
            self._unanswered.add(node_id)
            lane = "controller" if node_id in voters else STALL_LANE
            if self.stalled and node_id != broker.node_id and node_id in broker.image.brokers:
                self._transport.ask(node_id, lane, ApiVersionsRequest("logctl", __version__), self._peer_answered)
            self._transport.ask(node_id, lane, report, partial(self._answered, node_id))

    def _peer_answered(self, response: ApiVersionsResponse | None) -> None:
        """Note that another broker works, even if it does not know ReportStalledDisks."""
        if response is not None:
            self._peer_heard_ms = self._now_ms

    def _answered(self, node_id: int, response: ReportStalledDisksResponse | None) -> None:
        self._unanswered.remove(node_id)
        if response is not None and not response.error_code:
            self._successors_ms[node_id] = self._now_ms if response.can_take_over else _LONG_AGO_MS
            self._handover_offset = max(self._handover_offset, response.handover_offset)
