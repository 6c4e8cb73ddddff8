"""What a copy loses by an accepted setting, or when its brokers take over the retention; what stays held back when a
mirror is deleted."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from logctl.admin.acls.rules import rule_of
from logctl.admin.changes.consequence import Consequence, Severity, note, unknown, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.session import Session
from logctl.admin.effects.retention import deletion_by_limits
from logctl.admin.groups.unread_records import GroupPositions
from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.configs import HELD_RETENTION, topic_settings
from logctl.client.admin.partition_offsets import spots_at
from logctl.client.deadline import now_ms
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.common.advice import Command
from logctl.common.errors import LogctlError
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.mirror.admin.states import FailoverStage, failover_stage
from logctl.services.mirror.model.acls import held_back_acls
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.copy_settings import effective_values
from logctl.services.mirror.model.expired_records import ExpirySearch, find_expired
from logctl.services.mirror.model.held_settings import held_back_settings
from logctl.services.mirror.model.source_starts import SourceStarts
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.services.mirror.model.topic_settings import (
    RETENTION_BYTES,
    RETENTION_MS,
    compacts,
    deleting_changes,
    expires_by_time,
)

_TOPICS_ASSESSED: Final = 10


def accepted_setting_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what each copy loses by the source's values."""
    for step in (step for step in plan.steps if step.action == "mirror.decide"):
        accepted: dict[tuple[str, str], dict[str, str]] = {}
        for decision in (decision for decision in step.arguments["decisions"] if not decision["keeps"]):
            accepted.setdefault((decision["topic"], decision["target_topic"]), {})[decision["name"]] = decision[
                "source"
            ]
        stored = stored_topics(read_control(session.cluster, step.arguments["mirror"], session.deadline))
        assessed = list(accepted)[:_TOPICS_ASSESSED]
        copies = [copy for _, copy in assessed]
        positions, settings = GroupPositions(session, copies), topic_settings(session.cluster, copies, session.deadline)
        for topic, copy in assessed:
            if isinstance(present := settings.get(copy), LogctlError):
                raise present
            if present is not None and topic in stored:
                values = effective_values(present.values, stored[topic].held_back)
                yield from _losses(session, copy, values, accepted[topic, copy], positions)
        if rest := [copy for _, copy in list(accepted)[_TOPICS_ASSESSED:]]:
            yield unknown(f"what the settings delete of {join_names(rest)} was not estimated", topics=rest)


def _losses(
    session: Session, topic: str, present: Mapping[str, str], changes: Mapping[str, str], positions: GroupPositions
) -> Iterator[Consequence]:
    deleting, values = deleting_changes(present, changes), {**present, **changes}
    held = _held(session, [topic]) if deleting else {}
    if expires_by_time(values) and (RETENTION_MS in deleting or (deleting and not expires_by_time(present))):
        time_ms = now_ms()
        cutoff_ms = time_ms - int(values[RETENTION_MS])
        searches = {key: ExpirySearch(first, end, end, cutoff_ms) for key, (first, end) in held.items()}
        find_expired(session.cluster, searches, time_ms, session.deadline.at_most(session.deadline.left_s / 3))
        spans = {
            key: (held[key].first, search.limit if search.kept_ms is None else search.offset)
            for key, search in searches.items()
        }
        records, unread = sum(end - first for first, end in spans.values()), positions.unread(spans)
        effect = f"up to {counted(records, 'record')}, as soon as the source has deleted them; {unread.text}"
        message = f"with {RETENTION_MS}={values[RETENTION_MS]}, topic {topic} loses {effect if records else 'none now'}"
        fields = {"topic": topic, "records": records, **unread.fields}
        yield Consequence("records-deleted", Severity.WARNING if records else Severity.NOTE, message, fields)
    if deleting.keys() & {RETENTION_BYTES, "cleanup.policy"} and "delete" in values.get("cleanup.policy", ""):
        limit_bytes = int(values.get(RETENTION_BYTES, -1))
        if limit_bytes >= 0:
            yield deletion_by_limits(session, topic, {RETENTION_BYTES: limit_bytes}, positions)
    if compacts(values) and (
        deleting.keys() - {RETENTION_MS, RETENTION_BYTES, "cleanup.policy"} or not compacts(present)
    ):
        records = sum(end - first for first, end in held.values())
        message = (
            f"compaction removes from the up to {counted(records, 'record')} of topic {topic} those that a later "
            "record of their key replaces, and tombstones"
        )
        yield warning("records-compacted", message, topic=topic, records=records)


def _held(session: Session, topics: list[str]) -> dict[TopicPartition, Range]:
    described = session.cluster.refresh(session.deadline, topics).topics
    partitions = [(topic.name, number) for topic in described for number in range(len(topic.partitions))]
    return ranges(session.cluster, partitions, True, session.deadline)


