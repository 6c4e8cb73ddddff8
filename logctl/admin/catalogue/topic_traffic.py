"""Adds past write rates to the listings of partitions and of topics' sizes."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import with_noun
from logctl.admin.topics.partition_listing import USAGE_COLUMNS
from logctl.client.deadline import now_ms
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.catalogue.topic_facts import TopicGrowthFacts
    from logctl.admin.contexts.session import Session
    from logctl.admin.listings.listing import View
    from logctl.admin.topics.size_sums import Grouping
    from logctl.admin.topics.sizes import Sizes
    from logctl.client.deadline import Deadline
    from logctl.client.positions import TopicPartition
    from logctl.client.routing import Cluster

_DAY_MS: Final = 86_400_000
_UNASKED_TIMEOUT_S: Final = 8.0
_PARTITIONS_PER_S: Final = 1000
"""The wait for figures that were not asked for grows by a second for so many partitions."""


class PartitionRates(NamedTuple):
    """Mean writes a second; a partition whose rate is unknown is left out. `spans_ms`: the time that the records
    cover, where it may be shorter than the period. `notes`: the period, and what is missing."""

    of_bytes: Mapping[TopicPartition, float]
    of_records: Mapping[TopicPartition, float]
    spans_ms: Mapping[TopicPartition, int]
    notes: list[str]


class TopicRates(NamedTuple):
    """The same by topic, for the topics whose partitions all have a rate in bytes."""

    of_bytes: Mapping[str, float]
    spans_ms: Mapping[str, int]
    notes: list[str]


def period_ms_since(since: str) -> int:
    """Return the time from --since until now. Raises UsageError."""
    from logctl.common.times import parse_time_ms

    present_ms = now_ms()
    period_ms = present_ms - parse_time_ms(since, expects_past=True, present_ms=present_ms, short_number="age")
    if period_ms <= 0:
        raise UsageError(f"--since {since} is not in the past", "give an age such as 6h, or an earlier time")
    return period_ms


def partition_rates(
    cluster: Cluster,
    places: Collection[TopicPartition],
    sizes: Mapping[TopicPartition, int],
    period_ms: int,
    deadline: Deadline,
) -> PartitionRates:
    """Return the past writes of partitions with these sizes on their leaders. Failures become notes."""
    from logctl.admin.moves.past_traffic import past_writes

    filled = [place for place in places if sizes.get(place) != 0]
    try:
        past = past_writes(cluster, filled, sizes, period_ms, deadline)
    except LogctlError as error:
        return PartitionRates({}, {}, {}, [f"the write rates are unknown: {error.message}"])
    idle = {place: 0.0 for place in places if place not in past.record_rates and place not in past.gaps}
    notes = [f"write rates are means of the last {duration_text(period_ms)}, by the records' timestamps"]
    if past.short_topics:
        notes[0] += f"; the records cover less time in {with_noun('topic', sorted(past.short_topics))}"
    for reason in sorted({*past.gaps.values()}):
        topics = sorted({topic for (topic, _), why in past.gaps.items() if why == reason})
        notes.append(f"write rates are missing for {with_noun('topic', topics)}: {reason}")
    if past.undescribed:
        topics = sorted(past.undescribed)
        notes.append(f"rates in bytes may be too low for {with_noun('topic', topics)}: the settings could not be read")
    return PartitionRates({**idle, **past.byte_rates}, {**idle, **past.record_rates}, past.spans_ms, notes)


def with_partition_usage(session: Session, period_ms: int, is_asked_for: bool, view: View) -> View:
    """Add the sizes and write rates to a list of partitions. What cannot be read is unknown, and named in a note."""
    places = [(item["topic"], item["partition"]) for item in view.items]
    wait_s = _UNASKED_TIMEOUT_S + len(places) / _PARTITIONS_PER_S
    deadline = session.deadline if is_asked_for else session.deadline.at_most(wait_s)
    led = {(item["topic"], item["partition"]): item["leader"] for item in view.items if item["leader"] is not None}
    sizes, rates = _sizes_and_rates(session.cluster, led, period_ms, deadline)
    if not is_asked_for and deadline.elapsed_s > wait_s / 4 and len(rates.of_bytes) < len(led):
        rates.notes.append("--usage waits longer for the missing figures")
    items = [
        {
            **item,
            "size_bytes": sizes.get(place),
            "bytes_in_per_s": _rounded(rates.of_bytes.get(place)),
            "records_in_per_s": _rounded(rates.of_records.get(place)),
        }
        for place, item in zip(places, view.items, strict=True)
    ]
    # People read the faults last; in CSV, the earlier columns keep their places.
    at = [column.title for column in view.columns].index("FAULTS") if session.on_terminal else len(view.columns)
    columns = (*view.columns[:at], *USAGE_COLUMNS, *view.columns[at:])
    return view._replace(
        items=items, columns=columns, extra={**view.extra, "notes": rates.notes}, footnotes=rates.notes
    )


def _sizes_and_rates(
    cluster: Cluster, leaders: Mapping[TopicPartition, int], period_ms: int, deadline: Deadline
) -> tuple[Mapping[TopicPartition, int], PartitionRates]:
    from logctl.admin.topics.sizes import partition_sizes

    if not leaders:
        return {}, PartitionRates({}, {}, {}, [])
    known = cluster.by_leader(leaders)  # the listing may not have come from a Metadata request
    try:
        if stale := {place[0] for broker, own in known.items() for place in own if leaders[place] != broker}:
            cluster.refresh(deadline, sorted(stale))
    except LogctlError as error:
        return {}, PartitionRates({}, {}, {}, [f"sizes and write rates are unknown: {error.message}"])
    sizes, notes = partition_sizes(cluster, leaders, deadline.at_most(deadline.left_s / 3))
    rates = partition_rates(cluster, leaders, sizes, period_ms, deadline)
    return sizes, rates._replace(notes=[*rates.notes, *notes])


def _rounded(rate: float | None) -> float | None:
    return None if rate is None else round(rate, 4)


def topic_rates(session: Session, found: Sizes, period_ms: int) -> TopicRates:
    """Return the past writes of the topics whose sizes were just read."""
    from logctl.admin.topics.byte_rates import sizes_on_leaders

    sizes = {place: size for place, (_, size) in sizes_on_leaders(found.sample).items()}
    rates = partition_rates(session.cluster, sizes, sizes, period_ms, session.deadline)
    of_bytes, spans_ms = {}, {}
    for topic in found.topics:
        places = [(topic.name, number) for number in range(topic.partitions)]
        if all(place in rates.of_bytes for place in places):
            of_bytes[topic.name] = sum(rates.of_bytes[place] for place in places)
            written = (place for place in places if rates.of_bytes[place])
            spans_ms[topic.name] = max((rates.spans_ms.get(place, period_ms) for place in written), default=period_ms)
    return TopicRates(of_bytes, spans_ms, rates.notes)


def sums_view(session: Session, view: View, grouping: Grouping, rates: Mapping[str, float]) -> View:
    """Turn the view of the topics' sizes into that of their sums."""
    from logctl.admin.journal.owners import read_owners
    from logctl.admin.topics.listing import topic_owner
    from logctl.admin.topics.size_sums import sum_columns, sums

    errors, notes = dict(view.errors), list(view.footnotes)
    if grouping.by == "prefix":
        names = {item["name"]: grouping.prefix_of(item["name"]) for item in view.items}
    else:
        owners = read_owners(session)
        names = {item["name"]: topic_owner(owners, item["name"])["owner"] for item in view.items}
        if owners.error:
            message = f"the owners are unknown, so all topics count as unassigned: {owners.error.message}"
            errors["owners"] = type(owners.error)(message, owners.error.hint)
        elif not any(names.values()):
            notes.append(f"no topic has an owner; {Command('state apply')} records the `owner` of each state file")
    return view._replace(
        items=sums(view.items, names, rates, grouping.prefixes),
        columns=sum_columns(grouping, view.columns),
        errors=errors,
        extra={**view.extra, "notes": notes},
        footnotes=notes,
        related=None,
    )


