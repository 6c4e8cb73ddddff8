"""Health for a user who may neither list reassignments nor read every topic."""

from __future__ import annotations

from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from logctl.admin.catalogue.cluster import _cluster_facts
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.checks import judge
from logctl.admin.health.monitor import HealthMonitor
from logctl.admin.nodes import cluster_view
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.admin.transactions import blocking
from logctl.client.admin.transactions import Producers
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.positions import Range
from logctl.client.routing import ClusterBroker, refusal
from logctl.wire import errors

DENIED = refusal("topic", errors.TOPIC_AUTHORIZATION_FAILED)
NO_MOVES = {"moves": refusal("cluster", errors.CLUSTER_AUTHORIZATION_FAILED)}
BROKERS = {node: ClusterBroker(node, Address("host", 9092 + node), None) for node in (1, 2, 3, 4)}
CHECKS = ["under-replicated", "under-min-isr", "at-min-isr", "unequal-replicas"]


def topic(name, layout):
    """`layout` has REPLICAS/ISR for each partition, with a digit for each broker."""
    pairs = ([tuple(map(int, brokers)) for brokers in entry.split("/")] for entry in layout.split())
    partitions = (Partition(number, isr[0], 0, replicas, isr, ()) for number, (replicas, isr) in enumerate(pairs))
    return Topic(name, b"", False, tuple(partitions))


def view_of(**layouts):
    return ClusterView("id", 1, BROKERS, {name: topic(name, layout) for name, layout in layouts.items()})


def gaps(findings):
    return {(finding.check, finding.subject) for finding in findings if finding.missing_right}


def test_a_topic_with_unreadable_settings_is_a_gap_and_the_others_are_checked(monkeypatch):
    answer = {"own": [SimpleNamespace(name="min.insync.replicas", value="2")]}, {"other": DENIED}
    monkeypatch.setattr(cluster_view, "need", Mock())
    monkeypatch.setattr(cluster_view, "topic_configs", lambda *_: answer)
    view = cluster_view._with_min_isr(Mock(), view_of(own="123/1", other="123/1"), Deadline(10))
    findings = judge(view, ["under-min-isr", "at-min-isr"])
    assert [(found.check, found.subject) for found in findings if found.serious] == [("under-min-isr", "topic own")]
    assert gaps(findings) == {("under-min-isr", "topic other"), ("at-min-isr", "topic other")}
    [note] = [cause for cause in causes_of(Evidence(view, findings, 0)) if cause["kind"] == "not-permitted"]
    assert all(effect.endswith("topic other") for effect in note["effects"])
    assert _cluster_facts(view)["under_min_isr"] == 2, "a playbook must not take the unknown for fine"


def test_a_topic_with_unreadable_producers_is_a_gap_and_the_others_are_checked(monkeypatch):
    state = Mock(place=("own", 0), producer_id=7, start_offset=3, last_timestamp_ms=0)
    monkeypatch.setattr(blocking, "_ends_of_blocked", lambda *_: {("own", 0): Range(3, 9), ("other", 0): Range(3, 9)})
    monkeypatch.setattr(blocking, "producers_of", lambda *_: Producers([state], {("other", 0): DENIED}))
    monkeypatch.setattr(blocking, "_known", lambda *_: ({}, False))
    monkeypatch.setattr(blocking, "still_open", lambda *_: Producers([state], {}))
    view = cluster_view._with_transactions(Mock(), view_of(own="1/1", other="1/1"), Deadline(10))
    findings = judge(view, ["open-transactions"])
    assert [transaction.producer_id for transaction in view.transactions] == [7]
    assert findings[0].serious
    assert gaps(findings) == {("open-transactions", "topic other")}


@pytest.mark.parametrize(
    ("rounds", "min_isr", "is_fault"),
    [
        pytest.param(["4123/123 231/231"], 2, False, id="one partition moves"),
        pytest.param(["4123/123 2413/231"], 2, False, id="all partitions move"),
        pytest.param(["21/1"], 1, False, id="a single replica moves"),
        pytest.param(["123/12 21/21"], 1, False, id="the factor begins to grow"),
        pytest.param(["12/12", "123/12", "123/12"], 2, False, id="a watcher sees the factor grow"),
        pytest.param(["123/13 231/231"], 1, True, id="fewer in sync than in another partition"),
        pytest.param(["123/12 312/12"], 1, True, id="a follower lags in all partitions"),
        pytest.param(["123/13"], 2, True, id="no replica to spare"),
        pytest.param(["5123/123"], 2, True, id="the broker is down"),
        pytest.param(["4123/13 231/231"], 1, True, id="a follower lags during a move"),
        pytest.param(["123/123", "123/13", "123/13"], 1, True, id="a watcher sees a follower leave"),
        pytest.param(["123/123", "4123/123", "4123/13"], 1, True, id="a watcher sees one leave during a move"),
    ],
)
def test_without_the_list_of_reassignments_a_warning_needs_evidence(monkeypatch, rounds, min_isr, is_fault):
    views = (view_of(own=layout)._replace(unseen=NO_MOVES, min_isr={"own": min_isr}) for layout in rounds)
    monkeypatch.setattr("logctl.admin.health.monitor.look", Mock(side_effect=views))
    monitor = HealthMonitor(CHECKS)
    *earlier, last = (monitor.look(Mock(), Deadline(10)) for _ in rounds)
    if is_fault:
        assert "under-replicated" in {finding.check for finding in last.findings if finding.serious}
    else:
        assert {report.verdict for report in (*earlier, last)} == {"healthy"}
        assert len(last.findings) == 1
        assert gaps(last.findings) == {("under-replicated", "topic own")}


@pytest.mark.parametrize(
    ("throttled", "is_fault"), [("0:2", False), ("1:3, 0:2", False), ("0:3,10:2", True), ("*", True), ("", True)]
)
def test_a_throttled_follower_counts_as_new_in_a_partition_without_a_spare_replica(monkeypatch, throttled, is_fault):
    settings = {"min.insync.replicas": "2", "follower.replication.throttled.replicas": throttled}
    entries = [SimpleNamespace(name=name, value=value) for name, value in settings.items()]
    monkeypatch.setattr(cluster_view, "need", Mock())
    monkeypatch.setattr(cluster_view, "topic_configs", lambda *_: ({"own": entries}, {}))
    view = cluster_view._with_min_isr(Mock(), view_of(own="123/13")._replace(unseen=NO_MOVES), Deadline(10))
    monkeypatch.setattr("logctl.admin.health.monitor.look", Mock(return_value=view))
    assert HealthMonitor(CHECKS).look(Mock(), Deadline(10)).verdict == ("degraded" if is_fault else "healthy")
