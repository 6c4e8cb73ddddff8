"""Finds the selected topics that a source's ACLs hide from the user.

The ACLs give the names and prefixes, and the source is asked for each: only the brokers know the user's host, the
principal of a certificate, and the super users. ACLs hide no groups from a user who may read the ACLs, because Describe
on the cluster lists every group.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final

from logctl.admin.acls.rules import rule_of
from logctl.client.admin.cluster import denied_topics
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.patterns import is_pattern, literal_prefix, matches
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.model.account import AccountItem, AccountKind, AccountReason
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.selection import is_never_copied, is_requested
from logctl.wire.access_control import (
    EVERY_NAME,
    EVERYONE,
    AccessControlEntry,
    AclOperation,
    AclPermission,
    AclResource,
    PatternType,
)

_PROBE_SUFFIX: Final = "logctl-probe"
"""Completes a prefix to a name that has no ACL of its own."""


def hidden_topics(
    source: Cluster,
    definition: MirrorDefinition,
    acls: Collection[AccessControlEntry],
    known: Collection[str],
    deadline: Deadline,
    *,
    lists_all: bool,
) -> list[AccountItem]:
    """Return an item for each hidden name, and one named PREFIX* for each hidden prefix. Such topics need not exist.
    `known` topics are accounted for. If the user otherwise `lists_all` topics, the ACLs of other users count too: they
    end allow.everyone.if.no.acl.found for their topics."""
    principal = "User:ANONYMOUS" if source.client.is_anonymous else source.client.principal
    of_topics = [acl for acl in acls if acl.resource_type == AclResource.TOPIC]
    denies = {
        acl._replace(principal=EVERYONE, host=EVERY_NAME): acl
        for acl in of_topics
        if acl.permission_type == AclPermission.DENY and (principal is None or acl.principal in (principal, EVERYONE))
    }
    index, causes = AclIndex(denies), {}
    for acl in of_topics:
        for name in (name for name in _selected_names(definition, acl) if name not in known):
            deny = index.decide(EVERYONE, "", AclOperation.DESCRIBE, AclResource.TOPIC, _probe(name)).entry
            if deny is None and lists_all:
                causes[name] = "the user may not describe such a topic: its ACLs are for other users or operations"
            elif deny is not None and (deny.resource_name, deny.pattern_type) == (acl.resource_name, acl.pattern_type):
                causes[name] = f"hidden from the user by the ACL {rule_of(denies[deny])}"
    denied = denied_topics(source, set(map(_probe, causes)), deadline) if causes else set()
    return [
        AccountItem(AccountKind.TOPIC, name, AccountReason.HIDDEN, cause)
        for name, cause in causes.items()
        if _probe(name) in denied
    ]


def without_hidden_patterns(
    source: Cluster,
    definition: MirrorDefinition,
    acls: Collection[AccessControlEntry],
    deadline: Deadline,
    *,
    lists_all: bool,
) -> MirrorDefinition:
    """Return the definition without the topic patterns that match a hidden name, or that lie within a hidden prefix."""
    widened = definition._replace(topics=(*definition.topics, *definition.excluded_topics), excluded_topics=())
    names = [item.name for item in hidden_topics(source, widened, acls, (), deadline, lists_all=lists_all)]
    prefixes = tuple(name.removesuffix("*") for name in names if is_pattern(name))

    def visible(patterns: Collection[str]) -> tuple[str, ...]:
        outside = (pattern for pattern in patterns if not literal_prefix(pattern).startswith(prefixes))
        return tuple(pattern for pattern in outside if not any(matches(name, (pattern,)) for name in names))

    return definition._replace(topics=visible(definition.topics), excluded_topics=visible(definition.excluded_topics))


def _probe(name: str) -> str:
    return name.replace("*", _PROBE_SUFFIX)


def _selected_names(definition: MirrorDefinition, acl: AccessControlEntry) -> Iterator[str]:
    """Yield the ACL's names that the mirror selects, and PREFIX* if a pattern may select names with its prefix."""
    is_literal = acl.pattern_type == PatternType.LITERAL
    if is_literal and acl.resource_name != EVERY_NAME:
        names = [acl.resource_name]
    else:
        prefix = "" if is_literal else acl.resource_name
        names = [name for name in definition.topics if name.startswith(prefix)]
        is_excluded = matches(prefix, (pattern for pattern in definition.excluded_topics if pattern.endswith("*")))
        if may_match(prefix, definition.topics) and not is_excluded and not prefix.startswith("__mirror."):
            yield f"{prefix}*"
    yield from (
        name for name in names if not (is_pattern(name) or is_never_copied(name)) and is_requested(definition, name)
    )


def may_match(prefix: str, patterns: Collection[str]) -> bool:
    """Return whether a pattern with a wildcard may match a name that has the prefix."""
    heads = map(literal_prefix, filter(is_pattern, patterns))
    return any(head.startswith(prefix) or prefix.startswith(head) for head in heads)
