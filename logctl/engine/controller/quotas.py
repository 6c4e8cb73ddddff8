"""Changing the quotas of users, client ids and addresses (AlterClientQuotas, KIP-546).

Each entity of a request succeeds or fails as a whole, and the others are changed all the same. What may be limited for
which kind of entity, and the errors, are Apache's; a host name is not accepted in place of an address, because the
controller resolves none.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterable, Mapping
from ipaddress import ip_address
from typing import Any, Final

from logctl.engine.controller.decision import Controller, Decision
from logctl.engine.controller.image import EMPTY, QuotaEntity, quota_entity
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.alter_client_quotas import (
    AlterClientQuotasRequest,
    AlterClientQuotasRequestEntryData,
    AlterClientQuotasResponse,
    AlterClientQuotasResponseEntryData,
)
from logctl.wire.stored.client_quota_record import ClientQuotaRecord, EntityData

USER: Final = "user"
CLIENT_ID: Final = "client-id"
IP: Final = "ip"

_LONG_MAX: Final = 2**63 - 1
_INT_MAX: Final = 2**31 - 1
_ROUNDING: Final = 1e-6

_CLIENT_LIMITS: Final[Mapping[str, int | None]] = {
    "producer_byte_rate": _LONG_MAX,
    "consumer_byte_rate": _LONG_MAX,
    "request_percentage": None,
    "controller_mutation_rate": None,
}
"""The largest whole number of a limit; None: it may have a fraction."""
_ADDRESS_LIMITS: Final[Mapping[str, int | None]] = {"connection_creation_rate": _INT_MAX}


def alter_client_quotas(
    controller: Controller, request: AlterClientQuotasRequest
) -> Decision[AlterClientQuotasResponse]:
    """Set and remove limits. With `validate_only` the response is the same and nothing changes."""
    records: list[ClientQuotaRecord] = []
    outcomes: dict[QuotaEntity, WireError | None] = {}
    entities = [entity_of(entry) for entry in request.entries]
    times = Counter(entities)
    for entity, entry in zip(entities, request.entries, strict=True):
        try:
            if times[entity] > 1:
                raise WireError(errors.INVALID_REQUEST, "A quota entity is named more than once in the request")
            records += _changes(entity, entry, controller.image.quotas.get(entity, EMPTY))
        except WireError as refusal:
            outcomes[entity] = refusal
        else:
            outcomes[entity] = None
    return Decision([] if request.validate_only else records, response_to(outcomes.items()))


def entity_of(entry: AlterClientQuotasRequestEntryData) -> QuotaEntity:
    """The entity that an entry of the request changes."""
    return quota_entity((part.entity_type, part.entity_name) for part in entry.entity)


def response_to(outcomes: Iterable[tuple[QuotaEntity, WireError | None]]) -> AlterClientQuotasResponse:
    """The response with an error, or none, for each entity."""
    return AlterClientQuotasResponse(
        entries=[
            AlterClientQuotasResponseEntryData(
                errors.NONE if error is None else error.code,
                None if error is None else error.message,
                [EntityData(kind, name) for kind, name in entity],
            )
            for entity, error in outcomes
        ]
    )


def _changes(
    entity: QuotaEntity, entry: AlterClientQuotasRequestEntryData, now: Mapping[str, float]
) -> list[ClientQuotaRecord]:
    allowed = _limits_of(entity)
    seen: set[str] = set()
    records = []
    for change in entry.ops:
        if change.key in seen:
            raise WireError(errors.INVALID_REQUEST, f"{change.key} is named more than once for one quota entity")
        seen.add(change.key)
        if change.remove:
            if change.key in now:
                records.append(ClientQuotaRecord(entity=_parts(entity), key=change.key, remove=True))
            continue
        _check_limit(allowed, change.key, change.value)
        if now.get(change.key) != change.value:
            records.append(ClientQuotaRecord(entity=_parts(entity), key=change.key, value=change.value))
    return records


def _parts(entity: QuotaEntity) -> list[Any]:
    return [EntityData(kind, name) for kind, name in entity]


def _limits_of(entity: QuotaEntity) -> Mapping[str, int | None]:
    """What can be limited for this kind of entity. Raises WireError for one that cannot have a quota."""
    kinds = [kind for kind, _ in entity]
    if not kinds:
        raise WireError(errors.INVALID_REQUEST, "A quota needs a user, a client id or an IP address")
    for kind, name in entity:
        if kind not in (USER, CLIENT_ID, IP):
            raise WireError(errors.INVALID_REQUEST, f"Unknown quota entity type {kind!r}; use user, client-id or ip")
        if kinds.count(kind) > 1:
            raise WireError(errors.INVALID_REQUEST, f"The quota entity names the type {kind!r} more than once")
        if name == "":
            raise WireError(errors.INVALID_REQUEST, f"The quota entity of type {kind} has an empty name")
    if IP not in kinds:
        return _CLIENT_LIMITS
    if len(kinds) > 1:
        raise WireError(errors.INVALID_REQUEST, "A quota cannot combine an IP address with a user or a client id")
    _check_address(entity[0][1])
    return _ADDRESS_LIMITS


def _check_address(name: str | None) -> None:
    try:
        if name is not None:
            ip_address(name)
    except ValueError:
        raise WireError(errors.INVALID_REQUEST, f"{name!r} is not an IP address") from None


def _check_limit(allowed: Mapping[str, int | None], key: str, value: float) -> None:
    if key not in allowed:
        entity = "an IP address" if allowed is _ADDRESS_LIMITS else "a user or client id"
        raise WireError(errors.INVALID_REQUEST, f"{key!r} is not a quota of {entity}; use {', '.join(allowed)}")
    if not value > 0 or math.isinf(value):
        raise WireError(errors.INVALID_REQUEST, f"The quota {key} must be a number greater than 0")
    largest = allowed[key]
    if largest is None:
        return
    if value > largest:
        raise WireError(errors.INVALID_REQUEST, f"The quota {key} must be at most {largest}")
    if abs(int(value + _ROUNDING) - value) > _ROUNDING:
        raise WireError(errors.INVALID_REQUEST, f"The quota {key} must be a whole number")
