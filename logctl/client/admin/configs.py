"""Settings: their entity, their value, and where each value comes from.

The settings of several things are asked for at once: a broker's (and those of its loggers) of that broker, the others'
of any broker in one request.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Iterator, Mapping, Sequence
from copy import copy
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.refusals import classified_refusal
from logctl.client.capabilities import need
from logctl.client.connection.client import ClosesAtRequest, Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.names import unknown_topics
from logctl.client.read_requests import settings_request
from logctl.client.routing import Cluster, item_codes, refusal, refusal_in
from logctl.client.validation import may_validate
from logctl.common.advice import Command
from logctl.common.amounts import in_unit_of
from logctl.common.errors import LogctlError, NotFound, OperationFailed, Unreachable, UsageError
from logctl.wire import errors
from logctl.wire.schema import Message, RequestMessage

if TYPE_CHECKING:
    from logctl.wire.messages.alter_configs import AlterConfigsRequest, AlterConfigsResourceResponse
    from logctl.wire.messages.create_topics import CreatableTopicConfigs
    from logctl.wire.messages.describe_configs import (
        DescribeConfigsRequest,
        DescribeConfigsResourceResult,
        DescribeConfigsResult,
    )
    from logctl.wire.messages.incremental_alter_configs import (
        IncrementalAlterConfigsRequest,
    )

HIDDEN: Final = "(not shown)"
"""Shown in place of a secret value."""

OF_A_MOVE: Final = ("leader.replication.throttled.replicas", "follower.replication.throttled.replicas")
"""Settings of a topic that belong to a throttled reassignment: they name partitions and brokers, and go when it ends.
They are no part of what a topic is declared to be, nor of its clone."""

HELD_RETENTION: Final = "7777777777777777777"
"""The retention.ms of a topic whose records a mirror deletes in place of the brokers. It is as good as no limit, is no
value that an operator types for that, and leaves room for adding a timestamp in 64 bits."""

_TYPES: Final = {"topic": 2, "broker": 4, "all": 4, "broker-logger": 8, "client-metrics": 16, "group": 32}
_SOURCES: Final = {
    1: "topic",
    2: "broker",
    3: "all brokers",
    4: "settings file",
    5: "default",
    6: "logger",
    7: "client metrics",
    8: "group",
}
_SET_ON: Final = {"topic": 1, "broker": 2, "all": 3, "broker-logger": 6, "client-metrics": 7, "group": 8}
_VALUE_TYPES: Final = ("unknown", "boolean", "string", "int", "short", "long", "double", "list", "class", "password")
_KINDS_SINCE: Final = {"client-metrics": "3.7", "group": "4.0"}
"""Earlier releases refuse a request for the settings of such an entity as malformed."""
_ALL_KINDS_SINCE: Final = 1
"""ListConfigResources 1 lists every kind; before, client metrics alone."""
_TOPICS_PER_REQUEST: Final = 200
_PARTITIONS_PER_REQUEST: Final = 5000
"""A KRaft controller refuses a request that needs more than 10,000 metadata records."""
SET, DELETE, APPEND, SUBTRACT = 0, 1, 2, 3
Alterations = Mapping[str, tuple[int, str | None]]
"""By setting: one of the four operations above, and its value."""


class Entity(NamedTuple):
    """The entity that has the settings: ('topic', 'orders'), ('broker', '1'), ('broker-logger', '1'), ('group',
    'billing'), ('client-metrics', 'slow-clients') or ALL_BROKERS."""

    kind: str
    name: str

    def __str__(self) -> str:
        return f"{_WORDS.get(self.kind, self.kind)} {self.name}"

    @property
    def has(self) -> str:
        """The form of "to have" that follows the entity's name in a sentence."""
        return "have" if self.kind in ("all", "broker-logger", "client-metrics") else "has"

    @property
    def resource(self) -> tuple[int, str]:
        """The protocol's resource type and name. An empty broker name stands for all brokers."""
        return _TYPES[self.kind], "" if self == ALL_BROKERS else self.name

    @property
    def broker(self) -> int | None:
        """The broker that alone answers for these settings; None where any broker answers."""
        return int(self.name) if self.kind in ("broker", "broker-logger") else None

    def check(self) -> None:
        """Raise UsageError for an unknown kind, an empty name, or a broker id that is not a number."""
        if self.kind not in _TYPES:
            raise UsageError(f"resources of type {self.kind} have no settings")
        if not self.name:
            raise UsageError(f"the {self.kind} name is empty")
        if self.kind in ("broker", "broker-logger") and not self.name.isdecimal():
            raise UsageError(
                f"{self.name!r} is not a numeric broker id", "give a broker id, or --broker-defaults for all brokers"
            )


