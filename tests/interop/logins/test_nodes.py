"""Nodes that log in to each other, and listeners whose mechanisms lack something."""

import pytest
from interop.logins.conftest import logctl_with, logged_in
from support.clusters.real_cluster import running_nodes
from support.fakes.identity_provider import CLIENT_SECRET
from support.waiting import settles

from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.listeners.secured_listener import SecuredListener
from logctl.wire.messages.create_delegation_token import CreateDelegationTokenRequest

pytestmark = pytest.mark.xdist_group("logins")


@pytest.mark.parametrize("mechanism", ["GSSAPI", "OAUTHBEARER"])
def test_three_nodes_log_in_to_each_other_and_share_tokens(credentials, tmp_path, mechanism):
    settings = credentials.of_listener("CONTROLLER") | credentials.of_listener("PLAINTEXT")
    settings |= {
        "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.mechanism.controller.protocol": mechanism,
        "sasl.oauthbearer.token.endpoint.url": f"{credentials.provider.url}/token",
        "sasl.oauthbearer.client.credentials.client.id": "node",
        "sasl.oauthbearer.client.credentials.client.secret": CLIENT_SECRET,
        "delegation.token.expiry.check.interval.ms": "100",
    }
    with running_nodes(tmp_path, 3, settings, host=lambda node_id: "localhost") as nodes:

        def logctl(node_id, *words):
            return logctl_with(credentials.of_client("PLAIN"), tmp_path, *words, "-b", nodes[node_id].address).out

        def counts():
            return [len(logctl(node_id, "token", "list", "-o", "name").split()) for node_id in nodes]

        logctl(1, "token", "create", str(tmp_path / "job"))
        settles(counts, [1, 1, 1])
        logctl(2, "token", "expire", logctl(2, "token", "list", "-o", "name").strip(), "--after", "3s", "-y")
        settles(counts, [0, 0, 0])
        for node in nodes.values():  # two of them forward the request, with its principal
            with logged_in(node.port, "bob") as client:
                assert client.ask(CreateDelegationTokenRequest(), 3).principal_name == "bob"


def listener(given, dynamic=None):
    given = {"listeners": "SASL_PLAINTEXT://localhost:9092", **given}
    settings = Settings.of([ConfigFileEntry(name, text, "test") for name, text in given.items()])
    settings.overlay(dynamic or {})
    return SecuredListener(settings, settings.listeners[0])


def test_a_mechanism_without_its_settings_is_left_out_unless_it_is_the_only_one():
    [fault] = listener({"sasl.enabled.mechanisms": "GSSAPI,SCRAM-SHA-512"}).mechanisms.refresh()
    assert fault.startswith("SASL mechanism GSSAPI is not offered")
    with pytest.raises(UsageError, match="lacks the option keyTab or principal"):
        listener({})


def test_oauth_needs_an_audience(credentials):
    changed = {"sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.oauthbearer.expected.audience": ""}
    with pytest.raises(UsageError, match="would accept tokens that were issued for other services"):
        listener(credentials.of_listener("SASL_PLAINTEXT") | changed)


def test_a_dynamic_setting_makes_a_node_read_no_address_or_file(credentials):
    """CVE-2025-27817, CVE-2025-27819."""
    dynamic = {
        "listener.name.sasl_plaintext.oauthbearer.sasl.oauthbearer.jwks.endpoint.url": f"{credentials.provider.url}/x",
        "listener.name.sasl_plaintext.gssapi.sasl.jaas.config": 'x.JndiLoginModule required keyTab="absent";',
    }
    assert listener(credentials.of_listener("SASL_PLAINTEXT"), dynamic).mechanisms.refresh() == []
    assert "/x" not in credentials.provider.requests
