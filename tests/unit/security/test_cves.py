"""Faults that Apache Kafka or its clients have had. SECURITY.md lists these and the tests of the others."""

import hmac
import re
from pathlib import Path

import pytest
from support.memory import peak_bytes

from logctl.client.admin.users import salted_password
from logctl.common.errors import UsageError
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.controller.scram_credentials import stored
from logctl.security.sasl.client import Login
from logctl.security.sasl.login_session import Authenticated, PlainServer
from logctl.security.sasl.scram import fresh_nonce
from logctl.security.sasl.scram_server import ScramCredential, ScramServer
from logctl.security.secrets import Secret
from logctl.wire import compression

ROOT = Path(__file__).parents[3]
SCRAM = "SCRAM-SHA-256"
PROVIDER = {
    "config.providers": "env",
    "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
}


def scram_server():
    keys = stored("ann", 1, b"salt", salted_password(SCRAM, "s3cret", b"salt", 4096), 4096)
    credential = ScramCredential(Authenticated("ann"), keys.salt, keys.stored_key, keys.server_key, 4096)
    return ScramServer(SCRAM, lambda user, is_token: credential, fresh_nonce(), b"secret")


def begun(server):
    """The first and the final message of a client with the right password."""
    client = Login(SCRAM, "ann", Secret("s3cret")).dialogue("host")
    return client.first(), client.respond(server.respond(client.first(), 0))


def settings(given):
    return Settings.of([ConfigFileEntry(name, text, "file") for name, text in (PROVIDER | given).items()])


def test_scram_does_not_act_as_another_user():
    with pytest.raises(ValueError, match="the SCRAM authorization id differs from the user name"):
        scram_server().respond(b"n,a=admin,n=ann,r=abc", 0)


def test_scram_takes_only_the_nonce_of_its_own_exchange():
    server, other = scram_server(), scram_server()
    first, final = begun(server)
    other.respond(first, 0)
    for receiver, message in ((other, final), (server, final.replace(b",r=", b",r=x"))):
        with pytest.raises(ValueError, match="is malformed or has the wrong nonce"):
            receiver.respond(message, 0)
    server.respond(final, 0)
    assert server.result.user == "ann"


def test_passwords_are_compared_in_constant_time(monkeypatch):
    """When that comparison says no, the right password fails: no other one decides."""
    monkeypatch.setattr(hmac, "compare_digest", lambda *_: False)
    scram = scram_server()
    for server, message in ((scram, begun(scram)[1]), (PlainServer({"ann": Secret("s3cret")}), b"\0ann\0s3cret")):
        with pytest.raises(ValueError):
            server.respond(message, 0)


def test_a_provided_secret_inside_a_wrong_value_is_not_shown(monkeypatch):
    monkeypatch.setenv("SECRET", "canary")
    with pytest.raises(UsageError, match=r"num\.partitions") as refusal:
        settings({"num.partitions": "1${env:SECRET}"})
    assert "canary" not in refusal.value.message


def test_a_dynamic_setting_cannot_use_config_providers(monkeypatch):
    monkeypatch.setenv("SECRET", "canary")
    dynamic = settings({}).with_dynamic({"sasl.kerberos.service.name": "${env:SECRET}"})
    assert dynamic.text("sasl.kerberos.service.name") == "${env:SECRET}"


@pytest.mark.parametrize("length", [2**31 - 1, -1])
def test_the_length_of_a_snappy_chunk_allocates_nothing(length):
    whole = compression.compress("snappy", b"x" * 100)

    def unpack():
        with pytest.raises(compression.DecompressionFailed):
            compression.decompress(compression.SNAPPY, whole[:16] + length.to_bytes(4, signed=True) + whole[20:])

    assert peak_bytes(unpack) < 16 << 20


def test_the_tests_that_the_security_policy_names_exist():
    named = re.findall(r"`([\w/]+\.py)::(\w+)`", (ROOT / "SECURITY.md").read_text())
    assert named
    assert [name for path, name in named if f"def {name}(" not in (ROOT / "tests" / path).read_text()] == []
