"""TLS: trusted authorities, client certificates, and the errors for a wrong server.

The other side is a scripted broker behind the standard library's TLS; Apache Kafka itself is in test_link_apache.
"""

from __future__ import annotations

import socket
import threading
from pathlib import Path

import pytest
from support.generators.certificates import Authority, Identity
from support.ports import free_port
from support.shared.client_tls import (
    TlsBroker,
    authority,
    broker_identity,
    echo,
    listening,
    meet,
    refuse_prompt,
    refused,
)

from logctl.admin.contexts.properties import Given, assemble
from logctl.client.connection.client import Client
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.common.errors import AccessDenied, Unreachable, UsageError
from logctl.wire.messages.metadata import (
    MetadataRequest,
    MetadataRequestTopic,
)

pytestmark = pytest.mark.slow

__all__ = ["authority", "broker_identity"]


# -- trust -------------------------------------------------------------------------------------------------------------


def test_a_broker_is_trusted_by_the_authority_that_signed_it(authority: Authority, broker_identity: Identity) -> None:
    with listening(broker_identity) as port:
        assert meet(port, ssl_truststore_location=authority.trust).cluster_id == "scripted"
        assert meet(port, ssl_ca_location=authority.trust).cluster_id == "scripted"
        pem = authority.trust.read_text()
        assert meet(port, ssl_truststore_certificates=pem).cluster_id == "scripted"
        assert meet(port, ssl_truststore_certificates=pem.replace("\n", "")).cluster_id == "scripted"


def test_any_certificate_in_the_truststore_is_trusted(authority: Authority, tmp_path: Path) -> None:
    """That of an intermediate authority without the root, and that of the broker itself, as in Java."""
    intermediate = authority.intermediate("branch")
    broker = intermediate.issue("localhost")
    stores = authority.trust, intermediate.trust, broker.certificate, _saved_by_powershell(authority.trust, "utf-8-sig")
    with listening(broker) as port:
        for trust in stores:
            assert meet(port, ssl_ca_location=trust).cluster_id == "scripted"
        other = authority.intermediate("other").issue("localhost").leaf.cert_chain_pems[0].bytes().decode()
        assert "not signed by a trusted authority" in refused(port, ssl_ca_pem=other).message
        with pytest.raises(UsageError, match="UTF-16"):
            meet(port, ssl_ca_location=_saved_by_powershell(authority.trust, "utf-16"))


def _saved_by_powershell(path: Path, encoding: str) -> Path:
    saved = path.with_suffix(f".{encoding}.pem")
    saved.write_text(path.read_text(), encoding=encoding)
    return saved


def test_an_unknown_certificate_is_not_trusted(authority: Authority, broker_identity: Identity, tmp_path: Path) -> None:
    other = Authority(tmp_path, "other")
    with listening(broker_identity) as port:
        for trust in ({}, {"ssl_ca_location": other.trust}):
            error = refused(port, **trust)
            assert isinstance(error, Unreachable)
            assert "is not signed by a trusted authority" in error.message
            assert "ssl.truststore.location" in error.hint


def test_a_certificate_for_another_name_is_refused_unless_names_do_not_count(authority: Authority) -> None:
    with listening(authority.issue("kafka.example")) as port:
        error = refused(port, ssl_ca_location=authority.trust)
        assert isinstance(error, Unreachable)
        assert "the broker's certificate is not valid for localhost" in error.message
        assert (
            "the broker's certificate is not valid for 127.0.0.1"
            in refused(port, host="127.0.0.1", ssl_ca_location=authority.trust).message
        )
        assert meet(port, ssl_ca_location=authority.trust, ssl_endpoint_identification_algorithm="")
        assert meet(port, enable_ssl_certificate_verification="false")


def test_switching_checks_off_is_warned_about() -> None:
    def warned(name: str, value: str) -> str:
        given = [Given("security.protocol", "SSL", "x"), Given(name, value, "x")]
        return " ".join(assemble(given, refuse_prompt).warnings)

    assert "host names" in warned("ssl.endpoint.identification.algorithm", "")
    assert "not checked" in warned("enable.ssl.certificate.verification", "false")
    assert not warned("ssl.endpoint.identification.algorithm", "https")


def test_an_expired_certificate_is_reported_as_expired(authority: Authority) -> None:
    with listening(authority.issue("localhost", expired=True)) as port:
        assert "the broker's certificate has expired" in refused(port, ssl_ca_location=authority.trust).message


# -- client certificates
# --------------------------------------------------------------------------------------------------------


def test_a_client_certificate_is_sent_from_every_format(
    authority: Authority, broker_identity: Identity, tmp_path: Path
) -> None:
    us = authority.issue("operator.example")
    with listening(broker_identity, trusted=authority.trust) as port:
        trust = {"ssl_ca_location": authority.trust}
        assert meet(port, **trust, ssl_keystore_location=us.pem)
        assert meet(port, **trust, ssl_certificate_location=us.certificate, ssl_key_location=us.key)
        assert meet(port, **trust, ssl_keystore_location=us.locked("s3cret"), ssl_key_password="s3cret")
        assert meet(port, **trust, ssl_keystore_location=us.p12("s3cret"), ssl_keystore_password="s3cret")
        inline = {
            "ssl_keystore_certificate_chain": us.chain_pem().decode(),
            "ssl_keystore_key": us.key_pem().decode().replace("\n", " "),
        }
        assert meet(port, **trust, **inline)


