"""ACLs as data: the parts of a rule, what a filter matches, and the plans to grant and revoke."""

from __future__ import annotations

import json
from typing import Any

import pytest
from support.fakes.assessed import judged, warnings_of
from support.fakes.scripted import ScriptedCluster
from support.sessions import session_of

from logctl.admin.acls.acls import EVERY, Grant, Revoke, RevokeRules, list_rules, revoke
from logctl.admin.acls.rules import (
    Filter,
    PrincipalsAndHosts,
    Rule,
    consumer_rules,
    pattern_meant,
    producer_rules,
    rules_for,
    word_from,
)
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed, UsageError
from logctl.wire import errors
from logctl.wire.messages.delete_acls import DeleteAclsFilterResult, DeleteAclsMatchingAcl, DeleteAclsResponse
from logctl.wire.messages.describe_acls import DescribeAclsResponse

ALICE = PrincipalsAndHosts(allowed=("User:alice",))


def rule(
    principal: str = "User:alice",
    name: str = "orders",
    operation: str = "read",
    *,
    kind: str = "topic",
    pattern: str = "literal",
    permission: str = "allow",
    host: str = "*",
) -> Rule:
    return Rule(principal, host, kind, name, pattern, operation, permission)


def seen(*rules: Rule) -> Snapshot:
    return Snapshot("cluster", states={EVERY: {"rules": [one._asdict() for one in rules]}})


# -- rules -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("one", "text"),
    [
        (rule(), "allow User:alice read on topic orders"),
        (rule(pattern="prefixed", host="10.0.0.1"), "allow User:alice read on topic prefix orders from 10.0.0.1"),
        (rule("User:CN=a b", "*"), 'allow "User:CN=a b" read on topic *'),
        (rule(name="x from y", permission="deny"), 'deny User:alice read on topic "x from y"'),
        (rule(name="\x1b[2J"), 'allow User:alice read on topic "\\u001b[2J"'),
    ],
)
def test_a_rule_has_one_text(one: Rule, text: str) -> None:
    assert str(one) == text


def test_different_rules_have_different_texts() -> None:
    words = ("prefix", "from", "a", "a b", "*", "")
    rules = {
        rule(name=name, host=host, pattern=pattern)
        for name in words
        for host in words
        for pattern in ("literal", "prefixed")
    }
    assert len({str(one) for one in rules}) == len(rules)


@pytest.mark.parametrize(
    ("what", "given", "word"),
    [
        ("operation", "DescribeConfigs", "describe-configs"),
        ("operation", "DESCRIBE_CONFIGS", "describe-configs"),
        ("operation", "TwoPhaseCommit", "two-phase-commit"),
        ("resource type", "TransactionalId", "transactional-id"),
        ("resource type", "user-principal", "user"),
        ("pattern type", "PREFIXED", "prefixed"),
    ],
)
def test_apaches_spellings_are_understood(what: str, given: str, word: str) -> None:
    assert word_from(what, given) == word
    with pytest.raises(UsageError, match=f"not a valid ACL {what}"):
        word_from(what, given + "x")


@pytest.mark.parametrize(
    ("one", "sentence"),
    [
        (rule("alice"), "'alice' is not a valid principal"),
        (rule("User:"), "is not a valid principal"),
        (rule(name=""), "needs a topic name"),
        (rule(operation="cluster-action"), "'cluster-action' does not apply to the resource type 'topic'"),
        (rule(operation="write", kind="group"), "'write' does not apply to the resource type 'group'"),
        (rule(pattern="match"), "'literal' or 'prefixed'"),
        (rule(permission="any"), "must be allow or deny"),
        (rule(kind="cluster", name="mine", operation="alter"), "must have the resource name kafka-cluster"),
        (rule(kind="any"), "not a valid ACL resource type"),
    ],
)
def test_a_meaningless_rule_is_refused_before_any_request(one: Rule, sentence: str) -> None:
    with pytest.raises(UsageError, match=sentence):
        Grant((one,)).check()


def test_everything_may_be_done_to_everything_by_all() -> None:
    for kind in ("topic", "group", "transactional-id", "delegation-token", "user"):
        rule(kind=kind, operation="all").check()


# -- filters -----------------------------------------------------------------------------------------------------------

RULES = {
    "literal": rule(),
    "other": rule("User:bob", "payments"),
    "prefix": rule(name="ord", pattern="prefixed"),
    "every": rule(name="*"),
    "group": rule(kind="group"),
    "denied": rule("User:bob", permission="deny", operation="all"),
}


