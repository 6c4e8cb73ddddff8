"""Creating and deleting ACLs. An entry that exists already is created again without a record, as by Apache Kafka."""

from __future__ import annotations

from typing import Any, Final

from logctl.engine.controller.decision import Controller, Decision
from logctl.wire import errors
from logctl.wire.access_control import (
    ANY,
    CLUSTER_NAME,
    AccessControlEntry,
    AccessControlFilter,
    AclOperation,
    AclPermission,
    AclResource,
    PatternType,
)
from logctl.wire.addresses import network_of
from logctl.wire.errors import WireError
from logctl.wire.messages.create_acls import AclCreationResult, CreateAclsRequest, CreateAclsResponse
from logctl.wire.messages.delete_acls import (
    DeleteAclsFilter,
    DeleteAclsFilterResult,
    DeleteAclsMatchingAcl,
    DeleteAclsRequest,
    DeleteAclsResponse,
)
from logctl.wire.stored.access_control_entry_record import AccessControlEntryRecord
from logctl.wire.stored.remove_access_control_entry_record import RemoveAccessControlEntryRecord

CHANGES_MAX: Final = 10_000
"""As many entries one request may create or delete."""

_RANGES_SINCE_LEVEL: Final = 32
_RANGES_TOO_EARLY: Final = "An ACL for a range of addresses needs metadata.version 4.4-IV1 or later"
_RESOURCES: Final = frozenset(AclResource) - {ANY}
_OPERATIONS: Final = frozenset(AclOperation) - {ANY}
_PERMISSIONS: Final = frozenset(AclPermission) - {ANY}
_PATTERNS: Final = frozenset((PatternType.LITERAL, PatternType.PREFIXED))


def create_acls(controller: Controller, request: CreateAclsRequest) -> Decision[CreateAclsResponse]:
    """Each entry succeeds or fails on its own. Raises WireError POLICY_VIOLATION for too many."""
    _check_number(len(request.creations))
    known = set(controller.image.acls.values())
    records: list[Any] = []
    results = []
    for asked in request.creations:
        entry = AccessControlEntry(
            asked.resource_type,
            asked.resource_name,
            asked.resource_pattern_type,
            asked.principal,
            asked.host,
            asked.operation,
            asked.permission_type,
        )
        objection = _objection(entry)
        if objection:
            results.append(AclCreationResult(errors.INVALID_REQUEST, objection))
            continue
        if "/" in entry.host and controller.image.metadata_version < _RANGES_SINCE_LEVEL:
            results.append(AclCreationResult(errors.UNSUPPORTED_VERSION, _RANGES_TOO_EARLY))
            continue
        if entry not in known:
            known.add(entry)
            records.append(AccessControlEntryRecord(controller.new_uuid(), **entry._asdict()))
        results.append(AclCreationResult(errors.NONE, None))
    return Decision(records, CreateAclsResponse(results=results))


def _check_number(changes: int) -> None:
    if changes > CHANGES_MAX:
        raise WireError(errors.POLICY_VIOLATION, f"A request may change at most {CHANGES_MAX} ACLs, not {changes}")


def _objection(entry: AccessControlEntry) -> str:
    """Why there cannot be such an entry; empty when there can."""
    for code, known, what in (
        (entry.resource_type, _RESOURCES, "resource type"),
        (entry.pattern_type, _PATTERNS, "pattern type"),
        (entry.operation, _OPERATIONS, "operation"),
        (entry.permission_type, _PERMISSIONS, "permission type"),
    ):
        if code not in known:
            return f"An ACL cannot have {what} code {code}"
    if not entry.resource_name:
        return "The resource name of an ACL must not be empty"
    if entry.resource_type == AclResource.CLUSTER and entry.resource_name != CLUSTER_NAME:
        return f"An ACL for the resource type CLUSTER must have the resource name {CLUSTER_NAME}"
    if ":" not in entry.principal:
        return f"{entry.principal} is not a principal: its type is missing, as in User:{entry.principal}"
    if not entry.host:
        return "The host of an ACL must not be empty"
    if "/" in entry.host and network_of(entry.host) is None:
        return f"{entry.host} is not a range of addresses in CIDR notation, such as 10.0.0.0/8"
    return ""


def delete_acls(controller: Controller, request: DeleteAclsRequest) -> Decision[DeleteAclsResponse]:
    """Delete what matches any filter; each filter has the entries that it matches. Raises WireError as above."""
    acls = controller.image.acls
    going: dict[bytes, None] = {}
    results = []
    for asked in request.filters:
        objection = _unknown(asked)
        if objection:
            results.append(DeleteAclsFilterResult(errors.INVALID_REQUEST, objection, []))
            continue
        wanted = AccessControlFilter(
            asked.resource_type_filter,
            asked.resource_name_filter,
            asked.pattern_type_filter,
            asked.principal_filter,
            asked.host_filter,
            asked.operation,
            asked.permission_type,
        )
        found = {acl_id: entry for acl_id, entry in acls.items() if wanted.matches(entry)}
        going.update(dict.fromkeys(found))
        matching = [DeleteAclsMatchingAcl(errors.NONE, None, *entry) for entry in found.values()]
        results.append(DeleteAclsFilterResult(errors.NONE, None, matching))
    _check_number(len(going))
    records: list[Any] = [RemoveAccessControlEntryRecord(acl_id) for acl_id in going]
    return Decision(records, DeleteAclsResponse(filter_results=results))


def _unknown(asked: DeleteAclsFilter) -> str:
    for code, known, what in (
        (asked.resource_type_filter, AclResource, "resource type"),
        (asked.pattern_type_filter, PatternType, "pattern type"),
        (asked.operation, AclOperation, "operation"),
        (asked.permission_type, AclPermission, "permission type"),
    ):
        if code not in list(known):
            return f"The ACL filter has the unknown {what} code {code}"
    return ""
