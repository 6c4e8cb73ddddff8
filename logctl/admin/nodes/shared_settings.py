"""Broker settings that should be equal on all brokers, because otherwise the behaviour of a topic or a group depends on
the broker that leads or coordinates it. Ids, listeners, paths and tuning may differ, and so do the engines' timeouts.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Container, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import same_value
from logctl.client.admin.configs import Config, broker_settings
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.tier.names import INSTANCE_METADATA, SWITCH_SETTING, URL_SETTING

_DURATIONS: Final = {
    "log.retention.ms": {"log.retention.ms": 1, "log.retention.minutes": 60_000, "log.retention.hours": 3_600_000},
    "log.roll.ms": {"log.roll.ms": 1, "log.roll.hours": 3_600_000},
}
"""The settings that give one duration, the strongest first, each with its unit in ms."""
_COMPARED: Final = (
    "min.insync.replicas", "unclean.leader.election.enable", "default.replication.factor", "num.partitions",
    "auto.create.topics.enable", "delete.topic.enable", "message.max.bytes", "compression.type", "log.cleanup.policy",
    "log.retention.ms", "log.retention.bytes", "log.cleaner.enable", "log.cleaner.delete.retention.ms",
    "log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms", "log.message.timestamp.type",
    "log.message.timestamp.before.max.ms", "log.message.timestamp.after.max.ms", "offsets.retention.minutes",
    "group.min.session.timeout.ms", "group.max.session.timeout.ms", "transaction.max.timeout.ms",
    "transactional.id.expiration.ms", "producer.id.expiration.ms",
)  # fmt: skip
_ONLY_INHERITED: Final = (
    "offsets.topic.replication.factor", "offsets.topic.num.partitions", "transaction.state.log.replication.factor",
    "transaction.state.log.min.isr", "transaction.state.log.num.partitions", "log.segment.bytes", "log.roll.ms",
    "share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
    "share.coordinator.state.topic.num.partitions", "group.initial.rebalance.delay.ms",
    URL_SETTING, SWITCH_SETTING, INSTANCE_METADATA,
)  # fmt: skip
"""A difference is no fault: these settings only tune, or act once, when an internal topic is created. Brokers may reach
one store of tiered storage by different URLs."""
SHARED_NAMES: Final = tuple(unit for name in (*_COMPARED, *_ONLY_INHERITED) for unit in _DURATIONS.get(name, (name,)))

BrokerSettings = Mapping[int, Mapping[str, Config]]


class DifferingSetting(NamedTuple):
    """`brokers`: by their value. `is_dynamic`: the setting can be changed while the brokers run."""

    name: str
    brokers: Mapping[str, Sequence[int]]
    is_dynamic: bool

    @property
    def sentence(self) -> str:
        values = (
            f"{value} on broker{'s' * (len(ids) > 1)} {', '.join(map(str, ids))}" for value, ids in self.brokers.items()
        )
        return f"{self.name} differs between brokers: {'; '.join(values)}"

    @property
    def hint(self) -> str:
        if self.is_dynamic:
            return (
                f"run {Command(t'config set --broker-defaults {self.name}=VALUE')}, and remove each per-broker "
                f"override with {Command(t'config unset --broker ID {self.name}')}"
            )
        return f"give {self.name} the same value in the settings of every node, and restart the changed nodes"


def _spellings(name: str) -> Collection[str]:
    return _DURATIONS.get(name, (name,))


def read_shared_settings(
    cluster: Cluster, deadline: Deadline, optional: Container[int] | None = None
) -> BrokerSettings:
    """Read the settings that should be equal on all brokers. Raises as `broker_settings`."""
    return {
        broker: {config.name: config for config in configs if config.value is not None}
        for broker, configs in broker_settings(cluster, deadline, SHARED_NAMES, optional).items()
    }


def differing_settings(settings: BrokerSettings) -> tuple[DifferingSetting, ...]:
    """Defaults that differ between versions or engines are no difference, nor is a setting that a broker lacks."""
    found = []
    for name in _COMPARED:
        configs = dict(_in_force(name, settings))
        brokers: dict[str, list[int]] = {}
        for broker, config in configs.items():
            known = (value for value in brokers if same_value(name, config.type, value, config.value))
            brokers.setdefault(next(known, config.shown), []).append(broker)
        if len(brokers) > 1 and any(config.source != "default" for config in configs.values()):
            is_dynamic = name in _DURATIONS or not any(config.read_only for config in configs.values())
            found.append(DifferingSetting(name, brokers, is_dynamic))
    return tuple(found)


def _in_force(name: str, settings: BrokerSettings) -> Iterator[tuple[int, Config]]:
    """A value for all brokers also counts for the brokers that have not applied it yet."""
    of_all = [configs[name] for configs in settings.values() if name in configs]
    of_all = [config for config in of_all if config.source == "all brokers"]
    for broker, configs in sorted(settings.items()):
        config = next((configs[spelling] for spelling in _spellings(name) if spelling in configs), None)
        if config is not None:
            config = of_all[0] if of_all and not config.is_set else config
            if name in _DURATIONS:
                config = config._replace(value=str(max(-1, int(config.shown) * _DURATIONS[name][config.name])))
            yield broker, config


def inherited_settings(
    settings: BrokerSettings, given: Collection[str], files: Mapping[int, Mapping[str, str]] = {}
) -> dict[str, str]:
    """Return the values in the brokers' settings files, for a new node that has the settings `given`. Where the files
    disagree, the most frequent value counts, then that of the lowest id. Dynamic values reach the node by themselves.

    `files`: the files that were read, by node id. They count in place of what those brokers were started with.
    """
    started = {
        broker: {name: value for name, config in configs.items() if (value := file_value(config)) is not None}
        for broker, configs in settings.items()
    }
    peers = [file for _, file in sorted({**started, **files}.items())]
    inherited: dict[str, str] = {}
    for name in (*_COMPARED, *_ONLY_INHERITED):
        if not any(spelling in given for spelling in _spellings(name)):
            in_files = (_in_file(name, file) for file in peers)
            inherited.update(entry for entry, _ in Counter(filter(None, in_files)).most_common(1))
    return inherited


def _in_file(name: str, file: Mapping[str, str]) -> tuple[str, str] | None:
    return next(((spelling, file[spelling]) for spelling in _spellings(name) if spelling in file), None)


def file_value(config: Config) -> str | None:
    """Return the value that the setting had in the broker's settings file when the broker started."""
    in_file = (layer for layer in config.layers if layer.source == "settings file" and layer.name == config.name)
    return next((layer.value for layer in in_file), None)
