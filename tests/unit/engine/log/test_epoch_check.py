"""No checksum covers a batch's leader epoch or the checkpoint: one changed value never spreads to the other."""

from __future__ import annotations

from pathlib import Path

import pytest
from support.generators.logs import append, batch, real_log

from logctl.engine.log.log import Log
from logctl.engine.log.scrub import Scrub

EPOCHS = [0, 0, 0, 2, 2, 2, 4]
CURRENT = 5
ENTRIES = [(0, 0), (2, 3), (4, 6)]


@pytest.fixture
def checkpoint(tmp_path: Path) -> Path:
    log = real_log(tmp_path)
    for epoch in EPOCHS:
        append(log, batch(), epoch=epoch)
    log.close(clean=True)
    return Path(log.path) / "leader-epoch-checkpoint"


def stamp(checkpoint: Path, offset: int, epoch: int) -> None:
    [segment] = checkpoint.parent.glob("*.log")
    with segment.open("r+b") as file:
        file.seek(offset * len(batch()) + 12)
        file.write(epoch.to_bytes(4, signed=True))


def damaged_offset(log: Log, *, is_replicated: bool = True) -> int | None:
    scrub = Scrub(log.checks.scrub_plan())
    list(scrub.steps())
    suspicion = log.checks.end_scrub(scrub.epoch_ranges, CURRENT, is_replicated=is_replicated)
    assert suspicion is None or "leader epoch" in log.checks.damage_at(*suspicion)
    return None if suspicion is None else suspicion.offset


@pytest.mark.parametrize("offset", range(len(EPOCHS)))
def test_a_changed_batch_is_damage_and_leaves_the_checkpoint(tmp_path: Path, checkpoint: Path, offset: int) -> None:
    for epoch in {*range(CURRENT + 1), 256, -(1 << 31)} - {EPOCHS[offset]}:
        stamp(checkpoint, offset, epoch)
        log = real_log(tmp_path)
        assert (damaged_offset(log), log.epochs.entries, log.epochs.is_doubted) == (offset, ENTRIES, True), epoch


@pytest.mark.parametrize("has_checkpoint", [True, False])
@pytest.mark.parametrize(("offset", "epoch"), [(6, 260), (6, 0), (4, 3), (4, 0), (1, 256)])
def test_an_impossible_epoch_is_damage_after_a_crash(
    tmp_path: Path, checkpoint: Path, offset: int, epoch: int, has_checkpoint: bool
) -> None:
    stamp(checkpoint, offset, epoch)
    if not has_checkpoint:
        checkpoint.unlink()
    log = real_log(tmp_path, clean=False)
    assert log.epochs.is_doubted or log.leader_epoch > CURRENT
    assert damaged_offset(log) in (offset - 1, offset, offset + 1)


@pytest.mark.parametrize(
    ("old", "new", "undecided"),
    [("2 3", "3 3", None), ("2 3", "2 1", None), ("4 6", "6 6", None), ("2 3", "2 2", 2), ("4 6", "5 6", 6)],
)
@pytest.mark.parametrize("is_replicated", [True, False])
def test_a_changed_checkpoint_is_rebuilt_unless_a_replicated_batch_may_be_wrong(
    tmp_path: Path, checkpoint: Path, old: str, new: str, undecided: int | None, is_replicated: bool
) -> None:
    checkpoint.write_text(checkpoint.read_text().replace(old, new))
    log = real_log(tmp_path)
    expected = undecided if is_replicated else None
    assert damaged_offset(log, is_replicated=is_replicated) == expected
    assert (log.epochs.entries == ENTRIES) == (not log.epochs.is_doubted) == (expected is None)
