"""What compaction can remove now, what it must leave, and which groups will miss tombstones."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, guards_records, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.topic_transition import TopicTransition, net_transitions
from logctl.admin.compaction.cleaner_settings import TEMPORARY, closing_advice, open_triggers
from logctl.admin.compaction.compaction import compaction_status
from logctl.admin.compaction.replicas import assigned_replicas, partitions_text, uncompacted_replicas
from logctl.admin.compaction.segment_roll import TRANSACTIONAL_PREFIX
from logctl.admin.compaction.superseded import ending_with_repeats, sample_keys
from logctl.admin.contexts.session import Session
from logctl.admin.effects.topic_budget import estimated_in_time
from logctl.admin.groups.unread_records import GroupPositions, groups_text
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.records.last_write import newest_timestamps
from logctl.admin.topics.topic_writers import observed_writes
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition, by_topic, list_offsets, ranges
from logctl.common.advice import Command

_POLICY: Final = "cleanup.policy"
_LAG: Final = "min.compaction.lag.ms"
_TOMBSTONE_AGE: Final = "delete.retention.ms"
_TOPICS_ASSESSED: Final = 5
_QUIET_MS: Final = 60_000
_WATCH_S: Final = 1.0


@guards_records
def begun_compaction_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the consequences for every topic that is compacted from now on, and `unchecked` for the topics in which
    records without a key could not be looked for."""
    advice = (
        "make the change when the records can be read, for fewer topics at once, or with a login that may read them"
    )
    begun = {name: transition for name, transition in _changed(plan).items() if _begins_compaction(transition)}
    for entry in _estimates(plan, session, list(begun), {}, begun):
        if entry.kind == "unknown" and "topics" in entry.fields:
            message = f"{entry.message}; compaction deletes all records without a key"
            yield warning("unchecked", message, advice, topics=entry.fields["topics"])
        else:
            yield entry
    hidden = (entry for entry in plan.transitions if entry.after.is_hidden and entry.source.kind != "topic")
    if any(map(_begins_compaction, hidden)):
        message = "topics that this user cannot read may be compacted too, and lose all records without a key"
        yield warning("unchecked", message, advice)


def compaction_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the consequences for compacted topics that are triggered, or that keep tombstones for less."""
    triggered: dict[str, list[int]] = {}
    for step in plan.steps:
        if step.action in ("compaction.trigger", "compaction.hurry"):
            for topic, number in step.arguments["places"]:
                triggered.setdefault(topic, []).append(number)
    changed = {name: transition for name, transition in _changed(plan).items() if not _begins_compaction(transition)}
    topics, limit = [*triggered, *changed], plan.list_limit(_TOPICS_ASSESSED)
    yield from _estimates(plan, session, topics[:limit], triggered, changed)
    if rest := topics[limit:]:
        yield unknown(f"the effect on the compaction of {join_names(rest)} was not estimated", topics=rest)


def _changed(plan: Plan) -> dict[str, TopicTransition]:
    """Return the existing topics that are compacted afterwards, and get another policy or age of tombstones."""
    return {
        transition.after.name: transition
        for transition in net_transitions(plan.transitions)
        if transition.is_measurable and any(map(transition.changes, (_POLICY, _TOMBSTONE_AGE)))
        if "compact" in (transition.after.setting(_POLICY) or "")
    }


def _begins_compaction(transition: TopicTransition) -> bool:
    before, after = transition.before or transition.after, transition.after
    return "compact" in (after.setting(_POLICY) or "") and "compact" not in (before.setting(_POLICY) or "")


def _estimates(
    plan: Plan,
    session: Session,
    topics: Sequence[str],
    triggered: Mapping[str, Sequence[int]],
    changed: Mapping[str, TopicTransition],
) -> Iterator[Consequence]:
    if not topics:
        return
    cluster, positions = session.cluster, GroupPositions(session, topics)
    metadata = cluster.refresh(session.deadline, topics)
    entities = [Entity("topic", topic) for topic in topics]
    described = describe_each(cluster, entities, session.deadline, [_POLICY, _LAG, _TOMBSTONE_AGE]).answers
    is_erasure = any(step.action == "compaction.prove" for step in plan.steps)
    by_name = {topic.name: topic for topic in metadata.topics}

    def estimate(batch: Sequence[str]) -> Iterator[Consequence]:
        topic = by_name[batch[0]]
        configs = described.get(Entity("topic", topic.name), ())
        present = {config.name: config.value for config in configs if config.value is not None}
        settings = present | (changed[topic.name].after.settings if topic.name in changed else {})
        if not present or "compact" not in settings.get(_POLICY, ""):
            return
        partitions = [(topic.name, number) for number in triggered.get(topic.name, range(len(topic.partitions)))]
        if is_erasure:  # the sample does not have the plan's tombstones yet
            yield from _held(session, partitions, settings)[0]
        elif topic.name in triggered or "compact" not in present.get(_POLICY, ""):
            yield from _removable(session, partitions, settings, is_trigger=topic.name in triggered)
        yield from _missed_tombstones(session, partitions, settings, positions)

    yield from estimated_in_time("the compaction", list(by_name), estimate, session.deadline)


def absent_replica_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the replicas that a trigger cannot compact, because they are down or out of sync."""
    places = {(topic, number) for step in plan.steps for topic, number in step.arguments.get("places", ())}
    yield from uncompacted_replicas(assigned_replicas(session.cluster, places, session.deadline), "will not be")


