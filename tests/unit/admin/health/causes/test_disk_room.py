"""A nearly full volume is a fault only without ample room for the cluster's data."""

from __future__ import annotations

import pytest

from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.checks import judge
from logctl.admin.health.findings import HealthThresholds
from logctl.admin.moves.facts import room_of
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.connection.client import Address
from logctl.client.routing import ClusterBroker

MIB, GIB = 1 << 20, 1 << 30


def directory(total_bytes: int, free_bytes: int, data_bytes: int, broker: int = 1) -> BrokerLogDir:
    replicas = (LogDirReplica("orders", 0, data_bytes, 0, False),)
    return BrokerLogDir(broker, f"/data/{broker}", total_bytes, free_bytes, False, replicas)


def view_of(*directories: BrokerLogDir) -> ClusterView:
    brokers = {one.broker: ClusterBroker(one.broker, Address("host", one.broker), None) for one in directories}
    return ClusterView("id", 1, brokers, {}, log_dirs={one.broker: (one,) for one in directories})


def severities(view: ClusterView, full_share: float = 0.85) -> set[str]:
    findings = judge(view, limits=HealthThresholds(full_share))
    return {finding.severity.value for finding in findings if finding.check == "full-log-dirs"}


@pytest.mark.parametrize(
    ("total_bytes", "free_bytes", "data_bytes", "severity"),
    [
        (252 * GIB, 36 * GIB, 116, "info"),
        (3 * GIB, 300 * MIB, MIB, "info"),
        (4096 * GIB, 100 * GIB, GIB, "info"),
        (252 * GIB, 36 * GIB, 4 * GIB, "warning"),
        (GIB, 100 * MIB, 116, "warning"),
        (252 * GIB, 5 * GIB, 116, "critical"),
    ],
)
def test_a_volume_with_ample_room_is_a_note(total_bytes: int, free_bytes: int, data_bytes: int, severity: str) -> None:
    view = view_of(directory(total_bytes, free_bytes, data_bytes))
    assert severities(view) == {severity}
    causes = causes_of(Evidence(view, judge(view), 0))
    filling = [cause["severity"] for cause in causes if cause["kind"] == "disk-filling"]
    assert filling == ([] if severity == "info" else [severity])


def test_the_data_of_all_nodes_on_a_volume_counts() -> None:
    assert severities(view_of(*(directory(252 * GIB, 36 * GIB, 2 * GIB, broker) for broker in (1, 2)))) == {"warning"}


def test_with_a_stricter_threshold_the_share_alone_decides() -> None:
    assert severities(view_of(directory(252 * GIB, 36 * GIB, 116)), 0.7) == {"warning"}


def test_a_move_may_use_the_reserve_only_while_ample_room_remains() -> None:
    assert room_of(directory(1000 * GIB, 88 * GIB, 0)) == 8 * GIB
    assert room_of(directory(1000 * GIB, 88 * GIB, 500 * GIB)) == -12 * GIB
    assert room_of(directory(1000 * GIB, 500 * GIB, 0)) == 400 * GIB
