"""Real nodes on small volumes that producers or another program fill."""

from __future__ import annotations

import subprocess
from contextlib import closing, suppress
from urllib.request import urlopen

import pytest
from confluent_kafka import Consumer, Producer
from support.clusters.real_cluster import running_nodes
from support.command_runner import run_command
from support.ports import free_port
from support.waiting import wait_until

from logctl.local import local_nodes


@pytest.fixture
def mount():
    mounted = []

    def mount_volume(path):
        path.mkdir()
        if subprocess.call(["mount", "-t", "tmpfs", "-o", "size=16m", "tmpfs", path], stderr=subprocess.DEVNULL):
            pytest.skip("a small volume needs the right to mount")
        mounted.append(path)
        return path

    yield mount_volume
    for path in mounted:
        subprocess.check_call(["umount", "-l", path])


def succeed(line):
    result = run_command(*line.split())
    assert result.code == 0, result.err


def read_in_a_new_group(address):
    settings = {"bootstrap.servers": address, "group.id": "new", "auto.offset.reset": "earliest"}
    with closing(Consumer(settings | {"enable.auto.commit": False})) as consumer:
        consumer.subscribe(["clicks"])
        wait_until(lambda: (record := consumer.poll(0.2)) is not None and not record.error(), "a record")
        assert [partition.error for partition in consumer.commit(asynchronous=False)] == [None]


def test_equal_volumes_fill_together_and_retention_frees_them(tmp_path, mount):
    for node_id in (1, 2, 3):
        mount(local_nodes.log_dir_of(tmp_path, node_id))
    with running_nodes(tmp_path, 3, {"group.initial.rebalance.delay.ms": "0"}) as nodes:
        address = nodes[1].address
        succeed(f"topic create clicks --partitions 1 --replication-factor 3 -c min.insync.replicas=2 -b {address}")
        producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, "batch.size": 200_000})
        outcomes = []
        for _ in range(320):
            producer.produce("clicks", bytes(100_000), on_delivery=lambda error, record: outcomes.append(error))
        wait_until(lambda: sum("refuses producers'" in node.diary for node in nodes.values()) > 1, "full volumes")
        read_in_a_new_group(address)
        wait_until(lambda: "critical: Disk full" in run_command("cluster", "health", "-b", address).out, "health")
        succeed(f"config set retention.ms=1s --topic clicks -y -b {address}")
        producer.flush(120)
        assert outcomes == [None] * 320
        assert not any("are offline" in node.diary for node in nodes.values())


def test_a_node_starts_and_serves_on_a_volume_without_a_free_byte(tmp_path, mount):
    volume, port, metrics_port = mount(tmp_path / "volume"), free_port(), free_port()
    address, data = f"127.0.0.1:{port}", f"--data {volume}/data"

    def fill():
        with suppress(OSError), open(volume / "other", "ab", buffering=0) as file:
            while True:
                file.write(bytes(1 << 16))

    def reports_full():
        with urlopen(f"http://127.0.0.1:{metrics_port}/metrics") as response:
            return f'logctl_log_dir_full{{log_dir="{volume}/data/node-1"}} 1' in response.read().decode()

    succeed(f"up --detach {data} --port {port} --metrics-port {metrics_port}")
    try:
        producer = Producer({"bootstrap.servers": address, "transactional.id": "open"})
        producer.init_transactions(60)
        producer.begin_transaction()
        producer.produce("clicks", b"click")
        producer.flush(60)
        for command in ("down", "up --detach"):
            fill()
            succeed(f"{command} {data}")
        fill()
        wait_until(reports_full, "the metric")
        producer.commit_transaction(60)
        read_in_a_new_group(address)
    finally:
        succeed(f"down {data}")
