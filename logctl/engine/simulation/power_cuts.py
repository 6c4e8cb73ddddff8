"""The simulation of an outage of all three nodes, with three replicas and min.insync.replicas=2.

Under traffic, single nodes fail and one node's disk is copied. Then all nodes stop, at once or one by one. They return
in up to three waves, in any order, and one of them may return with an empty disk or with the copy. After each wave:

- *two serve*: if two intact nodes run, every partition has a leader, and writes are acknowledged;
- *acknowledged*: every leader has every acknowledged record.

One case cannot have both. An old copy and one intact node return, the intact node lacks a record, and nothing shows
that the copy is old. Then *kept* holds instead: the third node reports a stray folder with the record, or refuses the
quorum and leaves its logs unchanged. Only in that case may a stray folder be marked as a loss (*false alarm*), and it
must be marked if the intact node never learned that it had left the in-sync set (*missed alarm*).

`ClusterInvariants` assumes that no disk goes back in time, so it applies only until a disk is replaced.
"""

from __future__ import annotations

from collections.abc import Iterator
from random import Random
from typing import Final

from logctl.engine.broker.metadata.loader import peek_image
from logctl.engine.log.scan import Scanner
from logctl.engine.log.strays import list_strays
from logctl.engine.simulation.client_ledger import ClientLedger, Partition, ProducedRecord, ensure, read_all
from logctl.engine.simulation.clients import BASE_TOPIC
from logctl.engine.simulation.disk import SimulatedDisk
from logctl.engine.simulation.faults import COPYING
from logctl.engine.simulation.machine import Machine
from logctl.engine.simulation.scripted import LOG_DIR, PARTITIONS, Script, ScriptedSimulation
from logctl.wire.records import iter_batches, iter_records

_WAVE_S: Final = 18.0


class _OutageLedger(ClientLedger):
    may_reuse_offsets = False

    def is_lossy(self, partition: Partition) -> bool:
        return self.may_reuse_offsets


