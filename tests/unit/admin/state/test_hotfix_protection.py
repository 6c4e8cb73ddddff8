"""What protects a hotfix from a first declaration and from --prune, and recreated topics."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in, fix_results

from logctl.admin.acls.rules import Rule, rule_of_text
from logctl.admin.changes.drift import Difference
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied
from logctl.admin.state import plan, remarks
from logctl.admin.state.authors import Authors
from logctl.admin.state.compared import Compared
from logctl.admin.state.drift_text import kept_warning, with_decisions
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import Comparison, LastApplied

TOPIC, USER = Resource("topic", "t"), Resource("user", "root")


def drift(last, declared, present, **fields):
    declared, present = ({"exists": "true"} | values for values in (declared, present))
    compared = Compared(TOPIC, "a", declared, present, is_complete=True, item=SimpleNamespace(where="f:1"), **fields)
    return list(Comparison(last, [compared], {}, Removals(False), was_applied=True).drift())


def recorded(values, **fields):
    values = {"exists": "true"} | values
    return {"topic/t": Applied("topic/t", values, True, {}, sorted(values), "a", **fields)}


@pytest.mark.parametrize(
    ("field", "present", "declared", "is_drift"),
    [
        ("retention.ms", "5", "4", True),
        ("retention.ms", "5", "6", False),
        ("retention.ms", "-1", "6", True),
        ("retention.bytes", "5", "-1", False),
        ("cleanup.policy", "compact", "delete", True),
        ("segment.ms", "5", "4", False),
    ],
)
def test_a_protected_first_declaration_deletes_no_records(field, present, declared, is_drift):
    assert bool(drift(LastApplied(keeps_unrecorded=True), {field: declared}, {field: present})) is is_drift
    assert not drift(LastApplied(), {field: declared}, {field: present})


@pytest.mark.parametrize(
    ("partitions", "topic_id", "is_recreated"),
    [("4", "old", False), ("4", "", False), ("4", "new", True), ("2", "", True)],
)
def test_another_id_or_fewer_partitions_show_a_recreated_topic(partitions, topic_id, is_recreated):
    last = LastApplied(recorded({"partitions": "3"}, topic_id="old"))
    [found] = drift(last, {"partitions": "3"}, {"partitions": partitions}, topic_id=topic_id)
    assert found.is_recreated is is_recreated


@pytest.mark.parametrize(
    ("resource", "on_drift", "is_restored", "kinds"),
    [
        (USER, "keep", False, ["first-apply"]),
        (USER, None, False, []),
        (USER, None, True, ["withdrawn-access-returns"]),
        (USER, "revert", True, []),
        (TOPIC, "keep", True, []),
    ],
)
def test_a_first_apply_after_a_restore_creates_no_access_unasked(resource, on_drift, is_restored, kinds):
    edits, comparison = (
        [Difference(resource, "exists", None, "true")],
        SimpleNamespace(has_restored_topic=lambda: is_restored),
    )
    assert [one.kind for one in remarks.first_access_warnings(edits, comparison, on_drift)] == kinds


@pytest.mark.parametrize(
    ("change", "deletes", "is_refused"),
    [
        (Change(USER, {}, None), False, True),
        (Change(USER, {}, None), True, False),
        (Change(USER, {}, {}), False, False),
        (Change(Resource("user", "app"), {}, None), False, False),
    ],
)
def test_prune_deletes_no_super_user_without_a_prompt(change, deletes, is_refused):
    state = SimpleNamespace(declared=SimpleNamespace(removals=Removals(deletes)))
    snapshot = SimpleNamespace(states={plan.users.LOGIN_SETTINGS: {"super_users": ["User:root"]}})
    assert any(plan.ApplyState._pruned_super_users(state, Plan("apply", (change,)), snapshot)) is is_refused


WRITE = Rule("User:api", "*", "topic", "booking.crew", "literal", "write", "allow")
WIDER = WRITE._replace(resource_name="booking.", pattern_type="prefixed")


@pytest.mark.parametrize(
    ("declared", "present", "is_named"),
    [
        ([WIDER], [], True),
        ([WRITE._replace(operation="all")], [], True),
        ([WIDER], [WRITE], False),
        ([WIDER, WRITE._replace(permission="deny")], [], False),
        ([WIDER._replace(operation="read")], [], False),
        ([WIDER._replace(principal="User:web")], [], False),
        ([WRITE], [], False),
    ],
)
def test_a_new_acl_that_gives_back_withdrawn_access_is_named(monkeypatch, declared, present, is_named):
    fix_results(monkeypatch, remarks, declared_rules=declared, rules_seen=present)
    last = LastApplied({f"acl/{WRITE}": Applied(f"acl/{WRITE}", declared=["exists"])})
    assert [entry.fields["withdrawn"] for entry in remarks.regrant_warnings(None, None, last)] == [
        WRITE._asdict()
    ] * is_named


@pytest.mark.parametrize("name", ["orders", "prefix", 'a "b" from c', "größe", "*"])
@pytest.mark.parametrize("rule", [WRITE, WIDER._replace(host="10.0.0.0/8", principal="User:CN=a b")])
def test_the_text_of_an_acl_gives_the_acl_back(rule, name):
    assert rule_of_text(str(rule := rule._replace(resource_name=name))) == rule


@pytest.mark.parametrize(
    ("applied", "versions", "is_named"), [(1, (2, 3), True), (2, (2, 3), False), (1, (2, 2), False), (0, (2, 3), False)]
)
def test_an_edited_schema_that_follows_a_hotfix_is_named(applied, versions, is_named):
    compared = Compared(Resource("subject", "s"), "a", {}, {}, versions=versions)
    last = LastApplied({"subject/s": Applied("subject/s", subject_version=applied)})
    assert bool(list(remarks.superseding_warnings([compared], last))) is is_named


@pytest.mark.parametrize(
    ("declared", "present", "is_drift"),
    [
        ({"retention.bytes": "0"}, {"retention.bytes": "5"}, True),
        ({"retention.bytes": "5"}, {"retention.bytes": "0"}, False),
        ({"cleanup.policy": "delete"}, {}, False),
        ({}, {"retention.ms": "5"}, False),
    ],
)
def test_only_a_declared_value_below_the_topics_own_is_protected(declared, present, is_drift):
    assert bool(drift(LastApplied(keeps_unrecorded=True), declared, present)) is is_drift


def test_a_record_without_an_owner_protects_only_its_own_fields():
    last = LastApplied({"topic/t": Applied("topic/t", {"retention.ms": "1"})})
    found = drift(last, {"retention.ms": "1", "x": "1"}, {"retention.ms": "-1", "x": "2"})
    assert [one.field for one in found] == ["retention.ms"]


def journalled(at, **fields):
    fields = {"plan_id": at, "by": "ann", "login": None, "overrides": (), "is_of_state_files": False} | fields
    return SimpleNamespace(at=at, **fields)


def authors_of(changes):
    """`changes`: the last journalled change and value of each field of the topic."""
    authors = Authors(SimpleNamespace(cluster=None), [TOPIC])
    authors._last_changes = {(TOPIC, field): change for field, change in changes.items()}
    return authors


@pytest.mark.parametrize(("restored_id", "is_recreated"), [("new", False), ("earlier", True), (None, True)])
def test_a_recreated_topic_has_lost_its_records_unless_a_restore_created_it(restored_id, is_recreated):
    restore = journalled("2", verified={TOPIC: {"id": restored_id}})
    authors = authors_of({"restored settings": (restore, None)} if restored_id else {})
    last = LastApplied(recorded({"x": "1"}, topic_id="old"), lambda _: authors)
    [found] = drift(last, {"x": "1"}, {"x": "2"}, topic_id="new")
    assert found.is_recreated is is_recreated


@pytest.mark.parametrize(("changed_at", "author"), [(None, "2"), ("1", "2"), ("3", None)])
def test_a_restore_is_the_author_of_a_missing_setting_that_no_later_change_set(changed_at, author):
    changes = {"x": (journalled(changed_at), "5")} if changed_at else {}
    found = authors_of({"restored settings": (journalled("2"), None), **changes}).of(Difference(TOPIC, "x", None, "5"))
    assert (found and found.plan_id) == author


@pytest.mark.parametrize("is_journalled", [True, False])
def test_a_password_is_drift_only_if_the_journal_has_its_change(is_journalled):
    authors = authors_of({"password": (journalled("1"), None)} if is_journalled else {})
    found = drift(LastApplied(authors=lambda _: authors), {}, {}, replaces_password=True)
    assert [one.field for one in found] == ["password"] * is_journalled


@pytest.mark.parametrize(("unconfirmed", "is_drift"), [({"x": "1"}, False), ({}, True)])
def test_the_value_that_a_killed_apply_was_replacing_is_no_drift(unconfirmed, is_drift):
    authors = authors_of({"x": (journalled("2", is_of_state_files=True, release="0.8.0"), "1")})
    entry = recorded({"x": "2"}, at="1")["topic/t"]._replace(unconfirmed=unconfirmed)
    assert bool(drift(LastApplied({entry.name: entry}, lambda _: authors), {"x": "2"}, {"x": "1"})) is is_drift


@pytest.mark.parametrize("has_all_fields", [True, False])
def test_an_added_setting_is_drift_only_if_the_record_has_all_settings(has_all_fields):
    last, exists = LastApplied(recorded({}, has_all_fields=has_all_fields)), {"exists": "true"}
    compared = Compared(TOPIC, "a", exists, exists | {"x": "1"}, item=SimpleNamespace(where="f:1"))
    found = Comparison(last, [compared], {}, Removals(), was_applied=True).drift()
    assert [one.field for one in found] == ["x"] * has_all_fields


def test_a_kept_deletion_leaves_the_applied_values_as_they_were():
    item = SimpleNamespace(where="f:1", wanted=None)
    compared = Compared(TOPIC, "a", {"exists": "true", "x": "2"}, {}, item=item)
    comparison = Comparison(LastApplied(recorded({"x": "1"})), [compared], {}, Removals(), was_applied=True)
    assert [entry.values["x"] for entry in comparison.new_entries({(TOPIC, "exists")})] == ["1"]


@pytest.mark.parametrize(("reverts", "removed"), [(("topic/t",), {"topic/t": ["added"]}), ((), {})])
def test_an_added_setting_is_removed_only_where_the_operator_names_the_resource(reverts, removed):
    found = [Difference(TOPIC, "added", "1", None, is_added=True), Difference(TOPIC, "changed", "1", "2")]
    state = plan.ApplyState(None, on_drift="keep", reverts=reverts)
    assert state._chosen_additions(SimpleNamespace(drift=lambda: found)) == removed


@pytest.mark.parametrize(
    ("present", "entries", "on_drift", "warns"),
    [("1", {}, "keep", True), ("1", {}, None, False), (None, {}, "keep", False), ("1", recorded({}), "keep", False)],
)
def test_an_operator_who_keeps_drift_hears_of_a_replaced_value_without_a_record(present, entries, on_drift, warns):
    edits = [Difference(TOPIC, "x", present, "2")]
    assert bool(remarks.first_apply_warnings(edits, LastApplied(entries), on_drift)) is warns


CONNECTOR = Resource("connector", "c")


@pytest.mark.parametrize(
    ("difference", "on_drift", "advised"),
    [
        (Difference(TOPIC, "x", "2", "1"), None, "--revert-drift topic/t"),
        (Difference(TOPIC, "partitions", "1", "2"), "keep", "--revert-drift topic/t"),
        (Difference(TOPIC, "partitions", "2", "1"), "keep", None),
        (Difference(TOPIC, "x", "2", None, is_added=True), None, "--revert-drift topic/t"),
        (Difference(CONNECTOR, "x", "2", None, is_added=True), None, "--delete"),
        (Difference(CONNECTOR, "x", "2", None, is_added=True), "keep", None),
    ],
)
def test_kept_drift_names_only_an_option_that_can_revert_it(difference, on_drift, advised):
    advice = kept_warning(difference._replace(where="f:1"), on_drift).advice
    assert advised in advice if advised else "--" not in advice
    assert "f:1" in advice


def test_the_added_setting_of_a_service_stays_although_it_is_named():
    [decided] = with_decisions([Difference(CONNECTOR, "x", "2", None, is_added=True)], None, ["connector/c"])
    assert decided.is_kept


@pytest.mark.parametrize(
    ("latest", "declared", "advised"), [("1", "2", []), ("3", "2", ["schema delete s --version 3"])]
)
def test_a_version_is_deleted_only_if_it_follows_the_declared_schema(latest, declared, advised):
    difference = Difference(Resource("subject", "s"), "latest_version", latest, declared, where="f:1")
    assert commands_in(kept_warning(difference).advice) == advised
