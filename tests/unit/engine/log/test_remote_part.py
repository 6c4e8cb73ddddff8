"""A log whose first records are only in remote storage: reading, truncation, recovery, and a follower's restart."""

from __future__ import annotations

from itertools import count
from random import Random

import pytest
from support.generators.logs import NOW, append, batch, end_transaction, numbered, open_log

from logctl.engine.log import producer_snapshot
from logctl.engine.log.log import LogConfig
from logctl.engine.log.remote_part import MARK
from logctl.engine.simulation.disk import ProcessEnds, SimulatedDisk
from logctl.wire import errors
from logctl.wire.errors import WireError

PATH = "/data/orders-0"
TIERED = LogConfig(remote_storage_enable=True)
EPOCHS = [(0, 0), (2, 3), (5, 6)]


def new_disk(seed=0):
    disk = SimulatedDisk(Random(seed))
    disk.mkdirs("/data")
    disk.sync_dir("")
    return disk


def three_segments(disk):
    """From the offsets 0, 3 and 6. Producer 1 writes only to the first; the transaction of 2 is open from 3 to 7."""
    log = open_log(disk, PATH, config=TIERED)
    append(log, numbered(1, 0, 3), epoch=0)
    log.appender.roll(NOW)
    append(log, numbered(2, 0, 3, transactional=True), epoch=2)
    log.appender.roll(NOW)
    append(log, batch(), epoch=5)
    end_transaction(log, 2, commit=False, epoch=5)
    log.flush()
    return log


def recovered(disk, **options):
    return open_log(disk, PATH, **{"config": TIERED, "clean": False} | options)


def bounds(log):
    return log.start_offset, log.local_start_offset, log.end_offset


def crashes(prepare, change):
    """The recovered log after a kill and after power failures at each step of the change, and after its end."""
    for steps in count():
        for seed in range(3):
            log = prepare(disk := new_disk(seed))
            disk.end_after(steps, power=bool(seed))
            try:
                change(log)
            except ProcessEnds:
                yield recovered(disk.survivor())
            else:
                yield recovered(disk.crash())
                return


def test_a_read_of_the_remote_part_says_where_the_records_are():
    log = three_segments(new_disk())
    log.tiering.remove_uploaded(7, NOW)
    log.delete_before(2)
    for offset, code in (1, errors.OFFSET_OUT_OF_RANGE), (5, errors.OFFSET_MOVED_TO_TIERED_STORAGE):
        with pytest.raises(WireError) as raised:
            log.read(offset, 1000, 8)
        assert raised.value.code == code
    assert (bounds(log), log.retention.apply(NOW * 2)) == ((2, 6, 8), [])


def test_a_crash_while_uploaded_segments_are_removed_loses_no_state():
    logs = list(crashes(three_segments, lambda log: log.tiering.remove_uploaded(6, NOW)))
    assert {log.local_start_offset for log in logs} == {0, 3, 6}
    for log in logs:
        assert (log.start_offset, log.end_offset, log.epochs.entries) == (0, 8, EPOCHS)
        assert [entry[:3] for entry in log.aborted_transactions(6, 8)] == [(2, 3, 7)]
        assert log.producers.get(1) is not None
        assert log.tiering.has_remote_mark or not log.has_remote_part


@pytest.mark.parametrize("content", [None, b"damaged"])
def test_the_producers_at_the_local_start_do_not_depend_on_an_unflushed_snapshot(content):
    log = three_segments(disk := new_disk())
    log.close(clean=True)
    disk.remove(path := f"{PATH}/{6:020d}.snapshot")
    if content:
        disk.write_file(path, content)
    log = recovered(disk, clean=True, recovery_point=8)
    log.tiering.remove_uploaded(6, NOW)
    assert log.tiering.remote_part().producers.first_unstable_offset == 3
    assert log.tiering.remote_part().producers.get(1) is not None


def test_a_crash_during_a_restart_leaves_the_old_records_or_none_or_the_whole_remote_part():
    leader = three_segments(new_disk())
    leader.tiering.remove_uploaded(6, NOW)

    def follower(disk):
        log = open_log(disk, PATH, config=TIERED)
        append(log, batch(2))
        log.flush()
        return log

    logs = list(crashes(follower, lambda log: log.truncation.restart_behind(leader.tiering.remote_part(), NOW)))
    assert {bounds(log) for log in logs} == {(0, 0, 2), (0, 0, 0), (0, 6, 6)}
    assert bounds(logs[-1]) == (0, 6, 6)
    for log in logs:
        expected = {0: ([], None), 2: ([(0, 0)], None), 6: (EPOCHS[:2], 3)}[log.end_offset]
        assert (log.epochs.entries, log.producers.first_unstable_offset) == expected


def test_the_start_offset_is_the_later_of_mark_and_checkpoint():
    log = three_segments(disk := new_disk())
    log.delete_before(2)
    log.tiering.remove_uploaded(6, NOW)
    log.close(clean=True)
    assert [recovered(disk, log_start_offset=noted).start_offset for noted in (None, 1, 4)] == [2, 2, 4]
    assert bounds(recovered(disk, config=LogConfig())) == (6, 6, 8)


def test_a_truncation_within_the_remote_part_empties_the_log():
    log = three_segments(disk := new_disk())
    log.tiering.remove_uploaded(6, NOW)
    log.truncation.truncate_to(4)
    assert bounds(log) == bounds(recovered(disk.crash())) == (0, 0, 0)
    assert MARK not in disk.listdir(PATH)


def test_an_export_has_the_epochs_and_the_producers_as_of_its_end():
    log = three_segments(new_disk())
    export = log.tiering.export(*log.tiering.closed_segment_at(4))
    producers = producer_snapshot.decode(export.inspect(lambda size_bytes: None).producers)
    assert (export.start_offset, export.end_offset, export.epochs) == (3, 6, EPOCHS[:2])
    assert (len(producers), producers.first_unstable_offset) == (2, 3)
    assert log.tiering.closed_segment_at(6) is None


def test_a_prepared_removal_leaves_every_flush_to_the_flusher(monkeypatch):
    log = three_segments(disk := new_disk())
    assert not log.tiering.prepare_removal(6)
    log.flush()
    assert log.tiering.prepare_removal(6)
    with monkeypatch.context() as patch:
        for name in ("sync_dir", "write_file", "open"):
            patch.setattr(type(disk), name, lambda *arguments, name=name, **options: pytest.fail(name))
        assert log.tiering.remove_uploaded(6, NOW)
    assert (log.start_offset, log.local_start_offset, log.tiering.has_remote_mark) == (0, 6, True)
