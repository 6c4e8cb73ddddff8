"""A quorum that continues from one stopped node, and the old voters that return afterwards."""

from contextlib import suppress
from itertools import count

import pytest
from support.fakes.outage import Outage
from support.fakes.scripted_cluster import start_with_topic

from logctl.common.errors import OperationFailed
from logctl.engine.broker.metadata.loader import DIRECTORY
from logctl.engine.broker.metadata.metadata_log import MetadataLog
from logctl.engine.controller.decision import ControllerSettings
from logctl.engine.log.strays import RECOVERED, Truncation
from logctl.engine.quorum.voters import VoterEndpoint, VoterNode, VoterSet
from logctl.engine.simulation.disk import ProcessEnds
from logctl.engine.simulation.machine import CLUSTER
from logctl.engine.simulation.node import BETWEEN_NODES
from logctl.engine.storage.meta_properties import JOINS, mark_joining, read_identity
from logctl.engine.storage.quorum_recovery import continue_log, discard_log, read_stopped_log
from logctl.wire.generations import GENERATION_EPOCHS

pytestmark = pytest.mark.slow
LOG_DIR = "/data/a"
RULES = ControllerSettings(CLUSTER)


def stored(disk):
    return read_stopped_log(disk, f"{LOG_DIR}/{DIRECTORY}")


def make_survivor(disk, source=None, epoch=GENERATION_EPOCHS):
    voter = VoterNode(1, read_identity(disk, LOG_DIR).directory_id, (VoterEndpoint(BETWEEN_NODES, "10.0.0.1", 9093),))
    continue_log(disk, LOG_DIR, source or stored(disk), VoterSet([voter]), epoch=epoch, rules=RULES, now_ms=0)


def discard(disk):
    discard_log(disk, LOG_DIR)


def opened(disk, node_id):
    return MetadataLog(disk, LOG_DIR, node_id=node_id, rules=RULES, clock=int, new_uuid=bytes, mark_dirty=id)


def empty_disks(cluster, *node_ids):
    for node_id in node_ids:
        cluster.machines[node_id].replace_disk(None)
        mark_joining(cluster.machines[node_id].disk, LOG_DIR, joins=True)


def in_sync(cluster):
    return lambda: all((replica := cluster.replica(node)) and len(replica.isr) == 3 for node in cluster.node_ids)


def leave_node_1_behind(cluster):
    """Nodes 2 and 3 elect another leader, which takes value 2. Then node 1 becomes the survivor."""
    yield from start_with_topic(cluster, [1, 2, 3])
    yield from cluster.write(1, 1)
    yield from cluster.stop(1)
    yield lambda: cluster.replica(2).is_leader
    yield from cluster.write(2, 2)
    yield from cluster.stop(2, 3)
    make_survivor(cluster.machines[1].disk)


@pytest.mark.parametrize("how", ["power", "stop"])
def test_emptied_voters_wait_for_the_survivor_and_copy_its_records(how):
    cluster = Outage()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1)
        yield from cluster.stop(2, 3)
        yield from cluster.stop(1, how=how)
        empty_disks(cluster, 2, 3)
        cluster.start(2, 3)
        yield 10.0
        assert not any(node.parts.metadata.log_end for node in cluster.nodes)
        make_survivor(cluster.machines[1].disk)
        cluster.start(1)
        yield cluster.served
        yield in_sync(cluster)
        yield from cluster.write(1, 2)
        assert cluster.served() == [1, 2]

    cluster.run_script(script())


def test_a_new_cluster_of_fixed_voters_that_were_all_formatted_for_joining_starts():
    cluster = Outage()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.stop(1, 2, 3)
        empty_disks(cluster, 1, 2, 3)
        cluster.start(1, 2, 3)
        yield lambda: any(machine.leads_quorum for machine in cluster.machines.values())

    cluster.run_script(script())


@pytest.mark.parametrize("old_majority_is_first", [True, False])
def test_two_old_voters_with_a_longer_log_stop_and_then_join_with_their_records(old_majority_is_first):
    cluster = Outage()

    def script():
        yield from leave_node_1_behind(cluster)
        cluster.start(2, 3)
        if old_majority_is_first:
            yield cluster.served
        cluster.start(1)
        yield lambda: cluster.fatal == {2, 3} and len(cluster.nodes) == 1
        assert cluster.machines[1].leads_quorum
        for node_id in (2, 3):
            with pytest.raises(OperationFailed, match="quorum-recover"):
                opened(cluster.machines[node_id].disk.copy(), node_id)
            discard(cluster.machines[node_id].disk)
        cluster.start(2, 3)
        yield cluster.served
        assert cluster.served() == [1, 2]

    cluster.run_script(script())


