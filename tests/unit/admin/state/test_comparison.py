"""What the comparison of files, record and cluster says about a difference, and what it records."""

from types import SimpleNamespace

import pytest

from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied, applied_name
from logctl.admin.state.compared import Compared
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import Comparison, LastApplied

TOPIC, QUOTA, EXISTS = Resource("topic", "t"), Resource("quota", "user=a"), {"exists": "true"}
ITEM = SimpleNamespace(where="f:1", wanted=None)
ONE, TWO = {"x": "1"}, {"x": "2"}


def existing(values):
    return {} if values is None else EXISTS | values


def compare(declared, applied, present, *, resource=TOPIC, entry=(), last=(), was_applied=True, **fields):
    """Compare one resource. None stands for no declaration, no record or no resource."""
    name, values = applied_name(resource), existing(applied)
    record = Applied(name, values, declared=sorted(values), owner="a", at="5", topic_id="old")._replace(**dict(entry))
    fields = {"is_complete": True, "item": None if declared is None else ITEM, "topic_id": "old"} | fields
    compared = Compared(resource, "a", existing(declared), existing(present))._replace(**fields)
    last = LastApplied({} if applied is None else {name: record}, **dict(last))
    return Comparison(last, [compared], {}, Removals(), was_applied=was_applied)


def change(at, *, by_files=False):
    return SimpleNamespace(plan_id=at, at=at, by="b", login=None, overrides=(), is_of_state_files=by_files, release="1")


def journal(author=None, deletion=None, *, is_restored=False, is_hotfix=False):
    authors = SimpleNamespace(
        of=lambda _: author,
        of_deletion=lambda _: deletion,
        has_restored=lambda *_: is_restored,
        is_earlier_hotfix=lambda _: is_hotfix,
    )
    return {"authors": lambda _: authors}


def fields_of(differences):
    return [one.field for one in differences]


@pytest.mark.parametrize(
    ("declared", "applied", "present", "drift", "edits"),
    [
        (ONE, None, None, [], ["exists"]),
        (ONE, ONE, None, ["exists"], []),
        (None, None, ONE, ["exists"], []),
        (None, ONE, ONE, [], ["exists"]),
        (None, ONE, TWO, ["x"], ["exists"]),
    ],
)
def test_a_creation_or_a_deletion_is_one_difference(declared, applied, present, drift, edits):
    found = compare(declared, applied, present)
    assert (fields_of(found.drift()), fields_of(found.edits())) == (drift, edits)


def test_a_resource_that_had_left_files_and_cluster_is_created_as_an_edit():
    found = compare(ONE, ONE, None, entry={"declared": []})
    assert (fields_of(found.drift()), fields_of(found.edits())) == ([], ["exists"])


def test_a_stray_resource_comes_with_the_entry_that_would_declare_it():
    compared = Compared(TOPIC, "a", {}, EXISTS, entry={"name": "t"})
    [found] = Comparison(LastApplied(), [compared], {}, Removals(), was_applied=True).drift()
    assert found.declaration == "{name: t}"


def test_drift_has_the_position_of_the_declaration():
    found = compare(ONE, ONE, TWO, unrecorded={"iterations": ("1", "2")}).drift()
    assert [(one.field, one.where) for one in found] == [("x", "f:1"), ("iterations", "f:1")]


@pytest.mark.parametrize(
    ("declared", "entry", "is_edited"), [("3", {}, True), ("1", {}, False), ("3", {"declared": []}, False)]
)
def test_drift_is_also_an_edit_if_the_file_has_changed_its_declaration(declared, entry, is_edited):
    assert [one.is_edited for one in compare({"x": declared}, ONE, TWO, entry=entry).drift()] == [is_edited]


@pytest.mark.parametrize(
    ("declared", "applied", "present", "case", "is_recreated"),
    [
        (ONE, ONE, TWO, {"last": journal(deletion=change("6"))}, True),
        (ONE, ONE, TWO, {"last": journal(deletion=change("5"))}, False),
        (ONE, ONE, None, {"last": journal(deletion=change("6"))}, False),
        (None, ONE, TWO, {"last": journal(deletion=change("6"))}, False),
        (ONE, ONE, TWO, {"last": journal(deletion=change("6")), "resource": QUOTA}, False),
        ({}, {}, TWO, {"last": journal(deletion=change("6")), "topic_id": "new"}, False),
        (ONE, ONE, {"y": "1"}, {"topic_id": "new"}, True),
        (ONE, ONE, TWO, {"topic_id": "new", "entry": {"topic_id": ""}}, False),
        (ONE, ONE | {"partitions": "3"}, TWO | {"partitions": "2"}, {}, False),
    ],
)
def test_only_a_declared_topic_with_reverts_counts_as_created_again(declared, applied, present, case, is_recreated):
    assert {one.is_recreated for one in compare(declared, applied, present, **case).drift()} == {is_recreated}


