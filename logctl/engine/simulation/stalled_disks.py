"""Disks that stall or are slow for seconds, on some nodes or on all, under the usual workload of a cluster.

A stall holds the flushers and the probes of a node, and a frozen volume its event loop too. Between two such faults,
nodes stop, crash and start. Beside the usual invariants:

- `handover`: nine seconds into the stall of one disk, its node is neither the controller nor in sync with a partition
  that has three replicas in sync;
- `no storm`: while disks are only slow, or all have stalled, the controller gets no cause for a handover.
"""

from __future__ import annotations

from typing import Final

from logctl.engine.simulation.client_ledger import ensure
from logctl.engine.simulation.cluster import SimulatedCluster
from logctl.engine.simulation.machine import Machine

_HANDOVER_S: Final = 9.0
_NEW_S: Final = 1.0
"""A partition that is created during a stall is handed over with the next report."""
_BETWEEN_FAULTS_S: Final = (4.0, 15.0)
_EVENTS: Final = {"quiet": 6, "power": 2, "kill": 2, "stop": 2, "disconnect": 1}


class StalledDiskSimulation(SimulatedCluster):
    events = _EVENTS
    has_default_timeouts = True
    start_s = 8.0
    recovery_s = 200.0
    """Longer than the longest probation."""
    _may_hand_over = True

    def _next_event(self) -> None:
        if self._are_faults_over():
            self._begin_recovery()
            return
        self.invariants.check_acknowledged()
        machines, random = list(self.machines.values()), self.random
        if not all(machine.serves for machine in machines):
            self.loop.call_later(1.0, self._next_event)
            return
        chosen = random.sample(machines, random.choice((1, 1, random.randint(1, len(machines)), len(machines))))
        fault = random.choice(("slow disk", "stalled disk", "stalled disk", "frozen volume"))
        for machine in chosen:
            assert machine.node is not None
            self.trace.note(machine.name, fault)
            if fault == "slow disk":
                machine.node.slow_down(random.uniform(0.5, 4.0))
            else:
                machine.node.stall(blocks_loop=fault == "frozen volume")
        self._may_hand_over = fault != "slow disk" and len(chosen) < len(machines)
        length_s = random.uniform(2.0, 16.0)
        if self._may_hand_over and len(chosen) == 1 and len(machines) > 2 and length_s > _HANDOVER_S:
            self.loop.call_later(_HANDOVER_S - _NEW_S, self._prepare_check, chosen[0], self.ends)
        self.loop.call_later(length_s, self._end_fault)

    def _end_fault(self) -> None:
        self._may_hand_over = True
        self.faults.inject()
        self.trace.note("world", "disks work")
        for machine in self.machines.values():
            machine.heal()
        self.loop.call_later(self.random.uniform(*_BETWEEN_FAULTS_S), self._next_event)

    def _prepare_check(self, machine: Machine, ends: int) -> None:
        topics = self.invariants.newest.topics.values() if self.invariants.newest else ()
        existing = {(topic.topic_id, number) for topic in topics for number in topic.partitions}
        self.loop.call_later(_NEW_S, self._check_handover, machine, ends, existing)

    def _check_handover(self, machine: Machine, ends: int, existing: set[tuple[bytes, int]]) -> None:
        """Check the invariant, unless a process has ended since the stall began, or the node had nothing to flush."""
        node, image = machine.node, self.invariants.newest
        if self.ends != ends or node is None or image is None or node.waited_s < _HANDOVER_S - 1:
            return
        others = (other for other in self.machines.values() if other is not machine)
        ensure(any(other.leads_quorum for other in others), f"handover: no controller but {machine.name} is active")
        for topic in image.topics.values():
            for number, partition in topic.partitions.items():
                is_new = (topic.topic_id, number) not in existing
                has_left = machine.node_id not in partition.isr or len(partition.isr) < 3
                ensure(has_left or is_new, f"handover: {machine.name} is still in sync with {topic.name}-{number}")

    def node_ticked(self, machine: Machine) -> None:
        super().node_ticked(machine)
        if machine.node is not None and not self._may_hand_over:
            for report in machine.node.broker.stall_reports.current(machine.clock.now_ms()):
                has_cause = report.successors and not report.is_on_probation
                ensure(not has_cause, f"no storm: node {report.node_id} hands over to {report.successors}")
