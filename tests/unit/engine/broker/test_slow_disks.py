"""When the flush times of a log directory make it slow."""

from __future__ import annotations

import pytest

from logctl.engine.broker.partitions.slow_disks import SlowDisks


def play(flushes_s):
    """Note one flush in each second, or none for None, and return the reported times and the logged lines."""
    lines, reported_ms = [], []
    disks = SlowDisks(lines.append)
    for second, flush_s in enumerate(flushes_s):
        if flush_s is not None:
            disks.note("/a", flush_s)
        disks.note("/b", 0.001)
        disks.judge(1000 * second)
        reported_ms.append(disks.flush_ms)
    return reported_ms, lines


def test_a_slow_disk_is_logged_once_when_it_begins_and_once_when_it_ends():
    reported_ms, lines = play([1.5, 0.01] * 100 + [0.01] * 60)
    assert reported_ms[12:200] == [{"/a": 1500}] * 188
    assert not reported_ms[-1]
    assert [line.split(",")[0] for line in lines] == [
        "The disk of /a is slow: a flush takes 1.5 s",
        "The disk of /a no longer delays writes",
    ]


def spaced(flushes_s, interval_s):
    return [entry for flush_s in flushes_s for entry in (flush_s, *[None] * (interval_s - 1))]


@pytest.mark.parametrize("afterwards", [spaced([0.01] * 9, 20), [None] * 600], ids=["repaired", "idle"])
def test_a_slow_disk_with_three_writes_a_minute_is_named_until_it_is_quick_or_idle(afterwards):
    reported_ms, lines = play(spaced([2.2] * 20, 20) + afterwards)
    assert reported_ms[80:400] == [{"/a": 2200}] * 320
    assert not reported_ms[-1]
    assert len(lines) == 2


@pytest.mark.parametrize(
    "flushes_s",
    [[0.4] * 200, [0, 40, 0], ([0.9] + [0] * 9) * 20, [40] + [None] * 700, spaced([3, 0, 0] * 20, 20)],
    ids=["busy", "stall", "peaks", "one flush", "peaks among few writes"],
)
def test_other_delays_are_no_slow_disk(flushes_s):
    reported_ms, lines = play(flushes_s)
    assert not any(reported_ms)
    assert not lines
