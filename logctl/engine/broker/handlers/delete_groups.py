"""DeleteGroups (42), versions 0 to 3: remove groups without members, and their offsets.

Each group succeeds or fails on its own: NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND. The answer leaves when the tombstones are
on disk. A share group is removed after the share coordinator has deleted its state; if that fails, the group stays, and
repeating the request completes the deletion.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire.errors import WireError
from logctl.wire.messages.delete_groups import DeletableGroupResult, DeleteGroupsRequest, DeleteGroupsResponse

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.groups.shard import Shard
    from logctl.engine.broker.groups.share.state_changes import StateChange

API_KEY = 42
VERSIONS = (0, 3)


def handle(broker: Broker, request: Request[DeleteGroupsRequest], now_ms: int) -> Answer:
    coordinators: list[CoordinatorPartition[Shard]] = []
    results = {name: DeletableGroupResult(name) for name in request.body.groups_names}
    share_groups: list[str] = []
    for name, outcome in results.items():
        try:
            broker.require(request, AclOperation.DELETE, AclResource.GROUP, name)
            group = broker.groups.coordinator(name).shard.groups.get(name)
            if group is not None and group.kind == "share":
                share_groups.append(name)
            else:
                coordinators.append(_delete(broker, name, now_ms))
        except WireError as error:
            outcome.error_code, outcome.error_message = error.code, error.message
    response = DeleteGroupsResponse(results=list(results.values()))
    reply = _AfterShareGroups(broker, request, [results[name] for name in share_groups])
    answer_when_durable(coordinators, reply, response, now_ms)
    return PARKED


def _delete(broker: Broker, group_id: str, now_ms: int) -> CoordinatorPartition[Shard]:
    return broker.groups.change(group_id, now_ms, lambda shard, result: shard.delete_group(result, group_id))[0]


class _AfterShareGroups(Later):
    """Deletes the share groups of a request, fills in their `outcomes`, and then responds."""

    def __init__(
        self, broker: Broker, request: Request[DeleteGroupsRequest], outcomes: list[DeletableGroupResult]
    ) -> None:
        super().__init__(broker, request)
        self._pending = {outcome.group_id: outcome for outcome in outcomes}

    def __call__(self, response: DeleteGroupsResponse) -> None:
        if not self._pending:
            super().__call__(response)
            return
        from logctl.engine.broker.groups.share.state_changes import StateDeletion

        for group_id in list(self._pending):
            self._broker.share_state_changes.submit(StateDeletion(group_id, partial(self._on_deletion, response)))

    def _on_deletion(self, response: DeleteGroupsResponse, change: StateChange) -> None:
        outcome = self._pending.pop(change.group_id)
        if change.error is not None:
            outcome.error_code, outcome.error_message = change.error.code, change.error.message
        if not self._pending:
            super().__call__(response)


def refused(request: Request[DeleteGroupsRequest], error: WireError) -> DeleteGroupsResponse:
    """The whole request was refused: every group says so."""
    names = request.body.groups_names
    return DeleteGroupsResponse(results=[DeletableGroupResult(name, error.code, error.message) for name in names])
