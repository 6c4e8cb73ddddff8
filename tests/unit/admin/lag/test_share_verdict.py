"""Verdicts and figures of share groups, from samples as data."""

from __future__ import annotations

import random
from types import SimpleNamespace

import pytest

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag, ShareState
from logctl.admin.groups.share_lag import share_lag
from logctl.admin.groups.stored_offsets import StoredOffset
from logctl.admin.lag.alerts import alerts
from logctl.admin.lag.listing import group_item
from logctl.admin.lag.model import LagModel
from logctl.client.admin.group_kinds import NOWHERE, SHARE, Group, Member
from logctl.client.admin.share_windows import ReportedWindow, ShareReport, StoredFront

WORKER = Member("m-1", None, "worker", "/h", {"jobs": (0,)}, kind=SHARE, subscribed=("jobs",))


def queue(start, lag, end, window=None, *, members=(WORKER,), first=0, stable=None):
    entry = PartitionLag("jobs", 0, start, -1, "", first, end if stable is None else stable, end, None, lag)
    group = Group("g", SHARE, "Stable", SHARE, "simple", NOWHERE, members)
    return GroupLag(group, (entry._replace(share=ShareState(members, window)),))


def item_after(look, span_s=200, every_s=5):
    window = LagModel()
    for at_s in range(0, span_s + 1, every_s):
        window.add(at_s, [last := look(at_s)])
    return group_item(window.judge(last), 0, False)


def reported(lag, report, first=0):
    """A group with the stored start offset 0 in a partition that ends at 300."""

    ends = SimpleNamespace(at=lambda *_: (first, 300, 300))
    stored = StoredOffset(0, 0, lag=lag if lag >= 0 else None)
    return share_lag(queue(0, 0, 0).group, {"jobs": [stored]}, report, ends)


def held(unfinished, count=1, limit=100):
    """A full window from offset 7 on."""
    return ReportedWindow(
        7, 7 + limit, limit, acquired=unfinished, finished=limit - unfinished, front_state="acquired",
        front_delivery_count=count, front_member_id="m-1",
    )  # fmt: skip


def counting(offset, deliveries, redeliveries):
    return ReportedWindow(offset, offset, 100, deliveries=deliveries, redeliveries=redeliveries)


@pytest.mark.slow
@pytest.mark.parametrize("every_s", [1, 5, 50])
@pytest.mark.parametrize(
    ("look", "word"),
    [
        (lambda s: queue(s, 0, s), "ok"),
        (lambda s: queue(10 * s, 20, 10 * s + 20), "ok"),
        (lambda s: queue(10 * s, 5000 - 10 * s, 5000), "ok"),
        (lambda s: queue(7, 1, 8 + s), "ok"),  # one long job, which others pass
        (lambda s: queue(s, 5000, 5000 + s), "behind"),
        (lambda s: queue(s, 5000 + s, 5000 + 2 * s), "falling-behind"),
        (lambda s: queue(7, 50, 57), "stalled"),
        (lambda s: queue(7, 50 + 100 * s - s % 3, 57 + 100 * s), "stalled"),  # the end is read after the lag
        (lambda s: queue(7, 50, 57, stable=7), "blocked"),
        (lambda s: queue(7, 50, 57, members=()), "stopped"),
        (lambda s: queue(7, 50, 57, members=(WORKER._replace(subscribed=("other",)),)), "unsubscribed"),
        (lambda s: queue(7, 50, 57, first=20), "expired"),
        (lambda s: queue(7, 0, 57, first=20), "ok"),  # the stored start offset trails
        (lambda s: queue(7, 204, 300, held(3)), "window-full"),
        (lambda s: queue(s, 0, s, counting(s, 5 * s, 4 * s)), "redelivering"),
        (lambda s: queue(s, 0, s, counting(s, 100 * s, 4 * s)), "ok"),
        (lambda s: queue(s, 0, s, counting(s, 5000 + s, 4000)), "ok"),
        (lambda s: queue(50, 0, 30), "out-of-range"),
        (lambda s: queue(50, None, 30, members=()), "out-of-range"),
        (lambda s: queue(None, None, 57), None),
        (lambda s: queue(None, None, 0), "ok"),
    ],
)
def test_verdicts_fit_a_queue(look, word, every_s):
    assert item_after(look, every_s=every_s)["diagnosis"] == word


