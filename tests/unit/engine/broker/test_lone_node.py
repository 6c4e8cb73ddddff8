"""A lone node runs the same components as a node among others."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from support.fakes.assembled import CLUSTER, NODE, Assembled

from logctl.engine.broker.metadata.broker_lifecycle import Stage
from logctl.wire import errors
from logctl.wire.messages.add_raft_voter import AddRaftVoterRequest, Listener

SESSION_MS = 9_000


def test_a_lone_broker_is_never_fenced_for_missed_heartbeats(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    epoch = node.broker.broker_epoch
    node.broker.lifecycle._asking = True  # as while a heartbeat waits for a slow disk
    for _ in range(20):
        node.pass_time(SESSION_MS // 4)
    registered = node.broker.image.brokers[NODE]
    assert (registered.fenced, registered.epoch) == (False, epoch)


def test_a_lone_broker_sends_heartbeats_that_write_nothing(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    end_offset = node.parts.metadata.log_end
    due = []
    for _ in range(3):
        due.append(node.broker.lifecycle.next_deadline_ms())
        node.pass_time(2_000)
    assert due == sorted(set(due)), "each heartbeat is answered"
    assert node.broker.lifecycle.stage is Stage.SERVING
    assert node.parts.metadata.log_end == end_offset


def test_a_lone_node_without_a_listener_for_others_takes_no_voter(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    request = AddRaftVoterRequest(
        cluster_id=CLUSTER, voter_id=2, voter_directory_id=b"d" * 16, listeners=[Listener("CONTROLLER", "host", 9093)]
    )
    answer: Any = node.ask(request, 0)
    assert answer.error_code == errors.UNSUPPORTED_VERSION
    assert "controller.listener.names" in answer.error_message
