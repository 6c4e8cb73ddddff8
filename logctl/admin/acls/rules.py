"""Access rules as words: their parts, which operations make sense on which resource, and what a filter matches.

A rule (Kafka's "ACL binding") allows or denies one principal one operation on one resource pattern. Words here are
lower case with dashes ('describe-configs', 'transactional-id'); Apache's spellings are understood on the way in, and
the numbers of the wire stay inside `code_of` and `word_of`. Everything here is pure.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Final, NamedTuple

from logctl.client.names import refuse_partitions
from logctl.common.errors import UsageError
from logctl.security.acl import CLUSTER_NAME as CLUSTER_NAME
from logctl.security.acl import AclOperation as _Operation
from logctl.security.acl import AclResource as _Resource
from logctl.wire.access_control import AccessControlEntry
from logctl.wire.addresses import java_spelling, network_of

ANYONE: Final = "User:*"
ANYWHERE: Final = "*"

_CODES: Final = {
    "resource type": {member.name.lower().replace("_", "-"): int(member) for member in _Resource},
    "operation": {member.name.lower().replace("_", "-"): int(member) for member in _Operation},
    "pattern type": {"any": 1, "match": 2, "literal": 3, "prefixed": 4},
    "permission": {"any": 1, "deny": 2, "allow": 3},
}
_OF_RULES: Final = ("literal", "prefixed")
_WORDS: Final = {what: {code: word for word, code in codes.items()} for what, codes in _CODES.items()}
_SAME: Final = {"userprincipal": "user", "transactionalid": "transactional-id", "delegationtoken": "delegation-token"}

OPERATIONS: Final = {
    "topic": ("read", "write", "create", "describe", "delete", "alter", "describe-configs", "alter-configs"),
    "group": ("read", "describe", "delete", "describe-configs", "alter-configs"),
    "cluster": (
        *("create", "alter", "describe", "cluster-action", "idempotent-write", "describe-configs", "alter-configs"),
    ),
    "transactional-id": ("describe", "write", "two-phase-commit"),
    "delegation-token": ("describe",),
    "user": ("create-tokens", "describe-tokens"),
}
"""What can be done to each type of resource, besides 'all'."""
NEEDS_DESCRIBE: Final = {"topic": ("read", "write"), "group": ("read",), "transactional-id": ("write",)}
"""The operations before which a client looks up the topic's leaders or the coordinator. The lookup needs `describe`."""


def code_of(what: str, word: str) -> int:
    """Return the wire's number: ('operation', 'read') -> 3."""
    known = _CODES[what].get(word)
    return int(word.removeprefix("code-")) if known is None else known


def word_of(what: str, code: int) -> str:
    """Return the name of a protocol code of the ACL field `what`, or 'code-99' for an unknown code."""
    return _WORDS[what].get(code, f"code-{code}")


@lru_cache
def word_from(what: str, text: str) -> str:
    """Normalise a word: 'DESCRIBE_CONFIGS' and 'DescribeConfigs' both give 'describe-configs'. Raises UsageError for no
    such word."""
    plain = "".join(character for character in text.lower() if character not in "-_ ")
    if what == "resource type" and plain in _SAME:
        return _SAME[plain]
    for word in _CODES[what]:
        if word.replace("-", "") == plain:
            return word
    words = (f"{word} (only to select ACLs)" if word in ("any", "match") else word for word in _CODES[what])
    raise UsageError(f"{text!r} is not a valid ACL {what}", f"valid values: {', '.join(words)}")


class Rule(NamedTuple):
    """One access rule. `principal`: 'User:alice'; `host`: an address, a range or '*'; `pattern_type`: literal or
    prefixed."""

    principal: str
    host: str
    resource_type: str
    resource_name: str
    pattern_type: str
    operation: str
    permission: str

    def __str__(self) -> str:
        """Format the rule as a unique text: 'allow User:alice read on topic orders'."""
        prefix = "prefix " if self.pattern_type == "prefixed" else ""
        what = f"{self.operation} on {self.resource_type} {prefix}{_word(self.resource_name)}"
        came = "" if self.host == ANYWHERE else f" from {_word(self.host)}"
        return f"{self.permission} {_word(self.principal)} {what}{came}"

    @property
    def resource(self) -> str:
        """Name the resource for a sentence: 'topic orders' or 'every topic beginning with orders-'."""
        if self.pattern_type == "prefixed":
            return f"every {self.resource_type} beginning with {self.resource_name}"
        if self.resource_type == "cluster":
            return "the cluster"
        if self.resource_name == "*":
            return f"every {self.resource_type}"
        return f"{self.resource_type} {self.resource_name}"

    def check(self) -> None:
        """Raise UsageError for a rule that would never have an effect, or that Kafka refuses."""
        check_principal(self.principal)
        if self.resource_type not in OPERATIONS:
            raise UsageError(
                f"{self.resource_type!r} is not a valid ACL resource type",
                f"valid ACL resource types: {', '.join(OPERATIONS)}",
            )
        if not self.resource_name:
            raise UsageError(f"an ACL needs a {self.resource_type} name, or '*' for any name")
        if self.pattern_type not in _OF_RULES:
            raise UsageError(f"an ACL's pattern type must be 'literal' or 'prefixed', not {self.pattern_type!r}")
        if self.permission not in ("allow", "deny"):
            raise UsageError(f"an ACL's permission must be allow or deny, not {self.permission!r}")
        if self.resource_type == "cluster" and (self.resource_name, self.pattern_type) != (CLUSTER_NAME, "literal"):
            raise UsageError(f"a cluster ACL must have the resource name {CLUSTER_NAME} and the pattern type literal")
        possible = OPERATIONS[self.resource_type]
        if self.operation != "all" and self.operation not in possible:
            raise UsageError(
                f"the ACL operation '{self.operation}' does not apply to the resource type '{self.resource_type}'",
                f"use one of these ACL operations: all, {', '.join(possible)}",
            )


