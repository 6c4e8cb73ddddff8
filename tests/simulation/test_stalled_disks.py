"""Clusters in which one disk or all disks stall or are slow."""

from __future__ import annotations

import pytest
from support.fakes.scripted_cluster import (
    COORDINATOR_OF_A_GROUP,
    Script,
    ScriptedCluster,
    find_first_coordinator,
    start_with_topic,
)

from logctl.engine.simulation.stalled_disks import StalledDiskSimulation
from logctl.wire.messages.describe_damage import DescribeDamageRequest
from logctl.wire.messages.metadata import MetadataRequest
from logctl.wire.messages.report_stalled_disks import ReportStalledDisksRequest

pytestmark = pytest.mark.slow


class Cluster(ScriptedCluster):
    has_default_timeouts = True

    def __init__(self, settings=()):
        super().__init__({"replica.fetch.wait.max.ms": "500", "min.insync.replicas": "2", **dict(settings)})

    def begin(self, size=3, *, controller_leads=False, **configs) -> Script:
        """Create the topic, and return its replicas."""
        yield self.all_unfenced
        replicas = sorted((1, 2, 3), key=self.controller_id().__eq__, reverse=controller_leads)[:size]
        yield from start_with_topic(self, replicas, **configs)
        yield from self.write()
        return replicas

    def write(self, acks=-1) -> Script:
        yield lambda: self.leads(self.partition.leader)
        answers = self.produce(self.partition.leader, self.next_value(), acks)
        yield lambda: answers
        assert not answers[0].error_code

    def stall(self, *node_ids, blocks_loop=False):
        """Stall the disks, and send a record that waits for them."""
        for node_id in node_ids:
            self.machines[node_id].node.stall(blocks_loop=blocks_loop)
        self.produce(self.partition.leader, self.next_value())

    def heal(self):
        for machine in self.machines.values():
            machine.heal()

    @property
    def state(self):
        return self.partition, max(node.parts.metadata.epoch for node in self.nodes)


@pytest.mark.parametrize("blocks_loop", [False, True], ids=["flushes hang", "the loop hangs"])
@pytest.mark.parametrize("role", ["leader", "follower", "controller"])
def test_the_other_nodes_take_over_and_name_the_disk(role, blocks_loop):
    cluster = Cluster()

    def script():
        replicas = yield from cluster.begin(controller_leads=role == "controller")
        stalled, ended = replicas[role == "follower"], []
        cluster.connect(stalled, lambda data: None, lambda: ended.append(True))
        cluster.stall(stalled, blocks_loop=blocks_loop)
        yield 7.0
        assert set(cluster.partition.isr) == {1, 2, 3} - {stalled}
        assert any(cluster.machines[other].leads_quorum for other in cluster.partition.isr)
        assert ended
        yield from cluster.write()
        outdated = cluster.ask(stalled, MetadataRequest(), 12)
        damage = cluster.ask(replicas[2], DescribeDamageRequest(), 0)
        yield 1.0
        assert not outdated
        assert [(stall.node_id, stall.log_dir) for stall in damage[0].stalls] == [(stalled, "/data/a")]
        cluster.heal()

    cluster.run_script(script())


class WithObserver(Cluster):
    observers = 1


def test_a_broker_names_the_disk_that_only_the_controller_knows_of():
    cluster = WithObserver()

    def script():
        yield cluster.all_unfenced
        yield 1.0
        yield cluster.ask(cluster.controller_id(), ReportStalledDisksRequest(100, -1, ["/metadata"]), 0).__len__
        damage = cluster.ask(4, DescribeDamageRequest(), 0)
        yield lambda: damage
        assert [(stall.node_id, stall.log_dir) for stall in damage[0].stalls] == [(100, "/metadata")]

    cluster.run_script(script())


def test_a_broker_without_a_vote_takes_over():
    cluster = WithObserver({"log.dirs": "/data/a,/data/b"})

    def script():
        yield from start_with_topic(cluster, [1, 4], min_insync_replicas="1")
        cluster.stall(1)
        yield 7.0
        assert cluster.leads(4)
        cluster.heal()

    cluster.run_script(script())


def test_groups_get_another_coordinator():
    cluster = Cluster()

    def coordinator(asked):
        found = cluster.ask(asked, COORDINATOR_OF_A_GROUP, 6)
        yield lambda: found
        return found[0].coordinators[0].node_id

    def script():
        yield from cluster.begin()
        yield from find_first_coordinator(cluster, 1)
        stalled = yield from coordinator(1)
        cluster.stall(stalled)
        yield 7.0
        assert (yield from coordinator(stalled % 3 + 1)) in {1, 2, 3} - {stalled}
        cluster.heal()

    cluster.run_script(script())


