"""The address at which the controller checks that a broker's process still runs."""

from types import SimpleNamespace

import pytest
from integration.engine.test_listeners import settings

from logctl.engine.broker.metadata.node_addresses import Addresses, InterBrokerListener
from logctl.engine.controller.image import BrokerRegistration, RegisteredEndpoint
from logctl.engine.listeners.peer_access import PeerAccess
from logctl.engine.network.peers import PROBE
from logctl.engine.quorum.voters import VoterEndpoint

BROKER_PORT, VOTER_PORT, PORT_OF_REMOVED_NODE = 4092, 4093, 3093


@pytest.mark.parametrize(("is_voter", "port"), [(True, VOTER_PORT), (False, BROKER_PORT)])
def test_a_broker_is_not_probed_at_the_address_of_a_removed_node_with_its_id(is_voter, port):
    endpoint = RegisteredEndpoint("PLAINTEXT", "127.0.0.1", BROKER_PORT, 0)
    broker = BrokerRegistration(4, 9, b"", (endpoint,), {})
    removed = SimpleNamespace(end_points=[VoterEndpoint("CONTROLLER", "127.0.0.1", PORT_OF_REMOVED_NODE)])
    voters = {4: SimpleNamespace(addresses=[VoterEndpoint("CONTROLLER", "127.0.0.1", VOTER_PORT)])} if is_voter else {}
    metadata = SimpleNamespace(
        raft=SimpleNamespace(node_id=1),
        voters=SimpleNamespace(voters=SimpleNamespace(ids=set(voters), get=voters.get)),
        image=SimpleNamespace(brokers={4: broker}, controllers={4: removed}),
    )
    own = settings(
        listeners="PLAINTEXT://127.0.0.1:1092,CONTROLLER://127.0.0.1:1093", controller_listener_names="CONTROLLER"
    )
    addresses = Addresses(metadata, inter_broker=InterBrokerListener("PLAINTEXT", 0))
    assert PeerAccess(own, addresses, print).find(4, PROBE).port == port
