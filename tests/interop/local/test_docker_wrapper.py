"""The container's entry point beside KafkaDockerWrapper, the class that prepares the settings in Apache's image."""

from __future__ import annotations

import random
import subprocess
from pathlib import Path

from support.clusters.containers import Container, mount, read_order, write_order
from support.generators.certificates import Authority
from support.java import java_command
from support.ports import free_port

from logctl.common.files.properties import read
from logctl.local.apache import java
from logctl.local.container.settings import ROOT_VARIABLE, container_settings

EXCLUDED = ["VERSION", "HEAP_OPTS", "LOG4J_OPTS", "OPTS", "JMX_OPTS", "JVM_PERFORMANCE_OPTS", "GC_LOG_OPTS"]
EXCLUDED += ["LOG4J_ROOT_LOGLEVEL", "LOG4J_LOGGERS", "TOOLS_LOG4J_LOGLEVEL", "JMX_HOSTNAME"]
VALUE_PARTS = ("a", " ", "=", ":", "#", "!", '"', "\\\\", "\\n", "\\t", "\\u00e9", "\\x", "\\\n  b", "$", ",")


def made_up_variables() -> dict[str, str]:
    chance = random.Random(1)
    variables = {f"KAFKA_{name}": "a=INFO" if name == "LOG4J_LOGGERS" else "INFO" for name in EXCLUDED}
    for number in range(500):
        words = (chance.choice(("A", "b", "KAFKA", "9")) + "_" * chance.randint(1, 7) for _ in range(3))
        text = "".join(chance.choices(VALUE_PARTS, k=chance.randint(0, 6))) + chance.choice(("", "\n"))
        variables[f"{chance.choice(('KAFKA_', 'KAFKA_', 'KAFKA__', 'KAFKA', 'kafka_'))}{''.join(words)}{number}"] = text
    return variables | {"KAFKA_BROKER_RACK": "a\nnum.io.threads=3", "KAFKA_NUM_PARTITIONS": "4"}


def test_the_wrapper_gives_the_same_settings_and_a_volume_that_a_node_serves_with_jks(tmp_path: Path) -> None:
    root, port, quorum_port = tmp_path / "node", free_port(), free_port()
    mounted = mount(root, "/mnt/shared/config/server.properties", "num.partitions=2\nlog.retention.hours=1")
    node = {
        "CLUSTER_ID": "bG9nY3RsIGNsdXN0ZXIgMQ==",
        "KAFKA_NODE_ID": "1",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@localhost:{quorum_port}",
        "KAFKA_LISTENERS": f"SSL://127.0.0.1:{port},CONTROLLER://127.0.0.1:{quorum_port}",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SSL:SSL,CONTROLLER:PLAINTEXT",
        "KAFKA_ADVERTISED_LISTENERS": f"SSL://localhost:{port}",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "SSL",
        "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
        "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1",
        "KAFKA_LOG_DIRS": str(root / "data"),
    }
    variables = made_up_variables() | node
    folders = ["-D", str(root), "-M", str(mounted.parent), "-F", str(tmp_path)]
    command = java_command("kafka.docker.KafkaDockerWrapper", tmp_path, "setup", *folders)
    setup = subprocess.run(command, env=variables, capture_output=True, text=True, check=False)
    assert setup.returncode == 0, setup.stdout + setup.stderr
    entries = container_settings(variables | {ROOT_VARIABLE: str(root)}).entries
    given = {entry.name: entry.text for entry in entries if "defaults" not in entry.place}
    assert given == {pair.name: pair.value for pair in read(str(tmp_path / "server.properties"))}

    authority = Authority(tmp_path)
    secrets = mount(root, "/etc/kafka/secrets/password", "s3cret\n").parent
    convert = ["-importkeystore", "-srckeystore", authority.issue("localhost").p12("s3cret"), "-srcstorepass", "s3cret"]
    convert += ["-destkeystore", secrets / "node.jks", "-deststorepass", "s3cret", "-deststoretype", "JKS"]
    subprocess.run([java().with_name("keytool"), *convert], check=True, capture_output=True)
    node["KAFKA_SSL_KEYSTORE_FILENAME"] = "node.jks"
    node["KAFKA_SSL_KEYSTORE_CREDENTIALS"] = node["KAFKA_SSL_KEY_CREDENTIALS"] = "password"
    with Container(root, node) as container:
        container.wait_until_ready()
        client = {"bootstrap.servers": f"localhost:{port}", "security.protocol": "SSL", "broker.address.family": "v4"}
        client["ssl.ca.location"] = str(authority.trust)
        write_order(client)
        assert read_order(client) == b"first"
        assert "formatted" not in container.log
