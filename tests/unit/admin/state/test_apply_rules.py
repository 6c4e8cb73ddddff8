"""What a plan of state files reads, spares, refuses and warns of, beside the declared changes."""

from textwrap import dedent
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import commands_in
from support.fakes.state_site import acl_entry, ownership_of, rule
from support.harm import is_refusing
from unit.admin.changes.test_plans import topic
from unit.admin.state.test_state_plans import seen

from logctl.admin.acls import acls
from logctl.admin.changes.documents import documents_in
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.configs.closing_marker import marked
from logctl.admin.journal.applied import Applied, applied_from
from logctl.admin.journal.team_topics import RULES_TOPIC
from logctl.admin.quotas import quotas
from logctl.admin.state.compared import undeclared_resources
from logctl.admin.state.files import declared_in
from logctl.admin.state.kind_plan import empty_kind_plan
from logctl.admin.state.plan import ApplyState
from logctl.admin.state.remarks import with_remarks
from logctl.admin.state.removals import Removals
from logctl.admin.state.three_way import LastApplied
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.admin.topics.service_topics import ServiceTopic
from logctl.admin.users import users
from logctl.common.errors import AccessDenied, OperationFailed

SHA_256, SHA_512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
DELETE, PRUNE, KEEP = Removals(deletes=True), Removals(prunes=True), Removals()
LOGIN = seen(logins={"u": [SHA_256]})


def state(text, removals=KEEP, *, last=None, checks_drift=False, **fields):
    """Return the apply of the sections of owner a. With `last`, the apply has a record."""
    declared = declared_in(documents_in(f"owner: a\n{dedent(text)}", "s.yaml"))
    declared = declared._replace(removals=removals, checks_drift=checks_drift)
    if last:
        fields |= {"last_applied": last, "ownership": ownership_of(declared, last.entries)}
    return ApplyState(declared, **fields)


def applied(text, snapshot):
    """Return the record after an apply."""
    entries = state(text, last=LastApplied()).plan(snapshot).state_files.applied
    return LastApplied({entry["name"]: applied_from(entry)._replace(unconfirmed={}) for entry in entries})


def actions(plan):
    return [step.action for step in plan.steps]


def kinds(plan):
    return [one.kind for one in plan.consequences]


@pytest.mark.parametrize(
    ("kind", "pattern", "read"),
    [
        ("acls", "User:a", {acls.EVERY}),
        ("quotas", "user=a", {quotas.EVERY}),
        ("users", "a", {users.EVERY, users.LOGIN_SETTINGS}),
    ],
)
def test_a_scope_reads_all_resources_of_its_kind(kind, pattern, read):
    assert set(state(f"scope: {{{kind}: ['{pattern}']}}").wants().resources) == read


@pytest.mark.parametrize(("names", "is_deleted"), [(["*"], False), ([RULES_TOPIC], True)])
def test_an_acl_on_the_teams_rules_is_deleted_only_by_a_scope_with_that_name(names, is_deleted):
    scope = [{"principal": f"User:{who}", "resource_name": name} for who in ("web", "mail") for name in names]
    snapshot = seen(rules=(rule("web")._replace(resource_name=RULES_TOPIC),))
    assert bool(state(f"scope: {{acls: {scope}}}\nacls: []", DELETE).plan(snapshot).steps) is is_deleted


@pytest.mark.parametrize(
    ("scopes", "is_certain", "steps", "warnings"),
    [(["*"], True, 0, 0), (["*"], False, 0, 1), (["t"], True, 1, 0)],
)
def test_a_topic_of_a_service_is_deleted_only_by_a_scope_with_its_name(scopes, is_certain, steps, warnings):
    text = f"scope: {{topics: {scopes}}}\ntopics: []\n---\nowner: b\nscope: {{users: ['*']}}"
    apply = state(text, DELETE, service_topics={"t": ServiceTopic(None, "state", is_certain)})
    plan = apply.plan(seen(topic("t")))
    assert (len(plan.steps), len(plan.warnings)) == (steps, warnings)


def test_a_topic_that_is_closed_for_its_deletion_is_refused_with_the_command_that_reopens_it():
    with pytest.raises(OperationFailed) as refused:
        state("topics: [{name: t}]", reopening=lambda one: f"logctl reopen {one.name}").plan(seen(topic("t")))
    assert commands_in(refused.value.message) == ["reopen t"]
    assert not refused.value.hint


def test_a_refusal_advises_no_pull_for_a_current_checkout():
    with pytest.raises(OperationFailed) as refused:
        state("topics: [{name: t, partitions: 1}]", last=LastApplied()).plan(seen(topic("t", 2)))
    assert not refused.value.hint


def test_an_apply_leaves_the_settings_of_a_topic_that_is_being_restored():
    plan = state("topics: [{name: t, configs: {x: 1}}]").plan(seen(topic("t", 1, marked({"x": "2"}, "restore"))))
    assert (plan.steps, len(plan.warnings)) == ((), 1)