@notes_only
def triggered_size_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield how much data a triggered compaction reads, and the share that is not compacted yet."""
    steps = [step for step in plan.steps if step.action in ("compaction.trigger", "compaction.hurry")]
    if not (places := {(topic, number) for step in steps for topic, number in step.arguments["places"]}):
        return
    status = compaction_status(session.cluster, sorted({topic for topic, _ in places}), session.deadline)
    leaders = [replica for replica in status.replicas if replica.is_leader and replica.place in places]
    if len(leaders) < len(places) or any(replica.size_bytes is None for replica in leaders):
        return
    size_bytes, dirty_bytes = sum(replica.size_bytes or 0 for replica in leaders), None
    message = f"selects {counted(len(places), 'partition')} with {size_text(size_bytes)}"
    if size_bytes and all(replica.dirty_bytes is not None for replica in leaders):
        dirty_bytes = sum((replica.dirty_bytes or 0) + (replica.held_bytes or 0) for replica in leaders)
        message += f"; not compacted yet: {min(1.0, dirty_bytes / size_bytes):.0%} ({size_text(dirty_bytes)})"
    yield note("compaction-size", message, partitions=len(places), size_bytes=size_bytes, dirty_bytes=dirty_bytes)


def active_segment_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what becomes of the active segments on a cluster that closes them only on a write."""
    for arguments in (step.arguments for step in plan.steps if step.action == "compaction.hurry"):
        places = [(topic, number) for topic, number in arguments["places"]]
        if arguments.get("closes_segments"):
            yield from _marker_consequences(session, places)
        elif not arguments.get("tombstones"):
            yield from _quiet_consequences(session, places)


def _marker_consequences(session: Session, places: Sequence[TopicPartition]) -> Iterator[Consequence]:
    """Yield the markers, and the groups that have yet to reach them. A librdkafka consumer that closes commits past a
    marker that it has fetched ahead, and so skips the records before the marker."""
    message = (
        "an empty transaction closes the active segments; its marker takes one offset in each partition, "
        f"and needs the write permission on the transactional ids {TRANSACTIONAL_PREFIX}*"
    )
    advice = "a librdkafka consumer that later starts before the marker, and closes before reaching it, skips records"
    yield warning("segments-closed", message, advice, partitions=len(places))
    positions = GroupPositions(session, by_topic(places))
    for topic, numbers in by_topic(places).items():
        read = positions.of_topic(topic)
        if groups := sorted(name for name in read if any(at.lag and at.partition in numbers for at in read[name])):
            message = (
                f"{groups_text(groups)} would have a transaction marker after unread records of topic {topic}; a "
                "librdkafka consumer that closes before it reaches the marker skips those records"
            )
            yield warning("marker-skips-records", message, "let the readers catch up first", topic=topic, groups=groups)


