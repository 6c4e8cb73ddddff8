"""Responses of a connection that are held until a flush, and their correction when an append behind them is lost."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple, Protocol

from logctl.engine.broker.partitions.delayed_produce import DelayedResponse
from logctl.engine.broker.partitions.pending_writes import AfterAppend, Lost
from logctl.engine.broker.request import AfterFlush, Request
from logctl.engine.broker.request_codec import answer_parts


class Doubt(Protocol):
    """Behind an answer whose append may yet be lost."""

    def instead(self, answer: bytes, lost: Lost) -> bytes | None:
        """What to send now that appends are lost; None to close the connection."""


@dataclass(slots=True)
class HeldResponses:
    """Answers that leave with a flush, or with what is in front of them (ticket 0)."""

    ticket: int
    parts: list[Any]
    doubts: list[Doubt | None]


class Rewritten(NamedTuple):
    """The doubt behind an answer of the general path."""

    request: Request[Any]
    answer: AfterFlush | AfterAppend

    def instead(self, answer: bytes, lost: Lost) -> bytes | None:
        response = self.answer.without(lost) if isinstance(self.answer, AfterAppend) else self.answer.failure()
        if response is None or not answer:
            return None if response is None else answer
        return b"".join(answer_parts(self.request, response))


class _AlsoLost(NamedTuple):
    """The doubt behind an answer that was corrected once already: what was lost then stays lost."""

    doubt: Doubt
    before: Lost

    def instead(self, answer: bytes, lost: Lost) -> bytes | None:
        return self.doubt.instead(answer, lambda replica: self.before(replica) or lost(replica))


def split_delayed(
    ticket: int, parts: list[Any], doubts: list[Doubt | None]
) -> Iterator[HeldResponses | DelayedResponse]:
    """Delayed responses one by one, runs of others between them."""
    first = 0
    for index, part in enumerate(parts):
        if isinstance(part, DelayedResponse):
            if first < index:
                yield HeldResponses(ticket, parts[first:index], doubts[first:index])
            yield part
            first = index + 1
    if first < len(parts):
        yield HeldResponses(ticket, parts[first:], doubts[first:])


def correct_lost(parts: list[Any], doubts: list[Doubt | None], lost: Lost) -> bool:
    """Replace the answers whose appends are lost; False when one of them must close the connection instead."""
    for index, doubt in enumerate(doubts):
        if doubt is not None:
            replacement = doubt.instead(parts[index], lost)
            if replacement is None:
                return False
            if replacement != parts[index]:
                parts[index], doubts[index] = replacement, _AlsoLost(doubt, lost)
    return True
