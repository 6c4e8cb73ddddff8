"""The settings of one resource with their layers, as DescribeConfigs shows them.

A topic's value is the first of: the topic's own, the broker's dynamic ones, those of all brokers, the settings file,
the default. A broker has the same layers without the first, a group its own and those of the broker setting behind it.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.log_levels import LOGGERS
from logctl.engine.controller import group_configs, metrics_configs
from logctl.engine.controller.config_types import ConfigDefinition, ConfigSource, ConfigType, normal
from logctl.engine.controller.config_types import ConfigSynonym as Layer
from logctl.engine.controller.image import ResourceType
from logctl.engine.controller.names import check_topic_name
from logctl.engine.controller.topic_configs import Layers, TopicConfigReader
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.broker.configs.described import BrokerSettingDescription

_RANKED: Final = (
    ("log.roll.ms", "log.roll.hours"),
    ("log.roll.jitter.ms", "log.roll.jitter.hours"),
    ("log.flush.interval.ms", "log.flush.scheduler.interval.ms"),
    ("log.retention.ms", "log.retention.minutes", "log.retention.hours"),
)
_SYNONYMS: Final = {names[place]: names[place:] for names in _RANKED for place in range(len(names))}
"""Broker settings that stand in for one another when the first is not given."""
_UNKNOWN_TYPE: Final = 0


class Shown(NamedTuple):
    """One setting with its layers, strongest first; the first of its own name holds. No layers: there is no value."""

    name: str
    layers: list[Layer]
    read_only: bool
    sensitive: bool
    type_code: int
    meaning: str
    takes_any_name: bool = False
    """A layer of another name holds too: its value is in this setting's unit."""

    @property
    def holds(self) -> Layer | None:
        return next((one for one in self.layers if self.takes_any_name or one.name == self.name), None)

    @property
    def value(self) -> str | None:
        """What holds, in the one spelling of its type. None for secrets."""
        text = None if self.sensitive or (holds := self.holds) is None else holds.value
        return normal(ConfigType(self.type_code), text) if text and self.type_code else text


def of_topic(broker: Broker, name: str) -> Iterator[Shown]:
    """Raises WireError for a name that is none, or a topic that does not exist."""
    check_topic_name(name)
    image = broker.metadata.image
    if name not in image.topics:
        raise WireError(errors.UNKNOWN_TOPIC_OR_PARTITION, f"There is no topic '{name}'")
    return (_line(config, found) for config, found in _topic_configs(broker).with_layers(name))


def _topic_configs(broker: Broker) -> TopicConfigReader:
    return TopicConfigReader(broker.metadata.image, broker.settings.given_texts(), broker.node_id)


def _line(config: ConfigDefinition, layers: list[Layer]) -> Shown:
    return Shown(config.name, layers, False, False, int(config.type), config.documentation, takes_any_name=True)


def of_group(broker: Broker, name: str) -> Iterator[Shown]:
    """A group need not exist to have settings. Raises WireError INVALID_REQUEST without a name."""
    if not name:
        raise WireError(errors.INVALID_REQUEST, "The request for a group's configs has an empty group name")
    own = broker.metadata.image.configs.get((ResourceType.GROUP, name), {})
    layers = _topic_configs(broker).layers
    for config in group_configs.CATALOGUE.values():
        config_layers = _group_layers(broker, config, own, layers)
        if not config.internal or config_layers[0].source is not ConfigSource.DEFAULT:
            yield _line(config, config_layers)


def _group_layers(broker: Broker, config: ConfigDefinition, own: Mapping[str, str], layers: Layers) -> list[Layer]:
    found = [_own(config, own, ConfigSource.GROUP)] if config.name in own else []
    behind = config.synonyms[0].name if config.synonyms else config.name
    for source, values in zip(
        (ConfigSource.BROKER, ConfigSource.ALL_BROKERS, ConfigSource.SETTINGS_FILE), layers, strict=True
    ):
        if behind in values:
            found.append(Layer(behind, values[behind], source))
    default = broker.settings.items(behind)[0] if config.default is None else config.default  # the first assignor
    return [*found, Layer(behind, default, ConfigSource.DEFAULT)]


