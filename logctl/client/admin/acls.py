"""ACLs: describe, create and delete them, and find out whether their host may be a range of addresses (KIP-1276).

Apache Kafka before 4.4 stores any text as a host and compares it as text, so a range there matches no client.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from logctl.client.capabilities import ask_each
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import VENDOR_HINT, Trait, description_of
from logctl.client.routing import Cluster, item_codes, refusal_in, top_level
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError
from logctl.wire.access_control import ANY, AccessControlEntry, AclOperation
from logctl.wire.addresses import java_spelling, network_of

RANGES_SINCE: Final = "4.4-IV1"
_RANGES_SINCE_LEVEL: Final = 32
_METADATA_VERSION: Final = "metadata.version"
_PER_REQUEST: Final = 500


def describe_acls(
    cluster: Cluster, subject: str, deadline: Deadline, permission: int = ANY
) -> list[AccessControlEntry] | LogctlError:
    """Return every ACL with this permission, or the refusal, whose message begins with `subject`.

    A cluster that lists accounts by number is asked again, with the filter that returns their names.
    """
    acls = _describe(cluster, None, permission, subject, deadline)
    if isinstance(acls, LogctlError) or not description_of(cluster, deadline).fact(Trait.PRINCIPAL_NAMES).obstacle:
        return acls
    named = _describe(cluster, "UserV2:*", permission, subject, deadline)
    if isinstance(named, LogctlError):
        return named
    named = [acl._replace(principal=acl.principal.replace("UserV2:", "User:", 1)) for acl in named]
    return list(dict.fromkeys([*named, *(acl for acl in acls if not is_account_number(acl.principal))]))


def is_account_number(principal: str) -> bool:
    return re.fullmatch(r"User:\d+", principal) is not None


def _describe(
    cluster: Cluster, principal: str | None, permission: int, subject: str, deadline: Deadline
) -> list[AccessControlEntry] | LogctlError:
    from logctl.wire.messages.describe_acls import DescribeAclsRequest

    response = cluster.ask(DescribeAclsRequest(ANY, None, ANY, principal, None, ANY, permission), deadline)
    return refusal_in(response, subject) or [
        AccessControlEntry(
            resource.resource_type,
            resource.resource_name,
            resource.pattern_type,
            acl.principal,
            acl.host,
            acl.operation,
            acl.permission_type,
        )
        for resource in response.resources
        for acl in resource.acls
    ]


def create_acls(
    cluster: Cluster, subjects: Mapping[AccessControlEntry, str], deadline: Deadline, *, retry: bool = True
) -> Iterator[LogctlError | None]:
    """Create the ACLs, and yield the refusal of each or None; a caller that stops sends no further request.

    `subjects`: how the refusal of each ACL begins. `retry`: also when the results name another controller.
    """
    from logctl.wire.messages.create_acls import AclCreation, CreateAclsRequest

    for acls in _parts(list(subjects)):
        request = CreateAclsRequest([AclCreation(*acl) for acl in acls])
        results = cluster.ask(request, deadline, item_codes("results") if retry else top_level).results
        if len(results) != len(acls):
            yield from (_without_result(subjects[acl]) for acl in acls)
            continue
        for acl, result in zip(acls, results, strict=True):
            error = refusal_in(result, subjects[acl])
            if error and acl.operation == AclOperation.TWO_PHASE_COMMIT and not isinstance(error, AccessDenied):
                error.hint = "the operation two-phase-commit needs Apache Kafka 4.1 or later"
            yield error


def delete_acls(
    cluster: Cluster, subjects: Mapping[AccessControlEntry, str], deadline: Deadline, *, retry: bool = True
) -> Iterator[LogctlError | None]:
    """Delete the ACLs, and yield the refusal of each or None. The arguments are those of `create_acls`.

    Each ACL is deleted by a filter that matches no other ACL. An ACL that is already gone is no error.
    """
    from logctl.wire.messages.delete_acls import DeleteAclsFilter, DeleteAclsRequest

    for acls in _parts(list(subjects)):
        request = DeleteAclsRequest([DeleteAclsFilter(*acl) for acl in acls])
        results = cluster.ask(request, deadline, item_codes("filter_results") if retry else top_level).filter_results
        if len(results) != len(acls):
            yield from (_without_result(subjects[acl]) for acl in acls)
            continue
        for acl, result in zip(acls, results, strict=True):
            refusals = (refusal_in(part, subjects[acl]) for part in result.matching_acls)
            yield refusal_in(result, subjects[acl]) or next(filter(None, refusals), None)


def _without_result(subject: str) -> NotOffered:
    reason = "the cluster returned no result, so its authorizer may not allow changes through the Kafka protocol"
    return NotOffered(f"{subject}: {reason}", f"check with {Command('acl list')}, and {VENDOR_HINT}")


def _parts(acls: list[AccessControlEntry]) -> Iterator[list[AccessControlEntry]]:
    return (acls[start : start + _PER_REQUEST] for start in range(0, len(acls), _PER_REQUEST))


class RangeSupport(NamedTuple):
    """A cluster's support for address ranges in ACLs.

    `accepted`: the finalized metadata.version allows new ACLs with a range. `matched`: every broker is recent enough to
    match clients against a stored range.
    """

    accepted: bool
    matched: bool


def range_support(cluster: Cluster, deadline: Deadline) -> RangeSupport:
    """Return the cluster's support for address ranges, from the brokers' features.

    A cluster with ZooKeeper has no metadata.version, and so no support. Raises a broker's error if no broker answers.
    """
    cluster.refresh(deadline)
    gathered = ask_each(cluster, deadline)
    if not gathered.answers:
        raise next(iter(gathered.missing.values()))
    answers = gathered.answers.values()
    finalized = max(answers, key=lambda answer: answer.finalized_features_epoch).finalized_features
    level = max((feature.max_version_level for feature in finalized if feature.name == _METADATA_VERSION), default=0)
    supported = min(
        max(
            (feature.max_version for feature in answer.supported_features if feature.name == _METADATA_VERSION),
            default=0,
        )
        for answer in answers
    )
    return RangeSupport(level >= _RANGES_SINCE_LEVEL, supported >= _RANGES_SINCE_LEVEL)


def is_range(host: str) -> bool:
    return "/" in host and network_of(host) is not None


def needs_parsing(host: str) -> bool:
    """Return whether a broker that compares hosts as text misses the clients that this host names."""
    return is_range(host) or host != java_spelling(host)
