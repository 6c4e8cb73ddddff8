"""A job that runs `cluster health` again and again on one machine, over the recordings of real clients."""

from __future__ import annotations

from functools import cache

import pytest
from support.lag_stories.applications import APPLICATIONS, SITES, TOPIC_OF
from support.lag_stories.player import Player
from support.lag_stories.recording import FOLDER, Recording

pytestmark = pytest.mark.slow

EVERY_S = 57
DURATIONS_S = {group: site.duration_s for site in SITES.values() for group in site.topic_of}
GROUPS = [group for group, topic in TOPIC_OF.items() if APPLICATIONS[topic].fault != "open-transaction"]
"""An open transaction is not among the causes of groups."""
JOBS = [(group, EVERY_S) for group in GROUPS] + [(group, 290) for group in SITES["on-call"].topic_of if group in GROUPS]
WITHIN_S = {"flink-fraud": 180, "cron-reports": 240, "new-partitions": 330, "payout-batch": 180, "stock-sync": 270}
"""How long a fault takes to show, where that is longer than two minutes."""


@cache
def recording(group):
    return Recording(FOLDER / f"{group}.jsonl.xz")


@cache
def job(group, every_s):
    return Player(recording(group)).job(range(every_s, DURATIONS_S[group], every_s))


def warned(statements):
    return [at_s for at_s, statement in statements.items() if statement.warnings]


@pytest.mark.parametrize(("group", "every_s"), JOBS)
def test_only_a_sick_application_is_warned_of_in_time_and_then_in_every_run(group, every_s):
    fault_s, said = recording(group).began_s("sick"), job(group, every_s)
    due_s = fault_s + WITHIN_S.get(TOPIC_OF[group], 120) + every_s
    first_s = max(fault_s, min([due_s, *warned(said)]))
    assert warned(said) == [at_s for at_s in said if at_s >= first_s]


@pytest.mark.parametrize("group", [group for group in GROUPS if group in APPLICATIONS])
def test_runs_warn_in_the_same_rounds_as_a_watch(group):
    said = job(group, EVERY_S)
    assert warned(said) == warned(Player(recording(group)).watch(said))


def test_more_consumers_are_advised_only_while_they_can_share_the_load():
    def hot_partitions(group):
        rounds = (one.judged for one in job(group, EVERY_S).values() if one.warnings)
        return {tuple(number for number, row in enumerate(one.partitions) if row.hot_share) for one in rounds}

    assert (hot_partitions("stock-sync"), hot_partitions("fraud-score")) == ({(2,)}, {()})
    *_, last = job("stock-sync", EVERY_S).values()
    assert last.judged.verdict.reason.startswith("orders:2: ")
