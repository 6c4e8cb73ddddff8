"""The variables of Apache Kafka's compose examples, written anew for loopback, start clusters that librdkafka uses."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

import pytest
from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient, ScramCredentialInfo, ScramMechanism, UserScramCredentialUpsertion
from support.clusters.containers import PATIENCE_S, Container, mount, read_order, write_order
from support.generators.certificates import Authority
from support.ports import free_port
from support.waiting import wait_until

CLUSTER_ID = "q1Sh-9_ISia_zwGINzRvyQ"
COMMON = {
    "CLUSTER_ID": CLUSTER_ID,
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "PLAINTEXT",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
    "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0",
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR": "1",
}
PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"


def broker(node_id: int, port: int, listeners: Sequence[str] = ("PLAINTEXT_HOST", "PLAINTEXT")) -> dict[str, str]:
    """The first listener is for clients, at `port`; the second is for the other brokers."""
    ports = dict(zip(listeners, (port, free_port()), strict=True))
    protocols = [f"{name}:{name.removesuffix('_HOST').removesuffix('-INTERNAL')}" for name in listeners]
    return COMMON | {
        "KAFKA_NODE_ID": str(node_id),
        "KAFKA_PROCESS_ROLES": "broker",
        "KAFKA_LISTENERS": ",".join(f"{name}://127.0.0.1:{port}" for name, port in ports.items()),
        "KAFKA_ADVERTISED_LISTENERS": ",".join(f"{name}://localhost:{port}" for name, port in ports.items()),
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": ",".join(["CONTROLLER:PLAINTEXT", *protocols]),
        "KAFKA_INTER_BROKER_LISTENER_NAME": listeners[1],
    }


def combined(brokers: Sequence[dict[str, str]]) -> list[dict[str, str]]:
    ports = {node["KAFKA_NODE_ID"]: free_port() for node in brokers}
    quorum = {
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": ",".join(f"{node_id}@localhost:{port}" for node_id, port in ports.items()),
    }
    return [
        node | quorum | {"KAFKA_LISTENERS": f"{node['KAFKA_LISTENERS']},CONTROLLER://127.0.0.1:{port}"}
        for node, port in zip(brokers, ports.values(), strict=True)
    ]


def controller(node_id: int, port: int) -> dict[str, str]:
    own = {"KAFKA_NODE_ID": str(node_id), "KAFKA_LISTENERS": f"CONTROLLER://127.0.0.1:{port}"}
    return COMMON | own | {"KAFKA_PROCESS_ROLES": "controller"}


@contextmanager
def running(folder: Path, nodes: Sequence[Mapping[str, str]]) -> Iterator[list[Container]]:
    """Start each node after the node before it has begun to look for its quorum."""
    with ExitStack() as stack:
        containers = []
        for node in nodes:
            container = stack.enter_context(Container(folder / f"node{node.get('KAFKA_NODE_ID', 1)}", node))
            wait_until(lambda: "as process" in container.log or "error" in container.log, "the start")  # noqa: B023
            containers.append(container)
        for container in containers:
            container.wait_until_ready()
        yield containers


def client_of(port: int, **settings: object) -> dict[str, Any]:
    named = {name.replace("_", "."): str(value) for name, value in settings.items()}
    return {"bootstrap.servers": f"localhost:{port}", "broker.address.family": "v4", "log_level": 0, **named}


def assert_no_secret(secret: str, containers: Sequence[Container]) -> None:
    for container in containers:
        written = [path.read_bytes() for path in (container.root / "tmp").rglob("*") if path.is_file()]
        assert written
        assert not any(secret.encode() in content for content in [container.log.encode(), *written])


def test_one_node_is_formatted_once_and_keeps_its_data_at_other_addresses(tmp_path: Path) -> None:
    volume = tmp_path / "node1/tmp/kafka-logs"
    (volume / "lost+found").mkdir(parents=True)
    (volume / ".gitkeep").touch()
    with running(tmp_path, combined([broker(1, port := free_port())])) as (container,):
        write_order(client_of(port))
        assert AdminClient(client_of(port)).list_topics(timeout=PATIENCE_S).cluster_id == CLUSTER_ID
        container.stop()
    identity = (volume / "meta.properties").read_text()
    with running(tmp_path, combined([broker(1, port := free_port())])) as (container,):
        assert read_order(client_of(port)) == b"first"
        assert "formatted" not in container.log
    assert (volume / "meta.properties").read_text() == identity


def test_three_combined_nodes_with_a_jaas_file(tmp_path: Path) -> None:
    users = 'username="admin" password="admin-s3cret" user_admin="admin-s3cret"\n user_ann="ann-s3cret"'
    file = mount(tmp_path, "broker_jaas.conf", f"// users\nKafkaServer {{\n {PLAIN}\n {users};\n}};\n")
    sasl = {
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
        "KAFKA_OPTS": f"-Djava.security.auth.login.config={file}",
    }
    ports = {node_id: free_port() for node_id in (3, 1, 2)}
    names = "SASL_PLAINTEXT_HOST", "SASL_PLAINTEXT"
    with running(tmp_path, combined([broker(*node, names) | sasl for node in ports.items()])) as containers:
        ann = client_of(ports[1], security_protocol="SASL_PLAINTEXT", sasl_mechanism="PLAIN", sasl_username="ann")
        write_order(ann | {"sasl.password": "ann-s3cret"}, replicas=3)
        assert read_order(ann | {"sasl.password": "ann-s3cret"}) == b"first"
        errors: list[KafkaError] = []
        stranger = Producer(ann | {"sasl.password": "wrong", "error_cb": errors.append})
        wait_until(lambda: stranger.poll(0.05) and errors, "the refusal of a wrong password")
        assert KafkaError._AUTHENTICATION in [error.code() for error in errors]
        assert_no_secret("s3cret", containers)


@pytest.mark.parametrize("is_static", [True, False], ids=["voters", "bootstrap servers"])
def test_brokers_that_start_before_their_separate_controller(tmp_path: Path, is_static: bool) -> None:
    port, quorum_port = free_port(), free_port()
    quorum = {"KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": f"127.0.0.1:{quorum_port}"}
    if is_static:
        quorum = {"KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@localhost:{quorum_port}"}
    nodes = [broker(4, port), broker(5, free_port()), controller(1, quorum_port)]
    with running(tmp_path, [node | quorum for node in nodes]):
        write_order(client_of(port), replicas=2)
        assert read_order(client_of(port)) == b"first"


def test_two_nodes_with_tls_from_mounted_secrets(tmp_path: Path) -> None:
    authority = Authority(tmp_path)
    identity = authority.issue("localhost")
    for root in (tmp_path / "node1", tmp_path / "node2"):
        mount(root, "/etc/kafka/secrets/node.p12", identity.p12("store-s3cret").read_bytes())
        mount(root, "/etc/kafka/secrets/trust.pem", authority.trust.read_bytes())
        mount(root, "/etc/kafka/secrets/password", "store-s3cret\n")
    tls = {
        "KAFKA_SSL_KEYSTORE_FILENAME": "node.p12",
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": "password",
        "KAFKA_SSL_KEY_CREDENTIALS": "password",
        "KAFKA_SSL_TRUSTSTORE_FILENAME": "trust.pem",
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "password",
        "KAFKA_SSL_CLIENT_AUTH": "required",
        "KAFKA_SSL_ENDPOINT_IDENTIFICATION_ALGORITHM": "",
        "KAFKA_SECURITY_PROTOCOL": "SSL",
    }
    ports = {1: free_port(), 2: free_port()}
    nodes = combined([broker(*node, ("SSL", "SSL-INTERNAL")) | tls for node in ports.items()])
    with running(tmp_path, nodes) as containers:
        files = {"ssl_certificate_location": identity.certificate, "ssl_key_location": identity.key}
        client = client_of(ports[1], security_protocol="SSL", ssl_ca_location=authority.trust, **files)
        write_order(client, replicas=2)
        assert read_order(client) == b"first"
        assert_no_secret("s3cret", containers)


def test_a_mounted_file_with_variables_and_scram(tmp_path: Path) -> None:
    port, inner_port, quorum_port = free_port(), free_port(), free_port()
    lines = [
        "process.roles=broker",
        "controller.listener.names=CONTROLLER",
        "listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,FOR_APPS:SASL_PLAINTEXT",
        f"advertised.listeners=FOR_APPS://localhost:{port},PLAINTEXT://localhost:{inner_port}",
        "offsets.topic.replication.factor=1",
        "offsets.topic.num.partitions=1",
    ]
    mount(tmp_path / "node1", "/mnt/shared/config/server.properties", "\n".join(lines))
    ports = {"FOR_APPS": port, "PLAINTEXT": inner_port, "CONTROLLER": quorum_port}
    variables = {
        "KAFKA_NODE_ID": "1",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@localhost:{quorum_port}",
        "KAFKA_LISTENERS": ",".join(f"{name}://127.0.0.1:{number}" for name, number in ports.items()),
        "KAFKA_LISTENER_NAME_FOR__APPS_SASL_ENABLED_MECHANISMS": "PLAIN,SCRAM-SHA-512",
        "KAFKA_LISTENER_NAME_FOR__APPS_PLAIN_SASL_JAAS_CONFIG": f'{PLAIN} \\\n  user_ann="ann-s3cret";\n',
        "KAFKA_LISTENER_NAME_FOR__APPS_SCRAM___SHA___512_SASL_JAAS_CONFIG": "a.ScramLoginModule required;",
    }
    with running(tmp_path, [variables]) as containers:
        login = client_of(port, security_protocol="SASL_PLAINTEXT", sasl_username="ann", sasl_password="ann-s3cret")
        admin = AdminClient(login | {"sasl.mechanism": "PLAIN"})
        user = UserScramCredentialUpsertion(
            "ann", ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), b"ann-s3cret"
        )
        admin.alter_user_scram_credentials([user])["ann"].result(PATIENCE_S)
        write_order(login | {"sasl.mechanism": "PLAIN"})
        assert read_order(login | {"sasl.mechanism": "SCRAM-SHA-512"}) == b"first"
        assert_no_secret("s3cret", containers)