ALL_BROKERS: Final = Entity("all", "brokers")
_WORDS: Final = {"broker-logger": "loggers of broker", "client-metrics": "client metrics"}


class Layer(NamedTuple):
    """A setting's value from one source, which Kafka calls a synonym. `value` is None for a secret."""

    name: str
    value: str | None
    source: str


class Config(NamedTuple):
    """One setting. `is_set`: on the entity itself rather than inherited. `layers`: strongest first."""

    name: str
    value: str | None
    source: str
    is_set: bool
    read_only: bool
    sensitive: bool
    type: str
    documentation: str | None
    layers: tuple[Layer, ...]

    @property
    def shown(self) -> str:
        """The value as text for people."""
        if self.sensitive:
            return HIDDEN
        return "" if self.value is None else self.value

    @property
    def default(self) -> str | None:
        """The default, which holds when it is set nowhere; None if it is not reported."""
        if self.source == "default":
            return self.value
        layer = next((layer for layer in self.layers if layer.source == "default"), None)
        return None if layer is None or layer.value is None else in_unit_of(self.name, layer.name, layer.value)


class TopicSettings(NamedTuple):
    """The effective values of a topic, and the names that are set on the topic itself."""

    values: Mapping[str, str]
    overrides: Collection[str] = ()
    read_only: Collection[str] = ()


def describe_settings(
    cluster: Cluster, entity: Entity, deadline: Deadline, names: Iterable[str] | None = None
) -> list[Config]:
    """Return the settings of one entity, by name. Raises OperationFailed, AccessDenied, NotOffered, Unreachable."""
    settings = describe_each(cluster, (entity,), deadline, names)
    for error in settings.missing.values():
        raise error
    return settings.answers[entity]


def broker_settings(
    cluster: Cluster, deadline: Deadline, names: Iterable[str] | None = None, optional: Container[int] | None = None
) -> dict[int, list[Config]]:
    """Return the settings of each running broker.

    Raises the error of a broker that is not `optional`, or if no broker answers. With None, each broker is optional.
    """
    described = describe_each(cluster, [Entity("broker", str(broker)) for broker in cluster.brokers], deadline, names)
    for entity, error in described.missing.items():
        if not described.answers or (optional is not None and int(entity.name) not in optional):
            raise error
    return {int(entity.name): configs for entity, configs in described.answers.items()}


def describe_each(
    cluster: Cluster, entities: Iterable[Entity], deadline: Deadline, names: Iterable[str] | None = None
) -> Gathered[Entity, list[Config]]:
    """Return the settings of each entity, sorted by name; `missing` has the error of each other entity."""
    wanted = None if names is None else list(names)
    chosen = list(dict.fromkeys(entities))
    if not chosen:
        return Gathered({}, {})
    need(cluster, "DescribeConfigs", deadline)
    results, missing = _describe(cluster, chosen, wanted, deadline, detailed=True)
    settings: dict[Entity, list[Config]] = {}
    by_resource = {entity.resource: entity for entity in chosen}
    for result in results:
        entity = by_resource[result.resource_type, result.resource_name]
        error = _refusal(entity, result)
        if error is None:
            configs = (_config(entity, entry) for entry in result.configs)
            settings[entity] = sorted(configs, key=lambda config: config.name)
        elif entity.kind in ("broker", "all"):
            missing[entity] = classified_refusal(cluster, Trait.BROKER_SETTINGS, error, deadline)
        else:
            missing[entity] = error
    return Gathered(settings, missing)


