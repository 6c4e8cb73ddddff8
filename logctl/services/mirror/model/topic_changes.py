"""Carries out a plan of topics on the target, and waits until the target reports the result."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from logctl.client.admin.configs import TopicSettings, set_topic_configs, topic_settings
from logctl.client.admin.repartitions import may_be_repartition
from logctl.client.admin.topics import create_partitions, create_topics
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.mirror.model import topic_stops
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.copy_settings import CopySettings, set_values
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.model.topic_plan import CANNOT_CHANGE, CANNOT_CREATE, PlannedTopic, TopicsPlan
from logctl.services.mirror.model.topic_records import StoredTopic, topic_entry
from logctl.services.mirror.model.topic_settings import (
    MAX_BATCH_BYTES,
    same_value,
    tombstone_retention_ms,
)

_DEFAULT_BATCH_BYTES: Final = 1_048_588
_PROPAGATION_S: Final = 10.0


def apply_topics(
    target: Cluster, plan: TopicsPlan, deadline: Deadline
) -> tuple[list[MirroredTopic], dict[str, PartitionStop]]:
    """The topics that can be copied, and the stops by source topic. The mirror's state topics must exist.

    A topic is in both if partitions could not be added: the stop then concerns only the missing partitions.
    Updates `plan` to the state of the target."""
    writer = ControlWriter(target, plan.definition.name)
    unrecorded = [topic_entry(name, StoredTopic(None, {})) for name in plan.topics if name not in plan.stored]
    forgotten, intentions = [topic_entry(name, None) for name in plan.forgotten], _intentions(plan)
    writer.write([*unrecorded, *forgotten, *(topic_entry(*pair) for pair in intentions.items())], deadline)
    existing = [topic for topic in plan.topics.values() if not topic.is_new]
    _create(target, plan, deadline)
    changed = _grow(target, plan, existing, deadline) | _change_settings(target, plan, existing, deadline)
    created = {topic.source for topic in plan.topics.values() if topic.is_new}
    _wait(target, plan, [topic for topic in plan.topics.values() if topic.is_new or topic.target in changed], deadline)
    _correct(target, plan, [topic for topic in plan.topics.values() if topic.source in created], deadline)
    records = {name: _record(topic, plan.stored.get(name)) for name, topic in plan.topics.items()}
    stored = {**plan.stored, **intentions}
    writer.write([topic_entry(*pair) for pair in records.items() if stored.get(pair[0]) != pair[1]], deadline)
    return [_mirrored(topic) for topic in plan.topics.values()], plan.stops


def _intentions(plan: TopicsPlan) -> dict[str, StoredTopic]:
    """The records that announce changes of settings, so that a change is not taken for an operator's after a crash."""
    records = {}
    for name, topic in plan.topics.items():
        stored = plan.stored.get(name)
        if topic.settings.changes and stored is not None and not topic.is_new and stored.target_id == topic.target_id:
            accepted = {} if stored.settings is None else stored.settings.accepted
            settings = topic.memory._replace(writing=dict(topic.settings.changes), accepted=accepted)
            records[name] = stored._replace(
                held_back={**stored.held_back, **topic.settings.held_back}, settings=settings
            )
    return records


def _create(target: Cluster, plan: TopicsPlan, deadline: Deadline) -> None:
    new = [topic for topic in plan.topics.values() if topic.is_new]
    results = create_topics(target, [topic.creation(topic.settings.changes) for topic in new], deadline, CANNOT_CREATE)
    for topic in new:
        result = results[topic.target]
        if isinstance(result, LogctlError):
            plan.stop_for_refused_creation(topic, result)


def _grow(target: Cluster, plan: TopicsPlan, topics: list[PlannedTopic], deadline: Deadline) -> set[str]:
    """Returns the target topics that get more partitions."""
    totals = {topic.target: topic.partitions for topic in topics if topic.target_partitions < topic.partitions}
    failures = create_partitions(target, totals, deadline, "cannot add partitions to topic {} on the target cluster")
    for topic in topics:
        if topic.target in failures:
            plan.is_outdated |= failures[topic.target].kafka_name == "INVALID_PARTITIONS"  # already has as many
            plan.stops[topic.source] = topic_stops.refused(failures[topic.target], "Alter", topic.target)
            topic.partitions = topic.target_partitions
    return totals.keys() - failures.keys()


