"""`logctl node switch-engine` on three local nodes, while clients go on."""

from __future__ import annotations

from pathlib import Path

import pytest
from confluent_kafka import Producer
from support.clients.traffic import FOR_APACHE_LEADERS, PATIENCE_S, checked_traffic
from support.clusters.apache import classpath, quick_environment
from support.clusters.data_folder import DataFolder
from support.shared.cluster_engine_switch import folder, switch

from logctl.local import local_nodes, start_options

__all__ = ["folder"]

SMALL = ("-c", "offsets.topic.num.partitions=2", "-c", "transaction.state.log.num.partitions=2")


def engines(folder: DataFolder) -> list[str | None]:
    return [node.engine if node.is_running else None for node in local_nodes.nodes_in(folder.path)]


@pytest.mark.timeout(1200)
def test_nothing_is_lost_or_doubled_on_the_way_to_apache_kafka_and_back(folder: DataFolder, tmp_path: Path) -> None:
    classpath()
    folder.up("--nodes", 3, *SMALL, "--timeout", "120s")
    start_options.save(folder.path, start_options.load(folder.path)._replace(heap="256m"))
    for topic in ("orders", "payments"):
        folder.admin("topic", "create", topic, "--partitions", 3, "--config", "min.insync.replicas=2")
    with checked_traffic({"bootstrap.servers": folder.address, **FOR_APACHE_LEADERS}, "orders", "payments") as traffic:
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
        assert b"before apache" not in traffic.values()
        open_transaction.commit_transaction(PATIENCE_S)
        traffic.written_by_others += [b"before apache", b"before logctl"]