def topic_configs(
    cluster: Cluster, topics: Iterable[str], deadline: Deadline, names: list[str] | None = None
) -> tuple[dict[str, list[DescribeConfigsResourceResult]], dict[str, LogctlError]]:
    """Return the DescribeConfigs entries and the refusals, both by topic. A deleted topic is in neither.

    This is cheaper than `describe_each` for many topics: it requests no synonyms or documentation, and does not convert
    the entries to `Config`.
    """
    entries: dict[str, list[DescribeConfigsResourceResult]] = {}
    failures: dict[str, LogctlError] = {}
    entities = [Entity("topic", topic) for topic in topics]
    if not entities:
        return entries, failures
    for result in _describe(cluster, entities, names, deadline)[0]:
        error = _refusal(Entity("topic", result.resource_name), result)
        if error is None:
            entries[result.resource_name] = result.configs
        elif result.error_code != errors.UNKNOWN_TOPIC_OR_PARTITION:
            failures[result.resource_name] = error
    return entries, failures


def topic_configs_by_broker(
    cluster: Cluster, topics: Collection[str], names: list[str], deadline: Deadline
) -> dict[tuple[int, str], list[Config]]:
    """Return these settings as each broker reports them, by broker and topic, without refusals and silent brokers."""
    if not topics:
        return {}
    request = _describe_request([Entity("topic", topic) for topic in topics], names, detailed=True)
    responses = cluster.scatter(dict.fromkeys(cluster.brokers, request), deadline).answers
    return {
        (broker, result.resource_name): [
            _config(Entity("topic", result.resource_name), entry) for entry in result.configs if entry.name in names
        ]
        for broker, response in responses.items()
        for result in response.results
        if result.error_code == errors.NONE
    }


def group_values(cluster: Cluster, groups: Collection[str], name: str, deadline: Deadline) -> dict[str, str]:
    """Return one setting's value for each group, with one request. Refused groups and empty values are left out."""
    if not groups:
        return {}
    results, _ = _describe(cluster, [Entity("group", group) for group in groups], [name], deadline)
    return {result.resource_name: entry.value for result in results for entry in result.configs if entry.value}


def topic_overrides(entries: Iterable[DescribeConfigsResourceResult | CreatableTopicConfigs]) -> dict[str, str]:
    """Return the values that are set on the topic itself, among its entries from `topic_configs`."""
    return {entry.name: entry.value or "" for entry in entries if entry.config_source == _SET_ON["topic"]}


def topic_settings(
    cluster: Cluster, topics: Iterable[str], deadline: Deadline
) -> dict[str, TopicSettings | LogctlError]:
    """Return the settings or the refusal of each topic. A topic that does not exist has no entry."""
    results: dict[str, TopicSettings | LogctlError] = {}
    for names in topic_chunks(dict.fromkeys(topics, 1)):
        entries, failures = topic_configs(cluster, names, deadline)
        results.update(failures)
        results.update((topic, settings_from(configs)) for topic, configs in entries.items())
    return results


def settings_from(entries: Sequence[DescribeConfigsResourceResult | CreatableTopicConfigs]) -> TopicSettings:
    values = {entry.name: entry.value for entry in entries if entry.value is not None}
    return TopicSettings(values, set(topic_overrides(entries)), {entry.name for entry in entries if entry.read_only})


def topic_chunks(partitions_by_topic: Mapping[str, int]) -> Iterator[list[str]]:
    """Yield the names of the topics in chunks that each fit into a request."""
    names: list[str] = []
    total = 0
    for name, partitions in partitions_by_topic.items():
        if names and (len(names) == _TOPICS_PER_REQUEST or total + partitions > _PARTITIONS_PER_REQUEST):
            yield names
            names, total = [], 0
        names.append(name)
        total += partitions
    if names:
        yield names


def _describe_request(entities: Iterable[Entity], names: list[str] | None, *, detailed: bool) -> DescribeConfigsRequest:
    return settings_request((entity.resource for entity in entities), names, detailed=detailed)


