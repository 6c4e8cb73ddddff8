"""The ACLs of a cluster, and what they decide.

Theory of operation
-------------------
`decide` answers for one principal, host, operation and resource, as Apache Kafka's StandardAuthorizer does:

    super user                                   allowed, whatever the ACLs say
    an entry applies and denies                  denied, however specific an entry is that allows
    an entry applies and allows                  allowed
    none applies, others are for this resource   denied
    no entry is for this resource                `allow.everyone.if.no.acl.found`

An entry is for a resource by its literal name, by a prefix of it, or by "*". It applies when principal ("User:*" is
everyone), host and operation fit too. ALL fits every operation, and an entry that allows READ, WRITE, DELETE or ALTER
allows DESCRIBE, ALTER_CONFIGS also DESCRIBE_CONFIGS; one that denies them does not deny these. The host of an
entry is "*", an address or a range of addresses.

Entries lie under resource pattern and principal, so that a decision looks up the literal name, "*" and the prefixes
whose lengths occur, each for two principals, and never walks through all entries. Decisions are remembered until an
entry changes.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.wire.access_control import (
    EVERY_NAME,
    EVERYONE,
    AccessControlEntry,
    AclOperation,
    AclPermission,
    AclResource,
    PatternType,
)
from logctl.wire.addresses import includes

IMPLIED_BY: Final[Mapping[int, frozenset[int]]] = {
    AclOperation.DESCRIBE: frozenset({AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER}),
    AclOperation.DESCRIBE_CONFIGS: frozenset({AclOperation.ALTER_CONFIGS}),
}
"""Operations that are allowed with others."""

_REMEMBERED_MAX: Final = 20_000
_ALL, _DENY = int(AclOperation.ALL), int(AclPermission.DENY)
_LITERAL, _PREFIXED = int(PatternType.LITERAL), int(PatternType.PREFIXED)

Held = dict[str, list[AccessControlEntry]]
"""The entries of one pattern, by principal."""


class AclQuestion(NamedTuple):
    """What is asked: may `principal`, from `host`, do this to the resource?"""

    principal: str
    host: str
    operation: AclOperation
    resource: AclResource
    name: str

    def __str__(self) -> str:
        return f"{self.principal} from {self.host}: {self.operation.name} on {self.resource.name} {self.name}"


class AuthorizationResult(NamedTuple):
    """`entry` is the ACL that decided, if one did; `reason` a sentence about it, also when the answer is yes."""

    allowed: bool
    cause: str
    entry: AccessControlEntry | None = None

    @property
    def reason(self) -> str:
        return self.cause if self.entry is None else f"{self.cause} {in_words(self.entry)}"


SUPER_USER: Final = AuthorizationResult(True, "the principal is one of super.users")
NO_ACL_ALLOWS: Final = AuthorizationResult(
    True, "no ACL matches this resource, and allow.everyone.if.no.acl.found=true"
)
NO_ACL: Final = AuthorizationResult(False, "no ACL matches this resource")
NONE_APPLIES: Final = AuthorizationResult(False, "no ACL for this resource allows the operation")


def in_words(entry: AccessControlEntry) -> str:
    """'DENY User:eve READ on TOPIC orders from *', also for codes that are newer than this table."""
    permission = _name(AclPermission, entry.permission_type)
    operation, resource = _name(AclOperation, entry.operation), _name(AclResource, entry.resource_type)
    prefix = "prefix " if entry.pattern_type == PatternType.PREFIXED else ""
    return f"{permission} {entry.principal} {operation} on {resource} {prefix}{entry.resource_name} from {entry.host}"


def _name(kind: type[AclPermission | AclOperation | AclResource], code: int) -> str:
    return kind(code).name if code in list(kind) else str(code)


class AclIndex:
    """Entries by what they are for. `super_users` and `allow_without_acl` are the authorizer's settings."""

    def __init__(
        self,
        entries: Iterable[AccessControlEntry] = (),
        *,
        super_users: Iterable[str] = (),
        allow_without_acl: bool = False,
    ) -> None:
        self.super_users = frozenset(super_users)
        self.allow_without_acl = allow_without_acl
        self._entries: dict[tuple[int, int], dict[str, Held]] = {}
        """By resource type and pattern type, then by resource name."""
        self._lengths: dict[int, list[int]] = {}
        """The lengths of prefixes by resource type, from the longest on, as far as a decision has needed them."""
        self._remembered: dict[tuple[str, str, int, int, str], AuthorizationResult] = {}
        for entry in entries:
            self.add(entry)

    def add(self, entry: AccessControlEntry) -> None:
        self._remembered, self._lengths = {}, {}
        by_name = self._entries.setdefault((entry.resource_type, entry.pattern_type), {})
        by_name.setdefault(entry.resource_name, {}).setdefault(entry.principal, []).append(entry)

    def remove(self, entry: AccessControlEntry) -> None:
        self._remembered, self._lengths = {}, {}
        by_name = self._entries[entry.resource_type, entry.pattern_type]
        held = by_name[entry.resource_name]
        held[entry.principal].remove(entry)
        if not held[entry.principal]:
            del held[entry.principal]
        if not held:
            del by_name[entry.resource_name]

    def decide(
        self, principal: str, host: str, operation: AclOperation, resource: AclResource, name: str
    ) -> AuthorizationResult:
        """May `principal`, from `host`, do this? `name` is the topic, group, ... or `CLUSTER_NAME`."""
        key = principal, host, operation, resource, name
        known = self._remembered.get(key)
        if known is None:
            if len(self._remembered) >= _REMEMBERED_MAX:
                self._remembered = {}
            known = self._remembered[key] = self._decide(principal, host, operation, resource, name)
        return known

    def _decide(self, principal: str, host: str, operation: int, resource: int, name: str) -> AuthorizationResult:
        if principal in self.super_users:
            return SUPER_USER
        patterns = self._patterns(resource, name)
        if not patterns:
            return NO_ACL_ALLOWS if self.allow_without_acl else NO_ACL
        applying = _applying(patterns, principal, host, operation)
        for entry in applying:
            if entry.permission_type == _DENY:
                return AuthorizationResult(False, "denied by", entry)
        return AuthorizationResult(True, "allowed by", applying[0]) if applying else NONE_APPLIES

    def covers(self, resource: AclResource, name: str) -> bool:
        """Whether any ACL is for this resource, whoever it names."""
        return bool(self._patterns(resource, name))

    def applying(self, question: AclQuestion) -> list[AccessControlEntry]:
        """The entries that apply: those for the literal name first, then the longest prefix, "*" last."""
        principal, host, operation, resource, name = question
        return _applying(self._patterns(resource, name), principal, host, operation)

    def _patterns(self, resource: int, name: str) -> list[Held]:
        """The entries of each pattern that is for this resource, in that order."""
        literal = self._entries.get((resource, _LITERAL), {})
        prefixed = self._entries.get((resource, _PREFIXED))
        found = [literal[name]] if name in literal else []
        if prefixed:
            lengths = self._lengths.get(resource)
            if lengths is None:
                lengths = self._lengths[resource] = sorted({len(prefix) for prefix in prefixed}, reverse=True)
            for length in lengths:
                held = prefixed.get(name[:length])
                if held is not None and length <= len(name):
                    found.append(held)
        if EVERY_NAME in literal and name != EVERY_NAME:
            found.append(literal[EVERY_NAME])
        return found

    def allows_any(self, principal: str, host: str, operation: AclOperation, resource: AclResource) -> bool:
        """Whether some resource of that type exists, or may yet, to which it is allowed."""
        if principal in self.super_users:
            return True
        literal = self._entries.get((resource, _LITERAL), {})
        prefixed = self._entries.get((resource, _PREFIXED), {})

        def has(held: Held, permission: AclPermission) -> bool:
            return any(
                entry.permission_type == permission and entry.operation in (operation, _ALL)
                for entry in _applying([held], principal, host, operation)
            )

        every = literal.get(EVERY_NAME, {})
        if has(every, AclPermission.DENY):
            return False
        if has(every, AclPermission.ALLOW) or (self.allow_without_acl and not every):
            return True
        denied = {prefix for prefix, held in prefixed.items() if has(held, AclPermission.DENY)}
        return any(
            has(held, AclPermission.ALLOW)
            and not has(held, AclPermission.DENY)
            and not any(name[:length] in denied for length in range(1, len(name) + 1))
            for name, held in (*literal.items(), *prefixed.items())
        )


def _applying(patterns: Iterable[Held], principal: str, host: str, operation: int) -> list[AccessControlEntry]:
    """The entries for this principal and for everyone that hold for the host and the operation."""
    principals = (principal, EVERYONE) if principal != EVERYONE else (EVERYONE,)
    return [
        entry
        for held in patterns
        for one in principals
        if one in held
        for entry in held[one]
        if _fits(entry, operation) and (entry.host == EVERY_NAME or includes(entry.host, host))
    ]


def _fits(entry: AccessControlEntry, operation: int) -> bool:
    """Whether the entry speaks of the operation, or allows it with another."""
    if entry.operation in (operation, _ALL):
        return True
    return entry.permission_type != _DENY and entry.operation in IMPLIED_BY.get(operation, ())
