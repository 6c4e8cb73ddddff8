"""First and last offsets of partitions, the offset of the newest record, and the offset at a time: `record offsets`.

Each leader gets four ListOffsets requests, each for all of its partitions, and a record's offset is then checked by
reading (`client/consuming/time_search.py`). A partition without an answer is reported with the reason, beside the
others.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from logctl.client.admin.partition_offsets import OffsetAndTimestamp, spots_at
from logctl.client.coordinators import newest
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError, OperationFailed
from logctl.common.times import parse_time_ms
from logctl.wire.special_timestamps import EARLIEST, LATEST, MAX_TIMESTAMP

_WORDS: Final = {
    "latest": LATEST,
    "end": LATEST,
    "earliest": EARLIEST,
    "beginning": EARLIEST,
    "max-timestamp": MAX_TIMESTAMP,
    "earliest-local": -4,
    "latest-tiered": -5,
    "earliest-pending-upload": -6,
}
_SINCE_VERSION: Final = {MAX_TIMESTAMP: (7, "3.0"), -4: (8, "3.5"), -5: (9, "3.9"), -6: (11, "4.2")}
"""Special time -> the first version of ListOffsets that understands it, and the Apache Kafka release that has it."""


def list_offsets_timestamp(text: str) -> int:
    """'latest', 'earliest', 'max-timestamp', 'earliest-local', 'latest-tiered', 'earliest-pending-upload', one of
    kafka-get-offsets' numbers for them, or a time, as ListOffsets wants it. Raises UsageError."""
    word = text.strip()
    if word in _WORDS:
        return _WORDS[word]
    if word in {str(number) for number in _WORDS.values()}:
        return int(word)
    return parse_time_ms(word, f"; or {', '.join(_WORDS)}", short_number="ms")


class LogOffsets(NamedTuple):
    """What there is to know of one partition. `wanted`: the spot that was asked for."""

    earliest: int
    latest: int
    stable: int
    wanted: OffsetAndTimestamp


def look_up(
    cluster: Cluster, places: Iterable[TopicPartition], when: int | None, deadline: Deadline
) -> tuple[dict[TopicPartition, LogOffsets], dict[TopicPartition, LogctlError]]:
    """Beginning, end, last stable offset and the spot at `when` of each partition, and why others cannot be determined.
    Without `when`, the newest record is found without a long search.

    Raises NotOffered for a special time that the cluster does not know.
    """
    from logctl.client.consuming.time_search import newest_records, records_at_time

    asked = list(places)
    timestamp = default_when(cluster, deadline) if when is None else when
    _check_known(cluster, timestamp, deadline)
    failures: dict[TopicPartition, LogctlError] = {}
    looks: list[dict[TopicPartition, OffsetAndTimestamp]] = []
    for edge, committed in ((EARLIEST, False), (LATEST, False), (LATEST, True)):
        spots = spots_at(cluster, [place for place in asked if place not in failures], edge, committed, deadline)
        failures.update(spots.failures)
        looks.append(spots.found)
    earliest, latest, stable = looks
    held = {place: Range(earliest[place].offset, latest[place].offset) for place in asked if place not in failures}
    if timestamp >= 0:
        spots = records_at_time(cluster, held, timestamp, deadline)
    elif timestamp == MAX_TIMESTAMP:
        spots = newest_records(cluster, held, deadline, is_exhaustive=when is not None)
    else:
        spots = spots_at(cluster, held, timestamp, False, deadline)
    failures.update(spots.failures)
    wanted = spots.found
    whole = {
        place: LogOffsets(earliest[place].offset, latest[place].offset, stable[place].offset, wanted[place])
        for place in asked
        if place not in failures
    }
    return whole, failures


def default_when(cluster: Cluster, deadline: Deadline) -> int:
    """The newest record, or the end on a cluster that cannot find that record."""
    return MAX_TIMESTAMP if newest(cluster, "ListOffsets", deadline) >= _SINCE_VERSION[MAX_TIMESTAMP][0] else LATEST


def _check_known(cluster: Cluster, when: int, deadline: Deadline) -> None:
    version, release = _SINCE_VERSION.get(when, (0, ""))
    if newest(cluster, "ListOffsets", deadline) < version:
        word = next(word for word, number in _WORDS.items() if number == when)
        raise OperationFailed(
            f"this cluster does not support the offset specification {word} (ListOffsets version {version}), which "
            f"needs Apache Kafka {release} or later"
        )


def by_name(failures: Mapping[TopicPartition, LogctlError]) -> dict[str, LogctlError]:
    """Failures as a listing wants them."""
    return {f"{topic}-{number}": error for (topic, number), error in failures.items()}
