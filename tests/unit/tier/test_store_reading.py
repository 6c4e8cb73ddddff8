"""What `tier restore` selects from a store, and what `tier verify` finds in a segment."""

from __future__ import annotations

import random
import struct
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.fakes.made_store import MadeTopic, batch_at, flip_byte, marker_at, value_of

from logctl.admin.tier import store_contents
from logctl.admin.tier.restore_batches import RestoredBatches
from logctl.admin.tier.restore_selection import PartitionSelection, select_records
from logctl.admin.tier.store_access import open_named_store
from logctl.admin.tier.verify_segment import check_segment
from logctl.common.errors import OperationFailed, UsageError
from logctl.tier.folder_store import FolderStore
from logctl.tier.objects import INDEXES, LOG, MANIFEST, IndexKind
from logctl.tier.segment import RemoteSegment
from logctl.tier.store import StoreFault


@pytest.fixture
def made(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> MadeTopic:
    monkeypatch.setattr("logctl.tier.folder_store.fsync", lambda *_, **__: None)
    return MadeTopic(tmp_path, "orders")


def selected(made: MadeTopic) -> PartitionSelection:
    [selection] = select_records(made.store, made.folder, lambda *_: None)
    return selection


def values(made: MadeTopic, skipped: list[str] | None = None) -> list[bytes | None]:
    selection = selected(made)
    source = RestoredBatches(made.store, selection, None if skipped is None else skipped.append)
    return [one.value for part in selection.ranges for batch in source.of(part) for one in batch.new_records()]


def in_transaction(offset: int, producer_id: int) -> bytes:
    return batch_at(offset, producer_id=producer_id, transactional=True)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(12))
