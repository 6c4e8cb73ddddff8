"""A consumer that exits at a poison record without leaving its group, and that a supervisor starts again.

As with librdkafka on three brokers, each run waits for the dead member's session, and reads the partitions of those
brokers that answer before the poisoned partition's broker.
"""

from __future__ import annotations

import json
from random import Random

import pytest
from support.lag_stories.player import Player
from support.lag_stories.recording import Recording

pytestmark = pytest.mark.slow

PARTITIONS, POISONED = 6, 3
FAULT_S, RUN_S, RESTART_S, DURATION_S = 120, 47, 10, 1000
NAMED_FROM_S = FAULT_S + 4 * RUN_S


def samples(random):
    committed, commit_t = [None] * PARTITIONS, [None] * PARTITIONS
    for at_s in range(DURATION_S):
        run, phase_s = divmod(max(0, at_s - FAULT_S), RUN_S)
        read = range(PARTITIONS) if at_s <= FAULT_S and at_s and at_s % 5 == 0 else []
        if run and phase_s == 1:
            order = [number for broker in random.sample(range(3), 3) for number in (broker, broker + 3)]
            read = order[: order.index(POISONED)]
        for number in read:
            committed[number], commit_t[number] = at_s // 3, at_s
        is_stable = phase_s < RESTART_S
        yield {
            "t": at_s,
            "state": "STABLE" if is_stable else "PREPARING_REBALANCING",
            "members": {run: list(range(PARTITIONS))} if is_stable else {run: [], run + 1: []},
            "generation": [run, [str(run)]],
            "end": [at_s // 3] * PARTITIONS,
            "held": [0] * PARTITIONS,
            "committed": committed,
            "commit_t": commit_t,
        }


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize("viewer", ["command", "watcher", "late watcher"])
def test_the_stall_stays_named_while_other_partitions_move(tmp_path, viewer, seed):
    path = tmp_path / "crash-loop.jsonl"
    path.write_text("\n".join(map(json.dumps, samples(Random(seed)))))
    player, times_s = Player(Recording(path)), range(2, DURATION_S - 30, 30)
    if viewer == "late watcher":
        times_s = range(NAMED_FROM_S + 12 * seed, DURATION_S, 5)
    said = player.watch(times_s) if "watcher" in viewer else {at_s: player.command(at_s) for at_s in times_s}
    due = [statement for at_s, statement in said.items() if at_s >= NAMED_FROM_S]
    assert {tuple(title.split(" ", 2)[2] for title in statement.warnings) for statement in due} == {
        ("is stalled and keeps restarting",)
    }
    remedies = (remedy for statement in said.values() for cause in statement.causes for remedy in cause["remedies"])
    skips = [remedy["command"] for remedy in remedies if remedy["change"] == "group reset"]
    assert {f":{POISONED} " in command for command in skips} == {True}
    assert due[-1].offers_skip
