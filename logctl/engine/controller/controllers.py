"""Controllers, as opposed to brokers: where a node that may vote is reached, and what it can run (KIP-919)."""

from __future__ import annotations

from logctl.engine.controller.decision import Controller, Decision
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.controller_registration import (
    ControllerRegistrationRequest,
    ControllerRegistrationResponse,
)
from logctl.wire.messages.unregister_controller import UnregisterControllerRequest, UnregisterControllerResponse
from logctl.wire.stored.register_controller_record import RegisterControllerRecord
from logctl.wire.stored.unregister_controller_record import UnregisterControllerRecord

_SINCE_LEVEL = 15
_FORGOTTEN_SINCE_LEVEL = 33


def register_controller(
    controller: Controller, request: ControllerRegistrationRequest
) -> Decision[ControllerRegistrationResponse]:
    """Write down what a controller says of itself. Raises WireError where the metadata.version has no record for it."""
    if controller.image.metadata_version < _SINCE_LEVEL:
        raise WireError(errors.UNSUPPORTED_VERSION, "Registering controllers needs metadata.version 3.7-IV0 or later")
    record = RegisterControllerRecord(
        controller_id=request.controller_id,
        incarnation_id=request.incarnation_id,
        zk_migration_ready=request.zk_migration_ready,
        end_points=request.listeners,
        features=request.features,
    )
    return Decision([record], ControllerRegistrationResponse(error_message=None))


def unregister_controller(
    controller: Controller, request: UnregisterControllerRequest, leader_id: int
) -> Decision[UnregisterControllerResponse]:
    """Forget a controller, which is not the one that leads. Raises WireError."""
    if request.controller_id == leader_id:
        raise WireError(
            errors.INVALID_REQUEST, f"Controller {leader_id} is the active controller and cannot be unregistered"
        )
    if controller.image.metadata_version < _FORGOTTEN_SINCE_LEVEL:
        raise WireError(errors.UNSUPPORTED_VERSION, "Unregistering controllers needs metadata.version 4.4-IV2 or later")
    if request.controller_id not in controller.image.controllers:
        raise WireError(errors.CONTROLLER_ID_NOT_REGISTERED, f"Controller {request.controller_id} is not registered")
    return Decision(
        [UnregisterControllerRecord(controller_id=request.controller_id)],
        UnregisterControllerResponse(error_message=None),
    )
