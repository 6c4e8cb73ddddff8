"""Clusters in which some or all volumes are full."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from support.fakes.scripted_cluster import Script, ScriptedCluster, find_first_coordinator, start_with_topic

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.disk import SimulatedDisk
from logctl.engine.simulation.full_volumes import FullVolumeSimulation, fill_volume
from logctl.wire import errors

pytestmark = pytest.mark.slow


class ClusterWithReserve(ScriptedCluster):
    has_reserve = True


def fill(cluster: ScriptedCluster, *node_ids: int) -> Script:
    for node_id in node_ids:
        fill_volume(cluster.machines[node_id])
    yield lambda: all(cluster.replica(node_id).space.is_full for node_id in node_ids)
    yield 2.0


def produce(cluster: ScriptedCluster, value: int, code: int = errors.NONE, acks: int = -1) -> Script:
    answers = cluster.produce(cluster.partition.leader, value, acks)
    yield lambda: answers
    assert answers[0].error_code == code


def free_all(cluster: ScriptedCluster) -> Script:
    for machine in cluster.machines.values():
        machine.make_room()
    yield 3.0
    assert len(cluster.partition.isr) == 3
    yield from produce(cluster, 99)


@pytest.mark.parametrize(("full", "minimum"), [({1}, 2), ({3}, 2), ({1, 2}, 1)], ids=["leader", "follower", "both"])
def test_full_replicas_leave_the_in_sync_set_while_enough_others_have_space(full: set[int], minimum: int) -> None:
    cluster = ClusterWithReserve()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3], min_insync_replicas=str(minimum))
        yield from produce(cluster, 1)
        yield from fill(cluster, *full)
        before = cluster.partition
        assert set(before.isr) == {1, 2, 3} - full
        yield from produce(cluster, 2)
        yield 2.0
        assert cluster.partition == before
        assert {cluster.replica(node_id).log.end_offset for node_id in full} == {1}
        yield from free_all(cluster)

    cluster.run_script(script())


@pytest.mark.parametrize("full", [(1, 2, 3), (2, 3)], ids=["all", "the followers"])
def test_records_are_refused_and_the_set_stays_while_too_few_have_space(full: tuple[int, ...]) -> None:
    cluster = ClusterWithReserve()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3], min_insync_replicas="2")
        yield from produce(cluster, 1)
        yield from fill(cluster, *full)
        yield from produce(cluster, 2, errors.KAFKA_STORAGE_ERROR)
        assert len(cluster.partition.isr) == 3
        yield from find_first_coordinator(cluster, 2)
        yield from free_all(cluster)

    cluster.run_script(script())


def test_a_full_leader_stays_until_the_followers_have_its_records() -> None:
    cluster = ClusterWithReserve({"broker.session.timeout.ms": "9000"})

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from produce(cluster, 1)
        go_on = cluster.stop_fetches(2, 1)
        yield from produce(cluster, 2, acks=1)
        yield from fill(cluster, 1)
        go_on()
        yield lambda: cluster.partition.leader != 1
        assert cluster.replica(cluster.partition.leader).log.end_offset == 2
        yield from free_all(cluster)

    cluster.run_script(script())


@pytest.mark.parametrize(("nodes", "seed"), [(1, 0), (3, 1)])
def test_every_invariant_holds(nodes: int, seed: int) -> None:
    FullVolumeSimulation(seed, nodes).run(0.2)


def test_a_directory_that_another_fault_has_closed_may_reopen_later() -> None:
    world = FullVolumeSimulation(0, 1)
    world.loop.close()
    machine = SimpleNamespace(name="node-1", faulty=True, has_failed_dir=True)
    for machine.faulty, machine.has_failed_dir in ((True, True), (False, True), (False, False)):
        world.check_reserve(machine)
    machine.has_failed_dir = True
    with pytest.raises(InvariantViolation, match=r"^reserve:"):
        world.check_reserve(machine)


def test_a_directory_closes_without_the_reserve_file(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(SimulatedDisk, "fill_reserve", lambda disk, log_dir, size_bytes: None)
    with pytest.raises(InvariantViolation, match=r"^(reserve|start|fault):"):
        FullVolumeSimulation(0, 3).run(1.0)
