"""Which dead letters of one original a redrive with --skip-superseded leaves out."""

import pytest

from logctl.admin.copying.origins import origin_headers
from logctl.admin.copying.superseded import SupersededLetters
from logctl.wire.records import Record

ORIGINAL = Record(7, 1000, b"k", b"broken", ())


@pytest.mark.parametrize(
    ("values", "sent_offset"),
    [
        pytest.param([b"broken"], 0, id="one failure"),
        pytest.param([b"broken", b"broken"], 1, id="two failures"),
        pytest.param([b"broken", b"fixed"], 1, id="one correction"),
        pytest.param([b"broken", b"fixed", b"fixed again"], 2, id="two corrections"),
        pytest.param([b"broken", b"fixed", b"fixed again", b"broken"], 2, id="a failure after the corrections"),
    ],
)
def test_only_the_last_correction_is_sent_or_else_the_last_dead_letter(values, sent_offset):
    letters, headers = SupersededLetters(), origin_headers(("pay", 2), ORIGINAL)
    for offset, value in enumerate(values):
        letters.add(0, Record(offset, 2000, b"k", value, headers), is_selected=True, was_sent=False)
    assert {letter.offset for letter in letters.selected()} == set(range(len(values))) - {sent_offset}


@pytest.mark.parametrize(
    ("letters", "writers", "sent"),
    [
        pytest.param("bad@0 bad@1", "aa", [0, 1], id="twins"),
        pytest.param("bad@0 bad@1", "ab", [1], id="a return has failed"),
        pytest.param("bad@0 bad@1", "a", [0, 1], id="an unknown producer"),
        pytest.param("bad@0 bad@1 good@0 good@1", "aa", [2, 3], id="corrected twins"),
        pytest.param("bad@0 bad@1 good@0", "aa", [1, 2], id="one corrected twin"),
        pytest.param("bad@0 bad@1 good@0", "ab", [2], id="a corrected return"),
        pytest.param("bad@0 bad@1 good@0", "", [2], id="a correction and unknown producers"),
        pytest.param("bad@0 bad@1 bad@2 bad@3", "aabb", [2, 3], id="both twins have failed again"),
    ],
)
def test_equal_originals_are_one_record_if_different_producers_wrote_them(letters, writers, sent):
    found, words = SupersededLetters(), [word.split("@") for word in letters.split()]
    for offset, (value, original) in enumerate(words):
        headers = origin_headers(("pay", 2), ORIGINAL._replace(offset=int(original)))
        found.add(0, Record(offset, 1000, b"k", value.encode(), headers), is_selected=True, was_sent=False)
    found.writers = {original: (ord(name), 0) for original, name in zip(found.equal_originals(), writers, strict=False)}
    assert sorted(set(range(len(words))) - {letter.offset for letter in found.selected()}) == sent


def test_an_offset_of_a_recreated_origin_is_another_original():
    letters = SupersededLetters()
    for offset, original in enumerate((ORIGINAL, ORIGINAL._replace(timestamp=5000, value=b"other"))):
        letter = Record(offset, 9000, original.key, original.value, origin_headers(("pay", 2), original))
        letters.add(0, letter, is_selected=True, was_sent=False)
    assert letters.selected() == []


@pytest.mark.parametrize(
    ("letters", "overtaken"),
    [
        pytest.param("k:bad@0 k:next@1 k:good@0", [2], id="a later record of the key"),
        pytest.param("k:bad@0 j:next@1 k:good@0", [], id="another key"),
        pytest.param("k:first@0 k:bad@1 k:good@1", [], id="the key's last record"),
        pytest.param(":bad@0 :next@1 :good@0", [], id="no keys"),
        pytest.param("k:bad@0 k:next@1 k:bad@0", [], id="no correction"),
    ],
)
def test_a_correction_behind_later_records_of_its_key_is_named(letters, overtaken):
    found = SupersededLetters()
    for offset, word in enumerate(letters.split()):
        key, value, original = word.replace("@", ":").encode().split(b":")
        headers = origin_headers(("pay", 2), ORIGINAL._replace(offset=int(original)))
        found.add(0, Record(offset, 1000, key or None, value, headers), is_selected=True, was_sent=False)
    assert [letter.offset for letter in found.overtaken_corrections()] == overtaken


def letters_of(text):
    """Each word is VALUE@OFFSET of a dead letter, after '+' if the copy selects it, or '<' if it has gone back."""
    found = SupersededLetters()
    for offset, word in enumerate(text.split()):
        value, original = word.lstrip("+<").split("@")
        headers = origin_headers(("pay", 2), ORIGINAL._replace(offset=int(original)))
        record = Record(offset, 1000, b"k", value.encode(), headers)
        found.add(0, record, is_selected=word[0] == "+", was_sent=word[0] == "<")
    return found


@pytest.mark.parametrize(
    ("text", "late"),
    [
        ("<bad@0 +good@0", [1]),
        ("bad@0 +good@0", []),
        ("<bad@0 good@0", []),
        ("<bad@0 +bad@0", []),
        ("<bad@0 +good@0 bad@1", []),
    ],
)
def test_a_correction_is_late_if_its_dead_letter_went_back_and_has_not_failed_again(text, late):
    assert [letter.offset for letter in letters_of(text).late_corrections()] == late


@pytest.mark.parametrize(("text", "count"), [("+bad@0", 0), ("bad@0 +bad@1", 2), ("bad@0 bad@1", 0)])
def test_producers_are_needed_only_for_equal_originals_that_the_copy_would_send(text, count):
    assert len(letters_of(text).equal_originals()) == count


def test_letters_outside_the_copy_are_neither_left_out_nor_overtake_a_correction():
    letters = letters_of("bad@0 other@1 +good@0")
    assert letters.selected() == letters.overtaken_corrections() == []
