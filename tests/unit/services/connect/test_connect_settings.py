"""The properties of a Connect worker: defaults, listeners, and the cluster's TLS and login in Java's terms."""

from __future__ import annotations

from pathlib import Path

import pytest
import trustme

from logctl.admin.contexts.java_properties import java_properties
from logctl.admin.contexts.target import ClusterTarget, refuse_to_ask, resolve_connection
from logctl.common.errors import UsageError
from logctl.security.sasl import jaas
from logctl.services.connect.server.plugins import InstalledPlugin, PluginSource
from logctl.services.connect.server.rest_logins import with_basic_auth
from logctl.services.connect.server.settings import check_listeners, with_listener, worker_identity, worker_properties

OPEN = {"listeners": "https://:8443"}
BASIC_AUTH = "org.apache.kafka.connect.rest.basic.auth.extension.BasicAuthSecurityRestExtension"


def plugin(name: str, *classes: str) -> InstalledPlugin:
    return InstalledPlugin(PluginSource(name, name), Path("/plugins", name), list(classes))


def of_flags(*properties: str) -> dict[str, str]:
    target = ClusterTarget("127.0.0.1:1", properties=properties)
    return java_properties(target, resolve_connection(target), refuse_to_ask)


@pytest.mark.parametrize(("brokers", "factor"), [(1, "1"), (2, "2"), (3, "3"), (12, "3")])
def test_replication_factors_fit_the_cluster(brokers: int, factor: str) -> None:
    properties = worker_properties({}, "b:1", {}, brokers, [])
    assert [value for name, value in properties.items() if name.endswith("replication.factor")] == [factor] * 3


def test_another_group_has_its_own_topics_unless_they_are_named() -> None:
    properties = worker_properties({"group.id": "team a", "status.storage.topic": "s"}, "b:1", {}, 1, [])
    topics = [value for name, value in properties.items() if name.endswith("storage.topic")]
    assert topics == ["team-a-configs", "team-a-offsets", "s"]


def test_every_client_gets_the_login_and_a_keystore_file_replaces_the_whole_keystore() -> None:
    security = {"security.protocol": "SSL", "ssl.keystore.key": "KEY"}
    properties = worker_properties({"producer.ssl.keystore.location": "/p.jks"}, "b:1", security, 1, [])
    assert [name for name, value in properties.items() if value == "SSL"] == [
        f"{client}security.protocol" for client in ("", "producer.", "consumer.", "admin.")
    ]
    assert [name for name, value in properties.items() if value == "KEY"] == [
        f"{client}ssl.keystore.key" for client in ("", "consumer.", "admin.")
    ]


@pytest.mark.parametrize(
    ("settings", "plugins", "discovery", "path"),
    [
        ({}, [plugin("a", "A")], "service_load", "/plugins/a"),
        ({}, [plugin("a", "A"), plugin("old")], "hybrid_warn", "/plugins/a,/plugins/old"),
        ({"plugin.path": "/opt"}, [plugin("a", "A")], "hybrid_warn", "/opt,/plugins/a"),
    ],
)
def test_classes_are_scanned_where_a_manifest_may_be_missing(settings, plugins, discovery, path) -> None:
    properties = worker_properties(settings, "b:1", {}, 1, plugins)
    assert (properties["plugin.discovery"], properties["plugin.path"]) == (discovery, path)


def test_the_listener_is_on_loopback_and_has_one_source() -> None:
    assert with_listener({}, None, None) == {"listeners": "http://127.0.0.1:8083"}
    assert with_listener({"listeners.https.ssl.keystore.location": "k"}, "::1", 0)["listeners"] == "https://[::1]:0"
    with pytest.raises(UsageError, match="cannot be combined with the Connect worker setting 'listeners'"):
        with_listener(OPEN, None, 8084)


