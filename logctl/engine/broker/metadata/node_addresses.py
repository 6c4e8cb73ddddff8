"""The addresses of other nodes.

Requests to a controller go to its controller listener. The newest of these sources counts: the voters in the metadata
log, those in the settings (controller.quorum.voters), the leader's address in responses of other nodes, registrations
of controllers.

Followers fetch from the inter-broker listener in the leader's registration.

controller.quorum.bootstrap.servers has the addresses for finding an unknown quorum. They stand for nodes with ids of
their own, below -1.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.engine.quorum.voters import VoterEndpoint

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.metadata_log import MetadataLog

CANDIDATE: Final = -2
_FIRST_SEED: Final = -3


class InterBrokerListener(NamedTuple):
    """`protocol`: the security protocol that this node connects with, numbered as in registrations."""

    name: str
    protocol: int


class Addresses:
    """`own`: this node's controllers' listeners, as others reach them; `fixed`: the voters of the settings."""

    def __init__(
        self,
        metadata: MetadataLog,
        *,
        own: Sequence[VoterEndpoint] = (),
        fixed: Mapping[int, VoterEndpoint] | None = None,
        seeds: Sequence[VoterEndpoint] = (),
        inter_broker: InterBrokerListener | None = None,
    ) -> None:
        self.own = tuple(own)
        self._metadata = metadata
        self._fixed = dict(fixed or {})
        self._seeds = tuple(seeds)
        self._inter_broker = inter_broker
        self._announced: dict[int, VoterEndpoint] = {}
        self.candidate: VoterEndpoint | None = None
        """The address of CANDIDATE: a node that is to become a voter, and must prove its identity first."""

    def find(self, node_id: int) -> VoterEndpoint | None:
        """The controller listener of a node, bootstrap server or candidate; None where none is known."""
        if node_id == CANDIDATE:
            return self.candidate
        if node_id <= _FIRST_SEED:
            place = _FIRST_SEED - node_id
            return self._seeds[place] if place < len(self._seeds) else None
        return self.of_controller(node_id)

    def of_controller(self, node_id: int) -> VoterEndpoint | None:
        """The address of its controller listener."""
        metadata = self._metadata
        if node_id == metadata.raft.node_id and self.own:
            return self.own[0]
        voter = metadata.voters.voters.get(node_id)
        if voter is not None and voter.addresses:
            return self._choose(voter.addresses)
        return self._fixed.get(node_id) or self._announced.get(node_id) or self._registered(node_id)

    def _choose(self, addresses: Sequence[VoterEndpoint]) -> VoterEndpoint:
        """By the listener that this node has too, if there is one."""
        names = [one.name for one in self.own]
        return next((one for one in addresses if one.name in names), addresses[0])

    def _registered(self, node_id: int) -> VoterEndpoint | None:
        controller = self._metadata.image.controllers.get(node_id)
        if controller is None or not controller.end_points:
            return None
        return self._choose([VoterEndpoint(at.name, at.host, at.port) for at in controller.end_points])

    def of_broker(self, node_id: int) -> VoterEndpoint | None:
        """The broker's inter-broker listener, if it has one.

        Files of earlier releases name that listener on some nodes only. Another one with the same protocol serves then.
        """
        broker, own = self._metadata.image.brokers.get(node_id), self._inter_broker
        if broker is None or own is None:
            return None
        alike = (endpoint for endpoint in broker.endpoints if endpoint.security_protocol == own.protocol)
        found = broker.endpoint(own.name) or next(alike, None)
        return None if found is None else VoterEndpoint(found.name, found.host, found.port)

    def of_any_listener(self, node_id: int, preferred_name: str) -> VoterEndpoint | None:
        """An address at which the broker accepts connections, for a node that has no inter-broker listener."""
        broker = self._metadata.image.brokers.get(node_id)
        found = broker and (broker.endpoint(preferred_name) or next(iter(broker.endpoints), None))
        return VoterEndpoint(found.name, found.host, found.port) if found else None

    def is_voter(self, node_id: int) -> bool:
        return node_id in self._metadata.voters.voters.ids

    def learn(self, node_id: int, host: str, port: int) -> None:
        """Another node says where this one is."""
        if host and port and node_id >= 0:
            self._announced[node_id] = VoterEndpoint("", host, port)

    def to_ask(self) -> list[int]:
        """Nodes that may know the leader: the bootstrap servers, and present and former voters."""
        seeds = [_FIRST_SEED - place for place in range(len(self._seeds))]
        known = {*self._metadata.voters.voters.ids, *self._fixed, *self._announced} - {self._metadata.raft.node_id}
        return seeds + sorted(known)