def _quiet_consequences(session: Session, places: Sequence[TopicPartition]) -> Iterator[Consequence]:
    """Yield the partitions that a trigger leaves uncompacted unless they get a write. That misses the aim where a
    partition has had no write for longer than a trigger takes, and its last record replaces an earlier one."""
    cluster, deadline = session.cluster, session.deadline
    cluster.refresh(deadline, by_topic(places))
    filled = {place: span for place, span in ranges(cluster, places, False, deadline).items() if span.first < span.end}
    newest, _ = newest_timestamps(cluster, filled, deadline)
    quiet = {place: filled[place] for place, at_ms in newest.items() if at_ms < now_ms() - _QUIET_MS}
    stuck = ending_with_repeats(cluster, quiet)
    writers = observed_writes(session, by_topic(stuck), _WATCH_S)
    for topic, numbers in by_topic(sorted(place for place in stuck if place[0] not in writers)).items():
        message = (
            f"old records would remain in {partitions_text(numbers)} of topic {topic}: this cluster compacts the "
            f"newest records only after a further write, and there was none for over {duration_text(_QUIET_MS)}"
        )
        advice = closing_advice(session, topic, numbers)
        yield warning("partitions-uncompacted", message, advice, topic=topic, partitions=numbers)
    if len(stuck) < len(filled):
        message = "a partition that gets no write during the command keeps its active segment uncompacted"
        advice = "to compact quiet partitions too, add --close-segments"
        yield note("partitions-quiet", message, advice, quiet=by_topic(sorted(quiet)))


def temporary_value_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Warn of a change that replaces a trigger's temporary value, because an undo would bring that value back."""
    edited = {resource for step in plan.steps if step.action == "config.change" for resource in step.about}
    for change in plan.changes:
        if change.resource.kind != "topic" or change.resource not in edited:
            continue
        topic, before = change.resource.name, (change.before or {}).get("configs", {})
        if not (names := [name for name, value in TEMPORARY.items() if before.get(name) == value]):
            continue
        trigger = open_triggers(session.cluster).get(topic)
        for name in names:
            if trigger and (own := trigger.before.get(name)) != TEMPORARY[name]:
                message = (
                    f"{name}={TEMPORARY[name]} on topic {topic} is a temporary value of `compact trigger`, "
                    f"which {'was interrupted' if trigger.pid is None else 'is running'}: the new value stays, but an "
                    "undo of this change would set the temporary value permanently"
                )
                verb, back = ("unset", name) if own is None else ("set", f"{name}={own}")
                command = Command(t"config {verb} --topic {topic} {back}")
                advice = f"to return to the value from before the trigger, run {command}"
                yield warning("temporary-value", message, advice, topic=topic, setting=name)


def _removable(
    session: Session, partitions: Sequence[TopicPartition], settings: Mapping[str, str], *, is_trigger: bool
) -> Iterator[Consequence]:
    """Yield what compaction removes and what must wait, or only the reason why nothing can be removed now."""
    topic = partitions[0][0]
    sample = sample_keys(session.cluster, topic, [number for _, number in partitions], with_oldest=True)
    waits, holds_all = _held(session, partitions, settings)
    if sample is None:
        message = f"the records of topic {topic} cannot be read, so what compaction removes is unknown"
        yield unknown(message, topics=[topic])
    elif sample.keyless:
        total = sample.records + sample.keyless
        message = (
            f"{sample.keyless:,} of {counted(total, 'sampled record')} of topic {topic} ({sample.keyless / total:.0%}) "
            "have no key: compaction deletes all such records, and brokers refuse writes without a key"
        )
        if is_trigger:
            yield warning("keyless-records-compacted", message, topic=topic, sampled=total, keyless=sample.keyless)
        else:
            advice = f"keep {_POLICY}=delete until every producer writes keys and these records have expired"
            yield warning("keyless-records", message, advice, topic=topic, sampled=total, keyless=sample.keyless)
    if holds_all:
        message = f"nothing can be removed now: all {holds_all.message}"
        yield holds_all._replace(message=message, severity=Severity.WARNING if is_trigger else Severity.NOTE)
        return
    if sample is not None and (sample.records or not sample.keyless):
        message = (
            f"{sample.superseded:,} of {counted(sample.records, 'sampled record')} with a key in topic {topic} "
            f"can be removed{' now or later' if waits else ''}, because a later record has the same key"
        )
        message = message if sample.records else f"the sample of topic {topic} has no records"
        yield note("compaction-removes", message, topic=topic, sampled=sample.records, superseded=sample.superseded)
    yield from waits


