"""Finds the settings of a node that have no effect, because a dynamic value or a stronger unit overrides them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import as_integer, same_value
from logctl.admin.configs.file_defaults import spellings
from logctl.admin.nodes.shared_settings import BrokerSettings
from logctl.client.admin.configs import Config
from logctl.common.advice import Command
from logctl.common.amounts import in_unit_of

_INTEGERS: Final = ("short", "int", "long")


class RunningSettings(NamedTuple):
    """The settings of the brokers that answered. `failure` says why no broker did."""

    brokers: BrokerSettings
    failure: str = ""

    def reaching(self, node_id: int) -> Mapping[str, Config]:
        """Return the settings of a broker, or the cluster-wide values if that broker did not answer."""
        if node_id in self.brokers:
            return self.brokers[node_id]
        return {
            name: config._replace(layers=tuple(layer for layer in config.layers if layer.source == "all brokers"))
            for name, config in next(iter(self.brokers.values()), {}).items()
        }


def is_comparable(config: Config, value: str | None) -> bool:
    """Return whether the value can be compared with the value that a broker reports."""
    if config.sensitive:
        return False
    if value is None:
        return True
    if config.type in _INTEGERS:
        return as_integer(value) is not None
    return bool(value) and "${" not in value


class Override(NamedTuple):
    """The setting `name` has no effect, because `winner` has the value `value` at `source`."""

    name: str
    wanted: str
    winner: str
    value: str
    source: str
    """'all brokers', 'broker' or 'settings file'."""

    def sentence(self, machine: str, node_id: int | None) -> str:
        """Return what overrides the setting, and how to end that. The sentence is the same for all machines if the
        value is cluster-wide."""
        lost, winner = f"{self.name}={self.wanted} has no effect", f"{self.winner}={self.value}"
        if self.source == "settings file":
            remedy = Command(t"node install {machine} --unset {self.winner}")
            return f"{lost} on {machine}, whose settings file also has {winner}: run {remedy}"
        if self.source == "broker":
            cause, target = f"{lost} on {machine}, because broker {node_id} has {winner}", ["--broker", str(node_id)]
        else:
            cause, target = f"{lost}, because the cluster-wide {winner} overrides the setting", ["--broker-defaults"]
        if self.source == "all brokers" and self.winner == "min.insync.replicas":  # brokers may refuse the removal
            return f"{cause}: run {Command(t'config set {target} {self.name}={self.wanted}')}"
        return f"{cause}: once no restart is pending, run {Command(t'config unset {target} {self.winner}')}"


def overrides(wanted: Mapping[str, str], file: Mapping[str, str], running: Mapping[str, Config]) -> Iterator[Override]:
    """Yield the wanted settings that lose against another value: a dynamic value, or a stronger unit in the file."""
    for name, value in wanted.items():
        names = spellings(name)
        strongest, config = names[0], running.get(names[0])
        if config is not None and not is_comparable(config, value):
            continue
        rivals = [(strongest, text, source) for text, source in _dynamic_values(config)]
        stronger = (other for other in names[: names.index(name)] if other in file and other not in wanted)
        rivals += [(other, file[other], "settings file") for other in stronger]
        for winner, text, source in rivals[:1]:
            kind = config.type if config else "string"
            if not same_value(name, kind, in_unit_of(strongest, name, value), in_unit_of(strongest, winner, text)):
                yield Override(name, value, winner, text, source)


def _dynamic_values(config: Config | None) -> Iterable[tuple[str, str]]:
    layers = config.layers if config else ()
    return [(text, source) for _, text, source in layers if text is not None and source in ("broker", "all brokers")]
