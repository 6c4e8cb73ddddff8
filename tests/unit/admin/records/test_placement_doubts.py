"""Where a single record goes, and the warnings about keys that may be separated or replaced."""

from types import SimpleNamespace

import pytest

from logctl.admin.records import key_placement, single_write
from logctl.admin.records.loading import checks
from logctl.admin.records.placement_rule import (
    KeyLayout,
    PartitionerChoice,
    Placement,
    choose_placement,
    placement_doubt,
    returned_keys_doubt,
)
from logctl.client.deadline import Deadline
from logctl.client.producing.partitioner import partition_for
from logctl.common.errors import AccessDenied, Unreachable, UsageError
from logctl.wire.records import NewRecord

NO_CHOICE = PartitionerChoice()


def keys(partitioner, count, first=0):
    return {(key, partition_for(key, count, partitioner)) for key in (b"k%d" % (first + n) for n in range(30))}


MURMUR, CRC, EMPTY = KeyLayout(keys("murmur2", 4), 4), KeyLayout(keys("crc32", 4, 100), 4), KeyLayout((), 4)
BY_HAND = {(b"h%d" % number, number % 4) for number in range(30)}


@pytest.mark.parametrize(
    ("target", "source", "placement", "warns"),
    [
        (EMPTY, CRC, ("crc32", True), False),
        (MURMUR, CRC, ("murmur2", False), False),
        (MURMUR, KeyLayout(BY_HAND, 4), ("murmur2", True), True),
        (MURMUR, KeyLayout(BY_HAND, None), ("murmur2", True), True),
        (MURMUR, KeyLayout({(key, number % 3) for key, number in BY_HAND}, None), ("murmur2", False), False),
        (EMPTY, KeyLayout(BY_HAND, 5), ("murmur2", False), True),
        (EMPTY, KeyLayout(keys("crc32", 4), None), ("crc32", True), False),
        (EMPTY, KeyLayout(keys("crc32", 3), None), ("crc32", False), False),
        (EMPTY, KeyLayout(BY_HAND, None), ("murmur2", True), False),
        (EMPTY, KeyLayout(BY_HAND, None, 4), ("murmur2", False), True),
        (EMPTY, KeyLayout({(key, number % 3) for key, number in BY_HAND}, None), ("murmur2", True), True),
    ],
)
def test_records_keep_their_partitions_only_where_their_keys_belong(target, source, placement, warns):
    assert choose_placement(NO_CHOICE, target, source) == placement
    assert bool(placement_doubt("t", Placement(*placement), NO_CHOICE, target, source, "")) is warns


@pytest.mark.parametrize(
    ("returned", "target", "advised"),
    [
        (keys("murmur2", 4, 200), MURMUR, None),
        (keys("murmur2", 3, 200), MURMUR, "murmur2"),
        (keys("crc32", 3), EMPTY, "crc32"),
        (BY_HAND, EMPTY, None),
        (BY_HAND, CRC, "crc32"),
    ],
)
def test_dead_letters_warn_if_their_keys_now_belong_elsewhere(returned, target, advised):
    warning = returned_keys_doubt("t", returned, target, "murmur2")
    assert warning.endswith(f"--partitioner {advised}") if advised else not warning


def test_a_copy_keeps_the_order_of_keys_and_dead_letters_keep_their_partitions(monkeypatch):
    monkeypatch.setattr(key_placement, "configured_partitioner", lambda *_: None)
    monkeypatch.setattr(key_placement, "topic_layout", lambda _, topic, count=None: CRC if topic == "b" else EMPTY)
    session = SimpleNamespace(cluster=None, target=None, connection_settings=None, deadline=Deadline(5))
    counts = dict.fromkeys("abc", 4)
    assert key_placement.copy_placement(session, session, None, counts, None) == ("crc32", True)
    assert key_placement.copy_placement(session, session, None, counts, "murmur2") == ("murmur2", False)
    with pytest.raises(UsageError, match="order"):
        key_placement.copy_placement(session, session, "s", counts, "random")


@pytest.mark.parametrize(
    ("key", "present", "advice"),
    [
        (b"42", [bytes(8)], "--key-format long"),
        (b"42", [bytes(4)], "--key-format int"),
        (b"42", [bytes(6)], "--encode-key"),
        (b"42", [bytes(8), b"text"], ""),
        (b"42", [], ""),
    ],
)
def test_a_key_of_text_among_binary_keys_is_reported(key, present, advice):
    target = SimpleNamespace(topic="t", sampled_keys=lambda: [(own, 0) for own in present])
    assert [advice in found.advice for found in checks._text_key_consequence(target, key)] == [True] * bool(advice)


