"""Faults of a simulated cluster, chosen by the seed.

Some are random: any machine, any cable, any time. Others aim at difficult cases of replication: a follower that cannot
fetch and becomes leader, leaders that fail one soon after the other, a broker that returns without its logs while it is
still in the in-sync set, a power failure just after an election. Lasting faults end after a while, and all of them
before the final checks.
"""

from __future__ import annotations

import errno
from collections.abc import Callable, Generator, Iterable
from itertools import product
from random import Random
from typing import TYPE_CHECKING, Final

from logctl.engine.simulation.disk_accidents import DiskAccidents
from logctl.engine.simulation.network import Cable, ReplicationCable

if TYPE_CHECKING:
    from logctl.engine.controller.image import PartitionRegistration
    from logctl.engine.simulation.cluster import SimulatedCluster
    from logctl.engine.simulation.machine import Machine

CLIENTS: Final = 0
"""The number of the clients' end of a cable; machines are numbered from 1."""
COPYING: Final = "replica"
_FAULT_S: Final = (0.1, 6.0)
_SCRIPT_TIMEOUT_S: Final = 4.0
_PAUSE_S: Final = 4.0
"""How long no other fault is injected, while the records of a partition depend on its other replicas."""
_OWN_TOPICS: Final = "__"

Script = Generator[float | Callable[[], object]]
"""Yields seconds to wait, or a condition to wait for."""

EVENTS: Final = {
    "quiet": 10,
    "power": 6,
    "power soon": 5,
    "kill": 5,
    "kill soon": 4,
    "stop": 6,
    "suspend": 5,
    "power for all": 1,
    "full disk": 3,
    "bad write": 2,
    "bad sync": 2,
    "disk accident": 8,
    "slow disk": 3,
    "disconnect": 4,
    "cut one way": 6,
    "cut": 6,
    "isolate": 8,
    "isolate leader": 5,
    "fall behind": 5,
    "slow cables": 4,
    "break connections": 5,
    "mend": 6,
    "stop copying": 8,
    "uneven replicas": 7,
    "handed over": 7,
    "leaders fail": 7,
    "late proposal": 6,
    "lose logs": 5,
    "coordinator fails": 4,
}
"""Events and their relative frequency."""
_TO_ONE: Final = frozenset(
    {
        "power",
        "power soon",
        "kill",
        "kill soon",
        "stop",
        "suspend",
        "full disk",
        "bad write",
        "bad sync",
        "disk accident",
        "slow disk",
        "cut one way",
        "cut",
        "isolate",
        "slow cables",
        "break connections",
    }
)


