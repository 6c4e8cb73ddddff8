"""Which ACLs a mirror's target gets for the source's ACLs. Pure.

A wildcard or prefixed ACL stays a pattern only if the mirror selects every name that it covers, and an ALLOW only if it
also covers no topic of the target's own. Otherwise it becomes a literal ACL for each mirrored name. A DENY also follows
wherever it restricts a copied ALLOW. Principals that may write to a copy get their transactional ids at the failover.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence, Set
from itertools import filterfalse
from typing import Final, NamedTuple

from logctl.common.patterns import is_pattern, literal_prefix, matches
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_never_copied, is_selected
from logctl.wire.access_control import (
    EVERY_NAME,
    EVERYONE,
    AccessControlEntry,
    AclOperation,
    AclPermission,
    AclResource,
    PatternType,
)

COPIED_RESOURCES: Final = (AclResource.TOPIC, AclResource.GROUP, AclResource.TRANSACTIONAL_ID)
_READING: Final = (AclOperation.READ, AclOperation.DESCRIBE, AclOperation.DESCRIBE_CONFIGS)


class TranslatedAcls(NamedTuple):
    """`held_back` are added at failover. `other_resources` counts the ACLs that no mirror copies.
    `narrowed`: the source's ALLOWs that became literals, each with a topic of the target that it would have opened;
    also the ALLOWs on transactional ids that are left out, each with a topic of the target's own."""

    now: set[AccessControlEntry]
    held_back: set[AccessControlEntry]
    other_resources: int
    narrowed: dict[AccessControlEntry, str]


class NameScope(NamedTuple):
    """The names that an ACL covers. The wildcard is the empty prefix."""

    name: str
    is_prefix: bool

    def contains(self, other: NameScope) -> bool:
        return other.name.startswith(self.name) if self.is_prefix else self == other

    def overlaps(self, other: NameScope) -> bool:
        return self.contains(other) or other.contains(self)


class _NameSelection(NamedTuple):
    patterns: Sequence[str]
    excluded: Sequence[str]
    existing: Collection[str]
    selects: Callable[[str], bool]

    def scopes(self, scope: NameScope) -> set[NameScope]:
        """The part of `scope` that the mirror copies."""
        if not scope.is_prefix:
            return {scope} if self.selects(scope.name) else set()
        return {scope} if self._selects_all(scope.name) else self.literals(scope)

    def literals(self, scope: NameScope) -> set[NameScope]:
        return {NameScope(name, False) for name in self.existing if name.startswith(scope.name)}

    def _selects_all(self, prefix: str) -> bool:
        heads = [pattern[:-1] for pattern in self.patterns if pattern.endswith("*") and not is_pattern(pattern[:-1])]
        excluded = [(literal_prefix(pattern), is_pattern(pattern)) for pattern in self.excluded]
        overlaps = any(head.startswith(prefix) or (is_open and prefix.startswith(head)) for head, is_open in excluded)
        return prefix.startswith(tuple(heads)) and not overlaps


def translate_acls(
    definition: MirrorDefinition,
    acls: Collection[AccessControlEntry],
    topics: Collection[str],
    groups: Iterable[str],
    target_only: Collection[str] = (),
    skipped: Collection[str] = (),
    own_acls: Collection[AccessControlEntry] = (),
) -> TranslatedAcls:
    """`topics`: the mirrored topics. `groups`: all groups of the source. `target_only`: topics of the target that are
    no copies. `skipped`: selected topics that are not copied. `own_acls`: the ACLs that only the target has."""

    def selects_topic(topic: str) -> bool:
        return is_selected(definition, topic) and topic not in skipped

    def selects_group(group: str) -> bool:
        return matches(group, definition.groups) and not matches(group, definition.excluded_groups)

    selections = {
        AclResource.TOPIC: _NameSelection(definition.topics, definition.excluded_topics, topics, selects_topic),
        AclResource.GROUP: _NameSelection(
            definition.groups, definition.excluded_groups, list(filter(selects_group, groups)), selects_group
        ),
    }
    found = TranslatedAcls(set(), set(), sum(acl.resource_type not in COPIED_RESOURCES for acl in acls), {})
    for resource, selection in selections.items():
        prefix = definition.target_topic("") if resource == AclResource.TOPIC else ""
        chosen = [acl for acl in acls if acl.resource_type == resource]
        copied = {scope: selection.scopes(scope) for scope in set(map(name_scope, chosen))}
        parts = {acl: copied[name_scope(acl)] for acl in chosen}
        for acl in chosen if resource == AclResource.TOPIC else ():
            scope = name_scope(acl)
            if is_deny(acl) or not scope.is_prefix or scope not in parts[acl]:
                continue
            if opened := [topic for topic in target_only if topic.startswith(prefix + scope.name)]:
                found.narrowed[acl], parts[acl] = min(opened), selection.literals(scope)
        for acl, scope in _scoped(parts):
            _add(renamed(definition, acl, scope), found)
    own_topic = min((topic for topic in target_only if not is_never_copied(topic)), default=None)
    _add_transactional(list(filter(is_transactional, acls)), own_topic, own_acls, found)
    return found


def renamed(definition: MirrorDefinition, acl: AccessControlEntry, scope: NameScope) -> AccessControlEntry:
    """Return the ACL for the names that the source's `scope` has on the target."""
    name = definition.target_topic(scope.name) if acl.resource_type == AclResource.TOPIC else scope.name
    pattern = PatternType.PREFIXED if scope.is_prefix and name else PatternType.LITERAL
    return acl._replace(resource_name=name or EVERY_NAME, pattern_type=int(pattern))


