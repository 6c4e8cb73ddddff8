"""Sums of past writes in which some partitions have gaps."""

from logctl.admin.timeline.cluster_writes import ClusterWrites


def test_a_sum_has_a_gap_only_where_a_busy_partition_is_unknown():
    rates = {("busy", 0): [None, 100, 100], ("quiet", 0): [1, None, 1]}
    writes = ClusterWrites([1, 2, 3], rates, is_complete=True)
    assert writes.total(rates) == [None, 100, 101]
    assert writes.total([("quiet", 0)]) == [1, None, 1]
