"""The commands that change a setting or the replicas for a finding."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence

from logctl.admin.health.causes.model import Remedy, change_remedy
from logctl.admin.review.facts import ReviewFacts
from logctl.admin.review.findings import DEFAULTS
from logctl.client.admin.configs import Config
from logctl.common.amounts import in_unit_of


def set_on_topics(topics: Sequence[str], setting: str, value: object) -> Remedy:
    return change_remedy("change the topics", "config set", topic=list(topics), settings={setting: str(value)})


def set_on_brokers(facts: ReviewFacts, setting: str, value: object) -> Iterator[Remedy]:
    """Yield the commands after which every broker has this value. A setting that needs a restart has a command only
    if the nodes run on this machine."""
    configs = {broker: own[setting] for broker, own in facts.broker_settings.items() if setting in own}
    settings = {setting: str(value)}
    if any(config.read_only for config in configs.values()):
        if facts.evidence.local:
            yield change_remedy("restart the nodes with the setting", "node restart", rolling=True, settings=settings)
        return
    differing = {broker: config for broker, config in sorted(configs.items()) if _value(config) != str(value)}
    if not facts.broker_settings or any(
        _value(config, without="broker") != str(value) for config in differing.values()
    ):
        yield change_remedy("change the default", "config set", broker_defaults=True, settings=settings)
    if overriding := [str(broker) for broker, config in differing.items() if config.is_set]:
        yield change_remedy("remove the overrides", "config unset", broker=overriding, settings=[setting])


def _value(config: Config, without: str = "") -> str | None:
    """Return the broker's value in the setting's own unit, or the value that it would have `without` that source."""
    layer = next((layer for layer in config.layers if layer.source != without and layer.value is not None), None)
    return in_unit_of(config.name, layer.name, layer.value) if layer and layer.value else config.value


def set_at_source(facts: ReviewFacts, source: str, topics: Sequence[str], setting: str, value: object) -> list[Remedy]:
    """Return the commands that change a setting, which has one name on topics and brokers, where the topics get it."""
    return [*set_on_brokers(facts, setting, value)] if source == DEFAULTS else [set_on_topics(topics, setting, value)]


def add_replicas(factors: Mapping[str, int]) -> Remedy:
    texts = {topic: str(factor) for topic, factor in factors.items()}
    return change_remedy("add replicas", "reassign execute", replication_factor=texts)