def released_retention_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what the brokers delete once the copies have their real retention."""
    retentions_ms = {
        resource.name: int(after["configs"][RETENTION_MS])
        for resource, before, after in plan.changes
        if resource.kind == "topic" and before and after and before["configs"].get(RETENTION_MS) == HELD_RETENTION
    }
    if not retentions_ms:
        return
    held, time_ms, searches = _held(session, list(retentions_ms)), now_ms(), {}
    starts = _source_starts(plan, session, list(retentions_ms))
    for retention_ms in set(retentions_ms.values()):
        partitions = [
            key for key, (first, end) in held.items() if retentions_ms[key[0]] == retention_ms and first < end
        ]
        kept = spots_at(session.cluster, partitions, max(0, time_ms - retention_ms), False, session.deadline)
        for error in kept.failures.values():
            raise error
        for key, answer in kept.found.items():
            first, end = max(held[key].first, (starts or {}).get(key, 0)), held[key].end
            searches[key] = ExpirySearch(
                first, end if answer.offset < 0 else answer.offset, end, time_ms - retention_ms
            )
    firsts = {key: search.offset for key, search in searches.items()}
    # ListOffsets has skipped the records without a timestamp, which have not expired.
    find_expired(session.cluster, searches, time_ms, session.deadline.at_most(session.deadline.left_s / 6))
    ends = {
        key: search.offset if search.is_done and not search.error else search.limit for key, search in searches.items()
    }
    spans = {key: (firsts[key], end) for key, end in ends.items() if firsts[key] < end}
    if spans:
        yield _expiry(session, spans, is_compared=starts is not None)
    message = f"the target's brokers apply {RETENTION_MS} to {counted(len(retentions_ms), 'topic')} from now on"
    yield note("retention-released", message, topics=sorted(retentions_ms))


def _source_starts(plan: Plan, session: Session, topics: list[str]) -> dict[TopicPartition, int] | None:
    """None if the plan does not use the source."""
    arguments = next((step.arguments for step in plan.steps if step.action == "mirror.move_groups"), None)
    if arguments is None or arguments["source_lost"]:
        return None
    _, definition, control = read_mirror(session.cluster, arguments["mirror"], session.deadline)
    wanted, source = set(topics), kept_source(session, definition, arguments["source"]).cluster
    copies = {
        topic: stored.target_id
        for topic, stored in stored_topics(control).items()
        if stored.target_id is not None and definition.target_topic(topic) in wanted
    }
    return SourceStarts(source, session.cluster, definition).read(copies, session.deadline)


def _expiry(session: Session, spans: Mapping[TopicPartition, tuple[int, int]], *, is_compared: bool) -> Consequence:
    """`is_compared`: the spans have only records that the source still has. Only those are harm, if they are unread."""
    by_topic: dict[str, int] = {}
    for (topic, _), (first, end) in sorted(spans.items()):
        by_topic[topic] = by_topic.get(topic, 0) + end - first
    records, unread = sum(by_topic.values()), GroupPositions(session, by_topic).unread(spans)
    named = join_names(f"{topic} ({count:,})" for topic, count in by_topic.items())
    message = (
        f"with the held-back {RETENTION_MS}, the target deletes up to {counted(records, 'expired record')}"
        f"{' that the source still has' * is_compared}, in {named}; {unread.text}"
    )
    advice = f"to keep them, first run {Command(t'config set --topic TOPIC {RETENTION_MS}=-1')} on the target"
    fields = {"topics": by_topic, "records": records, **unread.fields}
    if is_compared and unread.by_group:
        return warning("copies-expire", message, advice, **fields)
    if is_compared and not unread.doubt:
        return note("copies-expire", message, advice, **fields)
    return warning("expired-copies-deleted", message, advice, **fields)


def deleted_mirror_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the settings and ACLs that stay held back for good."""
    for step in (step for step in plan.steps if step.action == "mirror.delete"):
        try:
            yield from _left_held_back(plan, session, step.arguments)
        except LogctlError as error:
            message = (
                f"the copies may keep an unlimited {RETENTION_MS} and the mirror's timestamp settings, and lack ACLs: "
                f"what the mirror holds back cannot be read ({error.message})"
            )
            yield warning("held-back-unknown", message, f"check the copies with {Command('config list --topic TOPIC')}")


def _left_held_back(plan: Plan, session: Session, arguments: Mapping[str, Any]) -> Iterator[Consequence]:
    cluster, deadline = session.cluster, session.deadline
    control = read_control(cluster, arguments["mirror"], deadline)
    if control.definition is None or failover_stage(control) is FailoverStage.COMPLETE:
        return
    applied = {
        resource.name: after["configs"] for resource, _, after in plan.changes if resource.kind == "topic" and after
    }
    unlimited, timestamps = [], {}
    for topic, settings in held_back_settings(cluster, control.definition, deadline).items():
        left = {name: value for name, value in settings.items() if name not in applied.get(topic, ())}
        unlimited += [topic] if RETENTION_MS in left else []
        if stamps := {name: value for name, value in left.items() if not name.endswith(RETENTION_MS)}:
            timestamps[topic] = stamps
    if unlimited:
        message = (
            f"{counted(len(unlimited), 'copied topic')} will never delete records by age: {join_names(unlimited, 10)}"
        )
        yield warning("retention-held-back", message, "--apply retention sets the source's value", topics=unlimited)
    if timestamps:
        values = sorted({f"{name}={value}" for stamps in timestamps.values() for name, value in stamps.items()})
        message = (
            f"the copies keep CreateTime and accept any timestamp: the source's {join_names(values, 5)} of "
            f"{join_names(timestamps)} will not be applied"
        )
        yield warning("settings-held-back", message, "--apply all applies these settings", settings=timestamps)
    if arguments.get("apply") != "all" and (acls := held_back_acls(cluster, control.definition, deadline)):
        rules = [str(rule_of(entry)) for entry in acls]
        message = f"the target does not get {counted(len(rules), 'ACL')} of the source: {join_names(rules, 10)}"
        yield warning("acls-held-back", message, "--apply all grants them", acls=rules)