def check_principal(principal: str) -> None:
    """Raise UsageError for a principal without its type."""
    kind, colon, name = principal.partition(":")
    if not colon or not kind or not name:
        if colon and kind:
            hint = f"add the name: {kind}:NAME"
        else:
            hint = f"include the principal type: User:{kind or name or 'NAME'}"
        raise UsageError(f"{principal!r} is not a valid principal", hint)


def pattern_meant(names: Iterable[tuple[str, str]], given: str | None) -> str:
    """Return the pattern type of rules on these resources (type and name): `given`, or literal.

    Kafka has no wildcards but '*' alone: 'ord*' is the name of a resource, and matches no other. Raises UsageError for
    it, unless literal was given for a resource that can have such a name.
    """
    pattern = "literal" if given is None else word_from("pattern type", given)
    if pattern not in _OF_RULES:
        raise UsageError(f"an ACL's pattern type must be 'literal' or 'prefixed', not {pattern!r}")
    literally = pattern == "literal" and given is not None
    for kind, name in names:
        refuse_partitions([name] if kind == "topic" else [])
        if name.strip() == ANYWHERE or "*" not in name or (literally and kind != "topic"):
            continue
        stem = name.rstrip("*")
        hint = "give the ACL an exact resource name, '*' for any name, or a name prefix with --pattern prefixed"
        if stem and "*" not in stem:
            hint = f"to match every {kind} whose name starts with {stem}, use the name {stem} with --pattern prefixed"
        raise UsageError(f"an ACL treats {name} as the literal name of one {kind}, not as a pattern", hint)
    return pattern


def check_literal(principals: Iterable[str], hosts: Iterable[str]) -> None:
    """Raise UsageError for principals that are written as patterns, and for hosts that no client can match."""
    for principal in principals:
        check_principal(principal)
        if principal.endswith("*") and principal.partition(":")[2] != ANYWHERE:
            raise UsageError(
                f"an ACL treats {principal} as the literal name of one user, not as a pattern",
                f"to match every user, write {ANYONE}",
            )
    for host in hosts:
        if host != ANYWHERE and network_of(host) is None:
            raise UsageError(
                f"the ACL's host {host} is not an IP address or CIDR range",
                "ACLs never match host names: write 10.0.0.7 or 10.0.0.0/8, or omit the host to match any host",
            )


def _word(text: str) -> str:
    """Return the text, in quotes where it could be taken for more than one word."""
    return text if text and text.isascii() and text.isprintable() and not set(text) & set(' "') else json.dumps(text)


def rule_from(fields: Mapping[str, Any]) -> Rule:
    """Return the rule that `Rule._asdict()` made a document of."""
    return Rule(*(str(fields[name]) for name in Rule._fields))


def rule_of_text(text: str) -> Rule | None:
    """Return the rule that `str` has formatted as this text; None for any other text."""
    word = r'("(?:[^"\\]|\\.)*"|[^ "]+)'
    found = re.fullmatch(rf"(allow|deny) {word} (\S+) on (\S+) (prefix )?{word}(?: from {word})?", text)
    if found is None:
        return None
    permission, principal, operation, kind, prefix, name, host = found.groups()
    try:
        principal, name, host = (json.loads(w) if w[0] == '"' else w for w in (principal, name, host or ANYWHERE))
    except ValueError:
        return None
    return Rule(principal, host, kind, name, "prefixed" if prefix else "literal", operation, permission)


