"""Checks what the sender of a request may do, and reports what was refused.

Without an authorizer everything is allowed. With one (`authorizer.class.name`) the ACLs of the metadata log decide
(`security/acl_index.py`). The principal is checked on every listener, User:ANONYMOUS too; a node is a principal with
CLUSTER_ACTION. A request that another node has forwarded is checked for the client that sent it.

A controller listener serves before the node has read all committed ACLs. Until then only super users are allowed, as in
Apache Kafka: the ACL that denies may be in the unread part of the log.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.log_levels import PERMITS, LogLevels
from logctl.engine.broker.request import HERE
from logctl.security import acl
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.security.acl_index import AuthorizationResult
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.broker.request import Peer, Request
    from logctl.engine.controller.decision import TokenSettings
    from logctl.engine.controller.image import Image
    from logctl.security.acl_index import AclIndex
    from logctl.wire.access_control import AccessControlEntry

ANONYMOUS: Final = "User:ANONYMOUS"
FORBIDDEN: Final = {
    AclResource.TOPIC: errors.TOPIC_AUTHORIZATION_FAILED,
    AclResource.GROUP: errors.GROUP_AUTHORIZATION_FAILED,
    AclResource.CLUSTER: errors.CLUSTER_AUTHORIZATION_FAILED,
    AclResource.TRANSACTIONAL_ID: errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
}
"""The error code for a denied operation, by resource type."""
_AT_CONTROLLER: Final = {1: AclOperation.CLUSTER_ACTION, 60: AclOperation.ALTER}
"""The rights on the cluster that Fetch and DescribeCluster need at a controller listener."""
_NOT_LOADED: Final = AuthorizationResult(False, "until the ACLs are loaded, only super.users are allowed")
_OF_ACLS: Final = (18, 19)
"""The records that create and remove an ACL."""
_AGAIN_MS: Final = 60_000
"""The same refusal is reported once in this time."""
_REPORTED_MAX: Final = 1000


def token_requester(peer: Peer, settings: TokenSettings) -> str:
    """The principal of a request about delegation tokens. Raises WireError: a token must not prolong itself."""
    if peer.principal == ANONYMOUS or peer.by_token:
        raise WireError(errors.DELEGATION_TOKEN_REQUEST_NOT_ALLOWED)
    if not settings.secret_key:
        raise WireError(errors.DELEGATION_TOKEN_AUTH_DISABLED)
    return peer.principal


@dataclass(slots=True)
class _Reported:
    """A refusal in the node's log, and how often it came again."""

    at_ms: int
    more: int = 0


