"""A single node whose flushes do not return."""

from __future__ import annotations

from threading import Event
from urllib.request import urlopen

from confluent_kafka import Producer
from support.ports import free_port
from support.waiting import wait_until

from logctl.embedded import Node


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
