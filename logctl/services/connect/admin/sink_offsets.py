"""Compares new offsets of a sink with the brokers' logs.

A worker commits the offsets of the partitions that exist and then refuses the request because of the others, and it
accepts any offset for a partition that exists.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.client.deadline import Deadline
from logctl.client.positions import ranges
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, LogctlError, NotFound
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.sink_lag import check_same_cluster
from logctl.services.connect.admin.status import Connector

_TIMEOUT_S: Final = 5.0
_OTHER_BROKERS: Final = "consumer.override.bootstrap.servers"
_NAMED_MAX: Final = 10


class UnknownPartitions(NotFound):
    """An offset is for a partition that does not exist."""


def check_sink_offsets(
    api: ConnectApi, connector: Connector, offsets: Mapping[str, str | None]
) -> tuple[Consequence, ...]:
    """Warnings of offsets outside the log, or that the brokers could not be asked. Raises UnknownPartitions."""
    positions = _positions(offsets) if connector.type == "sink" else {}
    if not positions:
        return ()
    unchecked = f"the partitions and offsets given for connector {connector.name} were not checked against the brokers"
    if _OTHER_BROKERS in connector.settings:
        return (warning("connector-offsets-unchecked", f"{unchecked}: the connector sets {_OTHER_BROKERS}"),)
    try:
        return _compare(api, positions, api.deadline.at_most(min(_TIMEOUT_S, api.deadline.left_s / 3)))
    except Cancelled, UnknownPartitions:
        raise
    except LogctlError as error:
        return (warning("connector-offsets-unchecked", f"{unchecked}: {error.message}"),)


def _compare(api: ConnectApi, positions: Mapping[tuple[str, int], int], deadline: Deadline) -> tuple[Consequence, ...]:
    check_same_cluster(api, deadline)
    snapshot = observe_topics(api.cluster, SnapshotRequest(tuple({topic for topic, _ in positions})), deadline)
    existing = {(name, partition.number) for name, topic in snapshot.topics.items() for partition in topic.partitions}
    unknown = [f"{key[0]}:{key[1]}" for key in positions if key not in existing and key[0] not in snapshot.failures]
    if unknown:
        message = f"no connector offset was changed, because these partitions do not exist: {abridged(unknown)}"
        raise UnknownPartitions(message, f"run {Command('topic describe')} to list a topic's partitions")
    for failure in snapshot.failures.values():
        raise failure
    return tuple(
        warning(
            "connector-offset-outside-log",
            f"offset {positions[topic, number]} is outside the log of {topic}:{number} (offsets {log.first} to "
            f"{log.end}); the sink connector would continue where its auto.offset.reset points, by default at the "
            "oldest record",
            "give an offset within the log",
            topic=topic,
            partition=number,
            offset=positions[topic, number],
        )
        for (topic, number), log in ranges(api.cluster, positions, False, deadline).items()
        if not log.first <= positions[topic, number] <= log.end
    )


def _positions(offsets: Mapping[str, str | None]) -> dict[tuple[str, int], int]:
    """Without removals, and without malformed entries, which the worker refuses before it commits any offset."""
    found = {}
    for key, value in offsets.items():
        partition = json.loads(key)
        try:
            position = int(json.loads(value or "{}")["kafka_offset"])
            found[str(partition["kafka_topic"]), int(partition["kafka_partition"])] = position
        except KeyError, TypeError, ValueError:
            continue
    return found


def abridged(names: list[str]) -> str:
    more = len(names) - _NAMED_MAX
    return ", ".join(names[:_NAMED_MAX]) + (f" and {more} more" if more > 0 else "")
