"""Answers AlterConfigs and IncrementalAlterConfigs, which differ only in how they name a change."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import UsageError
from logctl.engine.broker.authorization import FORBIDDEN
from logctl.engine.broker.configs.loggers import alter_loggers
from logctl.engine.broker.controller_requests import answer_decided
from logctl.engine.broker.request import Answer, Request
from logctl.engine.controller.configs import AlterRequest, AlterResponse, alter_configs, response_to, wanted_by
from logctl.engine.controller.image import ResourceType
from logctl.security.acl import CLUSTER_NAME, AclOperation, AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

_BY_NAME: Final = {ResourceType.TOPIC: AclResource.TOPIC, ResourceType.GROUP: AclResource.GROUP}


def handle(broker: Broker, request: Request[AlterRequest], now_ms: int) -> Answer:
    if (answer := alter_loggers(broker, request)) is not None:
        return answer
    body = request.body
    checked = [(one, _refusal(broker, request, one.resource_type, one.resource_name)) for one in body.resources]
    accepted: Any = type(body)(
        resources=[one for one, error in checked if error is None], validate_only=body.validate_only
    )
    rejected: Any = response_to(body, [(one, error) for one, error in checked if error is not None])
    if not accepted.resources:
        return rejected
    return answer_decided(
        broker,
        request,
        lambda controller: alter_configs(controller, accepted),
        complete=lambda response: response.responses.extend(rejected.responses),
    )


def check(broker: Broker, request: Request[AlterRequest]) -> Answer:
    """Answer a change of this broker's loggers. Refuse a change that a listener cannot take: only this broker has the
    files. Raises WireError."""
    answer = alter_loggers(broker, request)
    if answer is not None or not broker.authorization.may_on_cluster(request, AclOperation.ALTER_CONFIGS):
        return answer
    for part in request.body.resources:
        if part.resource_type != ResourceType.BROKER or not part.resource_name:
            continue
        if part.resource_name == str(broker.node_id):
            _check_listeners(broker, request.body, part)
        elif any(config.name.startswith(("listener.", "ssl.", "sasl.")) for config in part.configs):
            raise _of_another_broker(broker, part.resource_name)
    return None


def _check_listeners(broker: Broker, body: AlterRequest, part: Any) -> None:
    rules, before = broker.metadata.rules, broker.image.broker_configs(broker.node_id)
    try:
        after = wanted_by(body)(rules.broker_list_default, before, part)
        rules.check_broker_configs(part.resource_name, before, after)
    except WireError:
        return  # the controller refuses this resource alone
    try:
        broker.check_listeners({**broker.image.broker_configs(None), **after})
    except UsageError as error:
        raise WireError(errors.INVALID_REQUEST, ". ".join(filter(None, (error.message, error.hint)))) from None


def _of_another_broker(broker: Broker, name: str) -> WireError:
    message = f"The config change for broker {name} was sent to broker {broker.node_id}; send it to broker {name}"
    return WireError(errors.INVALID_REQUEST, message)


def refused(request: Request[AlterRequest], error: WireError) -> AlterResponse:
    """The response with the same error for every resource."""
    return response_to(request.body, [(one, error) for one in request.body.resources])


def _refusal(broker: Broker, request: Request[Any], resource_type: int, name: str) -> WireError | None:
    """Why this broker does not send the change to the controller; None when it does. The broker that forwarded a
    request has checked which broker's settings it may change."""
    resource = _BY_NAME.get(resource_type, AclResource.CLUSTER)
    asked = CLUSTER_NAME if resource is AclResource.CLUSTER else name
    if not broker.may(request, AclOperation.ALTER_CONFIGS, resource, asked):
        return WireError(FORBIDDEN[resource])
    elsewhere = name.isdecimal() and int(name) != broker.node_id and not request.peer.at_controller
    if resource_type == ResourceType.BROKER and elsewhere:
        return _of_another_broker(broker, name)
    if resource_type == ResourceType.BROKER_LOGGER:
        return WireError(errors.INVALID_REQUEST, "The level of a logger is changed with IncrementalAlterConfigs")
    return None
