"""The risk of added partitions, and the rules of compaction triggers."""

import pytest
from support.fakes.assessed import judged

from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.compaction.cleaner_settings import LogSizes, OpenTrigger, operator_settings, refuse_running
from logctl.admin.compaction.replicas import AssignedReplica
from logctl.admin.topics.growth import AddPartitions
from logctl.common.errors import Declined, OperationFailed


def growth(name, leaving=None):
    topic = Topic(name, bytes(16), False, (Partition(0, 1, 0, (1, 2), (1, 2), ()),), leaving=leaving)
    return judged(AddPartitions(name, 2), Snapshot(topics={name: topic}))


@pytest.mark.parametrize(
    "name", ["__consumer_offsets", "__transaction_state", "__share_group_state", "__remote_log_metadata"]
)
def test_growth_is_destructive_where_brokers_find_state_by_the_partition_count(name):
    assert (growth(name).risk, growth("orders").risk) == (Risk.DESTRUCTIVE, Risk.DISRUPTIVE)


def test_growth_is_refused_while_the_first_partition_moves():
    with pytest.raises(OperationFailed, match="being moved"):
        growth("orders", leaving={0: (2,)})


@pytest.mark.parametrize(("now", "restored"), [("10000", "5"), ("20000", "20000"), (None, None)])
def test_only_the_temporary_value_of_a_killed_trigger_is_replaced(now, restored):
    killed = OpenTrigger("plan", {"segment.ms": "5"}, None)
    assert operator_settings({"segment.ms": now}, killed)["segment.ms"] == restored


def test_only_a_running_trigger_of_the_same_topic_refuses_another():
    triggers = {"running": OpenTrigger("plan", {}, 42), "killed": OpenTrigger("plan", {}, None)}
    refuse_running(triggers, ["killed", "other"])
    with pytest.raises(Declined):
        refuse_running(triggers, ["other", "running"])


@pytest.mark.parametrize(
    ("samples", "progress"), [([10, 8, 6], [False, True, True]), ([12, 8, 9, 7], [False, True, False, False])]
)
def test_steady_writes_cannot_prolong_the_temporary_settings(samples, progress):
    orders, prices = AssignedReplica("orders", 0, 1), AssignedReplica("prices", 0, 1)
    sizes = LogSizes({orders: 10, prices: 10}, [orders, prices])
    assert not sizes.has_not_shrunk("unreported")
    assert [sizes.update({orders: size}) for size in samples] == progress
    assert (sizes.has_not_shrunk("orders"), sizes.has_not_shrunk("prices")) == (False, True)
