"""One machine of a simulated cluster: a disk, a clock with some drift, and the node that runs there.

A node starts with what its disk has kept. What it must recover from there (`ClientLedger.check_log`, sequence numbers,
committed offsets) is compared once its logs are open, after its registration with the controller. A node
that runs alone opens its logs as it starts, and its topics and settings are compared too.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from random import Random
from typing import Any, Final, Protocol

from logctl.common.errors import LogctlError
from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.engine.broker.partitions.directory_watch import Reopenings
from logctl.engine.config.addresses import ListenerAddress
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import DiskFault
from logctl.engine.network.event_loop import asyncio
from logctl.engine.simulation.client_ledger import ClientLedger, InvariantViolation, ensure
from logctl.engine.simulation.disk import ProcessEnds, SimulatedDisk
from logctl.engine.simulation.machine_clock import START_MS, MachineClock
from logctl.engine.simulation.node import BETWEEN_NODES, SimulatedNode, describe_change
from logctl.engine.simulation.remote_storage import SimulatedBucket
from logctl.engine.simulation.simulated_peers import Dial
from logctl.engine.simulation.trace import Trace
from logctl.engine.storage.meta_properties import DEFAULT_FEATURES, format_directories
from logctl.wire.errors import WireError

CLUSTER: Final = "aaaaaaaaaaaaaaaaaaaaaa"
_FLUSH_S: Final = 0.003
_OWN_FAULT: Final = "fault of the node"
_TRACED: Final = ("stands", "leads", "resigns", "fenced", "snapshot", "not followed")
"""Entries of the node's log that are added to the trace."""


class MachineContext(Protocol):
    """What a machine needs of the simulated cluster."""

    seed: int
    recovering: bool
    trace: Trace
    ledger: ClientLedger
    settings: Mapping[str, str]
    has_reserve: bool
    features: Mapping[str, int]

    @property
    def loop(self) -> asyncio.AbstractEventLoop: ...
    def new_uuid(self) -> bytes: ...
    def node_ticked(self, machine: Machine) -> None: ...
    def node_logged(self, machine: Machine, kind: str) -> None: ...
    def ended(self, machine: Machine, node: SimulatedNode | None, *, power: bool) -> None: ...
    def fail(self, problem: BaseException) -> None: ...


