"""The ACLs that overrule a grant or a revocation, wholly or in part. Everything here is pure.

Theory of operation
-------------------
An ACL names a set of requests: principals, hosts, resource names and operations. A change is meant to allow or to deny
all requests of its ACL. Another ACL overrules the change if that ACL has the opposite effect on any of these requests.
Whether that ACL is wider or narrower makes no difference: only the overlap of the two sets counts.

- An allow ACL has no effect on an overlap that a deny ACL covers. Principals and names are unlimited, so deny ACLs on
  parts of an overlap always leave a rest. Ranges of addresses that together fill a wider range are not added up.
- A denial of `describe` also stops the operations of `NEEDS_DESCRIBE`. Such a denial does not end access, because the
  brokers still serve a client that skips the lookup.
- An ACL that the same change adds is intended, unless the ACL defeats the whole of another added ACL.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterable, Iterator
from functools import cache, cached_property
from typing import NamedTuple

from logctl.admin.acls.access_changes import AclTransition, NamePattern, bits_of, matched_host, pattern_of
from logctl.admin.acls.rules import ANYONE, ANYWHERE, NEEDS_DESCRIBE, OPERATIONS, Rule, code_of
from logctl.wire.addresses import includes


class Overruling(NamedTuple):
    """The ACL `deciding` overrules the change of the ACL `requested`, for the `operations` and for the principal, host
    and resource of `overlap`. The other fields of `overlap` are those of `deciding`."""

    requested: Rule
    deciding: Rule
    overlap: Rule
    operations: tuple[str, ...]


class _Patterns:
    """ACLs of one resource type, by their name patterns."""

    def __init__(self, rules: Iterable[Rule]) -> None:
        self._rules: dict[NamePattern, list[Rule]] = {}
        for rule in rules:
            self._rules.setdefault(pattern_of(rule), []).append(rule)
        self._lengths = sorted({len(pattern.name) for pattern in self._rules if pattern.is_prefix}, reverse=True)

    @cached_property
    def _sorted(self) -> list[NamePattern]:
        return sorted(self._rules)

    def covering(self, pattern: NamePattern) -> Iterator[Rule]:
        """Yield the ACLs that match every name of the pattern, the most specific first."""
        if not pattern.is_prefix:
            yield from self._rules.get(pattern, ())
        for length in self._lengths:
            if length <= len(pattern.name):
                yield from self._rules.get(NamePattern(pattern.name[:length], True), ())

    def inside(self, pattern: NamePattern) -> Iterator[Rule]:
        """Yield the ACLs that match some names of the pattern, but not all."""
        if not pattern.is_prefix:
            return
        for place in range(bisect_left(self._sorted, NamePattern(pattern.name, False)), len(self._sorted)):
            if not pattern.has((narrower := self._sorted[place]).name):
                return
            if narrower != pattern:
                yield from self._rules[narrower]


class _Acls:
    """ACLs by resource type, permission and principal. Only the ACLs that are looked up get an index of names."""

    def __init__(self, rules: Iterable[Rule], parses_hosts: bool) -> None:
        self._rules: dict[tuple[str, str, str | None], list[Rule]] = defaultdict(list)
        for rule in rules:
            self._rules[rule.resource_type, rule.permission, rule.principal].append(rule)
            self._rules[rule.resource_type, rule.permission, None].append(rule)
        self._patterns = cache(lambda key: _Patterns(self._rules[key]))
        self._host = cache(lambda host: matched_host(host, parses_hosts))

    def _of(self, kind: str, permission: str, principals: Iterable[str | None]) -> list[_Patterns]:
        return [self._patterns(key) for name in principals if (key := (kind, permission, name)) in self._rules]

    def _includes(self, outer: str, inner: str) -> bool:
        wide, narrow = self._host(outer), self._host(inner)
        return wide is not None and narrow is not None and (wide == ANYWHERE or includes(wide, narrow))

    def overlapping(self, rule: Rule, permission: str) -> Iterator[tuple[Rule, Rule]]:
        """Yield each ACL that shares a principal, a host and a resource with `rule`, and the ACL cut to that part."""
        pattern = pattern_of(rule)
        principals = (None,) if rule.principal == ANYONE else (rule.principal, ANYONE)
        for patterns in self._of(rule.resource_type, permission, principals):
            for is_wider, others in ((True, patterns.covering(pattern)), (False, patterns.inside(pattern))):
                for other in others:
                    host = rule.host if self._includes(other.host, rule.host) else other.host
                    if self._includes(rule.host, host):
                        principal = rule.principal if other.principal == ANYONE else other.principal
                        yield other, Rule(principal, host, *(rule if is_wider else other)[2:5], *other[5:])

    def covered_bits(self, rule: Rule, permission: str) -> int:
        """Return the operations that ACLs allow or deny for all principals, hosts and resources of `rule`."""
        bits = 0
        for patterns in self._of(rule.resource_type, permission, {rule.principal, ANYONE}):
            for other in patterns.covering(pattern_of(rule)):
                if self._includes(other.host, rule.host):
                    bits |= bits_of(other.operation, permission == "deny")
        return bits


def overrulings(transition: AclTransition) -> Iterator[Overruling]:
    """Yield each ACL that, after the change, has the opposite effect on a request that the change is meant for."""
    parses_hosts, super_users = transition.settings.parses_hosts is not False, transition.settings.super_users or ()
    added = set(transition.added)
    after, intended = _Acls(transition.after, parses_hosts), _Acls(transition.added, parses_hosts)
    for rule in (*transition.added, *transition.removed):
        is_added, kind = rule in added, rule.resource_type
        if kind not in OPERATIONS or (is_added and rule.permission == "deny"):
            continue
        opposite = "deny" if is_added else rule.permission
        for other, overlap in after.overlapping(rule, opposite):
            bits = bits_of(rule.operation, True) & _affected_bits(kind, other.operation, opposite)
            if not bits or overlap.principal in super_users:
                continue
            if opposite == "allow":
                bits &= ~after.covered_bits(overlap, "deny")
            if not is_added:
                bits &= ~intended.covered_bits(overlap, opposite)
            if other in added and not (is_added and overlap[:5] == rule[:5]):
                continue
            if operations := _operations_in(kind, bits):
                yield Overruling(rule, other, overlap, operations)


def regranted(withdrawn: Iterable[Rule], added: Iterable[Rule], others: Iterable[Rule]) -> Iterator[tuple[Rule, Rule]]:
    """Yield each withdrawn allow ACL with an added ACL that allows its operation again, at least in part. `others`: the
    ACLs that exist or are declared, of which a deny ACL may keep the access closed."""
    grants, denials = _Acls(added, parses_hosts=True), _Acls(others, parses_hosts=True)
    for rule in withdrawn:
        for grant, overlap in grants.overlapping(rule, "allow"):
            allowed = bits_of(grant.operation, False) & ~denials.covered_bits(overlap, "deny")
            if grant != rule and allowed & bits_of(rule.operation, True):
                yield rule, grant
                break


@cache
def _affected_bits(kind: str, operation: str, permission: str) -> int:
    """Return the operations that an ACL allows, or keeps clients from."""
    stopped = NEEDS_DESCRIBE.get(kind, ()) if (permission, operation) == ("deny", "describe") else ()
    return bits_of(operation, permission == "deny") | sum(bits_of(name, True) for name in stopped)


@cache
def _operations_in(kind: str, bits: int) -> tuple[str, ...]:
    return tuple(operation for operation in OPERATIONS[kind] if bits >> code_of("operation", operation) & 1)
