"""From what is declared and what is there to the plan: the typed difference, and what is left alone."""

from __future__ import annotations

import json
from textwrap import dedent
from typing import Any

import pytest
from support.fakes.assessed import judged
from unit.admin.changes.test_plans import topic

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.documents import documents_in
from logctl.admin.changes.executor import agrees, state_of
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.snapshot import Snapshot, Topic
from logctl.admin.configs.setting_names import OF_TOPICS
from logctl.admin.quotas import quotas
from logctl.admin.quotas.quotas import Subject
from logctl.admin.state.export import topic_document
from logctl.admin.state.files import declared_in
from logctl.admin.state.plan import ApplyState
from logctl.admin.state.removals import Removals
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.admin.users import users
from logctl.client.admin.configs import Config
from logctl.common.errors import OperationFailed, UsageError

ALLOWED = Rule("User:a-app", "*", "topic", "a-1", "literal", "read", "allow")


def state(text: str, *, delete: bool = False) -> ApplyState:
    return ApplyState(declared_in(documents_in(dedent(text), "s.yaml"))._replace(removals=Removals(delete)))


def seen(
    *topics: Topic,
    rules: tuple[Rule, ...] = (),
    limits: dict[Subject, dict[str, float]] | None = None,
    logins: dict[str, list[str]] | None = None,
    settings: tuple[str, ...] = (),
) -> Snapshot:
    subjects = [{"entity": subject.entity(), "limits": theirs} for subject, theirs in (limits or {}).items()]
    people = {name: {"mechanisms": dict.fromkeys(theirs, 4096)} for name, theirs in (logins or {}).items()}
    states: dict[Any, Any] = {
        acls.EVERY: {"rules": [rule._asdict() for rule in rules]},
        quotas.EVERY: {"subjects": subjects},
        users.EVERY: {"users": people},
        OF_TOPICS: {"settings": tuple(map(unset, settings))} if settings else None,
    }
    return Snapshot("cluster", {}, {one.name: one for one in topics}, states=states)


def unset(name: str) -> Config:
    """A setting that no topic has a value of its own for."""
    return Config(name, None, "default", False, False, False, "long", None, ())


def sentences(plan: Plan) -> list[str]:
    return [step.sentence for step in plan.steps]


TOPICS = """
    owner: a
    scope: {topics: ['a-*']}
    topics:
      - {name: a-1, partitions: 3, replication_factor: 1, configs: {retention.ms: 5}}
      - {name: a-2}
"""


def test_what_is_missing_is_created_and_what_differs_is_changed_as_one_change_of_a_topic() -> None:
    plan = state(TOPICS).plan(seen(topic("a-1", 2, {"retention.ms": "7"})))
    assert sentences(plan) == [
        "add 1 partition to topic a-1, which has 2",
        "set retention.ms=5 on topic a-1",
        "create topic a-2 with the default number of partitions and the default replication factor",
    ]
    first = plan.changes[0]
    assert (str(first.resource), first.before, first.after) == (
        "topic a-1",
        {"partitions": 2, "configs": {"retention.ms": "7"}},
        {"partitions": 3, "configs": {"retention.ms": "5"}},
    )
    assert plan.wants.topics == ("a-1", "a-2")
    assert plan.wants.configs
    assert not plan.wants.settings
    assert [[str(one) for one in step.about] for step in plan.steps] == [["topic a-1"], ["topic a-1"], ["topic a-2"]]
    after = seen(topic("a-1", 3, {"retention.ms": "5"}), topic("a-2"))
    assert all(agrees(state_of(after, change.resource), change.after) for change in plan.changes[:1])
    json.dumps(plan.document())


def test_what_is_as_declared_is_nothing_to_do() -> None:
    plan = judged(state(TOPICS), seen(topic("a-1", 3, {"retention.ms": "5"}), topic("a-2", 9, {"x": "1"})))
    assert (plan.steps, plan.warnings, plan.notes) == ((), (), ("the cluster already matches the state files",))


LIVE = (topic("a-1", 3, {"retention.ms": "5", "segment.ms": "9"}), topic("a-2"), topic("a-3"), topic("b-1"))


def test_undeclared_things_are_reported_and_kept() -> None:
    plan = judged(state(TOPICS), seen(*LIVE))
    assert not plan.steps
    assert plan.warnings == (
        "setting segment.ms=9 of topic a-1 is not declared in the state files; --delete would delete it",
        "topic a-3, which is in the scope of owner a (`scope.topics`), is not declared in the state files; "
        "--delete would delete it",
    )


