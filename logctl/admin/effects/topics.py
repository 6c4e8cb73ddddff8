"""What the shape of a topic means for its clients: brokers that may fail, keys that move, and refused batches."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, Severity, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.topic_transition import net_transitions
from logctl.admin.compaction.superseded import sample_keys
from logctl.admin.configs.losses import POLICY
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.topics.min_isr import tolerance_text
from logctl.client.admin.configs import topic_configs
from logctl.client.description import Support, Trait, description_of
from logctl.client.positions import ranges
from logctl.common.advice import Command

_MIN_ISR: Final = "min.insync.replicas"
_BATCH_LIMITS: Final = ("max.message.bytes", "segment.bytes")
"""Brokers refuse a batch that is larger than either setting."""
_TOPICS_SAMPLED: Final = 3


def write_tolerance_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield how many brokers may fail before writes stop, for new topics and for a new min.insync.replicas. Topics
    with the same numbers share a consequence."""
    moved = {topic for step in plan.steps for topic in step.arguments.get("factor_topics", ())}
    by_numbers: dict[tuple[int, int, bool], list[str]] = {}
    for _, topic, _, edited in net_transitions(plan.transitions):
        is_due = (topic.is_new or _MIN_ISR in edited) and topic.name not in moved  # the move reports both numbers
        if is_due and topic.replication_factor and (minimum := topic.number(_MIN_ISR)):
            by_numbers.setdefault((topic.replication_factor, minimum, topic.is_new), []).append(topic.name)
    if not by_numbers or description_of(session.cluster, session.deadline).topic_setting(_MIN_ISR).obstacle:
        return
    for (factor, minimum, created), topics in by_numbers.items():
        is_harmful = minimum > factor or factor == minimum > 1
        brokers = len(session.cluster.brokers)
        if created and factor > brokers and description_of(session.cluster, session.deadline).is_standard:
            message = (
                f"{join_names(topics)} would have {factor} replicas, but only {counted(brokers, 'running broker')}"
            )
            yield warning("too-few-brokers", message, topics=topics, replication_factor=factor, brokers=brokers)
        elif is_harmful or brokers > 1:
            yield Consequence(
                "write-tolerance",
                Severity.WARNING if is_harmful else Severity.NOTE,
                f"{with_noun('topic', topics)}: {_described(factor, minimum)}",
                {"topics": topics, "replication_factor": factor, "min_insync_replicas": minimum},
                f"keep {_MIN_ISR} below the replication factor" if is_harmful else "",
            )


def unsupported_setting_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the topic settings that the cluster is known to refuse or to ignore. An ignored setting is only a note,
    because the result of the change names that setting."""
    changes = [change for change in plan.changes if change.resource.kind == "topic" and _configs(change)]
    if not changes:
        return
    description = description_of(session.cluster, session.deadline)
    facts = [
        description.topic_setting(name) for name in sorted({name for change in changes for name in _configs(change)})
    ]
    if any(change.before is not None and "cleanup.policy" in _configs(change) for change in changes):
        facts.append(description.fact(Trait.POLICY_CHANGE))
    for fact in facts:
        if fact.obstacle:
            yield (warning if fact.support is Support.REFUSED else note)("setting-unsupported", fact.obstacle)


@notes_only
def new_topic_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what new topics get from the plan and from the brokers' defaults. Equal topics share a consequence."""
    by_shape: dict[tuple[Any, ...], list[str]] = {}
    for topic in (transition.after for transition in net_transitions(plan.transitions) if transition.after.is_new):
        kept = topic.setting("cleanup.policy"), topic.number("retention.ms"), topic.number("retention.bytes")
        by_shape.setdefault((topic.partitions or None, topic.replication_factor or None, *kept), []).append(topic.name)
    for (partitions, factor, policy, retention_ms, retention_bytes), topics in by_shape.items():
        parts = [counted(count, noun) for count, noun in ((partitions, "partition"), (factor, "replica")) if count]
        if parts := parts + _kept_records(policy, retention_ms, retention_bytes):
            noun = "topic" if len(topics) == 1 else "topics"
            yield note(
                "topic-created", f"new {noun} {join_names(topics)}: {', '.join(parts)}",
                topics=topics, partitions=partitions, replication_factor=factor, cleanup_policy=policy,
                retention_ms=retention_ms, retention_bytes=retention_bytes,
            )  # fmt: skip


def _kept_records(policy: str | None, retention_ms: int | None, retention_bytes: int | None) -> list[str]:
    if policy is None or retention_ms is None:
        return []
    limits = [f"for {duration_text(retention_ms)}"] if 0 <= retention_ms < 1 << 62 else []
    limits += [f"up to {size_text(retention_bytes)} a partition"] if (retention_bytes or -1) > 0 else []
    span = " or ".join(limits if "delete" in policy else ()) or "forever"
    return [f"keeps {'the newest record of each key' if 'compact' in policy else 'records'} {span}"]


