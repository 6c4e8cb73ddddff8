"""Who may read and write topics: the decision of `acl explain` for each principal that a topic's ACLs name.

The ACLs are read once, for any number of topics. A decision does not depend on the names of the principal and the
topic, only on the hosts, operations and permissions of the ACLs that apply. So it is made once for each such set.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import cache, partial
from typing import Final

from logctl.admin.acls.access_settings import ALLOW_WITHOUT_ACL, AuthorizerSettings, read_settings
from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.explanations import AccessCase, explain
from logctl.admin.acls.rules import ANYONE, ANYWHERE, Filter, Rule
from logctl.admin.topics.client_listing import PrincipalAccess, TopicAccess
from logctl.client.admin.acls import needs_parsing, range_support
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire.addresses import includes

_TOPIC: Final = "topic"
_OTHER_USERS_ACL: Final = Rule("User:other", ANYWHERE, "topic", _TOPIC, "literal", "all", "allow")
"""Closes the topic of a decision, as any ACL does."""

_Terms = frozenset[tuple[str, str, str]]
"""The host, operation and permission of each ACL that applies to a principal."""


class TopicAcls:
    """The ACLs of a cluster's topics. `error`: why they could not be listed."""

    def __init__(self, rules: Iterable[Rule], settings: AuthorizerSettings, error: LogctlError | None = None) -> None:
        self._settings, self._error = settings, error
        self._by_pattern: dict[tuple[str, str], list[Rule]] = {}
        for rule in rules:
            if rule.resource_type == "topic":
                self._by_pattern.setdefault((rule.pattern_type, rule.resource_name), []).append(rule)
        self._hosts = cache(partial(_hosts, settings._replace(super_users=frozenset())))
        self._text = cache(str)

    def access(self, topic: str) -> TopicAccess:
        """Return who may read and write the topic. Nothing is sent."""
        settings = self._settings
        super_users = None if settings.super_users is None else sorted(settings.super_users)
        unknown = TopicAccess(basis="unknown", read=None, write=None, super_users=super_users, doubt=None)
        known: TopicAccess = {**unknown, "doubt": settings.doubt or None}
        everyone = [PrincipalAccess(principal=ANYONE, hosts=[ANYWHERE], except_hosts=[], acls=[])]
        if isinstance(self._error, AccessDenied):
            return {**unknown, "doubt": "listing ACLs needs `describe` on the cluster"}
        if self._error and (settings.doubt or self._error.kafka_name != "SECURITY_DISABLED"):
            return {**unknown, "doubt": settings.doubt or self._error.message}
        if self._error:
            return {**known, "basis": "no-authorizer", "read": everyone, "write": everyone}
        prefixes = (("prefixed", topic[:length]) for length in range(len(topic), 0, -1))
        patterns = ("literal", topic), *prefixes, ("literal", "*")
        if rules := [rule for pattern in patterns for rule in self._by_pattern.get(pattern, ())]:
            return {**known, "basis": "acls", "read": self._who(rules, "read"), "write": self._who(rules, "write")}
        if settings.allow_without_acl is None:
            doubt = f"the topic has no ACL, and {ALLOW_WITHOUT_ACL} is hidden"
            return {**unknown, "basis": "default", "doubt": doubt}
        allowed = everyone if settings.allow_without_acl else []
        return {**known, "basis": "default", "read": allowed, "write": allowed}

    def _who(self, rules: Sequence[Rule], operation: str) -> list[PrincipalAccess]:
        """Return the principals that an ACL for this operation names, apart from super users; `User:*` is last."""
        by_principal: dict[str, list[Rule]] = {}
        for rule in rules:
            if rule.operation in (operation, "all") or (rule.operation, rule.permission) == ("describe", "deny"):
                by_principal.setdefault(rule.principal, []).append(rule)
        entries: list[PrincipalAccess] = []
        names = by_principal.keys() - (self._settings.super_users or ())
        for principal in sorted(names, key=lambda name: (name == ANYONE, name)):
            own = by_principal[principal]
            terms = frozenset(
                (rule.host, rule.operation, rule.permission) for rule in own + by_principal.get(ANYONE, [])
            )
            hosts, exceptions = self._hosts(terms, operation)
            acls = list(map(self._text, own))
            entries.append({"principal": principal, "hosts": hosts, "except_hosts": exceptions, "acls": acls})
        return entries


def _hosts(settings: AuthorizerSettings, terms: _Terms, operation: str) -> tuple[list[str], list[str]]:
    """Return the hosts from which these ACLs allow the operation, and the hosts among those that they deny."""

    def covers(outer: str, inner: str) -> bool:
        return outer in (ANYWHERE, inner) or includes(outer, inner)

    def is_allowed(host: str) -> bool:
        """Decide for the addresses of `host` that no narrower ACL names."""
        rules = [Rule(ANYONE, on, "topic", _TOPIC, "literal", *rest) for on, *rest in terms if covers(on, host)]
        case = AccessCase(ANYONE, "" if host == ANYWHERE else host, operation, "topic", _TOPIC)
        return explain([*rules, _OTHER_USERS_ACL], case, settings).allowed is True

    named = sorted({host for host, _, _ in terms if settings.parses_hosts or not needs_parsing(host)})
    allowed = list(filter(is_allowed, named))
    denied = [host for host in named if host not in allowed and any(covers(wide, host) for wide in allowed)]
    return [ANYWHERE] if ANYWHERE in allowed else allowed, denied


def read_topic_acls(cluster: Cluster, deadline: Deadline) -> TopicAcls:
    """Read the ACLs and the authorizer's settings. A failure makes the access to each topic unknown."""

    def listed() -> list[Rule] | LogctlError:
        try:
            return list_rules(cluster, Filter(), deadline)
        except LogctlError as error:
            return error

    try:
        rules, settings = together(cluster, listed, lambda: read_settings(cluster, deadline))
        if isinstance(rules, LogctlError):
            # Without an authorizer, only a hosted cluster's own access control can refuse a client.
            description = description_of(cluster, deadline)
            obstacle = description.fact(Trait.ACLS_ALONE).obstacle or description.fact(Trait.ACLS).obstacle
            return TopicAcls((), settings._replace(doubt=obstacle), rules)
        if any(needs_parsing(rule.host) for rule in rules):
            settings = settings._replace(parses_hosts=range_support(cluster, deadline).matched)
    except LogctlError as error:
        return TopicAcls((), AuthorizerSettings(None, None), error)
    return TopicAcls(rules, settings)