@pytest.mark.parametrize(
    ("wanted", "matched"),
    [
        (Filter(), "literal other prefix every group denied"),
        (Filter(("User:bob",)), "other denied"),
        (Filter(resources=(("topic", "orders"),)), "literal denied"),
        (Filter(resources=(("topic", "orders"),), pattern_type="literal"), "literal denied"),
        (Filter(resources=(("topic", "orders"),), pattern_type="match"), "literal prefix every denied"),
        (Filter(resources=(("topic", "ord"),), pattern_type="prefixed"), "prefix"),
        (Filter(resources=(("topic", "or"),), pattern_type="match"), "every"),
        (Filter(resources=(("group", None),)), "group"),
        (Filter(permission="deny"), "denied"),
        (Filter(operations=("all",)), "denied"),
        (Filter(hosts=("10.0.0.1",)), ""),
    ],
)
def test_a_filter_matches(wanted: Filter, matched: str) -> None:
    assert [name for name, one in RULES.items() if wanted.matches(one)] == matched.split()


# -- presets -----------------------------------------------------------------------------------------------------------


def test_a_producer_needs() -> None:
    rules = producer_rules(ALICE, ["orders"], ["tx"], True, "prefixed")
    assert [(one.operation, one.resource_type, one.resource_name, one.pattern_type) for one in rules] == [
        ("write", "topic", "orders", "prefixed"),
        ("describe", "topic", "orders", "prefixed"),
        ("create", "topic", "orders", "prefixed"),
        ("write", "transactional-id", "tx", "prefixed"),
        ("describe", "transactional-id", "tx", "prefixed"),
        ("idempotent-write", "cluster", "kafka-cluster", "literal"),
    ]
    Grant(tuple(rules)).check()


def test_a_consumer_needs() -> None:
    rules = consumer_rules(ALICE, ["orders"], ["billing"])
    assert [(one.operation, one.resource_type) for one in rules] == [
        ("read", "topic"),
        ("describe", "topic"),
        ("read", "group"),
    ]


def test_a_wildcard_in_a_name_is_no_pattern_unless_the_name_is_meant_literally() -> None:
    assert pattern_meant([("topic", "*"), ("group", "ord")], None) == "literal"
    assert pattern_meant([("group", "ord*")], "literal") == "literal"
    for kind, given in (("topic", None), ("topic", "literal"), ("group", None), ("group", "prefixed")):
        with pytest.raises(UsageError, match=f"as the literal name of one {kind}") as refused:
            pattern_meant([(kind, "ord*")], given)
        hint = f"to match every {kind} whose name starts with ord, use the name ord with --pattern prefixed"
    assert refused.value.hint == hint


def test_hosts_go_with_the_principals_of_their_kind() -> None:
    principals = PrincipalsAndHosts(("User:a",), ("User:b",), ("10.0.0.1",), ())
    rules = rules_for(principals, [("topic", "t")], ["all"])
    assert [(one.permission, one.principal, one.host, one.operation) for one in rules] == [
        ("allow", "User:a", "10.0.0.1", "all"),
        ("deny", "User:b", "*", "all"),
    ]
    assert rules_for(PrincipalsAndHosts(denied_hosts=("10.0.0.9",)), [("topic", "t")], ["all"]) == []
    assert rules_for(principals, [("topic", "t")], []) == []


# -- plans -------------------------------------------------------------------------------------------------------------


def names(plan: Plan) -> list[str]:
    return [change.resource.name for change in plan.changes]


def test_only_what_is_missing_is_granted_and_can_be_taken_back() -> None:
    there, missing = rule(), rule(operation="write")
    plan = judged(Grant((there, missing)), seen(there))
    assert names(plan) == [str(missing)]
    assert plan.notes == (f"the ACL '{there}' already exists",)
    [step] = plan.steps
    assert (step.action, step.risk, step.sentence) == ("acl.grant", Risk.SAFE, f"add the ACL: {missing}")
    assert step.undo is not None
    assert (step.undo.action, step.undo.arguments) == ("acl.revoke", {"rules": [missing._asdict()]})
    assert plan.wants.resources == (Resource("acl", str(missing)),)
    json.dumps(plan.document())


def test_what_is_there_already_is_nothing_to_do() -> None:
    plan = Grant((rule(),)).plan(seen(rule()))
    assert (plan.steps, plan.changes) == ((), ())
    assert plan.notes


def test_a_deny_rule_is_disruptive() -> None:
    plan = judged(Grant((rule(permission="deny"),)), seen())
    assert (plan.risk, warnings_of(plan)) == (Risk.DISRUPTIVE, ())