def _own(config: ConfigDefinition, values: Mapping[str, str], source: ConfigSource) -> Layer:
    return Layer(config.name, normal(config.type, values[config.name]), source)


def of_metrics(broker: Broker, name: str) -> Iterator[Shown]:
    """A subscription to client metrics. Raises WireError INVALID_REQUEST without a name."""
    if not name:
        raise WireError(errors.INVALID_REQUEST, "A client metrics subscription needs a name")
    own = broker.metadata.image.configs.get((ResourceType.CLIENT_METRICS, name), {})
    for config in metrics_configs.CATALOGUE.values():
        given = config.name in own
        default = Layer(config.name, config.default, ConfigSource.DEFAULT)
        yield _line(config, [_own(config, own, ConfigSource.CLIENT_METRICS) if given else default])


def _of_another_broker(broker: Broker, name: str) -> WireError:
    message = f"Broker {broker.node_id} cannot describe the configs of broker {name}; send the request to broker {name}"
    return WireError(errors.INVALID_REQUEST, message)


def of_logger(broker: Broker, name: str) -> Iterator[Shown]:
    """The loggers of this node. Raises WireError INVALID_REQUEST for another node's."""
    if name != str(broker.node_id):
        raise _of_another_broker(broker, name)
    layers = (Layer(logger, broker.log_levels.level_of(logger), ConfigSource.LOGGER) for logger in LOGGERS)
    return (Shown(layer.name, [layer], False, False, _UNKNOWN_TYPE, "The logger's level.") for layer in layers)


def of_all_brokers(broker: Broker) -> Iterator[Shown]:
    """Only what was set for them."""
    described = {one.name: one for one in broker.settings.described()}
    for name, value in sorted(broker.metadata.image.broker_configs(None).items()):
        layers = [Layer(name, value, ConfigSource.ALL_BROKERS)]
        yield _shown(described[name], layers) if name in described else _unknown(name, layers)


def of_broker(broker: Broker, name: str) -> Iterable[Shown]:
    """Raises WireError INVALID_REQUEST for another broker."""
    if name != str(broker.node_id):
        raise _of_another_broker(broker, name)
    own, of_all = (tuple(broker.metadata.image.broker_configs(owner).items()) for owner in (broker.node_id, None))
    return _of_this_broker(tuple(broker.settings.described()), own, of_all)


Dynamic = list[tuple[ConfigSource, Mapping[str, str]]]
_Items = tuple[tuple[str, str], ...]


@lru_cache(maxsize=1)
def _of_this_broker(settings: tuple[BrokerSettingDescription, ...], own: _Items, of_all: _Items) -> list[Shown]:
    """Resolve all settings, which takes milliseconds, once for each change of the dynamic settings."""
    described = {one.name: one for one in settings}
    dynamic: Dynamic = [(ConfigSource.BROKER, dict(own)), (ConfigSource.ALL_BROKERS, dict(of_all))]
    shown = [_shown(one, _broker_layers(one, described, dynamic)) for one in described.values()]
    for name in sorted({name for name, _ in own + of_all} - described.keys()):
        layers = [Layer(name, values[name], source) for source, values in dynamic if name in values]
        shown.append(_unknown(name, layers))
    return shown


def _broker_layers(
    one: BrokerSettingDescription, described: Mapping[str, BrokerSettingDescription], dynamic: Dynamic
) -> Iterator[Layer]:
    names = [name for name in _SYNONYMS.get(one.name, (one.name,)) if name in described]
    for source, values in dynamic:
        yield from (Layer(name, values[name], source) for name in names if name in values)
    yield from (
        Layer(name, described[name].value, ConfigSource.SETTINGS_FILE) for name in names if described[name].given
    )
    defaults = ((name, described[name].default) for name in names)
    yield from (Layer(name, default, ConfigSource.DEFAULT) for name, default in defaults if default is not None)


def _shown(about: BrokerSettingDescription, layers: Iterable[Layer]) -> Shown:
    return Shown(about.name, list(layers), about.read_only, about.sensitive, about.type_code, about.meaning)


def _unknown(name: str, layers: list[Layer]) -> Shown:
    """What it means is for a plug-in to say; it may be a secret."""
    return Shown(name, layers, True, True, _UNKNOWN_TYPE, "")