def test_delete_removes_undeclared_things_of_the_scope_only() -> None:
    plan = judged(state(TOPICS, delete=True), seen(*LIVE))
    assert sentences(plan) == [
        "reset segment.ms to the default on topic a-1",
        "delete topic a-3, its 1 partition and every record in it",
    ]
    assert plan.risk is Risk.DESTRUCTIVE
    assert not plan.warnings


def test_without_a_scope_nothing_undeclared_is_even_looked_at() -> None:
    narrow = state("owner: a\ntopics: [{name: a-1}]\n", delete=True)
    assert narrow.wants().topics == ("a-1",)
    assert narrow.wants().resources == ()
    assert not narrow.plan(seen(*LIVE)).steps
    assert state(TOPICS).wants().topics is None


def test_a_scope_of_everything_does_not_cover_the_cluster_s_own() -> None:
    own = topic("__consumer_offsets")._replace(internal=True)
    wide = state("owner: a\nscope: {topics: ['*']}\n", delete=True)
    assert not wide.plan(seen(own)).steps
    with pytest.raises(OperationFailed, match=r"s.yaml:2: topic __consumer_offsets is an internal topic"):
        state("owner: a\ntopics: [{name: __consumer_offsets}]\n").plan(seen(own))


def test_what_cannot_be_done_is_refused_whole_with_what_to_do() -> None:
    text = "owner: a\ntopics:\n- {name: a-1, partitions: 1}\n- {name: a-2, replication_factor: 3}\n- {name: a-9}\n"
    with pytest.raises(OperationFailed, match="2 declarations cannot be applied") as refused:
        state(text).plan(seen(*LIVE))
    assert "s.yaml:3: topic a-1 has 3 partitions, and the file declares 1" in refused.value.message
    assert "s.yaml:4: topic a-2 has replication factor 1, not 3" in refused.value.message


def test_the_drift_check_fails_for_a_topic_whose_restore_is_unfinished() -> None:
    apply = state("owner: a\ntopics: [{name: a-1}]")._replace(temporary=TemporarySettings())
    apply.temporary.restoring = {"a-1"}
    assert not apply.plan(seen(*LIVE)).steps
    with pytest.raises(OperationFailed, match="topic a-1 cannot be checked"):
        apply._replace(declared=apply.declared._replace(checks_drift=True)).plan(seen(*LIVE))


def test_what_lies_in_two_scopes_is_refused() -> None:
    two = "owner: a\nscope: {topics: ['a-*']}\n---\nowner: b\nscope: {topics: ['*-1']}\n"
    for delete in (False, True):
        claimed = r"topic a-1 matches `scope\.topics` in the state files of two owners: a and b"
        with pytest.raises(OperationFailed, match=claimed):
            state(two, delete=delete).plan(seen(*LIVE))


def test_an_unknown_setting_causes_a_warning() -> None:
    text = "owner: a\ntopics: [{name: a-2, configs: {retention.sm: 5}}]\n"
    plan = judged(state(text), seen(*LIVE, settings=("retention.ms", "segment.ms")))
    [warning] = plan.warnings
    assert warning == "s.yaml:2: topics of this cluster have no setting retention.sm; did you mean retention.ms?"


def test_the_state_of_a_topic_without_access_is_not_guessed() -> None:
    denied = {"a-1": OperationFailed("topic a-1: TOPIC_AUTHORIZATION_FAILED")}
    with pytest.raises(OperationFailed, match="TOPIC_AUTHORIZATION_FAILED"):
        judged(state(TOPICS), seen(topic("a-2"))._replace(failures=denied))
    strange = {"b-1": OperationFailed("topic b-1: TOPIC_AUTHORIZATION_FAILED")}
    assert judged(state(TOPICS), seen(*LIVE[:3])._replace(failures=strange)).warnings


ACCESS = """
    owner: a
    scope: {acls: ['User:a-*'], quotas: ['user=a-*'], users: ['a-*']}
    acls: [{principal: 'User:a-app', operation: read, resource_type: topic, resource_name: a-1}]
    quotas: [{user: a-app, limits: {producer_byte_rate: 10MiB}}]
    users: [{name: a-app, mechanisms: [SCRAM-SHA-256], password: 'env:A'}]
"""


def test_users_acls_and_quotas_are_made_in_that_order() -> None:
    plan = judged(state(ACCESS), seen())
    assert [step.action for step in plan.steps] == ["user.set", "acl.grant", "quota.change"]
    assert plan.steps[0].arguments["password_from"] == "env:A"
    assert {look.kind for look in plan.wants.resources} == {"user", "acl", "quota"}
    assert plan.risk is Risk.SAFE


