"""How the copies differ from their source topics at a failover: a mirror carries neither a trim nor tiering."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import chain
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.admin.partition_progress import read_bounds
from logctl.services.mirror.admin.service_effects import failovers_in
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.copy_settings import effective_values
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import UnmatchedRecords
from logctl.services.mirror.model.source_starts import SourceStarts, is_trim_reported, last_seen_starts
from logctl.services.mirror.model.topic_records import StoredTopic, stored_topics
from logctl.services.mirror.model.topic_settings import RETENTION_BYTES, RETENTION_MS, expires_by_time
from logctl.tier.names import TOPIC_SWITCH

_LOCAL_LIMITS: Final = (
    ("local.retention.ms", "--local-retention", "ms"),
    ("local.retention.bytes", "--local-size", ""),
)

_SourceSettings = Mapping[str, Mapping[str, str]]


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the copies that are not tiered or not trimmed like their source topics. Without the source, tiering is
    unknown, and trims are judged by what the mirror has stored."""
    for source, definition, copied in failovers_in(plan, session):
        session.deadline.renew()
        try:
            stored = stored_topics(read_control(session.cluster, definition.name, session.deadline))
            if source is None:
                yield from _of_lost_source(session, definition, {topic: stored[topic] for topic in copied})
            else:
                yield from _of_source(session, source, definition, {topic: stored[topic] for topic in copied})
        except (AccessDenied, OperationFailed, DeadlineExceeded) as error:
            yield unknown(f"cannot check whether the source has tiered or trimmed the topics: {error.message}")


def _of_source(
    session: Session, source: Cluster, definition: MirrorDefinition, stored: Mapping[str, StoredTopic]
) -> Iterator[Consequence]:
    found = topic_settings(source, sorted(stored), session.deadline)
    settings = {topic: entry.values for topic, entry in found.items() if isinstance(entry, TopicSettings)}
    if unread := sorted(found.keys() - settings.keys()):
        yield unknown(f"cannot check whether the source has tiered or trimmed {join_names(unread)}")
    yield from _untiered(session, definition, settings)
    ids = {topic: target_id for topic in settings if is_trim_reported(topic) and (target_id := stored[topic].target_id)}
    if ids:
        starts = SourceStarts(source, session.cluster, definition).read(ids, session.deadline)
        yield from _untrimmed(session, definition, starts, settings)


def _of_lost_source(
    session: Session, definition: MirrorDefinition, stored: Mapping[str, StoredTopic]
) -> Iterator[Consequence]:
    """The copies' settings stand for those of the source."""
    trimmed = {topic: record for topic, record in stored.items() if record.source_firsts}
    if not trimmed:
        return
    found = topic_settings(session.cluster, sorted(map(definition.target_topic, trimmed)), session.deadline)
    settings = {
        topic: effective_values(entry.values, record.held_back)
        for topic, record in sorted(trimmed.items())
        if isinstance(entry := found.get(definition.target_topic(topic)), TopicSettings)
    }
    starts = last_seen_starts(session.cluster, definition, trimmed, session.deadline)
    yield from _untrimmed(session, definition, starts, settings)


def _untiered(session: Session, definition: MirrorDefinition, settings: _SourceSettings) -> Iterator[Consequence]:
    """Yield one warning, with a command for each combination of local limits."""
    tiered = {
        definition.target_topic(topic): values
        for topic, values in settings.items()
        if values.get(TOPIC_SWITCH) == "true"
    }
    by_options: dict[tuple[str, ...], list[str]] = {}
    for copy, present in sorted(topic_settings(session.cluster, tiered, session.deadline).items()):
        if not isinstance(present, TopicSettings) or present.values.get(TOPIC_SWITCH) != "true":
            limits = ((option, int(tiered[copy].get(name, "-2")), unit) for name, option, unit in _LOCAL_LIMITS)
            options = tuple(word for option, value, unit in limits if value > 0 for word in (option, f"{value}{unit}"))
            by_options.setdefault(options, []).append(copy)
    if copies := sorted(chain.from_iterable(by_options.values())):
        commands = (str(Command(t"tier enable {names} {list(options)}")) for options, names in by_options.items())
        message = (
            f"the source tiers {join_names(copies, 10)}, but the target does not, so all records stay on the "
            "target's disks"
        )
        advice = f"after the failover, when the target's brokers have a remote store, run {', '.join(commands)}"
        yield warning("copies-not-tiered", message, advice, topics=copies)


