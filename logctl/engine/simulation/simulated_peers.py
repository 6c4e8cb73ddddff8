"""The production connections between nodes (`engine/network/peers.py`) over the simulated network."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, cast

from logctl.engine.network.peers import PeerEndpoint, Peers, _Line
from logctl.engine.simulation.network import OutgoingEnd
from logctl.wire.connection import ClientConversation

Dial = Callable[[int, str], OutgoingEnd]
"""Connects to a node, for a lane."""


class SimulatedPeers(Peers):
    """The connections of a node, opened with `dial`."""

    dial: Dial

    def conversation(self, node_id: int) -> ClientConversation:
        """Start a conversation without logctl's version, whose length would change the run of a seed."""
        return ClientConversation(self._client_id, software=("logctl", "simulation"), peer=f"node {node_id}")

    def _open(self, node_id: int, lane: str, old: _Line | None) -> _Line | None:
        line = self._lines[node_id, lane] = SimulatedLine(self, node_id, lane, self.dial)
        return line


def endpoint_of(node_id: int) -> PeerEndpoint:
    """The address of a node for other nodes."""
    return PeerEndpoint(f"10.0.0.{node_id}", 9093)


class SimulatedLine(_Line):
    def __init__(self, peers: SimulatedPeers, node_id: int, lane: str, dial: Dial) -> None:
        super().__init__(peers, node_id, endpoint_of(node_id), lane)
        self._dial = dial

    def _connect(self) -> None:
        self._conversation = self._peers.conversation(self._node_id)
        self._connected = False
        end = self._dial(self._node_id, self._lane)
        if self._probing:
            end.keep_alive()
        self._socket = cast(Any, end)
        self._await_connection()