def strange_world() -> Snapshot:
    stranger, extra = ALLOWED._replace(principal="User:b"), ALLOWED._replace(operation="write")
    return seen(
        rules=(ALLOWED, extra, stranger),
        limits={
            Subject((("user", "a-app"),)): {"producer_byte_rate": 10485760.0, "request_percentage": 50.0},
            Subject((("user", "a-old"),)): {"request_percentage": 50.0},
            Subject((("user", "b"),)): {"request_percentage": 50.0},
        },
        logins={"a-app": ["SCRAM-SHA-256", "SCRAM-SHA-512"], "a-old": ["SCRAM-SHA-256"], "b": ["SCRAM-SHA-256"]},
    )


def test_undeclared_access_is_reported_by_kind() -> None:
    plan = judged(state(ACCESS), strange_world())
    assert not plan.steps
    assert "passwords-not-compared" in [entry.kind for entry in plan.consequences]
    assert [warning.split(";")[0] for warning in plan.warnings] == [
        "SCRAM-SHA-512 of user a-app is not declared in the state files",
        "user a-old, which is in the scope of owner a (`scope.users`), is not declared in the state files",
        "ACL allow User:a-app write on topic a-1, which is in the scope of owner a (`scope.acls`), "
        "is not declared in the state files",
        "request_percentage of quota user=a-app is not declared in the state files",
        "quota user=a-old, which is in the scope of owner a (`scope.quotas`), is not declared in the state files",
    ]


def test_undeclared_access_goes_with_delete_after_everything_else() -> None:
    plan = state(ACCESS, delete=True).plan(strange_world())
    assert sentences(plan) == [
        "change the quota of user a-app: request_percentage 50% -> none",
        "change the quota of user a-old: request_percentage 50% -> none",
        "remove the ACL: allow User:a-app write on topic a-1",
        "delete the SCRAM-SHA-512 password of user a-app; the password cannot be restored",
        "delete user a-old; the password cannot be restored",
    ]


def test_a_user_that_changes_its_mechanism_is_one_change_and_stays() -> None:
    text = "owner: a\nusers: [{name: x, mechanisms: [SCRAM-SHA-512], password: 'env:X'}]\n"
    plan = state(text, delete=True).plan(seen(logins={"x": ["SCRAM-SHA-256"]}))
    [change] = plan.changes
    assert change.after == {"mechanisms": {"SCRAM-SHA-512": 8192, "SCRAM-SHA-256": None}}
    assert [step.action for step in plan.steps] == ["user.set", "user.delete"]


def test_a_new_user_with_two_mechanisms_is_one_change() -> None:
    text = "owner: a\nusers: [{name: x, mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512], password: 'env:X'}]\n"
    [change] = state(text).plan(seen()).changes
    assert (change.before, change.after) == (None, {"mechanisms": {"SCRAM-SHA-256": 8192, "SCRAM-SHA-512": 8192}})


def test_a_user_cannot_be_made_without_a_password() -> None:
    with pytest.raises(OperationFailed, match=r"s.yaml:2: user x does not exist, and no password is declared"):
        state("owner: a\nusers: [{name: x}]\n").plan(seen())
    assert not state("owner: a\nusers: [{name: x}]\n").plan(seen(logins={"x": ["SCRAM-SHA-512"]})).steps


@pytest.mark.parametrize(
    ("logins", "commands"),
    [
        ({"x": ["SCRAM-SHA-512"]}, "`logctl user alter x --mechanism SCRAM-SHA-256` first, or remove"),
        ({}, "create x --mechanism SCRAM-SHA-256` and `logctl user alter x --mechanism SCRAM-SHA-512` first"),
    ],
)
def test_the_remedy_for_a_missing_credential_names_the_mechanism(logins, commands) -> None:
    with pytest.raises(OperationFailed, match=commands):
        state("owner: a\nusers: [{name: x, mechanisms: [SCRAM-SHA-256, SCRAM-SHA-512]}]\n").plan(seen(logins=logins))


def test_a_password_that_cannot_be_read_is_found_before_the_first_step() -> None:
    def unreadable(user: str, place: str) -> None:
        raise UsageError(f"{user}: nothing at {place}")

    with pytest.raises(UsageError, match="a-app: nothing at env:A"):
        state(ACCESS)._replace(has_password=unreadable).plan(seen())
    assert not state(ACCESS)._replace(has_password=unreadable).plan(strange_world()).steps