def wider_allows(
    acls: Iterable[AccessControlEntry], candidates: Set[AccessControlEntry]
) -> dict[AccessControlEntry, list[AccessControlEntry]]:
    """Return, by ALLOW, the candidates that include its right through a pattern or through ALL, if there are any."""
    patterns = {(acl.resource_name, acl.pattern_type): name_scope(acl) for acl in candidates}
    patterns = {pattern: scope for pattern, scope in patterns.items() if scope.is_prefix}
    wider = {}
    for acl in filterfalse(is_deny, acls):
        names = name_scope(acl)
        covering = [pattern for pattern, scope in patterns.items() if scope.contains(names)]
        forms = {
            acl._replace(resource_name=name, pattern_type=pattern_type, operation=operation)
            for name, pattern_type in ((acl.resource_name, acl.pattern_type), *covering)
            for operation in (acl.operation, int(AclOperation.ALL))
        }
        if including := (forms - {acl}) & candidates:
            wider[acl] = sorted(including)
    return wider


def _add_transactional(
    acls: Collection[AccessControlEntry],
    own_topic: str | None,
    own_acls: Collection[AccessControlEntry],
    translated: TranslatedAcls,
) -> None:
    """Hold back the ALLOWs of the principals that have held-back rights on topics, and the DENYs where they restrict
    those ALLOWs. A target with an `own_topic` has producers of its own, which a right on their ids could fence."""
    writers = {acl.principal for acl in translated.held_back if not is_deny(acl)}
    own_ids = [acl for acl in own_acls if is_transactional(acl) and not is_deny(acl) and name_scope(acl).name]
    denies = list(filter(is_deny, acls))
    for allow in acls:
        if is_deny(allow) or not any(_share_a_user(allow.principal, writer) for writer in writers):
            continue
        scope = name_scope(allow)
        is_taken = any(own.principal != allow.principal and scope.overlaps(name_scope(own)) for own in own_ids)
        if own_topic is not None and (is_taken or not scope.name):
            translated.narrowed[allow] = own_topic
            continue
        translated.held_back.add(allow)
        for deny in denies:
            if _share_a_user(allow.principal, deny.principal) and scope.overlaps(name_scope(deny)):
                narrower = deny if scope.contains(name_scope(deny)) else allow
                translated.held_back.add(
                    deny._replace(resource_name=narrower.resource_name, pattern_type=narrower.pattern_type)
                )


def _share_a_user(principal: str, other: str) -> bool:
    return principal == other or EVERYONE in (principal, other)


def is_transactional(acl: AccessControlEntry) -> bool:
    return acl.resource_type == AclResource.TRANSACTIONAL_ID


def name_scope(acl: AccessControlEntry) -> NameScope:
    if acl.pattern_type == PatternType.LITERAL and acl.resource_name == EVERY_NAME:
        return NameScope("", True)
    return NameScope(acl.resource_name, acl.pattern_type == PatternType.PREFIXED)


def _scoped(copied: Mapping[AccessControlEntry, set[NameScope]]) -> Iterator[tuple[AccessControlEntry, NameScope]]:
    allowed = {part for acl, parts in copied.items() if not is_deny(acl) for part in parts}
    allowed_prefixes = [part for part in allowed if part.is_prefix]
    for acl, parts in copied.items():
        scope = name_scope(acl)
        if is_deny(acl) and scope not in parts:
            if any(part.contains(scope) for part in allowed_prefixes):
                parts = {scope}
            elif scope.is_prefix:
                parts = parts | set(filter(scope.contains, allowed))
        yield from ((acl, part) for part in parts)


def _add(acl: AccessControlEntry, found: TranslatedAcls) -> None:
    if acl.resource_type == AclResource.GROUP or acl.operation in _READING:
        found.now.add(acl)
    elif is_deny(acl):
        # A DENY of writes for all users, which may freeze the source, would also stop the mirror.
        stops_mirror = acl.principal == EVERYONE and acl.operation != AclOperation.ALL
        (found.held_back if stops_mirror else found.now).add(acl)
    else:
        found.held_back.add(acl)
        if acl.operation == AclOperation.ALL:
            reading = (AclOperation.READ, AclOperation.DESCRIBE_CONFIGS)
            found.now.update(acl._replace(operation=int(operation)) for operation in reading)


def is_deny(acl: AccessControlEntry) -> bool:
    return acl.permission_type == AclPermission.DENY


def denied_writes(acls: Iterable[AccessControlEntry]) -> list[AccessControlEntry]:
    """Return the DENYs that may stop producers. One user's DENY of ALL counts only where that user may write."""
    operations = AclOperation.WRITE, AclOperation.ALL
    writes = [acl for acl in acls if acl.resource_type == AclResource.TOPIC and acl.operation in operations]

    def restricts_writer(deny: AccessControlEntry) -> bool:
        allows = (acl for acl in filterfalse(is_deny, writes) if _share_a_user(acl.principal, deny.principal))
        return any(name_scope(allow).overlaps(name_scope(deny)) for allow in allows)

    return sorted(
        deny
        for deny in filter(is_deny, writes)
        if deny.operation == AclOperation.WRITE or deny.principal == EVERYONE or restricts_writer(deny)
    )


def deny_first(acls: Iterable[AccessControlEntry]) -> list[AccessControlEntry]:
    return sorted(acls, key=lambda acl: (not is_deny(acl), acl))