def test_a_revocation_names_what_was_seen_and_nothing_else() -> None:
    plan = judged(Revoke(Filter(("User:bob",))), seen(*RULES.values()))
    assert names(plan) == [str(RULES["other"]), str(RULES["denied"])]
    [step] = plan.steps
    assert step.arguments == {"rules": [RULES["other"]._asdict(), RULES["denied"]._asdict()]}
    assert (step.risk, step.undo and step.undo.action) == (Risk.DISRUPTIVE, "acl.grant")
    assert [change.after for change in plan.changes] == [None, None]


def test_revoking_what_is_not_there_is_nothing_to_do() -> None:
    assert Revoke(Filter(("User:zoe",))).plan(seen(rule())).notes == ("no ACL matches",)
    plan = RevokeRules((rule("User:zoe"), rule())).plan(seen(rule()))
    assert names(plan) == [str(rule())]
    assert plan.notes == (f"the ACL '{rule('User:zoe')}' does not exist",)


@pytest.mark.parametrize("wanted", [Filter(("User:alcie",)), Filter(resources=(("topic", "ordres"),))])
def test_a_misspelt_name_to_revoke_is_reported(wanted: Filter) -> None:
    there = rule()
    meant = there.principal if wanted.principals else there.resource_name
    assert Revoke(wanted).plan(seen(there)).notes == (f"no ACL matches (did you mean {meant}?)",)


def test_a_revocation_of_everything_is_refused() -> None:
    with pytest.raises(UsageError, match="all principals on all resources"):
        Revoke(Filter(operations=("read",))).check()


# -- faults ------------------------------------------------------------------------------------------------------------


def ask(scripted: ScriptedCluster, act: Any) -> Any:
    with Client(parse_addresses(scripted.bootstrap)) as client:
        return act(Cluster(client), Deadline(10.0))


def test_a_cluster_without_an_authorizer_is_reported_with_a_hint() -> None:
    with ScriptedCluster(1) as scripted:
        disabled = DescribeAclsResponse(error_code=errors.SECURITY_DISABLED, error_message="No Authorizer")
        scripted.answer("DescribeAcls", lambda request, version: disabled)
        with pytest.raises(OperationFailed, match="SECURITY_DISABLED") as refused:
            ask(scripted, lambda cluster, deadline: list_rules(cluster, Filter(), deadline))
        assert "authorizer.class.name" in refused.value.hint
        assert "`logctl up --secure" in refused.value.hint
        assert "`logctl playbook run secure-running-cluster" in refused.value.hint


def test_a_cluster_that_keeps_no_acls_is_named_as_such() -> None:
    with ScriptedCluster(1) as scripted, pytest.raises(OperationFailed, match="does not offer DescribeAcls"):
        ask(scripted, lambda cluster, deadline: list_rules(cluster, Filter(), deadline))


def test_each_rule_has_an_outcome_of_its_own() -> None:
    gone, kept, removed = rule(operation="write"), rule(), rule(operation="alter")
    failed = DeleteAclsMatchingAcl(
        error_code=errors.CLUSTER_AUTHORIZATION_FAILED, resource_type=2, resource_name="orders", principal="User:alice"
    )
    answer = DeleteAclsResponse(
        filter_results=[
            DeleteAclsFilterResult(),
            DeleteAclsFilterResult(matching_acls=[failed]),
            DeleteAclsFilterResult(error_code=errors.INVALID_REQUEST),
        ]
    )
    with ScriptedCluster(1) as scripted:
        scripted.answer("DeleteAcls", lambda request, version: answer)
        arguments = {"rules": [one._asdict() for one in (gone, kept, removed)]}
        outcomes = ask(scripted, lambda cluster, deadline: revoke(session_of(cluster, deadline), arguments, False))
    errors_by_rule = {resource.name: error.kafka_name if error else None for resource, error in outcomes.items()}
    assert errors_by_rule == {
        str(gone): None,
        str(kept): "CLUSTER_AUTHORIZATION_FAILED",
        str(removed): "INVALID_REQUEST",
    }


def test_a_star_in_a_revocation_leads_to_the_prefix_that_stays() -> None:
    prefix = rule()._replace(resource_name="pay", pattern_type="prefixed")
    with pytest.raises(UsageError, match="the access to that prefix would stay"):
        Revoke(Filter(resources=(("topic", "pay*"),))).plan(seen(prefix))
    with pytest.raises(UsageError, match="the ACLs on payments would stay"):
        Revoke(Filter(resources=(("topic", "pay*"),))).plan(seen(rule()._replace(resource_name="payments")))
    assert str(prefix) in Revoke(Filter(resources=(("topic", "*"),))).plan(seen(prefix)).notes[0]


def test_everyone_is_not_suggested_for_a_user_without_acls() -> None:
    assert Revoke(Filter(("User:bob",))).plan(seen(rule("User:*"))).notes == ("no ACL matches",)