def test_a_plan_warns_of_a_password_that_the_apply_could_not_read(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delenv("A", raising=False)
    planning = state(ACCESS)._replace(has_password=users.refuse_unreadable, is_preview=True)
    assert sum("variable A is not set" in warning for warning in planning.plan(seen()).warnings) == 1
    monkeypatch.setenv("A", "secret")
    assert not any("variable A" in warning for warning in planning.plan(seen()).warnings)


def test_settings_are_compared_by_what_they_mean() -> None:
    text = "owner: a\ntopics: [{name: a-1, configs: {cleanup.policy: 'delete, compact', ratio: 0.10, flag: False}}]\n"
    there = topic("a-1", configs={"cleanup.policy": "delete,compact", "ratio": "0.1", "flag": "false"})
    types = {"cleanup.policy": "list", "ratio": "double", "flag": "boolean"}
    assert state(text).plan(seen(there)._replace(types=types)).steps == ()


THROTTLED = {"leader.replication.throttled.replicas": "0:1", "follower.replication.throttled.replicas": "0:2"}


def test_settings_of_a_running_reassignment_are_not_declared() -> None:
    there = topic("a-1", configs={"segment.ms": "9", **THROTTLED})
    text = "owner: a\ntopics: [{name: a-1, configs: {segment.ms: 9}}]\n"
    plan = judged(state(text, delete=True), seen(there))
    assert (plan.steps, plan.warnings) == ((), ())
    assert topic_document(there)["configs"] == {"segment.ms": "9"}
    declared = "owner: a\ntopics: [{name: a-1, configs: {leader.replication.throttled.replicas: '0:9'}}]\n"
    plan = judged(state(declared), seen(there))
    assert plan.steps == ()
    assert plan.warnings[0] == (
        "s.yaml:2: leader.replication.throttled.replicas is a temporary reassignment throttle and is not applied; "
        "remove it from the file"
    )


def test_shorter_retention_and_more_partitions_need_confirmation() -> None:
    shorter = state("owner: a\ntopics: [{name: a-1, configs: {retention.ms: 1h}}]\n")
    plan = judged(shorter, seen(topic("a-1", configs={"retention.ms": "7200000"})))
    assert plan.risk is Risk.DESTRUCTIVE
    assert [(entry.kind, entry.fields["topic"]) for entry in plan.consequences] == [("records-deleted", "a-1")]
    more = state("owner: a\ntopics: [{name: a-1, partitions: 3}]\n")
    assert judged(more, seen(topic("a-1", 2))).risk is Risk.DISRUPTIVE


@pytest.mark.parametrize(
    ("fields", "set_passwords", "iterations"),
    [
        ("password: 'env:X'", False, []),
        ("password: 'env:X', iterations: 4096", False, []),
        ("iterations: 8192", False, []),
        ("password: 'env:X'", True, [4096, 4096]),
        ("password: 'env:X', iterations: 8192, mechanisms: [SCRAM-SHA-512]", False, [8192]),
    ],
)
def test_an_existing_credential_is_set_or_reported(fields, set_passwords, iterations) -> None:
    declared = state(f"owner: a\nusers: [{{name: x, {fields}}}]")._replace(set_passwords=set_passwords)
    plan = judged(declared, seen(logins={"x": ["SCRAM-SHA-256", "SCRAM-SHA-512"]}))
    assert [step.arguments["iterations"] for step in plan.steps] == iterations
    assert plan.warnings or "passwords of" in plan.notes[0]
    assert "matches" not in "".join(plan.notes)


def test_the_drift_check_names_settings_that_it_does_not_compare() -> None:
    declared = state("owner: a\ntopics: [{name: a}, {name: b}]", delete=True)
    plan = judged(declared, seen(topic("a", configs={"segment.ms": "9"}), topic("b")))
    assert any(warning.startswith("the settings of a are") for warning in plan.warnings)
    assert "matches" not in "".join(plan.notes)


def test_an_undeclared_setting_is_no_match() -> None:
    plan = state("owner: a\ntopics: [{name: a, configs: {}}]").plan(seen(topic("a", configs={"segment.ms": "9"})))
    assert plan.notes == ("the cluster has 1 undeclared item, which only --delete removes",)


@pytest.mark.parametrize("other", ["topics: [{name: a}]", "scope: {topics: ['*']}"])
def test_an_unmanaged_topic_conflicts_with_nothing_and_is_kept(other) -> None:
    text = f"""
        apiVersion: kafka.strimzi.io/v1beta2
        kind: KafkaTopic
        metadata: {{name: a, annotations: {{strimzi.io/managed: "false"}}}}
        ---
        owner: a
        {other}
    """
    assert not state(text, delete=True).plan(seen(topic("a"))).steps
