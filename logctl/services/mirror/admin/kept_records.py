"""Names the groups that skip or repeat records which only the target has, after `mirror resume` has kept them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import suppress

from logctl.admin.changes.consequence import Consequence, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.plugins import group_prefixes
from logctl.admin.records.sample import Span, glance
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied
from logctl.services.mirror.admin.finding import read_mirror
from logctl.services.mirror.admin.partition_progress import read_bounds
from logctl.services.mirror.admin.service_effects import failovers_in
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.control_json import stop_from_json
from logctl.services.mirror.model.group_records import GroupPartition, GroupRecord, group_records
from logctl.services.mirror.model.group_rules import GroupTranslation, GroupVerdict
from logctl.services.mirror.model.group_sync import plan_groups
from logctl.services.mirror.model.positions import read_positions, read_stored
from logctl.services.mirror.model.progress import StopCause, UnmatchedRecords


def resume_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield each group that has not read the records which the plan keeps."""
    for arguments in (step.arguments for step in plan.steps if step.action == "mirror.resume"):
        kept = {}
        stored = read_stored(session.cluster, arguments["mirror"], session.deadline)
        for topic, number, fields in arguments["stops"]:
            stop, entry = stop_from_json(fields), stored.get((topic, number))
            if stop.cause is StopCause.FOREIGN_RECORDS and stop.resumed is not None:
                first = min([entry.position.target_offset, *(gap.first for gap in entry.gaps)]) if entry else 0
                kept[topic, number] = _from_offset(stop.resumed.target_only, first)
        yield from _passing_groups(session, None, arguments["mirror"], kept, is_failover=False)


def failover_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield each group that continues behind kept records which it has not read, or before those that it has."""
    for source, definition, copied in failovers_in(plan, session):
        positions = read_positions(session.cluster, definition.name, session.deadline)
        kept = {
            partition: position.target_only
            for partition, position in positions.items()
            if position.target_only.records and partition[0] in copied
        }
        yield from _passing_groups(session, source, definition.name, kept, is_failover=True)


def _from_offset(span: UnmatchedRecords, offset: int) -> UnmatchedRecords:
    first = max(span.first, offset)
    return UnmatchedRecords(first, span.end, max(0, min(span.records, span.end - first)))


def _passing_groups(
    session: Session,
    source: Cluster | None,
    name: str,
    kept: Mapping[TopicPartition, UnmatchedRecords],
    *,
    is_failover: bool,
) -> Iterator[Consequence]:
    """Yield a warning for each group and topic. `kept`: the target's offsets, by partition of the source."""
    if not kept:
        return
    target, deadline = session.cluster, session.deadline
    _, definition, control = read_mirror(target, name, deadline)
    groups, own = plan_groups(source, target, definition, deadline), group_records(control)
    earlier: Mapping[GroupPartition, GroupRecord] = {}
    if source is not None and definition.reverses:
        with suppress(AccessDenied):
            earlier = group_records(read_control(source, definition.reverses, deadline))
    bounds, _ = read_bounds(target, {definition.target_topic(topic) for topic, _ in kept}, deadline)
    passed: dict[tuple[str, str], dict[int, UnmatchedRecords]] = {}
    repeated: dict[tuple[str, str], dict[int, range]] = {}
    for entry in groups.translations:
        if entry.partition not in kept or entry.verdict in (GroupVerdict.FOREIGN_OFFSET, GroupVerdict.LEFT_BEHIND):
            continue
        (topic, number), copy = entry.target_partition, bounds.get(entry.target_partition)
        read_to = _read_to(entry, own.get((entry.group, entry.partition)), earlier.get((entry.group, (topic, number))))
        unread = _from_offset(kept[entry.partition], max(read_to, copy.first if copy else 0))
        continues_before = is_failover and (entry.translation is None or entry.translation.offset <= unread.first)
        if unread.records and not continues_before:
            passed.setdefault((entry.group, topic), {})[number] = unread
        if is_failover and entry.translation and (again := range(entry.translation.offset, entry.own_commit or 0)):
            repeated.setdefault((entry.group, topic), {})[number] = again
    yield from (_repeated_warning(group, topic, ranges) for (group, topic), ranges in repeated.items())
    for (group, topic), spans in _with_records(session, passed):
        consequence = _passed_warning(group, topic, spans, "moves" if is_failover else "may move")
        advice = consequence.advice
        if not is_failover:  # a group that is behind at the failover reads the records itself
            advice = f"replay nothing unless the failover's preview names this group too; then, {advice}"
        yield consequence._replace(advice=advice)
    if groups.failures:
        yield unknown(f"other groups may pass kept records unread: no answer for {join_names(groups.failures)}")


