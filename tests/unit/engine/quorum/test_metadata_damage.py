"""The start of a node whose metadata log, snapshots or election state are damaged."""

from __future__ import annotations

import random
from pathlib import Path
from typing import Any

import pytest
from support.fakes.metadata import SMALL, OneNode, running, segment, snapshots
from support.generators.logs import HEADER_DAMAGE, damage_header

from logctl.common.errors import OperationFailed
from logctl.engine.broker.metadata.batches import decode_batches
from logctl.engine.controller.image import Image
from logctl.engine.controller.replay import apply
from logctl.engine.controller.topics import delete_topics
from logctl.wire import errors
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.stored.feature_level_record import FeatureLevelRecord

pytestmark = pytest.mark.slow


def test_a_torn_end_is_truncated_to_the_last_whole_batch(tmp_path: Path) -> None:
    node = running(tmp_path)
    node.create("orders")
    before = node.metadata.image
    node.create("torn")
    node.crash()
    data = segment(node).read_bytes()
    segment(node).write_bytes(data[:-7])
    metadata = node.open()
    assert metadata.image == before
    assert any("cut off" in note for note in metadata.notes)
    node.create("torn")
    assert node.answers[-1].topics[0].error_code == errors.NONE


def test_damage_before_intact_records_refuses_the_start_and_changes_nothing(tmp_path: Path) -> None:
    node = running(tmp_path)
    node.create("orders")
    node.create("events")
    node.crash()
    data = bytearray(segment(node).read_bytes())
    data[data.index(b"orders")] ^= 1
    segment(node).write_bytes(data)
    before = node.files()
    with pytest.raises(OperationFailed, match="is damaged at position") as refusal:
        node.open()
    assert "Nothing was changed" in refusal.value.hint
    assert node.files() == before


@pytest.mark.parametrize("has_mark", [True, False])
def test_a_hole_is_cut_off_only_if_it_is_known_to_lie_behind_the_flushed_records(tmp_path, has_mark):
    node = running(tmp_path)
    node.create("orders")
    mark = node.log_directory / "flushed-offset-checkpoint"
    before, position, flushed = node.metadata.image, segment(node).stat().st_size, mark.read_bytes()
    node.create("lost")
    node.create("behind")
    node.crash()
    data = segment(node).read_bytes()
    segment(node).write_bytes(data[:position] + bytes(64) + data[position + 64 :])
    if has_mark:
        mark.write_bytes(flushed)
        assert node.open().image == before
    else:
        mark.unlink()
        with pytest.raises(OperationFailed, match="valid records follow"):
            node.open()


@pytest.mark.parametrize("damage", HEADER_DAMAGE)
def test_a_damaged_header_before_intact_records_refuses_the_start(tmp_path: Path, damage: str) -> None:
    node = running(tmp_path)
    position = segment(node).stat().st_size
    node.create("orders")
    node.create("events")
    node.crash()
    damage_header(segment(node), position, damage)
    before = node.files()
    with pytest.raises(OperationFailed, match=f"is damaged at position {position} "):
        node.open()
    assert node.files() == before


def test_a_damaged_snapshot_is_set_aside_and_an_earlier_one_is_used(tmp_path: Path) -> None:
    node = running(tmp_path, SMALL)
    for number in range(60):
        node.create(f"topic-{number}")
    before = node.metadata.image
    node.crash()
    newest = node.log_directory / snapshots(node)[-1]
    newest.write_bytes(newest.read_bytes()[:-20])
    metadata = node.open()
    assert metadata.image == before
    assert any(newest.name in note and "set aside" in note for note in metadata.notes)
    assert (node.log_directory / f"{newest.name}.damaged").exists()


def test_without_a_readable_snapshot_the_start_is_refused(tmp_path: Path) -> None:
    node = running(tmp_path, SMALL)
    for number in range(60):
        node.create(f"topic-{number}")
    node.crash()
    for name in snapshots(node):
        (node.log_directory / name).write_bytes(b"not a snapshot at all")
    before = node.files()
    with pytest.raises(OperationFailed, match="no readable snapshot"):
        node.open()
    assert node.files() == before


def test_a_missing_log_continues_after_its_snapshot(tmp_path: Path) -> None:
    node = running(tmp_path)
    node.create("wide", partitions=5_000)
    before = node.metadata.image
    node.stop()
    for file in [*node.log_directory.glob("*.log"), *node.log_directory.glob("*index")]:
        file.unlink()
    metadata = node.open()
    assert metadata.image == before
    node.create("more")
    end = metadata.image
    node.crash()
    assert node.open().image == end


