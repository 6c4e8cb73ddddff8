"""Tombstones and markers of a compacted topic reach a replica that was away, step by step on three simulated nodes."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.compaction import committed, markers, table
from support.fakes.planted_in_storage import (
    continues_a_first_copy_from_another_leader,
    expires_tombstones_that_a_replica_lacks,
)
from support.fakes.scripted_cluster import TOPIC, Script, ScriptedCluster, reassign, start_with_topic
from support.generators.logs import marker

from logctl.engine.simulation.cluster_invariants import batches_of
from logctl.wire.records import NewRecord, build_batch, iter_records

SETTINGS = {"min.insync.replicas": "1", "replica.fetch.max.bytes": "1"}
COMPACTED = {"cleanup_policy": "compact", "delete_retention_ms": "0", "min_cleanable_dirty_ratio": "1.0"}
CLOCK_SKEW_S = 11.0
"""A delete horizon is a time on the clock of the replica that has set it."""


class CompactedCluster(ScriptedCluster):
    def __init__(self) -> None:
        super().__init__(SETTINGS)
        self.ledger.check_log = lambda *arguments, **options: None  # these records are not in the ledger

    def append(self, batch: Any) -> Script:
        leader = self.replica(self.partition.leader)
        node = self.machines[self.partition.leader].node
        leader.append_own(memoryview(bytearray(batch)), node.broker.clock())
        node.server.tick_soon()
        end = leader.log.end_offset
        yield lambda: all(self.replica(one).high_watermark == end for one in self.partition.isr)

    def put(self, key: bytes, value: bytes | None, **options: Any) -> Script:
        yield from self.append(build_batch([NewRecord(key, value, (), self.now_ms())], **options))

    def write_obsolete_records(self) -> Script:
        yield from self.put(b"deleted", b"value")
        yield from self.put(b"aborted", b"value", producer_id=7, producer_epoch=0, transactional=True)

    def end_obsolete_records(self) -> Script:
        yield from self.put(b"deleted", None)
        yield from self.append(marker(7, commit=False, timestamp=self.now_ms()))
        yield from self.put(b"committed", b"value", producer_id=7, producer_epoch=0, transactional=True)
        yield from self.append(marker(7, commit=True, timestamp=self.now_ms()))

    def compact(self, *node_ids: int) -> Script:
        """Enough rounds to remove what may be removed."""
        for _ in range(3):
            yield from self.put(b"other", b"value")
            for node_id in node_ids:
                broker, replica = self.machines[node_id].node.broker, self.replica(node_id)
                broker.cleaner.trigger(replica, broker.clock())
                self.machines[node_id].node.server.on_peer_response()
                yield lambda broker=broker, replica=replica: not broker.cleaner.is_triggered(replica)

    def stop(self, node_id: int) -> Script:
        self.keep_down(node_id)
        self.machines[node_id].end("stop")
        yield lambda: self.machines[node_id].node is None and node_id not in self.partition.isr
        yield lambda: self.leads(self.partition.leader)

    def keys(self, node_id: int) -> set[bytes]:
        """Of the table that a read_committed consumer would get from this replica."""
        return set(map(bytes, table(committed(self.replica(node_id).log))))

    def has_tombstone_or_abort_marker(self, node_id: int) -> bool:
        log = self.replica(node_id).log
        return (7, 0) in markers(log) or any(record.value is None for record in committed(log))


@pytest.mark.slow
@pytest.mark.parametrize("changes_leader", [False, True])
def test_a_replica_that_was_away_gets_the_tombstone_and_the_abort_marker(changes_leader: bool) -> None:
    cluster = CompactedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3], **COMPACTED)
        yield from cluster.write_obsolete_records()
        yield from cluster.stop(3)
        yield from cluster.end_obsolete_records()
        yield from cluster.compact(1, 2)
        if changes_leader:
            cluster.stop_fetches(3, 1)
            cluster.machines[1].end("stop")
        cluster.allow_start(3)
        yield lambda: cluster.leads(2 if changes_leader else 1) and len(cluster.partition.isr) == 3
        assert cluster.keys(3) == {b"committed", b"other"}
        cluster.faults.mend()
        yield CLOCK_SKEW_S
        yield from cluster.compact(1, 2, 3)
        assert not any(map(cluster.has_tombstone_or_abort_marker, (1, 2, 3)))

    cluster.run_script(script())


def test_a_first_copy_begins_again_under_a_leader_that_has_compacted_more() -> None:
    cluster = CompactedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2, 3], **COMPACTED)
        yield from cluster.write_obsolete_records()
        yield from cluster.end_obsolete_records()
        yield from cluster.compact(2)
        assert not cluster.has_tombstone_or_abort_marker(2)
        yield from cluster.stop(3)
        cluster.machines[3].lose([f"{TOPIC}-0"])
        cluster.faults.cables[3, 1].slowest_s = 0.1
        cluster.allow_start(3)
        yield lambda: (replica := cluster.replica(3)) is not None and replica.awake and replica.log.flushed_end
        cluster.stop_fetches(3, 1)
        cluster.machines[3].end("kill")
        yield lambda: cluster.machines[3].serves
        assert 0 < cluster.replica(3).log.end_offset <= 2
        cluster.machines[1].end("stop")
        yield lambda: cluster.leads(2) and 3 in cluster.partition.isr
        assert cluster.keys(3) == {b"committed", b"other"}
        yield lambda: cluster.replica(3).log.first_copy is None

    cluster.run_script(script())


def test_a_replica_that_was_removed_and_added_while_its_broker_was_down_is_copied_again() -> None:
    cluster = CompactedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 3], **COMPACTED)
        yield from cluster.write_obsolete_records()
        yield from cluster.stop(3)
        yield from reassign(cluster, [1])
        yield from cluster.end_obsolete_records()
        yield from cluster.compact(1)
        assert not cluster.has_tombstone_or_abort_marker(1)
        yield from reassign(cluster, [1, 3])
        cluster.allow_start(3)
        yield lambda: 3 in cluster.partition.isr
        assert cluster.keys(3) == {b"committed", b"other"}

    cluster.run_script(script())


def test_an_added_replica_continues_its_copy_after_a_restart() -> None:
    cluster = CompactedCluster()

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2], **COMPACTED)
        yield from cluster.write_obsolete_records()
        yield from cluster.end_obsolete_records()
        yield from reassign(cluster, [1])  # so that no record is of the current leader epoch
        cluster.faults.cables[3, 1].slowest_s = 0.1
        yield from reassign(cluster, [1, 3])
        yield lambda: (replica := cluster.replica(3)) is not None and replica.awake and replica.log.flushed_end
        assert cluster.replica(3).log.end_offset < cluster.replica(1).high_watermark
        cluster.machines[3].end("kill")
        yield lambda: 3 in cluster.partition.isr
        assert not any("log was emptied" in line for line in cluster.trace.lines)

    cluster.run_script(script())


@pytest.mark.parametrize("commits", [True, False])
def test_a_restarted_leader_does_not_compact_by_a_marker_that_is_not_replicated(commits: bool) -> None:
    cluster = CompactedCluster()

    def trigger() -> None:
        node = cluster.machines[1].node
        node.broker.cleaner.trigger(cluster.replica(1), node.broker.clock())
        node.server.on_peer_response()

    def values() -> list[bytes]:
        batches = (data for _, data in batches_of(cluster.replica(1).log, 0, 2))
        return [bytes(record.value) for data in batches for record in iter_records(data)]

    def script() -> Script:
        yield from start_with_topic(cluster, [1, 2], min_insync_replicas="2", **COMPACTED)
        yield from cluster.put(b"key", b"old")
        yield from cluster.put(b"key", b"new", producer_id=7, producer_epoch=0, transactional=True)
        trigger()
        mend = cluster.stop_fetches(2, 1)
        next(cluster.append(marker(7, commit=commits, timestamp=cluster.now_ms())))
        yield from cluster.stop(2)
        stopped = cluster.replica(1)
        cluster.machines[1].end("stop")
        yield lambda: cluster.replica(1) is not stopped and cluster.leads(1)
        assert (cluster.replica(1).high_watermark, cluster.replica(1).log.end_offset) == (2, 3)
        trigger()
        yield 1.0
        assert values() == [b"old", b"new"]
        mend()
        cluster.allow_start(2)
        yield lambda: values() == [b"new" if commits else b"old"]

    cluster.run_script(script())


@pytest.mark.slow
def test_the_scenarios_find_their_planted_bugs(monkeypatch: pytest.MonkeyPatch) -> None:
    continues_a_first_copy_from_another_leader(monkeypatch)
    with pytest.raises(AssertionError, match="deleted"):
        test_a_first_copy_begins_again_under_a_leader_that_has_compacted_more()
    expires_tombstones_that_a_replica_lacks(monkeypatch)
    with pytest.raises(AssertionError, match="aborted"):
        test_a_replica_that_was_away_gets_the_tombstone_and_the_abort_marker(changes_leader=True)
