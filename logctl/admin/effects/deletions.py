"""The records that deleting or trimming topics destroys, and the clients that still use those topics."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, Severity, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.effects.retention import remote_only_text
from logctl.admin.effects.service_topics import reset_advice
from logctl.admin.effects.topic_budget import estimated_in_time
from logctl.admin.groups.streams_applications import ApplicationTopic, application_topics
from logctl.admin.groups.topic_readers import TopicReader
from logctl.admin.groups.unread_records import GroupPositions, reason_of
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.partitions.partitions import parse_place
from logctl.admin.partitions.unread import UnreadCount
from logctl.admin.plugins import group_prefixes
from logctl.admin.topics.changes import CREATED_EMPTY
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topic_use import last_use_ms
from logctl.admin.topics.topic_writers import observed_writes, recent_writes
from logctl.admin.topics.topics import TopicSelection
from logctl.admin.topics.usage_listing import memberless_text
from logctl.client.admin.partition_offsets import edges
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.auto_created import creates_topics
from logctl.common.advice import Command
from logctl.common.errors import LogctlError

_TOPICS_SHOWN: Final = 20
_TOPICS_PER_BATCH: Final = 200
_READERS_SHOWN: Final = 5
_READERS_SHOWN_MIN: Final = 2
_WATCH_S: Final = 0.5
_COMMITS_TIMEOUT_S: Final = 2.0
_RECENT_COMMIT_MS: Final = 300_000
_WRITER_EFFECTS: Final = {
    True: "will create the topic again with default settings (auto.create.topics.enable)",
    False: "will fail",
    None: "will fail, or create the topic again if the brokers have auto.create.topics.enable",
}

_Spans = dict[TopicPartition, tuple[int, int]]


def deleted_topic_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what the deleted topics hold, and the records that the undo of a topic's creation would delete."""
    deleted = {step.arguments["name"] for step in plan.steps if step.action == "topic.delete"}
    uncounted = deleted.intersection(plan.aims.get("topic", {}).get(CREATED_EMPTY, ()))
    try:
        for entry in _deletions(plan, session, len(deleted) if uncounted else plan.list_limit(_TOPICS_SHOWN)):
            yield entry
            topic, records = entry.fields.get("topic", ""), entry.fields.get("records")
            if entry.kind == "topic-deleted" and topic in uncounted and records is not None:
                uncounted.remove(topic)
                if records:
                    yield _later_records(topic, records)
    except LogctlError as error:
        yield unknown(f"some consequences could not be computed: {error.message}")
    if topics := sorted(uncounted):
        message = f"records may have been written to {with_noun('topic', topics)}, and could not be counted"
        yield warning("unchecked", message, "repeat the undo when all partitions have a leader", topics=topics)


def _later_records(topic: str, records: int) -> Consequence:
    message = f"topic {topic} would be deleted with up to {counted(records, 'record')} written since its creation"
    advice = f"keep the topic, or first copy its records: {Command(t'record copy {topic} TARGET --create').line}"
    return warning("later-records-deleted", message, advice, topic=topic, records=records)


