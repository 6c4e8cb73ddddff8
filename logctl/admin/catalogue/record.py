"""Reads of the offsets of records."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Annotated, TypedDict

from logctl.admin.catalogue.read_registry import BY_TOPIC, Repeat, RowsFact, read
from logctl.admin.catalogue.topic_arguments import PartitionNumbers, TopicPatterns, TopicRegex
from logctl.admin.changes.arguments import Argument
from logctl.admin.listings.columns import USEFUL, Column, moment, plain
from logctl.admin.listings.listing import Listing, OfCluster, View
from logctl.admin.listings.units import time_reading
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.offsets import LogOffsets
    from logctl.client.positions import TopicPartition


class PartitionOffsets(TypedDict):
    name: Annotated[str, "the topic name and partition number, such as orders-0"]
    topic: str
    partition: int
    earliest: Annotated[int, "the partition's log start offset"]
    latest: Annotated[int, "the offset that the partition's next record will get"]
    stable: Annotated[int, "the last stable offset, up to which read_committed consumers can read"]
    offset: Annotated[int | None, "the offset found for the requested time; null if all records are older"]
    timestamp_ms: Annotated[int | None, "timestamp of the record found for the requested time; null if none was found"]
    leader_epoch: Annotated[int | None, "leader epoch of the record found for the requested time; null if unknown"]


OFFSETS = Listing(
    "partitions",
    PartitionOffsets,
    (
        plain("TOPIC", "topic"),
        plain("PARTITION", "partition", number=True),
        plain("EARLIEST", "earliest", number=True, spare=USEFUL),
        plain("LATEST", "latest", number=True),
        plain("STABLE", "stable", number=True, wide=True),
        plain("OFFSET", "offset", number=True),
        moment("TIME", "timestamp_ms"),
        Column("EPOCH", lambda entry: entry["leader_epoch"], True, True),
    ),
    also=OfCluster,
)


@read(
    OFFSETS,
    example="orders --time 2026-01-31T12:00:00Z",
    watch=Repeat(),
    fact=RowsFact("log_offsets", PartitionOffsets, narrowing=BY_TOPIC),
)
def offsets(
    session: Session,
    topics: TopicPatterns = (),
    *,
    regex: TopicRegex = None,
    time: Annotated[
        str | None,
        Argument(
            "The offset to look up: latest, earliest, max-timestamp, or a time as ISO 8601 or epoch milliseconds. "
            "Default: max-timestamp, or latest on brokers older than Apache Kafka 3.0.",
            "TIME",
        ),
    ] = None,
    partitions: PartitionNumbers = (),
    numbers: Annotated[
        str | None, Argument("Show only these partitions: comma-separated numbers.", "0,1", "--partitions", hidden=True)
    ] = None,
    exclude_internal: Annotated[
        bool, Argument("Leave out internal topics.", aliases=("--exclude-internal-topics",))
    ] = False,
) -> View:
    """Show the earliest and latest offsets of partitions, and the offset of the newest record or of a given time.

    Replaces kafka-get-offsets.
    """
    from logctl.admin.records.offsets import by_name, look_up, parse_when
    from logctl.admin.topics.topics import list_topics, selection_of

    when = None if time is None else parse_when(time)
    if when is not None and when >= 0 and session.on_terminal:
        session.front_end.note(time_reading(when))
    wanted = _numbers(partitions, numbers)
    meant = selection_of(topics, regex, internal=not exclude_internal)
    found = list_topics(session.cluster, meant, session.deadline)
    places = [(topic.name, one.number) for topic in found.topics for one in topic.partitions]
    places = [place for place in places if not wanted or place[1] in wanted]
    if not places and wanted:
        raise UsageError(f"no selected topic has partition {', '.join(map(str, sorted(wanted)))}")
    looked_up, failures = look_up(session.cluster, places, when, session.deadline)
    items = [_item(place, offsets) for place, offsets in looked_up.items()]
    return OFFSETS.view(items, {**found.failures, **by_name(failures)}, cluster_id=found.cluster_id)


def _numbers(partitions: Sequence[int], text: str | None) -> set[int]:
    try:
        return {*partitions, *(int(number) for number in (text or "").split(",") if number.strip())}
    except ValueError:
        raise UsageError(f"--partitions {text}: expected comma-separated partition numbers") from None


def _item(place: TopicPartition, offsets: LogOffsets) -> PartitionOffsets:
    spot = offsets.wanted
    return {
        "name": f"{place[0]}-{place[1]}",
        "topic": place[0],
        "partition": place[1],
        "earliest": offsets.earliest,
        "latest": offsets.latest,
        "stable": offsets.stable,
        "offset": spot.offset if spot.offset >= 0 else None,
        "timestamp_ms": spot.timestamp_ms if spot.timestamp_ms >= 0 else None,
        "leader_epoch": spot.leader_epoch if spot.leader_epoch >= 0 else None,
    }
