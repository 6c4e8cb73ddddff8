"""Histories of share groups on logs that change: first offsets, transactions, trimming, compaction and deletion."""

from __future__ import annotations

from time import time

from support.clients.transaction_requests import Identity, RawProducer
from support.histories.script import TOPIC, Script, history
from support.histories.share_client import (
    EARLIEST,
    ShareMember,
    await_state,
    describe_lag,
    describe_offsets,
    started_group,
    stored_state,
)

from logctl.wire.records import NewRecord, build_batch

HOUR_MS = 3_600_000
COMMITTED = {"share.isolation.level": "read_committed"}


@history
def a_new_group_starts_at_the_end(script: Script) -> None:
    script.create_topic("t")
    script.produce(3)
    a = ShareMember(script, "a").join()
    describe_offsets(script)
    script.produce(2)
    a.open()
    stored_state(script)
    describe_offsets(script)
    script.produce(2)
    a.fetch()
    a.finish("accept")
    describe_offsets(script)


@history
def a_new_group_starts_at_the_log_start(script: Script) -> None:
    script.create_topic("t")
    script.produce(3, 3)
    script.trim(4)
    script.configure(EARLIEST)
    a = ShareMember(script, "a").join()
    a.fetch(wait=True)
    script.configure({"share.auto.offset.reset": "latest"})
    a.close()
    a.fetch()


@history
def a_new_group_starts_at_a_time(script: Script) -> None:
    script.create_topic("t")
    for hours in (5, 3, 1):
        script.produce(2, age_ms=hours * HOUR_MS)
    for group, duration in (("g", "PT2H"), ("h", "P1DT1S"), ("i", "PT10M")):
        script.configure({"share.auto.offset.reset": f"by_duration:{duration}"}, group)
        member = ShareMember(script, "a", group).join()
        if group == "i":
            member.fetch(max_wait_ms=1000)
            script.produce(1)
        member.fetch(wait=True)


class _Transactions:
    """A transactional producer that writes to t-0."""

    def __init__(self, script: Script, name: str) -> None:
        self._script, self._name = script, name
        self._producer = RawProducer(script.client.ask, script.name(name), script.name("t"))
        self._identity: Identity = self._producer.init().identity

    def write(self, count: int) -> None:
        for _ in range(count):
            self._script.until(lambda: self._producer.produce(self._identity, 0, version_2=True), "NONE".__eq__)
        self._script.note(f"{self._name} writes {count}", "")

    def end(self, *, commit: bool) -> None:
        """End the transaction, and wait for its marker."""
        error, self._identity = self._producer.end(self._identity, commit=commit, version_2=True)
        self._script.until(self._producer.describe, lambda state: state.transaction_state.startswith("Complete"))
        self._script.note(f"{self._name} {'commits' if commit else 'aborts'}", error)


@history
def uncommitted_records_are_delivered_by_default(script: Script) -> None:
    [a] = started_group(script)
    producer = _Transactions(script, "p")
    producer.write(2)
    a.fetch()
    producer.end(commit=False)
    producer.write(1)
    producer.end(commit=True)
    a.fetch()
    a.acknowledge("0-4 accept,accept,gap,accept,gap")
    stored_state(script)


@history
def read_committed_stops_at_an_open_transaction(script: Script) -> None:
    [a] = started_group(script, configs=COMMITTED)
    producer = _Transactions(script, "p")
    script.produce(2)
    producer.write(2)
    script.produce(1)
    a.fetch()
    a.finish("accept")
    a.fetch()
    describe_offsets(script)
    waiting = a.send_fetch(wait=True)
    producer.end(commit=True)
    a.receive_fetch(waiting)


@history
def read_committed_skips_aborted_records(script: Script) -> None:
    a, b = started_group(script, "ab", COMMITTED)
    aborting, committing = _Transactions(script, "p"), _Transactions(script, "q")
    script.produce(1)
    aborting.write(2)
    committing.write(1)
    aborting.write(1)
    aborting.end(commit=False)
    committing.end(commit=True)
    aborting.write(1)
    aborting.end(commit=True)
    a.fetch()
    a.acknowledge("1-2 accept")
    a.finish("release")
    b.fetch()
    b.finish("accept")
    stored_state(script)
    describe_offsets(script)


@history
def read_committed_passes_a_log_of_aborted_records(script: Script) -> None:
    [a] = started_group(script, configs=COMMITTED)
    producer = _Transactions(script, "p")
    producer.write(4)
    producer.end(commit=False)
    script.produce(2)
    while 6 not in script.until(lambda: a.fetch(max_records=2), bool):
        a.finish("gap")
    a.finish("accept")
    stored_state(script)


@history
def a_new_group_starts_inside_an_open_transaction(script: Script) -> None:
    script.create_topic("t")
    producer = _Transactions(script, "p")
    producer.write(2)
    [a] = started_group(script, configs=COMMITTED)
    producer.write(1)
    producer.end(commit=True)
    a.fetch()


@history
def trimming_passes_unread_records(script: Script) -> None:
    [a] = started_group(script)
    script.produce(3, 3, 3)
    script.trim(4)
    describe_offsets(script)
    script.until(a.fetch, bool)
    a.finish("accept")
    describe_offsets(script)


