"""Known bugs of replication, as scenarios in a simulated cluster of three nodes.

They come from Apache Kafka's improvement proposals and from Jepsen's reports. Besides the assertions here, the
simulation checks its invariants (`cluster_invariants.py`, `client_ledger.py`).
"""

from __future__ import annotations

from collections.abc import Callable

import pytest
from support.fakes import planted_in_replicas as planted
from support.fakes.planted import Plant
from support.fakes.scripted_cluster import Script, ScriptedCluster, reassign, start_with_topic

from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.wire import errors
from logctl.wire.messages.elect_leaders import ElectLeadersRequest, TopicPartitions

pytestmark = pytest.mark.slow


def test_kip_101_a_new_leader_keeps_records_above_its_own_high_watermark() -> None:
    """First scenario of KIP-101: a follower has the record, but not the high watermark, when both nodes fail."""
    cluster = ScriptedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2])
        first = cluster.produce(1, 1)
        yield lambda: first
        produced = cluster.produce(1, 2)
        yield lambda: cluster.replica(2).log.flushed_end == 2
        cluster.faults._cut([(1, 2)])
        yield lambda: produced
        assert not produced[0].error_code
        assert cluster.replica(2).high_watermark < 2, "the second record is not known as committed yet"
        cluster.machines[2].end("power")
        yield lambda: cluster.machines[2].node is not None
        cluster.machines[1].end("power")
        cluster.faults.mend()
        yield cluster.all_unfenced

    cluster.run_script(script())


def test_kip_279_logs_diverge_at_the_last_common_epoch_after_two_failovers() -> None:
    """A leader appends in an epoch that the next leader does not know."""
    cluster = ScriptedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        first = cluster.produce(1, 1)
        yield lambda: first
        both = [
            cluster.stop_fetches(2, 1),
            cluster.stop_fetches(3, 1),
            cluster.stop_fetches(3, 2),
            cluster.stop_fetches(2, 3),
        ]
        cluster.produce(1, 2, acks=1)
        yield lambda: cluster.replica(1).log.flushed_end == 2
        cluster.machines[1].end("power")
        yield lambda: cluster.partition.leader != 1 and cluster.leads(cluster.partition.leader)
        second = cluster.partition.leader
        cluster.produce(second, 3, acks=1)
        yield lambda: cluster.replica(second).log.flushed_end == 2
        cluster.machines[second].end("power")
        third = 5 - second
        yield lambda: cluster.partition.leader == third and cluster.leads(third)
        cluster.produce(third, 4)
        for go_on in both:
            go_on()
        yield lambda: cluster.all_unfenced() and len(cluster.partition.isr) == 3
        logs = [cluster.replica(one).log for one in (1, 2, 3)]
        yield lambda: {log.end_offset for log in logs} == {2}
        yield lambda: {cluster.replica(node_id).high_watermark for node_id in (1, 2, 3)} == {2}

    cluster.run_script(script())


def test_kip_903_a_broker_without_its_logs_does_not_join_the_isr() -> None:
    """The leader's AlterPartition request is delayed, while the follower loses its log and restarts."""
    cluster = ScriptedCluster({"replica.lag.time.max.ms": "700", "broker.session.timeout.ms": "9000"})

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        leader, follower = _two_others(cluster)
        yield from _make_leader(cluster, leader)
        go_on = cluster.stop_fetches(follower, leader)
        for value in range(1, 4):
            produced = cluster.produce(leader, value)
            yield lambda produced=produced: produced
        yield lambda: follower not in cluster.partition.isr
        directions = [(leader, cluster.controller_id()), (cluster.controller_id(), leader)]
        for pair in directions:
            cluster.faults.cables[pair].cut()
        go_on()
        yield lambda: follower in (cluster.replica(leader).followers.proposed or ())
        before = cluster.invariants.newest.brokers[follower].epoch
        cluster.machines[follower].end("stop")
        yield lambda: cluster.machines[follower].node is None
        cluster.machines[follower].disk.lose("/data/a/orders-0")
        cluster.invariants.lost(follower, ["orders-0"])
        hold = cluster.stop_fetches(follower, leader)
        yield lambda: cluster.machines[follower].serves
        assert cluster.invariants.newest.brokers[follower].epoch > before
        cluster.faults.mend(directions)
        yield 1.0
        assert follower not in cluster.partition.isr, "it has nothing"
        hold()
        yield lambda: follower in cluster.partition.isr

    cluster.run_script(script())


