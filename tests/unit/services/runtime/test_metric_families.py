"""Series of services for states that real processes reach only by chance."""

from __future__ import annotations

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.clients.scrape import Scrape
from support.command_runner import run_command

from logctl.common.metrics.exposition import render
from logctl.services.connect.server.metrics import ConnectMetrics
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.server.copier_types import CopiedProgress
from logctl.services.mirror.server.metrics import lag_families
from logctl.services.runtime.jvm_supervisor import JvmSupervisor
from logctl.services.sql.model.status import QueryStatus
from logctl.services.sql.server.metrics import SqlMetrics

BEHIND = CopiedProgress(CopyPosition(b"source", b"target", 10, 10), source_end=15, oldest_timestamp_ms=7_500)


@pytest.mark.parametrize(
    ("other", "offsets", "seconds"),
    [
        (BEHIND._replace(source_end=10, oldest_timestamp_ms=-1), 5, 2.5),
        (BEHIND._replace(oldest_timestamp_ms=1_000), 10, 9),
        (BEHIND._replace(oldest_timestamp_ms=-1), 10, None),
        (CopiedProgress(), None, None),
        (BEHIND._replace(stop=PartitionStop(StopCause.SOURCE_RECREATED, "", "")), None, None),
    ],
    ids=["current", "older", "not read yet", "unknown end", "another log"],
)
def test_a_mirrored_topic_has_a_lag_only_if_every_partition_has(other, offsets, seconds) -> None:
    families = lag_families("m", {("t", 0): BEHIND, ("t", 1): other}, 10_000)
    seen = Scrape(render(families).decode())
    assert (seen.value("logctl_mirror_lag_offsets"), seen.value("logctl_mirror_lag_seconds")) == (offsets, seconds)


@pytest.mark.parametrize("is_leader", [True, False])
def test_queries_have_series_only_on_the_leader(is_leader: bool) -> None:
    worker = SimpleNamespace(query=SimpleNamespace(id="q"), status=QueryStatus("q", "running"), failures=0)
    supervisor = SimpleNamespace(active_workers=lambda: [worker], unreadable_query_ids=list)
    supervisor.is_leader = lambda: is_leader
    seen = Scrape(render(SqlMetrics(supervisor, None).families()).decode())
    assert seen.value("logctl_sql_leader") == is_leader
    assert any("query" in sample.labels for sample in seen.samples) == is_leader


def test_the_name_of_a_connector_stays_text_and_its_trace_stays_out() -> None:
    name = 'Zoë "a\\b"} 1\nup{x="'
    status = {"connector": {"state": "RUNNING"}, "tasks": [{"id": 3, "state": "FAILED", "trace": "s3cret"}]}
    seen = Scrape(
        render(
            ConnectMetrics(JvmSupervisor(Mock(), "the JVM", 1.0)).status_families({name: {"status": status}})
        ).decode()
    )
    assert seen.value("kafka_connect_connector_status", connector=name, status="running") == 1
    assert seen.value("kafka_connect_connector_task_status", connector=name, task=3, status="failed") == 1
    assert "s3cret" not in seen.text


def test_a_dry_run_of_a_mirror_refuses_a_metrics_port() -> None:
    done = run_command("mirror", "run", "--dry-run", "--metrics-port", "0")
    assert (done.code, "--dry-run cannot be combined with --metrics-port" in done.err) == (2, True)
