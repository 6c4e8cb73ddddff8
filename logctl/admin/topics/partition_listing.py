"""Partitions as front ends list them, with what is wrong."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.listings.cells import joined
from logctl.admin.listings.columns import LEADER, USEFUL, Column, frequency, plain, rate, size
from logctl.admin.listings.listing import Listing
from logctl.admin.topics.listing import OfMeasured

if TYPE_CHECKING:
    from logctl.admin.partitions.partitions import ObservedPartition
    from logctl.admin.topics.topics import FoundTopics


class PartitionUsage(TypedDict, total=False):
    size_bytes: Annotated[int | None, "size of the log on its leader's disk; null: not reported; absent: not read"]
    bytes_in_per_s: Annotated[float | None, "mean of the bytes written a second; null: unknown; absent: not read"]
    records_in_per_s: Annotated[float | None, "mean of the offsets added a second; null: unknown; absent: not read"]


class ListedPartition(PartitionUsage):
    name: Annotated[str, "TOPIC:PARTITION"]
    topic: str
    partition: int
    leader: Annotated[int | None, "broker id of the partition's leader; null: no leader"]
    leader_epoch: int
    replicas: Annotated[list[int], "broker ids of the replicas, the preferred leader first"]
    isr: Annotated[list[int], "broker ids of the in-sync replicas"]
    offline: Annotated[list[int], "broker ids of the replicas that cannot be reached"]
    adding: Annotated[list[int] | None, "broker ids of the replicas that a reassignment adds; null: not reported"]
    removing: Annotated[list[int] | None, "broker ids of the replicas that a reassignment removes; null: not reported"]
    min_isr: Annotated[int | None, "min.insync.replicas of the topic; null: not reported"]
    faults: Annotated[
        list[str], "the partition's faults: offline, under-replicated, under-min-isr, at-min-isr, no-preferred-leader"
    ]


LISTED = Listing(
    "partitions",
    ListedPartition,
    (
        plain("PARTITION", "name"),
        LEADER,
        Column("REPLICAS", lambda entry: joined(entry["replicas"])),
        Column("ISR", lambda entry: joined(entry["isr"])),
        plain("FAULTS", "faults", prose=True),
        plain("MIN-ISR", "min_isr", number=True, wide=True),
        Column("OFFLINE", lambda entry: joined(entry["offline"]), wide=True),
        Column("ADDING", lambda entry: joined(entry["adding"]), wide=True),
        Column("REMOVING", lambda entry: joined(entry["removing"]), wide=True),
        plain("EPOCH", "leader_epoch", number=True, wide=True),
    ),
    also=OfMeasured,
)

USAGE_COLUMNS: Final = (
    size("SIZE", "size_bytes"),
    rate("IN", "bytes_in_per_s"),
    frequency("RECORDS-IN", "records_in_per_s", spare=USEFUL),
)


MOVING: Final = Column("MOVING", lambda entry: _moving(entry), spare=USEFUL)
"""Which brokers a move adds and removes, in one column: '+3 -1'."""


def _moving(entry: Mapping[str, Any]) -> str | None:
    changed = [f"+{broker}" for broker in entry["adding"] or ()] + [f"-{broker}" for broker in entry["removing"] or ()]
    return " ".join(changed) or None


def items_of(selected: FoundTopics) -> Iterator[ListedPartition]:
    from logctl.admin.partitions.partitions import STILL, ObservedPartition

    moving = selected.moving or {}
    for topic in selected.topics:
        least = selected.min_isr.get(topic.name)
        for partition in topic.partitions:
            move = moving.get((topic.name, partition.number), STILL)
            yield _item(
                topic.name,
                ObservedPartition(partition, move, least, selected.live),
                has_moves=selected.moving is not None,
            )


def _item(topic: str, seen: ObservedPartition, has_moves: bool) -> ListedPartition:
    from logctl.admin.partitions.partitions import faults, place_text

    partition = seen.partition
    return {
        "name": place_text((topic, partition.number)),
        "topic": topic,
        "partition": partition.number,
        "leader": partition.leader,
        "leader_epoch": partition.leader_epoch,
        "replicas": list(partition.replicas),
        "isr": list(partition.isr),
        "offline": list(partition.offline),
        "adding": list(seen.move.adding) if has_moves else None,
        "removing": list(seen.move.removing) if has_moves else None,
        "min_isr": seen.min_isr,
        "faults": list(faults(seen)),
    }


def is_meant(item: ListedPartition, meant: Mapping[str, tuple[int, ...] | None]) -> bool:
    numbers = meant.get(item["topic"])
    return numbers is None or item["partition"] in numbers
