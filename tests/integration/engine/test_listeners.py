"""One node with a listener of every kind, and real clients at each of them."""

from __future__ import annotations

import socket
import ssl
from pathlib import Path
from typing import Any

import pytest
from support.fakes.live_server import Client as Wire
from support.fakes.live_server import LiveServer
from support.shared.engine_listeners import JAAS, MECHANISMS, PASSWORD, QUOTED, Listeners, listeners
from support.waiting import settles

from logctl.cli.main import main
from logctl.common.errors import UsageError
from logctl.engine.config.addresses import ListenerAddress
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.listeners.peer_access import PeerAccess
from logctl.engine.listeners.secured_listener import SecuredListener
from logctl.engine.network.peers import PeerEndpoint, Peers
from logctl.engine.network.poller import TickLoop
from logctl.security.channel import Access
from logctl.security.sasl.client import Login
from logctl.security.secrets import Secret
from logctl.security.tls import Store, TlsSettings
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.describe_user_scram_credentials import DescribeUserScramCredentialsRequest
from logctl.wire.messages.fetch import FetchPartition, FetchRequest, FetchTopic
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateRequest
from logctl.wire.messages.sasl_handshake import SaslHandshakeRequest

__all__ = ["listeners"]


def _login(client: Wire, password: str = PASSWORD, acting_as: str = "") -> Any:
    chosen = client.ask(SaslHandshakeRequest(mechanism="PLAIN"), 1)
    assert chosen.error_code == errors.NONE
    token = b"\0".join(text.encode() for text in (acting_as, "ann", password))
    return client.ask(SaslAuthenticateRequest(auth_bytes=token), 2)


def test_before_a_login_nothing_else_is_served(listeners: Listeners) -> None:
    with listeners.connected("SASL_PLAINTEXT") as client:
        assert client.ask(ApiVersionsRequest(client_software_name="t", client_software_version="1"), 3).api_keys
        client.send(MetadataRequest(topics=None), 9)
        assert client.is_closed()
    settles(lambda: "it asked for Metadata before logging in" in listeners.node.diary, True)


def test_a_large_request_before_a_login_ends_the_connection(listeners: Listeners) -> None:
    with listeners.connected("SASL_PLAINTEXT") as client:
        client.sock.sendall((1 << 20).to_bytes(4, "big") + bytes(20))
        assert client.is_closed()


def test_a_user_cannot_act_as_another(listeners: Listeners) -> None:
    with listeners.connected("SASL_PLAINTEXT") as client:
        assert _login(client, acting_as="bob").error_code == errors.SASL_AUTHENTICATION_FAILED
        assert client.is_closed()


def test_a_mechanism_that_is_not_offered_is_refused_with_the_others(listeners: Listeners) -> None:
    with listeners.connected("SASL_PLAINTEXT") as client:
        answer = client.ask(SaslHandshakeRequest(mechanism="GSSAPI"), 1)
        assert (answer.error_code, answer.mechanisms) == (errors.UNSUPPORTED_SASL_MECHANISM, list(MECHANISMS))
        assert client.is_closed()


def test_a_listener_without_sasl_takes_no_login(listeners: Listeners) -> None:
    with listeners.connected("PLAINTEXT") as client:
        assert client.ask(SaslHandshakeRequest(mechanism="PLAIN"), 1).error_code == errors.ILLEGAL_SASL_STATE
        assert client.ask(MetadataRequest(topics=[]), 9).brokers


def test_a_session_that_is_renewed_goes_on_and_one_that_is_not_ends(tmp_path: Path) -> None:
    given = {
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.plaintext.plain.sasl.jaas.config": JAAS.format(QUOTED),
        "connections.max.reauth.ms": "60000",
    }
    address = ListenerAddress("PLAINTEXT", "SASL_PLAINTEXT", "127.0.0.1", 0)
    live = LiveServer(tmp_path)
    live.server.secured = {"PLAINTEXT": SecuredListener(settings(**given), address)}
    with live:
        renewed, left = live.connect(), live.connect()
        assert _login(renewed).session_lifetime_ms == 60_000
        assert _login(left).error_code == errors.NONE
        live.pass_time(40_000)
        assert _login(renewed).error_code == errors.NONE
        live.pass_time(40_000)
        assert renewed.ask(DescribeUserScramCredentialsRequest(), 0).error_code == errors.NONE
        left.send(DescribeUserScramCredentialsRequest(), 0)
        assert left.is_closed()
    assert live.said("it asked for DescribeUserScramCredentials after its SASL session expired")


def test_a_client_whose_certificate_matches_no_mapping_rule_is_pointed_to_the_rules(listeners, capsys) -> None:
    properties = {
        "security.protocol": "SSL",
        "ssl.truststore.location": listeners.authority.trust,
        "ssl.keystore.location": listeners.authority.issue("unmapped").pem,
    }
    options = [word for name, value in properties.items() for word in ("-X", f"{name}={value}")]
    assert main(["topic", "list", "-b", f"localhost:{listeners.ports['MUTUAL']}", *options, "--timeout", "2s"]) != 0
    settles(lambda: "matches no rule of ssl.principal.mapping.rules" in listeners.node.diary, True)
    assert "ssl.principal.mapping.rules" in capsys.readouterr().err


def served(listeners: Listeners, listener: str) -> str:
    """The certificate that a listener shows, in PEM."""
    return ssl.get_server_certificate(("localhost", listeners.ports[listener]))