def _describe(
    cluster: Cluster, entities: list[Entity], names: list[str] | None, deadline: Deadline, *, detailed: bool = False
) -> tuple[list[DescribeConfigsResult], dict[Entity, LogctlError]]:
    """Return the results of DescribeConfigs, and the errors of the entities whose broker gave no response.

    A broker that closes the connection at a list of names is asked for all settings instead.
    """
    keys = names if cluster.selects_settings else None
    try:
        answers, missing = _ask_owners(
            cluster, entities, lambda owned: _describe_request(owned, keys, detailed=detailed), deadline
        )
        if keys and (closed := [error for error in missing.values() if isinstance(error, ClosesAtRequest)]):
            raise closed[0]
    except ClosesAtRequest:
        if not keys:
            raise
        cluster.selects_settings = False
        return _describe(cluster, entities, names, deadline, detailed=detailed)
    responses = {id(response): response for response in answers.values()}.values()
    results = [result for response in responses for result in response.results]
    if names and not keys:
        results = [_with_entries(one, [entry for entry in one.configs if entry.name in names]) for one in results]
    return _with_true_sources(cluster, results, deadline), missing


def _with_true_sources(
    cluster: Cluster, results: list[DescribeConfigsResult], deadline: Deadline
) -> list[DescribeConfigsResult]:
    """Mark the settings of topics as their own, on a cluster that lists no others and calls them defaults."""
    if cluster.offers("DescribeQuorum") or not description_of(cluster, deadline).fact(Trait.SETTING_SOURCES).obstacle:
        return results
    results = [_with_entries(result, [copy(entry) for entry in result.configs]) for result in results]
    for entry in (entry for result in results if result.resource_type == _TYPES["topic"] for entry in result.configs):
        entry.config_source = _SET_ON["topic"]
    return results


def _with_entries(result: DescribeConfigsResult, entries: list[DescribeConfigsResourceResult]) -> DescribeConfigsResult:
    changed = copy(result)
    changed.configs = entries
    return changed


def _refusal(entity: Entity, result: DescribeConfigsResult) -> LogctlError | None:
    if result.error_code == errors.NONE:
        return None
    if result.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION and entity.kind == "topic":
        return NotFound(f"{entity} does not exist", f"run {Command('topic list')} to list the topics")
    if result.error_code == errors.INVALID_REQUEST and entity.kind in _KINDS_SINCE and entity.name:
        release = _KINDS_SINCE[entity.kind]
        return NotOffered(f"this cluster has no settings of {entity}; they need Apache Kafka {release} or later")
    return refusal(f"cannot read the settings of {entity}", result.error_code, result.error_message, name=entity.name)


def _ask_owners[ResponseT: Message](
    cluster: Cluster,
    entities: Collection[Entity],
    request: Callable[[list[Entity]], RequestMessage[ResponseT]],
    deadline: Deadline,
) -> Gathered[Entity, ResponseT]:
    """Send requests to the brokers that own the entities, and return the response or the error for each entity.

    `request` builds the request for a list of entities. Entities that any broker can describe share one request, whose
    failure is raised.
    """
    shared = [entity for entity in entities if entity.broker is None]
    answers = dict.fromkeys(shared, cluster.ask(request(shared), deadline)) if shared else {}
    by_owner: dict[int, list[Entity]] = {}
    for entity in entities:
        if entity.broker is not None:
            by_owner.setdefault(entity.broker, []).append(entity)
    if not by_owner.keys() <= cluster.brokers.keys():
        cluster.refresh(deadline)
    gathered = cluster.scatter(
        {node: request(by_owner[node]) for node in by_owner if node in cluster.brokers}, deadline
    )
    missing: dict[Entity, LogctlError] = {}
    for node, owned in by_owner.items():
        if node in gathered.answers:
            answers.update(dict.fromkeys(owned, gathered.answers[node]))
        else:
            hint = f"run {Command('node list')} to list the brokers"
            unknown_broker = Unreachable(f"broker {node} is not running or does not exist", hint)
            missing.update(dict.fromkeys(owned, gathered.missing.get(node, unknown_broker)))
    return Gathered(answers, missing)


