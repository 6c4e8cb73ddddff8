"""The count and the log of records that reach the delivery limit."""

from __future__ import annotations

import pytest
from support.fakes.share_leader_node import GROUP, LOCK_MS, ShareLeaderNode, ShareMember

from logctl.engine.broker.shares.leader.given_up import KEPT_MS, GivenUpLedger
from logctl.engine.broker.shares.leader.spans import ACCEPT, GAP, REJECT, RELEASE
from logctl.engine.broker.shares.state.model import SharePartitionKey
from logctl.wire import errors
from logctl.wire.messages.describe_share_windows import DescribeShareWindowsRequest


@pytest.fixture
def node():
    node = ShareLeaderNode()
    node.share()
    node.set_group(share_delivery_count_limit="2")
    node.produce(10)
    return node


@pytest.fixture
def ann(node):
    """Holds ten records in their last delivery."""
    member = ShareMember(node, "ann")
    member.fetch()
    member.acknowledge((0, 9, RELEASE))
    assert (member.fetch(), counts(node)) == ([(0, 9, 2)], [])
    return member


def counts(node):
    given_up = node.send(DescribeShareWindowsRequest([GROUP]), 1).answer.given_up
    return [(entry.record_count, entry.latest_offset) for entry in given_up]


@pytest.mark.parametrize("fail", [ShareMember.disconnect, lambda member: member.node.run(LOCK_MS)])
def test_only_failed_last_deliveries_count_and_the_count_outlasts_the_window(node, ann, fail):
    ann.acknowledge((0, 1, ACCEPT), (2, 2, REJECT), (3, 3, GAP), (4, 5, RELEASE))
    assert counts(node) == [(2, 5)]
    fail(ann)
    node.run(1000)
    assert [line.rpartition(" ")[2] for line in node.said("shares")] == ["4-5", "6-9"]
    leader = node.broker.share_leader
    leader.drop(leader.partitions[node.key()])
    assert ShareMember(node, "bob").fetch() == []
    assert (counts(node), leader.given_up.total) == ([(6, 9)], 6)


def test_a_release_that_is_rolled_back_does_not_count(node, ann):
    node.hold_writes()
    ann.start_acknowledge((0, 9, RELEASE))
    node.end_write(errors.COORDINATOR_NOT_AVAILABLE)
    assert counts(node) == []


@pytest.mark.parametrize("permission", ["may", "shows"])
def test_the_count_needs_the_rights_to_describe_group_and_topic(node, ann, monkeypatch, permission):
    ann.disconnect()
    monkeypatch.setattr(type(node.broker), permission, lambda *arguments: False)
    assert counts(node) == []


def test_offsets_of_one_second_share_a_line_and_old_counts_expire():
    lines = []
    ledger = GivenUpLedger(lines.append)
    for offset in (1, 4, 3, 8):
        ledger.add(SharePartitionKey(GROUP, bytes(16), 0), "t", [(offset, offset)], 0)
    ledger.tick(ledger.next_deadline_ms())
    assert lines[1:] == ["Share group 'jobs' gave up 3 record(s) of t-0 at the delivery limit: offset(s) 3-4, 8"]
    ledger.tick(KEPT_MS)
    assert (ledger.counts, ledger.total, ledger.next_deadline_ms()) == ({}, 4, None)
