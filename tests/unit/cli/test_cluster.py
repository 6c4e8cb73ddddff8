"""logctl cluster and node where something is wrong: a silent broker, no controller, a cluster that changes."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator
from typing import Any

import pytest
from support.fakes.scripted import SILENCE, ScriptedCluster
from support.fixtures.cli import CommandResult, run_in_process

from logctl.admin.health.causes.listing import HEALTH, folded, health_item
from logctl.admin.health.causes.model import cause as new_cause
from logctl.admin.health.findings import FindingSeverity, HealthFinding
from logctl.admin.health.monitor import HealthReport
from logctl.admin.nodes.cluster_view import ClusterView, was_cut_short
from logctl.cli.shell.output import Format, Layout, laid_out
from logctl.client.deadline import Deadline
from logctl.common.errors import Unreachable
from logctl.wire import errors
from logctl.wire.messages.describe_log_dirs import DescribeLogDirsResponse
from logctl.wire.messages.describe_quorum import (
    DescribeQuorumResponse,
    DescribeQuorumResponsePartitionData,
    DescribeQuorumResponseTopicData,
)
from logctl.wire.messages.list_groups import ListGroupsResponse

STALLED = new_cause("group-stalled", "warning", "group fraud", "Group fraud is stalled", "")


@pytest.fixture
def scripted() -> Iterator[ScriptedCluster]:
    with ScriptedCluster(1, 2, topics={"orders": [1, 2]}) as cluster:
        yield cluster


def logctl(scripted: ScriptedCluster, *arguments: str) -> CommandResult:
    return run_in_process(*arguments, bootstrap=scripted.bootstrap)


def document(done: CommandResult) -> Any:
    return json.loads(done.out)


def quorum(code: int) -> Any:
    partition = DescribeQuorumResponsePartitionData(error_code=code, leader_id=1, leader_epoch=2)
    topics = [DescribeQuorumResponseTopicData(topic_name="__cluster_metadata", partitions=[partition])]
    return lambda request, version: DescribeQuorumResponse(topics=topics)


def test_a_partition_without_a_leader_makes_a_cluster_critical(scripted: ScriptedCluster) -> None:
    scripted.topics["orders"] = [1, -1]
    done = logctl(scripted, "cluster", "health")
    assert done.code == 1
    assert done.out.startswith("cluster scripted is critical: 2 brokers, 1 topic, ")
    assert "1 of 2 partitions without a leader: 1" in done.out


def test_waiting_ends_when_the_fault_has_gone(scripted: ScriptedCluster) -> None:
    whole = scripted._metadata
    scripted.topics["orders"] = [1, -1]

    def mend(request: Any, version: int) -> Any:
        answer = whole(request, version)
        scripted.topics["orders"] = [1, 2]
        return answer

    for broker in scripted.brokers.values():
        broker.answer("Metadata", mend)
    done = logctl(scripted, "cluster", "health", "offline-partitions", "--wait")
    assert (done.code, done.err) == (0, "")
    assert sum(broker.count("Metadata") for broker in scripted.brokers.values()) > 1


def test_waiting_ends_with_a_code_of_its_own_when_the_fault_stays(scripted: ScriptedCluster) -> None:
    scripted.topics["orders"] = [1, -1]
    done = logctl(scripted, "cluster", "health", "--wait", "--timeout", "2s")
    assert done.code == 6
    assert "without a leader" in done.out, "what is still wrong is shown"


def test_a_cluster_without_a_controller_is_reported_by_both_commands(scripted: ScriptedCluster) -> None:
    scripted.answer("DescribeQuorum", quorum(errors.LEADER_NOT_AVAILABLE))
    health = logctl(scripted, "cluster", "health", "controller", "--timeout", "1s")
    assert health.code == 1
    assert "no controller answers" in health.out
    reported = logctl(scripted, "cluster", "quorum", "--timeout", "2s")
    assert reported.code == 1
    assert "check that a majority of the controllers is running" in reported.err


def test_without_the_api_the_quorum_is_one_sentence(scripted: ScriptedCluster) -> None:
    done = logctl(scripted, "cluster", "quorum")
    assert (done.code, done.out) == (1, "")
    assert done.err.startswith(
        "error: this cluster does not offer DescribeQuorum (API key 55), which was added in Apache Kafka 2.8\n"
    )


def test_an_unresponsive_broker_does_not_hide_the_others(scripted: ScriptedCluster) -> None:
    scripted.brokers[2].answer("ApiVersions", lambda request, version: SILENCE)
    listed = logctl(scripted, "node", "list", "--timeout", "1s", "-o", "json")
    assert listed.code == 4
    assert [node["id"] for node in document(listed)["nodes"]] == [1, 2]
    assert [one["name"] for one in document(listed)["errors"]] == ["broker 2"]
    assert document(listed)["complete"] is False
    versions = logctl(scripted, "cluster", "api-versions", "--timeout", "1s", "-o", "json")
    assert versions.code == 4
    assert {one["broker"] for api in document(versions)["apis"] for one in api["brokers"]} == {1}
    info = logctl(scripted, "cluster", "info", "--timeout", "2s", "-o", "json")
    assert (info.code, document(info)["clusters"][0]["partitions"]) == (4, 2)


def test_brokers_that_differ_are_shown(scripted: ScriptedCluster) -> None:
    scripted.brokers[2].versions["Metadata"] = (0, 9)
    done = logctl(scripted, "cluster", "api-versions", "--differences", "--no-headers")
    assert done.code == 0
    [row] = done.out.splitlines()
    assert row.split() == ["Metadata", "3", "0-9", "9", "1:", "0-13,", "2:", "0-9"]
    scripted.brokers[2].versions["DeleteTopics"] = (1, 6)
    found = document(logctl(scripted, "cluster", "capabilities", "-o", "json"))["capabilities"]
    [deletes] = [one for one in found if one["name"] == "DeleteTopics"]
    assert (deletes["offered"], deletes["lacked_by"]) == ("partly", [1])
    assert deletes["sentence"] == "the cluster offers the DeleteTopics API to delete topics, but not on broker 1"


@pytest.mark.parametrize(("began_s_ago", "is_cut_short"), [(0, True), (3600, False)])
def test_a_round_that_began_long_before_the_deadline_counts(began_s_ago, is_cut_short) -> None:
    deadline, earlier = Deadline(0), ClusterView("cluster", 1, {}, {})
    view = earlier._replace(unseen={"quorum": Unreachable("no answer")}, taken_s=time.monotonic() - began_s_ago)
    assert was_cut_short(view, earlier, deadline) == is_cut_short


@pytest.mark.parametrize("first_answer", [errors.NONE, errors.UNKNOWN_SERVER_ERROR])
def test_waiting_reports_the_last_checks_that_had_time_to_finish(scripted: ScriptedCluster, first_answer) -> None:
    scripted.topics["orders"] = [1, -1]
    answers = iter([quorum(first_answer)(None, 0)])
    scripted.answer("DescribeQuorum", lambda request, version: next(answers, SILENCE))
    done = logctl(scripted, "cluster", "health", "--wait", "--timeout", "2s")
    assert done.code == 6
    assert "without a leader" in done.out
    assert "no controller answers" not in done.out


def test_groups_are_read_after_a_wait_that_timed_out(scripted: ScriptedCluster) -> None:
    scripted.topics["orders"] = [1, -1]
    scripted.answer("ListGroups", lambda request, version: ListGroupsResponse())
    done = logctl(scripted, "cluster", "health", "--wait", "--timeout", "1s")
    assert done.code == 6
    assert "Not all consumer groups" not in done.out


def test_a_muted_cause_is_counted_and_keeps_the_exit_code(scripted: ScriptedCluster) -> None:
    scripted.topics["orders"] = [1, -1]
    assert "'other cluster replication'" in logctl(scripted, "cluster", "mute", "replication").err
    assert logctl(scripted, "cluster", "mute", "other cluster replication", "--reason", "known").code == 0
    health = logctl(scripted, "cluster", "health")
    assert (health.code, "1 muted cause" in health.out, "critical: 1 partition" in health.out) == (1, True, False)
    [mute] = document(logctl(scripted, "cluster", "mutes", "-o", "json"))["mutes"]
    assert (mute["severity"], mute["reason"]) == ("critical", "known")
    assert [logctl(scripted, "cluster", "unmute", mute["name"]).code for _ in range(2)] == [0, 1]


@pytest.mark.parametrize(("api", "check"), [("DescribeQuorum", "controller"), ("DescribeLogDirs", "full-log-dirs")])
def test_a_node_that_had_too_little_time_is_not_blamed(scripted: ScriptedCluster, monkeypatch, api, check) -> None:
    monkeypatch.setattr("logctl.admin.nodes.cluster_view._PATIENCE_S", 0.1)
    monkeypatch.setattr("logctl.admin.nodes.cluster_view._PROBE_S", 60.0)
    scripted.answer(api, lambda request, version: SILENCE)
    done = logctl(scripted, "cluster", "health", check, "-o", "json")
    assert (done.code, document(done)["complete"]) == (1, False)
    assert [cause["title"] for cause in document(done)["clusters"][0]["causes"]] == ["1 health check could not run"]


def test_a_healthy_cluster_takes_a_few_lines_on_a_terminal() -> None:
    findings = [HealthFinding(f"check-{n % 5}", FindingSeverity.INFO, f"broker {n}", "a remark") for n in range(30)]
    item = health_item(HealthReport(ClusterView("id", 1, {}), findings), [])
    assert folded(HEALTH.view([item]), findings).nested.brief(item).splitlines()[3:] == [
        "note: broker 2: a remark (and 5 similar)",
        "add -o wide for details and 2 more notes",
    ]


@pytest.mark.parametrize("form", [Format.TABLE, Format.WIDE])
def test_a_terminal_shows_one_state(monkeypatch, form) -> None:
    item = health_item(HealthReport(ClusterView("id", 1, {}), []), [], [STALLED])
    monkeypatch.setattr("sys.stdout.isatty", lambda: True)
    text = laid_out(folded(HEALTH.view([item]), []), Layout(form, True))
    assert text.startswith("cluster id needs attention: 0 brokers, 0 topics, 0 checks; 1 problem\n")


@pytest.mark.parametrize(("fields", "code"), [({}, 1), ({"muted_until_ms": 1}, 0), ({"severity": "info"}, 0)])
def test_a_problem_sets_the_exit_code_only_on_request(scripted: ScriptedCluster, monkeypatch, fields, code) -> None:
    monkeypatch.setattr("logctl.admin.health.causes.monitor.causes_of", lambda evidence: [STALLED | fields])
    health = "cluster", "health", "offline-partitions"
    assert logctl(scripted, *health).code == 0
    assert logctl(scripted, *health, "--fail-on", "warning").code == code
    assert logctl(scripted, *health, "--fail-on", "warning", "--wait").code == code


@pytest.mark.parametrize(("leader", "code"), [(2, 4), (-1, 1)], ids=["healthy", "critical"])
def test_groups_that_cannot_be_read_make_health_incomplete(scripted: ScriptedCluster, leader, code) -> None:
    scripted.topics["orders"] = [1, leader]
    scripted.answer("ListGroups", lambda request, version: ListGroupsResponse(error_code=errors.UNKNOWN_SERVER_ERROR))
    done = logctl(scripted, "cluster", "health", "-o", "json")
    assert (done.code, document(done)["complete"]) == (code, False)
    assert "Not all consumer groups were checked" in done.out


@pytest.mark.parametrize(
    ("api", "response", "ending"),
    [("DescribeLogDirs", DescribeLogDirsResponse, " not permitted)"), ("ListGroups", ListGroupsResponse, " checks")],
)
def test_a_missing_right_does_not_pass_fail_on(scripted: ScriptedCluster, api, response, ending) -> None:
    scripted.answer("ListGroups", lambda request, version: ListGroupsResponse())
    scripted.answer(api, lambda request, version: response(error_code=errors.CLUSTER_AUTHORIZATION_FAILED))
    for flags, code, state in ((("--fail-on", "warning"), 4, "partly unchecked"), ((), 0, "healthy")):
        done = logctl(scripted, "cluster", "health", *flags)
        headline = done.out.splitlines()[0]
        assert (done.code, f" is {state}: " in headline, headline.endswith(ending)) == (code, True, True), done.out


def test_an_allowed_delay_is_set_listed_and_removed(scripted: ScriptedCluster) -> None:
    scripted.answer("ListGroups", lambda request, version: ListGroupsResponse())
    assert [logctl(scripted, "group", "delay", "set", *words).code for words in (("a*", "1h"), ("a", "0s"))] == [2, 2]
    assert "no group is named 'archive' yet" in logctl(scripted, "group", "delay", "set", "archive", "20m").err
    listed = document(logctl(scripted, "group", "delay", "list", "arch*", "-o", "json"))
    assert listed["delays"] == [{"name": "archive", "delay_ms": 1_200_000, "reason": "", "scope": "local", "by": None}]
    assert [logctl(scripted, "group", "delay", "unset", "archive").code for _ in range(2)] == [0, 1]
