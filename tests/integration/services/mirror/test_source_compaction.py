"""A source that a real cleaner has compacted, copied to a real target."""

from __future__ import annotations

from pathlib import Path

from support.clusters.mirrors import PATIENCE_S, MirrorSide, cluster_pair
from support.fakes.copiers import driven_copier
from support.waiting import wait_until

from logctl.client.deadline import now_ms
from logctl.services.mirror.model.progress import StopCause
from logctl.wire.records import NewRecord

COMPACTED = {
    "cleanup.policy": "compact",
    "delete.retention.ms": "1",
    "segment.ms": "1",
    "min.cleanable.dirty.ratio": "0",
}


def compact_away(source: MirrorSide, value: bytes) -> None:
    """Further records close the active segment."""

    def is_gone() -> bool:
        source.produce("users", [NewRecord(b"filler", b"")])
        return all(record.value != value for record in source.records("users")[0])

    wait_until(is_gone, "the compaction", PATIENCE_S)


def test_a_first_copy_passes_gaps_but_a_copy_that_was_away_stops_until_the_loss_is_accepted(tmp_path: Path) -> None:
    with cluster_pair(tmp_path, {"log.initial.task.delay.ms": "0"}) as pair:
        pair.source.create("users", 1, COMPACTED)
        pair.target.create("users")
        pair.source.produce("users", [NewRecord(b"a", b"old"), NewRecord(b"b", b"kept"), NewRecord(b"a", b"new")])
        compact_away(pair.source, b"old")
        with driven_copier(pair, "users") as driven:
            topic = driven.topic()._replace(delete_retention_ms=1)
            driven.topic = lambda: topic
            began_ms = now_ms()
            driven.catch_up()
            position = driven.copier.progress().partitions["users", 0].position
        assert [record.value for record in pair.target.records("users")[0]][:2] == [b"kept", b"new"]
        assert began_ms <= position.caught_up_ms <= position.updated_ms

        pair.source.produce("users", [NewRecord(b"c", b"unread"), NewRecord(b"c", None)])
        compact_away(pair.source, b"unread")
        with driven_copier(pair, "users") as driven:
            driven.topic = lambda: topic
            stop = driven.await_stop()
            assert stop.cause is StopCause.TOMBSTONES_EXPIRED
            driven.copier.accept(("users", 0), stop)
            driven.catch_up()
            assert driven.stop() is None
