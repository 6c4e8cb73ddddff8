"""Changes the levels of loggers (KIP-412). The node that is asked does so itself: the controller stores nothing."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from logctl.engine.broker.log_levels import LEVELS, LOGGERS, ROOT
from logctl.engine.broker.request import PARKED, Answer, Request
from logctl.engine.controller.configs import ConfigOperation, response_to
from logctl.engine.controller.image import ResourceType
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.incremental_alter_configs import (
    AlterableConfig,
    AlterConfigsResource,
    IncrementalAlterConfigsRequest,
)

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker


def alter_loggers(broker: Broker, request: Request[Any]) -> Answer:
    """Return the answer to a request that changes loggers, and None for any other. Its other resources are handled as a
    request of their own."""
    body = request.body
    loggers = [part for part in body.resources if part.resource_type == ResourceType.BROKER_LOGGER]
    if not loggers or not isinstance(body, IncrementalAlterConfigsRequest):
        return None
    response: Any = response_to(body, [(part, _alter(broker, request, part)) for part in loggers])
    others = [part for part in body.resources if part.resource_type != ResourceType.BROKER_LOGGER]
    if not others:
        return response

    def reply(of_others: Any) -> None:
        response.responses += of_others.responses
        broker.reply(request, response)

    broker.handle_inner(replace(request, body=IncrementalAlterConfigsRequest(others, body.validate_only)), reply)
    return PARKED


def _alter(broker: Broker, request: Request[Any], part: AlterConfigsResource) -> WireError | None:
    """Make all changes of the resource, or return why none is made."""
    try:
        broker.require(request, AclOperation.ALTER_CONFIGS, AclResource.CLUSTER, CLUSTER_NAME)
        if part.resource_name != str(broker.node_id):
            message = f"Node {broker.node_id} cannot change the loggers of node {part.resource_name}; ask that node"
            raise WireError(errors.INVALID_REQUEST, message)
        if len({config.name for config in part.configs}) < len(part.configs):
            raise WireError(errors.INVALID_REQUEST, "A logger is named twice")
        levels = {config.name: _level(config) for config in part.configs}
    except WireError as error:
        return error
    if not request.body.validate_only:
        for logger, level in levels.items():
            broker.log_levels.change(logger, level, request.peer.principal)
        broker.authorization.recheck()  # the fast paths write no entry for a request
    return None


def _level(config: AlterableConfig) -> str | None:
    """Return the logger's new level, or None to remove its level. Raises WireError."""
    is_removal = config.config_operation == ConfigOperation.DELETE
    if not is_removal and (config.config_operation != ConfigOperation.SET or config.value is None):
        raise WireError(errors.INVALID_REQUEST, "The level of a logger can only be set to a value, or deleted")
    if config.name not in LOGGERS:
        raise WireError(errors.INVALID_CONFIG, f"{config.name} is no logger; the loggers are {', '.join(LOGGERS)}")
    if is_removal and config.name == ROOT:
        raise WireError(errors.INVALID_REQUEST, "The level of the root logger cannot be deleted; set it to INFO")
    if not is_removal and config.value not in LEVELS:
        raise WireError(errors.INVALID_CONFIG, f"{config.value} is no log level; the levels are {', '.join(LEVELS)}")
    return None if is_removal else config.value