def test_a_broker_refuses_an_unknown_client_certificate(
    authority: Authority, broker_identity: Identity, tmp_path: Path
) -> None:
    stranger = Authority(tmp_path, "other").issue("operator.example")
    with listening(broker_identity, trusted=authority.trust) as port:
        unnamed = refused(port, ssl_ca_location=authority.trust)
        assert isinstance(unnamed, AccessDenied)
        assert "requires a client certificate" in unnamed.message
        unknown = refused(port, ssl_ca_location=authority.trust, ssl_keystore_location=stranger.pem)
        assert isinstance(unknown, AccessDenied)
        assert "does not accept the client certificate" in unknown.message


# -- files that are not what they should be ----------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("property_", "content", "complaint"),
    [
        ("ssl_truststore_location", None, "cannot be read: no such file"),
        ("ssl_truststore_location", b"-----BEGIN NOTHING-----", "contains no certificate"),
        ("ssl_truststore_location", b"nonsense", "neither PEM nor PKCS#12"),
        ("ssl_truststore_location", b"\xfe\xed\xfe\xed\0\0\0\2", "is not a valid JKS store"),
        ("ssl_keystore_location", b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----", "no private key"),
    ],
)
def test_a_store_that_is_no_store_is_named(
    tmp_path: Path, property_: str, content: bytes | None, complaint: str
) -> None:
    store = tmp_path / "store"
    if content is not None:
        store.write_bytes(content)
    error = refused(1, **{property_: store})
    assert isinstance(error, UsageError)
    assert str(store) in error.message
    assert complaint in error.message


def test_jceks_comes_with_the_line_that_converts_it(tmp_path: Path) -> None:
    store = tmp_path / "client.jks"
    store.write_bytes(b"\xce\xce\xce\xce\0\0\0\2")
    hint = refused(1, ssl_keystore_location=store).hint
    assert f"keytool -importkeystore -srckeystore {store} -destkeystore {store}.p12 -deststoretype PKCS12" in hint


def test_a_key_that_cannot_be_decrypted_is_reported(authority: Authority) -> None:
    us = authority.issue("operator.example")
    trust = {"ssl_ca_location": authority.trust}
    for flags, complaint in (
        ({"ssl_keystore_location": us.locked("s3cret")}, "the private key is encrypted"),
        ({"ssl_keystore_location": us.locked("s3cret"), "ssl_key_password": "canary-5"}, "cannot be loaded"),
        ({"ssl_keystore_location": us.p12("s3cret"), "ssl_keystore_password": "canary-5"}, "the password is wrong"),
    ):
        error = refused(1, **trust, **flags)
        assert isinstance(error, UsageError)
        assert complaint in error.message
        assert "canary" not in f"{error.message} {error.hint}"


# -- another server on the port
# -----------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("greeting", "sentence"),
    [
        (b"HTTP/1.1 400 Bad Request\r\n\r\n", "speaks HTTP, not TLS"),
        (b"SSH-2.0-OpenSSH_9.2\r\n", "does not speak TLS"),
        (b"", "closed the connection during the TLS handshake"),
    ],
)
def test_a_port_without_tls_is_recognised(greeting: bytes, sentence: str) -> None:
    listener = socket.create_server(("127.0.0.1", 0))

    def greet() -> None:
        connection, _ = listener.accept()
        connection.recv(1000)
        connection.sendall(greeting)
        connection.close()

    threading.Thread(target=greet, daemon=True).start()
    error = refused(listener.getsockname()[1])
    listener.close()
    assert isinstance(error, Unreachable)
    assert sentence in error.message
    assert error.hint


def test_a_tls_handshake_without_an_answer_ends_at_the_timeout() -> None:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        error = refused(listener.getsockname()[1], timeout_s=0.3)
    assert "accepted the connection but did not answer the TLS handshake within 0.3 s" in error.message


def test_plaintext_to_a_tls_port_gets_a_hint(broker_identity: Identity) -> None:
    with listening(broker_identity) as port:
        error = refused(port, security_protocol="PLAINTEXT")
    assert isinstance(error, Unreachable)
    assert "security.protocol=SSL" in error.hint


def test_a_closed_port_is_reported_with_tls_too() -> None:
    port = free_port()
    assert f"localhost:{port}: connection refused" in refused(port).message


# -- a connection that lasts -------------------------------------------------------------------------------------------


def test_large_messages_go_through_in_both_directions(authority: Authority, broker_identity: Identity) -> None:
    names = [f"{'t' * 200}-{number}" for number in range(5000)]
    request = MetadataRequest(topics=[MetadataRequestTopic(name=name) for name in names])
    given = {"security.protocol": "SSL", "ssl.ca.location": str(authority.trust)}
    access = assemble([Given(name, value, "test") for name, value in given.items()], refuse_prompt).access()
    with listening(broker_identity) as port, Client([Address("localhost", port)], "test", access) as client:
        answer = client.ask(Address("localhost", port), request, Deadline(30))
        assert [topic.name for topic in answer.topics] == names
        secured = client.secured(Address("localhost", port))
        assert secured is not None
        assert secured.version == "TLSv1.3"
        assert secured.valid_until_ms is not None


def test_a_connection_that_was_closed_while_idle_is_made_anew(authority: Authority, broker_identity: Identity) -> None:
    given = {"security.protocol": "SSL", "ssl.ca.location": str(authority.trust)}
    access = assemble([Given(name, value, "test") for name, value in given.items()], refuse_prompt).access()
    with TlsBroker(broker_identity) as broker, Client([Address("localhost", broker.port)], "test", access) as client:
        deadline = Deadline(10)
        address = client.entrance(deadline)
        for _ in range(2):
            assert client.ask(address, MetadataRequest(topics=[]), deadline).cluster_id == "scripted"
        broker.answer("Metadata", lambda request, version: None)
        with pytest.raises(Unreachable):
            client.ask(address, MetadataRequest(topics=[]), deadline)
        broker.answer("Metadata", echo)
        assert client.ask(address, MetadataRequest(topics=[]), deadline).cluster_id == "scripted"