def _with_records(
    session: Session, passed: Mapping[tuple[str, str], Mapping[int, UnmatchedRecords]]
) -> Iterator[tuple[tuple[str, str], dict[int, UnmatchedRecords]]]:
    """Yield the spans of each group and topic, without those that were read and hold no committed record."""
    for (group, topic), spans in passed.items():
        wanted = {(topic, number): Span(span.first, span.end) for number, span in spans.items()}
        samples, _ = glance(session.cluster, wanted, session.deadline.at_most(session.deadline.left_s / 4))
        empty = {number for (_, number), sample in samples.items() if not sample.records}
        if filled := {number: span for number, span in spans.items() if number not in empty}:
            yield (group, topic), filled


def _read_to(entry: GroupTranslation, own: GroupRecord | None, earlier: GroupRecord | None) -> int:
    """Return the target offset up to which the group is known to have read on the target. An offset that the mirror has
    written proves no reading; then the commit counts that the mirror has replaced, or else the last offset that the
    reversed mirror saw there."""
    if entry.target_offset is not None and (own is None or entry.target_offset not in own.written):
        return entry.target_offset
    if entry.own_commit is not None:
        return entry.own_commit
    return (earlier.source_offset or 0) if earlier else 0


def _repeated_warning(group: str, topic: str, spans: Mapping[int, range]) -> Consequence:
    records = sum(map(len, spans.values()))
    places = (f"offsets {span.start} to {span.stop - 1} of {topic}:{number}" for number, span in spans.items())
    message = (
        f"group {group} reads up to {counted(records, 'record')} again, because its offset on the source lies before "
        f"the offset of the first failover: {join_names(places, 10)}"
    )
    resets = (
        str(Command(t"group reset {group} --topic {topic}:{number} --to-offset {span.stop}"))
        for number, span in spans.items()
    )
    advice = f"to skip the records, run {join_names(resets, 10)} after the failover"
    return warning("kept-records-repeated", message, advice, group=group, topic=topic, records=records)


def _passed_warning(group: str, topic: str, spans: Mapping[int, UnmatchedRecords], verb: str) -> Consequence:
    records = sum(span.records for span in spans.values())
    places = (f"offsets {span.first} to {span.end - 1} of {topic}:{number}" for number, span in spans.items())
    offsets = ",".join(f"{number}:{span.first}-{span.end}" for number, span in spans.items())
    message = (
        f"the mirror {verb} group {group} past up to {counted(records, 'kept record')} that only the target has, and "
        f"that the group is not known to have read: {join_names(places, 10)}"
    )
    reading = Command(t"record consume {topic} --offsets {offsets} --isolation read_committed -o json")
    advice = f"to replay the records, give the group's application the output of {reading}"
    if prefix := next(filter(group.startswith, group_prefixes()), None):
        advice = (
            "a SQL query cannot replay single records: a table counts them only after a restart from the earliest "
            "offset; the results that a stream has written for them on the target are kept records of its result "
            "topic, so save those before any trim of that topic; records that have no result yet get one only if you "
            "empty that topic and restart the query from the earliest offset, so first read what "
            f"{Command(t'sql query restart {group.removeprefix(prefix)} --from earliest --dry-run')} says after the "
            "failover"
        )
    elif any(span.records < span.end - span.first for span in spans.values()):
        advice += "; these offsets also hold copied records, which the group may have read"
    return warning("kept-records-passed", message, advice, group=group, topic=topic, records=records, offsets=offsets)