class FaultInjector:
    """Owns the cables; machines and clients belong to the cluster."""

    def __init__(self, world: SimulatedCluster, random: Random) -> None:
        self.cables = {pair: Cable() for pair in product([CLIENTS, *world.node_ids], repeat=2)}
        self._copying = {pair: ReplicationCable(cable) for pair, cable in self.cables.items()}
        self._world = world
        self._random = random
        self._paused_until_s = 0.0
        self._accidents = DiskAccidents(world, random)

    def between(self, source: int, target: int, lane: str) -> tuple[Cable, Cable]:
        """The cables in both directions, for a lane from one node to another."""
        known = self._copying if lane == COPYING else self.cables
        return known[source, target], known[target, source]

    @property
    def is_paused(self) -> bool:
        return self._world.time() < self._paused_until_s or self._accidents.is_awaited

    def inject(self) -> None:
        """Inject one event, where it is possible."""
        if self.is_paused:
            return
        event = self._random.choices(list(self._world.events), list(self._world.events.values()))[0]
        if event in _TO_ONE:
            machine = self._world.machines[self._random.choice(self._world.node_ids)]
            if machine.is_idle:
                self._inject_into_machine(machine, event)
            return
        self._world.trace.note("world", event)
        {
            "quiet": lambda: None,
            "mend": self.mend,
            "disconnect": lambda: self._random.choice(self._world.clients).session.close(),
            "power for all": self._power_for_all,
            "fall behind": self._fall_behind,
            "isolate leader": self._isolate_leader,
            "stop copying": self._stop_copying,
            "uneven replicas": lambda: self._run_script(self._uneven_replicas()),
            "handed over": lambda: self._run_script(self._handed_over()),
            "leaders fail": lambda: self._run_script(self._leaders_fail()),
            "lone leader fails": lambda: self._run_script(self._lone_leader_fails()),
            "late proposal": lambda: self._run_script(self._late_proposal()),
            "lose logs": self._lose_logs,
            "lose a folder": lambda: self._run_script(self._lose_folder()),
            "coordinator fails": self._coordinator_fails,
        }[event]()

    # Faults of one machine.

    def _inject_into_machine(self, machine: Machine, event: str) -> None:
        random, disk = self._random, machine.disk
        if event in ("kill", "power", "stop", "suspend"):
            self._end_or_suspend(machine, event)
            return
        self._world.trace.note(machine.name, event)
        if event in ("kill soon", "power soon"):
            disk.end_after(random.choice((0, 1, 3, 10, 30)), power=event == "power soon")
        elif event == "full disk":
            machine.faulty = True
            disk.capacity_bytes = disk.used_bytes() + random.randint(0, 3000)
            self._world.loop.call_later(random.uniform(0.02, 2.0), machine.make_room)
        elif event == "disk accident":
            self._accidents.begin(machine)
        elif event in ("bad write", "bad sync"):
            machine.faulty = True
            where = random.choice(("", "/data/a", ".log", "__cluster_metadata"))
            disk.fail(event[4:], errno.EIO, path_part=where, after=random.randint(0, 4))
        elif event == "slow disk":
            assert machine.node is not None
            machine.node.slow_down(random.choice((0.05, 0.3, 1.0)))
        else:
            self._inject_into_network(machine, event)

    def _end_or_suspend(self, machine: Machine, how: str) -> None:
        """End it, or suspend it for a while."""
        if how != "suspend":
            machine.end(how)
            return
        machine.suspend()
        machine.later(self._random.uniform(*_FAULT_S), machine.go_on)

    def _fail(self, machine: Machine | None, *ways: str) -> None:
        """End or suspend the machine, if there is one, in one of these ways."""
        if machine is not None:
            self._end_or_suspend(machine, self._random.choice(ways))

    def _inject_into_network(self, machine: Machine, event: str) -> None:
        others = [one for one in (CLIENTS, *self._world.node_ids) if one != machine.node_id]
        other = self._random.choice(others)
        there, back = (machine.node_id, other), (other, machine.node_id)
        if event == "cut one way":
            self._cut([self._random.choice((there, back))])
        elif event == "cut":
            self._cut([there, back])
        elif event == "isolate":
            self._isolate(machine)
        elif event == "slow cables":
            slowest_s = self._random.choice((0.02, 0.2, 1.0))
            for pair in (there, back):
                self.cables[pair].slowest_s = slowest_s
        elif event == "break connections":
            assert machine.node is not None
            machine.node.break_connections(self._random)

    # The quorum and the cables.

    def _power_for_all(self) -> None:
        for machine in self._world.machines.values():
            if machine.is_idle:
                machine.end("power")

    def _fall_behind(self) -> None:
        """A follower of the quorum is isolated while records are committed, and returns when the leader fails."""
        machines = self._world.machines.values()
        followers = [one for one in machines if one.node and not one.leads_quorum]
        if not followers:
            return
        behind = self._random.choice(followers)
        pairs = self._around(behind.node_id)
        self._cut(pairs)

        def swap() -> None:
            self.mend(pairs)
            for machine in machines:
                if machine is not behind and machine.is_idle and machine.leads_quorum:
                    machine.end("power")

        self._world.loop.call_later(self._random.uniform(1.8, 4.0), swap)

    def _isolate_leader(self) -> None:
        for machine in self._world.machines.values():
            if machine.leads_quorum:
                self._isolate(machine)

    def _around(self, node_id: int) -> list[tuple[int, int]]:
        pairs = [(node_id, one) for one in self._world.node_ids if one != node_id]
        return pairs + [(b, a) for a, b in pairs]

    def _isolate(self, machine: Machine) -> None:
        """Cut it off from the other machines, in one direction or both, and sometimes from clients too."""
        others = [one for one in self._world.node_ids if one != machine.node_id]
        if self._random.random() < 0.3:
            others.append(CLIENTS)
        ways = self._random.choice(((True, True), (True, True), (True, False), (False, True)))
        pairs = [(machine.node_id, one) for one in others if ways[0]]
        self._cut(pairs + [(one, machine.node_id) for one in others if ways[1]])

    def _cut(self, pairs: list[tuple[int, int]], *, copying: bool = False) -> None:
        """`copying`: only fetches of replicas are cut; all other requests between nodes arrive."""
        directions = " ".join(f"{a}>{b}" for a, b in pairs)
        self._world.trace.note("world", "cuts", f"replication {directions}" if copying else directions)
        for pair in pairs:
            (self._copying if copying else self.cables)[pair].cut()
        if self._random.random() < 0.7:
            self._world.loop.call_later(self._random.uniform(*_FAULT_S), self.mend, pairs)

    def mend(self, pairs: list[tuple[int, int]] | None = None) -> None:
        """Mend all cables, or some."""
        for pair in pairs or self.cables:
            self.cables[pair].mend()
            self._copying[pair].mend()
            if pairs is None:
                self.cables[pair].slowest_s = Cable().slowest_s
        if pairs:
            self._world.trace.note("world", "mends", " ".join(f"{a}>{b}" for a, b in pairs))

    # Replicas.

    def _some_partition(
        self, matches: Callable[[str, PartitionRegistration], bool] | None = None
    ) -> tuple[str, int] | None:
        """A random partition with several replicas."""
        image = self._world.invariants.newest
        found = [
            (topic.name, number)
            for topic in (image.topics.values() if image is not None else ())
            for number, one in topic.partitions.items()
            if len(one.replicas) > 1 and one.leader >= 0 and (matches is None or matches(topic.name, one))
        ]
        return self._random.choice(found) if found else None

    def _partition(self, place: tuple[str, int]) -> PartitionRegistration | None:
        image = self._world.invariants.newest
        topic = image.topics.get(place[0]) if image is not None else None
        return topic.partitions.get(place[1]) if topic is not None else None

    def _leader_of(self, place: tuple[str, int]) -> Machine | None:
        partition = self._partition(place)
        machine = self._world.machines.get(partition.leader) if partition is not None else None
        return machine if machine is not None and machine.is_idle else None

    def _stop_copying(self) -> None:
        """A follower gets everything but records."""
        place = self._some_partition()
        partition = self._partition(place) if place is not None else None
        if partition is None:
            return
        behind = self._random.choice([one for one in partition.replicas if one != partition.leader])
        self._cut([(behind, partition.leader), (partition.leader, behind)], copying=True)

    def _uneven_replicas(self) -> Script:
        """Some followers cannot fetch for a moment; then the leader fails or is suspended."""
        place = self._some_partition()
        partition = self._partition(place) if place is not None else None
        if place is None or partition is None:
            return
        followers = [one for one in partition.replicas if one != partition.leader]
        behind = self._random.sample(followers, self._random.randint(1, len(followers)))
        pairs = self._both_directions(behind, partition.leader)
        self._cut(pairs, copying=True)
        yield self._random.choice((0.02, 0.1, 0.4))
        epoch = self._epoch_of(place)
        self._fail(self._leader_of(place), "power", "kill", "suspend")
        yield self._random.choice((0.0, 0.5, 2.0))
        self.mend(pairs)
        yield lambda: self._epoch_of(place) > epoch

    def _handed_over(self) -> Script:
        """The preferred replica, which lacks the newest records, is elected while the old leader still runs. Soon it
        fails, and the old leader may be elected again."""
        place = self._some_partition(lambda name, one: one.leader != one.replicas[0] and one.replicas[0] in one.isr)
        partition = self._partition(place) if place is not None else None
        if place is None or partition is None:
            return
        preferred = partition.replicas[0]
        pairs = self._both_directions([preferred], partition.leader)
        self._cut(pairs, copying=True)
        yield self._random.choice((0.1, 0.3))
        self._world.reassigner.elect(*place)
        yield lambda: self._led_by(place) == preferred
        yield self._random.choice((0.02, 0.2, 0.6))
        self.mend(pairs)
        if self._world.machines[preferred].is_idle:
            self._fail(self._world.machines[preferred], "power", "kill", "suspend", "stop")

    def _both_directions(self, some: Iterable[int], other: int) -> list[tuple[int, int]]:
        pairs = [(one, other) for one in some]
        return pairs + [(b, a) for a, b in pairs]

    def _leaders_fail(self) -> Script:
        """The leader of a partition fails, and then the next one, before or just after all replicas follow it."""
        place = self._some_partition()
        first = self._leader_of(place) if place is not None else None
        if place is None or first is None:
            return
        epoch = self._epoch_of(place)
        self._fail(first, "power", "kill", "suspend", "stop")
        yield lambda: self._epoch_of(place) > epoch and self._leader_of(place) not in (None, first)
        yield self._random.choice((0.0, 0.02, 0.1, 0.5))
        self._fail(self._leader_of(place), "power", "kill", "suspend")

    def _lone_leader_fails(self) -> Script:
        """No follower can fetch until the leader is alone in sync and has gone on; then the leader fails. The next
        election is unclean, where the topic allows that."""
        place = self._some_partition(lambda name, one: not name.startswith(_OWN_TOPICS))
        partition = self._partition(place) if place is not None else None
        if place is None or partition is None:
            return
        pairs = self._both_directions(set(partition.replicas) - {partition.leader}, partition.leader)
        self.mend()
        for pair in pairs:
            self._copying[pair].cut()
        self._paused_until_s = self._world.time() + _PAUSE_S
        yield lambda: len(self._isr(place) or ()) == 1
        yield self._random.uniform(0.5, 3.0)
        self._fail(self._leader_of(place), "power", "stop", "suspend")
        yield lambda: self._led_by(place) != partition.leader
        self.mend(pairs)

    def _late_proposal(self) -> Script:
        """A follower that has caught up is killed, or stops and loses its log, while its leader's AlterPartition
        request to add it to the in-sync set is on its way."""
        controller = next((machine for machine in self._world.machines.values() if machine.leads_quorum), None)
        place = self._some_partition(
            lambda name, one: controller is not None and one.leader != controller.node_id and len(one.replicas) > 2
        )
        leader = self._leader_of(place) if place is not None else None
        if controller is None or place is None or leader is None:
            return
        followers = [m for m in self._world.machines.values() if m not in (controller, leader)]
        follower = self._random.choice(followers)
        pairs = self._both_directions([follower.node_id], leader.node_id)
        self._cut(pairs, copying=True)
        yield lambda: follower.node_id not in (self._isr(place) or [follower.node_id])
        way = self._both_directions([controller.node_id], leader.node_id)
        self._cut(way)
        self.mend(pairs)
        replica = leader.node.broker.replicas.get(*place) if leader.node is not None else None
        yield lambda: replica is not None and follower.node_id in (getattr(replica.followers, "proposed", None) or ())
        lost = f"{place[0]}-{place[1]}"
        if not follower.is_idle or follower.node_id in (self._isr(place) or ()):
            return
        self._cut(pairs, copying=True)
        if self._random.random() < 0.4:
            follower.end("kill")
            yield lambda: self._is_fenced(follower)
        else:
            yield from self._restart_without_log(follower, lost)
        self.mend(way)
        yield 1.0
        self.mend(pairs)

    def _restart_without_log(self, machine: Machine, lost: str) -> Script:
        self._paused_until_s = self._world.time() + _PAUSE_S
        starts = machine.starts
        machine.end("stop")
        yield lambda: machine.node is None
        machine.lose([lost])
        self._world.invariants.lost(machine.node_id, [lost])
        yield lambda: machine.starts > starts and machine.serves

    def _lose_folder(self) -> Script:
        """A node that is in sync, perhaps the leader, stops and returns without the folder of one partition."""
        place = self._some_partition(lambda name, one: len(one.isr) > 2)
        partition = self._partition(place) if place is not None else None
        if place is None or partition is None:
            return
        machine, lost = self._world.machines[self._random.choice(partition.isr)], f"{place[0]}-{place[1]}"
        if machine.is_idle and self._world.may_lose(machine, [lost]):
            self.mend()
            yield from self._restart_without_log(machine, lost)

    def _is_fenced(self, machine: Machine) -> bool:
        image = self._world.invariants.newest
        return image is None or image.brokers[machine.node_id].fenced

    def _run_script(self, script: Script, since_s: float = 0.0, condition: Callable[[], object] | None = None) -> None:
        """Run a fault of several steps. It is abandoned when a condition takes too long, or when the final checks
        begin."""
        now_s, later = self._world.time(), self._world.loop.call_later
        if self._world.recovering or (condition is not None and now_s - since_s > _SCRIPT_TIMEOUT_S):
            script.close()
        elif condition is not None and not condition():
            later(0.02, self._run_script, script, since_s, condition)
        elif (step := next(script, None)) is None:
            return
        elif callable(step):
            self._run_script(script, now_s, step)
        else:
            later(step, self._run_script, script)

    def _led_by(self, place: tuple[str, int]) -> int:
        partition = self._partition(place)
        return partition.leader if partition is not None else -1

    def _isr(self, place: tuple[str, int]) -> tuple[int, ...] | None:
        partition = self._partition(place)
        return partition.isr if partition is not None else None

    def _epoch_of(self, place: tuple[str, int]) -> int:
        partition = self._partition(place)
        return partition.leader_epoch if partition is not None else -1

    def _coordinator_fails(self) -> None:
        place = self._some_partition(lambda name, one: name.startswith(_OWN_TOPICS))
        self._fail(place and self._leader_of(place), "power", "kill", "stop", "suspend")

    def _lose_logs(self) -> None:
        """The power fails, and the machine loses logs that others have, too: only of partitions with another replica in
        sync, and none that it leads, since it may be about to be the only one in sync."""
        machine = self._world.machines[self._random.choice(self._world.node_ids)]
        image = self._world.invariants.newest
        if not machine.is_idle or image is None:
            return
        node_id = machine.node_id
        lost = [
            f"{topic.name}-{number}"
            for topic in image.topics.values()
            for number, one in topic.partitions.items()
            if node_id in one.replicas and one.leader not in (node_id, -1) and len(set(one.isr) - {node_id}) > 1
        ]
        if self._world.may_lose(machine, lost):
            self.mend()
            self._paused_until_s = self._world.time() + _PAUSE_S
            machine.lose(lost)
            self._world.invariants.lost(node_id, lost)
