"""The leader epochs of uploaded segments decide which remote segments are the log's, so they must outlive them."""

from __future__ import annotations

from random import Random

from support.generators.logs import NOW, append, batch, open_log

from logctl.engine.log.log import LogConfig
from logctl.engine.simulation.disk import SimulatedDisk


def recovered(disk):
    return open_log(disk, "/data/orders-0", config=LogConfig(remote_storage_enable=True), clean=False)


def test_epochs_that_recovery_has_rebuilt_are_saved_before_their_segments_are_removed():
    disk = SimulatedDisk(Random(0))
    disk.mkdirs("/data")
    log = recovered(disk)
    for epoch in (1, 2, 3):
        append(log, batch(), epoch=epoch)
        log.appender.roll(NOW)
        if epoch == 1:
            log.flush()
    epochs = list(log.epochs.entries)

    log = recovered(disk.kill())
    if not log.tiering.prepare_removal(log.end_offset):
        log.flush()
    assert log.tiering.prepare_removal(log.end_offset)
    assert log.tiering.remove_uploaded(epochs[2][1], NOW)

    assert recovered(disk.kill()).epochs.entries == epochs
