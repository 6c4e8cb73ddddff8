"""Gives the real retention back to the copies of topics that a mirror no longer copies."""

from __future__ import annotations

from logctl.client.admin.cluster import denied_topics
from logctl.client.admin.configs import set_topic_configs
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, refusal
from logctl.services.mirror.model.control import ControlWriter
from logctl.services.mirror.model.copy_settings import CopySettings
from logctl.services.mirror.model.held_settings import releasable_settings
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.topic_plan import CANNOT_CHANGE, TopicsPlan
from logctl.services.mirror.model.topic_records import StoredTopic, topic_entry
from logctl.services.mirror.model.topic_settings import RETENTION_MS
from logctl.wire import errors


def release_unselected(target: Cluster, plan: TopicsPlan, deadline: Deadline) -> tuple[dict[str, str], list[str]]:
    """Return the retention.ms that each target topic has got, and a sentence for each refusal.

    The change is announced in the topic's record, so that it is no operator's value if the topic is selected again."""
    sources = {
        plan.definition.target_topic(name): name
        for name, stored in plan.stored.items()
        if RETENTION_MS in stored.held_back and (name in plan.skipped or not is_selected(plan.definition, name))
    }
    if not sources:
        return {}, []
    records = {copy: plan.stored[name] for copy, name in sources.items()}
    held = {
        copy: stored._replace(held_back={RETENTION_MS: stored.held_back[RETENTION_MS]})
        for copy, stored in records.items()
    }
    changes, writer = releasable_settings(target, held, deadline), ControlWriter(target, plan.definition.name)
    announced = {copy: _announced(records[copy], settings[RETENTION_MS]) for copy, settings in changes.items()}
    writer.write([topic_entry(sources[copy], new) for copy, new in announced.items() if new != records[copy]], deadline)
    failures = dict(set_topic_configs(target, changes, CANNOT_CHANGE, deadline))
    released = {copy: settings[RETENTION_MS] for copy, settings in changes.items() if copy not in failures}
    writer.write([topic_entry(sources[copy], _released(announced[copy])) for copy in released], deadline)
    for copy in denied_topics(target, sources, deadline):
        failures[copy] = refusal(CANNOT_CHANGE.format(copy), errors.TOPIC_AUTHORIZATION_FAILED)
    return released, [
        f"topic {copy} is no longer mirrored, and does not expire until it gets {RETENTION_MS}="
        f"{held[copy].held_back[RETENTION_MS]}: {error.message}"
        for copy, error in sorted(failures.items())
    ]


def _announced(stored: StoredTopic, retention_ms: str) -> StoredTopic:
    memory = stored.settings or CopySettings()
    return stored._replace(settings=memory._replace(writing={**memory.writing, RETENTION_MS: retention_ms}))


def _released(stored: StoredTopic) -> StoredTopic:
    return stored._replace(held_back={name: value for name, value in stored.held_back.items() if name != RETENTION_MS})
