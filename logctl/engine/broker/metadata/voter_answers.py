"""Answering requests that change the voters: they are parked until the change is committed or refused."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.wire import errors
from logctl.wire.api import API
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.metadata.voter_changes import Done, VoterChanges
    from logctl.wire.schema import Message

Change = Callable[["VoterChanges", "Done"], None]


def answer_change(
    broker: Broker, request: Request[Any], change: Change, granted: Callable[[], Message] | None = None
) -> Answer:
    """`granted` words the answer to a change that was made; without it, it is one without an error. Raises WireError
    when the change is refused at once."""
    if broker.metadata.is_leader and not broker.quorum_channel.addresses.own:
        raise WireError(
            errors.UNSUPPORTED_VERSION,
            "The voters cannot be changed while this node is configured as a single-node quorum: first give the node a "
            "listener for other nodes (controller.listener.names) and raise kraft.version to 1",
        )

    def done(refusal: WireError | None) -> None:
        if refusal is None:
            broker.reply(request, granted() if granted is not None else _granted(request))
        else:
            broker.refuse(request, refusal)

    change(broker.voter_changes, done)
    return PARKED


def _granted(request: Request[Any]) -> Message:
    response = API[request.api_key].response()
    if hasattr(response, "error_message"):
        response.error_message = None
    return response
