"""Allowed delays: how old a group's oldest unread record may be, as an operator has declared."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.journal.declarations import DeclarationStore
from logctl.common.errors import OperationFailed

if TYPE_CHECKING:
    from logctl.client.routing import Cluster


class AllowedDelay(NamedTuple):
    """`name`: of the group."""

    name: str
    delay_ms: int
    reason: str = ""


def _parsed(entry: Mapping[str, Any]) -> AllowedDelay:
    delay = AllowedDelay(*(entry[field] for field in AllowedDelay._fields))
    if tuple(map(type, delay)) != (str, int, str) or not 0 < delay.delay_ms < 2**63:
        raise ValueError(entry)
    return delay


DELAYS: Final = DeclarationStore("delays", _parsed)


def allowed_delays(cluster: Cluster) -> Mapping[str, float]:
    """Return the allowed delays in seconds, by group. If they cannot be read, warn the operator and return none."""
    try:
        return {name: delay.delay_ms / 1000 for name, delay in DELAYS.read(cluster).items()}
    except OperationFailed as error:
        cluster.warn_operator(error.with_hint())
        return {}
