"""One process of a node: the production components and server, on a simulated disk.

Only what would touch the machine is replaced: listening sockets, and the threads for flushes, snapshots, scrubs and
compaction. Connections, ticks, held responses, group commit and recovery are the production code.

A process ends by `finish` and `close` (in order), or by `end`, after which none of its callbacks runs. Until then it
may be suspended (`ProcessLoop.suspend`): its callbacks are kept, and run when it resumes.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial
from random import Random
from typing import Any, cast

from logctl.engine.broker.jobs import PooledJob
from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.engine.broker.metadata.snapshot_policy import SnapshotTask
from logctl.engine.broker.partitions.directory_watch import Reopenings
from logctl.engine.broker.partitions.disk_space import DiskSpace
from logctl.engine.broker.partitions.log_cleaner import CleaningTask, Outcome
from logctl.engine.broker.partitions.stall_watch import TICK_MS, Probe
from logctl.engine.broker.replication.fetcher import LANE as REPLICATION
from logctl.engine.broker.request import BROKER_LANES
from logctl.engine.components import NodeComponents
from logctl.engine.config.addresses import ListenerAddress
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.flush import Flush
from logctl.engine.log.flush_journal import JournalLimits, JournalTask
from logctl.engine.log.log import Log
from logctl.engine.network.admission import Admission
from logctl.engine.network.broker_timer import BrokerTimer
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.limits import Limits
from logctl.engine.network.server import Server
from logctl.engine.simulation.disk import SimulatedDisk
from logctl.engine.simulation.machine_clock import MachineClock
from logctl.engine.simulation.network import Cable, ClientEnd, OutgoingEnd, ServerEnd, SocketEnd
from logctl.engine.simulation.remote_storage import SimulatedBucket, SimulatedJobs
from logctl.engine.simulation.simulated_peers import Dial, SimulatedPeers, endpoint_of
from logctl.engine.storage.flusher import Flushed, Flusher, RanTasks, RoundDone, Work, fault_of
from logctl.engine.storage.meta_properties import open_directories

FOR_CLIENTS = "PLAINTEXT"
BETWEEN_NODES = "CONTROLLER"
_SWEEP_S = 1.0
_LEAVE_S = 5.0
_ROUNDING_S = 1e-6
_BACKGROUND_FLUSH_S = 0.1
_STALL_POLL_S = 0.1
_EAGER_JOURNAL = JournalLimits(file_bytes=64 << 10, saved_syncs=1, lap_ms=3000)
_OFFSETS_SEGMENT_BYTES = 2000
"""Small enough for compaction to be needed."""
_MOVE_PAUSE_MS = 100
"""Long enough for the move of a small log to outlast a round of compaction."""


def describe_change(what: str, where: object, was: object, now: object) -> str:
    """In words, how an entry of `SimulatedNode.state` has changed."""
    if what == "groups":
        return f"the committed offsets in __consumer_offsets-{where} from {was} to {now}"
    return (
        f"the producer state of {where} from {was} to {now}; the format is {{producer id: (epoch, "
        "[(last sequence, last offset, offset delta) per batch], first offset of the open transaction or -1)}"
    )


class ProcessLoop:
    """The event loop of one process: its callbacks are dropped when it ends. Its time runs at `pace`."""

    def __init__(self, loop: asyncio.AbstractEventLoop, pace: float = 1.0) -> None:
        self.alive = True
        self._loop = loop
        self._pace = pace
        self._kept: list[tuple[Callable[..., object], Sequence[Any]]] | None = None
        self._undelivered: list[SocketEnd] = []

    def time(self) -> float:
        return self._loop.time() * self._pace

    def suspend(self) -> None:
        """As SIGSTOP does."""
        self._kept = []

    def go_on(self) -> None:
        kept, self._kept = self._kept or [], None
        for callback, args in kept:
            self.call_soon(callback, *args)
        undelivered, self._undelivered = self._undelivered, []
        for end in undelivered:
            end.wake()

    def call_soon(self, callback: Callable[..., object], *args: Any) -> asyncio.Handle:
        return self._loop.call_soon(self._run, callback, args)

    call_soon_threadsafe = call_soon

    def call_later(self, delay_s: float, callback: Callable[..., object], *args: Any) -> asyncio.TimerHandle:
        return self._loop.call_later(delay_s / self._pace, self._run, callback, args)

    def call_at(self, when_s: float, callback: Callable[..., object], *args: Any) -> asyncio.TimerHandle:
        return self._loop.call_at(when_s / self._pace + _ROUNDING_S, self._run, callback, args)

    def _run(self, callback: Callable[..., object], args: Sequence[Any]) -> None:
        if not self.alive:
            return
        if self._kept is not None:
            self._kept.append((callback, args))
        else:
            callback(*args)

    def _deliver(self, end: SocketEnd, callback: Callable[[], object]) -> bool:
        """Call it, unless the process is suspended; returns whether it was called."""
        if self._kept is not None:
            self._undelivered.append(end)
            return False
        self._run(callback, ())
        return True

    def add_reader(self, end: SocketEnd, callback: Callable[[], object]) -> None:
        end.reader = lambda: self._deliver(end, callback)
        end.wake()

    def remove_reader(self, end: SocketEnd) -> None:
        end.reader = None

    def add_writer(self, end: SocketEnd, callback: Callable[[], object]) -> None:
        end.writer = lambda: self._deliver(end, callback)
        end.wake()

    def remove_writer(self, end: SocketEnd) -> None:
        end.writer = None


class SimulatedFlusher(Flusher):
    """Group commit without a thread: the logs of a round are synced one by one, in random order, with delays."""

    def __init__(self, loop: ProcessLoop, random: Random, done: RoundDone, slowest_s: float | None = None) -> None:
        self.busy = self.is_stalled = False
        self.finished_rounds = 0
        self.begun_s = 0.0
        self.slowest_s = slowest_s or random.choice((0.0005, 0.003, 0.02))
        self._loop = loop
        self._random = random
        self._done = done
        self._left: list[tuple[Log, Flush] | JournalTask] = []
        self._outcome: list[Flushed] = []
        self._ran: RanTasks = []

    def start(self, work: Work, tasks: Sequence[JournalTask] = ()) -> None:
        assert not self.busy
        self.busy, self.begun_s = True, self._loop.time()
        self._left = [*work, *tasks]
        self._random.shuffle(self._left)
        self._outcome, self._ran = [], []
        self._wait()

    def close(self) -> None:
        """Finish the round that has begun."""
        while self._left:
            self._sync()

    def _wait(self) -> None:
        self._loop.call_later(self._random.random() * self.slowest_s, self._proceed)

    def _proceed(self) -> None:
        if self.is_stalled:
            self._loop.call_later(_STALL_POLL_S, self._proceed)
        elif self._left:
            self._sync()
            self._wait()
        else:
            self._report(self._outcome, self._ran)

    def _sync(self) -> None:
        step = self._left.pop()
        if isinstance(step, JournalTask):
            self._ran.append((step, fault_of(step.run)))
        else:
            self._outcome.append(Flushed(*step, fault_of(step[1].run)))


class SimulatedServer(Server):
    """The production server, with simulated connections."""

    after_tick: Callable[[], None] | None = None
    work_ns = staticmethod(lambda: 1)

    def begin(self, loop: ProcessLoop, random: Random, between_nodes: frozenset[str] = frozenset()) -> None:
        self.is_clustered = bool(between_nodes)
        self.loop = cast(asyncio.AbstractEventLoop, loop)
        self._timer = BrokerTimer(self.loop, self.clock, self.ring)
        self.admission = Admission(self, between_nodes)
        self._rounds.flusher = SimulatedFlusher(loop, random, self._rounds.flush_done)
        self._rounds.metadata_flusher = SimulatedFlusher(loop, random, self._note_flushed)
        self._rounds.background_flusher = SimulatedFlusher(loop, random, self._note_flushed, _BACKGROUND_FLUSH_S)
        self._sweeper = loop.call_later(_SWEEP_S, self._sweep_again)
        self.tick_soon()

    @property
    def listens(self) -> bool:
        return not self.stopping and not self.is_withdrawn

    def admit(self, end: ServerEnd, port: int, host: str = "10.0.0.2", listener: str = FOR_CLIENTS) -> None:
        if not self.listens:  # closing a listener resets the connections in its backlog
            end.close()
            return
        self.now_ms = self.clock()
        self.admission.admit(cast(Any, end), host, port, listener)

    @property
    def flushers(self) -> list[SimulatedFlusher]:
        """The flushers that requests wait for."""
        return cast(list[SimulatedFlusher], [self._rounds.flusher, self._rounds.metadata_flusher])

    def disconnect_clients(self) -> None:
        for connection in list(self.connections.values()):
            if not connection.peer.at_controller:
                cast(ServerEnd, connection.sock).fail()

    def end_tick(self) -> None:
        super().end_tick()
        if self.after_tick is not None:
            self.after_tick()


class SimulatedScrubJobs:
    """The `JobRunner` of the scrubber: a job runs as a whole after a delay, and is reported after another."""

    def __init__(self, loop: ProcessLoop, random: Random, server: Server) -> None:
        self._loop = loop
        self._random = random
        self._server = server

    def start(self, job: PooledJob[Any]) -> None:
        self._later(lambda: self._later(partial(self._report, job.run(lambda size_bytes: None))))

    def _report(self, report: Callable[[], None]) -> None:
        report()
        self._server.on_peer_response()

    def _later(self, step: Callable[[], None]) -> None:
        self._loop.call_later(self._random.random() * 0.05, step)


class UnmeasuredSpace(DiskSpace):
    """A volume without headroom and reserve file, so that a full disk makes any write fail."""

    def measure(self, pending_bytes: int = 0, *, creates_reserve: bool = False) -> None:
        pass


class SimulatedNode:
    """A running process. `random` decides delays, partial writes and ids."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        random: Random,
        disk: SimulatedDisk,
        settings: Settings,
        *,
        new_uuid: Callable[[], bytes],
        clock: MachineClock,
        log_event: Callable[[str, str], None],
        pace: float,
        dial: Dial,
        address: ListenerAddress,
        bucket: SimulatedBucket | None,
        on_reopen: Callable[[], None],
        reopenings: Reopenings,
        has_reserve: bool,
    ) -> None:
        """Starts. Raises LogctlError, DiskFault, and ProcessEnds."""
        self.stopping = False
        self.serves_clients = False
        self._loop = loop
        self._random = random
        self._process = ProcessLoop(loop, pace)
        self._watch_loop = ProcessLoop(loop, pace)
        self._blocked_since_s: float | None = None
        self._calls: list[OutgoingEnd] = []
        self._ends: list[ServerEnd] = []
        paths = list(dict.fromkeys([settings.metadata_dir, *settings.log_dirs]))
        identities = open_directories(disk, paths, node_id=settings.node_id)
        self.parts = NodeComponents(
            settings,
            disk,
            paths,
            identities,
            log_event=log_event,
            new_uuid=new_uuid,
            clock=clock.now_ms,
            wall=clock.wall,
            jitter=random.randrange,
        )
        self._adapt_directories(has_reserve)
        self.server = SimulatedServer(self.parts.broker, Limits(), log_event, clock=clock.now_ms)
        self.server.begin(self._process, random, frozenset((BETWEEN_NODES,) if self.parts.is_clustered else ()))
        self._peers = self._connect_peers(self._process, dial, log_event, self.server.on_peer_response)
        jobs = bucket and SimulatedJobs(bucket, settings.node_id, self._process, random, self.server.on_peer_response)
        try:
            self.parts.start(
                self._peers,
                [address],
                on_unfenced=self._unfenced,
                on_fatal=partial(log_event, "fatal"),
                on_reopen=on_reopen,
                reopenings=reopenings,
                remote_storage=(jobs, jobs) if jobs else None,
            )
        except BaseException:
            self.end()
            raise
        self._replace_threads()
        self._start_stall_watch(dial, log_event)

    def _adapt_directories(self, has_reserve: bool) -> None:
        """Give half of all nodes a small flush journal at once. The other nodes mostly flush each log directly."""
        for directory in () if has_reserve else self.parts.directories:
            directory.space = UnmeasuredSpace(directory)
        if self.parts.directories[0].directory_id[-1] % 2:
            for journal in self.parts.replicas.files.journals.values():
                journal.limits = _EAGER_JOURNAL

    def _replace_threads(self) -> None:
        self.parts.metadata.snapshots.run = self._snapshot_aside
        self.broker.cleaner.run = self._clean_aside
        self.broker.scrubber.start(SimulatedScrubJobs(self._process, self._random, self.server))
        self.broker.cleaner.offsets_segment_bytes = _OFFSETS_SEGMENT_BYTES
        self.broker.cleaner.recent_offsets_bytes = 3 * _OFFSETS_SEGMENT_BYTES
        self.broker.replicas.moves.pause_ms = _MOVE_PAUSE_MS
        self.server.tick_soon()

    def _start_stall_watch(self, dial: Dial, log_event: Callable[[str, str], None]) -> None:
        """Run the watch on a loop of its own. A probe takes as long as an average flush."""
        watch, later, flusher = self.broker.stall_watch, self._watch_loop.call_later, self.server.flushers[0]

        def finish(probe: Probe) -> None:
            if flusher.is_stalled:
                later(_STALL_POLL_S, finish, probe)
            else:
                probe.finish()

        def tick() -> None:
            later(TICK_MS / 1000, tick)
            watch.tick()

        peers = self._connect_peers(self._watch_loop, dial, log_event, lambda: None)
        watch.attach(
            self.server, peers, lambda probe: later(flusher.slowest_s / 2, finish, probe), partial(log_event, "disk")
        )
        tick()

    def _connect_peers(
        self, loop: ProcessLoop, dial: Dial, log_event: Callable[[str, str], None], on_response: Callable[[], None]
    ) -> SimulatedPeers:
        settings = self.parts.settings
        peers = SimulatedPeers(
            cast(asyncio.AbstractEventLoop, loop),
            lambda node_id, lane: endpoint_of(node_id),
            client_id=f"node-{settings.node_id}",
            timeout_ms=settings.integer("controller.quorum.request.timeout.ms"),
            on_response=on_response,
            on_routine_response={REPLICATION: self.server.begin_tick},
            log_event=log_event,
        )

        def dial_and_remember(node_id: int, lane: str) -> OutgoingEnd:
            end = dial(node_id, lane)
            self._calls.append(end)
            return end

        peers.dial = dial_and_remember
        return peers

    def _unfenced(self) -> None:
        self.serves_clients = True

    @property
    def broker(self) -> Any:
        return self.parts.broker

    def connect(
        self,
        received: Callable[[bytes], None],
        ended: Callable[[], None],
        cables: tuple[Cable, Cable],
    ) -> ClientEnd:
        end = ServerEnd(self._loop, self._random)
        client = ClientEnd(self._loop, self._random, end, received, ended, cables)
        self._ends.append(end)
        self.server.admit(end, 40_000 + len(self._ends))
        return client

    def accept(self, caller: int, lane: str) -> ServerEnd:
        """Another node connects."""
        end = ServerEnd(self._loop, self._random)
        self._ends.append(end)
        listener = FOR_CLIENTS if lane in (REPLICATION, *BROKER_LANES) else BETWEEN_NODES
        self._process.call_soon(self.server.admit, end, 50_000 + len(self._ends), f"10.0.1.{caller}", listener)
        return end

    def slow_down(self, slowest_s: float) -> None:
        """Set the longest delay of a flush."""
        for flusher in self.server.flushers:
            flusher.slowest_s = slowest_s

    def stall(self, *, blocks_loop: bool) -> None:
        """Hold flushes and probes until `end_stall`. On a frozen volume, a write blocks the event loop too."""
        for flusher in self.server.flushers:
            flusher.is_stalled = True
        if blocks_loop:
            self._blocked_since_s = self._process.time()
            self._process.suspend()

    def end_stall(self) -> None:
        for flusher in self.server.flushers:
            flusher.is_stalled = False
        if self._blocked_since_s is not None:
            self._blocked_since_s = None
            self._process.go_on()

    @property
    def waited_s(self) -> float:
        """For how long a flusher or the event loop has been waiting for the disk."""
        now_s = self._process.time()
        begun_s = [flusher.begun_s for flusher in self.server.flushers if flusher.busy]
        return now_s - min([self._blocked_since_s or now_s, *begun_s])

    def break_connections(self, random: Random) -> None:
        """Break some connections to this node."""
        for end in self._ends:
            if random.random() < 0.5:
                end.fail()

    def suspend(self) -> None:
        self._process.suspend()
        self._watch_loop.suspend()

    def go_on(self) -> None:
        self._process.go_on()
        self._watch_loop.go_on()

    def _snapshot_aside(self, task: SnapshotTask) -> None:
        self._process.call_later(self._random.random() * 0.05, self._snapshot, task)

    def _snapshot(self, task: SnapshotTask) -> None:
        metadata = self.parts.metadata
        try:
            task.run()
        except DiskFault as fault:
            metadata.snapshots.failed(task, fault)
        else:
            self._process.call_later(self._random.random() * 0.01, metadata.snapshots.written, task)

    def _clean_aside(self, task: CleaningTask) -> None:
        self._process.call_later(self._random.random() * 0.05, self._clean, task)

    def _clean(self, task: CleaningTask) -> None:
        if self.broker.cleaner.task is task:
            outcome = task.advance(lambda size: None)
            self._process.call_later(self._random.random() * 0.05, self._cleaned, task, outcome)

    def _cleaned(self, task: CleaningTask, outcome: Outcome) -> None:
        self.broker.cleaner.returned(task, outcome, self.server.now_ms)
        self.server.tick_soon()

    @property
    def has_failed_dir(self) -> bool:
        """A log directory is closed."""
        return any(one.failed for one in self.parts.directories) or self.parts.metadata.log.failed is not None

    @property
    def obstacle_to_writes(self) -> str:
        """Which directory or log accepts no writes; empty when all do."""
        if full := [directory.path for directory in self.parts.directories if directory.is_full]:
            return f"{full[0]} is full"
        faults = [one.fault for one in self.parts.directories]
        faults += [replica.log.failed for replica in self.broker.replicas if replica.awake]
        return next((fault.message for fault in (*faults, self.parts.metadata.log.failed) if fault is not None), "")

    @property
    def is_written(self) -> bool:
        """Whether everything in memory is also in files."""
        return not self.has_failed_dir and not self.parts.appends.staged

    def state(self, *, groups: bool) -> dict[str, Any]:
        """What a restart must recover from the logs: sequence numbers by log, and committed offsets by partition. Not
        the timestamps of batches: a snapshot has one timestamp for a producer, which may be that of a marker."""
        found: dict[str, Any] = {
            "producers": {
                f"{one.topic}-{one.partition} (topic id {one.topic_id.hex()})": {
                    producer_id: (state.epoch, [batch[:3] for batch in state.batches], state.transaction_start)
                    for producer_id, state in one.log.producers.items()
                    if state.batches
                }
                for one in self.broker.replicas
            }
        }
        if groups:
            found["groups"] = self._offsets()
        return found

    def _offsets(self) -> dict[int, Any]:
        """Committed offsets; loads the partitions that are not loaded yet."""
        coordinator = self.broker.groups
        for _ in range(1000):
            coordinator.tick(self.server.now_ms)
            if not any(partition.loading for partition in coordinator._coordinators.values()):
                break
        return {number: partition.shard.offsets.by_group for number, partition in coordinator._coordinators.items()}

    async def finish(self) -> None:
        """The first half of an orderly stop: controlled shutdown, pending responses, flush."""
        self.stopping = True
        if self.parts.is_clustered:
            await self._controlled_shutdown()
        await self.server.stop()
        self._peers.close()

    async def _controlled_shutdown(self) -> None:
        """As `node.py` does."""
        lifecycle, metadata = self.broker.lifecycle, self.parts.metadata
        deadline_s = self._loop.time() + _LEAVE_S
        lifecycle.leave()
        while self._process.alive and lifecycle.stage is not Stage.GONE and self._loop.time() < deadline_s:
            self.server.tick_soon()
            await asyncio.sleep(0.01)
        if self._process.alive and metadata.is_leader:
            metadata.resign()
            self.server.tick_soon()
            await asyncio.sleep(0.05)

    def close(self) -> None:
        """The second half of an orderly stop."""
        self.parts.metadata.snapshots.run = SnapshotTask.run
        self.parts.close()

    def end(self) -> None:
        """End the process at once."""
        self._process.alive = self._watch_loop.alive = False
        for end in (*self._ends, *self._calls):
            end.close()
