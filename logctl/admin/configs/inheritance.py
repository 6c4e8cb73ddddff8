"""How topics inherit the settings of brokers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final

from logctl.client.admin.configs import Config, Layer
from logctl.common.amounts import in_unit_of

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
