"""When an apply stops for drift or for unreadable applied values, and what it stores afterwards."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results
from support.harm import is_refusing

from logctl.admin.changes.consequence import note
from logctl.admin.changes.drift import Author, Difference
from logctl.admin.changes.operation import STATE_FILES_TITLE, Change, Plan, StateFiles
from logctl.admin.changes.snapshot import Resource, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import BACKUP_STORE_VARIABLE, ClusterTarget, ConnectionSettings
from logctl.admin.journal.applied import Applied
from logctl.admin.journal.declarations import StoredDeclaration
from logctl.admin.state import drift_guard, plan_rights, pruned
from logctl.admin.state.drift_text import recreation_warnings, unused_reverts, with_decisions
from logctl.admin.state.three_way import LastApplied
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.wire.primitives import uuid_text

TOPIC, ACL = Resource("topic", "t"), Resource("acl", "allow User:a read on topic *")
SETTING = Difference(TOPIC, "segment.ms", "1", "2", where="f:1")
REVOKED = Difference(ACL, "exists", None, "true", where="f:2", author=Author("plan", "ann", "2"))


def session(warnings):
    return Session(SimpleNamespace(cluster_id="c", warn_operator=warnings.append), Deadline(5), 5, {})


@pytest.mark.parametrize(
    ("on_drift", "options", "stops"),
    [
        (None, {}, True),
        ("revert", {}, False),
        ("keep", {}, True),
        ("revert", {"is_needed": True}, True),
    ],
)
def test_unreadable_applied_values_stop_the_choices_that_depend_on_them(monkeypatch, on_drift, options, stops):
    monkeypatch.setattr(drift_guard, "APPLIED", SimpleNamespace(outage=lambda _: OperationFailed("down")))
    warnings = []
    if stops:
        with pytest.raises(OperationFailed):
            drift_guard.read_last_applied(session(warnings), on_drift, **options)
    else:
        assert drift_guard.read_last_applied(session(warnings), on_drift, **options) is None
    assert bool(warnings) != stops


@pytest.mark.parametrize(
    ("on_drift", "is_shared", "keeps"), [("keep", True, True), ("keep", False, False), (None, True, False)]
)
def test_unrecorded_values_are_protected_only_on_request_with_a_teams_record(monkeypatch, on_drift, is_shared, keeps):
    store = SimpleNamespace(outage=lambda _: None, stored=lambda _: [])
    monkeypatch.setattr(drift_guard, "APPLIED", store)
    monkeypatch.setattr(drift_guard, "is_shared", lambda _: is_shared)
    assert drift_guard.read_last_applied(session([]), on_drift).keeps_unrecorded is keeps


def checked(monkeypatch, *, is_shared=True, effects=(), consequences=(), **files):
    monkeypatch.setattr(drift_guard, "is_shared", lambda _: is_shared)
    plan = Plan("apply", state_files=StateFiles(**files), effects=effects, consequences=consequences)
    return drift_guard._with_drift_warnings(plan, session([]))


@pytest.mark.parametrize(
    ("drift", "case", "is_refused"),
    [
        (REVOKED, {}, True),
        (REVOKED, {"is_shared": False}, True),
        (REVOKED, {"on_drift": "revert"}, False),
        (REVOKED._replace(is_chosen=True), {}, False),
        (REVOKED._replace(is_chosen=True), {"on_drift": "refuse"}, False),
        (REVOKED._replace(is_kept=True), {"on_drift": "keep"}, False),
        (SETTING, {}, True),
        (SETTING, {"on_drift": "refuse"}, True),
    ],
)
def test_a_revert_is_refused_unless_an_option_chooses_it(monkeypatch, drift, case, is_refused):
    plan = checked(monkeypatch, drift=(drift,), **case)
    assert is_refusing(plan) is is_refused
    assert [one.kind for one in plan.consequences] == [
        "drift-kept" if drift.is_kept else "hotfix-reverted" if is_refused else "changes-reverted"
    ]


def test_a_recreated_topic_gets_one_warning_with_the_restore_command(monkeypatch):
    drift = [SETTING._replace(field=name, is_recreated=True) for name in "ab"]
    plan = checked(monkeypatch, drift=(*drift, SETTING._replace(resource=Resource("topic", "u"))))
    [found] = [one for one in plan.consequences if one.kind == "topic-recreated"]
    assert "backup restore --topic t --replace" in found.advice


@pytest.mark.parametrize(
    ("on_drift", "patterns", "chosen", "kept"),
    [
        (None, [], [], []),
        ("keep", [], [], [0, 1, 2]),
        ("keep", ["topic/t"], [0], [1, 2]),
        ("keep", ["acl/*"], [1, 2], [0]),
        ("keep", [ACL.name], [1], [0, 2]),
    ],
)
def test_revert_drift_chooses_by_pattern_unless_a_resource_has_that_name(on_drift, patterns, chosen, kept):
    narrow = REVOKED._replace(resource=Resource("acl", ACL.name.replace("*", "t")))
    drift = with_decisions([SETTING, REVOKED, narrow], on_drift, patterns)
    assert [index for index, one in enumerate(drift) if one.is_chosen] == chosen
    assert [index for index, one in enumerate(drift) if one.is_kept] == kept
    assert len(list(unused_reverts(drift, [*patterns, "topic/other"]))) == 1


@pytest.mark.parametrize(("patterns", "is_kept"), [([], True), (["topic/t"], False)])
def test_an_added_setting_stays_unless_its_resource_is_named(patterns, is_kept):
    [drift] = with_decisions([SETTING._replace(is_added=True)], "revert", patterns)
    assert drift.is_kept is is_kept


@pytest.mark.parametrize(
    ("undone", "recorded", "restored"), [("apply", [], ["acl"]), ("revoke", [], []), ("apply", ["acl"], [])]
)
def test_the_undo_of_an_apply_restores_the_records_of_acls_but_not_of_topics(monkeypatch, undone, recorded, restored):
    names = {"acl": f"acl/{ACL.name}", "topic": "topic/t"}
    records, added = {name: Applied(name) for name in names.values()}, []
    plans = [SimpleNamespace(plan_id=name, is_of_state_files=name == "apply") for name in ("apply", "revoke")]
    store = SimpleNamespace(read=lambda _: [names[one] for one in recorded], add=lambda _, new: added.extend(new))
    monkeypatch.setattr(pruned, "_PRUNED", SimpleNamespace(readable=lambda _: records))
    monkeypatch.setattr(pruned, "APPLIED", store)
    monkeypatch.setattr(pruned, "journal_to_read", lambda *_, **__: None)
    monkeypatch.setattr(pruned, "plans_in", lambda *_, **__: plans)
    undo = Plan("undo", (Change(ACL, None, {}), Change(TOPIC, None, {})))
    pruned.restore_pruned_records(session([]).cluster, undo, undone)
    assert [entry.name for entry in added] == [names[one] for one in restored]


DESCRIBE, DESCRIBE_CONFIGS = 1 << 8, 1 << 10


@pytest.mark.parametrize(
    ("section", "on_cluster", "on_topic", "grants"),
    [
        ("topics", 0, -1, []),
        ("acls", 0, -1, ["describe --cluster"]),
        ("acls", DESCRIBE, -1, []),
        ("quotas", DESCRIBE_CONFIGS, -1, ["alter-configs --cluster"]),
        ("topics", 0, DESCRIBE | DESCRIBE_CONFIGS, ["alter alter-configs --topic t"]),
        ("topics", 0, 0, ["describe describe-configs --topic t", "alter alter-configs create --topic t"]),
    ],
)
def test_a_denied_plan_asks_for_no_more_rights_than_it_lacks(monkeypatch, section, on_cluster, on_topic, grants):
    monkeypatch.setattr(plan_rights, "cluster_operations", lambda *_: on_cluster)
    monkeypatch.setattr(plan_rights, "topic_operations", lambda *_: {"t": on_topic})
    error, cluster = AccessDenied("no"), SimpleNamespace(client=SimpleNamespace(principal="User:ci"))
    declared = SimpleNamespace(topics=[TOPIC], concerns=section.__eq__)
    plan_rights.name_missing_rights(error, Session(cluster, Deadline(5), 5, {}), declared)
    commands = [one.replace("--operation ", "") for one in (error.hint or "").split("`") if one.startswith("logctl")]
    assert commands == [f"logctl acl grant --principal User:ci {grant}" for grant in grants]


def test_the_harmful_revert_comes_first_and_the_edits_are_set_apart(monkeypatch):
    plan = checked(monkeypatch, drift=(SETTING, REVOKED), edits=(SETTING._replace(field="x"),))
    harmful, harmless, edit = plan.consequences
    assert (harmful.fields["field"], harmless.fields["field"], edit.kind) == ("exists", "segment.ms", "file-edited")
    [confirmed] = checked(monkeypatch, drift=(REVOKED,), on_drift="revert").consequences
    assert not confirmed.refuses


@pytest.mark.parametrize(("applied", "fields"), [("1", ["x"]), ("2", []), (None, [])])
def test_a_saved_plan_finds_the_drift_that_it_would_revert(monkeypatch, applied, fields):
    entry = Applied("topic/t", {"exists": "true", "x": applied}, declared=["exists", "x"], owner="a")
    fix_results(monkeypatch, drift_guard, read_last_applied=applied and LastApplied({entry.name: entry}))
    change = Change(TOPIC, {"configs": {"x": "2"}}, {"configs": {"x": "1"}})
    plan = Plan(
        f"{STATE_FILES_TITLE}owner a", (change,), state_files=StateFiles(drift=None), wants=SnapshotRequest(("t",))
    )
    assert [one.field for one in drift_guard._with_drift_warnings(plan, session([])).state_files.drift or ()] == fields


@pytest.mark.parametrize(
    ("kind", "at", "kinds"),
    [
        ("left-behind", "1", []),
        ("left-behind", "3", ["old-files-applied"]),
        ("unmerged-files", "1", ["unmerged-files"]),
    ],
)
def test_a_saved_plan_is_refused_for_a_review_and_after_a_later_apply(monkeypatch, kind, at, kinds):
    entry = Applied("topic/t", {"exists": "true"}, declared=["exists"], owner="b", at=at)
    fix_results(monkeypatch, drift_guard, read_last_applied=LastApplied({entry.name: entry}))
    files = StateFiles(forgotten=["topic/t"], on_drift="revert", planned_at="2")
    plan = Plan(f"{STATE_FILES_TITLE}owner a", (Change(TOPIC, {}, None),), consequences=(note(kind, "text"),))
    plan = drift_guard._with_drift_warnings(
        plan._replace(state_files=files, wants=SnapshotRequest(("t",))), session([])
    )
    assert [one.kind for one in plan.consequences if one.refuses] == kinds


@pytest.mark.parametrize(
    ("is_shared", "outage", "unshared"),
    [(True, None, {"local"}), (False, None, set()), (True, AccessDenied("no"), set())],
)
def test_local_entries_are_to_be_shared_only_if_the_teams_record_is_readable(monkeypatch, is_shared, outage, unshared):
    stored = [StoredDeclaration(Applied("local"), None), StoredDeclaration(Applied("shared"), "ann")]
    monkeypatch.setattr(drift_guard, "APPLIED", SimpleNamespace(outage=lambda _: outage, stored=lambda _: stored))
    fix_results(monkeypatch, drift_guard, is_shared=is_shared)
    assert drift_guard.read_last_applied(session([]), None).unshared == unshared


@pytest.mark.parametrize(
    ("name", "earlier", "is_set"),
    [("topic/t", "", True), ("topic/t", "old", False), ("user/t", "", False), ("topic/u", "", False)],
)
def test_a_created_topic_is_recorded_with_its_id(name, earlier, is_set):
    topic_id = bytes(range(16))
    entry = drift_guard._with_topic_id(Applied(name, topic_id=earlier), SimpleNamespace(topic_ids={"t": topic_id}))
    assert entry.topic_id == (uuid_text(topic_id) if is_set else earlier)


@pytest.mark.parametrize("store", ["", "/backups"])
def test_the_restore_of_a_recreated_topic_names_the_operators_store_or_its_variable(store):
    here = SimpleNamespace(connection_settings=ConnectionSettings((), named_store=store), target=ClusterTarget())
    [found] = recreation_warnings([REVOKED._replace(resource=TOPIC, is_recreated=True)], here)
    assert ("--store /backups" in found.advice, BACKUP_STORE_VARIABLE in found.advice) == (bool(store), not store)
    assert "ann" in found.message
