"""A replica's read of recent batches gives the same range as the search in its log."""

import random

import pytest
from support.fakes.in_memory_broker import InMemoryBroker, batch

from logctl.wire.errors import WireError


def outcome(read, *arguments):
    try:
        found = read(*arguments)
    except WireError as error:
        return error.code
    return None if found is None or found.file is None else (found.file.path, found.position, found.length)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_reads_agree_across_rolls_trims_and_truncations(tmp_path, seed):
    rng, room = random.Random(seed), InMemoryBroker(tmp_path)
    room.create("orders")
    replica = room.replica("orders")
    log = replica.log
    for step in rng.choices(["append", "roll", "trim", "truncate"], [12, 1, 1, 1], k=60):
        if step == "append":
            replica.append(memoryview(batch(*[bytes(50)] * rng.randint(1, 2))), 1, room.now_ms)
            room.end_tick()
        elif step == "roll":
            log.appender.roll(room.now_ms)
        elif step == "trim":
            log.delete_before(log.end_offset - 2)
        else:
            replica.cut(max(log.start_offset, log.end_offset - 3))
        for _ in range(30):
            offset, up_to = (log.end_offset - rng.randint(-1, 8) for _ in range(2))
            arguments = offset, rng.choice([1, 200, 10_000]), up_to, rng.random() < 0.5
            assert outcome(replica.read, *arguments) == outcome(log.read, *arguments)