def _config(entity: Entity, entry: DescribeConfigsResourceResult) -> Config:
    return Config(
        name=entry.name,
        value=entry.value,
        source=_SOURCES.get(entry.config_source, str(entry.config_source)),
        is_set=entry.config_source == _SET_ON[entity.kind],
        read_only=entry.read_only,
        sensitive=entry.is_sensitive,
        type=value_type(entry.config_type),
        documentation=entry.documentation,
        layers=tuple(
            Layer(synonym.name, synonym.value, _SOURCES.get(synonym.source, str(synonym.source)))
            for synonym in entry.synonyms
        ),
    )


def value_type(code: int) -> str:
    """Return the name of a setting's type, given its code in DescribeConfigs."""
    return _VALUE_TYPES[code] if 0 <= code < len(_VALUE_TYPES) else "unknown"


def existing(cluster: Cluster, kind: str, deadline: Deadline) -> list[Entity]:
    """List the entities of a kind that have, or could have, settings of their own.

    Groups and client metrics are listed only once they were configured (ListConfigResources, KIP-1142). Raises
    NotOffered.
    """
    if kind == "topic":
        metadata = cluster.refresh(deadline, None)
        return [Entity(kind, name) for name in sorted(topic.name for topic in metadata.topics)]
    if kind in ("broker", "broker-logger"):
        cluster.refresh(deadline)
        return [Entity(kind, str(node)) for node in sorted(cluster.brokers)]
    if kind == "all":
        return [ALL_BROKERS]
    return [Entity(kind, name) for name in sorted(_configured(cluster, kind, deadline))]


def _configured(cluster: Cluster, kind: str, deadline: Deadline) -> list[str]:
    from logctl.client.coordinators import newest
    from logctl.wire.messages.list_config_resources import ListConfigResourcesRequest

    need(cluster, "ListConfigResources", deadline)
    if kind != "client-metrics" and newest(cluster, "ListConfigResources", deadline) < _ALL_KINDS_SINCE:
        raise NotOffered(
            f"this cluster cannot list config resources of type {kind}; that needs Apache Kafka 4.1 or later"
        )
    response = cluster.ask(ListConfigResourcesRequest(resource_types=[_TYPES[kind]]), deadline)
    if response.error_code:
        raise refusal("cannot list config resources", response.error_code)
    return [resource.resource_name for resource in response.config_resources]


def alter_configs(
    cluster: Cluster, changes: Mapping[Entity, Alterations], deadline: Deadline, *, validate_only: bool = False
) -> Gathered[Entity, LogctlError | None]:
    """Change settings (KIP-339), and return the refusal of each entity or None.

    `missing` has the entities whose broker gave no response.
    """
    is_topic_config = all(entity.kind == "topic" for entity in changes)
    must_replace = is_topic_config and _only_replaces(cluster, deadline)
    need(cluster, "AlterConfigs" if must_replace else "IncrementalAlterConfigs", deadline)
    if validate_only and not may_validate(cluster, deadline, is_topic_config=is_topic_config):
        return Gathered(dict.fromkeys(changes), {})
    if must_replace:
        return Gathered(_replace_configs(cluster, changes, deadline, validate_only), {})
    gathered = _ask_owners(cluster, changes, lambda owned: _alter_request(owned, changes, validate_only), deadline)
    responses = {id(response): response for response in gathered.answers.values()}.values()
    results = {(each.resource_type, each.resource_name): each for response in responses for each in response.responses}
    outcomes = {entity: _altered(entity, results.get(entity.resource)) for entity in gathered.answers}
    return Gathered(outcomes, gathered.missing)


def _only_replaces(cluster: Cluster, deadline: Deadline) -> bool:
    cluster.entrance(deadline)
    return cluster.offers("AlterConfigs") and not cluster.offers("IncrementalAlterConfigs")


def _replace_configs(
    cluster: Cluster, changes: Mapping[Entity, Alterations], deadline: Deadline, validate_only: bool
) -> dict[Entity, LogctlError | None]:
    """Change topic settings with AlterConfigs. That request resets what it omits, so the other values are sent too."""
    described = describe_each(cluster, changes, deadline)
    outcomes: dict[Entity, LogctlError | None] = dict(described.missing)
    for entity, configs in described.answers.items():
        values = replacement_values(configs, changes[entity])
        if hidden := [name for name, value in values.items() if value is None]:
            reason = f"this cluster can only replace all settings at once, and hides the value of {hidden[0]}"
            outcomes[entity] = NotOffered(f"cannot change {entity}: {reason}", f"set {hidden[0]} in the same command")
        else:
            response = cluster.ask(_replace_request({entity: values}, validate_only), deadline)
            outcomes[entity] = _altered(entity, response.responses[0])
    return outcomes


