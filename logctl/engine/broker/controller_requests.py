"""Asking the controller on behalf of a client: the request waits until what was decided is committed."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from logctl.engine.broker.request import PARKED, Answer, Request

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.controller.decision import Controller, Decision

Decide = Callable[["Controller"], "Decision[Any]"]
Complete = Callable[[Any], Any]


def answer_decided(
    broker: Broker, request: Request[Any], decide: Decide, *, complete: Complete = lambda _: None
) -> Answer:
    """Park the request until the decision is committed, then let `complete` add to its response and send that.

    A decision that is lost on its way gets the refusal of its API. Raises WireError when it is refused at once.
    """

    def decided(decision: Decision[Any]) -> None:
        complete(decision.response)
        broker.reply(request, decision.response)

    broker.metadata.decide(decide, decided, lambda error: broker.refuse(request, error))
    return PARKED
