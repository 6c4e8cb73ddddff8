"""Which remote segments count as the records of a log, after changes of leader and unclean elections."""

from __future__ import annotations

from itertools import groupby
from random import Random
from types import SimpleNamespace

from logctl.engine.broker.tiering.remote_log import RemoteLog
from logctl.engine.log.epochs import LeaderEpochs
from logctl.tier.catalogue import PartitionSegments
from logctl.tier.events import SegmentState
from logctl.tier.segment import RemotePartition, RemoteSegment

PARTITION = RemotePartition("events", bytes(16), 0)
LENGTH = 40


def epochs_of(history, start, end):
    """A history is the leader epoch of each offset."""
    return [(epoch, next(offsets)) for epoch, offsets in groupby(range(start, end), history.__getitem__)]


def histories(random):
    """Each later one parts from an earlier one, with an epoch of its own."""
    found = [[0] * LENGTH]
    for epoch in range(1, 5):
        parting = random.randrange(LENGTH)
        found.append(random.choice(found)[:parting] + [epoch] * (LENGTH - parting))
    return found


def test_the_chain_has_the_records_of_the_log_and_holes_only_where_no_segment_has_them():
    for random in map(Random, range(40)):
        all_histories, sources = histories(random), {}
        own, known, remote = all_histories[-1], PartitionSegments(PARTITION), RemoteLog()
        log = SimpleNamespace(start_offset=0, local_start_offset=random.randrange(LENGTH), end_offset=LENGTH)
        log.cut_count, log.epochs = 0, LeaderEpochs(epochs_of(own, 0, LENGTH))
        for _ in range(25):
            choice = random.random()
            if choice < 0.8:
                history, start = random.choice([own, *all_histories]), random.randrange(LENGTH)
                end = min(start + random.randint(1, 15), LENGTH)
                epochs = tuple(epochs_of(history, start, end))
                segment = RemoteSegment(PARTITION, random.randbytes(16), start, end, 100, 0, epochs, False, 1, 0)
                sources[segment] = history
                known.apply(segment.segment_id, SegmentState.COPY_STARTED, segment)
                known.apply(segment.segment_id, SegmentState.COPY_FINISHED, None)
            elif choice < 0.9 and known.finished:
                known.apply(random.choice(known.finished).segment_id, SegmentState.DELETE_STARTED, None)
            else:
                log.start_offset = min(log.start_offset + random.randrange(5), log.local_start_offset)
                log.epochs.truncate_from_start(log.start_offset)
            assert remote.update(log, known)
            check(remote, log, own, {segment: sources[segment] for segment in known.finished})


def check(remote, log, own, sources):
    pieces = list(remote.pieces(log.start_offset, LENGTH))
    by_offset = [(offset, one.segment) for one in pieces for offset in range(one.start_offset, one.end_offset)]
    assert [offset for offset, _ in by_offset] == list(range(log.start_offset, remote.end_offset))
    assert remote.end_offset >= log.local_start_offset
    assert remote.size_below(remote.end_offset) == sum(piece.size_bytes for piece in pieces)
    for _, end_offset, segment in remote.pieces(log.local_start_offset, LENGTH):
        assert end_offset == segment.end_offset, "a partly valid copy stands for a local segment"
    for offset, segment in by_offset:
        holders = [one for one in sources if one.start_offset <= offset < one.end_offset]
        holders = [one for one in holders if sources[one][offset] == own[offset]]
        assert segment in holders if segment else not holders and offset < log.local_start_offset
