"""The points, groups and topics that a restore or a check of ages selects."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from logctl.services.backup.admin.successors import preferred_source
from logctl.services.backup.model.points import new_point_id
from logctl.services.backup.model.selection import overdue_topics, select_topic, source_of
from logctl.wire.records import NewRecord, build_batch


def saved_topic(*partitions, offsets=()):
    def saved(letters):
        batches = [build_batch([NewRecord(None, letter.encode(), (), 1) for letter in letters])] if letters else []
        extents = [{"object": batch, "first_offset": 0, "end_offset": len(letters)} for batch in batches]
        return {"history": "", "end_offset": len(letters), "extents": extents}

    topic = {"partitions": [*map(saved, partitions)], "effective": {}, "groups": {"g": {"offsets": offsets}}}
    return {"topics": {"t": topic}}


def test_a_group_starts_at_the_beginning_of_added_partitions():
    indexes = {
        "1": saved_topic("a", offsets=[(0, 1, "")]),
        "2": saved_topic("a", "bc", "d", offsets=[(0, 1, ""), (1, 1, "")]),
    }
    selected = select_topic({"topic": "t", "base": "1", "following": "2", "until_ms": 5}, indexes.get)
    assert selected.saved["groups"]["g"]["offsets"] == [(0, 1, ""), (1, 0, ""), (2, 0, "")]


@pytest.mark.parametrize(
    ("topics", "target", "taken"),
    [("abc,,", None, "0"), (",", None, "1"), ("abc,x", None, "1"), ("abc,x", "1", "0"), ("abc,bcx", "1", "1")],
)
def test_the_lost_topic_is_preferred_to_an_empty_successor_and_to_the_target(topics, target, taken):
    indexes = {str(number): saved_topic(letters) for number, letters in enumerate(topics.split(","))}
    points = [{"id": name, "topics": {"t": name}, "unfinished": []} for name in indexes]
    store = SimpleNamespace(index=indexes.get, read=lambda extent: extent["object"])
    assert preferred_source(store, points, source_of(points, "t", None, store.index), target)["base"] == taken


@pytest.mark.parametrize(("runs", "overdue"), [("ab ab a-b", ""), ("b b a-b", "b"), ("a-b b", "a")])
def test_an_excluded_topic_is_overdue_only_if_it_has_its_own_timer(runs, overdue):
    common = {"cluster_id": "", "deletion": "", "cluster_topics": list("ab")}
    points = [
        {**common, "id": new_point_id(time_ms), "topics": dict.fromkeys(saved), "excluded": list(excluded)}
        for time_ms, (saved, _, excluded) in enumerate(run.partition("-") for run in runs.split())
    ]
    assert overdue_topics(points, len(points) - 1) == list(overdue)