def _held(
    session: Session, partitions: Sequence[TopicPartition], settings: Mapping[str, str]
) -> tuple[list[Consequence], Consequence | None]:
    """Return a note for each cause that holds records back, and the note whose cause holds all records, if any."""
    topic, cluster, waits = partitions[0][0], session.cluster, []
    whole, stable = (ranges(cluster, partitions, committed, session.deadline) for committed in (False, True))
    if behind := sum(whole[partition].end - stable[partition].end for partition in partitions):
        message = f"{counted(behind, 'record')} of topic {topic} cannot be compacted until open transactions end"
        advice = f"{Command('txn list')} shows the transactions"
        waits.append(note("compaction-waits", message, advice, topic=topic, records=behind, cause="last stable offset"))
    if lag_ms := _whole_number(settings.get(_LAG)):
        young = _offsets_at_age(session, partitions, lag_ms)
        if records := sum(whole[partition].end - offset for partition, offset in young.items() if offset >= 0):
            message = f"{counted(records, 'record')} of topic {topic} must wait for {_LAG} ({duration_text(lag_ms)})"
            advice = f"to compact them now, run {Command(t'config set --topic {topic} {_LAG}=0')}"
            waits.append(note("compaction-waits", message, advice, topic=topic, records=records, cause=_LAG))
    total = sum(end - first for first, end in whole.values())
    return waits, next((entry for entry in waits if entry.fields["records"] >= total), None)


def _missed_tombstones(
    session: Session, partitions: Sequence[TopicPartition], settings: Mapping[str, str], positions: GroupPositions
) -> Iterator[Consequence]:
    """Yield the groups whose next record is older than the time for which tombstones are kept."""
    topic, age_ms = partitions[0][0], _whole_number(settings.get(_TOMBSTONE_AGE))
    if age_ms is not None and positions.doubt:
        yield unknown(f"not all readers of topic {topic} were checked for missed tombstones ({positions.doubt})")
    if age_ms is None or not positions.of_topic(topic):
        return
    young = _offsets_at_age(session, partitions, age_ms)
    groups = sorted(
        group
        for group, entries in positions.of_topic(topic).items()
        if any(
            entry.lag
            and entry.committed
            and ((first := young.get((topic, entry.partition), 0)) < 0 or entry.committed < first)
            for entry in entries
        )
    )
    if groups:
        message = (
            f"{groups_text(groups)} can miss tombstones of topic {topic} and "
            f"keep deleted keys: the next record to read is older than {_TOMBSTONE_AGE} ({duration_text(age_ms)})"
        )
        advice = f"let the readers catch up first, or raise {_TOMBSTONE_AGE}"
        yield warning("tombstones-missed", message, advice, topic=topic, groups=groups)


def _offsets_at_age(
    session: Session, partitions: Sequence[TopicPartition], age_ms: int
) -> Mapping[TopicPartition, int]:
    """Return the first offset of each partition that is younger than this; negative where no record is."""
    return list_offsets(session.cluster, dict.fromkeys(partitions, max(0, now_ms() - age_ms)), False, session.deadline)


def _whole_number(text: str | None) -> int | None:
    return int(text) if text and text.isdecimal() else None
