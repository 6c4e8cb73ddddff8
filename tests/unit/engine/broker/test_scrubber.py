"""The scrub of a single node: what is served before it has reached a log, its pace, and damage on the only copy."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from support.clients.transaction_requests import Identity
from support.fakes.tier_node import QueuedJobs
from support.fakes.topics import alter, produce
from support.fakes.transaction_node import TransactionNode

from logctl.engine.broker.replication.replica_checks import ReplicaChecks
from logctl.engine.controller.image import ResourceType
from logctl.engine.log import abort_replay
from logctl.wire import errors
from logctl.wire.messages.api_versions import ApiVersion, ApiVersionsResponse
from logctl.wire.messages.check_replica import CheckReplicaRequest
from logctl.wire.messages.compact_partitions import CompactPartitionsRequest, CompactPartitionsTopic
from logctl.wire.messages.describe_damage import DescribeDamageRequest

PRODUCER = Identity(7, 0)
DAY_MS = 86_400_000


class ScrubbedNode(TransactionNode):
    """A job of the scrubber runs only when the test says so."""

    def _open(self) -> None:
        super()._open()
        self.jobs = QueuedJobs()
        self.broker.scrubber.start(self.jobs)

    @property
    def replica(self) -> Any:
        return self.broker.replicas.get("orders", 0)

    def files(self, pattern: str) -> list[Path]:
        return sorted((self.log_dir / "orders-0").glob(pattern))

    def scrub(self, ms: int = 2000) -> None:
        for _ in range(ms // 20):
            self.pass_time(20)
            while self.jobs:
                self.jobs.run_next()

    def damage(self) -> list[tuple[int, int]]:
        return [(one.offset, one.end_offset) for one in self.ask(DescribeDamageRequest(), 0).partitions]


@pytest.fixture
def node(tmp_path: Path) -> ScrubbedNode:
    return ScrubbedNode(tmp_path, transaction_partition_verification_enable="false")


@pytest.fixture
def without_abort_index(node: ScrubbedNode) -> ScrubbedNode:
    for value, commit in ((b"aborted", False), (b"committed", True)):
        assert node.producer.produce(PRODUCER, 0, value) == "NONE"
        node.producer.write_marker(PRODUCER, 0, commit=commit)
    node.parts.close()
    node.files("*.txnindex")[0].unlink()
    node.crash()
    return node


def flip(path: Path, position: int) -> None:
    data = bytearray(path.read_bytes())
    data[position] ^= 1
    path.write_bytes(data)


def test_no_aborted_record_is_served_before_or_after_the_scrub(without_abort_index: ScrubbedNode) -> None:
    node = without_abort_index
    assert node.producer.committed(0) == [b"committed"]
    assert not node.replica.log.checks.is_checked
    node.scrub()
    assert node.producer.committed(0) == [b"committed"]
    [rebuilt] = node.files("*.txnindex")
    assert any(rebuilt.name in sentence for sentence in node.said("recovery"))


def test_a_fetch_waits_for_the_scrub_if_the_marker_is_far_away(
    without_abort_index: ScrubbedNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(abort_replay, "_MARKER_SEARCH_BYTES", -1)
    node = without_abort_index
    assert not node.producer.fetch(0, max_bytes=1).records
    node.scrub(100)
    assert [entry.first_offset for entry in node.producer.fetch(0, max_bytes=1).aborted_transactions] == [0]


def test_compaction_waits_for_the_scrub(without_abort_index: ScrubbedNode) -> None:
    node = without_abort_index
    alter(node, ResourceType.TOPIC, "orders", "cleanup.policy", "compact")
    node.pass_time(1)
    node.ask(CompactPartitionsRequest([CompactPartitionsTopic("orders", [0])]), 0)
    for _ in range(3):
        node.pass_time(200)
    assert not node.broker.cleaner.totals.rounds
    node.scrub()
    assert node.replica in node.broker.cleaner.last


def test_a_closed_log_is_opened_only_for_a_finding(node: ScrubbedNode) -> None:
    produce(node, b"value")
    node.restart()
    node.scrub()
    assert not node.replica.awake
    [index] = node.files("*.timeindex")
    content = index.read_bytes()
    flip(index, 6)
    node.pass_time(DAY_MS)
    node.scrub()
    node.restart()
    assert index.read_bytes() == content


def test_known_damage_is_never_served_and_takes_no_other_record_away(node: ScrubbedNode) -> None:
    for _ in range(3):
        produce(node, b"first", b"second")
    node.scrub()
    [segment] = node.files("*.log")
    content = segment.read_bytes()
    flip(segment, len(content) // 2)
    node.scrub()
    assert node.damage() == []
    for _ in range(2):
        node.pass_time(DAY_MS)
        node.scrub()
    assert node.damage() == [(2, 4)]
    assert sum(segment.name in sentence for sentence in node.said("recovery")) == 1
    third = len(content) // 3
    for reopen in (lambda: None, node.replica.rest, node.restart, node.scrub):
        reopen()
        before, damaged, behind = (node.producer.fetch(0, offset) for offset in (0, 2, 4))
        assert (bytes(before.records), bytes(behind.records)) == (content[:third], content[-third:])
        assert damaged.error_code == errors.CORRUPT_MESSAGE
    assert node.damage() == [(2, 4)]
    flip(segment, len(content) // 2)
    node.restart()
    assert bytes(node.producer.fetch(0).records) == content
    flip(segment, len(content) // 2)
    node.restart()
    node.scrub()
    node.replica.log.delete_before(4)
    assert node.damage() == []


@pytest.mark.parametrize("is_damaged", [False, True])
def test_a_replica_counts_as_sound_only_after_a_new_scrub(node: ScrubbedNode, is_damaged: bool) -> None:
    produce(node, b"value")
    node.scrub()
    if is_damaged:
        flip(node.files("*.log")[0], -1)
    first = node.ask(CheckReplicaRequest(node.replica.topic_id, 0), 0)
    assert not first.is_sound
    node.scrub(200)
    assert node.ask(CheckReplicaRequest(node.replica.topic_id, 0, first.since_ms), 0).is_sound != is_damaged
    assert not node.ask(CheckReplicaRequest(node.replica.topic_id, 0), 0).is_sound


@pytest.mark.parametrize(("offered", "is_given_up"), [(None, False), ([18, 20007], False), ([18], True)])
def test_only_a_broker_without_the_api_counts_as_sound_unasked(
    node: ScrubbedNode, monkeypatch: pytest.MonkeyPatch, offered: list[int] | None, is_given_up: bool
) -> None:
    """No CheckReplica request gets a response. `offered` is None for a broker that cannot be reached."""
    versions = offered and ApiVersionsResponse(api_keys=[ApiVersion(key, 0, 0) for key in offered])

    def send(node_id: int, lane: str, request: Any, done: Any, timeout_ms: int) -> None:
        done(None if isinstance(request, CheckReplicaRequest) else versions)

    produce(node, b"value")
    flip(node.files("*.log")[0], -1)
    node.scrub()
    monkeypatch.setattr(node.broker, "send_to_node", send)
    node.replica.isr, node.replica.size = (node.broker.node_id, 9), 2
    ReplicaChecks(node.broker).tick(node.broker.clock())
    assert node.broker.replicas.damages.is_reported(node.replica) == is_given_up


def test_a_pass_keeps_its_rate(tmp_path: Path) -> None:
    node = ScrubbedNode(tmp_path, log_scrub_io_max_bytes_per_second=str(1 << 20))
    for _ in range(8):
        produce(node, bytes(500_000))
    [segment] = node.files("*.log")
    flip(segment, -1)
    node.scrub(3000)
    assert node.damage() == []
    node.scrub(5000)
    assert node.damage() == [(7, 8)]


def test_a_missing_checkpoint_is_logged_and_written_again(node: ScrubbedNode) -> None:
    produce(node, b"value")
    node.parts.close()
    path = node.log_dir / "replication-offset-checkpoint"
    path.unlink()
    node.crash()
    node.parts.close()
    assert path.exists()
    assert any(path.name in sentence for sentence in node.said("recovery"))
