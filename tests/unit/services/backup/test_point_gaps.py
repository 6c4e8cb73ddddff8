"""What a new point keeps or reports when the user sees only a part of the cluster."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, fixed_session

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.services.backup.admin import create, source


def point(*topics, **fields):
    usual = {"id": "p1", "cluster_id": "here", "topics": dict.fromkeys(topics, "id"), "cluster_topics": list(topics)}
    return usual | {"deletion": "", "parts": [], "unfinished": [], "warnings": []} | fields


@pytest.fixture
def run(monkeypatch):
    """A run that saves the topic orders with the group 'seen'."""
    seen = SimpleNamespace(names=["orders"], warnings=[], unfinished=[], lacks_groups=False, lacks_registry=False)
    seen.topics = {"orders": {"id": "id", "groups": {"seen": "new"}}}
    fix_results(monkeypatch, create, open_backups=None, BackupSource=seen)
    return create.PointRun(fixed_session(), {"store": None, "topics": []})


@pytest.mark.parametrize(("lacks_groups", "kept"), [(False, ["hidden"]), (True, ["hidden", "deleted"])])
def test_a_group_keeps_its_earlier_offsets_unless_it_is_known_to_be_deleted(monkeypatch, run, lacks_groups, kept):
    fix_results(monkeypatch, create, may_describe={"hidden": False, "deleted": True})
    run._earlier = {"orders": ("p1", {"groups": dict.fromkeys(("seen", "hidden", "deleted"), "old")})}
    run.source.lacks_groups = lacks_groups
    run._keep_unread_groups()
    assert run.source.topics["orders"]["groups"] == {"seen": "new", **dict.fromkeys(kept, "old")}
    assert len(run.source.warnings) == (not lacks_groups)


@pytest.mark.parametrize(
    ("lacks_registry", "parts", "topic", "has_ids", "gaps"),
    [
        (True, ["schemas"], "a", True, 1),
        (True, ["schemas"], "a", False, 0),
        (True, [], "_schemas", False, 1),
        (True, [], "connect-configs", True, 0),
        (False, ["schemas"], "a", True, 0),
    ],
)
def test_an_unknown_registry_is_a_gap_only_where_one_was_used(
    monkeypatch, run, lacks_registry, parts, topic, has_ids, gaps
):
    fix_results(monkeypatch, create, uses_schemas=has_ids)
    run._points, run.source.names, run.source.lacks_registry = [point(parts=parts)], [topic], lacks_registry
    run.source.topics, run.source.failures = {topic: {}}, []
    for run._arguments in {}, {"fail_on_gaps": True}:
        run._warn_of_unsaved_schemas()
    assert (len(run.source.warnings), len(run.source.failures)) == (gaps, gaps)


def test_a_hidden_topic_is_not_reported_as_deleted(monkeypatch, run):
    fix_results(monkeypatch, create, observe_topics=SimpleNamespace(failures={"secret": None}, topics={}))
    run._points = [point("orders", "secret", "gone")]
    run._warn_of_lost_topics(run._hidden_topics())
    assert [warning.split()[1] for warning in run.source.warnings] == ["gone"]


def source_with(groups, names_all_topics=False):
    found, session = object.__new__(source.BackupSource), fixed_session()
    found._cluster, found._deadline, found._names_all_topics = session.cluster, session.deadline, names_all_topics
    found.topics, found.left_out = {"orders": {"groups": groups}}, []
    return found


@pytest.mark.parametrize(
    ("denied", "are_named", "sees_groups", "left_out"),
    [([], False, True, []), (["x"], False, True, ["topics"]), (["x"], True, True, []), ([], False, False, ["groups"])],
)
def test_a_point_says_what_may_be_hidden_from_its_user(monkeypatch, denied, are_named, sees_groups, left_out):
    fix_results(monkeypatch, source, denied_topics=denied, describes_all_groups=sees_groups)
    found = source_with({}, are_named)
    found.note_hidden()
    assert [word for text in found.left_out for word in ("topics", "groups") if word in text] == left_out


def test_a_group_has_moved_only_if_it_has_another_offset_in_the_saved_topic(monkeypatch):
    present = {"moved": ("orders", 6), "rewound": ("orders", 4), "resting": ("orders", 5), "elsewhere": ("other", 6)}
    offsets = {group: {(topic, 0): OffsetAndMetadata(offset, "")} for group, (topic, offset) in present.items()}
    fix_results(monkeypatch, source, fetch_offsets=offsets)
    saved = {group: {"type": "classic", "offsets": [(0, 5, "")]} for group in present}
    assert source_with(saved).moved_groups("orders") == ["moved", "rewound"]
