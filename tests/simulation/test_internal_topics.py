"""Internal topics get the configured number of replicas, whichever brokers are up when they are first needed."""

from __future__ import annotations

from typing import Any

from support.fakes.scripted_cluster import COORDINATOR_OF_A_GROUP, Script, ScriptedCluster, find_first_coordinator

from logctl.wire import errors

OFFSETS = "__consumer_offsets"


def _replicas(cluster: ScriptedCluster) -> set[tuple[int, ...]]:
    partitions: Any = cluster.invariants.newest.topics[OFFSETS].partitions
    return {tuple(sorted(one.replicas)) for one in partitions.values()}


def test_the_offsets_topic_has_a_replica_on_a_fenced_broker() -> None:
    cluster = ScriptedCluster()

    def script() -> Script:
        yield cluster.all_unfenced
        down = cluster.controller_id() % 3 + 1
        up = down % 3 + 1
        cluster.keep_down(down)
        cluster.machines[down].end("kill")
        yield lambda: cluster.invariants.newest.brokers[down].fenced
        yield from find_first_coordinator(cluster, up)
        assert _replicas(cluster) == {(1, 2, 3)}
        cluster.allow_start(down)
        yield cluster.all_unfenced

    cluster.run_script(script())


def test_the_offsets_topic_waits_for_enough_registered_brokers() -> None:
    cluster = ScriptedCluster()
    cluster.keep_down(3)

    def script() -> Script:
        yield lambda: cluster.machines[1].serves and cluster.machines[2].serves
        refused = cluster.ask(1, COORDINATOR_OF_A_GROUP, 6)
        yield lambda: refused
        coordinator = refused[0].coordinators[0]
        assert coordinator.error_code == errors.COORDINATOR_NOT_AVAILABLE
        assert "Replication factor 3 is more than the 2 broker(s) registered" in coordinator.error_message
        cluster.allow_start(3)
        yield cluster.all_unfenced
        yield from find_first_coordinator(cluster, 1)
        assert _replicas(cluster) == {(1, 2, 3)}

    cluster.run_script(script())
