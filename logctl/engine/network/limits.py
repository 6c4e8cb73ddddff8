"""How much a peer may take before it is turned away: sizes, counts, rates and deadlines of connections.

The broker is one process for all clients, so every resource that an unknown peer can hold is bounded from the first
byte on. `Limits` are the bounds; `ConnectionQuotas` decides which connections are accepted.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from functools import cache
from ipaddress import ip_address
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.log.descriptors import DescriptorBudget
from logctl.engine.network.host_names import resolve

if TYPE_CHECKING:
    from logctl.engine.config.settings import Settings

MIB = 1 << 20
CLIENTS: Final = ""
"""Stands for all listeners that are not counted apart."""
_NO_OVERRIDES: Final[Mapping[str, int]] = MappingProxyType({})


class Limits(NamedTuple):
    """Apache's settings where it has one; the rest are fixed. The defaults per address spare loopback."""

    request_max_bytes: int = 100 * MIB
    """`socket.request.max.bytes`"""
    in_flight_max_bytes: int = 256 * MIB
    """All unfinished frames together; one connection at a time may exceed it, so that one can always be completed."""
    connections_max: int = 2000
    """`max.connections`"""
    connections_per_ip_max: int = 200
    """`max.connections.per.ip`"""
    creation_rate_per_ip: int = 100
    """`max.connection.creation.rate`, per second and address"""
    limits_loopback: bool = False
    """`max.connections.per.ip` was set, and so holds for loopback too."""
    connections_of_ip_max: Mapping[str, int] = _NO_OVERRIDES
    """`max.connections.per.ip.overrides`"""
    connections_of_listener_max: Mapping[str, int] = _NO_OVERRIDES
    """`listener.name.LISTENER.max.connections`"""
    creation_rates: Mapping[str, int] = _NO_OVERRIDES
    """`max.connection.creation.rate` where it was set, by listener; under `CLIENTS` for the whole broker."""
    counted_apart: frozenset[str] = frozenset()
    """Listeners between nodes. Each has the limits to itself, so that clients cannot crowd out replication."""
    reserved_for_own_machine: int = 16
    """Connections above the maximum for loopback alone: a full node can still be administered at its console."""
    first_byte_ms: int = 10_000
    partial_frame_ms: int = 30_000
    """To complete a frame, plus a second for every 64 KiB that have arrived of it."""
    idle_ms: int = 600_000
    """`connections.max.idle.ms`; below 0 a connection may be idle for ever."""
    send_queue_max_bytes: int = 4 * MIB
    """Answers a peer has not taken; above it nothing more is read from that peer."""
    descriptors: DescriptorBudget | None = None
    """Connections are refused before the logs run short of descriptors."""


def limits_of(settings: Settings) -> Limits:
    """The limits of connections in the settings. Without queued.max.request.bytes the node's own default holds."""
    queued, rate = settings.integer("queued.max.request.bytes"), "max.connection.creation.rate"
    overrides = (entry.rpartition(":") for entry in settings.items("max.connections.per.ip.overrides"))
    of_broker = {CLIENTS: settings.integer(rate)} if settings.is_set(rate) else {}
    apart = [one.name for one in settings.controller_listeners]
    return Limits(
        request_max_bytes=settings.integer("socket.request.max.bytes"),
        in_flight_max_bytes=queued if queued > 0 else Limits().in_flight_max_bytes,
        connections_max=settings.integer("max.connections"),
        connections_per_ip_max=settings.integer("max.connections.per.ip"),
        creation_rate_per_ip=settings.integer(rate),
        limits_loopback=settings.is_set("max.connections.per.ip"),
        connections_of_ip_max={ip: int(count) for host, _, count in overrides for ip in _addresses_of(host)},
        connections_of_listener_max=_by_listener(settings, "max.connections"),
        creation_rates=_by_listener(settings, rate) | of_broker,
        counted_apart=frozenset([*apart, settings.inter_broker_name] if settings.listeners[1:] else apart),
        idle_ms=settings.integer("connections.max.idle.ms"),
        descriptors=DescriptorBudget.of_process(),
    )


