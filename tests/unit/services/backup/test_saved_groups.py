"""Which offsets a point keeps of groups that it cannot read, and which groups and topics change while it is saved."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session, id_text, listed_topic

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.client.deadline import Deadline
from logctl.services.backup.admin import create, source


@pytest.mark.parametrize(
    ("lacks_groups", "is_visible", "kept", "warnings"),
    [(False, True, [], 0), (False, False, ["app"], 1), (True, True, ["app"], 0)],
)
def test_earlier_offsets_are_kept_unless_the_group_is_known_to_be_gone(
    monkeypatch, lacks_groups, is_visible, kept, warnings
):
    fix_results(monkeypatch, create, may_describe={"app": is_visible})
    topics = {name: {"groups": {}} for name in ("orders", "logs")}
    run = SimpleNamespace(
        source=SimpleNamespace(topics=topics, lacks_groups=lacks_groups, warnings=[]),
        _session=fixed_session(),
        _earlier={"orders": ("p1", {"groups": {"app": "offsets"}}), "logs": ("p1", {"groups": {}})},
    )
    create.PointRun._keep_unread_groups(run)
    assert ([*topics["orders"]["groups"]], topics["logs"]["groups"], len(run.source.warnings)) == (kept, {}, warnings)


@pytest.mark.parametrize(
    ("kind", "second_offset", "moved"), [("classic", 5, []), ("classic", 6, ["app"]), (source.SHARE, 6, [])]
)
def test_a_consumer_group_has_moved_if_one_partition_has_another_offset(monkeypatch, kind, second_offset, moved):
    present = {("orders", 0): OffsetAndMetadata(5, ""), ("orders", 1): OffsetAndMetadata(second_offset, "")}
    monkeypatch.setattr(source, "fetch_offsets", lambda _, groups, *__: dict.fromkeys(groups, present))
    topics = {"orders": {"groups": {"app": {"type": kind, "offsets": [(0, 5, ""), (1, 5, "")]}}}}
    reading = SimpleNamespace(topics=topics, _cluster=None, _deadline=Deadline(60))
    assert source.BackupSource.moved_groups(reading, "orders") == moved


def test_a_topic_that_was_deleted_or_created_again_is_given_up():
    listed = [SimpleNamespace(**vars(listed_topic(*topic)), error_code=0) for topic in (("same", 1), ("again", 2))]
    given_up = []
    reading = SimpleNamespace(
        topics={name: {"id": id_text(1)} for name in ("same", "again", "gone")},
        give_up_deleted=given_up.append,
        _cluster=fixed_session(*listed).cluster,
        _deadline=Deadline(60),
    )
    assert (source.BackupSource._drop_deleted(reading), given_up) == (True, ["again", "gone"])


def test_a_topic_is_new_only_to_a_point_that_had_the_same_selection():
    points = [
        {"id": name, "deletion": "", "cluster_topics": ["orders", "logs"], "topics": topics}
        for name, topics in (("whole", ["orders", "logs"]), ("partial", ["orders"]))
    ]
    run = SimpleNamespace(_points=points, _selected=set)
    assert create.PointRun._last_alike_point.func(run)["id"] == "whole"