class Machine:
    """`node` is None while no process runs."""

    def __init__(self, world: MachineContext, node_id: int, voters: list[int], random: Random, dial: Dial) -> None:
        self.node_id = node_id
        self.node: SimulatedNode | None = None
        self.starts = 0
        self.faulty = False
        self.suspended = False
        self._stop_task: asyncio.Task[None] | None = None
        self.may_forget_producers = False
        """The disk may have refused the only snapshot that knows batches which this process has removed."""
        self.bucket: SimulatedBucket | None = None
        """The store of tiered storage."""
        self._world = world
        self._random = random
        self._dial = dial
        self.disk = SimulatedDisk(Random(random.random()))
        self._pace = 1 + random.choice((0.0, 0.0, 0.001, 0.02)) * random.choice((-1, 1))
        self._skew_ms = random.choice((0, 0, 30, 5000)) * random.choice((-1, 1))
        self.clock = MachineClock(world.loop, world.seed, node_id, self._pace, self._skew_ms)
        self.clock.step_at_random(lambda: world.recovering, self._note)
        self.settings = self._choose_settings(voters)
        self._live: dict[str, Any] = {}
        self._compared = False
        self._reopenings = Reopenings()
        self._format()

    def _choose_settings(self, voters: list[int]) -> Settings:
        choose = self._random.choice
        address = f"10.0.0.{self.node_id}"
        given = {
            "node.id": str(self.node_id),
            "process.roles": "broker,controller",
            "listeners": f"PLAINTEXT://{address}:9092,{BETWEEN_NODES}://{address}:9093",
            "controller.listener.names": BETWEEN_NODES,
            "controller.quorum.voters": ",".join(f"{one}@10.0.0.{one}:9093" for one in voters),
            "log.dirs": choose(("/data/a", "/data/a", "/data/a,/data/b")),
            "offsets.topic.num.partitions": "2",
            "log.cleaner.backoff.ms": "300",
            "log.flush.offset.checkpoint.interval.ms": choose(("1000", "60000")),
            "metadata.log.max.record.bytes.between.snapshots": choose(("3000", "20971520")),
            "metadata.max.retention.bytes": "15000",
            "replica.lag.time.max.ms": choose(("700", "700", "2000", "30000")),
            "replica.fetch.wait.max.ms": choose(("50", "500")),
            "replica.fetch.max.bytes": choose(("1", "2000", "1048576")),
            "replica.fetch.response.max.bytes": choose(("1000", "10485760")),
            "leader.imbalance.check.interval.seconds": choose(("3", "300")),
            "group.consumer.session.timeout.ms": "3000",
            "group.consumer.min.session.timeout.ms": "3000",
            "group.consumer.heartbeat.interval.ms": "500",
            "group.consumer.min.heartbeat.interval.ms": "500",
        }
        if self.node_id not in voters:
            given |= {"process.roles": "broker", "listeners": f"PLAINTEXT://{address}:9092"}
        given |= self._world.settings
        clock = f"the simulated node's clock runs at {self._pace} times normal speed with a skew of {self._skew_ms} ms"
        self._note("settings", f"{clock}; log.dirs={given['log.dirs']}")
        return Settings.of(ConfigFileEntry(name, text, "simulation") for name, text in given.items())

    def _format(self) -> None:
        self.disk.mkdirs("/data")
        for path in self.settings.log_dirs:
            self.disk.mkdirs(path)
        self.disk.sync_dir("")
        self.disk.sync_dir("/data")
        format_directories(
            self.disk,
            self.settings.log_dirs,
            cluster_id=CLUSTER,
            node_id=self.node_id,
            new_uuid=self._world.new_uuid,
            now_ms=START_MS,
            features={**DEFAULT_FEATURES, **self._world.features},
        )

    @property
    def name(self) -> str:
        return f"node-{self.node_id}"

    @property
    def serves(self) -> bool:
        """Whether it accepts clients."""
        return self.node is not None and self.node.serves_clients and not self.node.stopping and self.listens

    @property
    def listens(self) -> bool:
        return self.node is not None and self.node.server.listens

    @property
    def is_idle(self) -> bool:
        """Whether a fault may be injected."""
        return self.node is not None and not self.node.stopping

    @property
    def leads_quorum(self) -> bool:
        return self.node is not None and self.node.parts.metadata.is_leader

    def _note(self, what: str, details: str = "") -> None:
        self._world.trace.note(self.name, what, details)

    # The process.

    def start(self) -> None:
        if self.node is not None:
            return
        self.starts += 1
        self._world.trace.starts += 1
        self._compared = self.suspended = False
        self.disk.now_ms = self.clock.wall_ms()
        self._note("starts")
        try:
            self.node = SimulatedNode(
                self._world.loop,
                Random(self._random.random()),
                self.disk,
                self.settings,
                new_uuid=self._world.new_uuid,
                clock=self.clock,
                log_event=self._log_event,
                pace=self._pace,
                dial=self._dial,
                address=ListenerAddress("PLAINTEXT", "PLAINTEXT", f"10.0.0.{self.node_id}", 9092),
                bucket=self.bucket,
                on_reopen=partial(self.later, 0, partial(self._end_if_idle, "reopen")),
                reopenings=self._reopenings,
                has_reserve=self._world.has_reserve,
            )
            self.node.server.after_tick = self._ticked
            if not self.node.parts.is_clustered:
                self._compare(self.node)
        except ProcessEnds:
            self.process_ended()
        except (LogctlError, DiskFault) as refusal:
            if not self.faulty:
                self._world.fail(
                    InvariantViolation(f"start: {self.name} refuses to start on a healthy simulated disk: {refusal}")
                )
                return
            self._note("cannot start", str(refusal))
            self._end(power=False)
        except BaseException as problem:
            self._world.fail(problem)

    def _log_event(self, kind: str, message: str) -> None:
        self._world.node_logged(self, kind)
        if kind != "metadata" or any(word in message for word in _TRACED):
            self._note(kind, message)
        if kind == "fatal" and self.faulty:
            self.later(0, partial(self._end_if_idle, "stop"))
        elif _OWN_FAULT in message or kind == "fatal" or "not followed" in message:
            self._world.fail(InvariantViolation(f"fault: {self.name}: {message}"))

    def _ticked(self) -> None:
        node = self.node
        if node is None:
            return
        try:
            if not self._compared and node.broker.lifecycle.stage not in (Stage.REGISTERING, Stage.CATCHING_UP):
                self._compare(node)
            with self.disk.inspected():
                self._world.node_ticked(self)
        except ProcessEnds:
            raise
        except Exception as problem:
            self._world.fail(problem)

    def _compare(self, node: SimulatedNode) -> None:
        """Compare the open logs with the ledger."""
        self._compared = True
        if node.has_failed_dir:
            ensure(self.faulty, f"start: a log directory of {self.name} is offline on a healthy simulated disk")
            return
        if self.faulty:
            return  # logs that are not open yet may fail to open
        self.check_logs(node)
        live, self._live = self._live, {}
        for what, before in live.items():
            after = node.state(groups="groups" in live)[what]
            for where in sorted(before.keys() & after.keys(), key=str):
                was, now = before[where], after[where]
                ensure(was == now, f"replay: a restart of {self.name} changed {describe_change(what, where, was, now)}")
        ends = " ".join(f"{one.topic}-{one.partition}:{one.log.end_offset}" for one in node.broker.replicas)
        self._note("holds", ends)

    def check_logs(self, node: SimulatedNode) -> None:
        """Compare the partitions that only this node has, or that it leads."""
        ledger = self._world.ledger
        if not node.parts.is_clustered:
            ledger.check(node.broker)
            return
        for topic in ledger.topics.values():
            for number in range(topic.partitions):
                replica = node.broker.replicas.get(topic.name, number)
                if replica is None or replica.topic_id != topic.topic_id or replica.fenced:
                    continue
                if topic.replica_count == 1 or replica.is_leader:
                    ledger.check_log((topic.topic_id, number), replica, settled=topic.replica_count == 1)

    def _end_if_idle(self, how: str) -> None:
        if self.is_idle:
            self.end(how)

    @property
    def has_failed_dir(self) -> bool:
        return self.node is not None and self.node.has_failed_dir

    def suspend(self) -> None:
        if self.node is not None and not self.suspended:
            self.suspended = True
            self.node.suspend()
            self._note("suspended")

    def go_on(self) -> None:
        if self.node is not None and self.suspended:
            self.suspended = False
            self._note("goes on")
            self.node.go_on()

    def end(self, how: str) -> None:
        """`kill`, `power`, `stop`, or `reopen`: a stop and a start within the process."""
        node = self.node
        assert node is not None
        self._note(how)
        if how in ("stop", "reopen"):
            self.go_on()
            node.stopping = True
            self._stop_task = self._world.loop.create_task(self._stop(node, reopens=how == "reopen"))
            self._stop_task.add_done_callback(self._stopped)
            return
        self._live = self._state(node, groups=False) if how == "kill" else {}
        self.disk = self.disk.kill() if how == "kill" else self.disk.crash()
        self._end(power=how == "power")

    def lose(self, folders: list[str]) -> None:
        """The power fails unless the node is down, and these logs are lost: a replaced disk, or a repaired file
        system."""
        if self.node is not None:
            self.end("power")
        for path in self.settings.log_dirs:
            for folder in folders:
                self.disk.lose(f"{path}/{folder}")
        self._live = {}
        self._note("loses", " ".join(folders))

    def replace_disk(self, copy: SimulatedDisk | None) -> None:
        """Give the stopped machine an earlier copy of its disk, or with None a newly formatted disk."""
        self._note("new disk", "an earlier copy" if copy else "empty")
        self.disk, self._live = copy or SimulatedDisk(self.disk.random), {}
        if copy is None:
            self._format()

    def _state(self, node: SimulatedNode, *, groups: bool) -> dict[str, Any]:
        """What the next start must recover, where that is known."""
        try:
            with self.disk.inspected():
                return node.state(groups=groups) if node.is_written else {}
        except WireError:
            if self.faulty:
                return {}  # a log that was not open yet cannot be opened
            raise

    async def _stop(self, node: SimulatedNode, *, reopens: bool) -> None:
        await node.finish()
        if node is not self.node:
            return
        live = self._state(node, groups=not node.parts.is_clustered)
        node.close()
        self._live = {} if node.has_failed_dir else live
        self._note("stopped")
        power = self._random.random() < 0.3 and not reopens
        if power:
            self.disk = self.disk.crash()
        self._end(power=power, reopens=reopens)

    def _stopped(self, task: asyncio.Task[None]) -> None:
        error = None if task.cancelled() else task.exception()
        if isinstance(error, ProcessEnds):
            self.process_ended()
        elif error is not None:
            self._world.fail(error)

    def process_ended(self) -> None:
        """The process has ended during a change to its disk."""
        survivor = self.disk.survivor()
        power = survivor is not self.disk
        details = "the simulation injected this fault while the node was writing to its disk"
        self._note("power failed" if power else "node killed", details)
        self.disk = survivor
        self._live = {}
        self._end(power=power)

    def _end(self, *, power: bool, reopens: bool = False) -> None:
        if self.may_forget_producers:
            self._live, self.may_forget_producers = {}, False
        node, self.node = self.node, None
        self.suspended = False
        if self._stop_task is not None:
            self._stop_task.cancel()  # or the ended process would finish its flushes later
            self._stop_task = None
        if node is not None:
            node.end()
        if not reopens:
            self.heal()
            self._reopenings = Reopenings()
        self._world.ended(self, node, power=power)

    def make_room(self) -> None:
        self.disk.capacity_bytes = None

    def heal(self) -> None:
        self.disk.heal()
        self.make_room()
        self.faulty = False
        if self.node is not None:
            self.node.slow_down(_FLUSH_S)
            self.node.end_stall()

    def later(self, delay_s: float, callback: Callable[[], None]) -> None:
        """Call it after a delay, unless the process has been restarted by then."""
        starts = self.starts

        def call() -> None:
            if self.starts == starts:
                callback()

        self._world.loop.call_later(delay_s, call)
