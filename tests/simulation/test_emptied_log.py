"""A log that was emptied to begin at a later offset, as a follower's is for a snapshot, and then loses power."""

from __future__ import annotations

from random import Random

from support.generators.logs import append, batch, open_log

from logctl.engine.simulation.disk import SimulatedDisk

PATH = "/orders-0"


def test_an_emptied_log_has_no_leader_epoch_of_its_former_records() -> None:
    """With such an epoch a voter seemed to diverge below its snapshot, and never fetched again."""
    disk = SimulatedDisk(Random(1))
    log = open_log(disk, PATH)
    append(log, batch(3), epoch=7)
    log.flush()
    log.truncation.truncate_fully_at(100)
    recovered = open_log(disk.crash(), PATH, clean=False)
    assert (recovered.end_offset, recovered.leader_epoch) == (100, -1)