@pytest.mark.parametrize(
    ("window", "end", "word"),
    [
        (held(1), 300, "window-full"),
        (held(3, count=2), 300, "window-full"),
        (held(3), 300, None),
        (held(90, count=2), 300, None),
        (held(1), 107, "ok"),
    ],
)
def test_one_sample_shows_a_held_window_unless_the_group_may_be_merely_busy(window, end, word):
    item = item_after(lambda s: queue(7, window.unfinished + end - 107, end, window), span_s=0)
    assert item["diagnosis"] == word


def test_a_full_window_names_its_record_and_the_command_that_shows_it():
    item = item_after(lambda s: queue(7, 194, 300, held(1)), span_s=0)
    assert (item["verdict"], "offset 7 (delivery 1, acquired by worker" in item["reason"]) == ("stalled", True)
    assert "`logctl group peek g --topic jobs:0`" in item["remedy"]
    assert item["share"] == {"waiting": 193, "in_flight": 1, "available_again": 0, "redelivered": 0, "given_up": None}


def test_without_a_window_the_figures_are_unknown_and_the_start_offset_is_the_front():
    item = item_after(lambda s: queue(7, 50, 57), span_s=0)
    assert set(item["share"].values()) == {None}
    front = item["partitions"][0]["share"]["front"]
    assert (front["offset"], front["state"], front["delivery_count"]) == (7, None, None)


def test_a_reset_is_no_stall_and_no_negative_rate():
    item = item_after(lambda s: queue(0, 900, 900) if s >= 190 else queue(s, 900 - s, 900))
    assert (item["diagnosis"], item["commit_rate"]) == (None, 0)


@pytest.mark.parametrize(("first", "expected"), [(0, (7, 194, 0)), (200, (0, 290, 190))])
def test_the_window_is_newer_than_the_stored_state_but_must_not_hide_deleted_records(first, expected):
    [entry] = reported(290, ShareReport({("jobs", 0): held(1)}), first).partitions
    assert (entry.committed, entry.lag, entry.lost) == expected


@pytest.mark.parametrize(
    ("lag", "front", "expected"),
    [
        (300, None, (0, None, 0)),
        (10, None, (0, 290, 290)),
        (10, StoredFront(0, 7, True), (7, None, 7)),
        (10, StoredFront(0, 7, False), (7, 290, 290)),
        (10, StoredFront(0, 295, True), (290, None, 290)),
        (0, None, (0, None, 0)),
    ],
)
def test_the_time_lag_is_taken_at_the_latest_offset_that_the_front_can_have(lag, front, expected):
    [entry] = reported(lag, ShareReport(fronts={("jobs", 0): front} if front else {})).partitions
    assert (entry.committed, entry.share.front_until, entry.aged_offset) == expected


@pytest.mark.parametrize(("limit", "holds"), [(">1s", True), (">1h", False), ("<1h", False)])
def test_a_minimum_time_lag_only_proves_that_a_limit_is_exceeded(limit, holds):
    item = item_after(lambda s: reported(10, ShareReport()), span_s=0) | {"time_lag_ms": 5000}
    assert alerts(None, limit, None).holds(item) == holds


def test_three_seconds_show_a_window_that_several_records_hold():
    assert item_after(lambda s: queue(7, 196, 300, held(3)), span_s=3, every_s=1)["diagnosis"] == "window-full"


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_a_group_that_finishes_its_jobs_in_any_order_within_seconds_is_always_ok(seed):
    chance, window, done_s = random.Random(seed), LagModel(), []
    for at_s in range(300):
        done_s += [at_s + chance.uniform(0, 4) for _ in range(chance.randint(5, 20))]
        unfinished = [offset for offset, end_s in enumerate(done_s) if end_s > at_s]
        if chance.random() < 0.3:
            window.add(at_s, [look := queue(unfinished[0], len(unfinished), len(done_s))])
            assert window.judge(look).verdict.word in (
                ("ok",) if at_s > 40 else ("ok", None, "behind", "falling-behind")
            )