@notes_only
def added_partition_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the share of keys whose new records go to another partition. Topics without keys have none."""
    for index, (topic, old, new) in enumerate(_grown(plan)):
        sample = sample_keys(session.cluster, topic, range(old)) if index < _TOPICS_SAMPLED else None
        if sample is None or sample.records:
            share = _moved_share(old, new)
            message = f"with {new} partitions instead of {old}, about {share:.0%} of the keys of topic {topic} move"
            advice = f"with {2 * old} partitions, half of the keys stay" if new < 2 * old else ""
            yield note("keys-move", f"{message} to another partition", advice, topic=topic, share=round(share, 4))


def compacted_growth_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each compacted topic with records that gets partitions. Internal topics have a warning of
    their own."""
    grown = {topic: (old, new) for topic, old, new in _grown(plan) if not topic.startswith("__")}
    if not grown:
        return
    described, _ = topic_configs(session.cluster, grown, session.deadline, [POLICY])
    compacted = [
        topic
        for topic, configs in described.items()
        if any(config.name == POLICY and "compact" in (config.value or "") for config in configs)
    ]
    if not compacted:
        return
    places = [(topic, number) for topic in compacted for number in range(grown[topic][0])]
    held = Counter[str]()
    for (topic, _), (first, end) in ranges(session.cluster, places, False, session.deadline).items():
        held[topic] += end - first
    for topic, records in sorted((+held).items()):
        old, new = grown[topic]
        message = (
            f"topic {topic} is compacted and holds up to {counted(records, 'record')}: with {new} partitions, about "
            f"{_moved_share(old, new):.0%} of its keys move, and no later value or tombstone replaces their old values"
        )
        advice = f"create a topic with more partitions, and fill it with {Command('record copy')}"
        yield warning("keys-split", message, advice, topic=topic, records=records)


def _grown(plan: Plan) -> list[tuple[str, int, int]]:
    """Return each topic that gets partitions, with its old and its new number of partitions."""
    deleted = {step.arguments["name"] for step in plan.steps if step.action == "topic.delete"}
    return [
        (resource.name, before["partitions"], after["partitions"])
        for resource, before, after in plan.changes
        if resource.kind == "topic" and resource.name not in deleted and before and after
        if after.get("partitions", 0) > before.get("partitions", 0)
    ]


def _moved_share(old: int, new: int) -> float:
    return 1 - old / math.lcm(old, new)  # a hash h stays where h % old == h % new


def batch_limit_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic with a recent batch that a lower limit would refuse."""
    limits: dict[str, int] = {}
    for before, after, _, edited in (transition for transition in plan.transitions if transition.is_measurable):
        for name in edited.intersection(_BATCH_LIMITS):
            limit_bytes = after.number(name)
            if before and limit_bytes is not None and limit_bytes < (before.number(name) or math.inf):
                limits[after.name] = min(limit_bytes, limits.get(after.name, limit_bytes))
    if not limits:
        return
    from logctl.admin.topics.recent_batches import largest_batches  # loads the compression codecs

    largest = largest_batches(session.cluster, limits, session.deadline)
    for topic, batch_bytes in sorted(largest.items()):
        if batch_bytes > limits[topic]:
            message = (
                f"topic {topic} has recent batches of up to {size_text(batch_bytes)}; "
                f"writes of batches above {size_text(limits[topic])} will be refused"
            )
            advice = "first lower the producers' batch.size, and check their largest records"
            yield warning(
                "batches-refused", message, advice, topic=topic, batch_bytes=batch_bytes, limit_bytes=limits[topic]
            )
        elif batch_bytes:
            message = (
                f"the newest batches of topic {topic} have up to {size_text(batch_bytes)}; older ones were not read"
            )
            yield note("batches-fit", message, topic=topic, batch_bytes=batch_bytes)
    if unread := sorted(limits.keys() - largest.keys()):
        yield unknown(
            f"the recent batches of {join_names(unread)} were not read, and may exceed the limit", topics=unread
        )


def _described(factor: int, minimum: int) -> str:
    numbers = f"with replication factor {factor} and {_MIN_ISR}={minimum}"
    if minimum > factor:
        return f"{numbers}, Apache Kafka before 4.0 refuses all writes with acks=all, and no broker may stop"
    return f"{'with replication factor 1' if factor == 1 else numbers}, {tolerance_text(factor, minimum)}"


def _configs(change: Change) -> dict[str, str | None]:
    return dict((change.after or {}).get("configs") or {})
