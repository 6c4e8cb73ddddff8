"""Keeps a copy from being more open than its original where the two clusters decide differently.

With allow.everyone.if.no.acl.found=true, a resource without any ACL is open to all users. A copy whose ACLs are all
held back or left out therefore gets a *placeholder*: a DENY for a principal that no client has. Hosts that the two
clusters match differently are changed so that they allow no more clients than on the source.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Final

from logctl.client.admin.acls import RANGES_SINCE, is_range, needs_parsing, range_support
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.security.acl import CLUSTER_NAME
from logctl.security.acl_index import AclIndex
from logctl.services.mirror.model.acl_rules import TranslatedAcls, is_deny, name_scope
from logctl.services.mirror.model.instance_status import MirrorProblem
from logctl.wire.access_control import (
    EVERY_NAME,
    EVERYONE,
    AccessControlEntry,
    AclOperation,
    AclPermission,
    AclResource,
    PatternType,
)
from logctl.wire.addresses import java_spelling

PLACEHOLDER_PRINCIPAL: Final = "User:logctl-mirror-placeholder"
_ALLOW_WITHOUT_ACL: Final = "allow.everyone.if.no.acl.found"
_MAX_NAMED: Final = 10


def _placeholder(resource: AclResource, name: str) -> AccessControlEntry:
    pattern, operation, permission = int(PatternType.LITERAL), int(AclOperation.DESCRIBE), int(AclPermission.DENY)
    return AccessControlEntry(int(resource), name, pattern, PLACEHOLDER_PRINCIPAL, EVERY_NAME, operation, permission)


def is_placeholder(acl: AccessControlEntry) -> bool:
    return acl.principal == PLACEHOLDER_PRINCIPAL


def denies_without_acl(cluster: Cluster, deadline: Deadline) -> bool:
    """Whether a broker confirms that resources without an ACL are closed. Apache Kafka lists the setting only if it is
    set, and hides its value. Raises the errors of a cluster that does not answer."""
    broker = Entity("broker", str(min(cluster.brokers)))
    try:
        configs = describe_settings(cluster, broker, deadline, [_ALLOW_WITHOUT_ACL])
    except AccessDenied:
        return False
    values = [config.value for config in configs if config.name == _ALLOW_WITHOUT_ACL]
    return all(value is not None and value.strip().lower() != "true" for value in values)


def effective_acls(source: Cluster, acls: set[AccessControlEntry], deadline: Deadline) -> set[AccessControlEntry]:
    """The source's ACLs without the ALLOWs whose host matches no client there, but might on the target."""
    doubtful = {acl for acl in acls if not is_deny(acl) and needs_parsing(acl.host)}
    return acls - doubtful if doubtful and not range_support(source, deadline).matched else acls


def for_target(
    target: Cluster, wanted: TranslatedAcls, deadline: Deadline
) -> tuple[TranslatedAcls, list[MirrorProblem]]:
    """The ACLs with hosts that the target matches, and a problem if the target takes no ranges. An ALLOW for a range is
    then left out, and a DENY for a range applies to every host."""
    ranges = sorted({acl.host for acl in wanted.now | wanted.held_back if is_range(acl.host)})
    refused = ranges if ranges and not range_support(target, deadline).accepted else []

    def adapted(acls: set[AccessControlEntry]) -> set[AccessControlEntry]:
        allows = {acl for acl in acls if not is_deny(acl) and acl.host not in refused}
        return allows | {
            acl._replace(host=EVERY_NAME if acl.host in refused else java_spelling(acl.host))
            for acl in filter(is_deny, acls)
        }

    problem = MirrorProblem(
        "acls",
        f"the target cluster takes no ACLs for address ranges ({', '.join(refused[:_MAX_NAMED])}): the mirror "
        "leaves out the ALLOWs for ranges, and copies the DENYs for ranges as DENYs for every host",
        f"raise the target's metadata.version to {RANGES_SINCE}, or replace the ranges with addresses on the source",
    )
    return wanted._replace(now=adapted(wanted.now), held_back=adapted(wanted.held_back)), [problem] if refused else []


def missing_placeholders(
    closed: Iterable[tuple[AclResource, str]], acls: Iterable[AccessControlEntry]
) -> set[AccessControlEntry]:
    """A placeholder for each of the `closed` resources that none of `acls` covers."""
    index = AclIndex(acls)
    return {_placeholder(*resource) for resource in closed if not index.covers(*resource)}


def gaining_users(
    acls: Collection[AccessControlEntry],
    original: tuple[AclIndex, str],
    copy: tuple[AclIndex, str],
    operations: Collection[AclOperation] = (AclOperation.READ, AclOperation.WRITE),
) -> list[str]:
    """Return the principals of `acls` that may do one of the operations on the copy, but not on the original, from at
    least one host. Each topic is given by its cluster's ACLs and its name there."""
    hosts = {EVERYONE: {EVERY_NAME}}
    for acl in acls:
        hosts.setdefault(acl.principal, set()).add(acl.host)

    def gains(principal: str, host: str, operation: AclOperation) -> bool:
        on_copy, on_original = (
            index.decide(principal, host, operation, AclResource.TOPIC, name).allowed
            for index, name in (copy, original)
        )
        return on_copy and not on_original

    return sorted(
        principal
        for principal in hosts
        if any(gains(principal, host, one) for host in hosts[principal] | hosts[EVERYONE] for one in operations)
    )


def opened_by_patterns(
    originals: AclIndex, target_acls: Collection[AccessControlEntry], names: Mapping[str, str]
) -> dict[str, list[str]]:
    """Return the copies that a wildcard or prefixed ACL of the target opens to further users, with these users.
    `names`: of each copy, by its original. An ACL that names a copy is meant for that copy, and a user who may change
    ACLs can have any right."""
    target = AclIndex(target_acls)
    patterns = [
        acl
        for acl in target_acls
        if acl.resource_type == AclResource.TOPIC and (is_deny(acl) or name_scope(acl).is_prefix)
        if acl.principal == EVERYONE
        or not target.decide(acl.principal, acl.host, AclOperation.ALTER, AclResource.CLUSTER, CLUSTER_NAME).allowed
    ]
    allows, index = [acl for acl in patterns if not is_deny(acl)], AclIndex(patterns)
    gaining = {name: gaining_users(allows, (originals, old), (index, name)) for old, name in names.items() if allows}
    return {name: users for name, users in gaining.items() if users}


def opening_sentence(opened: Mapping[str, Sequence[str]]) -> str:
    users, topics = sorted({user for users in opened.values() for user in users}), sorted(opened)
    more_topics = f" and {len(topics) - 1:,} more topics" if len(topics) > 1 else ""
    return (
        f"wildcard or prefixed ACLs of this cluster let {', '.join(users[:_MAX_NAMED])} read or write topic "
        f"{topics[0]}{more_topics}, which the original's ACLs forbade"
    )
