"""Why a streams group is not ready, from its topology and the topics that exist."""

from __future__ import annotations

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.admin.contexts.session import ClusterTarget
from logctl.admin.groups import lag_reading as lags
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.streams_status import statuses_of
from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.lag.listing import group_item
from logctl.admin.lag.model import LagModel
from logctl.cli.shell.session import connected
from logctl.client.admin.group_kinds import NOWHERE, STREAMS, Group, Member
from logctl.wire.messages import streams_group_describe as wire
from logctl.wire.messages.streams_group_heartbeat import TopicInfo

PARTS = (
    wire.Subtopology("0", ["orders", "users"], ["by-key"]),
    wire.Subtopology("1", [], [], [TopicInfo("counts")], [TopicInfo("by-key", 4)]),
)
SOUND = {"orders": 2, "users": 2, "by-key": 4, "counts": 4}


def group(state="NotReady", member_topology=1):
    member = Member("m", None, "app", "/h", {}, kind=STREAMS, entry=wire.Member(topology_epoch=member_topology))
    return Group("g", STREAMS, state, STREAMS, "", NOWHERE, (member,), subtopologies=PARTS, topology_epoch=1)


@pytest.mark.parametrize(
    ("counts", "expected"),
    [
        (SOUND, []),
        ({}, []),
        (SOUND | {"users": 0, "counts": 0}, [("missing-source-topics", ("users",))]),
        (SOUND | {"counts": 0}, [("missing-internal-topics", ("counts",))]),
        (SOUND | {"counts": 3}, [("incorrectly-partitioned-topics", ("counts",))]),
        (SOUND | {"by-key": 2, "counts": 2}, [("incorrectly-partitioned-topics", ("by-key",))]),
        (SOUND | {"users": 3}, [("incorrectly-partitioned-topics", ("orders", "users"))]),
    ],
)
def test_the_topics_that_keep_a_group_from_being_ready(counts, expected):
    assert [(status.code, status.topics) for status in statuses_of(group(), counts)] == expected


def test_a_ready_group_may_merge_unequal_topics_but_shows_an_old_topology():
    statuses = statuses_of(group("Stable", member_topology=0), SOUND | {"users": 3})
    assert [status.code for status in statuses] == ["stale-topology"]


def item_of(lag):
    window = LagModel()
    window.add(0, [lag])
    return group_item(window.judge(lag), 0, False)


def test_a_group_that_is_not_ready_has_a_verdict_without_any_offset():
    item = item_of(GroupLag(group(), (), statuses_of(group(), SOUND | {"users": 0})))
    assert (item["diagnosis"], item["verdict"], "users" in item["reason"]) == ("not-ready", "stopped", True)
    assert item["remedy"] == item["statuses"][0]["remedy"]


def test_the_lag_in_repartition_topics_is_told_apart():
    rows = tuple(PartitionLag(topic, 0, 0, -1, "", 0, end, end, None) for topic, end in (("by-key", 5), ("orders", 7)))
    item = item_of(GroupLag(group("Stable"), rows))
    assert (item["total_lag"], item["repartition_lag"]) == (12, 5)


def test_a_running_group_uses_its_changelog_without_any_offset_there(monkeypatch):
    monkeypatch.setattr(lags, "select_groups", lambda *_: ({"g": None}, {}))
    monkeypatch.setattr(lags, "_groups_and_positions", lambda *_: ({"g": group("Stable")}, {"g": {}}))
    with (
        ScriptedCluster(topics={"counts": [1]}) as cluster,
        connected(ClusterTarget(cluster.bootstrap), "30s") as session,
    ):
        assert GroupPositions(session, ["counts"]).members_by_group("counts") == {"g": 1}
