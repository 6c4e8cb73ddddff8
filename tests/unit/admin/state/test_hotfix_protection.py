"""What protects a hotfix from a first declaration, from outdated files and from --prune, and recreated topics."""

from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.acls.rules import Rule, rule_of_text
from logctl.admin.changes.drift import Difference
from logctl.admin.changes.operation import Change, Plan, StateFiles
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Applied
from logctl.admin.state import plan, remarks
from logctl.admin.state.commits import Commits
from logctl.admin.state.compared import Compared
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.state.unmerged import Checkout

TOPIC, USER = Resource("topic", "t"), Resource("user", "root")
EDITED = Checkout("bob", ("commit", "content"), is_edited=True)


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
    ("checkout", "declared", "expected"),
    [(Checkout("bob"), "1", [True]), (Checkout("bob"), "3", [True]), (EDITED, "1", [True]), (EDITED, "3", [])],
)
def test_a_colleagues_unmerged_value_is_drift_unless_this_copy_edits_it_too(checkout, declared, expected):
    last = LastApplied(recorded({"x": "2"}, unmerged={"x": "1"}, unmerged_by="ann"), checkout=checkout)
    assert [one.is_unmerged for one in drift(last, {"x": declared}, {"x": "2"})] == expected


@pytest.mark.parametrize(
    ("partitions", "topic_id", "is_recreated"),
    [("4", "old", False), ("4", "", False), ("4", "new", True), ("2", "", True)],
)
def test_another_id_or_fewer_partitions_show_a_recreated_topic(partitions, topic_id, is_recreated):
    last = LastApplied(recorded({"partitions": "3"}, topic_id="old"))
    [found] = drift(last, {"partitions": "3"}, {"partitions": partitions}, topic_id=topic_id)
    assert found.is_recreated is is_recreated


@pytest.mark.parametrize(
    ("on_drift", "checkout", "is_refused"),
    [
        (None, Checkout(), False),
        (None, EDITED, True),
        ("keep", Checkout(), True),
        ("refuse", Checkout(), True),
        ("revert", EDITED, False),
    ],
)
def test_yes_does_not_apply_outdated_files_that_were_edited_or_must_protect(on_drift, checkout, is_refused):
    last = LastApplied(checkout=checkout, commits=Commits(missing="a" * 40))
    files = remarks.of_outdated_checkout(StateFiles(on_drift=on_drift), last)
    assert [one.kind for one in files.consequences] == ["outdated-checkout"]
    assert bool(files.unprompted_refusal) is is_refused


@pytest.mark.parametrize(
    ("resource", "on_drift", "owner", "warns"),
    [
        (USER, "keep", "", True),
        (USER, None, "", False),
        (USER, "keep", "a", False),
        (TOPIC, "keep", "", False),
    ],
)
def test_a_first_apply_names_the_access_that_it_creates(resource, on_drift, owner, warns):
    ownership = SimpleNamespace(was_applied=False, declared_names=["topic/t"])
    last = LastApplied({"topic/t": Applied("topic/t", owner=owner)})
    edits = [Difference(resource, "exists", None, "true")]
    assert bool(remarks.first_access_warnings(edits, ownership, last, on_drift)) is warns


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
    assert bool(plan.ApplyState._super_user_refusal(state, Plan("apply", (change,)), snapshot)) is is_refused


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
