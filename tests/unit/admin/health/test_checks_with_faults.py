"""Health checks against a scripted cluster whose brokers are silent, refuse requests or lack an API."""

from __future__ import annotations

from itertools import count
from typing import Any
from unittest.mock import Mock

import pytest
from support.fakes.scripted import SILENCE, ScriptedCluster

from logctl.admin.health.checks import find, judge
from logctl.admin.health.findings import FindingSeverity, HealthFinding, verdict
from logctl.admin.nodes.cluster_view import _ASKS, PARTS, ClusterView, look
from logctl.admin.nodes.reuse import Reuse
from logctl.admin.restoring.left_closed import ClosedTopic
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.messages.describe_log_dirs import (
    DescribeLogDirsPartition,
    DescribeLogDirsResponse,
    DescribeLogDirsResult,
    DescribeLogDirsTopic,
)
from logctl.wire.messages.describe_quorum import (
    DescribeQuorumResponse,
    DescribeQuorumResponsePartitionData,
    DescribeQuorumResponseTopicData,
    ReplicaState,
)


def log_dirs(request: Any, version: int) -> DescribeLogDirsResponse:
    replicas = [DescribeLogDirsPartition(partition_index=0, partition_size=7)]
    topics = [DescribeLogDirsTopic(name="orders", partitions=replicas)]
    return DescribeLogDirsResponse(
        results=[DescribeLogDirsResult(log_dir="/data", topics=topics, total_bytes=100, usable_bytes=50)]
    )


def quorum(leader: int = 1, code: int = errors.NONE) -> Any:
    def answer(request: Any, version: int) -> DescribeQuorumResponse:
        voters = [ReplicaState(replica_id=1, log_end_offset=9, last_caught_up_timestamp=5)]
        partition = DescribeQuorumResponsePartitionData(
            error_code=code, leader_id=leader, leader_epoch=2, high_watermark=8, current_voters=voters
        )
        topics = [DescribeQuorumResponseTopicData(topic_name="__cluster_metadata", partitions=[partition])]
        return DescribeQuorumResponse(topics=topics)

    return answer


def checked(scripted: ScriptedCluster, *names: str, timeout_s: float = 10.0) -> list[HealthFinding]:
    with Client(parse_addresses(scripted.bootstrap)) as client:
        return find(Cluster(client), names, Deadline(timeout_s))


def test_a_check_asks_for_no_more_than_it_needs() -> None:
    with ScriptedCluster(1, topics={"orders": [1]}) as scripted:
        scripted.answer("DescribeLogDirs", log_dirs)
        scripted.answer("DescribeQuorum", quorum())
        assert checked(scripted, "offline-partitions") == []
        assert [name for name, _, _ in scripted.brokers[1].asked] == ["ApiVersions", "Metadata"]


def test_a_broker_without_an_answer_is_named_and_the_others_are_checked() -> None:
    with ScriptedCluster(1, 2, topics={"orders": [1]}) as scripted:
        scripted.answer("DescribeLogDirs", log_dirs)
        for api in ("DescribeLogDirs", "Metadata"):
            scripted.brokers[2].answer(api, lambda request, version: SILENCE)
        found = checked(scripted, "full-log-dirs", "missing-brokers", timeout_s=2.0)
    sentences = {(one.check, one.subject): one.sentence for one in found if one.serious}
    assert "did not answer in time" in sentences["full-log-dirs", "broker 2"]
    assert "is listed by the cluster but does not answer" in sentences["missing-brokers", "broker 2"]
    assert set(sentences) == {("full-log-dirs", "broker 2"), ("missing-brokers", "broker 2")}


def test_without_a_controller_the_cluster_is_critical() -> None:
    with ScriptedCluster(1) as scripted:
        scripted.answer("DescribeQuorum", quorum(code=errors.LEADER_NOT_AVAILABLE))
        [found] = checked(scripted, "controller", timeout_s=1.0)
    assert (found.severity, found.subject) == (FindingSeverity.CRITICAL, "cluster")
    assert found.sentence.startswith("no controller answers: cannot describe the metadata quorum: LEADER_NOT_AVAILABLE")


def test_during_an_election_the_quorum_request_is_repeated() -> None:
    with ScriptedCluster(1) as scripted:

        def moved(request: Any, version: int) -> Any:
            scripted.answer("DescribeQuorum", quorum(leader=1))
            return quorum(code=errors.NOT_LEADER_OR_FOLLOWER)(request, version)

        scripted.answer("DescribeQuorum", moved)
        assert checked(scripted, "controller", "lagging-quorum") == []
        assert scripted.brokers[1].count("DescribeQuorum") == 2


