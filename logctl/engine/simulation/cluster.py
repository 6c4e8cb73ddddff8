"""A simulated cluster: machines, the network between them, clients and faults, all decided by one seed.

Theory of operation. Every machine has a simulated disk, a clock with some drift, and a cable to and from every other
machine and the clients. The nodes are the production core with its own connections (`simulated_peers.py`). Clients act
every few milliseconds. Meanwhile faults are injected: power failures and kills, also during a change to the disk,
orderly stops, suspended processes; full, failing and slow disks; cables cut one way, both ways or around one machine,
slow cables, broken connections. Lasting faults end after a while, and all of them before the final checks.

`ClusterInvariants` checks every node at the end of each of its ticks, `ClientLedger` every response, and every node
that has opened its logs. In the end the cluster must recover within a bounded time: one leader of the quorum that all
nodes know, all brokers unfenced, a leader for every partition, and progress for every client. A node with a closed
log directory is not restarted for that.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from functools import partial
from random import Random
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.network.event_loop import asyncio
from logctl.engine.simulation.administrator import ClusterAdministrator
from logctl.engine.simulation.client_ledger import ClientLedger, InvariantViolation
from logctl.engine.simulation.clients import (
    Committer,
    IdempotentProducer,
    SimulatedClient,
    SimulatedConsumer,
    SimulatedProducer,
)
from logctl.engine.simulation.clock import VirtualLoop
from logctl.engine.simulation.cluster_invariants import ClusterInvariants
from logctl.engine.simulation.coordinator_invariants import CoordinatorInvariants
from logctl.engine.simulation.disk import ProcessEnds
from logctl.engine.simulation.faults import CLIENTS, EVENTS, FaultInjector
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.machine_clock import START_MS
from logctl.engine.simulation.members import SimulatedMember
from logctl.engine.simulation.network import ClientEnd, OutgoingEnd, ServerEnd
from logctl.engine.simulation.node import SimulatedNode
from logctl.engine.simulation.reassigner import Reassigner
from logctl.engine.simulation.routes import RoutedSession
from logctl.engine.simulation.session import ClusterSession
from logctl.engine.simulation.trace import Trace

if TYPE_CHECKING:
    from logctl.engine.controller.image import Image

_AT_ELECTIONS: Final = 0.1
SHORT_TIMEOUTS: Final = {
    "broker.session.timeout.ms": "1500",
    "broker.heartbeat.interval.ms": "200",
    "controller.quorum.fetch.timeout.ms": "1000",
    "controller.quorum.request.timeout.ms": "2000",
}
"""With these, a short fault already causes elections and fencing."""


class SimulatedCluster:
    """`run` injects faults, lets the cluster recover and compares. All randomness comes from `random` and its
    children."""

    ledger_type = ClientLedger
    events: Mapping[str, int] = EVENTS
    observers = 0
    """How many of the nodes, the last ones, are brokers without a vote."""
    has_default_timeouts = False
    """Otherwise only every fourth seed has them."""
    has_reserve = False
    """Whether nodes keep space for a full disk. Without a reserve, full disks test the paths of failed writes."""
    down_s = (0.01, 3.0)
    """The shortest and the longest time between the end of a process and the next start."""
    turn_s = (0.02, 0.3)
    event_s = (0.05, 2.5)
    start_s = 2.0
    """The time before the first event; the nodes start within its first quarter."""
    recovery_s = 40.0
    restarts_of_failed = 0.3
    """The probability that an event restarts a node with a closed log directory."""

    def __init__(
        self, seed: int, nodes: int = 3, settings: Mapping[str, str] = {}, features: Mapping[str, int] = {}
    ) -> None:
        """`settings` of all nodes instead of those that the seed chooses, and feature levels beside the usual ones."""
        self.seed = seed
        self.random = Random(seed)
        eligible = self.random.choice((0, 0, 1))
        least = str(self.random.choice((1, min(2, nodes))))
        timeouts = {} if self.has_default_timeouts or seed % 4 == 0 else SHORT_TIMEOUTS
        self.settings: Mapping[str, str] = {"min.insync.replicas": least, **timeouts, **settings}
        self.features: Mapping[str, int] = {"eligible.leader.replicas.version": eligible, **features}
        self.loop = VirtualLoop()
        self.loop.set_exception_handler(self._exception)
        self.trace = Trace(self.loop.time)
        self.ledger = self.ledger_type()
        self.problem: BaseException | None = None
        self.recovering = False
        self.node_ids = list(range(1, nodes + 1))
        voters = self.node_ids[: nodes - self.observers]
        self.invariants = ClusterInvariants(self.ledger, voters)
        self.coordinator_invariants = CoordinatorInvariants()
        self.attempted = self.invariants.attempted
        self.ends = 0
        """How many processes have ended."""
        self._ids = Random(self.random.random())
        self._values = 0
        self._soon = False
        self._is_resting = False
        """Clients take no more turns."""
        self._epochs: dict[int, int] = {}
        self.faults = FaultInjector(self, Random(self.random.random()))
        self.machines = {
            node_id: Machine(self, node_id, voters, Random(self.random.random()), partial(self._dial, node_id))
            for node_id in self.node_ids
        }
        self.clients = self._create_clients()

    @property
    def nodes(self) -> list[SimulatedNode]:
        """The processes that run."""
        return [machine.node for machine in self.machines.values() if machine.node is not None]

    # What clients use.

    def time(self) -> float:
        return self.loop.time()

    def now_ms(self) -> int:
        return START_MS + int(self.loop.time() * 1000)

    @property
    def max_replicas(self) -> int:
        """The largest replication factor."""
        return min(3, len(self.node_ids))

    def next_value(self) -> int:
        self._values += 1
        return self._values

    def new_session(self, name: str, on_close: Callable[[], None]) -> ClusterSession:
        return RoutedSession(self, name, on_close)

    def connect(self, node_id: int, received: Callable[[bytes], None], ended: Callable[[], None]) -> ClientEnd | None:
        machine = self.machines[node_id]
        there, back = self.faults.cables[CLIENTS, node_id], self.faults.cables[node_id, CLIENTS]
        if machine.node is None or not machine.serves or there.is_cut:
            return None
        return machine.node.connect(received, ended, (there, back))

    def _create_clients(self) -> list[SimulatedClient]:
        self.reassigner = Reassigner(self, "reassign1", self.node_ids)
        return [
            ClusterAdministrator(self, "admin"),
            *self._record_clients(),
            self.reassigner,
            SimulatedMember(self, "member-1"),
            SimulatedMember(self, "member-2"),
        ]

    def _record_clients(self) -> list[SimulatedClient]:
        return [
            SimulatedProducer(self, "plain", -1),
            SimulatedProducer(self, "acks1", 1),
            IdempotentProducer(self, "idempot-1"),
            IdempotentProducer(self, "idempot-2"),
            SimulatedConsumer(self, "reader-1"),
            SimulatedConsumer(self, "reader-2"),
            Committer(self, "committer"),
        ]

    # What machines use.

    def new_uuid(self) -> bytes:
        return self._ids.randbytes(16)

    def _dial(self, source: int, target: int, lane: str) -> OutgoingEnd:
        def reach() -> ServerEnd | None:
            machine = self.machines[target]
            return machine.node.accept(source, lane) if machine.node is not None and machine.listens else None

        way = self.faults.between(source, target, lane)
        return OutgoingEnd(self.loop, Random(self.random.random()), way, reach, lingers=lane != "forward")

    def node_ticked(self, machine: Machine) -> None:
        if machine.node is None:
            return
        self.invariants.check_tick(machine.node_id, machine.node)
        self.coordinator_invariants.check_tick(machine.node, self.time())
        metadata = machine.node.parts.metadata
        if metadata.epoch > self._epochs.get(machine.node_id, 0):
            self._epochs[machine.node_id] = metadata.epoch
            if not self.recovering and self.random.random() < _AT_ELECTIONS:
                machine.later(self.random.choice((0.0, 0.01, 0.1)), partial(self._fail_briefly, machine))

    def node_logged(self, machine: Machine, kind: str) -> None:
        """A node has written an entry to its log."""

    def _fail_briefly(self, machine: Machine) -> None:
        """The power fails while it votes or has just learned of another epoch, and returns at once."""
        if machine.is_idle:
            self._soon = True
            machine.end("power")
            self._soon = False

    def ended(self, machine: Machine, node: SimulatedNode | None, *, power: bool) -> None:
        """A process has ended: the next one starts after a while."""
        self.ends += 1
        if power:
            self.ledger.page_cache_lost()
        if node is not None:
            self.invariants.node_ended(machine.node_id, node)
            self.coordinator_invariants.node_ended(node)
        self.loop.call_later(0.01 if self._soon else self.random.uniform(*self.down_s), self._start, machine)
        if not self.recovering and self.random.random() < 0.1:
            details = "the simulation will crash the node during a later disk write"
            self.trace.note(machine.name, "crash planned", details)
            machine.disk.end_after(self.random.randint(0, 40), power=self.random.random() < 0.5)

    def may_lose(self, machine: Machine, logs: list[str]) -> bool:
        """Whether the logs of a machine may be lost: all others work, and no faults are injected for a while."""
        others = [one for one in self.machines.values() if one is not machine]
        return bool(logs) and all(one.serves and not one.suspended and not one.has_failed_dir for one in others)

    def _start(self, machine: Machine) -> None:
        machine.start()

    def fail(self, problem: BaseException) -> None:
        if self.problem is None:
            self.problem = problem
        self.loop.stop()

    # Run.

    def run(self, minutes: float) -> None:
        """Inject faults for that much virtual time, recover, compare. Raises InvariantViolation, or any other
        failure."""
        self._length = minutes
        for machine in self.machines.values():
            self.loop.call_later(self.random.uniform(0, self.start_s / 4), self._start, machine)
        for client in self.clients:
            self._take_turns(client)
        self.loop.call_later(self.start_s, self._next_event)
        try:
            self.loop.run_forever()
        finally:
            self.loop.close()
        if self.problem is not None:
            self.trace.note("world", "broken", str(self.problem))
            raise self.problem

    def _exception(self, loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
        error = context.get("exception")
        if isinstance(error, ProcessEnds):
            for machine in self.machines.values():
                if machine.disk.has_ended:
                    machine.process_ended()
        else:
            self.fail(error or InvariantViolation(f"fault: {context}"))

    def _take_turns(self, client: SimulatedClient) -> None:
        if self._is_resting:
            return
        self.loop.call_later(client.random.uniform(*self.turn_s), self._take_turns, client)
        try:
            client.turn()
        except ProcessEnds:
            raise
        except Exception as problem:
            self.fail(problem)

    def _are_faults_over(self) -> bool:
        return self.time() > self._length * 60

    def _next_event(self) -> None:
        if self._are_faults_over():
            self._begin_recovery()
            return
        self.loop.call_later(self.random.uniform(*self.event_s), self._next_event)
        self.invariants.check_acknowledged()
        failed = [machine for machine in self.machines.values() if machine.is_idle and machine.has_failed_dir]
        if failed and not self.faults.is_paused and self.random.random() < self.restarts_of_failed:
            self.random.choice(failed).end(self.random.choice(("kill", "power", "stop")))
            return
        self.faults.inject()

    # Recovery and the final checks.

    def _begin_recovery(self) -> None:
        self.recovering = True
        self.trace.note("world", "recovers")
        self.faults.mend()
        for machine in self.machines.values():
            machine.heal()
            machine.disk.end_after_all()
            machine.go_on()
            if machine.is_idle and not machine.has_failed_dir and self.random.random() < 0.5:
                machine.end("power")
        self._goal = {client: client.progress + 3 for client in self.clients}
        self._deadline_s = self.time() + self.recovery_s
        self.loop.call_later(0.5, self._watch_recovery)

    def _watch_recovery(self) -> None:
        late = self._late()
        if not late:
            self._last_comparison()
        elif self.time() > self._deadline_s:
            stuck = f"the simulated cluster has not recovered {self.recovery_s:.0f} s after the last injected fault"
            self.fail(InvariantViolation(f"liveness: {stuck}: {late}"))
        else:
            self.loop.call_later(0.1, self._watch_recovery)

    def _late(self) -> str:
        """Why the cluster has not recovered yet; empty when it has."""
        if not all(machine.serves for machine in self.machines.values()):
            return "not every broker accepts clients"
        if obstacles := [obstacle for node in self.nodes if (obstacle := node.obstacle_to_writes)]:
            return obstacles[0]
        if len({node.parts.metadata.leader_id for node in self.nodes} - {-1}) != 1:
            return "the nodes do not agree on a leader of the quorum"
        image = self.invariants.newest
        assert image is not None
        fenced = [one.broker_id for one in image.brokers.values() if not one.active]
        if fenced:
            return f"brokers {fenced} are fenced"
        for topic in image.topics.values():
            headless = [number for number, one in topic.partitions.items() if one.leader < 0]
            if headless:
                return f"partitions {headless} of {topic.name} have no leader"
        return self._late_clients() or self._uneven(image)

    def _late_clients(self) -> str:
        """Which clients have not finished; empty when all have."""
        late = [client.name for client, goal in self._goal.items() if client.progress < goal]
        for client in self.clients:
            client.finishing = not late
        if late:
            return f"clients {late} made no progress"
        busy = [one.name for one in self.clients if isinstance(one, IdempotentProducer) and not one.idle]
        return f"producers {busy} still wait for acknowledgements" if busy else ""

    def _uneven(self, image: Image) -> str:
        """Which reassignment or replica is not finished; empty when all are."""
        for topic in image.topics.values():
            for number, one in topic.partitions.items():
                if one.adding or one.removing:
                    return f"the reassignment of {topic.name}-{number} is not done"
                if set(one.isr) != set(one.replicas):
                    return f"{topic.name}-{number} has replicas {one.replicas}, of which only {one.isr} are in sync"
        return ""

    def _last_comparison(self) -> None:
        try:
            self.invariants.check_acknowledged()
            for machine in self.machines.values():
                if machine.node is not None:
                    machine.check_logs(machine.node)
                    self.coordinator_invariants.finish(machine.node)
            self.invariants.match(self.nodes, partial(self.trace.note, "world", "compares"))
        except Exception as problem:
            self.fail(problem)
        self.loop.stop()
