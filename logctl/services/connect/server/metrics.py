"""The states of the connectors and tasks of a worker's whole group, under the names of Strimzi's JMX rules."""

from __future__ import annotations

from typing import Any

from logctl.common.metrics.exposition import Family
from logctl.services.runtime.jvm_metrics import JvmMetrics


class ConnectMetrics(JvmMetrics):
    api_name = "the Connect worker"
    status_path = "/connectors?expand=status"

    def status_families(self, document: Any) -> list[Family]:
        connectors = Family(
            "kafka_connect_connector_status",
            "gauge",
            "Always 1; the status label is the connector's current state.",
            ("connector", "status"),
        )
        tasks = Family(
            "kafka_connect_connector_task_status",
            "gauge",
            "Always 1; the status label is the connector task's current state.",
            ("connector", "task", "status"),
        )
        for name, expanded in document.items():
            status = expanded["status"]
            connectors.add(1, name, status["connector"]["state"].lower())
            for task in status["tasks"]:
                tasks.add(1, name, int(task["id"]), task["state"].lower())
        count = Family("logctl_connect_connectors", "gauge", "Number of connectors in the Connect worker's group.")
        return [count.add(len(document)), connectors, tasks]