@pytest.mark.parametrize("content", [b"", b"{", b"[]", b'{"data_version":7}', b'{"data_version":0,"leaderId":"me"}'])
def test_a_damaged_election_state_is_set_aside_and_the_epoch_comes_from_the_log(tmp_path: Path, content: bytes) -> None:
    node = running(tmp_path)
    node.crash()
    (node.log_directory / "quorum-state").write_bytes(content)
    metadata = node.open()
    assert metadata.epoch == 2
    assert any("election state cannot be read" in note for note in metadata.notes)
    assert (node.log_directory / "quorum-state.damaged").read_bytes() == content


def test_a_missing_election_state_does_not_repeat_an_epoch(tmp_path: Path) -> None:
    node = running(tmp_path)
    node.crash()
    (node.log_directory / "quorum-state").unlink()
    assert node.open().epoch == 2


def test_an_election_state_older_than_the_log_does_not_repeat_an_epoch(tmp_path: Path) -> None:
    node = running(tmp_path)
    old = (node.log_directory / "quorum-state").read_bytes()
    for _ in range(2):
        node.crash()
        node.open()
    node.crash()
    (node.log_directory / "quorum-state").write_bytes(old)
    assert node.open().epoch == 4


def test_a_damaged_end_after_an_orderly_stop_refuses_the_start_until_the_mark_is_removed(tmp_path: Path) -> None:
    node = running(tmp_path)
    before = node.metadata.image
    node.create("torn")
    node.stop()
    data = segment(node).read_bytes()
    segment(node).write_bytes(data[:-7])
    files = node.files()
    with pytest.raises(OperationFailed, match="although the node's last stop was orderly") as refusal:
        node.open(clean=True)
    assert refusal.value.hint.endswith(f"remove {tmp_path}/.kafka_cleanshutdown")
    assert node.files() == files
    assert node.open(clean=False).image == before


@pytest.mark.parametrize("loss", ["last batch", "content", "file"])
def test_a_log_that_is_shorter_than_at_the_orderly_stop_refuses_the_start(tmp_path: Path, loss: str) -> None:
    node = running(tmp_path)
    for number in range(40):
        earlier = segment(node).read_bytes()
        node.create(f"topic-{number}")
    node.stop()
    segment(node).write_bytes(earlier if loss == "last batch" else b"")
    if loss == "file":
        segment(node).unlink()
    with pytest.raises(OperationFailed, match=r"ends at offset \d+ instead of \d+, although"):
        node.open(clean=True)


def test_a_missing_bootstrap_of_a_new_cluster_refuses_the_start(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    node.format()
    (tmp_path / "bootstrap.checkpoint").unlink()
    with pytest.raises(OperationFailed, match=r"bootstrap\.checkpoint"):
        node.open()


def test_a_damaged_bootstrap_refuses_the_start(tmp_path: Path) -> None:
    node = OneNode(tmp_path)
    node.format()
    (tmp_path / "bootstrap.checkpoint").write_bytes(b"?" * 100)
    with pytest.raises(OperationFailed, match=r"bootstrap\.checkpoint cannot be used"):
        node.open()


@pytest.mark.parametrize("seed", range(8))
def test_after_a_torn_write_at_any_position_an_earlier_state_is_restored(tmp_path: Path, seed: int) -> None:
    """Random decisions; then the end of the file is lost or garbled at a random place."""
    chance = random.Random(seed)
    node = running(tmp_path)
    seen = [node.metadata.image]
    for number in range(12):
        if number % 3 == 2:
            name = chance.choice(sorted(node.metadata.image.topics))
            request = DeleteTopicsRequest(topic_names=[name])
            node.decide(lambda controller, request=request: delete_topics(controller, request))
        else:
            node.create(f"topic-{number}", partitions=chance.randrange(1, 9))
        seen.append(node.metadata.image)
    first = node.metadata.epoch
    node.crash()
    data = bytearray(segment(node).read_bytes())
    start = next(batch.header.length for batch in decode_batches(bytes(data)))
    cut = chance.randrange(start, len(data))
    lost = bytes(len(data) - cut) if chance.random() < 0.5 else b""
    segment(node).write_bytes(data[:cut] + lost)
    metadata = node.open()
    assert metadata.epoch == first + 1
    assert metadata.image in [*seen, apply(Image(), seen_features())]
    node.create("life-goes-on")
    end = metadata.image
    node.crash()
    assert node.open().image == end


def seen_features() -> list[Any]:
    """The initial metadata, when even the first records were lost."""
    return [FeatureLevelRecord(name="metadata.version", feature_level=33)]