@pytest.mark.parametrize(
    ("settings", "is_allowed"),
    [
        ({"listeners": "http://localhost:1,http://[::1]:2"}, True),
        ({"listeners": "http://127.0.0.1:1,http://0.0.0.0:2"}, False),
        (OPEN, False),
        (OPEN | {"listeners.https.ssl.client.auth": "requested"}, False),
        (OPEN | {"listeners.https.ssl.client.auth": "required"}, True),
        (OPEN | {"rest.extension.classes": BASIC_AUTH}, True),
        ({"listeners": "http://:1", "rest.extension.classes": BASIC_AUTH}, False),
        ({"listeners": "http://127.0.0.1:1", "admin.listeners": "http://:2"}, False),
    ],
)
def test_listeners_beyond_loopback_need_tls_and_a_login(settings: dict[str, str], is_allowed: bool) -> None:
    check_listeners(settings, insecure=not is_allowed)
    if not is_allowed:
        with pytest.raises(UsageError, match="without both TLS and a login"):
            check_listeners(settings, insecure=False)


def test_librdkafkas_names_and_references_become_javas_properties(tmp_path: Path, monkeypatch) -> None:
    authority, password = trustme.CA(), 'a"b\\c\nd'
    client = authority.issue_cert("client")
    authority.cert_pem.write_to_path(tmp_path / "ca.pem")
    client.cert_chain_pems[0].write_to_path(tmp_path / "cert.pem")
    client.private_key_pem.write_to_path(tmp_path / "key.pem")
    monkeypatch.setenv("PASSWORD", password)
    properties = of_flags(
        "security.protocol=sasl_ssl", "sasl.mechanisms=PLAIN", "sasl.username=ann", "sasl.password=env:PASSWORD",
        f"ssl.ca.location={tmp_path}/ca.pem", f"ssl.certificate.location={tmp_path}/cert.pem",
        f"ssl.key.location={tmp_path}/key.pem",
    )  # fmt: skip
    assert jaas.parse(properties["sasl.jaas.config"]) == ("PlainLoginModule", {"username": "ann", "password": password})
    assert (properties["security.protocol"], properties["sasl.mechanism"]) == ("SASL_SSL", "PLAIN")
    assert properties["ssl.truststore.certificates"].encode() == authority.cert_pem.bytes()
    assert properties["ssl.keystore.certificate.chain"].encode() == client.cert_chain_pems[0].bytes()
    assert properties["ssl.keystore.key"].startswith("-----BEGIN PRIVATE KEY-----")


def test_oauth_uses_javas_callback_handler(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SECRET", "s")
    properties = of_flags(
        "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", "sasl.oauthbearer.client.id=app",
        "sasl.oauthbearer.client.secret=env:SECRET", "sasl.oauthbearer.token.endpoint.url=https://127.0.0.1:1/token",
        "sasl.oauthbearer.extensions=pool=p1",
    )  # fmt: skip
    options = {"clientId": "app", "clientSecret": "s", "extension_pool": "p1"}
    assert jaas.parse(properties["sasl.jaas.config"]) == ("OAuthBearerLoginModule", options)
    assert properties["sasl.login.callback.handler.class"].endswith(".OAuthBearerLoginCallbackHandler")


@pytest.mark.parametrize(
    "properties",
    [
        ("security.protocol=SSL", "enable.ssl.certificate.verification=false"),
        ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", "logctl.oauth.token.command=true"),
    ],
)
def test_a_connection_that_java_cannot_make_is_refused(properties: tuple[str, ...]) -> None:
    with pytest.raises(UsageError, match="Java"):
        of_flags(*properties)


def test_a_workers_identity_is_its_group_and_includes_renamed_storage_topics():
    topics = {"billing-configs": "config", "positions": "offset", "billing-status": "status"}
    assert worker_identity({"group.id": "billing", "offset.storage.topic": "positions"}) == ("billing", topics)


def test_logins_add_the_extension_and_refuse_what_would_evade_it() -> None:
    assert with_basic_auth({"rest.extension.classes": "Own"}, "") == {"rest.extension.classes": f"{BASIC_AUTH},Own"}
    for name, value in (("admin.listeners", "http://127.0.0.1:8084"), ("connect.protocol", "eager")):
        with pytest.raises(UsageError, match=name):
            with_basic_auth({name: value}, "")
    with pytest.raises(UsageError, match="KAFKA_OPTS"):
        with_basic_auth({}, "-Djava.security.auth.login.config=own.conf")


def test_sinks_read_committed_records_unless_the_operator_says_otherwise() -> None:
    name = "consumer.isolation.level"
    assert worker_properties({}, "b:1", {}, 1, [])[name] == "read_committed"
    assert worker_properties({name: "read_uncommitted"}, "b:1", {}, 1, [])[name] == "read_uncommitted"
