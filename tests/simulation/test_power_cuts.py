"""Outages of all nodes. `LOGCTL_POWER_CUT_SEEDS` sets the number of random outages; the scenarios cover the rest."""

from __future__ import annotations

import os

import pytest
from support.fakes.outage import Outage
from support.fakes.scripted_cluster import start_with_topic

from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.log.strays import Truncation
from logctl.engine.simulation.administrator import configs_request
from logctl.engine.simulation.client_ledger import InvariantViolation
from logctl.engine.simulation.power_cuts import PowerCutSimulation, values_in
from logctl.wire.messages.elect_leaders import ElectLeadersRequest, TopicPartitions

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("seed", range(int(os.environ.get("LOGCTL_POWER_CUT_SEEDS", "4"))))
def test_every_invariant_holds(seed):
    simulation = PowerCutSimulation(seed)
    simulation.run(1)
    assert simulation.outcome


@pytest.mark.parametrize("invariant", ["two serve", "acknowledged"])
def test_a_planted_election_without_logs_is_found(invariant, monkeypatch):
    monkeypatch.setattr(ElectionRules, "compares_logs", lambda rules, partition: False)

    def violated(seed):
        try:
            PowerCutSimulation(seed).run(1)
        except InvariantViolation as violation:
            return str(violation).partition(":")[0]

    assert invariant in map(violated, range(60))


@pytest.mark.parametrize(("min_isr", "eligible"), [(2, 1), (1, 1), (2, 0)])
@pytest.mark.parametrize("pair", [(1, 2), (2, 3)])
def test_any_two_nodes_serve_after_a_power_cut(pair, min_isr, eligible):
    cluster = Outage({"min.insync.replicas": str(min_isr)}, eligible)

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1, 2)
        yield from cluster.stop(1, 2, 3)
        cluster.start(*pair)
        yield cluster.served
        assert cluster.served() == [1, 2]

    cluster.run_script(script())


def test_nodes_that_do_not_flush_wait_for_every_replica_that_was_in_sync():
    cluster = Outage({"log.flush.policy": "os"})

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1, 2)
        yield from cluster.stop(3, how="kill")
        yield from cluster.stop(1, 2)
        cluster.start(1, 2)
        yield 12.0
        assert cluster.served() is None
        cluster.start(3)
        yield lambda: cluster.served() == [1, 2]

    cluster.run_script(script())


@pytest.mark.parametrize("has_run_since", [True, False])
def test_an_old_copy_beside_a_lagging_replica(has_run_since):
    """Only node 1 has the second record. A recognised copy waits for node 1; otherwise node 1 keeps the record."""
    cluster = Outage()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1)
        copy = cluster.machines[2].disk.copy()
        if has_run_since:
            cluster.machines[2].end("kill")
            yield lambda: 2 not in cluster.partition.isr
            yield lambda: 2 in cluster.partition.isr
        cluster.stop_fetches(3, 1)
        yield from cluster.write(1, 2)
        yield 0.1
        yield from cluster.stop(1, 2, 3)
        cluster.machines[2].replace_disk(copy)
        cluster.start(2, 3)
        yield 12.0
        assert cluster.served() == (None if has_run_since else [1])
        cluster.start(1)
        yield lambda: cluster.served() and len(cluster.replica(3).isr) == 3
        kept = [values for _, values in cluster.strays(1)]
        assert (cluster.served(), kept) == (([1, 2], []) if has_run_since else ([1], [[2]]))

    cluster.run_script(script())


@pytest.mark.parametrize("is_allowed", [True, False])
def test_an_unclean_election_chooses_the_longest_log_and_the_old_leader_keeps_the_rest(is_allowed):
    cluster = Outage({"min.insync.replicas": "1", "unclean.leader.election.enable": str(is_allowed).lower()})

    def script():
        yield from start_with_topic(cluster, [1, 2, 3], internal_segment_bytes="220")
        cluster.stop_fetches(2, 1)
        yield from cluster.write(1, 1)
        cluster.stop_fetches(3, 1)
        yield from cluster.write(1, *range(2, 9))
        yield from cluster.stop(1)
        if not is_allowed:
            yield 8.0
            assert cluster.served() is None
            cluster.ask(2, ElectLeadersRequest(1, [TopicPartitions("orders", [0])]), 2)
        yield cluster.served
        assert cluster.replica(3).is_leader
        cluster.start(1)
        yield lambda: len(cluster.replica(3).isr) == 3
        yield from cluster.stop(1)
        end_offset = len(cluster.served())
        assert cluster.strays(1) == [(Truncation(end_offset, 8, is_loss=True), list(range(end_offset + 1, 9)))]

    cluster.run_script(script())


