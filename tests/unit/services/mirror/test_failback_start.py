"""Where a failback starts in a partition whose first records were deleted."""

import pytest

from logctl.services.mirror.model.failback import _after_trim
from logctl.services.mirror.model.progress import CopyPosition, UnmatchedRecords

FIRST = CopyPosition(b"s" * 16, b"t" * 16, 50, 30, timestamp_ms=1000)


@pytest.mark.parametrize(("start", "source_offset"), [(0, 50), (50, 50), (51, 51), (52, 50), (900, 50)])
def test_a_failback_passes_over_a_deleted_marker_but_not_over_deleted_records(start, source_offset):
    """A position before the partition's start makes the copier stop and report the loss."""
    assert _after_trim(FIRST, start) == FIRST._replace(source_offset=source_offset)


def test_a_partition_without_a_copy_has_no_marker_to_pass_over():
    first = FIRST._replace(timestamp_ms=-1)
    assert _after_trim(first, 51) == first


@pytest.mark.parametrize(("start", "records"), [(9, 3), (10, 0)])
def test_records_that_only_the_source_had_count_until_all_are_deleted(start, records):
    first = FIRST._replace(source_only=UnmatchedRecords(7, 10, 3))
    assert _after_trim(first, start).source_only.records == records