@pytest.mark.parametrize(("is_restored", "fields"), [(True, ["partitions"]), (False, [])])
def test_a_restore_explains_only_the_missing_partitions(is_restored, fields):
    declared = ONE | {"partitions": "3"}
    found = compare(declared, declared, TWO | {"partitions": "2"}, last=journal(is_restored=is_restored))
    assert fields_of(one for one in found.drift() if one.is_restored) == fields


@pytest.mark.parametrize("by_files", [False, True])
def test_drift_names_the_change_that_has_made_it(by_files):
    [found] = compare(ONE, ONE, TWO, last=journal(change("6", by_files=by_files))).drift()
    assert found.author.id == "6"


def test_a_change_that_is_no_newer_than_a_killed_apply_is_no_drift():
    found = compare(ONE, ONE, TWO, entry={"unconfirmed": TWO}, last=journal(change("5")))
    assert (fields_of(found.drift()), fields_of(found.edits())) == ([], ["x"])


@pytest.mark.parametrize(
    ("declared", "applied", "case", "is_drift"),
    [
        ({"partitions": "3"}, None, {}, True),
        ({"partitions": "3"}, None, {"is_complete": False}, True),
        ({"partitions": "3"}, None, {"last": journal()}, False),
        ({"partitions": "3"}, None, {"was_applied": True}, False),
        ({"partitions": "3"}, {}, {}, False),
        ({"partitions": "3"}, {}, {"entry": {"owner": ""}}, True),
    ],
)
def test_a_hotfix_under_release_0_6_0_is_drift_only_before_the_first_recorded_apply(declared, applied, case, is_drift):
    case = {"last": journal(is_hotfix=True), "was_applied": False} | case
    assert bool(list(compare(declared, applied, {"partitions": "2"}, **case).drift())) is is_drift


@pytest.mark.parametrize(("is_complete", "values"), [(True, {}), (False, TWO)])
def test_a_first_apply_records_an_earlier_hotfix_of_a_setting_only_if_settings_are_unmanaged(is_complete, values):
    found = compare({}, None, TWO, last=journal(is_hotfix=True), was_applied=False, is_complete=is_complete)
    assert [entry.values for entry in found.new_entries(())] == [existing(values)]


@pytest.mark.parametrize(
    ("declared", "kept", "earlier_id", "recorded", "topic_id"),
    [
        ({"x": "3"}, [], "old", "3", "new"),
        ({"x": "3"}, ["x"], "old", "1", "old"),
        ({"x": "3"}, ["x"], "", "1", "new"),
        ({}, [], "old", "1", "old"),
    ],
)
def test_drift_that_stays_keeps_the_recorded_value_and_topic_id(declared, kept, earlier_id, recorded, topic_id):
    found = compare(declared, ONE, TWO, entry={"topic_id": earlier_id}, topic_id="new")
    [entry] = found.new_entries({(TOPIC, field) for field in kept})
    assert (entry.values["x"], entry.topic_id) == (recorded, topic_id)


def test_kept_drift_of_a_first_apply_records_the_declared_value():
    present, values = {"retention.ms": "9"}, {"retention.ms": "1"}
    found = compare(values, None, present, last={"keeps_unrecorded": True})
    assert [entry.values for entry in found.new_entries({(TOPIC, "retention.ms")})] == [existing(values)]


@pytest.mark.parametrize(("was_complete", "is_complete"), [(True, False), (False, True), (False, False)])
def test_a_record_of_release_0_7_0_has_all_settings_once_a_file_listed_them(was_complete, is_complete):
    [entry] = compare({}, {}, {}, entry={"is_complete": was_complete}, is_complete=is_complete).new_entries(())
    assert entry.has_all_fields is (was_complete or is_complete)