def test_certificates_are_loaded_anew_when_their_file_or_setting_changes(listeners: Listeners) -> None:
    """A setting names a store in PKCS#12, whose file then changes: to one that cannot be read, and to a new one."""
    before, folder = served(listeners, "SSL"), listeners.authority.trust.parent
    keystore = listeners.authority.issue("localhost").p12(PASSWORD).rename(folder / "renewed.p12")
    prefix = "listener.name.ssl.ssl.keystore"
    change = f"{prefix}.location={keystore}", f"{prefix}.password=file:{folder}/password"
    assert main(["config", "set", "--broker", "1", *change, "-b", listeners.node.address, "--yes"]) == 0
    settles(lambda: served(listeners, "SSL") != before, True)
    assert served(listeners, "SASL_SSL") == before, "the other listeners have the general keystore"
    shown = served(listeners, "SSL")
    keystore.write_bytes(b"no certificate")
    settles(lambda: "Listener SSL is unchanged" in listeners.node.diary, True)
    assert served(listeners, "SSL") == shown
    listeners.authority.issue("localhost").p12(PASSWORD).rename(keystore)
    settles(lambda: served(listeners, "SSL") != shown, True)


def test_requests_behind_a_waiting_one_are_answered_over_tls(listeners: Listeners) -> None:
    """What TLS has decrypted while the connection was muted is handled when the fetch in front has been answered."""
    context = ssl.create_default_context(cafile=str(listeners.authority.trust))
    with listeners.connected("SSL") as client:
        client.sock = context.wrap_socket(client.sock, server_hostname="localhost")
        asked = MetadataRequest(topics=[MetadataRequestTopic(name="waited")], allow_auto_topic_creation=True)
        settles(lambda: client.ask(asked, 9).topics[0].error_code, errors.NONE)
        topics = [FetchTopic(topic="waited", partitions=[FetchPartition(partition=0, partition_max_bytes=1000)])]
        fetch = client.frame(FetchRequest(max_wait_ms=500, min_bytes=1, max_bytes=1000, topics=topics), 11)
        second, third = client.frame(asked, 9), client.frame(asked, 9)
        client.sock.sendall(fetch + second[:10])
        with listeners.connected("PLAINTEXT") as other:
            other.ask(asked, 9)  # by now the node has read the beginning, and has room for the second request alone
        client.sock.sendall(second[10:] + third)
        numbers = [client.receive()[0] for _ in range(3)]
        assert numbers == sorted(numbers)


def test_a_client_may_end_tls_before_the_connection(listeners: Listeners) -> None:
    """As Java does: the alert that closes the stream is answered, and the node goes on."""
    context = ssl.create_default_context(cafile=str(listeners.authority.trust))
    for _ in range(2):
        with socket.create_connection(("localhost", listeners.ports["SSL"]), 10) as plain:
            tls = context.wrap_socket(plain, server_hostname="localhost")
            with tls.unwrap() as ended:
                assert ended.recv(1) == b""


def test_a_client_without_tls_is_cut_off_and_named_in_the_log(listeners: Listeners) -> None:
    with socket.create_connection(("localhost", listeners.ports["SSL"]), 10) as client:
        client.sendall(b"\0\0\0\x10\0\x12\0\0\0\0\0\1\0\4test\0\0")
        assert client.recv(1) == b""
        sentence = f"Closed the connection of 127.0.0.1:{client.getsockname()[1]}: it does not speak TLS"
    settles(lambda: sentence in listeners.node.diary, True)


def settings(**given: str) -> Settings:
    return Settings.of([ConfigFileEntry(name.replace("_", "."), text, "test") for name, text in given.items()])


@pytest.mark.parametrize(
    ("password", "complaint"), [(PASSWORD, ""), ("wrong", "'ann' could not log in with SCRAM-SHA-512")]
)
def test_a_node_logs_in_to_another_one(listeners: Listeners, password: str, complaint: str) -> None:
    tls = TlsSettings(trust=Store("ssl.truststore.location", path=str(listeners.authority.trust)))
    access = Access(tls, Login("SCRAM-SHA-512", "ann", Secret(password)))
    endpoint = PeerEndpoint("localhost", listeners.ports["SASL_SSL"], access)
    loop, said, responses = TickLoop(), list[str](), list[Any]()
    peers = Peers(
        loop,
        lambda node_id, lane: endpoint,
        client_id="node-1",
        timeout_ms=10_000,
        on_response=loop.stop,
        log_event=lambda kind, sentence: said.append(sentence),
    )
    peers.ask(1, "quorum", MetadataRequest(topics=[]), responses.append)
    loop.run_forever()
    peers.close()
    loop.close()
    assert [answer is not None for answer in responses] == [not complaint]
    assert all(complaint in sentence for sentence in said)
    assert len(said) == bool(complaint)


def test_controllers_cannot_use_passwords_that_lie_in_the_metadata() -> None:
    given = {
        "listeners": "PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "SCRAM-SHA-512",
        "sasl.mechanism.controller.protocol": "SCRAM-SHA-512",
    }
    with pytest.raises(UsageError, match="controllers cannot log in to each other with SCRAM-SHA-512"):
        PeerAccess(settings(**given), None, print)


def test_a_listener_with_tls_needs_a_certificate() -> None:
    with pytest.raises(UsageError, match="listener SSL uses TLS but has no certificate"):
        settings(listeners="SSL://127.0.0.1:9092")


def test_a_setting_of_one_listener_is_checked_as_the_general_one() -> None:
    with pytest.raises(UsageError, match=r"ssl\.client\.auth cannot be 'perhaps'"):
        settings(listener_name_ssl_ssl_client_auth="perhaps")
