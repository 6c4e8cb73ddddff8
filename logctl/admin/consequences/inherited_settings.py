"""Inherited settings: the topics that a broker's setting reaches, and the values that a plan overrides."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Final

from logctl.admin.changes.config_values import unset_value_term
from logctl.admin.changes.consequence import Consequence, note, notes_only, unknown
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Resource, topics_of
from logctl.admin.configs.losses import inherited
from logctl.admin.consequences.compaction import of_compaction
from logctl.admin.consequences.retention import of_retention
from logctl.admin.consequences.topics import of_batch_limit, of_write_tolerance
from logctl.admin.contexts.session import Session
from logctl.admin.listings.setting_values import readable_value
from logctl.admin.wording import counted, listed
from logctl.client.admin.configs import Config, Entity, describe_each

_TOPIC_SETTINGS: Final = {
    "log.retention.ms": "retention.ms",
    "log.retention.bytes": "retention.bytes",
    "log.cleanup.policy": "cleanup.policy",
    "log.cleaner.delete.retention.ms": "delete.retention.ms",
    "min.insync.replicas": "min.insync.replicas",
    "message.max.bytes": "max.message.bytes",
    "unclean.leader.election.enable": "unclean.leader.election.enable",
}
_ENTITIES_ASSESSED: Final = 20
_SOURCES: Final = {"broker": ("topic", "broker"), "all": ("topic", "broker", "all brokers")}
"""By kind of resource: the sources that win over its settings, and last its own source."""


def of_broker_settings(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the topics that inherit each changed setting, then the consequences of the same change on those topics."""
    settings: dict[str, dict[str, tuple[str | None, str | None]]] = {}
    for resource, _, after in plan.changes:
        wanted = (after or {}).get("configs", {}) if resource.kind in _SOURCES else {}
        for name in filter(wanted.__contains__, _TOPIC_SETTINGS):
            configs, unread = _inheriting(session, resource, _TOPIC_SETTINGS[name])
            yield _heirs(resource, name, sorted(configs))
            if unread:
                yield unknown(
                    f"the settings of {listed(unread)} cannot be read; they may inherit {name}", topics=unread
                )
            for topic, config in configs.items():
                new = _without(config, _SOURCES[resource.kind]) if wanted[name] is None else wanted[name]
                if new != config.value:
                    settings.setdefault(topic, {})[config.name] = config.value, new
    changes = tuple(
        Change(
            Resource("topic", topic), *({"configs": {n: pair[side] for n, pair in pairs.items()}} for side in (0, 1))
        )
        for topic, pairs in sorted(settings.items(), key=lambda item: (item[0].startswith("__"), item[0]))
    )
    if changes:
        for assess in (of_write_tolerance, of_retention, of_compaction, of_batch_limit):
            yield from assess(plan._replace(changes=changes), session)


@notes_only
def of_defaults(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the value that a setting inherits, where the plan overrides that value or returns to it."""
    names: dict[Entity, list[str]] = {}
    for resource, before, after in plan.changes:
        if resource.kind in ("topic", "broker") and before and after and len(names) < _ENTITIES_ASSESSED:
            old, new = before.get("configs", {}), after.get("configs", {})
            if crossing := [name for name, value in new.items() if (value is None) != (old.get(name) is None)]:
                names[Entity(*resource)] = crossing
    described = describe_each(session.cluster, names, session.deadline, {*chain.from_iterable(names.values())})
    defaults = {
        (unset_value_term(entity.kind), config.name, value)
        for entity, configs in described.answers.items()
        for config in configs
        if config.name in names[entity] and not config.sensitive and (value := inherited(config))
    }
    for term, name, value in sorted(defaults):
        message = f"the {term} of {name} is {readable_value(name, value) or value}"
        yield note("setting-default", message, setting=name, value=value)


def _heirs(resource: Resource, name: str, topics: list[str]) -> Consequence:
    heirs = f"{counted(len(topics), 'topic')}: {listed(topics, 5)}"
    message = f"{name} of {Entity(*resource)} is inherited by {heirs if topics else 'no existing topic'}"
    return note("setting-inherited", message, setting=name, topics=topics)


def _inheriting(session: Session, resource: Resource, name: str) -> tuple[dict[str, Config], list[str]]:
    """Return the setting of each topic that takes it from the resource, and the topics that do not report it."""
    cluster = session.cluster
    topics, _ = topics_of(cluster, cluster.refresh(session.deadline, None))
    entities = [
        Entity("topic", topic.name)
        for topic in topics.values()
        if resource.kind == "all" or any(int(resource.name) in partition.replicas for partition in topic.partitions)
    ]
    described = describe_each(cluster, entities, session.deadline, [name])
    winning = _SOURCES[resource.kind][:-1]
    configs = {
        entity.name: config
        for entity, configs in described.answers.items()
        for config in configs
        if not config.is_set and not any(layer.source in winning for layer in config.layers)
    }
    return configs, sorted(entity.name for entity in described.missing)


def _without(config: Config, sources: tuple[str, ...]) -> str | None:
    """Return the value that applies once these sources no longer set the setting."""
    return inherited(config._replace(layers=tuple(layer for layer in config.layers if layer.source not in sources)))