def test_prune_removes_a_dropped_setting_beside_one_that_no_file_declared():
    apply = state("topics: [{name: t}]", PRUNE._replace(earlier_fields={"topic/t": ["x"]}))
    plan = apply.plan(seen(topic("t", 1, {"x": "1", "y": "1"})))
    assert [change.after["configs"] for change in plan.changes] == [{"x": None}]
    assert not any("y=1" in warning for warning in plan.warnings)


@pytest.mark.parametrize(
    ("configs", "restoring", "is_compared"),
    [
        (None, [], True),
        (marked({}, "restore"), [], True),
        (marked({}, "deletion"), [], False),
        (marked({}, "deletion"), ["t"], True),
    ],
)
def test_a_stray_topic_can_be_drift_unless_its_deletion_has_begun(configs, restoring, is_compared):
    temporary = TemporarySettings()
    temporary.restoring = restoring
    found = list(undeclared_resources([("topics", "t", "a")], seen(topic("t", 2, configs)), temporary))
    assert [one.entry["partitions"] for one in found] == [2] * is_compared


@pytest.mark.parametrize(("checks_drift", "commands"), [(False, []), (True, ["apply --delete"])])
def test_a_drift_check_lists_a_stray_topic_with_the_option_that_reaches_it(checks_drift, commands):
    text = "scope: {topics: ['*']}\ntopics: [{name: t}]"
    last = applied(text, seen(topic("t")))
    apply = state(text, last=last, checks_drift=checks_drift, on_drift="keep", command="apply")
    drift = apply.plan(seen(topic("t"), topic("stray"))).state_files.drift
    assert [(one.owner, one.apply_command) for one in drift] == [("a", command) for command in commands]


@pytest.mark.parametrize(("reverts", "chosen"), [((), []), (("topic/t",), ["topic/t"])])
def test_a_saved_plan_names_only_the_reverts_that_were_chosen(reverts, chosen):
    text, before = "topics: [{name: t, configs: {x: 1}}]", topic("t", 1, {"x": "1"})
    plan = state(text, last=applied(text, seen(before)), reverts=reverts, command="apply").plan(
        seen(topic("t", 1, {"x": "2"}))
    )
    assert (plan.state_files.chosen_reverts, [one.apply_command for one in plan.state_files.drift]) == (chosen, [""])


def test_a_topic_with_another_id_was_created_again():
    text, again = "topics: [{name: t, configs: {x: 1}}]", topic("t")._replace(topic_id=b"2" * 16)
    plan = state(text, last=applied(text, seen(topic("t", 1, {"x": "1"})))).plan(seen(again))
    assert [one.is_recreated for one in plan.state_files.drift] == [True]


@pytest.mark.parametrize(("declared", "adopted"), [(["exists"], []), ([], ["t"])])
def test_an_existing_topic_is_adopted_unless_a_file_declares_it_already(declared, adopted):
    last = LastApplied({"topic/t": Applied("topic/t", {"exists": "true"}, declared=declared)})
    plan = state("topics: [{name: t}, {name: new}]", last=last).plan(seen(topic("t")))
    assert [one.name for one in plan.state_files.adopted_topics] == adopted


def test_only_prune_fails_for_a_dropped_topic_that_cannot_be_described():
    hidden = {"old": AccessDenied("denied")}
    assert len(state("topics: [{name: t}]", hidden_topics=hidden).plan(seen(topic("t"))).warnings) == 1
    with pytest.raises(AccessDenied):
        state("topics: [{name: t}]", PRUNE, hidden_topics=hidden).plan(seen(topic("t")))


def test_a_topic_with_the_name_of_a_super_user_is_pruned_without_a_prompt():
    snapshot = seen(topic("root"))
    snapshot.states[users.LOGIN_SETTINGS] = {"super_users": ["User:root"]}
    plan = state("topics: []", PRUNE._replace(left_behind={"topic/root": "a"}), last=LastApplied()).plan(snapshot)
    assert (len(plan.steps), is_refusing(plan)) == (1, False)


def test_delete_alone_removes_a_dropped_topic_in_scope():
    apply = state("scope: {topics: ['*']}\ntopics: []", DELETE._replace(left_behind={"topic/t": "a"}))
    assert len(apply.plan(seen(topic("t"))).steps) == 1


def test_prune_alone_removes_a_dropped_topic_in_scope():
    assert (
        len(state("scope: {topics: ['*']}", PRUNE._replace(left_behind={"topic/t": "a"})).plan(seen(topic("t"))).steps)
        == 1
    )


def test_delete_leaves_the_credentials_of_a_user_without_declared_mechanisms():
    plan = state("users: [{name: u}]", DELETE).plan(seen(logins={"u": [SHA_256, SHA_512]}))
    assert (plan.steps, plan.warnings, "passwords" in plan.notes[0]) == ((), (), False)


def test_a_new_user_has_no_password_that_was_not_compared():
    assert kinds(state("users: [{name: u, password: 'env:X'}]").plan(seen())) == []


@pytest.mark.parametrize("topics", [[], [topic("t", 1, {"x": "1"})]])
def test_uncompared_passwords_are_named_beside_steps_and_beside_other_remarks(topics):
    apply = state("users: [{name: u, password: 'env:X'}]\ntopics: [{name: t}]", DELETE)
    assert "passwords-not-compared" in kinds(apply.plan(seen(*topics, logins={"u": [SHA_256]})))


