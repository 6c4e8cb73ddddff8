"""Three nodes of `logctl up --tier` with a real S3 server, through an outage of the bucket and the loss of a node."""

from __future__ import annotations

import random
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient
from support.clients.tools import shared_tools
from support.clusters.seaweed import CREDENTIALS, SECRET_KEY, Seaweed, running_seaweed
from support.clusters.tier import EARLIEST_LOCAL, LATEST, create_tiered, listed_offset, read_values, wait_until_remote
from support.command_runner import run_command
from support.ports import free_ports_in_a_row
from support.waiting import wait_until

from logctl.local import local_nodes

TOPIC = "orders"
RECORD_BYTES, SEGMENT_BYTES, LOCAL_BYTES = 1000, 128 << 10, 256 << 10
TRANSACTION_RECORDS = 150
"""Each transaction spans two segments or three."""
LOCAL_RECORDS = (LOCAL_BYTES + 2 * SEGMENT_BYTES) // RECORD_BYTES


@pytest.fixture
def seaweed(tmp_path: Path) -> Iterator[Seaweed]:
    with running_seaweed(tmp_path / "seaweed") as server:
        yield server


@pytest.fixture
def data(tmp_path: Path) -> Iterator[Path]:
    yield tmp_path / "data"
    run_command("down", "--data", str(tmp_path / "data"))


def logctl(*arguments: str) -> str:
    done = subprocess.run([sys.executable, "-m", "logctl", *arguments], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


def write_transactions(address: str, numbers: range) -> list[bytes]:
    """Every third transaction is aborted. Returns the committed values."""
    producer = Producer({"bootstrap.servers": address, "transactional.id": "writer", "batch.num.messages": 25})
    producer.init_transactions(60)
    producer.list_topics(TOPIC, 60)
    committed = []
    for number in numbers:
        rng = random.Random(number)
        values = [rng.randbytes(RECORD_BYTES // 2).hex().encode() for _ in range(TRANSACTION_RECORDS)]
        producer.begin_transaction()
        for value in values:
            producer.produce(TOPIC, value, partition=0)
        assert producer.flush(60) == 0
        if number % 3 == 1:
            producer.abort_transaction(60)
        else:
            producer.commit_transaction(60)
            committed += values
    return committed


def read_with_java(address: str, count: int, isolation: str) -> list[bytes]:
    options = f"--topic {TOPIC} --partition 0 --offset 0 --max-messages {count} --timeout-ms 60000"
    arguments = "--bootstrap-server", address, "--isolation-level", isolation, *options.split()
    return shared_tools().run("consumer.ConsoleConsumer", *arguments).stdout.encode().split()


def test_every_record_is_read_from_a_replaced_node_after_an_outage_of_the_bucket(seaweed: Seaweed, data: Path) -> None:
    port = free_ports_in_a_row(3)
    address, folder = f"127.0.0.1:{port + 1}", ("--data", str(data))
    settings = CREDENTIALS | {
        "remote.log.manager.task.interval.ms": "200",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "3",
        "transaction.state.log.num.partitions": "1",
    }
    options = [f"-c{name}={text}" for name, text in settings.items()]
    logctl("up", *folder, "--nodes", "3", "--port", str(port), "--detach", "--tier", seaweed.url("cluster"), *options)
    sizes = {"local_retention_bytes": str(LOCAL_BYTES), "internal_segment_bytes": str(SEGMENT_BYTES)}
    create_tiered(address, TOPIC, replicas=[[1, 2, 3]], **sizes)
    committed = write_transactions(address, range(18))
    assert listed_offset(address, TOPIC, LATEST) * RECORD_BYTES > 10 * LOCAL_BYTES
    wait_until_remote(address, TOPIC, 18 * TRANSACTION_RECORDS - LOCAL_RECORDS)

    seaweed.stop()
    end_before = listed_offset(address, TOPIC, LATEST)
    committed += write_transactions(address, range(18, 24))
    wait_until(lambda: "cannot be reached" in (data / "node-1.log").read_text(), "the outage in the leader's log")
    assert listed_offset(address, TOPIC, EARLIEST_LOCAL) <= end_before
    seaweed.start()
    wait_until_remote(address, TOPIC, 24 * TRANSACTION_RECORDS - LOCAL_RECORDS)

    replaced = local_nodes.describe(data / "node-1")
    local_nodes.ask_to_stop(replaced)
    local_nodes.wait_for_end(replaced, 60)
    shutil.rmtree(replaced.log_dir)
    assert SECRET_KEY not in logctl("up", *folder, "--detach")
    admin = AdminClient({"bootstrap.servers": address})
    wait_until(lambda: len(admin.list_topics(TOPIC, 60).topics[TOPIC].partitions[0].isrs) == 3, "node 1 in the ISR")
    logctl("partition", "elect", TOPIC, "--preferred", "--yes", "-b", address)
    wait_until(lambda: admin.list_topics(TOPIC, 60).topics[TOPIC].partitions[0].leader == 1, "node 1 to lead")
    copied_bytes = sum(path.stat().st_size for path in (data / "node-1" / f"{TOPIC}-0").glob("*.log"))
    assert copied_bytes < LOCAL_BYTES + 2 * SEGMENT_BYTES

    assert read_values(address, TOPIC) == committed
    assert read_with_java(address, len(committed), "read_committed") == committed
    assert len(set(read_with_java(address, 24 * TRANSACTION_RECORDS, "read_uncommitted"))) == 24 * TRANSACTION_RECORDS
    assert not any(SECRET_KEY in path.read_text() for path in data.glob("*.log"))
