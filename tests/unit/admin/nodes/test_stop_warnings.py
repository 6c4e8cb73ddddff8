"""The warnings before local nodes stop."""

import pytest

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.nodes import stop_warnings as warnings
from logctl.cli.local.terminal import confirm_outage
from logctl.cli.shell import confirm
from logctl.common.errors import Declined
from logctl.common.node_description import LocalNode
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


def test_only_a_terminal_is_asked(monkeypatch):
    monkeypatch.setattr(confirm, "agreed", lambda question: False)
    confirm_outage(["an outage"], yes=False)
    monkeypatch.setattr(confirm, "can_ask", lambda: True)
    confirm_outage(["an outage"], yes=True)
    with pytest.raises(Declined, match="no node was stopped"):
        confirm_outage(["an outage"], yes=False)


def test_a_running_node_that_lacks_its_vote_does_not_keep_the_quorum(tmp_path, monkeypatch):
    save_layout(tmp_path, ClusterLayout("id", tuple(LayoutMember(node, node, node) for node in (1, 2, 3))))
    nodes = [LocalNode(node, "id", str(tmp_path), "running") for node in (1, 2, 3)]
    monkeypatch.setattr(warnings.local_nodes, "running_in", lambda folder: nodes)
    monkeypatch.setattr(warnings, "_ask", lambda folder, running: warnings._Answers({1: True, 2: True}))
    assert "needs 2 of 2 voters" in warnings.stop_warnings(tmp_path, [2])[0]
