"""What tiered storage relies on, for a folder."""

from __future__ import annotations

import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from support.shared.tier_store_contract import KEY, REQUESTS, fault_of

from logctl.tier.cloud_store import PART_BYTES
from logctl.tier.location import open_store
from logctl.tier.probe import probe
from logctl.tier.store import ObjectMissing, ObjectStore


@pytest.fixture(params=["folder", "key_prefix"])
def store(request: pytest.FixtureRequest, tmp_path: Path) -> ObjectStore:
    if request.param == "folder":
        return open_store(tmp_path.as_uri(), {})
    open_store(f"{tmp_path.as_uri()}?key_prefix=a/other-", {}).put(KEY, [b"of another cluster"], 18)
    return open_store(f"{tmp_path.as_uri()}?key_prefix=a/own-", {})


def test_ranges_are_short_where_the_object_ends(store: ObjectStore) -> None:
    for data in (b"0123456789", b""):
        store.put(KEY, [data[:3], data[3:]], len(data))
        assert store.size(KEY) == len(data)
        for position in (0, 4, 9, 10, 11):
            for length in (None, 0, 1, 6, 100):
                assert store.get(KEY, position, length) == data[position:][:length], (data, position, length)


def test_an_object_of_several_parts_is_read_as_written(store: ObjectStore) -> None:
    data = random.Random(1).randbytes(PART_BYTES + 1000)
    store.put(KEY, iter([data[:7], b"", data[7:]]), len(data))
    assert bytes(store.get(KEY)) == data
    assert store.get(KEY, PART_BYTES - 5, 10) == data[PART_BYTES - 5 : PART_BYTES + 5]


@pytest.mark.parametrize("size_bytes", [10, 2 * PART_BYTES])
def test_a_failing_source_leaves_the_old_object(store: ObjectStore, size_bytes: int) -> None:
    failure = LookupError("the segment is gone")

    def parts() -> Iterator[bytes]:
        yield bytes(size_bytes // 2)
        raise failure

    store.put(KEY, [b"old"], 3)
    with pytest.raises(LookupError) as raised:
        store.put(KEY, parts(), size_bytes)
    assert raised.value is failure
    assert [(one.key, one.size_bytes) for one in store.objects("")] == [(KEY, 3)]


def test_an_os_error_of_the_source_is_not_a_fault_of_the_store(store: ObjectStore) -> None:
    def parts() -> Iterator[bytes]:
        yield b"1"
        raise FileNotFoundError

    with pytest.raises(FileNotFoundError):
        store.put(KEY, parts(), 2 * PART_BYTES)


def test_listings_show_folders_and_objects_below_a_folder(store: ObjectStore) -> None:
    assert (store.folders(), list(store.objects("a"))) == ([], [])
    before_ms = time.time() * 1000
    for key in ("b/1/x", "a/0/x", "a/1/y", "a1/0/x", "top"):
        store.put(key, [key.encode()], len(key))
    assert (store.folders(), store.folders("a"), store.folders("a/0")) == (["a", "a1", "b"], ["0", "1"], [])
    found = sorted(store.objects("a"))
    assert [(one.key, one.size_bytes) for one in found] == [("a/0/x", 5), ("a/1/y", 5)]
    assert before_ms - 2000 < found[0].modified_ms <= time.time() * 1000


def test_deleted_objects_are_missing_and_may_be_deleted_again(store: ObjectStore) -> None:
    store.put(KEY, [b"1"], 1)
    store.put("kept", [b"1"], 1)
    for keys in (["never/written", KEY], [KEY], []):
        store.delete(keys)
    for request in ("get", "range", "size"):
        with pytest.raises(ObjectMissing):
            REQUESTS[request](store)
    assert [one.key for one in store.objects("")] == ["kept"]


def test_uploads_and_deletions_in_one_folder_may_run_at_once(store: ObjectStore) -> None:
    def write_and_delete(number: int) -> bytes:
        store.put(key := f"topic/0/{number}", [b"1"], 1)
        data = bytes(store.get(key))
        store.delete([key])
        return data

    with ThreadPoolExecutor(3) as threads:
        assert set(threads.map(write_and_delete, range(30))) == {b"1"}


def test_parts_go_to_the_drive_early_and_are_flushed_before_the_object_appears(
    store: ObjectStore, monkeypatch: pytest.MonkeyPatch
) -> None:
    def note_flush(descriptor: int, data_only: bool) -> None:
        calls.append([one.key for one in store.objects("") if one.key == KEY])

    calls: list[object] = []
    monkeypatch.setattr("logctl.tier.folder_store.start_writeback", lambda descriptor: calls.append("writeback"))
    monkeypatch.setattr("logctl.tier.folder_store.fsync", note_flush)
    store.put(KEY, [b"1", b"2"], 2)
    assert calls == ["writeback", "writeback", []]


def test_the_probe_leaves_nothing_behind(store: ObjectStore) -> None:
    probe(store)
    assert list(store.objects("")) == []


@pytest.mark.parametrize("request_name", REQUESTS)
def test_a_missing_folder_is_not_a_missing_object(tmp_path: Path, request_name: str) -> None:
    assert "does not exist" in fault_of(request_name, open_store((tmp_path / "volume").as_uri(), {}))
    assert not (tmp_path / "volume").exists()
