"""The ACLs and quotas of Strimzi's KafkaUser."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
import yaml
from unit.admin.state.test_state_plans import seen

from logctl.admin.acls.rules import Rule
from logctl.admin.quotas.quotas import Subject
from logctl.admin.state.files import load_state
from logctl.admin.state.lint import lint_state
from logctl.admin.state.plan import ApplyState
from logctl.common.errors import UsageError

USER = """\
apiVersion: kafka.strimzi.io/v1
kind: KafkaUser
metadata: {name: app}
spec:
  authentication: {type: scram-sha-512}
  authorization:
    type: simple
    acls:
      - {resource: {type: topic, name: orders}, operations: [Read, DescribeConfigs]}
      - {resource: {type: topic, name: orders}, operation: Read}
      - {resource: {type: group, name: app-, patternType: prefix}, operations: [All], type: deny, host: 10.0.0.1}
      - {resource: {type: transactionalId, name: '*'}, operations: [Write]}
      - {resource: {type: cluster, name: main, patternType: prefix}, operations: [IdempotentWrite]}
  quotas: {producerByteRate: 1.048576e+06, consumerByteRate: 2, requestPercentage: 55, controllerMutationRate: 0.5}
"""
BARE = USER.partition("spec:")[0]
PAUSED = USER.replace("{name: app}", "{name: app, annotations: {strimzi.io/pause-reconciliation: 'True'}}")
SCOPE = "owner: strimzi\nscope: {acls: ['*'], quotas: ['*'], users: ['*']}\n"
CLUSTER = seen(
    rules=(Rule("User:CN=app", "*", "topic", "old", "literal", "read", "allow"),),
    limits={Subject((("user", "app"),)): {"producer_byte_rate": 1.0}},
    logins={"app": ["SCRAM-SHA-512"]},
)


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def load(*texts, strimzi_users=True):
    Path("u.yaml").write_text("---\n".join(texts))
    return load_state(["."], deletes=True, strimzi_users=strimzi_users)


def deleting(*texts):
    return ApplyState(load(*texts)).plan(CLUSTER)


@pytest.mark.parametrize(
    ("login", "name"),
    [("{type: tls}", "CN=app"), ("{type: tls-external}", "CN=app"), ("{type: scram-sha-512}", "app"), ("", "app")],
)
def test_names_and_defaults_are_those_of_the_user_operator(login, name):
    *rules, quota = (item.wanted for item in load(USER.replace("{type: scram-sha-512}", login)).items)
    assert {rule.principal for rule in rules} == {f"User:{name}"}
    assert [rule[1:] for rule in rules] == [
        ("*", "topic", "orders", "literal", "read", "allow"),
        ("*", "topic", "orders", "literal", "describe-configs", "allow"),
        ("10.0.0.1", "group", "app-", "prefixed", "all", "deny"),
        ("*", "transactional-id", "*", "literal", "write", "allow"),
        ("*", "cluster", "kafka-cluster", "literal", "idempotent-write", "allow"),
    ]
    assert quota.subject.parts == (("user", name),)
    rates = {"producer_byte_rate": 1 << 20, "consumer_byte_rate": 2}
    assert quota.limits == {**rates, "request_percentage": 55, "controller_mutation_rate": 0.5}


@pytest.mark.parametrize("kind", ["List", "KafkaUserList"])
def test_lists_and_older_versions_are_read(kind):
    users = [yaml.safe_load(USER.replace("/v1", "/v1beta2"))]
    assert len(load(json.dumps({"apiVersion": "v1", "kind": kind, "items": users})).items) == 6


@pytest.mark.parametrize(
    ("old", "new", "line", "kind"),
    [
        ("KafkaUser", "Kafkauser", 2, "error"),
        ("name: app}", "name: '*'}", 3, "error"),
        ("scram-sha-512", "scram-sha-256", 5, "error"),
        ("simple", "opa", 7, "error"),
        (", name: orders", "", 9, "error"),
        ("operation: Read", "operation: Read, operations: [Read]", 10, "error"),
        (", operation: Read", "", 10, "error"),
        ("prefix", "prefixed", 11, "error"),
        ("deny", "null", 11, "error"),
        ("[All]", "[Write]", 11, "warning"),
        ("55", "0", 14, "error"),
        ("0.5}\n", "0.5}\n---\n" + BARE, 16, "error"),
    ],
)
def test_a_finding_has_its_file_and_line(old, new, line, kind):
    Path("u.yaml").write_text(USER.replace(old, new, 1))
    [finding] = lint_state(["u.yaml"], None, {}, strimzi_users=True)
    assert (finding["file"], finding["line"], finding["kind"]) == ("u.yaml", line, kind)


def test_a_plan_that_skipped_users_names_the_option():
    plan = ApplyState(load(USER, "owner: shop", strimzi_users=False)).plan(CLUSTER)
    assert not plan.steps
    assert "--strimzi-users" in plan.notes[0]
    assert "already matches" not in plan.notes[0]
    assert "skipped" in deleting(PAUSED).notes[0]


def test_delete_needs_a_scope_and_leaves_the_password():
    assert {step.action for step in deleting(BARE, SCOPE).steps} == {"acl.revoke", "quota.change"}
    plan = deleting(BARE)
    assert not plan.steps
    assert sum("KafkaUser app does not declare" in warning for warning in plan.warnings) == 2


def test_delete_leaves_paused_users_and_those_in_subfolders():
    assert not deleting(PAUSED, SCOPE).steps
    Path("team").mkdir()
    Path("team/app.json").write_text(json.dumps(yaml.safe_load(USER)))
    assert not deleting(SCOPE).steps
    Path("team/broken.yaml").write_text(USER + "[")
    with pytest.raises(UsageError, match=r"broken\.yaml"):
        deleting(SCOPE)


@pytest.mark.parametrize(("name", "is_deleted"), [("app", False), ("other", True)])
@pytest.mark.parametrize("kind", ["acls", "quotas", "users"])
def test_delete_without_the_option_spares_the_users_of_the_unread_documents(kind, name, is_deleted):
    scope = f"owner: strimzi\nscope: {{{kind}: ['*']}}\n{kind}: []"
    assert (
        bool(ApplyState(load(BARE.replace("app", name), scope, strimzi_users=False)).plan(CLUSTER).steps) is is_deleted
    )


def test_the_quota_scope_of_tls_users():
    declared = load("""{owner: strimzi, scope: {quotas: ['user="CN=shop-*"']}}""")
    assert declared.claimants("quotas", str(Subject((("user", "CN=shop-a"),))))
