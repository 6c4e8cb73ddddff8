"""How topics inherit the settings of brokers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from logctl.client.admin.configs import Config, Layer, topic_configs_by_broker
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.amounts import in_unit_of

_OF_ONE_BROKER: Final = ("broker", "settings file")
TOPIC_SETTINGS: Final = {
    "compression.type": "compression.type",
    "compression.gzip.level": "compression.gzip.level",
    "compression.lz4.level": "compression.lz4.level",
    "compression.zstd.level": "compression.zstd.level",
    "log.cleaner.delete.retention.ms": "delete.retention.ms",
    "log.cleaner.max.compaction.lag.ms": "max.compaction.lag.ms",
    "log.cleaner.min.cleanable.ratio": "min.cleanable.dirty.ratio",
    "log.cleaner.min.compaction.lag.ms": "min.compaction.lag.ms",
    "log.cleanup.policy": "cleanup.policy",
    "log.flush.interval.messages": "flush.messages",
    "log.flush.interval.ms": "flush.ms",
    "log.index.interval.bytes": "index.interval.bytes",
    "log.index.size.max.bytes": "segment.index.bytes",
    "log.local.retention.bytes": "local.retention.bytes",
    "log.local.retention.ms": "local.retention.ms",
    "log.message.downconversion.enable": "message.downconversion.enable",
    "log.message.timestamp.after.max.ms": "message.timestamp.after.max.ms",
    "log.message.timestamp.before.max.ms": "message.timestamp.before.max.ms",
    "log.message.timestamp.difference.max.ms": "message.timestamp.difference.max.ms",
    "log.message.timestamp.type": "message.timestamp.type",
    "log.preallocate": "preallocate",
    "log.remote.copy.lag.bytes": "remote.copy.lag.bytes",
    "log.remote.copy.lag.ms": "remote.copy.lag.ms",
    "log.retention.bytes": "retention.bytes",
    "log.retention.ms": "retention.ms",
    "log.roll.jitter.ms": "segment.jitter.ms",
    "log.roll.ms": "segment.ms",
    "log.segment.bytes": "segment.bytes",
    "log.segment.delete.delay.ms": "file.delete.delay.ms",
    "message.max.bytes": "max.message.bytes",
    "min.insync.replicas": "min.insync.replicas",
    "unclean.leader.election.enable": "unclean.leader.election.enable",
}
"""The setting of a topic, by the name of the broker's setting that is its default."""
BROKER_SETTINGS: Final = {topic: broker for broker, topic in TOPIC_SETTINGS.items()}
OTHER_UNITS: Final = ("log.retention.minutes", "log.retention.hours", "log.roll.hours", "log.roll.jitter.hours")
"""These apply where the setting in milliseconds has no value. Apache Kafka then omits them from its sources."""
STATIC: Final = "static"
_SET_ON: Final = {"broker": "broker", "all brokers": "all"}

BrokerDefaults = Mapping[str, Mapping[str, str]]
"""A broker's values by the name of the topic setting, and then by level: the entity 'broker' or 'all', or STATIC."""


def inherited(config: Config) -> str | None:
    """Return the value after the setting is removed from its entity; None if the cluster does not report the value."""
    below = config.layers[1:] if config.is_set else config.layers
    return next((in_unit_of(config.name, name, value) for name, value, _ in below if value is not None), None)


def broker_defaults(configs: Iterable[Config]) -> BrokerDefaults:
    """Return what topics inherit from a broker with these settings."""
    known = {config.name: config for config in configs}
    defaults: dict[str, dict[str, str]] = {}
    for name, config in known.items():
        if name in OTHER_UNITS:
            continue
        units = (known[unit] for unit in OTHER_UNITS if unit in known and f"{unit.rpartition('.')[0]}.ms" == name)
        others = (Layer(unit.name, unit.value, STATIC) for unit in units)
        for synonym, value, source in (Layer(name, config.value, config.source), *config.layers, *others):
            if value is not None:
                levels = defaults.setdefault(TOPIC_SETTINGS.get(name, name), {})
                levels.setdefault(_SET_ON.get(source, STATIC), in_unit_of(name, synonym, value))
    return defaults


def split_settings(
    cluster: Cluster, topics: Sequence[str], names: list[str], deadline: Deadline
) -> dict[tuple[str, str], dict[str, list[int]]]:
    """Return the brokers by value, for each topic and setting whose inherited value depends on the broker. One topic's
    synonyms show whether the brokers differ at all."""
    if not topics or len(cluster.brokers or cluster.lookup(deadline).brokers) < 2:
        return {}
    seen = topic_configs_by_broker(cluster, topics[:1], names, deadline)
    own_layers = (
        [layer for one in configs for layer in one.layers if layer.source in _OF_ONE_BROKER]
        for configs in seen.values()
    )
    if len(set(map(tuple, own_layers))) < 2:
        return {}
    seen = topic_configs_by_broker(cluster, topics, names, deadline) if topics[1:] else seen
    answers: dict[tuple[str, str], dict[int, Config]] = {}
    for (broker, topic), configs in sorted(seen.items()):
        for config in configs:
            answers.setdefault((topic, config.name), {})[broker] = config
    by_value = {setting: _brokers_by_value(configs) for setting, configs in answers.items()}
    return {setting: brokers for setting, brokers in by_value.items() if len(brokers) > 1}


def _brokers_by_value(configs: Mapping[int, Config]) -> dict[str, list[int]]:
    """A value of the topic or of all brokers also counts for the brokers that have not applied it yet."""
    if any(config.is_set for config in configs.values()):
        return {}
    common = next((config for config in configs.values() if config.source == "all brokers"), None)
    brokers: dict[str, list[int]] = {}
    for broker, config in configs.items():
        brokers.setdefault((config if config.source == "broker" else common or config).shown, []).append(broker)
    return brokers