def test_a_missing_user_without_mechanisms_is_created_with_the_default():
    with pytest.raises(OperationFailed) as refused:
        state("users: [{name: u}]").plan(seen())
    assert (commands_in(refused.value.message), "remove" in refused.value.message) == (["user create u"], False)


@pytest.mark.parametrize(
    ("iterations", "checks_drift", "drift", "steps"),
    [(8192, True, ["iterations"], 0), (4096, True, [], 0), (8192, False, [], 1)],
)
def test_other_iterations_are_drift_in_a_drift_check_and_else_an_edit(iterations, checks_drift, drift, steps):
    text = f"users: [{{name: u, password: 'env:X', iterations: {iterations}}}]\ntopics: [{{name: t}}]"
    apply = state(text, last=LastApplied(), checks_drift=checks_drift, on_drift="keep")
    plan = apply.plan(seen(topic("t"), logins={"u": [SHA_256]}))
    assert ([one.field for one in plan.state_files.drift], len(plan.steps)) == (drift, steps)


@pytest.mark.parametrize(
    ("fields", "on_drift", "drift", "steps"),
    [
        (", password: 'env:X'", "keep", ["password"], 0),
        (", password: 'env:X'", "revert", ["password"], 1),
        ("", "keep", [], 0),
    ],
)
def test_a_password_that_an_operator_has_set_is_drift_that_can_be_kept(fields, on_drift, drift, steps):
    change = SimpleNamespace(plan_id="p", by="b", at="1", login=None, overrides=(), is_of_state_files=False)
    authors = SimpleNamespace(of_password=lambda _: change, is_earlier_hotfix=lambda _: False, of=lambda _: None)
    last = LastApplied(authors=lambda _: authors)
    plan = state(f"users: [{{name: u{fields}}}]", last=last, on_drift=on_drift, set_passwords=True).plan(LOGIN)
    assert ([one.field for one in plan.state_files.drift], len(plan.steps)) == (drift, steps)
    assert any("drift" in note for note in plan.notes) is (bool(drift) and not steps)


def test_a_credential_that_was_deleted_as_a_hotfix_stays_deleted():
    text = f"users: [{{name: u, password: 'env:X', mechanisms: [{SHA_256}, {SHA_512}]}}]"
    last = applied(text, seen(logins={"u": [SHA_256, SHA_512]}))
    assert actions(state(text, last=last).plan(LOGIN)) == ["user.set"]
    plan = state(text, last=last, on_drift="keep").plan(LOGIN)
    assert (plan.steps, "passwords-not-compared" in kinds(plan)) == ((), True)


def test_a_first_apply_warns_of_created_access_but_not_of_changed_access():
    text = f"users: [{{name: u, password: 'env:X', mechanisms: [{SHA_256}, {SHA_512}]}}]"
    plan = state(text, last=LastApplied(), on_drift="keep").plan(LOGIN)
    assert (actions(plan), "first-apply" in kinds(plan)) == (["user.set"], False)


ALL = rule("web")._replace(operation="all")


@pytest.mark.parametrize(
    ("gone", "declared", "present", "is_named"),
    [
        (rule("web"), ["exists"], (), True),
        (rule("web"), [], (), False),
        (rule("web"), ["exists"], (ALL,), False),
        (rule("web")._replace(permission="deny"), ["exists"], (), False),
        ("malformed", ["exists"], (), False),
    ],
)
def test_access_returns_only_for_a_declared_allow_acl_that_was_deleted(gone, declared, present, is_named):
    last = LastApplied({f"acl/{gone}": Applied(f"acl/{gone}", declared=declared)})
    plan = state(f"acls: [{acl_entry('web') | {'operation': 'all'}}]", last=last).plan(seen(rules=present))
    assert ("withdrawn-access-returns" in kinds(plan)) is is_named


@pytest.mark.parametrize("fields", [{}, {"permission": "deny"}, {"host": "10.0.0.1"}, {"pattern_type": "prefixed"}])
def test_an_acl_is_granted_with_its_declared_permission_host_and_pattern(fields):
    [change] = state(f"acls: [{acl_entry('web') | fields}]").plan(seen()).changes
    assert change.resource == Resource("acl", str(rule("web")._replace(**fields)))


def test_a_setting_that_the_apply_leaves_alone_is_no_edit():
    plan = state("topics: [{name: t}]", last=LastApplied()).plan(seen(topic("t", 1, {"x": "1"})))
    assert plan.state_files.edits == ()


@pytest.mark.parametrize("remark", ["unmet", "left_behind"])
@pytest.mark.parametrize("uncompared", [[], ["u"]])
def test_a_plan_without_steps_claims_no_match_while_a_difference_stays(remark, uncompared):
    part = empty_kind_plan()._replace(**{remark: ["topic t"]}, uncompared=uncompared)
    [note] = with_remarks(Plan(""), state("topics: []"), [part], seen()).notes
    assert not any(words in note for words in ("matches", "no differences", "declarations hold"))
