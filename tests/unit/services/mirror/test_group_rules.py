"""When a group's offset is moved, what is stored before, and MirrorMaker's formats."""

import random

import pytest

from logctl.client.admin.offsets import OffsetAndMetadata
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.group_records import GroupRecord, changed_entries, group_records
from logctl.services.mirror.model.group_rules import (
    GroupTranslation,
    GroupVerdict,
    is_followed,
    next_record,
    target_topic,
)
from logctl.services.mirror.model.mirror_maker_records import checkpoint_record, heartbeat_record
from logctl.services.mirror.model.offset_map import Accuracy, Translation

DEFINITION = MirrorDefinition("a", "a", "id", "a", "b")
FOUND = GroupTranslation("g", ("t", 0), ("t", 0), 5, "note", translation=Translation(7, Accuracy.EXACT))


def on_target(offset, metadata="note", *, is_mirrors):
    return {"target": OffsetAndMetadata(offset, metadata), "target_state": "Empty", "is_mirrors": is_mirrors}


@pytest.mark.parametrize(
    ("changes", "verdict", "is_renewed"),
    [
        ({}, "move", True),
        ({"source_state": "Stable"}, "move", True),
        ({"target_state": "Dead"}, "move", True),
        ({"translation": Translation(7, Accuracy.AHEAD)}, "move", True),
        (on_target(3, is_mirrors=True), "move", True),
        (on_target(9, is_mirrors=True), "move", True),
        (on_target(7, "older", is_mirrors=True), "move", True),
        (on_target(7, is_mirrors=True), "in_sync", True),
        (on_target(7, "other", is_mirrors=False), "in_sync", False),
        (on_target(3, is_mirrors=False), "foreign_offset", False),
        (on_target(9, is_mirrors=False), "foreign_offset", False),
        ({"target_state": "Stable"}, "active_on_target", False),
        (on_target(3, is_mirrors=True) | {"target_state": "PreparingRebalance"}, "active_on_target", False),
        (on_target(7, is_mirrors=True) | {"target_state": "Reconciling"}, "active_on_target", False),
        ({"translation": None}, "not_translated", False),
    ],
)
def test_verdicts(changes, verdict, is_renewed):
    found = FOUND._replace(**changes)
    assert (found.verdict, found.needs_commit(True)) == (GroupVerdict(verdict), is_renewed)
    assert found.needs_commit(False) == (verdict == "move")


@pytest.mark.parametrize("seed", range(10))
def test_the_mirror_recognises_its_offset_whichever_commits_fail(seed):
    chance, record, target = random.Random(seed), None, None
    for _ in range(200):
        found = FOUND._replace(translation=Translation(chance.randrange(6), Accuracy.EXACT), target=target)
        found = found._replace(is_mirrors=target is not None and target.offset in record.written)
        assert found.verdict in (GroupVerdict.MOVE, GroupVerdict.IN_SYNC)
        record = next_record(found, record)
        assert len(record.written) <= 3
        if chance.random() < 0.5:
            target = OffsetAndMetadata(found.translation.offset, "note")


def test_a_foreign_offset_is_never_announced_and_an_unchanged_record_is_not_written_again():
    assert next_record(FOUND._replace(**on_target(7, is_mirrors=False)), None).written == ()
    record = next_record(FOUND, None)
    assert next_record(FOUND._replace(read_ms=99, **on_target(7, is_mirrors=True)), record) is record


def test_only_changed_blocks_are_written_and_read_back():
    record = GroupRecord(5, "ü\n", 1, 0, (7,), Translation(2, Accuracy.AHEAD))
    stored = {("a/b", ("t", number)): record for number in range(70)}
    control = MirrorControl("a", dict(changed_entries({}, stored)))
    assert group_records(control) == stored
    changes = {("a/b", ("t", number)): None for number in (33, *range(64, 70))}
    entries = dict(changed_entries(stored, stored | changes))
    assert {key: value is None for key, value in entries.items()} == {"group/t/1/a/b": False, "group/t/2/a/b": True}


@pytest.mark.parametrize(
    ("changes", "group", "expected"),
    [
        ({}, "billing", True),
        ({}, "console-consumer-1", False),
        ({"groups": ("console-consumer-1",)}, "console-consumer-1", True),
        ({"groups": ("logctl-mirror.a",)}, "logctl-mirror.a", False),
        ({"groups": ("app[1]",)}, "app[1]", True),
        ({"groups": ("app-*",)}, "billing", False),
        ({"excluded_groups": ("bill*",)}, "billing", False),
    ],
)
def test_which_groups_are_followed(changes, group, expected):
    assert is_followed(DEFINITION._replace(**changes), group) == expected


def test_offsets_on_a_copy_belong_to_the_original_topic():
    prefixed = DEFINITION._replace(has_prefix=True, excluded_topics=("logs",))
    assert [target_topic(prefixed, topic) for topic in ("t", "b.t", "logs")] == ["a.t", "t", None]
    assert target_topic(DEFINITION, "b.t") == "b.t"


def test_mirror_maker_formats():
    assert heartbeat_record("a", "bb", 258)[:2] == (b"\0\1a\0\2bb", bytes(8) + b"\1\2")
    key, value, *_ = checkpoint_record("g", "a.t", 2, 5, 7, "é")
    assert key == b"\0\1g\0\3a.t\0\0\0\2"
    assert value == bytes(9) + b"\5" + bytes(7) + b"\7\0\2\xc3\xa9"
