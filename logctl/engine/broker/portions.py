"""Reads of thousands of topics or partitions, spread over several ticks so that other connections are served.

A handler writes such a read as a generator, which yields the cost of each item and returns the answer. Costs are fixed
estimates in microseconds, so the portions do not depend on a clock. At any `yield` a topic may be deleted or a leader
may change, and the generator is dropped there if its connection closes.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partitions.purgatory import PortionedOperation
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

Work = Generator[int, None, Answer]

PORTION_US: Final = 10_000
LOOKUP_US: Final = 10
"""For an item whose answer is in memory."""
FILE_READ_US: Final = 80
_OPEN_LOG_US: Final = 300


def in_portions(broker: Broker, request: Request[Any], work: Work, now_ms: int) -> Answer:
    """Return the answer if the work fits into one portion. Otherwise park the request, and reply after the last one."""
    answer = _portion(work)
    if answer is not None:
        return answer
    broker.waiting.park(PortionedOperation(request, _later_portions(broker, request, work), broker.waiting, now_ms))
    return PARKED


def log_access_us(broker: Broker, topic: str, partition: int) -> int:
    """Return the cost of reaching a partition's log, which may have to be opened."""
    replica = broker.replicas.get(topic, partition)
    return LOOKUP_US if replica is None or replica.awake else _OPEN_LOG_US


def _portion(work: Work) -> Answer | None:
    """Do one portion, and return the answer, or None if work remains."""
    spent_us = 0
    try:
        while spent_us <= PORTION_US:
            spent_us += next(work)
    except StopIteration as end:
        return end.value
    return None


def _later_portions(broker: Broker, request: Request[Any], work: Work) -> Iterator[None]:
    try:
        while (answer := broker.run_counted(request, partial(_portion, work))) is None:
            yield
    except WireError as error:
        broker.refuse(request, error)
    else:
        if answer is not PARKED:  # else the work has parked the request to wait for something else
            broker.reply(request, answer)
