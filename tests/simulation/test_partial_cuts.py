"""Two of three nodes cannot reach each other, but both reach the third: writes with acks=all go on."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import count
from typing import Any

import pytest
from support.fakes.scripted_cluster import Script, ScriptedCluster, start_with_topic

CUT_S = 10.0
GOES_ON_WITHIN_S = 5.0


class DefaultCluster(ScriptedCluster):
    has_default_timeouts = True


def _write(cluster: ScriptedCluster, values: Iterator[int]) -> Script:
    """Write to the known leader until a record is acknowledged, with a new attempt every half second."""
    answers: list[list[Any]] = []
    while not any(produced and not produced[0].error_code for produced in answers):
        answers.append(cluster.produce(cluster.partition.leader, next(values)))
        yield 0.5 if len(answers) > 1 else 0.1


@pytest.mark.slow
@pytest.mark.parametrize("governor", ["the third", "the leader", "the follower"])
def test_writes_go_on_while_a_follower_cannot_reach_the_leader(governor: str) -> None:
    cluster, values = DefaultCluster({"min.insync.replicas": "2"}), count(1)

    def script() -> Script:
        yield cluster.all_unfenced
        first = cluster.controller_id()
        second, third = first % 3 + 1, (first + 1) % 3 + 1
        leader, follower, other = {
            "the third": (second, third, first),
            "the leader": (first, second, third),
            "the follower": (second, first, third),
        }[governor]
        yield from start_with_topic(cluster, [leader, follower, other])
        yield from _write(cluster, values)
        pairs = [(leader, follower), (follower, leader)]
        for pair in pairs:
            cluster.faults.cables[pair].cut()
        cut_s = cluster.time()
        yield from _write(cluster, values)
        assert cluster.time() - cut_s < GOES_ON_WITHIN_S
        yield CUT_S
        yield from _write(cluster, values)
        cluster.faults.mend(pairs)
        yield lambda: len(cluster.partition.isr) == 3

    cluster.run_script(script())
