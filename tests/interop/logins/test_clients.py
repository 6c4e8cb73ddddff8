"""Every client with every mechanism that it has, with and without TLS, with right and wrong credentials.

A client is a function of a broker and properties. It returns the topics that it sees, which shows the principal that it
has got, or None when it is refused.
"""

import asyncio
import gc
import json
import ssl
import subprocess
from pathlib import Path

import aiokafka
import kafka
import pytest
from confluent_kafka import KafkaError, KafkaException, Producer
from interop.logins.conftest import MECHANISMS, OAUTH_MODULE, PROTOCOLS, SECURITY
from kafka.net.sasl.oauth import AbstractTokenProvider
from support.clients import kafkajs
from support.waiting import settles

pytestmark = [
    pytest.mark.xdist_group("logins"),
    # aiokafka leaves transports with TLS open when its loop ends.
    pytest.mark.filterwarnings("ignore:Exception ignored in:pytest.PytestUnraisableExceptionWarning"),
]


def token_of(broker, given):
    return broker.credentials.provider.token(given.get("sasl.oauthbearer.client.id", ""))


def by_kcat(broker, address, given):
    given = given | {"sasl.kerberos.min.time.before.relogin": "0"}
    options = [word for pair in given.items() for word in ("-X", "=".join(pair))]
    command = ["kcat", "-L", "-J", "-m", "20", "-b", address, *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as kcat:
        if any("Authentication failed" in line for line in kcat.stderr):
            kcat.kill()
            return None
        return [one["topic"] for one in json.load(kcat.stdout)["topics"]]


def by_librdkafka(broker, address, given):
    errors = []
    client = Producer({"bootstrap.servers": address, "error_cb": errors.append, "log_level": 0, **given})
    while not any(error.code() == KafkaError._AUTHENTICATION for error in errors):
        try:
            return list(client.list_topics(timeout=0.3).topics)
        except KafkaException:
            client.poll(0)
    return None


def python_options(address, given):
    return {
        "bootstrap_servers": address,
        "security_protocol": given["security.protocol"],
        "ssl_context": ssl.create_default_context(cafile=given["ssl.ca.location"]),
        "sasl_mechanism": given["sasl.mechanism"],
        "sasl_plain_username": given.get("sasl.username"),
        "sasl_plain_password": given.get("sasl.password"),
        "sasl_kerberos_service_name": given.get("sasl.kerberos.service.name", "kafka"),
        "sasl_kerberos_domain_name": "localhost",
    }


def by_kafka_python(broker, address, given):
    class Tokens(AbstractTokenProvider):
        def token(self):
            return token_of(broker, given)

    is_right = given == broker.credentials.of_client(given["sasl.mechanism"], given["security.protocol"])
    options = python_options(address, given) | {"bootstrap_timeout_ms": 20_000 if is_right else 1000}
    try:
        admin = kafka.KafkaAdminClient(sasl_oauth_token_provider=Tokens(), **options)
    except kafka.errors.KafkaError:
        return None
    try:
        return admin.list_topics()
    finally:
        admin.close()


def by_aiokafka(broker, address, given):
    class Tokens(aiokafka.abc.AbstractTokenProvider):
        async def token(self):
            return token_of(broker, given)

    async def topics():
        client = aiokafka.AIOKafkaClient(sasl_oauth_token_provider=Tokens(), **python_options(address, given))
        try:
            await client.bootstrap()
            return list((await client.fetch_all_metadata()).topics())
        except aiokafka.errors.KafkaError:
            return None
        finally:
            await client.close()

    return asyncio.run(topics())


def by_kafkajs(broker, address, given):
    return kafkajs.run(
        address,
        "login",
        ssl=given["security.protocol"] == "SASL_SSL" and {"ca": [Path(given["ssl.ca.location"]).read_text()]},
        mechanism=given["sasl.mechanism"],
        username=given.get("sasl.username"),
        password=given.get("sasl.password"),
        token=token_of(broker, given),
    )


def for_java(credentials, given):
    """The same properties as Java's clients have them."""
    mechanism = given["sasl.mechanism"]
    known = {name: given[name] for name in ("security.protocol", "sasl.mechanism")}
    known |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": given["ssl.ca.location"]}
    if mechanism == "GSSAPI":
        service = given["sasl.kerberos.service.name"]
        module = credentials.realm.login_module("ann").replace(";", f' serviceName="{service}";')
    elif mechanism == "OAUTHBEARER":
        client, secret = given["sasl.oauthbearer.client.id"], given["sasl.oauthbearer.client.secret"]
        module = OAUTH_MODULE.replace(";", f' clientId="{client}" clientSecret="{secret}";')
        known["sasl.login.callback.handler.class"] = f"{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler"
        known["sasl.oauthbearer.token.endpoint.url"] = given["sasl.oauthbearer.token.endpoint.url"]
    else:
        name = "plain.PlainLoginModule" if mechanism == "PLAIN" else "scram.ScramLoginModule"
        module = f'{SECURITY}.{name} required username="ann" password="{given["sasl.password"]}";'
    return known | {"sasl.jaas.config": module}


CLIENTS = {
    "kcat": by_kcat,
    "librdkafka": by_librdkafka,
    "kafka-python": by_kafka_python,
    "aiokafka": by_aiokafka,
    "kafkajs": by_kafkajs,
}
NOT_BUILT_IN = {("kcat", "OAUTHBEARER"), ("librdkafka", "GSSAPI"), ("kafkajs", "GSSAPI")}
PAIRS = [(client, one) for client in CLIENTS for one in MECHANISMS if (client, one) not in NOT_BUILT_IN]
every_case = pytest.mark.parametrize(
    ("protocol", "right"), [(protocol, right) for protocol in PROTOCOLS for right in (True, False)]
)


@pytest.fixture(autouse=True)
def closed_transports(request):
    yield
    if "aiokafka" in request.node.name:
        gc.collect()


@every_case
@pytest.mark.parametrize(("client", "mechanism"), PAIRS)
def test_a_client_logs_in(ours, credentials, client, mechanism, protocol, right):
    seen = CLIENTS[client](ours, ours.address(protocol), credentials.of_client(mechanism, protocol, right=right))
    assert seen == (["of-ann"] if right else None)


@every_case
@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_java_logs_in_and_logctl_with_the_same_file(ours, credentials, java, mechanism, protocol, right):
    given = for_java(credentials, credentials.of_client(mechanism, protocol, right=right))
    answer = java.ask({"bootstrap.servers": ours.address(protocol), **given})
    assert answer.get("topics") == ours.topics(given) == (["of-ann"] if right else None), answer
    assert right or "SaslAuthenticationException" in answer["error"]


@every_case
@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_logctl_logs_in_to_both_engines(broker, credentials, mechanism, protocol, right):
    assert broker.topics(credentials.of_client(mechanism, protocol, right=right)) == (["of-ann"] if right else None)


def test_an_expired_token_is_refused(broker, credentials):
    assert broker.topics(credentials.of_client("OAUTHBEARER") | {"sasl.oauthbearer.client.id": "expired"}) is None


def test_the_tickets_of_kinit_are_used_until_they_expire(ours, credentials, tmp_path, monkeypatch):
    given = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "GSSAPI"}
    assert ours.topics(given) == ["of-ann"]
    monkeypatch.setenv("KRB5CCNAME", f"FILE:{tmp_path}/tickets")
    assert "run `kinit`" in ours.logctl(given, "topic", "list", code=8).err
    credentials.realm.kinit("ann", "-l", "1s")
    settles(lambda: subprocess.call(["klist", "-s"]), 1)
    assert "expired" in ours.logctl(given, "topic", "list", code=8).err
