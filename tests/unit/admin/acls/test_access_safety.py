"""The risk and the reach of ACLs, and the identity of a quota's address."""

import pytest
from support.fakes.assessed import assessed

from logctl.admin.acls.acls import granting, revoking
from logctl.admin.acls.rules import PrincipalsAndHosts, Rule, streams_rules
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.quotas.quotas import EVERY, ChangeQuota, ImportQuotas, Quota, Subject


@pytest.mark.parametrize(
    ("permissions", "risk"), [(["allow"], Risk.SAFE), (["deny"], Risk.DISRUPTIVE), (["allow", "deny"], Risk.DISRUPTIVE)]
)
def test_adding_any_deny_or_removing_any_acl_is_disruptive(permissions, risk):
    rules = [Rule("User:ann", "*", "topic", "orders", "literal", "read", permission) for permission in permissions]
    grant, revoke = assessed(Plan("", steps=(granting(rules), *revoking(rules).steps))).steps
    assert grant.risk is revoke.undo.risk is risk
    assert revoke.risk is grant.undo.risk is Risk.DISRUPTIVE


@pytest.mark.parametrize("exactly_once", [False, True])
def test_a_streams_application_gets_no_right_on_an_application_with_a_longer_name(exactly_once):
    rules = streams_rules(PrincipalsAndHosts(("User:ann",)), "totals", exactly_once)
    assert {(rule.resource_type, rule.resource_name, rule.pattern_type) for rule in rules} == {
        ("group", "totals", "literal"),
        ("topic", "totals-", "prefixed"),
        *[("transactional-id", "totals-", "prefixed")] * exactly_once,
    }


@pytest.mark.parametrize("operation", [ChangeQuota, lambda *quota: ImportQuotas((Quota(*quota),))])
def test_another_spelling_of_an_address_changes_the_stored_quota(operation):
    stored = {"entity": Subject((("ip", "0:0:0:0:0:0:0:1"),)).entity(), "limits": {"connection_creation_rate": 5}}
    snapshot = Snapshot(states={EVERY: {"subjects": [stored]}})
    [step] = operation(Subject((("ip", "::1"),)), {"connection_creation_rate": 9}).plan(snapshot).steps
    assert (step.arguments["entity"], step.undo.arguments) == (stored["entity"], stored)
