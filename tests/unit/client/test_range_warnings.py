"""The warnings and refusals for ranges and names that cannot mean what was intended."""

import pytest

from logctl.client.consuming.consumer import _far_stop_warning
from logctl.client.names import refuse_partitions
from logctl.client.positions import Range, empty_range_warning, parse_position, time_stop_remark
from logctl.common.errors import UsageError


@pytest.mark.parametrize(
    ("start", "stop", "expected"),
    [
        ("2026-01-30", "2026-01-31", ""),
        ("5", "5", ""),
        ("2026-01-31", "end", ""),
        ("2026-01-31", "2026-01-30", "after its end"),
        ("2026-01-31", "2026-01-31", "--to 2026-02-01"),
        ("2026-01-31T12:00Z", "2026-01-31T12:00Z", "a later end"),
        ("9999-12-31", "9999-12-31", "a later end"),
    ],
)
def test_an_empty_range_of_times_is_reported(start, stop, expected):
    warning = empty_range_warning(parse_position(start), parse_position(stop))
    assert expected in warning if expected else not warning
    assert bool(time_stop_remark(parse_position(stop))) == ("-" in stop)


@pytest.mark.parametrize(("offset", "warns"), [(100_499, False), (100_500, True)])
def test_a_stop_far_beyond_every_partition_is_reported(offset, warns):
    assert bool(_far_stop_warning(offset, {("t", 0): Range(0, 5), ("t", 1): Range(0, 500)})) is warns


@pytest.mark.parametrize("name", ["t:0", "t:0,12"])
def test_partitions_are_refused_where_only_whole_topics_count(name):
    refuse_partitions(["t", "t0"])
    with pytest.raises(UsageError):
        refuse_partitions(["t", name])
