"""DescribeConfigs (32), versions 1 to 4: settings of topics, brokers, groups, client metrics and loggers.

Version 3 adds types and documentation, version 4 is flexible. Every value has its source, and on demand its synonyms
(`configs/describe.py`). The broker named "" stands for all brokers and has only what was set for them; the settings of
another broker must be requested from that broker. Passwords and unknown dynamic settings are never shown. The
documentation of a setting says when this node does not act on it.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import cache
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.broker.configs import describe as described_configs
from logctl.engine.broker.configs.describe import Shown
from logctl.engine.broker.portions import PORTION_US, Work, in_portions
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.config_types import ConfigSource
from logctl.engine.controller.config_types import ConfigSynonym as Layer
from logctl.engine.controller.image import ResourceType
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.codec import compile_writer
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_configs import (
    DescribeConfigsRequest,
    DescribeConfigsResource,
    DescribeConfigsResourceResult,
    DescribeConfigsResponse,
    DescribeConfigsResult,
    DescribeConfigsSynonym,
)
from logctl.wire.schema import ENCODED, INT32, Message, Writer, array, field

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 32
VERSIONS = (1, 4)

_RESOURCE_US: Final = 250


class _EncodedResponse(Message, api_key=API_KEY, versions="1-4", flexible="4+"):
    """A `DescribeConfigsResponse` whose results are encoded already: encoding thousands takes too long for a tick."""

    throttle_time_ms: int = field(INT32, "0+")
    results: list[bytes] = field(array(ENCODED), "0+")


class _Kind(NamedTuple):
    """How one type of resource is described, and the permission that it needs."""

    describe: Callable[[Broker, str], Iterable[Shown]]
    resource: AclResource


def _broker_or_all(broker: Broker, name: str) -> Iterable[Shown]:
    return described_configs.of_broker(broker, name) if name else described_configs.of_all_brokers(broker)


_KINDS: Final = {
    ResourceType.TOPIC: _Kind(described_configs.of_topic, AclResource.TOPIC),
    ResourceType.BROKER: _Kind(_broker_or_all, AclResource.CLUSTER),
    ResourceType.BROKER_LOGGER: _Kind(described_configs.of_logger, AclResource.CLUSTER),
    ResourceType.CLIENT_METRICS: _Kind(described_configs.of_metrics, AclResource.CLUSTER),
    ResourceType.GROUP: _Kind(described_configs.of_group, AclResource.GROUP),
}


def handle(broker: Broker, request: Request[DescribeConfigsRequest], now_ms: int) -> Answer:
    if len(request.body.resources) * _RESOURCE_US > PORTION_US:
        return in_portions(broker, request, _describe_many(broker, request), now_ms)
    return DescribeConfigsResponse(results=[_result(broker, request, one) for one in request.body.resources])


def _describe_many(broker: Broker, request: Request[DescribeConfigsRequest]) -> Work:
    write, results = _result_writer(request.version), []
    for asked in request.body.resources:
        yield _RESOURCE_US
        results.append(b"".join(write(_result(broker, request, asked))))
    return _EncodedResponse(results=results)


@cache
def _result_writer(version: int) -> Writer:
    return compile_writer(DescribeConfigsResult, version, version in DescribeConfigsResponse.flexible)


def _result(
    broker: Broker, request: Request[DescribeConfigsRequest], asked: DescribeConfigsResource
) -> DescribeConfigsResult:
    result = DescribeConfigsResult(
        error_message=None, resource_type=asked.resource_type, resource_name=asked.resource_name
    )
    wanted = asked.configuration_keys
    try:
        result.configs = [
            _line(one, request.body)
            for one in _configs(broker, request, asked.resource_type, asked.resource_name)
            if not wanted or one.name in wanted
        ]
    except WireError as refusal:
        result.error_code, result.error_message = refusal.code, refusal.message
    return result


def _configs(
    broker: Broker, request: Request[DescribeConfigsRequest], resource_type: int, name: str
) -> Iterable[Shown]:
    kind = _KINDS.get(resource_type)
    if kind is None:
        raise WireError(errors.INVALID_REQUEST, f"DescribeConfigs does not support resource type {resource_type}")
    asked = CLUSTER_NAME if kind.resource is AclResource.CLUSTER else name
    broker.require(request, AclOperation.DESCRIBE_CONFIGS, kind.resource, asked)
    return kind.describe(broker, name)


def _line(config: Shown, asked: DescribeConfigsRequest) -> DescribeConfigsResourceResult:
    holds = config.holds
    line = DescribeConfigsResourceResult(
        name=config.name,
        value=config.value,
        read_only=config.read_only,
        config_source=int(holds.source) if holds else int(ConfigSource.DEFAULT),
        is_sensitive=config.sensitive,
        config_type=config.type_code,
        documentation=config.meaning if asked.include_documentation else None,
    )
    if asked.include_synonyms:
        line.synonyms = [_synonym(layer, config.sensitive) for layer in config.layers]
    return line


def _synonym(layer: Layer, sensitive: bool) -> DescribeConfigsSynonym:
    text = layer.value if layer.written is None else layer.written
    return DescribeConfigsSynonym(layer.name, None if sensitive else text, int(layer.source))