def test_a_controller_without_an_answer_is_reported(monkeypatch) -> None:
    monkeypatch.setattr("logctl.admin.nodes.cluster_view._CONCLUSIVE_S", 0.0)
    with ScriptedCluster(1) as scripted:
        scripted.answer("DescribeQuorum", lambda request, version: SILENCE)
        [found] = checked(scripted, "controller", timeout_s=1.0)
    assert found.severity is FindingSeverity.CRITICAL
    assert "did not answer in time" in found.sentence


def test_a_silent_broker_leaves_time_to_ask_the_controller(monkeypatch: pytest.MonkeyPatch) -> None:
    now_s, given_s = [0.0], {}
    for part in PARTS[1:]:

        def wait(cluster: Cluster, view: ClusterView, deadline: Deadline, part: str = part) -> ClusterView:
            given_s[part] = deadline.left_s
            now_s[0] += deadline.left_s
            return view

        monkeypatch.setitem(_ASKS, part, wait)
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        look(Cluster(client), Deadline(8, lambda: now_s[0]))
    assert given_s["quorum"] >= 1


def test_a_missing_api_is_reported_and_no_fault() -> None:
    with ScriptedCluster(1, topics={"orders": [1]}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        found = judge(look(Cluster(client), Deadline(10)))
        assert find(Cluster(client), (), Deadline(10)) == [], "no gate is shut by it"
    assert {one.check for one in found} == {
        "full-log-dirs",
        "offline-log-dirs",
        "lagging-quorum",
        "stuck-moves",
        "forgotten-throttles",
        "quorum-voters",
        "open-listeners",
    }
    assert verdict(found) == "healthy"
    assert found[0].sentence == (
        "the health check could not run: this cluster does not offer DescribeQuorum (API key 55), "
        "which was added in Apache Kafka 2.8"
    )


def test_a_view_lists_what_could_not_be_fetched() -> None:
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.answer("DescribeLogDirs", log_dirs)
        view = look(Cluster(client), Deadline(10))
    assert set(view.unseen) == {"moves", "quorum", "fenced", "throttles", "listeners"}
    assert view.log_dirs[1][0].used_share == 0.5


def test_a_check_that_is_not_permitted_is_no_fault_but_closes_a_gate() -> None:
    with ScriptedCluster(1) as scripted:
        scripted.answer("DescribeQuorum", quorum(code=errors.CLUSTER_AUTHORIZATION_FAILED))
        with Client(parse_addresses(scripted.bootstrap)) as client:
            [found] = find(Cluster(client), ["lagging-quorum"], Deadline(10.0))
    assert (found.severity, found.missing_right) == (FindingSeverity.INFO, "Describe on the cluster")


@pytest.mark.parametrize(("cost_s", "requests"), [(0.001, 4), (1.0, 2)])
def test_only_costly_parts_are_reused(cost_s: float, requests: int) -> None:
    reuse, view = Reuse(count(0.0, cost_s).__next__), None
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.answer("DescribeLogDirs", log_dirs)
        for _ in range(4):
            view = look(Cluster(client), Deadline(10.0), ["log_dirs"], earlier=view, reuse=reuse)
            assert list(view.log_dirs) == [1]
        assert scripted.brokers[1].count("DescribeLogDirs") == requests


def test_between_costly_searches_only_the_closed_topics_are_read(monkeypatch: pytest.MonkeyPatch) -> None:
    search = Mock(side_effect=[*[(ClosedTopic("a", {}),)] * 3, ()])
    monkeypatch.setattr("logctl.admin.restoring.left_closed.topics_left_closed", search)
    monkeypatch.setattr("logctl.admin.nodes.cluster_view.topics_of", lambda *_: (dict.fromkeys("ab"), {}))
    monkeypatch.setattr(Cluster, "offers", lambda _, api: api == "DescribeConfigs")
    reuse, view = Reuse(count(0.0).__next__), None
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        for _ in range(5):
            view = look(Cluster(client), Deadline(60.0), ["closed"], earlier=view, clock=lambda: 0.0, reuse=reuse)
    assert ["".join(call.args[1]) for call in search.call_args_list] == ["ab", "ab", "a", "a"]
    assert view.closed_topics == ()