def test_overlaps_and_unclean_elections_yield_the_log_of_the_last_leader(
    made: MadeTopic, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    chance = random.Random(seed)
    monkeypatch.setattr(store_contents, "RANGE_BYTES", chance.choice([50, 170, 4096]))
    history, end = [], 0
    for epoch in range(4):
        first = chance.randint(max(0, end - 8), end)
        history = [*(entry for entry in history if entry[1] < first), (epoch, first)]
        start, end = chance.randint(max(0, first - 3), first), first + chance.randint(1, 10)
        while start < end:
            made.put_range(start, start := chance.randint(start + 1, end), history)
    assert selected(made).faults == []
    assert values(made) == [value_of(at, max(one for one, first in history if first <= at)) for at in range(end)]


def test_aborted_and_undecided_transactions_are_left_out(made: MadeTopic) -> None:
    made.put([in_transaction(0, 7), in_transaction(1, 8), batch_at(2)], still_open={7: 0, 8: 1})
    ends = [marker_at(3, 7, commit=False), marker_at(4, 8, commit=True), in_transaction(5, 7)]
    made.put([*ends, marker_at(6, 7, commit=True), in_transaction(7, 8), batch_at(8)], [(0, 0)], 0, [(7, 0, 3)], {8: 7})
    assert values(made) == [value_of(offset) for offset in (1, 2, 5, 8)]
    assert [one.first_offset for one in selected(made).undecided] == [7]


def test_a_transaction_that_ends_in_a_gap_is_left_out(made: MadeTopic) -> None:
    made.put([batch_at(0), in_transaction(1, 7)], still_open={7: 1})
    made.put([in_transaction(5, 7), marker_at(6, 7, commit=True)])
    assert selected(made).faults == ["No usable remote segment has offsets 2 to 4 of partition 0 of topic orders"]
    assert values(made) == [value_of(0), value_of(5)]


def test_a_transaction_index_that_lacks_an_abort_is_an_error(made: MadeTopic) -> None:
    segment = made.put([in_transaction(0, 7), marker_at(1, 7, commit=False)])
    with pytest.raises(OperationFailed, match="an aborted transaction was restored as readable records"):
        values(made)
    assert "transaction index does not match" in fault_of(made, segment)


@pytest.mark.parametrize("suffix", [LOG, INDEXES, MANIFEST])
@pytest.mark.parametrize("which", range(3))
def test_a_shortened_object_is_a_fault_at_any_place(made: MadeTopic, suffix: str, which: int) -> None:
    path = made.path([made.put_range(start, start + 3) for start in (0, 3, 6)][which], suffix)
    path.write_bytes(path.read_bytes()[:-1])
    assert path.name in selected(made).faults[0]


@pytest.mark.parametrize(("start", "end"), [(0, 3), (6, 9), (3, 7), (5, 7)])
def test_batches_without_a_manifest_are_a_fault_at_either_end(made: MadeTopic, start: int, end: int) -> None:
    made.put_range(3, 6)
    made.path(made.put_range(start, end), MANIFEST).unlink()
    assert "has no manifest" in selected(made).faults[0]


def test_leftovers_without_further_records_are_no_fault(made: MadeTopic) -> None:
    made.put_range(3, 6)
    made.path(made.put_range(3, 6), MANIFEST).unlink()
    deleted = made.put_range(0, 3)
    for suffix in MANIFEST, LOG:
        made.path(deleted, suffix).unlink()
    assert selected(made).faults == []


def test_an_upload_that_begins_after_the_preview_is_no_fault(made: MadeTopic) -> None:
    made.put_range(0, 3)
    newest = {0: selected(made).newest}
    made.path(made.put_range(3, 6), MANIFEST).unlink()
    assert select_records(made.store, made.folder, lambda *_: None, newest)[0].faults == []


def test_a_missing_folder_is_not_to_be_replaced_by_an_empty_folder(tmp_path: Path) -> None:
    with pytest.raises(StoreFault) as raised:
        FolderStore(tmp_path / "away").delete(["key"])
    assert "Create an empty folder only if no segment" in raised.value.hint


def test_puts_of_one_object_do_not_share_a_file(made: MadeTopic) -> None:
    def parts() -> Iterator[bytes]:
        yield b"first"
        made.store.put("a/0.log", [b"the other put"], 13)
        yield b" put"

    made.store.put("a/0.log", parts(), 9)
    assert made.store.get("a/0.log") == b"first put"
    for name in ("0.log.partial", f"0.log.{'a' * 16}.partial", kept := f"1.log.{'a' * 16}.partial"):
        (made.root / "a" / name).touch()
    made.store.delete(["a/0.log"])
    assert [one.key for one in made.store.objects("a")] == [f"a/{kept}"]


def test_duplicates_replace_damaged_segments(made: MadeTopic) -> None:
    copies = [made.put_range(0, 4) for _ in range(3)]
    made.path(copies[0]).unlink()
    flip_byte(made.path(selected(made).ranges[0].copies[0].segment), -3)
    assert selected(made).faults == []
    assert values(made) == [value_of(offset) for offset in range(4)]


def test_a_damaged_batch_is_an_error_or_is_skipped_alone(made: MadeTopic) -> None:
    flip_byte(made.path(made.put_range(0, 3)), len(batch_at(0)) + 70)
    with pytest.raises(OperationFailed, match="does not match its checksum"):
        values(made)
    skipped: list[str] = []
    assert values(made, skipped) == [value_of(0), value_of(2)]
    assert [line.partition(":")[0] for line in skipped] == ["skipped offsets 1 to 1 of partition 0"]


def fault_of(made: MadeTopic, segment: RemoteSegment) -> str:
    faults = check_segment(made.store, segment, store_contents.sizes_in(made.store, made.folder), lambda size: None)
    return "; ".join(fault.message for fault in faults.values())


def test_every_changed_byte_of_the_batches_is_found(made: MadeTopic) -> None:
    segment = made.put_range(0, 2)
    assert fault_of(made, segment) == ""
    for position in range(segment.size_bytes):
        flip_byte(made.path(segment), position)
        assert ".log in" in fault_of(made, segment), position
        flip_byte(made.path(segment), position)


@pytest.mark.parametrize(
    ("kind", "data", "fault"),
    [
        (IndexKind.OFFSET, struct.pack(">ii", 1, len(batch_at(0))) + bytes(8), None),
        (IndexKind.OFFSET, struct.pack(">ii", 1, len(batch_at(0)) + 1), "offset index"),
        (IndexKind.TIMESTAMP, struct.pack(">qi", 1001, 1), None),
        (IndexKind.TIMESTAMP, struct.pack(">qi", 1000, 1), "time index"),
        (IndexKind.TRANSACTION, struct.pack(">hqqqq", 0, 7, 0, 1, 0), "transaction index"),
        (IndexKind.PRODUCER_SNAPSHOT, bytes(10), "producer snapshot"),
        (IndexKind.LEADER_EPOCH, b"0\n1\n4 0\n", "leader epochs"),
    ],
)
def test_indexes_must_match_the_batches(made: MadeTopic, kind: IndexKind, data: bytes, fault: str | None) -> None:
    found = fault_of(made, made.put([batch_at(0), batch_at(1)], indexes={kind: data}))
    assert fault in found if fault else found == ""


@pytest.mark.parametrize(
    ("url", "name", "message"),
    [
        ("s3://b?endpoint=http://127.0.0.1:1", "remote.log.storage.s3.secret.access.key", "where to read the secret"),
        ("s3://b?endpoint=http://127.0.0.1:1", "remote.log.storage.azure.account.key", "no effect"),
        ("/folder", "remote.log.storage.s3.profile", "no effect"),
        ("/folder", "colour", "not a credential setting"),
    ],
)
def test_settings_of_the_store_are_checked(url: str, name: str, message: str) -> None:
    with pytest.raises(UsageError, match=message):
        open_named_store(url, {name: "plain"})
