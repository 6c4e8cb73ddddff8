"""The rules by which a restarted query finds the state of its predecessor."""

from __future__ import annotations

import random
from types import SimpleNamespace

import pytest

from logctl.services.sql.model.continuous.changelog import ChangelogPosition, ChangelogSpan, SnapshotProgress
from logctl.services.sql.model.definitions import InheritedState
from logctl.services.sql.model.saved_state import EntriesMissing, joined_entries, replayed_state, saved_state
from logctl.services.sql.server.checkpoint import PartitionProgress, QueryCheckpoint, offsets_of

SPAN = ChangelogSpan(40, 3, "digest")


def query(sink="TABLE", inputs=("STREAM",), inherited=None):
    relations = [SimpleNamespace(kind=kind) for kind in inputs]
    return SimpleNamespace(
        id="Q", engine="logctl", sink=SimpleNamespace(kind=sink), inputs=relations, inherited=inherited
    )


def metadata(position):
    checkpoint = QueryCheckpoint(
        {("t", 0): PartitionProgress(5)}, "sink", "token", step=9, watermark_ms=77, changelog=position
    )
    return offsets_of(checkpoint)["t", 0].metadata


def test_only_a_complete_changelog_gives_a_state():
    later = SnapshotProgress(ChangelogSpan(70, 8, "later"), 0)
    assert saved_state(query(), metadata(ChangelogPosition("id", 0, SPAN, later))) == ("Q", 3, 9, "digest", 1)
    for text in metadata(ChangelogPosition("id", 0, None, later)), metadata(None), "", "[]":
        assert saved_state(query(), text) is None


def test_each_succession_orders_its_records_after_the_earlier_ones():
    heir = query(inherited=InheritedState("P", 1, 2, "other", 1))
    assert saved_state(heir, metadata(ChangelogPosition("id", 0, SPAN))).generation == 2


@pytest.mark.parametrize(("inputs", "has_state"), [(("STREAM", "TABLE"), False), (("STREAM", "STREAM"), True)])
def test_a_stream_needs_its_state_only_for_a_join_of_streams(inputs, has_state):
    assert bool(saved_state(query("STREAM", inputs), metadata(ChangelogPosition("id", 0, SPAN)))) == has_state


@pytest.mark.parametrize("seed", range(20))
def test_a_copy_that_was_interrupted_and_repeated_gives_each_entry_once(seed):
    chance = random.Random(seed)
    entries = {step: [chance.randbytes(3) for _ in range(chance.randint(1, 3))] for step in range(1, 8)}
    records = [
        (b"%d:%d/%d" % (step, number, len(parts)), part)
        for step, parts in entries.items()
        for number, part in enumerate(parts, 1)
    ]
    repeated = records[: chance.randrange(len(records))] + records
    assert list(joined_entries(repeated, 2, 6)) == [b"".join(entries[step]) for step in range(2, 7)]
    with pytest.raises(EntriesMissing):
        list(joined_entries(records[:-1], 2, 7))


def test_only_a_join_of_streams_with_a_checkpoint_is_rebuilt_from_its_inputs():
    join = query("STREAM", ("STREAM", "STREAM"))
    assert replayed_state(join, metadata(None)) == (77,)
    assert replayed_state(join, "") is None
    assert replayed_state(query("TABLE", ("STREAM", "STREAM")), metadata(None)) is None
