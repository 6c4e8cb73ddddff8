"""Who gains and who loses which access when ACLs are added and removed. Everything here is pure.

Theory of operation
-------------------
The decisions are those of `security/acl_index.py`, made for all operations at once, as bits. Principals, hosts and
resource names are unlimited, but ACLs tell only few of them apart:

- A principal is named in an ACL, or is decided like `User:*`.
- An address is decided like the narrowest range that an ACL names, or like `*`.
- A resource is decided like the most specific pattern that an ACL names. Patterns form a tree: `*`, then the prefixes,
  then the literal names.

The tree is walked from the root. A pattern inherits the outcomes of its parent, and decides again only for the
principals of its own ACLs. An outcome that a pattern shares with its parent is reported once; an outcome that it does
not share makes the pattern an exception of the parent's change. Super users are in no change.

`create` and `delete` on the cluster let a principal create and delete any topic, whatever the topic's ACLs say.
Deleting records needs `delete` on the topic itself, so it has a bit of its own, `DELETE_RECORDS`.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass, field
from functools import cache, lru_cache
from typing import Final, NamedTuple

from logctl.admin.acls.access_settings import AuthorizerSettings
from logctl.admin.acls.rules import ANYONE, ANYWHERE, CLUSTER_NAME, OPERATIONS, Rule, code_of
from logctl.client.admin.acls import needs_parsing
from logctl.security.acl_index import IMPLIED_BY
from logctl.wire.addresses import includes, java_spelling, network_of


class NamePattern(NamedTuple):
    """Resource names: one name, or all names that start with `name`. The empty prefix stands for every name."""

    name: str
    is_prefix: bool

    def has(self, name: str) -> bool:
        return name.startswith(self.name) if self.is_prefix else name == self.name


_ROOT: Final = NamePattern("", True)
_BY_CLUSTER: Final = 1 << code_of("operation", "create") | 1 << code_of("operation", "delete")
"""The rights on the cluster that stand in for the same right on any topic."""
DELETE_RECORDS: Final = "delete-records"
_DELETE_RECORDS_BIT: Final = 1 << 32
"""Above the bit of every ACL operation."""
ACCESS: Final = {**OPERATIONS, "topic": (*OPERATIONS["topic"], DELETE_RECORDS)}
"""What can be gained and lost on each type of resource. `delete` on a topic is the deletion of the topic."""


class Outcome(NamedTuple):
    """The operations, as bits, that one principal gains or loses from one host or range. `if_open`: the value that
    allow.everyone.if.no.acl.found must have, if the value is unknown and matters. `by_cluster`: only a right on the
    cluster gives, or gave, these operations on a topic."""

    gained: bool
    bits: int
    if_open: bool | None
    by_cluster: bool
    host: str
    except_hosts: tuple[str, ...]


@dataclass
class AccessChange:
    """A principal gains or loses operations on resources. `before` and `after`: the ACLs that decide; None stands for
    a resource without any ACL, which is the cluster if `outcome.by_cluster`."""

    principal: str
    except_principals: tuple[str, ...]
    resource_type: str
    pattern: NamePattern
    outcome: Outcome
    before: dict[Rule | None, None]
    after: dict[Rule | None, None]
    except_patterns: list[NamePattern] = field(default_factory=list)

    @property
    def operations(self) -> tuple[str, ...]:
        return _operations_in(self.resource_type, self.outcome.bits)

    def is_for(self, principal: str) -> bool:
        return self.principal in (principal, ANYONE) and principal not in self.except_principals


class ClusterRight(NamedTuple):
    """The operations on every topic that `rule`, an ACL of the cluster, allows. None: the cluster has no ACL."""

    rule: Rule | None
    operations: tuple[str, ...]


class _Held(NamedTuple):
    """An ACL with what it allows or denies, as bits, and the host as the brokers match it (None: no client)."""

    rule: Rule
    bits: int
    denies: bool
    host: str | None
    exists: tuple[bool, bool]
    """Before and after the change."""


@dataclass
class _PatternAcls:
    by_principal: dict[str, list[_Held]] = field(default_factory=dict)
    covered: tuple[bool, bool] = (False, False)
    """Whether the pattern has an ACL before and after the change."""


_NO_ACLS: Final = _PatternAcls()
_Chain = tuple[_PatternAcls, ...]
"""The ACLs of a pattern and of its ancestors, the most specific first."""
_ChangeKey = tuple[str, tuple[str, ...], Outcome]


class _Visit(NamedTuple):
    """What a pattern passes on to the patterns below it."""

    pattern: NamePattern
    chain: _Chain
    outcomes: dict[str, tuple[Outcome, ...]]
    changes: dict[_ChangeKey, AccessChange]


class AclTransition:
    """The ACLs of a cluster before and after a change. `added` and `removed` hold only ACLs that really change."""

    def __init__(
        self, present: Iterable[Rule], added: Iterable[Rule], removed: Iterable[Rule], settings: AuthorizerSettings
    ) -> None:
        before, going = dict.fromkeys(present), dict.fromkeys(removed)
        self.added = [rule for rule in dict.fromkeys(added) if rule not in before]
        self.removed = [rule for rule in going if rule in before]
        self.after = [*(rule for rule in before if rule not in going), *self.added]
        self.settings = settings
        self._defaults = (False, True) if settings.allow_without_acl is None else (settings.allow_without_acl,)
        self._acls: dict[str, dict[NamePattern, _PatternAcls]] = {kind: {} for kind in OPERATIONS}
        for rule in before:
            self._hold(rule, (True, rule not in going))
        for rule in self.added:
            self._hold(rule, (False, True))
        self._cluster = self._chain("cluster", NamePattern(CLUSTER_NAME, False))

    def _hold(self, rule: Rule, exists: tuple[bool, bool]) -> None:
        if rule.resource_type not in self._acls:
            return
        patterns, pattern = self._acls[rule.resource_type], pattern_of(rule)
        acls = patterns.get(pattern) or patterns.setdefault(pattern, _PatternAcls())
        denies = rule.permission == "deny"
        host = matched_host(rule.host, self.settings.parses_hosts is not False)
        held = _Held(rule, bits_of(rule.operation, denies), denies, host, exists)
        acls.by_principal.setdefault(rule.principal, []).append(held)
        acls.covered = acls.covered[0] or exists[0], acls.covered[1] or exists[1]

    def changes(self) -> list[AccessChange]:
        """Return every change of access. No two changes overlap."""
        return [change for kind in OPERATIONS for change in self._changes_of(kind)]

    def may_be_open_after(self, rule: Rule) -> bool:
        """Return whether the resource of `rule` has no ACL after the change, and is not known to be closed then."""
        if self.settings.allow_without_acl is False or rule.resource_type not in self._acls:
            return False
        return not _covered(self._chain(rule.resource_type, pattern_of(rule)))[1]

    def cluster_rights_after(self, rule: Rule) -> list[ClusterRight]:
        """Return the rights on the cluster that, after the change, give operations that the topic ACL `rule` names."""
        host = matched_host(rule.host, self.settings.parses_hosts is not False)
        bits = bits_of(rule.operation, True) & _BY_CLUSTER
        if host is None or rule.resource_type != "topic" or not bits:
            return []
        if not _covered(self._cluster)[1]:
            return [ClusterRight(None, _operations_in("topic", bits))] if True in self._defaults else []
        principals = {rule.principal}
        if rule.principal == ANYONE:
            principals.update(name for acls in self._cluster for name in acls.by_principal)
        rights: dict[Rule, int] = {}
        for principal in sorted(principals.difference(self.settings.super_users or ())):
            acls = _held_for(self._cluster, principal)
            narrower = (held.host for held in acls if held.host and (host == ANYWHERE or includes(host, held.host)))
            for client in dict.fromkeys((host, *narrower)):
                applying, allowed = _applying(acls, client, 1), _allowed(acls, client, 1) & bits
                for held in _deciding(applying, allowed):
                    rights[held.rule] = rights.get(held.rule, 0) | held.bits & allowed
        return [ClusterRight(acl, _operations_in("topic", allowed)) for acl, allowed in rights.items()]

    def _chain(self, kind: str, pattern: NamePattern) -> _Chain:
        prefixes = (NamePattern(pattern.name[:length], True) for length in range(len(pattern.name), -1, -1))
        patterns = dict.fromkeys((pattern, *prefixes))
        return tuple(self._acls[kind][ancestor] for ancestor in patterns if ancestor in self._acls[kind])

    def _changes_of(self, kind: str) -> Iterator[AccessChange]:
        """Walk the patterns that lie above or below a changed ACL. Sorted by name, a prefix precedes its names."""
        changed = [rule for rule in (*self.added, *self.removed) if rule.resource_type == kind]
        roots = {pattern_of(rule) for rule in changed}
        if kind == "topic" and any(rule.resource_type == "cluster" for rule in (*self.added, *self.removed)):
            roots.add(_ROOT)
        if not roots:
            return
        prefixes = tuple(root.name for root in roots if root.is_prefix)
        patterns = {pattern for pattern in self._acls[kind] if pattern.name.startswith(prefixes)} | roots
        if kind == "cluster":
            patterns = {NamePattern(CLUSTER_NAME, False)}
        path: list[_Visit] = []
        for pattern in sorted(patterns, key=lambda pattern: (pattern.name, not pattern.is_prefix)):
            while path and not (path[-1].pattern.is_prefix and path[-1].pattern.has(pattern.name)):
                path.pop()
            path.append(self._visit(kind, pattern, path[-1] if path else None))
            yield from (change for change in path[-1].changes.values() if change.pattern is pattern)

    def _visit(self, kind: str, pattern: NamePattern, parent: _Visit | None) -> _Visit:
        own = self._acls[kind].get(pattern, _NO_ACLS)
        chain = self._chain(kind, pattern) if parent is None else (own, *parent.chain)
        principals: Iterable[str] = own.by_principal
        if parent is None or ANYONE in own.by_principal or _covered(chain) != _covered(parent.chain):
            naming = (*chain, *self._cluster) if kind == "topic" else chain
            principals = {ANYONE, *(principal for acls in naming for principal in acls.by_principal)}
        super_users = self.settings.super_users or ()
        fresh = {name: self._outcomes(kind, chain, name) for name in principals if name not in super_users}
        if parent is not None and all(
            outcomes == parent.outcomes.get(name, None if parent.outcomes[ANYONE] else ())
            for name, outcomes in fresh.items()
        ):
            return _Visit(pattern, chain, parent.outcomes, parent.changes)
        outcomes = {**(parent.outcomes if parent else {}), **fresh}
        inherited = parent.changes if parent else {}
        changes = {key: inherited.get(key) or self._change(kind, pattern, chain, key) for key in _keys(outcomes)}
        for key in inherited.keys() - changes.keys():
            inherited[key].except_patterns.append(pattern)
        return _Visit(pattern, chain, outcomes, changes)

    def _change(self, kind: str, pattern: NamePattern, chain: _Chain, key: _ChangeKey) -> AccessChange:
        principal, excepted, outcome = key
        reasons: list[dict[Rule | None, None]] = [{}, {}]
        acls = self._cluster if outcome.by_cluster else chain
        for moment in (0, 1):
            is_allowed = outcome.gained == bool(moment)
            deciding = _deciding(_applying(_held_for(acls, principal), outcome.host, moment), outcome.bits)
            reasons[moment] = {held.rule: None for held in deciding if held.denies != is_allowed}
            if is_allowed and not _covered(acls)[moment]:
                reasons[moment][None] = None
        return AccessChange(principal, excepted, kind, pattern, outcome, reasons[0], reasons[1])

    def _outcomes(self, kind: str, chain: _Chain, principal: str) -> tuple[Outcome, ...]:
        """Return what the principal gains and loses, by host."""
        own, covered = _held_for(chain, principal), _covered(chain)
        wider = _held_for(self._cluster, principal) if kind == "topic" else []
        wider_covered = _covered(self._cluster) if kind == "topic" else (True, True)
        keeps_default = covered[0] == covered[1] and wider_covered[0] == wider_covered[1]
        if keeps_default and all(held.exists == (True, True) for held in (*own, *wider)):
            return ()

        def allowed(host: str, moment: int, default: bool) -> _Allowed:
            bits = _allowed(own, host, moment) if covered[moment] else -default
            by_cluster = (_allowed(wider, host, moment) if wider else 0) if wider_covered[moment] else -default
            return (bits | by_cluster & _BY_CLUSTER) & _all_bits(kind), by_cluster & _BY_CLUSTER & ~bits

        hosts = {ANYWHERE, *(held.host for held in (*own, *wider) if held.host)}
        differences = {
            host: _differences(*[(allowed(host, 0, default), allowed(host, 1, default)) for default in self._defaults])
            for host in hosts
        }
        if len(differences) == 1:
            return tuple([Outcome(*difference, ANYWHERE, ()) for difference in differences[ANYWHERE]])
        return tuple(_by_host(differences))


def pattern_of(rule: Rule) -> NamePattern:
    is_prefix = rule.pattern_type == "prefixed"
    return _ROOT if rule.resource_name == "*" and not is_prefix else NamePattern(rule.resource_name, is_prefix)


def _keys(outcomes: dict[str, tuple[Outcome, ...]]) -> Iterator[_ChangeKey]:
    """Yield the outcomes of everyone, and those of each principal that everyone does not share."""
    common = outcomes[ANYONE]
    for outcome in common:
        yield ANYONE, tuple(sorted(name for name, own in outcomes.items() if outcome not in own)), outcome
    for name in sorted(name for name, own in outcomes.items() if own):
        yield from ((name, (), outcome) for outcome in outcomes[name] if outcome not in common)


_Difference = tuple[bool, int, bool | None, bool]
"""The first four fields of an `Outcome`."""
_Allowed = tuple[int, int]
"""The allowed operations, and those among them that only a right on the cluster allows."""


@lru_cache(maxsize=4096)
def _differences(*allowed: tuple[_Allowed, _Allowed]) -> tuple[_Difference, ...]:
    """Return the losses and gains, given the bits before and after for each possible default: closed, then open."""
    differences: list[_Difference] = []
    for gained in (False, True):
        bits = [moments[gained][0] & ~moments[not gained][0] for moments in allowed]
        certain = bits[0] & bits[-1]
        for changed, if_open in ((certain, None), (bits[0] ^ certain, False), (bits[-1] ^ certain, True)):
            by_cluster = allowed[-1 if if_open else 0][gained][1]
            differences += (
                (gained, changed & ~by_cluster, if_open, False),
                (gained, changed & by_cluster, if_open, True),
            )
    return tuple(difference for difference in differences if difference[1])


def _by_host(differences: dict[str, tuple[_Difference, ...]]) -> Iterator[Outcome]:
    """Yield each difference for the widest range that has it, with the ranges inside that lack it."""
    parents = {host: _enclosing(host, differences) for host in differences}

    def exceptions(host: str, difference: _Difference) -> Iterator[str]:
        for child in (child for child, parent in parents.items() if parent == host):
            yield from exceptions(child, difference) if difference in differences[child] else (child,)

    for host, parent in sorted(parents.items()):
        for difference in differences[host]:
            if parent is None or difference not in differences[parent]:
                yield Outcome(*difference, host, tuple(sorted(exceptions(host, difference))))


def _enclosing(host: str, hosts: Collection[str]) -> str | None:
    """Return the narrowest other range that includes the host."""
    if host == ANYWHERE:
        return None
    ranges = [other for other in hosts if "/" in other and other != host and includes(other, host)]
    return max(ranges, key=lambda other: int(other.partition("/")[2]), default=ANYWHERE)


def matched_host(host: str, parses_hosts: bool) -> str | None:
    """Return one spelling for each address and range; None for a host that matches no client."""
    if host == ANYWHERE:
        return host
    network = network_of(host)
    if network is None or (not parses_hosts and needs_parsing(host)):
        return None
    return java_spelling(str(network.network_address)) if network.num_addresses == 1 else str(network)


def _covered(chain: _Chain) -> tuple[bool, bool]:
    before = after = False
    for acls in chain:
        before, after = before or acls.covered[0], after or acls.covered[1]
    return before, after


def _held_for(chain: _Chain, principal: str) -> list[_Held]:
    principals = (ANYONE,) if principal == ANYONE else (principal, ANYONE)
    return [held for acls in chain for name in principals for held in acls.by_principal.get(name, ())]


def _applying(acls: Iterable[_Held], host: str, moment: int) -> list[_Held]:
    return [
        held
        for held in acls
        if held.exists[moment] and held.host and (held.host == ANYWHERE or includes(held.host, host))
    ]


def _allowed(acls: Iterable[_Held], host: str, moment: int) -> int:
    allowed = denied = 0
    for held in _applying(acls, host, moment):
        if held.denies:
            denied |= held.bits
        else:
            allowed |= held.bits
    return allowed & ~denied


def _deciding(applying: Iterable[_Held], bits: int) -> list[_Held]:
    """Return the ACLs that decide these operations: denials first, then the most specific."""
    deciding = []
    for held in sorted(applying, key=lambda held: not held.denies):
        if held.bits & bits:
            deciding.append(held)
            bits &= ~held.bits
    return deciding


@cache
def bits_of(operation: str, denies: bool) -> int:
    """Return the operations that an ACL denies, or allows together with those that it implies."""
    if operation == "all":
        return -1
    code = code_of("operation", operation)
    bits = 1 << code | sum(1 << implied for implied, codes in IMPLIED_BY.items() if code in codes and not denies)
    return bits | _DELETE_RECORDS_BIT if operation == "delete" else bits


def _bit_of(access: str) -> int:
    return _DELETE_RECORDS_BIT if access == DELETE_RECORDS else 1 << code_of("operation", access)


@cache
def _operations_in(kind: str, bits: int) -> tuple[str, ...]:
    return tuple(operation for operation in ACCESS[kind] if bits & _bit_of(operation))


@cache
def _all_bits(kind: str) -> int:
    return sum(map(_bit_of, ACCESS[kind]))
