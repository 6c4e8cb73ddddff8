"""The high watermarks of partitions, from whichever nodes lead them, for the lag of share groups."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partition_lookup import replica_of
from logctl.engine.broker.request import END_OFFSET_LANE
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.list_offsets import ListOffsetsPartition, ListOffsetsRequest, ListOffsetsTopic
from logctl.wire.special_timestamps import LATEST

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

_TIMEOUT_MS: Final = 5_000
_CONSUMER: Final = -1

EndOffsets = dict[tuple[str, int], int | WireError]
"""By topic and partition."""


def find_end_offsets(broker: Broker, partitions: Iterable[tuple[str, int]], done: Callable[[EndOffsets], None]) -> None:
    """Call `done` with an offset or an error for each partition; at once, if no other node must be asked."""
    ends: EndOffsets = {}
    by_leader: dict[int, dict[str, list[ListOffsetsPartition]]] = {}
    for name, number in sorted(set(partitions)):
        try:
            leader = _leader(broker, name, number)
            if leader == broker.node_id:
                ends[name, number] = _local_end(broker, name, number)
            else:
                ends[name, number] = WireError(
                    errors.NETWORK_EXCEPTION, f"Broker {leader}, the leader, did not answer."
                )
                asked = ListOffsetsPartition(number, timestamp=LATEST)
                by_leader.setdefault(leader, {}).setdefault(name, []).append(asked)
        except WireError as error:
            ends[name, number] = error
    unanswered = set(by_leader)

    def on_response(leader: int, response: Any) -> None:
        for topic in response.topics if response is not None else ():
            for answer in topic.partitions:
                code = answer.error_code
                ends[topic.name, answer.partition_index] = WireError(code) if code else answer.offset
        unanswered.remove(leader)
        if not unanswered:
            done(ends)

    if not by_leader:
        done(ends)
    for leader, topics in by_leader.items():
        request = ListOffsetsRequest(_CONSUMER, topics=[ListOffsetsTopic(*topic) for topic in topics.items()])
        broker.send_to_node(leader, END_OFFSET_LANE, request, partial(on_response, leader), _TIMEOUT_MS)


def _leader(broker: Broker, name: str, number: int) -> int:
    topic = broker.image.topics.get(name)
    partition = topic.partitions.get(number) if topic else None
    if partition is None:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION)
    if partition.leader < 0:
        raise WireError(errors.LEADER_NOT_AVAILABLE)
    return partition.leader


def _local_end(broker: Broker, name: str, number: int) -> int:
    replica = replica_of(broker, name, number)
    replica.check_serving(-1)
    if not replica.is_established:
        raise WireError(errors.OFFSET_NOT_AVAILABLE)
    return replica.high_watermark
