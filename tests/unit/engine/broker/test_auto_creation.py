"""Replicas of internal topics on a node that is alone."""

from __future__ import annotations

from pathlib import Path

from support.fakes.assembled import Assembled

from logctl.wire import errors
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest

ASKED = FindCoordinatorRequest(key_type=0, coordinator_keys=["billing"])


def test_the_default_is_lowered_to_the_size_of_the_cluster(tmp_path: Path) -> None:
    node = Assembled(tmp_path)
    assert node.ask(ASKED, 6).coordinators[0].error_code == errors.NONE
    offsets = node.broker.metadata.image.topics["__consumer_offsets"]
    assert {len(one.replicas) for one in offsets.partitions.values()} == {1}


def test_a_configured_factor_holds_and_the_log_says_once_what_is_missing(tmp_path: Path) -> None:
    node = Assembled(tmp_path, {"offsets.topic.replication.factor": "3"})
    for _ in range(2):
        [coordinator] = node.ask(ASKED, 6).coordinators
        assert coordinator.error_code == errors.COORDINATOR_NOT_AVAILABLE
        assert coordinator.error_message.endswith("Start more brokers, or lower offsets.topic.replication.factor")
    assert [sentence for _, sentence in node.diary if "cannot be created" in sentence] == [coordinator.error_message]
    assert "__consumer_offsets" not in node.broker.metadata.image.topics
