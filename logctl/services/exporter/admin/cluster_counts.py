"""Queries for counts of a whole cluster, which alerts and panels share.

Nodes report only the partitions that they lead or control, and a node that runs Apache Kafka is not scraped. The
exporter reads the whole cluster, but may be absent. So each count is the larger one of the two sources.
"""

from __future__ import annotations

from typing import Final


def _largest(*counts: str) -> str:
    """The label `source` keeps the counts apart: `or` drops a series whose labels an earlier operand has."""
    sources = (f'label_replace({count}, "source", "{number}", "", "")' for number, count in enumerate(counts))
    return f"max by (@cluster) ({' or '.join(sources)})"


def _of_leaders(name: str) -> str:
    return f"sum by (@cluster) (kafka_server_replicamanager_{name}{{@node}})"


def _of_check(check: str) -> str:
    return f'logctl_health_partitions{{@exporter, check="{check}"}}'


SCRAPED_CONTROLLERS: Final = "sum by (@cluster) (kafka_controller_kafkacontroller_activecontrollercount{@node})"
CONTROLLERS: Final = _largest(
    SCRAPED_CONTROLLERS,
    "logctl_node_has_controller{@node}",
    'logctl_health_findings{@exporter, check="controller", severity="critical"} == bool 0',
)
OFFLINE: Final = _largest(
    "kafka_controller_kafkacontroller_offlinepartitionscount{@node}", _of_check("offline-partitions")
)
UNDER_MIN_ISR: Final = _largest(_of_leaders("underminisrpartitioncount"), _of_check("under-min-isr"))
UNDER_REPLICATED: Final = _largest(_of_leaders("underreplicatedpartitions"), _of_check("under-replicated"))
