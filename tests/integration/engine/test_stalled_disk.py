"""A single node whose flushes are slow, or do not return."""

from __future__ import annotations

import json
from threading import Event
from types import SimpleNamespace
from urllib.request import urlopen

from confluent_kafka import Producer
from support.command_runner import run_command
from support.ports import free_port
from support.waiting import wait_until

from logctl.embedded import Node
from logctl.engine.log.flush import Flush


def test_the_metric_names_the_disk_and_the_write_completes_afterwards(monkeypatch):
    works, address, outcomes = Event(), f"127.0.0.1:{free_port()}", []
    settings = {"metrics.listener": address, "log.flush.policy": "acks", "auto.create.topics.enable": "true"}

    def is_stalled():
        with urlopen(f"http://{address}/metrics") as response:
            [line] = [line for line in response if line.startswith(b"logctl_log_dir_stalled{log_dir=")]
        return float(line.split()[-1])

    with Node(mode="thread", settings=settings) as node:
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        producer.produce("orders", b"first")
        assert not producer.flush(30)
        monkeypatch.setattr("logctl.engine.log.disk.fsync", lambda *arguments, **options: works.wait())
        try:
            producer.produce("orders", b"second", on_delivery=lambda error, message: outcomes.append(error))
            wait_until(is_stalled, "the stall")
        finally:
            works.set()
        producer.flush(30)
        assert outcomes == [None]
        wait_until(lambda: not is_stalled(), "the end of the stall")


def test_health_and_the_listing_name_only_the_directory_whose_flushes_are_slow(monkeypatch, tmp_path):
    clock = SimpleNamespace(now_s=0.0)
    sync = Flush.run

    def slow_sync(flush):
        clock.now_s += 1.5 * any("/orders-0/" in path for path in flush.files)
        sync(flush)

    monkeypatch.setattr("logctl.engine.storage.flusher.perf_counter", lambda: clock.now_s)
    monkeypatch.setattr(Flush, "run", slow_sync)
    settings = {"log.flush.policy": "acks", "log.dirs": f"{tmp_path}/a,{tmp_path}/b"}
    with Node(mode="thread", settings=settings) as node:
        node.create_topic("orders", partitions=2)
        producer = Producer({"bootstrap.servers": node.bootstrap_servers})
        for _ in range(8):
            for partition in (0, 1):
                producer.produce("orders", b"value", partition=partition)
            assert not producer.flush(30)

        def slow_directories():
            listed = json.loads(run_command("logdir", "list", "-o", "json", "-b", node.bootstrap_servers).out)
            return {row["path"]: row["slow_flush_ms"] for row in listed["logdirs"] if row["slow_flush_ms"]}

        wait_until(slow_directories, "the slow directory")
        [folder] = tmp_path.glob("*/orders-0")
        assert slow_directories() == {str(folder.parent): 1500}
        health = run_command("cluster", "health", "slow-log-dirs", "-o", "json", "-b", node.bootstrap_servers)
        assert f"{folder.parent} takes 1.5 s" in health.out
