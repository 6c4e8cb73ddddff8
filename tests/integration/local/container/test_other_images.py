"""Typical variables of Apache's, Confluent's and Bitnami's images start a node through the image's scripts."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from support.clusters.containers import IMAGE, SEARCH_PATH, Container, mount, mount_volumes, read_order, write_order
from support.generators.certificates import Authority
from support.ports import free_port


def kraft(port: int, prefix: str = "KAFKA_", protocol: str = "PLAINTEXT") -> dict[str, str]:
    quorum_port = free_port()
    settings = {
        "NODE_ID": "0",
        "PROCESS_ROLES": "controller,broker",
        "CONTROLLER_QUORUM_VOTERS": f"0@localhost:{quorum_port}",
        "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "LISTENERS": f"CLIENT://127.0.0.1:{port},CONTROLLER://127.0.0.1:{quorum_port}",
        "ADVERTISED_LISTENERS": f"CLIENT://localhost:{port}",
        "LISTENER_SECURITY_PROTOCOL_MAP": f"CLIENT:{protocol},CONTROLLER:PLAINTEXT",
        "INTER_BROKER_LISTENER_NAME": "CLIENT",
        "OFFSETS_TOPIC_NUM_PARTITIONS": "1",
    }
    one_replica = {"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1"} if prefix == "KAFKA_" else {}
    return {prefix + name: text for name, text in settings.items()} | one_replica


def zookeeper(port: int, prefix: str) -> dict[str, str]:
    return {
        "KAFKA_BROKER_ID": "1",
        f"{prefix}ZOOKEEPER_CONNECT": "zookeeper:2181",
        f"{prefix}LISTENERS": f"PLAINTEXT://127.0.0.1:{port}",
        f"{prefix}OFFSETS_TOPIC_NUM_PARTITIONS": "1",
    }


def login(port: int, protocol: str, mechanism: str) -> dict[str, str]:
    user = {"sasl.mechanism": mechanism, "sasl.username": "alice", "sasl.password": "s3cret"}
    return {"bootstrap.servers": f"127.0.0.1:{port}", "security.protocol": protocol, **user}


CONFLUENT = {
    "KAFKA_METRIC_REPORTERS": "io.confluent.metrics.reporter.ConfluentMetricsReporter",
    "KAFKA_CONFLUENT_LICENSE_TOPIC_REPLICATION_FACTOR": "1",
    "CONFLUENT_METRICS_ENABLE": "false",
    "KAFKA_JMX_PORT": "9101",
}
BITNAMI = {"ALLOW_PLAINTEXT_LISTENER": "yes", "KAFKA_KRAFT_CLUSTER_ID": "abcdefghijklmnopqrstuv"}
SET_UPS = {
    "apache": ("/tmp/kafka-logs", kraft),
    "confluent": ("/var/lib/kafka/data", lambda port: kraft(port) | CONFLUENT | {"CLUSTER_ID": "a" * 22}),
    "confluent-zookeeper": ("/var/lib/kafka/data", lambda port: zookeeper(port, "KAFKA_") | CONFLUENT),
    "bitnami": ("/bitnami/kafka", lambda port: kraft(port, "KAFKA_CFG_") | BITNAMI),
    "bitnami-zookeeper": ("/bitnami", lambda port: zookeeper(port, "KAFKA_CFG_")),
}


@pytest.mark.parametrize("name", SET_UPS)
def test_a_new_container_finds_the_records_on_the_volume(tmp_path: Path, name: str) -> None:
    (volume, variables_at), port = SET_UPS[name], free_port()
    variables, client = variables_at(port), {"bootstrap.servers": f"127.0.0.1:{port}"}
    mount_volumes(tmp_path / "old", volume)
    with Container(tmp_path / "old", variables) as container:
        container.wait_until_ready()
        write_order(client)
        container.stop()
    assert ("starts on its own" in container.log) == ("[KafkaServer id=1] started" in container.log) == ("zoo" in name)
    Path(f"{tmp_path}/new{volume}").parent.mkdir(parents=True)
    shutil.move(f"{tmp_path}/old{volume}", f"{tmp_path}/new{volume}")
    with Container(tmp_path / "new", variables) as container:
        container.wait_until_ready()
        assert read_order(client) == b"first"


def test_bitnamis_users_log_in_with_its_certificates(tmp_path: Path) -> None:
    root, port, authority = tmp_path / "node", free_port(), Authority(tmp_path)
    identity = authority.issue("localhost", "127.0.0.1")
    files = {"keystore.pem": identity.certificate, "keystore.key": identity.key, "truststore.pem": authority.trust}
    for name, file in files.items():
        mount(root, f"/opt/bitnami/kafka/config/certs/kafka.{name}", file.read_bytes())
    variables = kraft(port, "KAFKA_CFG_", "SASL_SSL") | {
        "KAFKA_TLS_TYPE": "PEM",
        "KAFKA_CLIENT_USERS": "bob,alice",
        "KAFKA_CLIENT_PASSWORDS_FILE": str(mount(root, "passwords", "other,s3cret\n")),
    }
    trust = {"ssl.ca.location": str(authority.trust)}
    with Container(root, variables) as container:
        container.wait_until_ready()
        write_order(login(port, "SASL_SSL", "PLAIN") | trust)
        assert read_order(login(port, "SASL_SSL", "SCRAM-SHA-512") | trust) == b"first"
    assert "s3cret" not in container.log


def test_a_command_that_is_appended_to_confluents_scripts_adds_a_user(tmp_path: Path) -> None:
    root, port = tmp_path / "node", free_port()
    scripts = shutil.copytree(IMAGE / "confluent", tmp_path / "scripts")
    shutil.copy(scripts / "configure", scripts / "ensure")
    shutil.copyfile(IMAGE / "run", scripts / "launch").chmod(0o755)
    config = mount(root, "/etc/kafka/kafka.properties", (IMAGE / "kafka.properties").read_text())
    with (scripts / "configure").open("a") as script:
        user = "SCRAM-SHA-256=[name=alice,password=s3cret]"
        print(f"echo sasl.enabled.mechanisms=SCRAM-SHA-256 >> '{config}'", file=script)
        print(f"logctl apache kafka-storage format -t other -c '{config}' --add-scram '{user}'", file=script)
    with (scripts / "bash-config").open("a") as script:
        print("export CLUSTER_ID=own", file=script)
    with Container(root, kraft(port, protocol="SASL_PLAINTEXT"), scripts / "run") as container:
        container.wait_until_ready()
        assert "cluster.id=own" in (root / "tmp/kafka-logs/meta.properties").read_text()
        client = login(port, "SASL_PLAINTEXT", "SCRAM-SHA-256")
        write_order(client)
        properties = mount(root, "client.properties", "".join(f"{name}={text}\n" for name, text in client.items()))
        cub = [sys.executable, IMAGE / "cub", "kafka-ready", "-b", f"127.0.0.1:{port}", "-c", properties]
        for words, code in ((["1", "60"], 0), (["2", "1"], 1)):
            environment = {"PATH": SEARCH_PATH, "HOME": str(tmp_path)}
            assert subprocess.run([*cub, *words], env=environment, check=False).returncode == code