def placed(monkeypatch, value, partition, holders, target=CRC):
    def search(*_):
        if isinstance(holders, Exception):
            raise holders
        return {b"k0": holders} if holders else {}

    monkeypatch.setattr(single_write, "check_target", lambda *_: None)
    monkeypatch.setattr(key_placement, "partition_count", lambda *_: 4)
    monkeypatch.setattr(key_placement, "topic_layout", lambda _, topic: target if topic == "t" else CRC)
    monkeypatch.setattr(key_placement, "tombstones_need_search", lambda *_: True)
    monkeypatch.setattr(key_placement, "held_ranges", lambda *_: {})
    monkeypatch.setattr(key_placement, "partitions_with_keys", search)
    found = single_write.place_record(None, NewRecord(b"k0", value), "t", partition, NO_CHOICE, Deadline(5), "s")
    return found.partitions, bool(found.warning)


HOME = partition_for(b"k0", 4, "crc32")


@pytest.mark.parametrize(
    ("value", "partition", "holders", "expected"),
    [
        (b"v", None, {0, 3}, ((HOME,), False)),
        (None, None, {0, 3}, ((0, 3), False)),
        (None, None, set(), ((HOME,), True)),
        (None, None, AccessDenied("no"), ((HOME,), True)),
        (None, 0, {0}, ((0,), False)),
        (None, 0, {0, 3}, ((0,), True)),
        (None, 0, Unreachable("down"), ((0,), True)),
    ],
)
def test_a_tombstone_reaches_every_partition_with_its_key_or_warns(monkeypatch, value, partition, holders, expected):
    assert placed(monkeypatch, value, partition, holders) == expected


def test_a_tombstone_whose_search_fails_is_not_placed_by_a_guess(monkeypatch):
    with pytest.raises(Unreachable):
        placed(monkeypatch, None, None, Unreachable("down"))


def test_a_copied_record_gets_the_hash_of_its_source_in_an_empty_topic(monkeypatch):
    assert placed(monkeypatch, b"v", None, set(), EMPTY) == ((HOME,), False)


@pytest.mark.parametrize(("configured", "expected"), [(None, "murmur2"), ("crc32", "crc32")])
def test_a_record_without_a_key_is_left_to_the_configured_partitioner(monkeypatch, configured, expected):
    monkeypatch.setattr(single_write, "check_target", lambda *_: None)
    choice = PartitionerChoice(None, configured)
    assert single_write.place_record(None, NewRecord(None, b"v"), "t", None, choice, Deadline(5)) == (
        (None,),
        "",
        expected,
    )


def test_an_export_that_another_hash_has_placed_is_placed_again_by_the_targets_hash():
    assert choose_placement(NO_CHOICE, MURMUR, KeyLayout(keys("crc32", 4), None)) == ("murmur2", False)


@pytest.mark.parametrize(
    ("source", "choice", "warns"),
    [
        (KeyLayout(BY_HAND, 5), NO_CHOICE, True),
        (KeyLayout(BY_HAND, 5), PartitionerChoice(None, "murmur2"), False),
        (KeyLayout((), 5), NO_CHOICE, False),
        (None, NO_CHOICE, False),
    ],
)
def test_a_guessed_partitioner_warns_unless_it_was_chosen_or_no_key_is_copied(source, choice, warns):
    assert bool(placement_doubt("t", Placement("murmur2"), choice, EMPTY, source, "")) is warns


def test_a_key_that_the_target_has_in_another_partition_warns_without_any_hash():
    source, target = KeyLayout({(b"a", 0)}, 2), KeyLayout({(b"a", 1)}, 2)
    assert placement_doubt("t", Placement("murmur2", True), NO_CHOICE, target, source, "")
    assert not placement_doubt("t", Placement("murmur2", True), NO_CHOICE, source, source, "")


@pytest.mark.parametrize(("returned", "has_grown"), [(keys("murmur2", 3, 200), True), (BY_HAND, False)])
def test_added_partitions_are_blamed_only_if_the_letters_fit_a_lower_count(returned, has_grown):
    assert ("partitions were added" in returned_keys_doubt("t", returned, MURMUR, "murmur2")) is has_grown


def test_a_letter_whose_key_lies_in_another_partition_warns_without_an_evident_hash():
    target = KeyLayout(BY_HAND, 4)
    misplaced = {(key, (number + 1) % 4) for key, number in BY_HAND}
    assert returned_keys_doubt("t", misplaced, target, "murmur2")
    assert not returned_keys_doubt("t", BY_HAND, target, "murmur2")


def test_an_export_of_a_few_keys_cannot_show_the_partitions_of_its_source():
    assert placement_doubt("t", Placement("murmur2", True), NO_CHOICE, EMPTY, KeyLayout({(b"a", 3)}, None), "")
