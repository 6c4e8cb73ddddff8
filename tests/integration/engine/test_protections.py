"""A real node enforces the protections in its settings."""

import shutil
import subprocess
from contextlib import ExitStack, closing

import pytest
from support.clusters.node import running_node
from support.command_runner import run_command
from support.fakes.live_server import Client
from support.generators.certificates import Authority
from support.ports import free_port

from logctl.security.sasl.jaas import PLAIN_MODULE
from logctl.wire.messages.api_versions import ApiVersionsRequest
from logctl.wire.messages.sasl_authenticate import SaslAuthenticateRequest
from logctl.wire.messages.sasl_handshake import SaslHandshakeRequest

MAP = "listener.security.protocol.map"


@pytest.fixture(scope="module")
def ports(tmp_path_factory):
    folder = tmp_path_factory.mktemp("protections")
    protocols = {"PLAINTEXT": "PLAINTEXT", "FEW": "PLAINTEXT", "TLS": "SSL", "LOGIN": "SASL_PLAINTEXT"}
    ports = {name: free_port() for name in protocols}
    given = {
        "listeners": ",".join(f"{name}://127.0.0.1:{port}" for name, port in ports.items()),
        MAP: ",".join(map(":".join, protocols.items())),
        "listener.name.few.max.connections": "2",
        "listener.name.tls.ssl.keystore.location": str(Authority(folder).issue("localhost").pem),
        "listener.name.tls.ssl.cipher.suites": "TLS_AES_256_GCM_SHA384,TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.login.plain.sasl.jaas.config": f'{PLAIN_MODULE} required user_ann="canary";',
        "listener.name.login.plain.connections.max.reauth.ms": "3000",
    }
    with running_node(folder, given, ports["PLAINTEXT"]):
        yield ports


def test_a_listener_has_its_own_limit_of_connections(ports):
    with ExitStack() as stack:
        *admitted, third = (stack.enter_context(closing(Client(ports["FEW"]))) for _ in range(3))
        assert third.is_closed()
        assert all(client.ask(ApiVersionsRequest(), 0).api_keys for client in admitted)


def test_a_mechanism_has_its_own_session_lifetime(ports):
    with closing(Client(ports["LOGIN"])) as client:
        client.ask(SaslHandshakeRequest(mechanism="PLAIN"), 1)
        assert client.ask(SaslAuthenticateRequest(auth_bytes=b"\0ann\0canary"), 2).session_lifetime_ms == 3000


@pytest.mark.parametrize(
    ("offer", "connects"),
    [
        ("-tls1_2 -cipher ECDHE-ECDSA-AES256-GCM-SHA384", True),
        ("-tls1_2 -cipher ECDHE-ECDSA-AES128-SHA256", False),
        ("-tls1_3 -ciphersuites TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384", True),
        ("-tls1_3 -ciphersuites TLS_AES_128_GCM_SHA256", False),
    ],
)
@pytest.mark.skipif(not shutil.which("openssl"), reason="openssl is not installed")
def test_only_the_listed_cipher_suites_connect(ports, offer, connects):
    command = ["openssl", "s_client", "-connect", f"127.0.0.1:{ports['TLS']}", *offer.split()]
    done = subprocess.run(command, input="", capture_output=True, text=True, timeout=30)
    assert (done.returncode == 0, "alert handshake failure" in done.stderr) == (connects, not connects)


def test_a_prefixed_setting_is_described_and_checked_like_its_base(ports):
    target = ("--broker", "1", "-b", f"127.0.0.1:{ports['PLAINTEXT']}")
    assert run_command("config", "get", "listener.name.few.max.connections", *target).out.strip() == "2"
    shown = run_command("config", "list", "--all", "-o", "json", *target).out
    assert ("login.plain.sasl.jaas.config" in shown, "canary" in shown) == (True, False)
    refused = run_command("config", "set", "listener.name.tls.principal.builder.class=com.example.Own", "-y", *target)
    assert (refused.code, "cannot enforce" in refused.err) == (1, True)