def test_records_of_a_forgotten_leader_are_kept_and_reported_as_a_loss():
    cluster = Outage({"min.insync.replicas": "1", "log.flush.offset.checkpoint.interval.ms": "60000"})

    def script():
        yield from leave_node_1_behind(cluster)
        empty_disks(cluster, 3)
        cluster.start(1, 3)
        yield lambda: cluster.served() and len(cluster.replica(1).isr) == 2
        yield from cluster.write(1, 3)
        discard(cluster.machines[2].disk)
        cluster.start(2)
        yield in_sync(cluster)
        assert (cluster.served(), cluster.strays(2)) == ([1, 3], [(Truncation(1, 2, is_loss=True), [2])])

    cluster.run_script(script())


@pytest.mark.parametrize("power", [True, False])
@pytest.mark.parametrize("rewrite", [make_survivor, discard])
def test_an_interruption_leaves_the_old_log_or_the_new_log_with_an_archive(rewrite, power):
    cluster = Outage()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.stop(1, 2, 3)

    cluster.run_script(script())
    before = stored(cluster.machines[1].disk)
    for changes in count():
        disk = cluster.machines[1].disk.copy()
        disk.end_after(changes, power=power)
        with suppress(ProcessEnds):
            rewrite(disk)
            break
        disk = disk.survivor()
        if stored(disk) == before:
            rewrite(disk)
        assert disk.exists(f"{LOG_DIR}/metadata-before-recovery-1.tar")
        metadata = opened(disk, 1)
        if rewrite is discard:
            assert (metadata.log_end, disk.exists(f"{LOG_DIR}/{JOINS}")) == (0, True)
        else:
            metadata.start()
            assert (metadata.epoch, list(metadata.image.topics)) == (GENERATION_EPOCHS + 1, ["orders"])
    assert changes > 3


@pytest.mark.parametrize("emptied", [(), (2, 3)])
def test_fixed_voters_begin_no_log_and_log_no_repeats_if_a_log_was_discarded(emptied):
    cluster = Outage()

    def script():
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.stop(1, 2, 3)
        for machine in cluster.machines.values():
            discard(machine.disk)
        empty_disks(cluster, *emptied)
        cluster.start(1, 2, 3)
        yield 10.0
        kinds = []
        cluster.node_logged = lambda machine, kind: kinds.append(kind)
        yield 10.0
        assert [node.parts.metadata.log_end for node in cluster.nodes] == [0, 0, 0]
        assert "metadata" not in kinds

    cluster.run_script(script())


@pytest.mark.parametrize("is_orphan", [True, False])
def test_only_logs_that_a_recovery_set_aside_are_a_loss_and_return_with_their_topic(is_orphan):
    cluster = Outage()

    def recover(source, generation):
        make_survivor(cluster.machines[1].disk, source, generation * GENERATION_EPOCHS)
        for node_id in (2, 3):
            discard(cluster.machines[node_id].disk)
        cluster.start(1, 2, 3)

    def script():
        yield cluster.all_unfenced
        stale = stored(cluster.machines[1].disk)
        yield from start_with_topic(cluster, [1, 2, 3])
        yield from cluster.write(1, 1, 2)
        yield from cluster.stop(1, 2, 3)
        complete = stored(cluster.machines[1].disk)
        recover(stale, 1)
        if not is_orphan:
            cluster.machines[3].disk.remove(f"{LOG_DIR}/{RECOVERED}")
        yield lambda: all(map(cluster.strays, (1, 2, 3)))
        assert cluster.strays(1) == [(Truncation(-1, -1, is_loss=True), [1, 2])]
        yield from cluster.stop(1, 2, 3, how="stop")
        recover(complete, 2)
        yield in_sync(cluster)
        assert cluster.served() == [1, 2]
        assert list(map(cluster.strays, (1, 2, 3))) == [[], [], [] if is_orphan else [(None, [1, 2])]]

    cluster.run_script(script())
