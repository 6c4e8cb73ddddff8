"""`logctl node switch-engine` on three local nodes, while clients go on."""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from threading import Event

import pytest
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer
from support.clients.live_groups import streams_member
from support.clients.traffic import FOR_APACHE_LEADERS, PATIENCE_S, checked_traffic
from support.clusters.apache import classpath, quick_environment
from support.clusters.data_folder import DataFolder
from support.shared.cluster_engine_switch import folder, switch
from support.waiting import wait_until

from logctl.local import local_nodes, start_options

__all__ = ["folder"]

INTERNAL_TOPICS = "offsets.topic", "transaction.state.log", "share.coordinator.state.topic"
SMALL = [word for prefix in INTERNAL_TOPICS for word in ("-c", f"{prefix}.num.partitions=2")]
QUEUE = "share.auto.offset.reset=earliest", "share.delivery.count.limit=10"


def engines(folder: DataFolder) -> list[str | None]:
    return [node.engine if node.is_running else None for node in local_nodes.nodes_in(folder.path)]


def work(folder: DataFolder, new_job: str) -> dict[str, int]:
    """Add a job, release the first job, and accept the others. Returns the delivery count of each job."""
    folder.admin("record", "produce", "jobs", stdin=f"{new_job}\n".encode())
    settings = {"bootstrap.servers": folder.address, "group.id": "workers", "share.acknowledgement.mode": "explicit"}
    messages = []
    with ShareConsumer(settings) as consumer:
        consumer.subscribe(["jobs"])
        wait_until(lambda: messages.extend(consumer.poll(0.2)) or messages, "jobs", PATIENCE_S)
        for message in messages:
            consumer.acknowledge(message, AcknowledgeType.ACCEPT if message.offset() else AcknowledgeType.RELEASE)
        assert list(consumer.commit_sync().values()) == [None]
    return {message.value().decode(): message.delivery_count() for message in messages}


@contextmanager
def streams_member_that_stays(folder: DataFolder) -> Iterator[None]:
    """Fails if a heartbeat is refused, as after a lost member or epoch, or if the member loses its tasks."""
    ends = Event()
    with streams_member(folder.address, "application", "jobs") as has_tasks, ThreadPoolExecutor(1) as pool:
        wait_until(has_tasks, "the member to get its tasks")

        def beat() -> None:
            while not ends.wait(1):
                assert has_tasks()

        beating = pool.submit(beat)
        try:
            yield
        finally:
            ends.set()
        beating.result()


@pytest.mark.timeout(1200)
def test_nothing_is_lost_or_doubled_on_the_way_to_apache_kafka_and_back(folder: DataFolder, tmp_path: Path) -> None:
    classpath()
    folder.up("--nodes", 3, *SMALL, "--timeout", "120s")
    start_options.save(folder.path, start_options.load(folder.path)._replace(heap="256m"))
    for topic in ("orders", "payments"):
        folder.admin("topic", "create", topic, "--partitions", 3, "--config", "min.insync.replicas=2")
    folder.admin("topic", "create", "jobs", "--partitions", 1)
    folder.admin("config", "set", "--group", "workers", *QUEUE, "-y")
    folder.admin("record", "produce", "jobs", stdin=b"slow\n")
    deliveries = work(folder, "quick")
    assert deliveries == {"slow": 1, "quick": 1}
    settings = {"bootstrap.servers": folder.address, **FOR_APACHE_LEADERS}
    with checked_traffic(settings, "orders", "payments") as traffic, streams_member_that_stays(folder):
        open_transaction = Producer({**traffic.settings, "transactional.id": "till", "transaction.timeout.ms": 900_000})
        open_transaction.init_transactions(PATIENCE_S)
        open_transaction.begin_transaction()
        assert "needs a Java runtime" in switch(folder, "--to", "apache", code=1, PATH=str(tmp_path), JAVA_HOME="")
        for engine in ("apache", "logctl"):
            open_transaction.produce("payments", f"before {engine}".encode())
            assert open_transaction.flush(PATIENCE_S) == 0
            preview = switch(folder, "--to", engine, **quick_environment())
            assert ("SCRAM logins from librdkafka before 2.6.1" in preview) == (engine == "apache")
            assert engines(folder) == [engine] * 3
            before, deliveries = deliveries, work(folder, engine)
            assert deliveries.keys() == {"slow", engine}
            assert deliveries["slow"] > before["slow"]
        assert b"before apache" not in traffic.values()
        open_transaction.commit_transaction(PATIENCE_S)
        traffic.written_by_others += [b"before apache", b"before logctl"]
