"""What the shape of a topic means for its clients: brokers that may fail, keys that move, and refused batches."""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.consequence import Consequence, Severity, note, notes_only, unknown, warning
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import SnapshotRequest, observe
from logctl.admin.compaction.superseded import sample_keys
from logctl.admin.configs.losses import inherited
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.topics.min_isr import tolerance_text
from logctl.admin.wording import counted, listed
from logctl.client.admin.configs import Config, Entity, describe_each
from logctl.client.description import Support, Trait, description_of

_MIN_ISR: Final = "min.insync.replicas"
_MAX_BATCH: Final = "max.message.bytes"
_DEFAULT_FACTOR: Final = "default.replication.factor"
_TOPICS_SAMPLED: Final = 3
_RETENTION_UNITS_MS: Final = {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000}
_DEFAULTS: Final = (
    "num.partitions",
    _DEFAULT_FACTOR,
    "log.cleanup.policy",
    "log.retention.bytes",
    *_RETENTION_UNITS_MS,
)


def of_write_tolerance(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield how many brokers may fail before writes stop, for new topics and for a new min.insync.replicas. Topics
    with the same numbers share a consequence."""
    topic_changes = [change for change in plan.changes if change.resource.kind == "topic" and change.after is not None]
    created = [change for change in _created_topics(plan) if change.after is not None]
    altered = [change for change in topic_changes if change.before is not None and _MIN_ISR in _configs(change)]
    moved = {topic for step in plan.steps for topic in step.arguments.get("factor_topics", ())}
    altered = [change for change in altered if change.resource.name not in moved]  # the move reports both numbers
    if not (created or altered) or description_of(session.cluster, session.deadline).topic_setting(_MIN_ISR).obstacle:
        return
    by_numbers: dict[tuple[int, int], list[str]] = {}
    for topic, factor, minimum in (*_of_new_topics(created, session), *_of_altered_topics(altered, session)):
        by_numbers.setdefault((factor, minimum), []).append(topic)
    for (factor, minimum), topics in by_numbers.items():
        is_harmful = minimum > factor or factor == minimum > 1
        brokers = len(session.cluster.brokers)
        if created and factor > brokers and description_of(session.cluster, session.deadline).is_standard:
            message = f"{listed(topics)} would have {factor} replicas, but only {counted(brokers, 'running broker')}"
            yield warning("too-few-brokers", message, topics=topics, replication_factor=factor, brokers=brokers)
        elif is_harmful or brokers > 1:
            yield Consequence(
                "write-tolerance",
                Severity.WARNING if is_harmful else Severity.NOTE,
                f"{'topic' if len(topics) == 1 else 'topics'} {listed(topics)}: {_described(factor, minimum)}",
                {"topics": topics, "replication_factor": factor, "min_insync_replicas": minimum},
                f"keep {_MIN_ISR} below the replication factor" if is_harmful else "",
            )


def of_unsupported_settings(plan: Plan, session: Session) -> Iterator[Consequence]:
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
def of_new_topics(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what new topics get from the plan and from the brokers' defaults. Equal topics share a consequence."""
    created = _created_topics(plan)
    defaults = broker_defaults(session, _DEFAULTS) if created else {}
    by_shape: dict[tuple[Any, ...], list[str]] = {}
    for change in created:
        after, configs = change.after or {}, _configs(change)
        shape = (
            _number(after.get("partitions") or defaults.get("num.partitions")),
            _number(after.get("replication_factor") or defaults.get(_DEFAULT_FACTOR)),
            configs.get("cleanup.policy") or defaults.get("log.cleanup.policy"),
            _number(configs.get("retention.ms") or _default_retention_ms(defaults)),
            _number(configs.get("retention.bytes") or defaults.get("log.retention.bytes")),
        )
        by_shape.setdefault(shape, []).append(change.resource.name)
    for (partitions, factor, policy, retention_ms, retention_bytes), topics in by_shape.items():
        parts = [counted(count, noun) for count, noun in ((partitions, "partition"), (factor, "replica")) if count]
        if parts := parts + _kept_records(policy, retention_ms, retention_bytes):
            noun = "topic" if len(topics) == 1 else "topics"
            yield note(
                "topic-created", f"new {noun} {listed(topics)}: {', '.join(parts)}",
                topics=topics, partitions=partitions, replication_factor=factor, cleanup_policy=policy,
                retention_ms=retention_ms, retention_bytes=retention_bytes,
            )  # fmt: skip


def _created_topics(plan: Plan) -> list[Change]:
    """Return the changes that create topics. A restored topic has interim settings at first, so its final state is
    taken from the restore's step."""
    restored = {
        step.arguments["topic"]["name"]: step.arguments["topic"]
        for step in plan.steps
        if "interim_configs" in step.arguments
    }
    return [
        change._replace(after=restored.get(change.resource.name, change.after))
        for change in plan.changes
        if change.resource.kind == "topic" and change.before is None
    ]


def _kept_records(policy: str | None, retention_ms: int | None, retention_bytes: int | None) -> list[str]:
    if policy is None or retention_ms is None:
        return []
    limits = [f"for {duration_text(retention_ms)}"] if 0 <= retention_ms < 1 << 62 else []
    limits += [f"up to {size_text(retention_bytes)} a partition"] if (retention_bytes or -1) > 0 else []
    span = " or ".join(limits if "delete" in policy else ()) or "forever"
    return [f"keeps {'the newest record of each key' if 'compact' in policy else 'records'} {span}"]


def _number(value: object) -> int | None:
    return int(str(value)) if str(value).removeprefix("-").isdecimal() else None


def _default_retention_ms(defaults: Mapping[str, str | None]) -> int | None:
    spans = ((_number(defaults.get(name)), unit_ms) for name, unit_ms in _RETENTION_UNITS_MS.items())
    return next((max(-1, span * unit_ms) for span, unit_ms in spans if span is not None), None)


def broker_defaults(session: Session, names: Sequence[str]) -> dict[str, str | None]:
    """Return these settings of a broker; none where the user may not read them."""
    cluster = session.cluster
    broker = Entity("broker", str(min(cluster.brokers or cluster.refresh(session.deadline, ()).brokers)))
    described = describe_each(cluster, [broker], session.deadline, names)
    return {config.name: config.value for config in described.answers.get(broker, ())}


@notes_only
def of_added_partitions(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the share of keys whose new records go to another partition. Topics without keys have none."""
    grown = [
        (resource.name, before["partitions"], after["partitions"])
        for resource, before, after in plan.changes
        if resource.kind == "topic" and before and after and after.get("partitions", 0) > before.get("partitions", 0)
    ]
    for index, (topic, old, new) in enumerate(grown):
        sample = sample_keys(session.cluster, topic, range(old)) if index < _TOPICS_SAMPLED else None
        if sample is None or sample.records:
            share = 1 - old / math.lcm(old, new)  # a hash h stays where h % old == h % new
            message = f"with {new} partitions instead of {old}, about {share:.0%} of the keys of topic {topic} move"
            advice = f"with {2 * old} partitions, half of the keys stay" if new < 2 * old else ""
            yield note("keys-move", f"{message} to another partition", advice, topic=topic, share=round(share, 4))


def of_batch_limit(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield a warning for each topic with a recent batch that a lower max.message.bytes would refuse."""
    wanted = {
        Entity(*change.resource): _configs(change)[_MAX_BATCH]
        for change in plan.changes
        if change.resource.kind == "topic" and change.before is not None and _MAX_BATCH in _configs(change)
    }
    described = describe_each(session.cluster, wanted, session.deadline, [_MAX_BATCH]).answers
    limits = {
        entity.name: limit_bytes
        for entity in wanted
        for config in described.get(entity, ())
        if config.name == _MAX_BATCH and (limit_bytes := _number(wanted[entity] or inherited(config))) is not None
        if limit_bytes < (_number(config.value) or 0)
    }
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
        yield unknown(f"the recent batches of {listed(unread)} were not read, and may exceed the limit", topics=unread)


def _described(factor: int, minimum: int) -> str:
    numbers = f"with replication factor {factor} and {_MIN_ISR}={minimum}"
    if minimum > factor:
        return f"{numbers}, Apache Kafka before 4.0 refuses all writes with acks=all, and no broker may stop"
    return f"{'with replication factor 1' if factor == 1 else numbers}, {tolerance_text(factor, minimum)}"


def _configs(change: Change) -> dict[str, str | None]:
    return dict((change.after or {}).get("configs") or {})


def _of_new_topics(changes: list[Change], session: Session) -> Iterator[tuple[str, int, int]]:
    """Yield topic, replication factor and min.insync.replicas, where the plan or a broker's defaults give them."""
    if not changes:
        return
    defaults = broker_defaults(session, (_MIN_ISR, _DEFAULT_FACTOR))
    for change in changes:
        factor = (change.after or {}).get("replication_factor", defaults.get(_DEFAULT_FACTOR))
        minimum = _configs(change).get(_MIN_ISR, defaults.get(_MIN_ISR))
        if str(factor).isdecimal() and str(minimum).isdecimal():
            yield change.resource.name, int(str(factor)), int(str(minimum))


def _of_altered_topics(changes: list[Change], session: Session) -> Iterator[tuple[str, int, int]]:
    if not changes:
        return
    cluster, names = session.cluster, [change.resource.name for change in changes]
    topics = observe(session, SnapshotRequest(tuple(names))).topics
    described = describe_each(cluster, [Entity("topic", name) for name in names], session.deadline, [_MIN_ISR])
    for name, change in zip(names, changes, strict=True):
        configs: list[Config] = described.answers.get(Entity("topic", name), [])
        minimum = _configs(change)[_MIN_ISR] or next(map(inherited, configs), None)
        if name in topics and topics[name].replication_factor and str(minimum).isdecimal():
            yield name, topics[name].replication_factor, int(str(minimum))
