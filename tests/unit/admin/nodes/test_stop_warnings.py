"""The warnings before local nodes stop."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest
from support.fakes.fixed_results import fix_results, offline_session

from logctl.admin.changes import snapshot
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.contexts import session
from logctl.admin.nodes import stop_warnings as warnings
from logctl.admin.nodes.voters import QUORUM
from logctl.admin.topics import min_isr
from logctl.cli.local.terminal import confirm_outage
from logctl.cli.shell import confirm
from logctl.common.errors import Declined
from logctl.common.node_description import LocalNode
from logctl.local.apache import layout as apache_layout
from logctl.local.local_cluster import ClusterLayout, LayoutMember, save_layout


@pytest.mark.parametrize(
    ("running", "stopping", "is_lost"),
    [
        ([1, 3], [3], True),
        ([1, 2, 3], [2, 3], True),
        ([1, 3, 4], [3], True),
        ([1, 2, 3], [3], False),
        ([1, 3], [2], False),
        ([1, 3], [1, 3], False),
        ([1, 3, 4], [4], False),
    ],
)
def test_the_layout_tells_the_loss_of_the_quorum(tmp_path, monkeypatch, running, stopping, is_lost):
    members = tuple(LayoutMember(node, node, node, votes=node < 4) for node in (1, 2, 3, 4))
    save_layout(tmp_path, ClusterLayout("id", members))
    nodes = [LocalNode(node, "id", str(tmp_path), "running") for node in running]
    monkeypatch.setattr(warnings.local_nodes, "running_in", lambda folder: nodes)
    found = warnings.stop_warnings(tmp_path, stopping)
    assert ["loses the metadata quorum" in text for text in found] == [True] * is_lost


def test_partitions_that_go_offline_or_refuse_writes_are_counted():
    placed = {"alone": ((3,), (3,)), "short": ((1, 2, 3), (1, 3)), "whole": ((1, 2, 3), (1, 2, 3)), "far": ((1,), (1,))}
    topics = {
        name: Topic(name, b"", False, (Partition(0, isr[0], 0, on, isr, ()),)) for name, (on, isr) in placed.items()
    }
    assert warnings.partition_warnings(topics, dict.fromkeys(topics, 2), {3}) == [
        "after this stop, 1 partition will be offline; topics: alone",
        "after this stop, 1 partition will refuse writes with acks=all; topics: short",
    ]


@pytest.mark.parametrize(
    ("answer", "yes", "blocking", "stops"),
    [
        (None, False, False, False),
        (None, True, False, False),
        (None, False, True, True),
        (False, False, False, False),
        (True, False, False, True),
        (True, True, False, False),
    ],
)
def test_an_outage_needs_blocking_or_an_answer(monkeypatch, answer, yes, blocking, stops):
    monkeypatch.setattr(confirm, "can_ask", lambda: answer is not None)
    monkeypatch.setattr(confirm, "agreed", lambda question: answer)
    with nullcontext() if stops else pytest.raises(Declined):
        confirm_outage(["an outage"], yes=yes, blocking=blocking)


def test_a_running_node_that_lacks_its_vote_does_not_keep_the_quorum(tmp_path, monkeypatch):
    save_layout(tmp_path, ClusterLayout("id", tuple(LayoutMember(node, node, node) for node in (1, 2, 3))))
    nodes = [LocalNode(node, "id", str(tmp_path), "running") for node in (1, 2, 3)]
    monkeypatch.setattr(warnings.local_nodes, "running_in", lambda folder: nodes)
    monkeypatch.setattr(warnings, "_ask", lambda folder, running: warnings._Answers({1: True, 2: True}))
    assert "needs 2 of 2 voters" in warnings.stop_warnings(tmp_path, [2])[0]


@pytest.fixture
def three_nodes(tmp_path, monkeypatch):
    save_layout(tmp_path, ClusterLayout("id", tuple(LayoutMember(node, node, node) for node in (1, 2, 3))))
    nodes = [LocalNode(node, "id", str(tmp_path), "running") for node in (1, 2, 3)]
    fix_results(monkeypatch, warnings.local_nodes, running_in=nodes, is_suspended=False)
    return nodes


@pytest.mark.parametrize(("alive", "count"), [("yyy", 0), ("yny", 1), ("nny", 0), ("", 0)])
def test_a_voter_that_lags_does_not_keep_the_quorum(tmp_path, monkeypatch, three_nodes, alive, count):
    """`alive`: the cluster's answer for each voter. A quorum that is lost already needs no warning."""
    three_nodes[0].addresses.append("nowhere:1")
    voters = {str(node): {"alive": letter == "y"} for node, letter in enumerate(alive, 1)}
    seen = SimpleNamespace(states={QUORUM: {"voters": voters}} if alive else {})
    fix_results(monkeypatch, session, open_session=nullcontext(offline_session()))
    fix_results(monkeypatch, snapshot, topics_of=({}, {}), observe=seen)
    fix_results(monkeypatch, min_isr, min_isr_for_checks={})
    assert len(warnings.stop_warnings(tmp_path, [3])) == count


@pytest.mark.usefixtures("three_nodes")
def test_a_suspended_voter_does_not_keep_the_quorum(tmp_path, monkeypatch):
    monkeypatch.setattr(warnings.local_nodes, "is_suspended", lambda node: node.node_id == 1)
    assert len(warnings.stop_warnings(tmp_path, [3])) == 1


@pytest.mark.usefixtures("three_nodes")
@pytest.mark.parametrize(("stopping", "count"), [([1], 1), ([2, 3], 0)])
def test_only_the_controllers_of_apache_kafka_count_as_voters(tmp_path, monkeypatch, stopping, count):
    members = [SimpleNamespace(node_id=node, votes=node == 1) for node in (1, 2, 3)]
    fix_results(monkeypatch, warnings, engine_of="apache")
    fix_results(monkeypatch, apache_layout, load=SimpleNamespace(members=members))
    assert len(warnings.stop_warnings(tmp_path, stopping)) == count


def test_a_partition_that_is_offline_already_is_not_counted():
    topic = Topic("t", b"", False, (Partition(0, None, 0, (1,), (), ()),))
    assert warnings.partition_warnings({"t": topic}, {}, {3}) == []
