"""Groups that lose unread records to retention, and share groups that give up records."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.configs.losses import SHORT_RETENTION_MS
from logctl.admin.groups.dead_letters import TOPIC_SETTING
from logctl.admin.groups.share_listing import given_up_text, latest_given_up
from logctl.admin.health.causes.backlog_wording import (
    partition_effects,
    record_remedy,
    reset_remedy,
)
from logctl.admin.health.causes.emergency_limits import longer_retention, restoring_remedies
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.causes.expiry import expiry_threats
from logctl.admin.health.causes.model import (
    Cause,
    cause,
    change_remedy,
)
from logctl.admin.health.causes.settings import duration_setting
from logctl.admin.lag.samples import LOSS_SHOWN_S
from logctl.admin.lag.words import (
    FASTER_CONSUMERS,
)
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import counted, with_noun
from logctl.client.positions import by_topic

_HOUR_MS: Final = 3_600_000


def lost_records(backlog: Backlog) -> int:
    return sum(entry.lost for entry, _ in backlog.partitions)


def loss_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    behind = [judged for judged in backlog.partitions if judged[0].lost]
    if not behind:
        return None
    numbers = by_topic(entry[:2] for entry, _ in behind)
    topics = [f"{topic}:{','.join(map(str, partitions))}" for topic, partitions in numbers.items()]
    lost = lost_records(backlog)
    hint = (
        "after unread records are deleted, auto.offset.reset decides where the group's consumers resume; "
        "'latest' also skips the unread records that still exist"
    )
    remedies = [reset_remedy("move the consumer group to the earliest offset", backlog, topics, to_earliest=True)]
    if behind[0][0].is_shared:
        hint, remedies = "extend the retention; the share group resumes at the first offset by itself", []
    elif all(entry.skipped for entry, _ in behind):
        hint = (
            f"the consumers have resumed, and the loss is reported for {duration_text(LOSS_SHOWN_S * 1000)}; if they "
        )
        hint, remedies = f"{hint}use auto.offset.reset=latest, they have also skipped records that still exist", []
    elif backlog.members:
        hint = "running consumers may still hold these records in memory, and a reset or a restart would discard them; "
        hint, remedies = f"{hint}reset the group to the earliest offset only if its commits have stopped", []
    elif not backlog.is_committing:
        hint = f"the group has no members, so start its consumers; {hint}"
    extensions = [
        remedy for topic in numbers for remedy in longer_retention(evidence, topic, _age_ms(evidence, backlog, topic))
    ]
    if extensions and not behind[0][0].is_shared:
        hint += "; extend the retention, or further records are lost while the group is behind"
    return cause(
        "group-losing-records",
        "critical" if backlog.members else "warning",
        f"group {backlog.group}",
        f"Group {backlog.group} has lost unread records",
        f"{counted(lost, 'record')} of {with_noun('topic', numbers)} "
        f"deleted before being read by group {backlog.group}",
        hint=hint,
        effects=partition_effects(behind),
        remedies=[*remedies, *extensions],
        extent_text=f"{lost:,} lost",
        extent=2,  # a mute of the warning before the loss must not cover the loss
    )


def _age_ms(evidence: Evidence, backlog: Backlog, topic: str) -> int | None:
    """Return the age of the group's oldest unread record in a topic, if that is known."""
    times_ms = [entry.oldest_ms for entry, _ in backlog.partitions if entry.topic == topic and entry.oldest_ms]
    return evidence.now_ms - min(times_ms) if times_ms else None


def _way_to_catch_up(backlog: Backlog) -> str:
    if not backlog.members:
        return "start the consumers"
    return FASTER_CONSUMERS if backlog.is_fully_scaled else "add consumers"


def expiry_cause(evidence: Evidence, backlog: Backlog) -> Cause | None:
    threats = expiry_threats(
        backlog, evidence.retention, evidence.partition_bytes, evidence.now_ms, evidence.is_single_run
    )
    if not threats:
        return None
    topic, left_ms, limit, longer, is_confirmed = threats[0]
    for threat in threats:
        longer = threat.longer | longer if threat.topic == topic else longer
    if 0 <= evidence.retention[topic].retention_ms < SHORT_RETENTION_MS:
        longer.setdefault("retention.ms", duration_setting(SHORT_RETENTION_MS))
    remedies = [change_remedy(f"extend the retention of {topic}", "config set", topic=[topic], settings=longer)]
    if topic in evidence.emergency_limits:
        remedies = restoring_remedies(topic, evidence.emergency_limits[topic])
    when = "soon" if left_ms is None else f"in {duration_text(left_ms)}" if left_ms >= 1000 else "at any time"
    return cause(
        "group-losing-records",
        "warning" if is_confirmed else "info",
        f"group {backlog.group}",
        f"Group {backlog.group} may lose unread records",
        f"retention ({limit}) may delete unread records of topic {topic} {when}",
        hint=f"extend the retention of topic {topic}, then {_way_to_catch_up(backlog)}",
        effects=partition_effects([judged for judged in backlog.partitions if judged[0].topic == topic]),
        remedies=remedies,
    )


def given_up_causes(evidence: Evidence) -> Iterator[Cause]:
    """Yield the share groups that gave up a record in the last hour, and have no dead-letter topic that works."""
    for lag in evidence.share_groups:
        name, latest = lag.group.name, latest_given_up(lag.partitions)
        dead_letters = evidence.dead_letter_topics.get(name)
        if latest is None or latest[1].latest_age_ms >= _HOUR_MS or (dead_letters and not dead_letters.fault):
            continue
        entry, given_up = latest
        yield cause(
            "group-gave-up",
            "warning",
            f"group {name}",
            f"Group {name} has given up records",
            given_up_text(lag.partitions),
            hint="the brokers' logs have all offsets; produce these records again to retry them, and set the group's "
            f"{TOPIC_SETTING} to collect later ones. That setting ends this warning, as does an hour without such a "
            "record",
            remedies=[record_remedy("show the latest record", entry.topic, entry.partition, given_up.latest_offset)],
        )
