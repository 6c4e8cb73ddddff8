"""A logctl node and an Apache broker with every mechanism, with and without TLS; a KDC and an identity provider."""

import os
from contextlib import closing
from pathlib import Path

import pytest
from support.clusters.apache import new_apache_node
from support.clusters.kdc import REALM, running_kdc
from support.clusters.node import Node
from support.command_runner import run_command
from support.fakes.identity_provider import AUDIENCE, CLIENT_SECRET, ISSUER, identity_provider
from support.fakes.live_server import Client
from support.generators.certificates import Authority
from support.java import JavaProgram, compile_java
from support.ports import free_port
from support.waiting import settles

from logctl.engine.config.authorizer_settings import STANDARD
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateRequest
from logctl.wire.messages.sasl_handshake import SaslHandshakeRequest

MECHANISMS = ("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "GSSAPI")
PROTOCOLS = ("SASL_PLAINTEXT", "SASL_SSL")
PASSWORD = "sec,ret=x ﬁ"
"""SASLprep would make another password of it; Kafka takes passwords as they are."""
SECURITY = "org.apache.kafka.common.security"
OAUTH_MODULE = f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required;"


class Credentials:
    """What brokers and clients are configured with. Ann may log in by every mechanism, and alone sees topic of-ann."""

    def __init__(self, folder, realm, provider):
        self.realm, self.provider, self.authority = realm, provider, Authority(folder)
        self.keystore = self.authority.issue("localhost").pem
        realm.keytab("other/localhost")
        realm.kinit("ann")

    def of_listener(self, name):
        users = " ".join(f'user_{user}="{PASSWORD}"' for user in ("ann", "bob", "cat", "eve"))
        own = {
            "plain.sasl.jaas.config": f"{SECURITY}.plain.PlainLoginModule required {users};",
            "scram-sha-256.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required;",
            "scram-sha-512.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required;",
            "gssapi.sasl.jaas.config": self.realm.login_module("kafka/localhost"),
            "oauthbearer.sasl.jaas.config": OAUTH_MODULE,
            "oauthbearer.sasl.server.callback.handler.class": (
                f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler"
            ),
        }
        return {f"listener.name.{name.lower()}.{setting}": value for setting, value in own.items()} | {
            "sasl.enabled.mechanisms": ",".join(MECHANISMS),
            "sasl.kerberos.service.name": "kafka",
            "sasl.oauthbearer.jwks.endpoint.url": f"{self.provider.url}/keys",
            "sasl.oauthbearer.expected.issuer": ISSUER,
            "sasl.oauthbearer.expected.audience": AUDIENCE,
            "delegation.token.secret.key": "the same on all nodes",
            "connection.failed.authentication.delay.ms": "20",
        }

    def of_client(self, mechanism, protocol="SASL_PLAINTEXT", *, right=True):
        """Properties by librdkafka's names. Wrong are: the password, the token's audience, the ticket's service."""
        login = {
            "OAUTHBEARER": {
                "sasl.oauthbearer.method": "oidc",
                "sasl.oauthbearer.token.endpoint.url": f"{self.provider.url}/token",
                "sasl.oauthbearer.client.id": "ann" if right else "stranger",
                "sasl.oauthbearer.client.secret": CLIENT_SECRET,
            },
            "GSSAPI": {
                "sasl.kerberos.service.name": "kafka" if right else "other",
                "sasl.kerberos.principal": f"ann@{REALM}",
                "sasl.kerberos.keytab": str(self.realm.keytab("ann")),
            },
        }.get(mechanism, {"sasl.username": "ann", "sasl.password": PASSWORD if right else "wrong"})
        trust = str(self.authority.trust)
        return {"security.protocol": protocol, "ssl.ca.location": trust, "sasl.mechanism": mechanism, **login}


def logctl_with(properties, folder, *words, code=0):
    path = folder / "client.properties"
    path.write_text("".join(f"{name}={value}\n" for name, value in properties.items()), encoding="utf-8")
    path.chmod(0o600)
    done = run_command(*words, "--command-config", str(path))
    assert code in (None, done.code), done.err
    return done


def logged_in(port, user, source=""):
    """A connection for single requests, to be used with `with`."""
    client = Client(port, source=source)
    client.ask(SaslHandshakeRequest(mechanism="PLAIN"), 1)
    assert not client.ask(SaslAuthenticateRequest(auth_bytes=f"\0{user}\0{PASSWORD}".encode()), 2).error_code
    return closing(client)


class SecuredBroker:
    def __init__(self, folder, credentials, plain_port):
        self.folder, self.credentials = folder, credentials
        self.ports = {"PLAINTEXT": plain_port} | {name: free_port() for name in PROTOCOLS}
        self.settings = credentials.of_listener("SASL_SSL") | credentials.of_listener("SASL_PLAINTEXT")
        self.settings |= {
            "listeners": ",".join(f"{name}://localhost:{port}" for name, port in self.ports.items()),
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": str(credentials.keystore),
            "authorizer.class.name": STANDARD,
            "super.users": "User:ANONYMOUS",
        }

    def address(self, protocol):
        return f"localhost:{self.ports[protocol]}"

    def logctl(self, properties, *words, code=0):
        address = self.address(properties.get("security.protocol", "PLAINTEXT"))
        return logctl_with(properties, self.folder, *words, "-b", address, code=code)

    def topics(self, properties):
        """What a login sees; None when it is refused."""
        done = self.logctl(properties, "topic", "list", "-o", "name", code=None)
        assert done.code in (0, 8), done.err
        return None if done.code else done.out.split()

    def prepare(self):
        password = self.folder / "password"
        password.write_text(PASSWORD, encoding="utf-8")
        password.chmod(0o600)
        for verb, mechanism in (("create", "SCRAM-SHA-256"), ("alter", "SCRAM-SHA-512")):
            self.logctl({}, "user", verb, "ann", "--mechanism", mechanism, "--password", f"file:{password}", "-y")
        for topic in ("of-ann", "of-others"):
            self.logctl({}, "topic", "create", topic)
        self.logctl({}, "acl", "grant", "--principal", "User:ann", "--operation", "write", "--topic", "of-ann", "-y")
        settles(lambda: self.topics(self.credentials.of_client("SCRAM-SHA-512")), ["of-ann"])
        return self


@pytest.fixture(scope="package")
def credentials(tmp_path_factory):
    folder = tmp_path_factory.mktemp("credentials")
    with running_kdc(folder) as realm, identity_provider() as provider, pytest.MonkeyPatch.context() as patch:
        allowed = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={provider.url}/keys,{provider.url}/token"
        patch.setenv("JAVA_TOOL_OPTIONS", f"{os.environ['JAVA_TOOL_OPTIONS']} {allowed}")
        yield Credentials(folder, realm, provider)


@pytest.fixture(scope="package")
def ours(credentials, tmp_path_factory):
    broker = SecuredBroker(tmp_path_factory.mktemp("ours"), credentials, free_port())
    with Node(broker.folder, broker.ports["PLAINTEXT"], broker.settings) as broker.node:
        yield broker.prepare()


@pytest.fixture(scope="package")
def apache(credentials, tmp_path_factory):
    node = new_apache_node(tmp_path_factory.mktemp("apache"))
    broker = SecuredBroker(tmp_path_factory.mktemp("clients"), credentials, node.port)
    node.settings = {**node.settings, **broker.settings} | {
        "listeners": f"{broker.settings['listeners']},CONTROLLER://127.0.0.1:{node.controller_port}",
        "controller.quorum.append.linger.ms": "0",
        "advertised.listeners": broker.settings["listeners"],
        "listener.security.protocol.map": ",".join(["CONTROLLER:PLAINTEXT", *(f"{one}:{one}" for one in broker.ports)]),
    }
    with node:
        yield broker.prepare()


@pytest.fixture(params=["ours", "apache"])
def broker(request):
    return request.getfixturevalue(request.param)


@pytest.fixture(scope="package")
def java(credentials):
    with JavaProgram("ListTopics", compile_java([Path(__file__).with_name("ListTopics.java")])) as program:
        yield program