def test_an_ordinary_failover_leaves_no_stray_folder():
    cluster = Outage({"replica.lag.time.max.ms": "30000"})

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1)
        for follower in (2, 3):
            cluster.stop_fetches(follower, 1)
        yield 0.2
        cluster.produce(1, 2)
        yield lambda: cluster.replica(1).log.flushed_end == 2
        yield from cluster.stop(1)
        yield cluster.served
        cluster.start(1)
        yield lambda: len(cluster.replica(2).isr) == 3
        assert (cluster.replica(1).log.end_offset, cluster.strays(1)) == (1, [])

    cluster.run_script(script())


def test_two_empty_voters_elect_the_third():
    cluster = Outage()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1)
        yield from cluster.stop(1, 2, 3)
        for node_id in (1, 2):
            cluster.machines[node_id].replace_disk(None)
        cluster.start(1, 2, 3)
        yield lambda: cluster.served() == [1]

    cluster.run_script(script())


class OutageWithObserver(Outage):
    observers = 1


@pytest.mark.parametrize("keeps_running", [True, False])
@pytest.mark.parametrize("has_later_epoch", [True, False])
def test_a_broker_refuses_an_emptied_quorum(has_later_epoch, keeps_running):
    cluster = OutageWithObserver()

    def script():
        yield from start_with_topic(cluster, [4])
        yield from cluster.write(4, 1)
        metadata = cluster.machines[4].node.parts.metadata
        if has_later_epoch:
            cluster.machines[cluster.controller_id()].end("kill")
            yield lambda: metadata.log.leader_epoch > 1 and cluster.all_unfenced()
        yield from cluster.stop(1, 2, 3, *([] if keeps_running else [4]), how="kill")
        segment = f"{metadata.log.path}/{0:020}.log"
        before = cluster.machines[4].disk.read_file(segment)
        for node_id in (1, 2, 3):
            cluster.machines[node_id].replace_disk(None)
        cluster.start(1, 2, 3, 4)
        yield lambda: cluster.fatal == {4} and cluster.machines[4].node is None
        assert cluster.machines[4].disk.read_file(segment) == before
        assert list(values_in(cluster.machines[4].disk, "/data/a/orders-0")) == [1]

    cluster.run_script(script())


def test_a_broker_refuses_a_quorum_that_has_forgotten_a_setting():
    cluster = OutageWithObserver()

    def script():
        yield from start_with_topic(cluster, [4])
        copies = {node_id: cluster.machines[node_id].disk.copy() for node_id in (1, 2, 3)}
        cluster.ask(4, configs_request(cluster.ledger.topics["orders"], {"retention.ms": "-1"}), 1)
        yield lambda: cluster.machines[4].node.broker.image.topic_configs("orders")
        yield from cluster.stop(1, 2, 3, 4, how="kill")
        for node_id, copy in copies.items():
            cluster.machines[node_id].replace_disk(copy)
        cluster.start(1, 2, 3, 4)
        yield lambda: cluster.fatal or cluster.machines[4].serves
        assert cluster.fatal == {4}

    cluster.run_script(script())


def test_records_that_a_forgetful_quorum_drops_are_reported_as_a_loss():
    """Node 3 fails early, and returns with an old copy of node 2, which has forgotten that failure."""
    cluster = Outage({"log.flush.offset.checkpoint.interval.ms": "60000"})

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1)
        copy = cluster.machines[2].disk.copy()
        yield from cluster.stop(3)
        yield from cluster.write(1, 2)
        yield from cluster.stop(1, 2)
        cluster.machines[2].replace_disk(copy)
        cluster.start(2, 3)
        yield cluster.served
        cluster.start(1)
        yield lambda: len(cluster.replica(3).isr) == 3
        assert cluster.strays(1) == [(Truncation(1, 2, is_loss=True), [2])]

    cluster.run_script(script())


@pytest.mark.parametrize(("min_isr", "apart_s"), [(2, 2.0), (2, 0.0), (1, 2.0)])
def test_unacknowledged_records_of_the_last_node_to_die_are_no_loss(min_isr, apart_s):
    cluster = Outage({"min.insync.replicas": str(min_isr)})

    def script():
        yield cluster.all_unfenced
        last = cluster.controller_id()
        first, second = {1, 2, 3} - {last}
        yield from start_with_topic(cluster, [last, first, second])
        yield from cluster.write(last, 1)
        if apart_s:
            yield from cluster.stop(first, how="kill")
            yield apart_s
        yield from cluster.stop(second, *([] if apart_s else [first]), how="kill")
        cluster.produce(last, 2)
        yield 1.0
        yield from cluster.stop(last)
        cluster.start(first, second)
        yield cluster.served
        cluster.start(last)
        yield lambda: len(cluster.replica(second).isr) == 3
        assert cluster.strays(last) == [(Truncation(1, 2, is_loss=False), [2])]

    cluster.run_script(script())
