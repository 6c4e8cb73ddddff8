"""The address of a topic, a partition or a record."""

import pytest

from logctl.common.errors import UsageError
from logctl.tui.records.record_address import parse_address


@pytest.mark.parametrize(
    ("text", "address"),
    [
        ("orders-2", ("orders-2", None, None)),
        ("orders-2@7", ("orders", 2, 7)),
        ("orders-2:1@7", ("orders-2", 1, 7)),
        (f"t:0@{(1 << 63) - 1}", ("t", 0, (1 << 63) - 1)),
    ],
)
def test_a_number_behind_a_dash_is_a_partition_only_before_an_offset(text, address):
    assert parse_address(text) == address


@pytest.mark.parametrize("text", ["t@7", "t:0@", "t:0@-1", "t:0@\u0667", f"t:0@{1 << 63}", "t:0@" + "0" * 20])
def test_an_offset_needs_a_partition_and_must_be_a_long(text):
    with pytest.raises(UsageError):
        parse_address(text)