class Authorization:
    """`index` is None without an authorizer. `report(message)` writes a refusal to the node's log."""

    def __init__(self, index: AclIndex | None, report: Callable[[str], None], levels: LogLevels) -> None:
        self._index = index
        self._levels = levels
        self.report = report
        self._reported: dict[str, _Reported] = {}
        self._entries: dict[bytes, AccessControlEntry] = {}
        self.is_loaded = True
        """False from `attach` on, until the node has caught up with the metadata log."""
        self.listeners: list[Callable[[], None]] = []
        """Called after every change of ACLs: what was allowed once may be forbidden now."""

    @property
    def is_enabled(self) -> bool:
        return self._index is not None

    def attach(self, metadata: MetadataLog) -> None:
        """Follow the ACLs of the metadata log. It must not have started: a node may lead the quorum, and check requests
        that other nodes forward, before its own logs are open."""
        self.is_loaded = False
        self.follow(metadata.image.acls)
        metadata.listeners.append(self._image_changed)

    def _image_changed(self, old: Image, new: Image, records: list[Any] | None) -> None:
        if old.acls is not new.acls:
            self.follow(new.acls, records)

    def follow(self, acls: Mapping[bytes, AccessControlEntry], records: Iterable[Any] | None = None) -> None:
        """Take over the ACLs of an image. `records` lead to it from the one before, as far as is known."""
        if self._index is None:
            return
        named = {bytes(record.id) for record in records or () if record.api_key in _OF_ACLS}
        changed = self._take(acls, named)
        if len(self._entries) != len(acls) or records is None:
            changed = self._take(acls, self._entries.keys() ^ acls.keys()) or changed
        if changed:
            self.recheck()

    def recheck(self) -> None:
        """Make every connection's next requests take the general path, which checks and logs them."""
        for listener in self.listeners:
            listener()

    def _take(self, acls: Mapping[bytes, AccessControlEntry], ids: Iterable[bytes]) -> bool:
        assert self._index is not None
        changed = False
        for acl_id in ids:
            before, after = self._entries.get(acl_id), acls.get(acl_id)
            if before == after:
                continue
            changed = True
            if before is not None:
                self._index.remove(self._entries.pop(acl_id))
            if after is not None:
                self._index.add(after)
                self._entries[acl_id] = after
        return changed

    def check(self, request: Request[Any]) -> None:
        """What can be decided before the content of the request is looked at. Raises WireError."""
        api_key, peer = request.api_key, request.peer
        if api_key not in acl.KEYS:
            message = f"No permission is defined for API key {api_key}, so no ACL can allow the request"
            raise WireError(errors.CLUSTER_AUTHORIZATION_FAILED, message)
        if peer.at_controller and not peer.is_forwarded:
            request.from_node = self.may_on_cluster(request, AclOperation.CLUSTER_ACTION)
        if self._index is None:
            return
        need = acl.need_of(api_key)
        if peer.at_controller and api_key in _AT_CONTROLLER:
            need = acl.Need((((_AT_CONTROLLER[api_key], AclResource.CLUSTER),),))
        if not need.any_of or not need.whole_request:
            return
        if not any(all(self.may_on_cluster(request, operation) for operation, _ in rights) for rights in need.any_of):
            self.may(request, *need.any_of[0][0], CLUSTER_NAME)
            raise WireError(errors.CLUSTER_AUTHORIZATION_FAILED)

    def may(
        self, request: Request[Any], operation: AclOperation, resource: AclResource, name: str, *, reported: bool = True
    ) -> bool:
        """Return whether the sender may do this to the resource `name`.

        `reported`: log a denial. Pass False when filtering a listing.
        """
        peer = request.peer
        if self._index is None or peer is HERE:
            return True
        if self.is_loaded or peer.principal in self._index.super_users:
            decision = self._index.decide(peer.principal, peer.host, operation, resource, name)
        else:
            decision = _NOT_LOADED
        if decision.allowed:
            if reported and PERMITS not in self._levels.hidden:
                permit = f"may {operation.name} {resource.name} {name!r} ({API[request.api_key].name})"
                self._levels.log_event(PERMITS, f"{peer.principal} from {peer.host} {permit}: {decision.reason}")
            return True
        if reported:
            remedy = ""
            if operation is AclOperation.CLUSTER_ACTION:
                users = ";".join([*sorted(self._index.super_users), peer.principal])
                remedy = f". If only brokers and controllers use this principal, set super.users={users}"
            self._refused(
                f"{peer.principal} from {peer.host} may not {operation.name} {resource.name} {name!r} "
                f"({API[request.api_key].name}): {decision.reason}{remedy}",
                request.received_ms,
            )
        return False

    def _refused(self, message: str, now_ms: int) -> None:
        """Report it, or count it: clients repeat what was refused."""
        before = self._reported.get(message)
        if before is not None and now_ms - before.at_ms < _AGAIN_MS:
            before.more += 1
            return
        if len(self._reported) >= _REPORTED_MAX:
            self._reported.clear()
        self._reported[message] = _Reported(now_ms)
        repeats = f" (denied {before.more} more times since the last report)" if before and before.more else ""
        self.report(message + repeats)

    def may_on_cluster(self, request: Request[Any], operation: AclOperation) -> bool:
        """May the sender do this to the cluster? For what may be allowed in another way too: no refusal is logged."""
        return self.may(request, operation, AclResource.CLUSTER, CLUSTER_NAME, reported=False)

    def may_any(self, request: Request[Any], operation: AclOperation, resource: AclResource) -> bool:
        """Whether there is, or could be, a resource of that type to which the sender may do this."""
        peer = request.peer
        return self._index is None or self._index.allows_any(peer.principal, peer.host, operation, resource)

    def operations(self, request: Request[Any], resource: AclResource, name: str) -> int:
        """What the sender may do to it, as the bit field of Metadata and its like: bit n is set when operation n is
        allowed. Without DESCRIBE it is 0."""
        if not self.may(request, AclOperation.DESCRIBE, resource, name, reported=False):
            return 0
        possible = acl.OPERATIONS_OF[resource]
        return sum(1 << one for one in possible if self.may(request, one, resource, name, reported=False))