def topic_growth(session: Session) -> list[TopicGrowthFacts]:
    """Return each topic's size and its writes of the last week, the largest topic first. A figure that cannot be
    read is None."""
    from logctl.admin.topics.sizes import Sizes, topic_sizes
    from logctl.admin.topics.topics import TopicSelection, list_topics
    from logctl.client.connection.link import NotOffered

    try:
        found = topic_sizes(session.cluster, TopicSelection(), session.deadline)
        topics = list(found.sample.topics.values())
    except AccessDenied, NotOffered:
        found, topics = Sizes([], {}, None), list_topics(session.cluster, TopicSelection(), session.deadline).topics
    sizes, (rates, spans_ms, _) = {size.name: size for size in found.topics}, topic_rates(session, found, 7 * _DAY_MS)
    topics = sorted(topics, key=lambda topic: -sizes[topic.name].all_bytes if topic.name in sizes else 0)
    busiest = sorted((topic.name for topic in topics), key=lambda name: -rates.get(name, 0))
    write_ranks = {name: rank for rank, name in enumerate(busiest, 1)}
    return [
        {
            "name": topic.name,
            "internal": topic.internal,
            "size_bytes": size.total_bytes if size else None,
            "disk_bytes": size.all_bytes if size and size.complete else None,
            "written_bytes_per_day": round(rates[topic.name] * _DAY_MS / 1000) if topic.name in rates else None,
            "period_ms": spans_ms.get(topic.name, 7 * _DAY_MS),
            "size_rank": rank,
            "write_rank": write_ranks[topic.name],
        }
        for rank, topic in enumerate(topics, 1)
        for size in [sizes.get(topic.name)]
    ]