def _by_listener(settings: Settings, name: str) -> dict[str, int]:
    listeners = (*settings.listeners, *settings.controller_listeners)
    return {one.name: int(text) for one in listeners if (text := settings.of_listener(one.name, name))}


@cache
def _addresses_of(host: str) -> list[str]:
    """Spelt as `accept` reports them; none for a name that does not resolve."""
    try:
        return [str(info[4][0]) for info in resolve(host.strip("[] "), None)]
    except OSError:
        return []


@dataclass(slots=True)
class _Address:
    open: int = 0
    tokens: float = 0.0
    refilled_ms: int = 0


@dataclass(slots=True)
class ConnectionQuotas:
    """Counts connections and decides which are accepted."""

    limits: Limits
    _open: Counter[str] = field(default_factory=Counter)
    _addresses: dict[tuple[str, str], _Address] = field(default_factory=dict)
    _paid_until_ms: dict[str, float] = field(default_factory=dict)
    """For each creation rate, the time by which it has allowed the connections so far."""

    def pause_ms(self, listener: str, now_ms: int) -> float:
        """How long the listener must not accept, to keep the creation rates. A second's worth may come at once."""
        ahead_ms = max(self._paid_until_ms.get(name, 0) - now_ms for name in (listener, self._pool(listener)))
        return ahead_ms - 999 if 999 < ahead_ms <= 2000 else 0  # further ahead: the clock was set back

    def admit(self, host: str, now_ms: int, listener: str = CLIENTS, descriptor: int = 0) -> str | None:
        """None and the connection counts as open, or the reason why it may not come in."""
        own = ip_address(host).is_loopback
        limits, pool = self.limits, self._pool(listener)
        budget = limits.descriptors
        if budget is not None and descriptor >= (budget.clients_end if pool == CLIENTS else budget.nodes_end):
            return (
                f"{descriptor} of {budget.limit} file descriptors are in use, and the logs need the rest. Close idle "
                "clients, or raise the node's limit of open files (ulimit -Hn, LimitNOFILE)"
            )
        if self._open[pool] >= limits.connections_max + (limits.reserved_for_own_machine if own else 0):
            return f"{self._open[pool]} connections are open (max.connections)"
        if self._open[listener] >= limits.connections_of_listener_max.get(listener, math.inf):
            return f"{self._open[listener]} connections are open (listener.name.{listener.lower()}.max.connections)"
        address = self._addresses.setdefault((pool, host), _Address(0, limits.creation_rate_per_ip, now_ms))
        per_ip_max = math.inf if own and not limits.limits_loopback else limits.connections_per_ip_max
        if address.open >= limits.connections_of_ip_max.get(host, per_ip_max):
            return f"{address.open} connections are open from the client's address (max.connections.per.ip)"
        if not own and (refusal := self._check_creation_rate(address, now_ms)):
            return refusal
        address.open += 1
        for name in {listener, pool}:
            self._open[name] += 1
            if name in limits.creation_rates:
                paid_ms = min(max(self._paid_until_ms.get(name, 0), now_ms), now_ms + 1000)
                self._paid_until_ms[name] = paid_ms + 1000 / max(1, limits.creation_rates[name])
        return None

    def left(self, host: str, listener: str = CLIENTS) -> None:
        """A connection that was admitted is closed."""
        self._open.subtract({listener, self._pool(listener)})
        self._addresses[self._pool(listener), host].open -= 1

    def _pool(self, listener: str) -> str:
        return listener if listener in self.limits.counted_apart else CLIENTS

    def forget_strangers(self, now_ms: int) -> None:
        """Drop addresses that have no connection and full tokens again."""
        for key, address in list(self._addresses.items()):
            if not address.open and now_ms - address.refilled_ms > 1000:
                del self._addresses[key]

    def _check_creation_rate(self, address: _Address, now_ms: int) -> str | None:
        rate = self.limits.creation_rate_per_ip
        refill = max(0, now_ms - address.refilled_ms) * rate / 1000
        address.tokens = min(float(rate), address.tokens + refill)
        address.refilled_ms = now_ms
        if address.tokens < 1:
            return f"the client's address opens more than {rate} connections a second (max.connection.creation.rate)"
        address.tokens -= 1
        return None