def replacement_values(configs: Sequence[Config], alterations: Alterations) -> dict[str, str | None]:
    """Return a topic's own values after the alterations; None for a hidden value. A value whose source is not reported
    counts as the topic's own."""
    values = {
        config.name: config.value
        for config in configs
        if config.is_set or (config.source not in _SOURCES.values() and config.value and not config.read_only)
    }
    for name, (operation, text) in alterations.items():
        if operation == DELETE:
            values.pop(name, None)
        elif operation == SET:
            values[name] = text
        else:
            current = next((config.value for config in configs if config.name == name), None)
            held, given = ([entry.strip() for entry in (joined or "").split(",")] for joined in (current, text))
            entries = held + given if operation == APPEND else [entry for entry in held if entry not in given]
            values[name] = ",".join(dict.fromkeys(filter(None, entries)))
    return values


def _replace_request(values: Mapping[Entity, Mapping[str, str | None]], validate_only: bool) -> AlterConfigsRequest:
    from logctl.wire.messages import alter_configs as wire

    resources = [
        wire.AlterConfigsResource(*entity.resource, [wire.AlterableConfig(*pair) for pair in configs.items()])
        for entity, configs in values.items()
    ]
    return wire.AlterConfigsRequest(resources=resources, validate_only=validate_only)


def _altered(entity: Entity, result: AlterConfigsResourceResponse | None) -> LogctlError | None:
    if result is None:
        return OperationFailed(f"the broker's response has no result for {entity}", "check whether the change was made")
    if result.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION and entity.kind == "topic":
        return unknown_topics([entity.name], ())
    return refusal_in(result, f"cannot change {entity}")


def set_topic_configs(
    cluster: Cluster,
    values: Mapping[str, Mapping[str, str]],
    subject: str,
    deadline: Deadline,
    *,
    validate_only: bool = False,
) -> dict[str, LogctlError]:
    """Set values on any number of topics. Returns the refusals, which begin with `subject`; {} is the topic."""
    if validate_only and not may_validate(cluster, deadline, is_topic_config=True):
        return {}
    changes = {Entity("topic", topic): {key: (SET, text) for key, text in values[topic].items()} for topic in values}
    if _only_replaces(cluster, deadline):
        outcomes = _replace_configs(cluster, changes, deadline, validate_only)
        return {entity.name: outcome for entity, outcome in outcomes.items() if outcome}
    failures = {}
    for names in topic_chunks(dict.fromkeys(values, 1)):
        request = _alter_request([Entity("topic", name) for name in names], changes, validate_only)
        for result in cluster.ask(request, deadline, item_codes("responses")).responses:
            if error := refusal_in(result, subject.format(result.resource_name)):
                failures[result.resource_name] = error
    return failures


def _alter_request(
    entities: Iterable[Entity], changes: Mapping[Entity, Alterations], validate_only: bool
) -> IncrementalAlterConfigsRequest:
    from logctl.wire.messages import incremental_alter_configs as wire

    resources = []
    for entity in entities:
        configs = [wire.AlterableConfig(name, *alteration) for name, alteration in changes[entity].items()]
        resources.append(wire.AlterConfigsResource(*entity.resource, configs))
    return wire.IncrementalAlterConfigsRequest(resources=resources, validate_only=validate_only)


def reset_configs(cluster: Cluster, entities: Iterable[Entity], deadline: Deadline) -> None:
    """Remove all that is set on the entities, with one request to any broker. Raises the first refusal."""
    request = _replace_request({entity: {} for entity in entities}, validate_only=False)
    for result in cluster.ask(request, deadline).responses:
        if error := refusal_in(result, f"settings of {result.resource_name or 'all brokers'}"):
            raise error
