"""The commands that lag verdicts advise."""

import pytest

from logctl.admin.lag.words import remedy_of


@pytest.mark.parametrize("is_shared", [False, True])
def test_an_offset_past_the_end_gets_first_the_reset_that_skips_nothing(is_shared):
    first, earliest, second, latest, _ = remedy_of("out-of-range", "sg", "t", 0, is_shared).split("`")
    assert "skip nothing" in first
    assert earliest == "logctl group reset sg --topic t:0 --to-earliest"
    assert "skip all records written since the loss" in second
    assert latest == "logctl group reset sg --topic t:0 --to-latest"
