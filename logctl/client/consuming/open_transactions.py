"""Finds the open transactions that end a read of committed records before the end of a partition.

A broker serves no committed record behind the first record of an open transaction. If such records exist, the read
waits briefly for the transaction's end. If only open and aborted transactions follow, the read lacks nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.deadline import Deadline, wait_until
from logctl.client.positions import Range, TopicPartition, list_offsets
from logctl.client.reading import together
from logctl.client.routing import Cluster
from logctl.wire.records import CONTROL_ABORT, control_type
from logctl.wire.special_timestamps import EARLIEST, LATEST

_LOOK_S: Final = 2.0
_WAIT_S: Final = 2.0
_NAMED: Final = 5


class OpenTransaction(NamedTuple):
    """`offset`: where the transaction begins. `hides_records`: committed records follow it, or may."""

    offset: int
    hides_records: bool


def settled_ranges(
    cluster: Cluster, partitions: Sequence[TopicPartition], deadline: Deadline
) -> tuple[dict[TopicPartition, Range], dict[TopicPartition, OpenTransaction]]:
    """Return the committed range of each partition, and the transactions that end a range early."""

    def offsets(places: Iterable[TopicPartition], when: int, committed: bool) -> dict[TopicPartition, int]:
        return list_offsets(cluster, dict.fromkeys(places, when), committed, deadline)

    ends, firsts, stable = together(
        cluster,
        lambda: offsets(partitions, LATEST, False),
        lambda: offsets(partitions, EARLIEST, True),
        lambda: offsets(partitions, LATEST, True),
    )

    def blocked(places: Iterable[TopicPartition]) -> list[TopicPartition]:
        if behind := [place for place in places if stable[place] < ends[place]]:
            stable.update(offsets(behind, LATEST, True))
        return [place for place in behind if stable[place] < ends[place]]

    spans = {place: (stable[place], ends[place]) for place in blocked(partitions)}
    hiding = _with_committed_records(cluster, spans, deadline.timeout_s) if spans else set()
    wait_until(lambda: not blocked(hiding), deadline.at_most(min(_WAIT_S, deadline.left_s / 2)))
    still_open = {
        place: OpenTransaction(stable[place], place in hiding) for place in spans if stable[place] < ends[place]
    }
    return {place: Range(firsts[place], stable[place]) for place in partitions}, still_open


def _with_committed_records(
    cluster: Cluster, spans: Mapping[TopicPartition, tuple[int, int]], timeout_s: float
) -> set[TopicPartition]:
    """Return the partitions that have committed records in their span, or that were not read to its end in time."""
    reader, patience = SpanReader(cluster, fetch_options(committed=False), timeout_s), Deadline(_LOOK_S)
    reader.add(spans)
    suspects, undecided = set(spans), {place: set[int]() for place in spans}
    for portion in (event for event in reader.events() if isinstance(event, Portion)):
        if (producers := undecided.get(place := portion.partition)) is None:
            continue
        if _commits_records(portion, producers):
            del undecided[place]
        elif portion.until >= spans[place][1]:
            del undecided[place]
            suspects.remove(place)
        if not undecided or patience.expired:
            break
    return suspects


def _commits_records(portion: Portion, producers: set[int]) -> bool:
    """Return whether the portion has records outside transactions, or commits records. `producers` collects the
    producers whose transactions have records and no marker yet."""
    for batch, header, _ in portion.walked:
        if header.base_offset >= portion.until:
            break
        if header.is_control:
            if header.producer_id in producers and control_type(batch)[0] != CONTROL_ABORT:
                return True
            producers.discard(header.producer_id)
        elif header.is_transactional:
            producers.add(header.producer_id)
        else:
            return True
    return False


def open_transactions_text(offsets: Mapping[TopicPartition, int]) -> str:
    """Return 'an open transaction ends the read of orders:0 at offset 7'."""
    places = [f"{topic}:{number} at offset {offset}" for (topic, number), offset in sorted(offsets.items())]
    more = f", and of {len(places) - _NAMED:,} more partitions" if len(places) > _NAMED else ""
    return f"an open transaction ends the read of {', '.join(places[:_NAMED])}{more}"