@pytest.mark.parametrize("size", [1, 2])
def test_a_partition_that_needs_the_stalled_replica_keeps_its_leader(size):
    cluster = Cluster()

    def script():
        replicas = yield from cluster.begin(size, min_insync_replicas=str(size))
        before = cluster.state
        ended = []
        cluster.connect(replicas[0], lambda data: None, lambda: ended.append(True))
        cluster.stall(replicas[0])
        yield 8.0
        assert not ended
        yield from cluster.write(acks=1)
        cluster.heal()
        yield from cluster.write()
        assert cluster.state == before

    cluster.run_script(script())


@pytest.mark.parametrize("others_work", [True, False])
def test_a_node_that_is_blocked_for_a_session_disconnects_its_clients_if_others_work(others_work):
    cluster = Cluster()

    def script():
        [leader] = yield from cluster.begin(1, min_insync_replicas="1")
        ended = []
        cluster.connect(leader, lambda data: None, lambda: ended.append(True))
        cluster.stall(*([leader] if others_work else [1, 2, 3]), blocks_loop=True)
        yield 8.0
        assert not ended
        yield 3.0
        assert bool(ended) == others_work
        cluster.heal()

    cluster.run_script(script())


@pytest.mark.parametrize("fault", ["one is slow", "all are slow", "all stall", "a long session is set"])
def test_nothing_is_elected(fault):
    cluster = Cluster({"broker.session.timeout.ms": "30000"} if fault == "a long session is set" else {})

    def script():
        replicas = yield from cluster.begin(controller_leads=True)
        before = cluster.state
        if "slow" in fault:
            for node_id in replicas if "all" in fault else replicas[:1]:
                cluster.machines[node_id].node.slow_down(8.0 if "all" in fault else 4.0)
            for _ in range(6):
                cluster.produce(replicas[0], cluster.next_value())
                yield 4.0
        else:
            cluster.stall(*(replicas if "all" in fault else replicas[:1]))
            yield 20.0
        for machine in cluster.machines.values():
            machine.heal()
            yield 1.0
        yield from cluster.write()
        assert cluster.state == before
        assert sum("/data/a has stalled" in str(line) for line in cluster.trace.lines) == (3 if "all" in fault else 0)

    cluster.run_script(script())


def test_voters_that_all_wait_for_their_metadata_log_begin_no_election():
    cluster = Cluster()

    def script():
        yield cluster.all_unfenced
        epochs = [node.parts.metadata.epoch for node in cluster.nodes]
        for node in cluster.nodes:
            node.stall(blocks_loop=False)
        cluster.create([1, 2, 3])
        yield 20.0
        assert [node.parts.metadata.epoch for node in cluster.nodes] == epochs
        cluster.heal()

    cluster.run_script(script())


def test_a_node_that_has_waited_for_its_disk_does_not_count_the_cluster_as_punctual():
    cluster = Cluster()

    def script():
        [stalled, *_] = yield from cluster.begin()
        broker = cluster.machines[stalled].node.broker
        punctuality = broker.controller_tasks.punctuality
        yield lambda: punctuality.holds(broker.clock())
        cluster.stall(stalled, blocks_loop=True)
        yield 3.5
        cluster.heal()
        yield 5.0
        assert not punctuality.holds(broker.clock())
        yield 30.0
        assert punctuality.holds(broker.clock())

    cluster.run_script(script())


def test_probation_doubles_and_ends_where_the_replica_is_needed():
    cluster = Cluster()

    def stall_briefly(node_id):
        cluster.stall(node_id)
        yield lambda: node_id not in cluster.partition.isr
        cluster.heal()

    def script():
        leader, follower, third = yield from cluster.begin()
        for probation_s in (10.0, 20.0):
            yield from stall_briefly(follower)
            yield probation_s
            assert follower not in cluster.partition.isr
            yield 4.0
            assert follower in cluster.partition.isr
        yield from stall_briefly(follower)
        yield 2.0
        cluster.stall(leader)
        yield 8.0
        assert set(cluster.partition.isr) == {follower, third}
        cluster.heal()

    cluster.run_script(script())


def test_random_stalls_keep_the_invariants():
    StalledDiskSimulation(1).run(0.5)
