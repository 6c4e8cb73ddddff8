"""Checks what the sender of a request may do, and reports what was refused.

Without an authorizer everything is allowed. With one (`authorizer.class.name`) the ACLs of the metadata log decide
(`security/acl_index.py`). The listeners between nodes are for nodes: who connects there without logging in acts as a
node and is not checked; who has logged in does so with CLUSTER_ACTION, and is checked as on any other listener without
it. A request that another node has forwarded is checked for the client that sent it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from logctl.security import acl
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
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
_FETCH: Final = 1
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
    """`index` is None without an authorizer. `report(sentence)` writes a refusal to the node's log."""

    def __init__(self, index: AclIndex | None, report: Callable[[str], None]) -> None:
        self._index = index
        self.report = report
        self._reported: dict[str, _Reported] = {}
        self._entries: dict[bytes, AccessControlEntry] = {}
        self.listeners: list[Callable[[], None]] = []
        """Called after every change of ACLs: what was allowed once may be forbidden now."""

    @property
    def is_enabled(self) -> bool:
        return self._index is not None

    def attach(self, metadata: MetadataLog) -> None:
        """Follow the ACLs of the metadata log. It must not have started: a node may lead the quorum, and check requests
        that other nodes forward, before its own logs are open."""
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
            raise WireError(errors.CLUSTER_AUTHORIZATION_FAILED, f"API {api_key} has no row in the table of needs")
        if self._index is None:
            return
        need = acl.need_of(api_key)
        if not need.any_of or self._acts_as_node(peer):
            return
        if need.whole_request:
            allowed = any(
                all(self.may(request, *right, CLUSTER_NAME, reported=False) for right in rights)
                for rights in need.any_of
            )
            wanted = need.any_of[0][0]
        else:
            allowed = not (peer.is_node and api_key == _FETCH)
            wanted = AclOperation.CLUSTER_ACTION, AclResource.CLUSTER
        if not allowed:
            self.may(request, *wanted, CLUSTER_NAME)
            raise WireError(errors.CLUSTER_AUTHORIZATION_FAILED)

    def _acts_as_node(self, peer: Peer) -> bool:
        if not peer.is_node or peer.is_forwarded:
            return False
        if peer.principal == ANONYMOUS:
            return True
        assert self._index is not None
        action = AclOperation.CLUSTER_ACTION, AclResource.CLUSTER
        return self._index.decide(peer.principal, peer.host, *action, CLUSTER_NAME).allowed

    def may(
        self, request: Request[Any], operation: AclOperation, resource: AclResource, name: str, *, reported: bool = True
    ) -> bool:
        """May the sender do this to the thing called `name`? `reported`: a refusal is one, and not a filter's."""
        if self._index is None:
            return True
        peer = request.peer
        decision = self._index.decide(peer.principal, peer.host, operation, resource, name)
        if decision.allowed or self._acts_as_node(peer):
            return True
        if reported:
            self._refused(
                f"{peer.principal} from {peer.host} may not {operation.name} {resource.name} {name!r} "
                f"({API[request.api_key].name}): {decision.reason}",
                request.received_ms,
            )
        return False

    def _refused(self, sentence: str, now_ms: int) -> None:
        """Report it, or count it: clients repeat what was refused."""
        before = self._reported.get(sentence)
        if before is not None and now_ms - before.at_ms < _AGAIN_MS:
            before.more += 1
            return
        if len(self._reported) >= _REPORTED_MAX:
            self._reported.clear()
        self._reported[sentence] = _Reported(now_ms)
        self.report(
            f"{sentence}, {before.more} times more since the last report" if before and before.more else sentence
        )

    def may_on_cluster(self, request: Request[Any], operation: AclOperation) -> bool:
        """May the sender do this to the cluster? For what may be allowed in another way too: no refusal is logged."""
        return self.may(request, operation, AclResource.CLUSTER, CLUSTER_NAME, reported=False)

    def may_any(self, request: Request[Any], operation: AclOperation, resource: AclResource) -> bool:
        """Whether there is, or could be, a resource of that type to which the sender may do this."""
        peer = request.peer
        return (
            self._index is None
            or self._index.allows_any(peer.principal, peer.host, operation, resource)
            or self._acts_as_node(peer)
        )

    def operations(self, request: Request[Any], resource: AclResource, name: str) -> int:
        """What the sender may do to it, as the bit field of Metadata and its like: bit n is set when operation n is
        allowed. Without DESCRIBE it is 0."""
        if not self.may(request, AclOperation.DESCRIBE, resource, name, reported=False):
            return 0
        possible = acl.OPERATIONS_OF[resource]
        return sum(1 << one for one in possible if self.may(request, one, resource, name, reported=False))
