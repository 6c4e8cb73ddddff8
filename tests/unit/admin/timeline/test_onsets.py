"""When a lag began, in groups that commit every few seconds."""

from random import Random

import pytest

from logctl.admin.timeline.onsets import lag_onsets
from logctl.admin.timeline.points import history_of


def history(seed, writes=lambda at_s: 100, capacity=lambda at_s: 200, commit_s=5, count=90):
    """Return 15 minutes in steps of 10 seconds."""
    random, points = Random(seed), []
    end = position = committed = next_commit_s = 0
    for at_s in range(1, 901):
        end += round(writes(at_s) * random.uniform(0.8, 1.2))
        position = min(end, position + capacity(at_s))
        if at_s >= next_commit_s:
            committed, next_commit_s = position, at_s + commit_s + (random.random() < 0.2)
        if at_s % 10 == 0:
            points.append((at_s * 1000, end, committed))
    times_ms, ends, positions = zip(*points[-count:], strict=True)
    past = history_of(times_ms, {("orders", 0): ends}, {("orders", 0): positions}, None)
    return past._replace(commit_interval_ms=commit_s * 1000)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("incident", "reason"),
    [
        ({"capacity": lambda at_s: 200 if at_s < 300 else 20}, "reads fell from"),
        ({"capacity": lambda at_s: 0 if 300 <= at_s < 400 else 200}, "reads fell from"),
        ({"writes": lambda at_s: 2000 if 300 <= at_s < 340 else 100}, "writes rose from"),
        ({"writes": lambda at_s: 50_000 if at_s == 303 else 100}, "writes rose from"),
        ({"writes": lambda at_s: 100 + 35 * (at_s >= 300), "capacity": lambda at_s: 200 * (at_s < 300)}, "reads fell"),
    ],
    ids=["a quota", "a stop", "a burst", "one large write", "a stall in a busier minute"],
)
def test_the_onset_has_its_time_and_its_reason(incident, reason):
    for seed in range(30):
        [onset] = lag_onsets(history(seed, **incident))
        assert 300_000 <= onset.at_ms <= 320_000
        assert onset.reason.startswith(reason)
        assert ", and" not in onset.reason


@pytest.mark.slow
@pytest.mark.parametrize(
    "group",
    [{}, {"commit_s": 60}, {"writes": lambda at_s: 0}, {"capacity": lambda at_s: 50}],
    ids=["keeps up", "rare commits", "idle", "behind from the start"],
)
def test_no_onset_is_invented(group):
    for seed in range(30):
        for count in (90, 20):
            assert lag_onsets(history(seed, **group, count=count)) == []
