"""What the describe requests of consumer, share and streams groups have in common: rights, errors and durability."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any, NamedTuple

from logctl.engine.broker.coordinators.delayed_reply import Later, answer_when_durable
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.security.acl import AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.coordinators.partition import CoordinatorPartition
    from logctl.engine.broker.groups.shard import Shard
    from logctl.wire.schema import Message


class GroupDescriber(NamedTuple):
    """The messages of one API. `describe(broker, request, shard, group_id)` returns a group's entry and the topics that
    the entry names, or raises WireError."""

    response_type: Callable[..., Message]
    entry_type: Callable[..., Any]
    describe: Callable[[Broker, Request[Any], Shard, str], tuple[Any, Iterable[str]]]

    def handle(self, broker: Broker, request: Request[Any], now_ms: int) -> Answer:
        """Respond once what the entries say is durable."""
        coordinators: list[CoordinatorPartition[Shard]] = []
        entries = [self._entry(broker, request, group_id, coordinators) for group_id in request.body.group_ids]
        answer_when_durable(coordinators, Later(broker, request), self.response_type(groups=entries), now_ms)
        return PARKED

    def refused(self, request: Request[Any], error: WireError) -> Message:
        """The whole request was refused: every group says so."""
        return self.response_type(groups=[self._refusal(group_id, error) for group_id in request.body.group_ids])

    def _entry(
        self, broker: Broker, request: Request[Any], group_id: str, coordinators: list[CoordinatorPartition[Shard]]
    ) -> Any:
        try:
            broker.require(request, AclOperation.DESCRIBE, AclResource.GROUP, group_id)
            if not group_id:
                raise WireError(errors.INVALID_GROUP_ID)
            coordinators.append(broker.groups.coordinator(group_id))
            entry, topics = self.describe(broker, request, coordinators[-1].shard, group_id)
            if not all(broker.may(request, AclOperation.DESCRIBE, AclResource.TOPIC, name) for name in sorted(topics)):
                message = "The group uses topics that the client may not describe."
                raise WireError(errors.TOPIC_AUTHORIZATION_FAILED, message)
        except WireError as error:
            return self._refusal(group_id, error)
        if request.body.include_authorized_operations:
            entry.authorized_operations = broker.operations(request, AclResource.GROUP, group_id)
        return entry

    def _refusal(self, group_id: str, error: WireError) -> Any:
        return self.entry_type(error_code=error.code, error_message=error.message, group_id=group_id)
