"""The addresses of listeners and voters as settings write them. Parsers raise UsageError with the `place` given."""

from __future__ import annotations

from typing import Final, NamedTuple

from logctl.common.errors import UsageError

SEEDS: Final = "controller.quorum.bootstrap.servers"
ADVERTISED: Final = "advertised.listeners"
PROTOCOLS: Final = "listener.security.protocol.map"
VOTERS: Final = "controller.quorum.voters"
EVERYWHERE: Final = ("0.0.0.0", "::")
"""Addresses to listen on, at which nothing can be reached from elsewhere."""
LOOPBACK: Final = ("127.0.0.1", "localhost", "::1")


class ListenerAddress(NamedTuple):
    """One address to listen on, or to be reached at."""

    name: str
    protocol: str
    host: str
    port: int

    @property
    def address(self) -> str:
        host = f"[{self.host}]" if ":" in self.host else self.host
        return f"{host}:{self.port}"


class QuorumVoterAddress(NamedTuple):
    """One of controller.quorum.voters."""

    node_id: int
    host: str
    port: int


def parse_pair(text: str, place: str) -> tuple[str, str]:
    name, colon, protocol = text.partition(":")
    if not colon:
        hint = "map a listener to its security protocol, like INTERNAL:SSL"
        raise UsageError(f"{place}: the {PROTOCOLS} entry {text!r} is not NAME:PROTOCOL", hint)
    return name.strip().upper(), protocol.strip().upper()


def parse_voter(text: str, place: str) -> QuorumVoterAddress:
    node_id, at, address = text.partition("@")
    host, colon, port = address.rpartition(":")
    if not at or not colon or not node_id.isdecimal() or not port.isdecimal():
        hint = "write each quorum voter like 1@127.0.0.1:9093"
        raise UsageError(f"{place}: the quorum voter {text!r} is not ID@HOST:PORT", hint)
    return QuorumVoterAddress(int(node_id), host.strip("[]"), _port(port, text, place))


def parse_seed(text: str, place: str) -> ListenerAddress:
    host, colon, port = text.rpartition(":")
    if not colon or not port.isdecimal():
        hint = "write each controller address like 127.0.0.1:9093"
        raise UsageError(f"{place}: the controller address {text!r} is not HOST:PORT", hint)
    return ListenerAddress("", "PLAINTEXT", host.strip("[]"), _port(port, text, place))


def parse_listener(text: str, protocols: dict[str, str], place: str) -> ListenerAddress:
    name, scheme, rest = text.partition("://")
    host, colon, port = rest.rpartition(":")
    if not scheme or not colon or not port.isdecimal():
        raise UsageError(
            f"{place}: the listener {text!r} is not NAME://host:port",
            "write each listener like PLAINTEXT://127.0.0.1:9092",
        )
    if name.upper() not in protocols:
        raise UsageError(
            f"{place}: listener {name} has no security protocol in {PROTOCOLS}",
            f"add listener {name} to listener.security.protocol.map",
        )
    return ListenerAddress(name.upper(), protocols[name.upper()], host.strip("[]"), _port(port, text, place))


def _port(digits: str, address: str, place: str) -> int:
    if len(digits.lstrip("0")) > 5 or int(digits) > 65535:
        raise UsageError(f"{place}: the port of {address!r} is above 65535", "correct the port number")
    return int(digits)
