"""A listed reason counts the records that were deleted unread, whatever the verdict."""

from types import SimpleNamespace

import pytest

from logctl.admin.lag.listing import _reason


@pytest.mark.parametrize(
    ("word", "lost", "is_added"), [("stalled", (2, 3), True), ("stalled", (0, 0), False), ("expired", (2, 3), False)]
)
def test_deleted_records_are_added_to_a_reason_that_does_not_name_them(word, lost, is_added):
    partitions = [SimpleNamespace(is_shared=False, lost=count) for count in lost]
    reason, *additions = _reason(SimpleNamespace(word=word, reason="why"), partitions).split("; ")
    assert reason == "why"
    assert [addition.startswith("5 records deleted") for addition in additions] == [True] * is_added