class Filter(NamedTuple):
    """Which rules are meant; what is empty restricts nothing. `resources`: pairs of type and name (None: any name).
    `pattern_type` any, literal, prefixed, or match: also the patterns that the name falls under."""

    principals: tuple[str, ...] = ()
    hosts: tuple[str, ...] = ()
    resources: tuple[tuple[str, str | None], ...] = ()
    pattern_type: str = "any"
    operations: tuple[str, ...] = ()
    permission: str = "any"

    @property
    def is_open(self) -> bool:
        """Return whether the filter names neither a principal nor a resource."""
        return not self.principals and not self.resources

    def matches(self, rule: Rule) -> bool:
        return (
            (not self.principals or rule.principal in self.principals)
            and (not self.hosts or java_spelling(rule.host) in map(java_spelling, self.hosts))
            and (not self.operations or rule.operation in self.operations)
            and self.permission in ("any", rule.permission)
            and self._on(rule)
        )

    def _on(self, rule: Rule) -> bool:
        if self.pattern_type not in ("any", "match", rule.pattern_type):
            return False
        return not self.resources or any(
            kind in ("any", rule.resource_type) and (name is None or self._named(name, rule))
            for kind, name in self.resources
        )

    def _named(self, name: str, rule: Rule) -> bool:
        if self.pattern_type != "match" or name == rule.resource_name:
            return name == rule.resource_name
        if rule.pattern_type == "prefixed":
            return name.startswith(rule.resource_name)
        return rule.resource_name == "*"


# -- rules that belong together ----------------------------------------------------------------------------------------


class PrincipalsAndHosts(NamedTuple):
    """The principals and hosts of rules: each principal from each host."""

    allowed: tuple[str, ...] = ()
    denied: tuple[str, ...] = ()
    allowed_hosts: tuple[str, ...] = ()
    denied_hosts: tuple[str, ...] = ()

    def each(self) -> Iterable[tuple[str, str, str]]:
        """Yield each combination of (permission, principal, host)."""
        for permission, principals, hosts in (
            ("allow", self.allowed, self.allowed_hosts),
            ("deny", self.denied, self.denied_hosts),
        ):
            for principal in principals:
                for host in hosts or (ANYWHERE,):
                    yield permission, principal, host


def rules_for(
    who: PrincipalsAndHosts,
    resources: Iterable[tuple[str, str]],
    operations: Iterable[str],
    pattern_type: str = "literal",
) -> list[Rule]:
    """Return a rule for each combination of principal, host, resource (type and name) and operation. The cluster is
    always meant literally. White space around a name is dropped."""
    wanted = list(operations)
    return [
        Rule(
            principal, host, kind, name.strip(), "literal" if kind == "cluster" else pattern_type, operation, permission
        )
        for kind, name in resources
        for permission, principal, host in who.each()
        for operation in wanted
    ]


def producer_rules(
    who: PrincipalsAndHosts,
    topics: Iterable[str],
    transactional_ids: Iterable[str],
    idempotent: bool,
    pattern_type: str = "literal",
) -> list[Rule]:
    """Return the ACLs that a producer needs. `idempotent` adds idempotent-write, for brokers before 3.0 and clusters
    that require it."""
    rules = rules_for(who, [("topic", name) for name in topics], ("write", "describe", "create"), pattern_type)
    ids = [("transactional-id", name) for name in transactional_ids]
    rules += rules_for(who, ids, ("write", "describe"), pattern_type)
    return rules + (rules_for(who, [("cluster", CLUSTER_NAME)], ("idempotent-write",)) if idempotent else [])


def consumer_rules(
    who: PrincipalsAndHosts, topics: Iterable[str], groups: Iterable[str], pattern_type: str = "literal"
) -> list[Rule]:
    """Return the ACLs that a member of a consumer group needs."""
    rules = rules_for(who, [("topic", name) for name in topics], ("read", "describe"), pattern_type)
    return rules + rules_for(who, [("group", name) for name in groups], ("read",), pattern_type)


def streams_rules(who: PrincipalsAndHosts, application: str, exactly_once: bool) -> list[Rule]:
    """Return the ACLs that a Kafka Streams application needs on its own group, topics and transactional ids. The
    application deletes the processed records of its repartition topics."""
    prefix = f"{application}-"
    rules = rules_for(who, [("group", application)], ("read",))
    rules += rules_for(who, [("topic", prefix)], ("read", "write", "create", "delete", "describe-configs"), "prefixed")
    return rules + (rules_for(who, [("transactional-id", prefix)], ("write",), "prefixed") if exactly_once else [])


def entry_of(rule: Rule) -> AccessControlEntry:
    return AccessControlEntry(
        code_of("resource type", rule.resource_type),
        rule.resource_name,
        code_of("pattern type", rule.pattern_type),
        rule.principal,
        rule.host,
        code_of("operation", rule.operation),
        code_of("permission", rule.permission),
    )


def rule_of(acl: AccessControlEntry) -> Rule:
    return Rule(
        principal=acl.principal,
        host=acl.host,
        resource_type=word_of("resource type", acl.resource_type),
        resource_name=acl.resource_name,
        pattern_type=word_of("pattern type", acl.pattern_type),
        operation=word_of("operation", acl.operation),
        permission=word_of("permission", acl.permission_type),
    )


def lacks_operation(authorized_operations: int, operation: str) -> bool:
    """A negative value means that the broker has not reported the operations."""
    return authorized_operations >= 0 and not authorized_operations >> code_of("operation", operation) & 1
