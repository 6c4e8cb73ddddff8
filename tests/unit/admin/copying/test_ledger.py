"""The list of sent offsets never counts a record as sent that was not, and never forgets one unnoticed."""

import random

import pytest

from logctl.admin.copying.ledger import SentRecords
from logctl.admin.copying.offset_sets import OffsetSet

END = 60


def members(offsets):
    return {offset for span in offsets.ranges() for offset in range(*span)}


@pytest.mark.parametrize("seed", range(20))
def test_ranges_behave_as_sets_of_offsets(seed):
    dice = random.Random(seed)
    one, other = ({*dice.sample(range(END), dice.randrange(END))} for _ in range(2))
    ranges, (first, end) = OffsetSet.of_each(one), sorted(dice.sample(range(END), 2))
    assert members(ranges.union(OffsetSet.of_each(other))) == one | other
    assert members(ranges.within(first, end)) == one & {*range(first, end)}
    assert members(ranges.gaps(first, end)) == {*range(first, end)} - one
    assert {offset for offset in range(END) if ranges.has(offset)} == one
    assert ranges.first_outside(first) == min({*range(first, END + 1)} - one)
    assert OffsetSet.of_steps(ranges.steps()) == ranges


@pytest.mark.parametrize("seed", range(4))
def test_a_copy_leaves_out_what_was_sent_or_is_refused_although_the_list_is_limited(seed):
    dice, size = random.Random(seed), 30_000
    matches = {digest: {*dice.sample(range(size), count)} for digest, count in (("a", 50), ("b", 9000), ("c", 9000))}
    entry, sent = SentRecords(), set()
    for _ in range(12):
        digest, (first, end) = dice.choice("abc"), sorted(dice.sample(range(size), 2))
        if entry.may_repeat(digest, first, end):
            continue
        selected = matches[digest] & {*range(first, end)}
        new = selected - members(entry.left_out(digest))
        assert new == selected - sent
        sent |= new
        text = entry.after(digest, OffsetSet((first, end)), OffsetSet.of_each(new)).text()
        assert len(text) <= 4096
        entry = SentRecords.parse(text)


@pytest.mark.parametrize("text", ["", "not base64", "eJyrrgUAAXUA+Q=="])
def test_foreign_metadata_is_no_list(text):
    with pytest.raises(ValueError, match=r"\w"):
        SentRecords.parse(text)