def test_kip_279_a_follower_truncates_to_the_end_of_its_own_epoch() -> None:
    """The leader has more records of the last common epoch, after which the follower continued in another one."""
    cluster = ScriptedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        first = cluster.produce(1, 1)
        yield lambda: first
        go_on = [cluster.stop_fetches(2, 1), cluster.stop_fetches(3, 2), cluster.stop_fetches(2, 3)]
        for value in (2, 3):
            cluster.produce(1, value, acks=1)
        yield lambda: cluster.replica(3).log.flushed_end == 3
        cluster.keep_down(1)
        cluster.machines[1].end("power")
        yield lambda: cluster.leads(2)
        cluster.produce(2, 4, acks=1)
        yield lambda: cluster.replica(2).log.flushed_end == 2
        go_on.append(cluster.stop_fetches(1, 2))
        cluster.allow_start(1)
        yield lambda: cluster.machines[1].serves
        cluster.machines[2].end("power")
        yield lambda: cluster.leads(3)
        for mend in go_on:
            mend()
        yield lambda: cluster.all_unfenced() and len(cluster.partition.isr) == 3
        assert cluster.replica(2).log.end_offset == 3

    cluster.run_script(script())


def test_kip_320_follower_positions_of_an_earlier_epoch_do_not_count() -> None:
    """A node leads again, and a follower that had more records before has truncated them since."""
    cluster = ScriptedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3])
        first = cluster.produce(1, 1)
        yield lambda: first
        go_on = cluster.stop_fetches(2, 1)
        cluster.produce(1, 2, acks=1)
        yield lambda: cluster.replica(3).log.flushed_end == 2
        yield from _make_leader(cluster, 2)
        go_on()
        yield lambda: cluster.replica(1).log.end_offset == cluster.replica(3).log.end_offset == 1
        hold = cluster.stop_fetches(3, 1)
        yield from _make_leader(cluster, 1)
        again = cluster.produce(1, 3)
        yield lambda: cluster.replica(2).log.flushed_end == 2
        yield 0.5
        assert not again, "one of three does not have it yet"
        hold()
        yield lambda: again
        assert again[0].base_offset == 1

    cluster.run_script(script())


def _two_others(cluster: ScriptedCluster) -> tuple[int, int]:
    """Two nodes that do not lead the quorum."""
    first, second = (one for one in (1, 2, 3) if one != cluster.controller_id())
    return first, second


def _make_leader(cluster: ScriptedCluster, node_id: int) -> Script:
    """Let this node lead the partition."""
    yield from reassign(cluster, [node_id, *(one for one in (1, 2, 3) if one != node_id)])
    request = ElectLeadersRequest(election_type=0, topic_partitions=[TopicPartitions("orders", [0])])
    elected = cluster.ask(node_id, request, 2)
    yield lambda: elected
    yield lambda: cluster.leads(node_id) and len(cluster.partition.isr) == 3


def test_kip_966_eligible_replicas_lead_when_the_last_in_sync_one_lost_its_log() -> None:
    """The others left the in-sync set while nothing could be acknowledged, so each of them may be elected."""
    cluster = ScriptedCluster({"replica.lag.time.max.ms": "700"}, {"eligible.leader.replicas.version": 1})

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3], min_insync_replicas="2")
        first = cluster.produce(1, 1)
        yield lambda: first
        go_on = [cluster.stop_fetches(2, 1), cluster.stop_fetches(3, 1)]
        late = cluster.produce(1, 2)
        yield lambda: cluster.partition.isr == (1,)
        yield lambda: late
        assert late[0].error_code == errors.NOT_ENOUGH_REPLICAS_AFTER_APPEND
        assert set(cluster.partition.elr) == {2, 3}
        refused, alone = cluster.produce(1, 3), cluster.produce(1, 4, acks=1)
        yield lambda: refused and alone
        assert refused[0].error_code == errors.NOT_ENOUGH_REPLICAS
        assert not alone[0].error_code
        assert cluster.replica(1).high_watermark == 1, "consumers may not read what a single replica has"
        cluster.machines[1].lose(["orders-0"])
        cluster.invariants.lost(1, ["orders-0"])
        yield lambda: cluster.partition.leader in (2, 3) and cluster.leads(cluster.partition.leader)
        for mend in go_on:
            mend()
        yield lambda: cluster.all_unfenced() and len(cluster.partition.isr) == 3
        assert cluster.replica(1).log.end_offset == 1

    cluster.run_script(script())


def test_a_removed_replica_is_deleted_and_no_longer_served() -> None:
    cluster = ScriptedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2])
        first = cluster.produce(1, 1)
        yield lambda: first
        yield from reassign(cluster, [3, 2])
        yield lambda: cluster.partition.replicas == (3, 2) and cluster.leads(3)
        yield lambda: cluster.replica(1) is None
        refused = cluster.produce(1, 2, acks=1)
        yield lambda: refused
        assert refused[0].error_code == errors.NOT_LEADER_OR_FOLLOWER
        assert not cluster.machines[1].disk.exists("/data/a/orders-0")
        cluster.machines[1].end("power")
        yield lambda: cluster.all_unfenced()
        again = cluster.produce(3, 3)
        yield lambda: again
        assert again[0].base_offset == 1

    cluster.run_script(script())