def _change_settings(target: Cluster, plan: TopicsPlan, topics: list[PlannedTopic], deadline: Deadline) -> set[str]:
    """Returns the target topics that get other settings."""
    changes = {topic.target: topic.settings.changes for topic in topics if topic.settings.changes}
    failures = set_topic_configs(target, changes, CANNOT_CHANGE, deadline)
    for topic in topics:
        if (error := failures.get(topic.target)) is None:
            continue
        topic.settings.changes.clear()
        if harm := topic.harm():
            plan.stop(topic.source, topic_stops.harmful_setting(topic.target, harm, error.message))
        else:
            plan.problems.append(error.message)
    return changes.keys() - failures.keys()


def _correct(target: Cluster, plan: TopicsPlan, created: list[PlannedTopic], deadline: Deadline) -> None:
    """The plan used the controller's defaults, if it had any. The brokers may have other defaults."""
    for topic in created:
        left_out = topic.settings.left_out
        topic.plan_settings(topic.settings.held_back, CopySettings(set_values(topic.target_settings)), is_empty=True)
        topic.settings.left_out.update(left_out)
        for name in left_out:
            topic.settings.changes.pop(name, None)
    changed = _change_settings(target, plan, created, deadline)
    _wait(target, plan, [topic for topic in created if topic.target in changed], deadline)


def _wait(target: Cluster, plan: TopicsPlan, topics: list[PlannedTopic], deadline: Deadline) -> None:
    """Read the changed topics until they have their partitions and settings."""
    pending = {topic.target: topic for topic in topics}
    patience, backoff = deadline.at_most(min(_PROPAGATION_S, deadline.left_s / 2)), Backoff(0.01)
    while pending:
        settings = topic_settings(target, pending, deadline)
        for metadata in target.refresh(deadline, list(pending)).topics:
            topic, present = pending[metadata.name], settings.get(metadata.name)
            if len(metadata.partitions) >= topic.partitions and isinstance(present, TopicSettings):
                if _has_values(present, topic.settings.changes):
                    topic.target_id, topic.target_partitions = metadata.topic_id, len(metadata.partitions)
                    topic.target_settings = present
                    del pending[metadata.name]
            elif isinstance(present, LogctlError):
                plan.stop(topic.source, topic_stops.refused(present, "DescribeConfigs", topic.target))
                del pending[metadata.name]
        if patience.expired:
            break
        if pending:
            backoff.pause(patience)
    for topic in pending.values():
        plan.stop(topic.source, topic_stops.not_visible(topic.target))


def _has_values(settings: TopicSettings, wanted: Mapping[str, str]) -> bool:
    return all(same_value(settings.values.get(name, ""), value) for name, value in wanted.items())


def _record(topic: PlannedTopic, before: StoredTopic | None) -> StoredTopic:
    if topic.recreated is not None:
        return (before or StoredTopic(None, {}))._replace(recreated=topic.recreated)
    if topic.has_other_records:
        return StoredTopic(None, {})
    memory = topic.memory._replace(left={**topic.memory.left, **topic.settings.changes})
    firsts = topic.source_firsts
    if firsts is None:
        firsts = before.source_firsts if before and before.source_id == topic.source_id else ()
    return StoredTopic(topic.target_id, topic.settings.held_back, topic.source_id, None, memory, firsts)


def _mirrored(topic: PlannedTopic) -> MirroredTopic:
    assert topic.target_id is not None
    return MirroredTopic(
        source=topic.source,
        target=topic.target,
        source_id=topic.source_id,
        target_id=topic.target_id,
        partitions=topic.partitions,
        max_batch_bytes=int(topic.target_settings.values.get(MAX_BATCH_BYTES, _DEFAULT_BATCH_BYTES)),
        delete_retention_ms=tombstone_retention_ms(topic.source_settings.values),
        may_be_repartition=may_be_repartition(topic.source, topic.source_settings.values),
    )
