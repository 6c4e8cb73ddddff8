"""A compacted log that loses power just after it has begun a new segment."""

from __future__ import annotations

from random import Random

from support.generators.logs import append, batch, open_log

from logctl.engine.log.log import LogConfig
from logctl.engine.simulation.cluster_invariants import batches_of
from logctl.engine.simulation.disk import SimulatedDisk


def test_the_lost_end_of_a_segment_never_passes_for_a_compaction_gap():
    """A follower would continue behind the gap, and be in sync without these records."""
    config = LogConfig(segment_bytes=200, cleanup_policy=frozenset({"compact"}))
    for seed in range(40):
        disk = SimulatedDisk(Random(seed))
        log = open_log(disk, "/orders-0", config=config)
        for _ in range(6):
            append(log, batch())
        recovered = open_log(disk.crash(), "/orders-0", clean=False, config=config)
        offsets = [offset for offset, _ in batches_of(recovered, 0, recovered.end_offset)]
        assert offsets == list(range(recovered.end_offset)), seed