def test_both_copies_of_an_interrupted_move_are_set_aside_after_a_reassignment() -> None:
    """Found by seed 504: the node ended during a move, and the partition was reassigned before it returned."""
    cluster = ScriptedCluster({"log.dirs": "/data/a,/data/b"})

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2])
        [held] = [path for path in ("/data/a", "/data/b") if cluster.machines[1].disk.exists(f"{path}/orders-0")]
        machine = cluster.machines[1]
        machine.end("kill")
        machine.disk.mkdirs("/data/b/orders-0" if held == "/data/a" else "/data/a/orders-0")
        cluster.keep_down(1)
        yield from reassign(cluster, [2, 3])
        yield lambda: cluster.partition.replicas == (2, 3)
        cluster.allow_start(1)
        yield cluster.all_unfenced
        names = [name for path in ("/data/a", "/data/b") for name in machine.disk.listdir(path)]
        assert len([name for name in names if name.startswith("orders-0.") and name.endswith("-stray")]) == 2

    cluster.run_script(script())


def test_an_unknown_producer_may_begin_with_any_sequence_number_on_a_new_connection() -> None:
    """As with Apache Kafka: the state of the producer may have expired. Clients begin a new connection with their
    oldest unacknowledged batch."""
    cluster = ScriptedCluster()

    def script() -> Script:
        yield cluster.all_unfenced
        leader, _ = _two_others(cluster)
        directions = [(cluster.controller_id(), leader)]
        cluster.faults.cables[directions[0]].cut()
        cluster.create([leader, 6 - leader - cluster.controller_id()])
        yield lambda: "orders" in cluster.ledger.topics
        first = cluster.produce(leader, 1, producer=(7, 0, 0))
        yield lambda: first
        assert first[0].error_code == errors.UNKNOWN_TOPIC_ID
        cluster.faults.mend(directions)
        yield lambda: cluster.leads(leader)
        second = cluster.produce(leader, 2, producer=(7, 0, 1))
        yield lambda: second
        assert second[0].base_offset == 0
        first = cluster.produce(leader, 3, producer=(7, 0, 0))
        yield lambda: first
        assert first[0].error_code == errors.OUT_OF_ORDER_SEQUENCE_NUMBER
        patient = cluster.produce(leader, 4, producer=(8, 0, 0))
        yield lambda: patient
        patient = cluster.produce(leader, 5, producer=(8, 0, 1))
        yield lambda: patient
        assert patient[0].base_offset == 2

    cluster.run_script(script())


BUGS: dict[Plant, Callable[[], None]] = {
    planted.truncates_to_the_high_watermark: test_kip_101_a_new_leader_keeps_records_above_its_own_high_watermark,
    planted.compares_the_last_epoch_only: test_kip_279_logs_diverge_at_the_last_common_epoch_after_two_failovers,
    planted.accepts_a_restarted_broker_into_the_isr: test_kip_903_a_broker_without_its_logs_does_not_join_the_isr,
    planted.truncates_to_the_leaders_end_of_the_epoch: test_kip_279_a_follower_truncates_to_the_end_of_its_own_epoch,
    planted.keeps_follower_positions_of_another_epoch: test_kip_320_follower_positions_of_an_earlier_epoch_do_not_count,
    planted.counts_when_too_few_are_in_sync: test_kip_966_eligible_replicas_lead_when_the_last_in_sync_one_lost_its_log,
}


@pytest.mark.parametrize("plant", BUGS, ids=lambda plant: plant.__name__)
def test_a_planted_bug_fails_its_scenario(plant: Plant, monkeypatch: pytest.MonkeyPatch) -> None:
    plant(monkeypatch)
    with pytest.raises((InvariantViolation, AssertionError)):
        BUGS[plant]()


def test_the_first_follower_joins_only_with_the_records_that_await_the_leaders_flush() -> None:
    """The only replica acknowledges a record after its own flush, also if a move has begun meanwhile."""
    cluster = ScriptedCluster({"replica.fetch.max.bytes": "1"})

    def script() -> Script:
        yield from start_with_topic(cluster, [1])
        flusher = cluster.machines[1].node.server.flushers[0]
        flusher.is_stalled = True
        produced = [cluster.produce(1, value) for value in range(1, 31)]
        yield lambda: cluster.replica(1).log.written_end == len(produced)
        cluster.machines[2].node.server.flushers[0].slowest_s = 0.05
        yield from reassign(cluster, [1, 2])
        yield lambda: 2 in cluster.partition.isr
        assert cluster.replica(2).log.flushed_end == len(produced)
        flusher.is_stalled = False
        yield lambda: all(produced)
        assert not any(answer.error_code for [answer] in produced)

    cluster.run_script(script())
