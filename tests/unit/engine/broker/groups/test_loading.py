"""Unusual contents of `__consumer_offsets` that a coordinator must load."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.fakes.group_node import GroupNode
from support.generators.logs import expired_marker
from unit.engine.broker.groups.test_handlers import commit, commit_request, committed

from logctl.engine.log.log import REPLICATION


@pytest.fixture
def node(tmp_path: Path) -> GroupNode:
    return GroupNode(tmp_path, offsets_topic_num_partitions="1")


def test_the_header_of_an_expired_marker(node: GroupNode) -> None:
    commit(node, {0: 7})
    log = node.broker.replicas.get("__consumer_offsets", 0).log
    log.appender.stage(memoryview(expired_marker(1000, log.end_offset)), 0, node.now_ms, REPLICATION)
    node.restart()
    node.load()
    assert committed(node) == {0: 7}


def test_a_commit_with_the_longest_retention(node: GroupNode) -> None:
    request = commit_request({0: 7})
    request.retention_time_ms = 2**63 - 1
    node.say(request, 4)
    node.restart()
    node.load()
    assert committed(node) == {0: 7}