def _untrimmed(
    session: Session, definition: MirrorDefinition, starts: Mapping[TopicPartition, int], settings: _SourceSettings
) -> Iterator[Consequence]:
    """Yield each copy with records before the source's start that the source's retention.ms does not explain. With a
    retention.bytes, the deletion may be ordinary, so the consequence is a note."""
    target, deadline = session.cluster, session.deadline
    if not starts:
        return
    bounds, _ = read_bounds(target, {copy for copy, _ in starts}, deadline)
    positions = read_positions(target, definition.name, deadline)
    surplus: dict[str, dict[int, range]] = {}
    for (copy, number), start in sorted(starts.items()):
        if (held := bounds.get((copy, number))) and held.first < start:
            surplus.setdefault(copy, {})[number] = range(held.first, start)
    for topic, values in settings.items():
        copy = definition.target_topic(topic)
        spans = surplus.get(copy, {})
        if spans and expires_by_time(values):
            cutoff_ms = max(0, now_ms() - int(values[RETENTION_MS]))
            unexpired = spots_at(target, [(copy, number) for number in spans], cutoff_ms, False, deadline).found
            expired = {number for (_, number), spot in unexpired.items() if not 0 <= spot.offset < spans[number].stop}
            spans = {number: span for number, span in spans.items() if number not in expired}
        if spans:
            own = {n: positions[topic, n].target_only for n in spans if (topic, n) in positions}
            kept = {n: _part_in(records, spans[n]) for n, records in own.items() if records.records}
            is_size_limited = int(values.get(RETENTION_BYTES, "-1")) >= 0
            yield _trim_consequence(
                copy, spans, {n: part for n, part in kept.items() if part.records}, is_size_limited=is_size_limited
            )


def _part_in(records: UnmatchedRecords, span: range) -> UnmatchedRecords:
    first, end = max(records.first, span.start), min(records.end, span.stop)
    return UnmatchedRecords(first, end, max(0, min(records.records, end - first)))


def _trim_consequence(
    copy: str, spans: Mapping[int, range], kept: Mapping[int, UnmatchedRecords], *, is_size_limited: bool
) -> Consequence:
    """Return the consequence for a copy's surplus. `kept`: the records in the spans that only the target has had."""
    records = sum(map(len, spans.values()))
    cause = f"by a trim or by {RETENTION_BYTES}" if is_size_limited else "before they expired"
    message = (
        f"topic {copy} still has up to {counted(records, 'record')} that the source has deleted {cause}; if the "
        "source topic was filled again, as by recomputing a query, the target has the old and the new records"
    )
    commands = (
        str(Command(t"topic trim {copy}:{number} --before-offset {span.stop}")) for number, span in spans.items()
    )
    advice = f"to delete them, run after the failover and before consumers or queries start: {', '.join(commands)}"
    if kept:
        offsets = ",".join(f"{number}:{span.first}-{span.end}" for number, span in kept.items())
        reading = Command(t"record consume {copy} --offsets {offsets} --isolation read_committed -o json")
        advice = (
            "the trim also deletes records which `mirror resume` has kept, and which the source never had, so first "
            f"save the output of {reading}"
            f"; {advice}; if a connector's new snapshot or a recomputed table has filled the topic, the new records "
            "already hold those changes, and loading the saved output would count them twice; in any other topic, "
            f"give the saved output to {Command(t'record produce {copy} --json')}"
        )
        if any(span.records < span.end - span.first for span in kept.values()):
            advice += "; the output also holds copied records, so remove those first"
    severity = Severity.NOTE if is_size_limited else Severity.WARNING
    return Consequence("copies-not-trimmed", severity, message, {"topic": copy, "records": records}, advice)