class PowerCutSimulation(ScriptedSimulation):
    """`outcome` describes the case that the seed has played."""

    ledger: _OutageLedger
    ledger_type = _OutageLedger
    turn_s = (0.05, 0.5)

    def __init__(self, seed: int) -> None:
        super().__init__(seed, 3, {"min.insync.replicas": "2"}, {"eligible.leader.replicas.version": 1})
        self.outcome = ""
        self._choices = Random(f"power cut {seed}")
        self._victim = self.machines[self._choices.choice(self.node_ids)]
        self._fate = self._choices.choice(("intact", "empty", "old copy", "old copy"))
        self._stops_one_by_one = seed % 2 == 1
        self._held: dict[Machine, set[int]] = {}
        """The values on each disk after the outage."""
        self._excused: set[int] = set()
        self._must_alarm: set[int] = set()
        self._may_refuse: Machine | None = None
        self._has_refused = False

    def node_ticked(self, machine: Machine) -> None:
        if not self.ledger.may_reuse_offsets:
            super().node_ticked(machine)

    def node_logged(self, machine: Machine, kind: str) -> None:
        if kind == "fatal" and machine is self._may_refuse:
            machine.faulty = self._has_refused = True
            self._held_down.add(machine)

    # The scenario.

    def _script(self) -> Script:
        choices, victim = self._choices, self._victim
        yield from self._wait_for(lambda: bool(self._acknowledged()), "start: no record was acknowledged")
        yield from self._disturb()
        yield from self._stop([victim] if choices.random() < 0.4 else [])
        copy = victim.disk.copy()
        yield from self._return([victim])
        yield from self._disturb()
        order = choices.sample(list(self.machines.values()), 3)
        first_intact = next(machine for machine in order if machine is not victim)
        yield from self._leave_behind(choices.choice((first_intact, first_intact, *order)))
        if self._stops_one_by_one:
            for machine in order[:2]:
                yield from self._stop([machine])
                yield choices.uniform(0, 2)
        yield from self._stop(list(self.machines.values()))
        self.faults.mend()
        yield 1.0
        if self._fate != "intact":
            self.ledger.may_reuse_offsets = True
            victim.replace_disk(copy if self._fate == "old copy" else None)
        waves = choices.choice(([order], [order[:2], order[2:]], [[machine] for machine in order]))
        if self._fate == "old copy" and len(waves) > 1 and victim is not order[2]:
            self._excuse(first_intact, order[2])
        for wave in waves:
            yield from self._return(wave)
            if choices.random() < 0.25:
                yield choices.uniform(0, 10)
                running = self._running()
                yield from self._stop(running)
                yield from self._return(running)
            yield from self._check_wave()
        yield from self._check_end()

    def _disturb(self) -> Script:
        for _ in range(self._choices.randint(0, 2)):
            machine = self.machines[self._choices.choice(self.node_ids)]
            yield from self._stop([machine])
            yield self._choices.uniform(0, 2)
            yield from self._return([machine])
            yield self._choices.uniform(0, 4)
        yield self._choices.uniform(0.2, 3)

    def _leave_behind(self, machine: Machine) -> Script:
        """Perhaps let a node fall behind before the outage: the node stops, or cannot replicate."""
        how = self._choices.choice(("not", "stops", "lags"))
        if how == "stops":
            yield from self._stop([machine])
        elif how == "lags":
            for other in self.node_ids:
                self.faults.between(machine.node_id, other, COPYING)[0].cut()
        yield 0.1 if how == "not" else self._choices.uniform(0, 8)

    def _running(self) -> list[Machine]:
        return [machine for machine in self.machines.values() if machine not in self._held_down]

    def _stop(self, machines: list[Machine]) -> Script:
        how = self._choices.choice(("power", "power", "kill", "stop"))
        self._held_down.update(machines)
        for machine in machines:
            if machine.node is not None and machine.is_idle:
                if machine.node.broker.replicas.is_started:
                    self._held[machine] = self._flushed_values(machine)
                machine.end(how)
        yield from self._wait_for(lambda: not any(machine.node for machine in machines), "stop: a node still runs")

    def _return(self, machines: list[Machine]) -> Script:
        for machine in machines:
            self._held_down.discard(machine)
            machine.start()
            yield self._choices.uniform(0, 0.4)

    def _excuse(self, present: Machine, absent: Machine) -> None:
        """The old copy returns with one intact node: allow the loss of what only the absent node has."""
        self._may_refuse = absent
        own, known = (
            peek_image(machine.disk, LOG_DIR).brokers.get(self._victim.node_id) for machine in (self._victim, present)
        )
        is_recognisable = own and known and known.epoch > own.epoch and not known.fenced
        if not is_recognisable:
            self._excused = self._acknowledged().keys() - self._held.get(present, set())
        topics = [peek_image(machine.disk, LOG_DIR).topics.get(BASE_TOPIC) for machine in (self._victim, present)]
        self._must_alarm = {
            value
            for value, number in self._acknowledged().items()
            if all(topic and present.node_id in topic.partitions[number].isr for topic in topics)
        }

    # The invariants.

    def _acknowledged(self) -> dict[int, int]:
        """Return the partition of each acknowledged value."""
        sent = (entry for entry in self.ledger.history if isinstance(entry, ProducedRecord))
        return {record.value: record.partition[1] for record in sent if record.outcome == "ok"}

    def _flushed_values(self, machine: Machine) -> set[int]:
        logs = [replica.log for replica in machine.node.broker.replicas] if machine.node else []
        return {value for log in logs for value in values_in(machine.disk, log.path, log.flushed_end)}

    def _lost(self) -> set[int]:
        """Return the acknowledged values that the leader of their partition lacks."""
        leaders = [replica for node in self.nodes for replica in node.broker.replicas if replica.is_leader]
        leaders.sort(key=lambda replica: replica.leader_epoch)
        served = {replica.partition: {value for _, value in read_all(replica.log)} for replica in leaders}
        return {value for value, number in self._acknowledged().items() if value not in served.get(number, {value})}

    def _check_wave(self) -> Script:
        intact = [machine for machine in self._running() if machine is not self._victim or self._fate == "intact"]
        before = self._acknowledged()

        def serves() -> bool:
            written = {number for value, number in self._acknowledged().items() if value not in before}
            return len(written) == PARTITIONS or self._has_refused

        if len(intact) > 1:
            yield from self._wait_for(serves, "two serve: two intact nodes run, but a partition takes no writes")
        else:
            yield _WAVE_S if len(self._running()) > 1 else 3.0
        lost = self._lost() - self._excused
        ensure(not lost, f"acknowledged: the leaders lack the acknowledged values {sorted(lost)}")

    def _check_end(self) -> Script:
        def is_in_sync() -> bool:
            replicas = [replica for node in self.nodes for replica in node.broker.replicas]
            return sum(replica.leader_id >= 0 and len(replica.isr) == 3 for replica in replicas) == 3 * PARTITIONS

        yield from self._wait_for(lambda: is_in_sync() or self._has_refused, "liveness: a replica is not in sync")
        self.invariants.match([machine.node for machine in self._running() if machine.node], lambda text: None)
        lost, kept, reported = self._lost(), set[int](), set[int]()
        for machine in self.machines.values():
            folders = [path for path, _ in list_strays(machine.disk, LOG_DIR) if f"/{BASE_TOPIC}-" in path]
            if machine in self._held_down:
                folders += [f"{LOG_DIR}/{BASE_TOPIC}-{number}" for number in range(PARTITIONS)]
            kept.update(value for folder in folders for value in values_in(machine.disk, folder))
            alarms = [path for path, cut in list_strays(machine.disk, LOG_DIR) if cut and cut.is_loss]
            ensure(not alarms or self._may_refuse is not None, f"false alarm: {alarms} report a loss")
            reported.update(value for folder in alarms for value in values_in(machine.disk, folder))
        missed = (lost & self._must_alarm) - reported
        ensure(not missed or self._has_refused, f"missed alarm: the loss of {sorted(missed)} is not reported")
        ensure(lost <= self._excused & kept, f"kept: the acknowledged values {sorted(lost - kept)} are gone")
        result = "a node refuses the quorum" if self._has_refused else "records are kept aside" if lost else "no loss"
        self.outcome = f"{self._fate}: {result}"
        self.trace.note("world", "outcome", self.outcome)


def values_in(disk: SimulatedDisk, folder: str, end_offset: int = 1 << 62) -> Iterator[int]:
    """Yield the values in a folder's segment files below this offset, each file up to a torn batch."""
    for path in (f"{folder}/{name}" for name in disk.listdir(folder) if name.endswith(".log")):
        scanner = Scanner(disk.open(path), 0, disk.file_size(path), next_offset=0)
        for _ in scanner:
            pass
        for batch in iter_batches(memoryview(disk.read_file(path)[: scanner.position])):
            yield from (int(record.value or b"-1") for record in iter_records(batch) if record.offset < end_offset)
