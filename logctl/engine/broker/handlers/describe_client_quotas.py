"""DescribeClientQuotas (48), versions 0 and 1: the entities that match a filter, with their limits.

A filter names kinds of entity, each by name, by default, or with any name. Entities may have other kinds besides,
unless the request is `strict`. The filter is checked as in Apache Kafka: an unknown kind of entity is
UNSUPPORTED_VERSION, a filter that contradicts itself INVALID_REQUEST.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from logctl.engine.broker.request import Request
from logctl.engine.controller.image import QuotaEntity
from logctl.engine.controller.quotas import CLIENT_ID, IP, USER
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.describe_client_quotas import (
    ComponentData,
    DescribeClientQuotasRequest,
    DescribeClientQuotasResponse,
    EntryData,
    ValueData,
)
from logctl.wire.stored.client_quota_record import EntityData

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 48
VERSIONS = (0, 1)

EXACT: Final = 0
THE_DEFAULT: Final = 1
ANYTHING: Final = 2


def handle(broker: Broker, request: Request[DescribeClientQuotasRequest], now_ms: int) -> DescribeClientQuotasResponse:
    wanted: dict[str, ComponentData] = {}
    for one in request.body.components:
        _check(one, wanted)
        wanted[one.entity_type] = one
    if IP in wanted and len(wanted) > 1:
        raise WireError(errors.INVALID_REQUEST, "A quota filter cannot combine an IP with a user or client id")
    quotas = broker.image.quotas
    entries = [_entry(entity, quotas[entity]) for entity in quotas if _matches(entity, wanted, request.body.strict)]
    return DescribeClientQuotasResponse(error_message=None, entries=entries)


def refused(request: Request[DescribeClientQuotasRequest], error: WireError) -> DescribeClientQuotasResponse:
    return DescribeClientQuotasResponse(error_code=error.code, error_message=error.message, entries=None)


def _matches(entity: QuotaEntity, wanted: Mapping[str, ComponentData], strict: bool) -> bool:
    names = dict(entity)
    if strict and len(names) != len(wanted):
        return False
    return all(
        kind in names and (one.match_type == ANYTHING or names[kind] == one.match) for kind, one in wanted.items()
    )


def _entry(entity: QuotaEntity, limits: Mapping[str, float]) -> EntryData:
    return EntryData([EntityData(kind, name) for kind, name in entity], [ValueData(*one) for one in limits.items()])


def _check(one: ComponentData, seen: Mapping[str, ComponentData]) -> None:
    kind = one.entity_type
    if not kind:
        raise WireError(errors.INVALID_REQUEST, "A quota filter needs an entity type")
    if kind in seen:
        raise WireError(errors.INVALID_REQUEST, f"The quota filter names the entity type {kind} more than once")
    if one.match_type not in (EXACT, THE_DEFAULT, ANYTHING):
        known = "0 (exact name), 1 (default entity) or 2 (any name)"
        raise WireError(errors.INVALID_REQUEST, f"A quota filter's match type must be {known}, not {one.match_type}")
    if (one.match_type == EXACT) != (one.match is not None):
        raise WireError(
            errors.INVALID_REQUEST, "A quota filter needs a name for the exact match type, and no name for other types"
        )
    if kind not in (USER, CLIENT_ID, IP):
        raise WireError(errors.UNSUPPORTED_VERSION, f"Unknown quota entity type {kind}")
