"""Reads the clock of the target's brokers. No request returns that time, but a transaction marker bears it."""

from __future__ import annotations

from typing import Final

from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.client.topic_table import TableWriter
from logctl.common.errors import DeadlineExceeded
from logctl.services.mirror.model.names import clock_transactional_id, control_topic

_FETCH: Final = fetch_options(committed=False, count=1)._replace(max_wait_ms=100)


def target_time_ms(target: Cluster, mirror: str, deadline: Deadline) -> int:
    """Commit a tombstone to the mirror's control topic, and return the time of the marker. Raises the target's errors.

    Readers of that topic do not wait for open transactions."""
    topic = control_topic(mirror)
    position = TableWriter(target, topic, clock_transactional_id(mirror), deadline).write([(b"clock", None)])
    reader = SpanReader(target, _FETCH, deadline.timeout_s)
    reader.add({(topic, 0): (position, None)})

    def end_at_deadline() -> None:
        if deadline.expired:
            reader.drop([(topic, 0)])

    reader.on_turn = end_at_deadline
    for event in reader.events():
        for _, header, _ in event.walked if isinstance(event, Portion) else ():
            if header.is_control:
                return header.max_timestamp
    raise DeadlineExceeded(f"the target's time is unknown: topic {topic} got no transaction marker {deadline.limit}")