def _deletions(plan: Plan, session: Session, limit: int) -> Iterator[Consequence]:
    """Yield the contents and the users of each deleted topic; of very many topics, those with readers first."""
    topics = [str(step.arguments["name"]) for step in plan.steps if step.action == "topic.delete"]
    if not topics:
        return
    positions = GroupPositions(session, set(topics))
    resets_application = any(step.action.startswith("group.") for step in plan.steps)
    owners = {} if resets_application else application_topics(session.cluster, topics, session.deadline)
    topics.sort(key=lambda topic: (topic not in owners, not positions.members_by_group(topic)))
    shown, rest = topics[:limit], topics[limit:]
    yield from _running_applications(owners)
    commits_ms = _commit_times(session, {group for topic in shown for group in positions.of_topic(topic)})
    readers_shown = plan.list_limit(max(_READERS_SHOWN_MIN, _READERS_SHOWN // len(shown)))

    def estimate(batch: Sequence[str]) -> Iterator[Consequence]:
        sizes, spans = _sizes(session, batch), _held(session, batch)
        for topic in batch:
            yield _deleted_topic(
                topic, *sizes[topic], spans.get(topic), positions, commits_ms, owners.get(topic), readers_shown
            )
        if not resets_application:
            yield from _writers(session, {place: span for held in spans.values() for place, span in held.items()})

    yield from estimated_in_time("the deletion", shown, estimate, session.deadline, _TOPICS_PER_BATCH)
    if rest:
        read = [topic for topic in rest if positions.members_by_group(topic)]
        count = f"{'at least ' if positions.doubt else ''}{len(read):,}"
        message = f"the plan also deletes {counted(len(rest), 'topic')}, {count} of them read by consumer groups"
        yield note("more-topics-deleted", message, topics=rest, topics_with_readers=read)


def _running_applications(owners: Mapping[str, ApplicationTopic]) -> Iterator[Consequence]:
    """Yield a warning for each internal topic of a Kafka Streams application that has members."""
    for topic, owner in sorted(owners.items()):
        if owner.members:
            message = f"the running Kafka Streams application {owner.application} needs its {owner.role} topic {topic}"
            advice = reset_advice(owner.application)
            yield warning("application-state", message, advice, topic=topic, application=owner.application)


def _writers(session: Session, spans: _Spans) -> Iterator[Consequence]:
    """Yield a warning for each topic that was written in the last minute, except the topics that logctl writes."""
    spans = {place: span for place, span in spans.items() if place[0] not in TEAM_TOPICS}
    written = recent_writes(session.cluster, spans, session.deadline)
    auto_create = creates_topics(session.cluster, session.deadline) if written else None
    for topic, writes in sorted(written.items()):
        age = duration_text(max(1000, now_ms() - writes.last_ms))
        effect = _WRITER_EFFECTS[auto_create]
        message = f"topic {topic} was written {age} ago; a producer that still runs {effect}"
        yield warning("topic-written", message, topic=topic, auto_create=auto_create, effect=effect, **writes._asdict())


@notes_only
def backdated_write_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the deleted topics that have a writer, but no timestamp of the last minute."""
    topics = [step.arguments["name"] for step in plan.steps if step.action == "topic.delete"][:_TOPICS_SHOWN]
    held = _held(session, [topic for topic in topics if topic not in TEAM_TOPICS]) if topics else {}
    spans = {place: span for spans in held.values() for place, span in spans.items() if span[0] < span[1]}
    quiet = {topic for topic, _ in spans} - recent_writes(session.cluster, spans, session.deadline).keys()
    for topic, written_ms in sorted(observed_writes(session, quiet, _WATCH_S).items()):
        when = "is being written" if now_ms() - written_ms < 1000 else "was written in the last minutes"
        yield note("topic-writer", f"topic {topic} {when}", topic=topic)


def trimmed_log_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the number of records that each topic loses, and the groups that have not read them."""
    by_topic: dict[str, _Spans] = {}
    for resource, before, after in plan.changes:
        if resource.kind == "log" and before and after:
            partition = parse_place(resource.name)
            by_topic.setdefault(partition[0], {})[partition] = before["start"], after["start"]
    positions = GroupPositions(session, by_topic)
    for topic, spans in by_topic.items():
        records, unread = sum(end - first for first, end in spans.values()), positions.unread(spans)
        yield Consequence(
            "records-deleted",
            Severity.WARNING if unread.counts or (records and unread.doubt) else Severity.NOTE,
            f"topic {topic} loses up to {counted(records, 'record')}; {unread.text}",
            {"topic": topic, "records": records, **unread.fields},
        )


def _commit_times(session: Session, groups: set[str]) -> Mapping[tuple[str, str], int]:
    """Return the times of the groups' last commits, by group and topic."""
    if not groups:
        return {}
    from logctl.admin.groups.commit_times import group_activity  # loads the compression codecs

    return group_activity(session.cluster, groups, session.deadline.at_most(_COMMITS_TIMEOUT_S)).commits_ms


def _deleted_topic(
    topic: str,
    size_bytes: int | None,
    size: str,
    spans: _Spans | None,
    positions: GroupPositions,
    commits_ms: Mapping[tuple[str, str], int],
    owner: ApplicationTopic | None,
    readers_shown: int,
) -> Consequence:
    records = None if spans is None else sum(end - first for first, end in spans.values())
    unread = positions.unread_in([topic], spans)
    members = positions.members_by_group(topic)
    readers = [
        _reader_text(reader, commits_ms.get((reader.group.name, topic)), unread.counts.get(reader.group.name))
        for reader in positions.readers(topic)
    ]
    read_by = "no consumer group visible to you reads it"
    if readers:
        read_by = f"read by {join_names(readers, readers_shown)}{unread.caveat}"
    elif positions.doubt:
        read_by = f"the groups that read it are unknown ({positions.doubt})"
    if owner is not None:
        read_by = f"{read_by}; " * bool(readers or unread.doubt) + f"the topic {owner.text}"
    commit_times_ms = [commits_ms.get((reader.group.name, topic)) for reader in positions.readers(topic)]
    is_running = any(reader.is_running for reader in positions.readers(topic))
    is_read = last_use_ms(commit_times_ms, is_running, now_ms()) >= now_ms() - _RECENT_COMMIT_MS
    is_emptied = records == 0 and any(end for _, end in (spans or {}).values())
    if is_emptied:
        read_by += "; the topic may still be written: all records were deleted, so the last write is unknown"
    may_be_used = is_read or is_emptied or (records != 0 and unread.doubt)
    count = f", up to {counted(records, 'record')}" if records else ""
    return Consequence(
        "topic-deleted",
        Severity.WARNING if owner or unread.counts or may_be_used else Severity.NOTE,
        f"topic {topic} {size}{count}; {read_by}",
        {"topic": topic, "records": records, "size_bytes": size_bytes, "members": members, **unread.fields}
        | ({"application": owner.application} if owner else {}),
    )


def _reader_text(reader: TopicReader, last_commit_ms: int | None, unread: UnreadCount | None) -> str:
    state = counted(reader.members, "member") if reader.members else "running"
    if not reader.is_running:
        state = memberless_text(last_commit_ms)
    if reader.group.name.startswith(group_prefixes()):  # such a group runs without members
        state = "a query or mirror of logctl, which stops, and which an undo does not continue"
    if unread is not None:
        state += f", {unread.qualified(f'{unread.known:,} unread')}"
    return f"{reader.group.name} ({state})"


def _held(session: Session, topics: Sequence[str]) -> dict[str, _Spans]:
    """Return the first and end offsets of the topics whose partitions all report them."""
    described = session.cluster.refresh(session.deadline, topics).topics
    numbers = {topic.name: range(len(topic.partitions)) for topic in described if topic.partitions}
    offsets = edges(session.cluster, numbers, session.deadline)
    held = {}
    for topic, partitions in numbers.items():
        spans = {(topic, number): span for number, span in offsets.spans(topic).items()}
        if len(spans) == len(partitions):
            held[topic] = spans
    return held


def _sizes(session: Session, topics: Sequence[str]) -> dict[str, tuple[int | None, str]]:
    """Return the bytes of each topic on its leaders, and the words for them."""
    try:
        sizes = topic_sizes(session.cluster, TopicSelection(tuple(topics), missing_ok=True), session.deadline)
    except LogctlError as error:
        return dict.fromkeys(topics, (None, f"has an unknown size ({reason_of([error])})"))
    unknown = f"has an unknown size ({reason_of(list(sizes.failures.values()))})"
    by_topic: dict[str, tuple[int | None, str]] = dict.fromkeys(topics, (None, unknown))
    for topic in sizes.topics:
        text = unknown if topic.leader_bytes is None else f"holds {size_text(topic.leader_bytes)}"
        if topic.tier is not None:
            text += f" on disk, and {remote_only_text(topic.tier)} only in remote storage"
        by_topic[topic.name] = topic.leader_bytes, text
    return by_topic