@history
def trimming_passes_records_in_flight(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(3, 3, 3)
    a.fetch(batch_size=3)
    a.acknowledge("0-1 release", "7 release")
    script.trim(5)
    script.until(b.fetch, bool)
    a.acknowledge("2 accept")
    a.acknowledge("3-6 release")
    stored_state(script)
    b.fetch()
    a.close()
    b.fetch()
    b.acknowledge("5-8 accept")
    stored_state(script)
    describe_offsets(script)


@history
def trimming_passes_a_full_window(script: Script) -> None:
    a, b = started_group(script, "ab", {"share.partition.max.record.locks": "100"})
    script.produce(50, 50, 50)
    a.fetch()
    script.trim(100)
    b.fetch()
    b.fetch()


@history
def a_trimmed_record_is_still_locked(script: Script) -> None:
    a, b = started_group(script, "ab")
    script.produce(2)
    a.fetch()
    script.produce(1, 1, 1)
    script.trim(3)
    script.until(b.fetch, bool)
    b.acknowledge("3 accept")
    b.acknowledge("3 accept")


@history
def trimming_leaves_only_finished_records(script: Script) -> None:
    [a] = started_group(script)
    script.produce(2, 4)
    a.fetch(batch_size=2)
    a.acknowledge("0-1 release", "2-5 accept")
    script.trim(3)
    a.fetch()
    script.peer.settle()
    describe_lag(script)


@history
def trimming_ends_inside_a_new_batch(script: Script) -> None:
    [a] = started_group(script)
    script.produce(1)
    a.fetch()
    script.produce(3)
    script.trim(3)
    script.until(a.fetch, bool)


@history
def a_late_release_revives_no_trimmed_record(script: Script) -> None:
    """KAFKA-19476."""
    a, b = started_group(script, "ab", {"share.record.lock.duration.ms": "1000"})
    script.produce(4)
    a.fetch()
    script.configure({"share.record.lock.duration.ms": None})
    b.acknowledge()
    script.produce(1, 1)
    script.trim(5)
    script.until(b.fetch, bool)
    b.finish("release")
    script.configure({"share.record.lock.duration.ms": "1000"})
    b.fetch()
    await_state(script, "5:availablex2")
    a.acknowledge("0-3 release")
    a.fetch()


def _write_keys(script: Script, *batches: str) -> None:
    """Write a batch for each word, with a key for each letter. The times are such that each batch starts a segment."""
    for keys in batches:
        timestamp = int(time() * 1000) - HOUR_MS + len(script.lines) * 1000
        offset = script.append(build_batch([NewRecord(key.encode(), b"v", (), timestamp) for key in keys]))
        script.note(f"produce keys {keys}", f"at {offset}")


def _compact(script: Script, *offsets: int) -> None:
    script.configure({"cleanup.policy": "compact"}, "t", TOPIC)
    script.until(lambda: tuple(record.offset for record in script.read("t")), offsets.__eq__)


_SEGMENTS = {"segment.ms": "100", "min.cleanable.dirty.ratio": "0"}


@history
def compaction_leaves_gaps(script: Script) -> None:
    script.create_topic("t", 1, _SEGMENTS)
    [a] = started_group(script)
    _write_keys(script, "ab", "cade", "bb", "ab", "e", "z")
    _compact(script, 2, 4, 8, 9, 10, 11)
    while 11 not in script.until(a.fetch, bool):
        pass
    a.acknowledge("2-7 accept,gap,release,gap,gap,gap")
    a.acknowledge("8-11 accept")
    a.fetch()
    a.finish("accept")
    stored_state(script)
    describe_offsets(script)


@history
def compaction_removes_released_records(script: Script) -> None:
    script.create_topic("t", 1, _SEGMENTS)
    [a] = started_group(script)
    for keys in ("ab", "c", "d", "abd", "z"):
        _write_keys(script, keys)
        a.fetch()
    a.acknowledge("0-3 release", "4-7 accept")
    _compact(script, 2, 4, 5, 6, 7)
    script.until(a.fetch, bool)
    a.finish("accept")
    a.fetch()
    script.produce(1)
    script.until(a.fetch, bool)
    a.finish("accept")
    describe_offsets(script)


@history
def a_topic_is_deleted(script: Script) -> None:
    [a] = started_group(script)
    script.produce(3)
    a.fetch()
    script.delete_topic("t")
    a.acknowledge("0 accept")
    a.fetch()
    a.fetch(acks=["1 accept"])
    a.await_partitions(0)
    describe_offsets(script, "t-0")
    describe_offsets(script)
    a.close()


@history
def a_topic_is_created_again(script: Script) -> None:
    [a] = started_group(script, configs=EARLIEST)
    script.produce(3)
    a.fetch()
    a.acknowledge("0-1 accept")
    script.delete_topic("t")
    script.create_topic("t", 2)
    script.produce(2)
    a.await_partitions(2)
    a.acknowledge("old-t-0 2 accept")
    a.fetch("t-0", forget=["old-t-0"], wait=True)
    a.finish("accept")
    describe_offsets(script)


@history
def a_topic_is_enlarged(script: Script) -> None:
    [a] = started_group(script)
    script.enlarge_topic("t", 2)
    script.produce(2, partition=1)
    a.await_partitions(2)
    describe_offsets(script)
    a.fetch("t-1", wait=True)
    describe_offsets(script)
