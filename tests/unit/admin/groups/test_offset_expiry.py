"""The time from which the retention of a group's offsets counts."""

import pytest

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.offset_expiry import OffsetExpiry, expiry_in
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.client.admin.group_kinds import NOWHERE, Group

RETENTION_MS = 10_000
COMMITS = {("orders", 0): [LoggedCommit(100, 3), LoggedCommit(200, 5)], ("orders", 1): [LoggedCommit(300, 5)]}
WHOLE = GroupLog(COMMITS, [MemberChange(400, frozenset())], [], True, [(0, 9000)], {})
WITH_GAP = WHOLE._replace(read_spans=[(0, 500), (8000, 9000)])


def stopped(kind="classic", protocol="consumer", offset=5):
    partitions = tuple(PartitionLag("orders", number, offset, -1, "", 0, 9, 9, None) for number in range(2))
    return GroupLag(Group("monthly", kind, "Empty", protocol, "", NOWHERE, ()), partitions)


@pytest.mark.parametrize(
    ("group", "since_ms"), [(stopped(), 400), (stopped(protocol=""), 200), (stopped(kind="consumer"), 200)]
)
def test_only_a_joined_classic_group_counts_from_its_last_member(group, since_ms):
    assert expiry_in(WHOLE, group, RETENTION_MS, 9000) == OffsetExpiry(RETENTION_MS, since_ms)
    assert expiry_in(WITH_GAP, group, RETENTION_MS, 9000) == OffsetExpiry(RETENTION_MS, since_ms, is_minimum=True)


@pytest.mark.parametrize(
    ("log", "group", "present_ms"),
    [
        (WITH_GAP, stopped(offset=7), 9000),
        (WITH_GAP, stopped(), 9_000_000),
        (WITH_GAP._replace(changes=[MemberChange(400, frozenset({"member"}))]), stopped(), 9000),
        (WITH_GAP._replace(commits={("orders", 1): [LoggedCommit(300, 5)]}), stopped(protocol=""), 9000),
    ],
    ids=["committed later", "outlived", "left later", "a partition is missing"],
)
def test_superseded_or_missing_records_give_no_time(log, group, present_ms):
    assert expiry_in(log, group, RETENTION_MS, present_ms).at_ms is None
