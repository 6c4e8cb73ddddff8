"""The offsets of groups after a restore that took two runs."""

from types import SimpleNamespace

from logctl.services.backup.admin.restore_copy import RestoredPartition


def test_a_group_continues_at_its_record_whichever_run_wrote_the_record():
    saved, first_run, second_run = [10, 11, 14, 15, 16, 17], [0, 1], [3, 4, 6, 7]  # markers take offsets 2 and 5
    partition = RestoredPartition(
        SimpleNamespace(index_of=saved.index, count=len(saved), end_offset=18),
        SimpleNamespace(count=len(first_run), offset_of=dict(enumerate(first_run)).get),
        SimpleNamespace(offset_of=dict(enumerate(second_run)).get),
    )
    assert [*map(partition.new_offset, saved)] == first_run + second_run
    assert [*filter(partition.keeps_distances, saved)] == [16, 17]
