"""The exporter's lag verdicts, from readings as data."""

from __future__ import annotations

import pytest

from logctl.client.admin.group_kinds import CONSUMER, NOWHERE, Group, Member
from logctl.services.exporter.server.group_offsets import GroupLags, TopicLag
from logctl.services.exporter.server.verdicts import VerdictTracker

READER = Member("m", None, "app", "/h", {"t": (0, 1)}, subscribed=("t",))


def last_verdict(columns, members=(READER,), every_s=15):
    """`columns` gives the offsets, lags and held back records at a time."""
    tracker, group = VerdictTracker(), Group("g", CONSUMER, "Stable", "consumer", "", NOWHERE, members)
    for at_s in range(0, 400, every_s):
        offsets, lags, held_back = columns(at_s)
        positions = [("t", number, offsets[number]) if lags[number] else None for number in (0, 1)]
        lag = TopicLag((0, 1), offsets, lags, held_back, positions, False)
        verdicts = tracker.verdicts(at_s, {"g": group}, GroupLags({"g": {"t": lag}}, {}), None)
    return verdicts.get("g")


@pytest.mark.parametrize("every_s", [1, 15, 60])
@pytest.mark.parametrize(
    ("columns", "word"),
    [
        (lambda at_s: ([at_s, at_s], [0, 0], [0, 0]), "ok"),
        (lambda at_s: ([at_s // 60 * 60, 0], [1 + at_s % 60, 0], [0, 0]), "ok"),
        (lambda at_s: ([at_s, 7], [5000 - at_s, 1], [0, 0]), "stalled"),
        (lambda at_s: ([at_s, 7], [5000 + at_s, 0], [0, 0]), "falling-behind"),
        (lambda at_s: ([at_s, 7], [0, 0], [0, 1 + at_s]), "blocked"),
        (lambda at_s: ([at_s, 7], [0, None], [0, None]), None),
    ],
)
def test_the_worst_partition_decides_although_another_lags_more(columns, word, every_s):
    assert last_verdict(columns, every_s=every_s) == word


def test_a_topic_without_a_subscriber_is_told_from_a_group_without_members():
    other = READER._replace(assignment={"u": (0,)}, subscribed=("u",))
    words = [last_verdict(lambda at_s: ([1, 1], [5, 0], [0, 0]), members) for members in ((other,), ())]
    assert words == ["unsubscribed", "stopped"]
