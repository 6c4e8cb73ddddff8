"""The principal of the SQL service, and what other principals can reach through the service. Pure."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from logctl.admin.acls.acls import GrantCheck
from logctl.admin.acls.rules import Filter, Rule
from logctl.admin.listings.wording import join_names
from logctl.common.advice import Command
from logctl.services.sql.model.status import CHANGELOG_PREFIX

SERVICE_USER: Final = "logctl-sql"
"""`logctl up --secure` creates this user. On any cluster that knows it, plans maintain its rights."""
SERVICE_PRINCIPAL: Final = f"User:{SERVICE_USER}"
_OWN_TOPICS: Final = ("topic _logctl_sql_", "topic __mirror.", f"topic {CHANGELOG_PREFIX}")
_WRITES_DEFINITIONS: Final = Filter(
    resources=(("topic", "_logctl_sql_definitions"),),
    pattern_type="match",
    operations=("write", "all"),
    permission="allow",
)


def definition_writers(rules: Iterable[Rule]) -> list[str]:
    """The principals that these ACLs allow to write the definitions of queries, also by a prefix or '*'."""
    return sorted({rule.principal for rule in rules if _WRITES_DEFINITIONS.matches(rule)} - {SERVICE_PRINCIPAL})


def open_definitions_warnings(rules: Iterable[Rule], allow_without_acl: bool | None) -> list[str]:
    """A warning if everyone may write definitions because their topic has none of these ACLs."""
    on_definitions = Filter(resources=_WRITES_DEFINITIONS.resources, pattern_type="match")
    if allow_without_acl is False or any(map(on_definitions.matches, rules)):
        return []
    operations = [word for name in ("read", "describe-configs", "create") for word in ("--operation", name)]
    grant = Command(t"acl grant --principal {SERVICE_PRINCIPAL} {operations} --topic _logctl_sql_definitions")
    return [
        f"topic _logctl_sql_definitions has no ACL: {open_condition(allow_without_acl)}, everyone can define queries, "
        f"and so use every right of the SQL service; to close the topic, run {grant}"
    ]


def open_condition(allow_without_acl: bool | None) -> str:
    """The clause for a setting that is true, or that the brokers do not show."""
    return f"{'because' if allow_without_acl else 'if'} allow.everyone.if.no.acl.found=true"


def reach_warnings(granted: Iterable[Rule], present: Collection[Rule]) -> list[str]:
    """A warning if the granted ACLs let a principal write definitions, with the topics that this opens."""
    if not (writers := definition_writers(granted)):
        return []
    reach = []
    for operation in ("read", "write"):
        rights = Filter((SERVICE_PRINCIPAL,), (), (("topic", None),), "any", (operation, "all"), "allow")
        topics = [rule.resource for rule in present if rights.matches(rule)]
        if topics := [topic for topic in topics if not topic.startswith(_OWN_TOPICS)]:
            reach.append(f"{operation} {join_names(topics, 10)}")
    return [
        f"with Write on topic _logctl_sql_definitions, {join_names(writers)} can end any continuous query, and "
        f"can have a SQL service read and write every topic that the service's login may read and write"
        + (f"; {SERVICE_PRINCIPAL} may now {', and '.join(reach)}" if reach else "")
    ]


def changelog_warnings(rules: Iterable[Rule]) -> list[str]:
    """A warning if these ACLs open changelogs to a principal other than the service's. An ACL for all topics opens the
    inputs too, and gets no warning."""

    def opens_changelogs(rule: Rule) -> bool:
        name = rule.resource_name
        is_wider = rule.pattern_type == "prefixed" and CHANGELOG_PREFIX.startswith(name)
        is_access = (rule.resource_type, rule.permission) == ("topic", "allow") and rule.operation in ("read", "all")
        return is_access and (is_wider or name.startswith(CHANGELOG_PREFIX))

    if not (readers := sorted({rule.principal for rule in rules if opens_changelogs(rule)} - {SERVICE_PRINCIPAL})):
        return []
    return [
        f"{join_names(readers)} can read topics {CHANGELOG_PREFIX}*, where continuous queries keep data of their "
        f"inputs; only the login of the SQL service needs that right"
    ]


def grant_warnings(granted: Collection[Rule], present: Collection[Rule]) -> list[str]:
    """Return the warnings of a plan that adds ACLs."""
    warnings = [*reach_warnings(granted, sorted(present)), *changelog_warnings(granted)]
    if any((rule.principal, rule.resource_type) == (SERVICE_PRINCIPAL, "topic") for rule in granted):
        warnings += open_definitions_warnings([*present, *granted], None)
    return warnings


GRANT_CHECK: Final = GrantCheck(grant_warnings)
