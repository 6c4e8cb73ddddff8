"""DescribeShareWindows on a whole node."""

from __future__ import annotations

import pytest
from support.fakes.share_leader_node import GROUP, ShareLeaderNode, ShareMember

from logctl.engine.broker.shares.leader.spans import ACCEPT, ACQUIRED, RELEASE
from logctl.engine.broker.shares.state.shard import StoredShareState
from logctl.wire.messages.describe_share_windows import DescribeShareWindowsRequest


@pytest.fixture
def node():
    node = ShareLeaderNode()
    node.share()
    node.produce(10)
    return node


def windows(node):
    groups = node.send(DescribeShareWindowsRequest([GROUP, "other"]), 0).answer.groups
    return [window for group in groups for window in group.partitions]


def test_the_request_loads_nothing(node):
    assert (windows(node), node.broker.share_leader) == ([], None)


def test_the_window_has_its_figures_and_its_front_record(node):
    ann = ShareMember(node, "ann")
    ann.fetch()
    ann.start_acknowledge((0, 2, RELEASE), (3, 7, ACCEPT))
    ShareMember(node, "bob").fetch(max_records=1, share_acquire_mode=1)
    [window] = windows(node)
    assert (window.start_offset, window.end_offset, window.record_limit) == (0, 10, 2000)
    assert (window.acquired, window.available, window.finished, window.redelivered) == (3, 2, 5, 1)
    assert (window.deliveries, window.redeliveries) == (11, 1)
    assert (window.front_state, window.front_delivery_count, window.front_member_id) == (ACQUIRED, 2, "bob")


def test_a_window_without_a_session_is_left_out_because_the_group_may_have_been_reset(node):
    ann = ShareMember(node, "ann")
    ann.fetch()
    ann.start_acknowledge(epoch=-1)
    assert (windows(node), node.snapshot().end_offset) == ([], 10)


def test_a_topic_that_may_not_be_described_is_left_out(node, monkeypatch):
    ShareMember(node, "ann").fetch()
    monkeypatch.setattr(type(node.broker), "shows", lambda *arguments: False)
    assert windows(node) == []


def fronts(node):
    groups = node.send(DescribeShareWindowsRequest([GROUP]), 0).answer.groups
    return [(front.start_offset, front.front_offset, front.is_exact) for group in groups for front in group.fronts]


def test_the_stored_state_gives_the_first_unfinished_record_without_a_session(node, monkeypatch):
    assert fronts(node) == []
    ann = ShareMember(node, "ann")
    ann.fetch()
    ann.start_acknowledge((0, 3, ACCEPT), (4, 4, RELEASE), (5, 7, ACCEPT), epoch=-1)
    assert (windows(node), fronts(node)) == ([], [(0, 4, True)])
    monkeypatch.setattr(type(node.broker), "shows", lambda *arguments: False)
    assert fronts(node) == []


def test_finished_records_that_the_state_only_counts_leave_the_front_inexact():
    state = StoredShareState(0, start_offset=2, delivery_complete_count=5, ranges=[(2, 3, 2, 1), (7, 7, 2, 1)])
    assert state.front() == (4, False)
