"""What a watch announces: the state machine, and the difference between an ended and an unchecked cause."""

from __future__ import annotations

import random
from functools import partial

import pytest
from support.fakes.cluster_views import NOW_MS, SOUND, WITHOUT_2, backlog

from logctl.admin.health.causes.evidence import GROUPS, Evidence
from logctl.admin.health.causes.model import cause, change_remedy, read_remedy
from logctl.admin.health.findings import not_permitted
from logctl.admin.health.notifications import endings
from logctl.admin.health.notifications.problems import (
    FLAPPING_MS,
    OUTAGE_MS,
    Problem,
    WatchRound,
    WatchState,
    advance,
    after_delivery,
    after_restart,
)
from logctl.common.errors import AccessDenied, DeadlineExceeded

DOWN = cause("broker-down", "warning", "broker 2", "Broker 2 is down", "")
STALLED = cause("group-stalled", "warning", "group fraud", "Group fraud is stalled", "")
SLOW = cause("group-falling-behind", "warning", "group fraud", "Group fraud keeps rebalancing", "")
STOPPED = cause("group-stopped", "warning", "group fraud", "Group fraud has no members", "")
LOSING = cause("group-losing-records", "warning", "group fraud", "Group fraud may lose unread records", "")
DAMAGED = cause("other", "warning", "topic orders", "A log has damaged records", "")
CRITICAL, MUTED = {"severity": "critical"}, {"muted_until_ms": 1}


class Watch:
    """Plays rounds that are 30 s apart, and returns the transitions of each message."""

    def __init__(self):
        self.state, self.now_ms = WatchState(), NOW_MS

    def __call__(self, rounds, *causes, recovered=True):
        messages = []
        for _ in range(rounds):
            self.now_ms += 30_000
            state = advance(self.state, WatchRound(self.now_ms, 30_000, causes, lambda _: recovered))
            messages.append(" ".join(event.transition for event in state.outbox))
            self.state = after_delivery(state, state.outbox)
        return list(filter(None, messages))


def test_a_problem_begins_worsens_and_ends_once():
    watch = Watch()
    assert watch(1, DOWN) + watch(9) == []
    assert watch(9, DOWN) == ["began"]
    assert watch(2, DOWN | CRITICAL) + watch(2, DOWN) + watch(2, DOWN | CRITICAL) == ["worsened"]
    assert [extent for extent in range(1, 20) if watch(1, DOWN | {"extent": extent})] == [2, 4, 8, 16]
    assert watch(99, recovered=None) + watch(4) == []
    assert watch(200) == ["ended"]
    assert watch.state == WatchState([], [])


@pytest.mark.parametrize(("present", "absent", "sent"), [(1, 1, ["began"]), (2, 30, ["began", "ended", "returned"])])
def test_flapping_repeats_no_message(present, absent, sent):
    watch = Watch()
    assert [message for _ in range(30) for message in watch(present, STALLED) + watch(absent)] == sent
    assert watch(121) == ["ended"]


def stalled_at(offset, *, has_skip=False):
    show = read_remedy("show", ["record", "consume"], {"topic": "orders", "partition": 0, "offset": offset})
    skip = change_remedy("skip", "group reset", groups=["fraud"], topic=["orders:0"], to_offset=offset + 1)
    return STALLED | {"remedies": [show, skip] if has_skip else [show]}


@pytest.mark.parametrize(("first", "sent"), [(STALLED, ["began"]), (SLOW, ["began", "worsened"])])
def test_a_group_is_one_problem_whatever_keeps_it_from_reading(first, sent):
    watch, phases = Watch(), (first, SLOW, STOPPED, SLOW | {"severity": "info"}, STALLED, SLOW)
    assert [message for phase in phases for message in watch(9, phase, recovered=None)] == sent
    assert watch(5) == ["ended"]


def test_a_threat_of_loss_worsens_the_problem_of_its_group_and_hides_no_skip():
    watch = Watch()
    assert watch(9, SLOW) + watch(9, LOSING) + watch(9, LOSING, stalled_at(12)) == ["began", "worsened", "worsened"]
    assert watch(9, LOSING, stalled_at(12, has_skip=True)) + watch(9) == ["identified", "ended"]


def test_the_two_alerts_that_an_earlier_release_opened_for_one_group_both_end():
    watch = Watch()
    stored = [
        Problem({name: value for name, value in one.items() if name != "quiet_until_ms"}, 1, announced_ms=alert_ms)
        for one, alert_ms in ((SLOW, 11), (LOSING, 22))
    ]
    watch.state = after_restart(WatchState([problem._replace(extent=1) for problem in stored]))
    assert watch(20, SLOW) + watch(20, recovered=None) + watch(4) == []
    ends = advance(watch.state, WatchRound(watch.now_ms + FLAPPING_MS, 30_000, [], lambda _: True)).outbox
    assert [(event.transition, event.announced_ms) for event in ends] == [("ended", 11), ("ended", 22)]


def test_each_record_to_skip_is_announced_once():
    watch, first, second = Watch(), stalled_at(12, has_skip=True), stalled_at(13, has_skip=True)
    assert watch(9, stalled_at(12)) + watch(9, first) == ["began", "identified"]
    watch.state = after_restart(watch.state)
    assert watch(9, stalled_at(12)) + watch(9, first) + watch(9, second | MUTED) == []
    assert watch(9, second) + watch(9, first) + watch(9, second) == ["identified"]


@pytest.mark.parametrize("has_skip", [False, True])
def test_a_stall_at_another_offset_is_a_new_problem(has_skip):
    watch = Watch()
    sent = [watch(2, stalled_at(offset, has_skip=has_skip)) + watch(9) for offset in (12, 288, 288, 288, 300)]
    assert sent == [["began", "ended"], ["began", "ended"], ["returned"], [], ["began", "ended"]]


def test_a_group_that_keeps_pausing_is_flapping_until_a_record_is_the_cause():
    watch = Watch()
    sent = [message for offset in range(30) for message in watch(2, stalled_at(offset)) + watch(9)]
    assert sent == ["began", "ended"] * 3 + ["returned"]
    alert_ms = watch.state.problems[0].announced_ms
    assert watch(2, stalled_at(99, has_skip=True)) + watch(9) == ["began", "ended"]
    assert watch.state.problems[0].announced_ms == alert_ms, "the end must close the pager's open alert"


def test_a_muted_problem_is_announced_when_the_mute_ends_and_a_mute_is_no_all_clear():
    watch = Watch()
    assert watch(9, STALLED | MUTED) + watch(9) + watch(9, STALLED | MUTED) == []
    assert watch(1, STALLED) + watch(99, STALLED | MUTED) == ["began"]


def test_the_passing_effects_of_a_failed_broker_are_not_announced():
    watch = Watch()
    groups = [cause("group-stalled", "warning", f"group app{n}", "", "") for n in range(300)]
    assert [message for count in range(0, 301, 30) for message in watch(1, DOWN, *groups[:count])] == ["began"]
    assert watch(30, DOWN, groups[0], groups[299]) == ["began began"]
    catching_up = cause("other", "warning", "cluster", "", "", variant="replication")
    assert watch(99, catching_up, recovered=False) + watch(9) == ["ended ended ended"]


def test_a_restarted_watch_gets_time_to_find_a_problem_again():
    watch = Watch()
    assert watch(2, STALLED) == ["began"]
    watch.state = after_restart(watch.state)
    assert watch(6) + watch(9, STOPPED) == []


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_any_rounds_restarts_and_failed_deliveries_keep_the_promises(seed):
    chance, state, now_ms = random.Random(seed), WatchState(), NOW_MS
    worst, ended_ms, doubted_ms, received, in_flight = {}, {}, {}, {}, []
    titles = {}
    for step in range(400):
        is_last = step >= 396
        now_ms += FLAPPING_MS if is_last else chance.choice((1, 5_000, 30_000, 30_000, OUTAGE_MS))
        if step == 0 or (chance.random() < 0.3 and not is_last):
            variants = {}, {"title": f"title {step}"}, CRITICAL, MUTED, {"extent": chance.randint(1, 9)}
            causes = [one | chance.choice(variants) for one in (DOWN, STALLED, DAMAGED) if chance.random() < 0.4]
        if chance.random() < 0.05 and not is_last:
            state, in_flight, doubted_ms = after_restart(state), [], dict.fromkeys(doubted_ms, now_ms)
        recovered = is_last or chance.choice((True, True, True, True, False, None))
        doubted_ms |= dict.fromkeys([*(one["name"] for one in causes), *(worst if recovered is None else ())], now_ms)
        state = advance(state, WatchRound(now_ms, 30_000, causes, lambda _, recovered=recovered: recovered))
        for event in (event for event in state.outbox if event.at_ms == now_ms):
            check_event(event, worst, ended_ms, doubted_ms)
            if event.transition == "ended":
                assert (recovered, event.cause["title"]) == (True, titles[event.cause["name"]])
            titles[event.cause["name"]] = event.cause["title"]
        if is_last or chance.random() < 0.3:  # an attempt succeeds some rounds after it began
            received |= {event.cause["name"]: event.transition for event in in_flight}
            state = after_delivery(state, in_flight)
            in_flight = state.outbox
    believed = {name for name, transition in received.items() if transition != "ended"}
    assert {one["name"] for one in causes if not one["muted_until_ms"]} <= believed <= {one["name"] for one in causes}
    assert (believed, state.outbox) == (worst.keys(), [])


def check_event(event, worst, ended_ms, doubted_ms):
    name, size = event.cause["name"], (event.cause["severity"] == "critical", event.cause["extent"])
    assert (name in worst) == (event.transition in ("worsened", "ended"))
    before = worst.pop(name, (False, 0))
    if event.transition == "ended":
        assert event.at_ms - doubted_ms[name] >= 120_000
        assert event.at_ms - ended_ms.get(name, 0) >= FLAPPING_MS
        ended_ms[name] = event.at_ms
    else:
        assert not event.cause["muted_until_ms"]
        worst[name] = tuple(map(max, before, size, strict=False))
        assert worst[name] != before


DENIED = not_permitted("damaged-logs", "cluster", "", AccessDenied("no"), "describe")
SEEN = {"checked_groups": frozenset({"fraud"})}


@pytest.mark.parametrize(
    ("gone", "fields", "recovered"),
    [
        (STALLED, SEEN, True),
        (STALLED, SEEN | {"unread": {GROUPS: DeadlineExceeded("another group")}}, True),
        (STALLED, SEEN | {"backlogs": [backlog(None, is_pending=True, age_ms=20_000)]}, False),
        (STALLED, SEEN | {"backlogs": [backlog(None, is_pending=True)]}, None),
        (SLOW, SEEN | {"backlogs": [backlog("ok", rates=(9.0, 4.0), progress="catching-up")]}, None),
        (STALLED, SEEN | {"backlogs": [backlog("ok", progress="delayed")]}, True),
        (STALLED, SEEN | {"reset_groups": {"fraud"}}, None),
        (STALLED, {"unread": {GROUPS: AccessDenied("no")}}, None),
        (STALLED, {"unread": {GROUPS: DeadlineExceeded("late")}}, None),
        (DAMAGED, {}, True),
        (DAMAGED, {"findings": [DENIED]}, None),
        (DAMAGED, {"view": WITHOUT_2}, None),
        (DOWN, {"findings": [DENIED]}, True),
    ],
)
def test_a_cause_that_cannot_be_checked_has_not_ended(gone, fields, recovered):
    evidence = Evidence(SOUND, [], NOW_MS)._replace(**fields)
    gaps, problem = endings.gaps_of(evidence), Problem(gone, 1, gone_ms=1)
    judge = partial(endings.has_recovered, evidence, gaps, ())
    assert judge(problem) is recovered
    assert gone in (STALLED, SLOW) or judge(problem._replace(gaps=gaps))


@pytest.mark.parametrize(
    ("is_allowed", "unread", "deleted"),
    [(True, {}, {"fraud"}), (False, {}, set()), (True, {GROUPS: DeadlineExceeded("late")}, set())],
)
def test_a_missing_group_is_deleted_only_if_it_would_be_listed(monkeypatch, is_allowed, unread, deleted):
    monkeypatch.setattr(endings, "may_describe", lambda *_: {"fraud": is_allowed})
    evidence = Evidence(SOUND, [], NOW_MS, unread=unread)
    assert endings.deleted_groups(None, evidence, [Problem(STALLED, 1)], None) == deleted


def test_a_loss_of_records_is_announced_again_after_a_pause():
    watch = Watch()
    assert watch(9, LOSING | CRITICAL) + watch(2, LOSING) + watch(2, LOSING | CRITICAL) == ["began"]
    assert watch(9, SLOW) == []
    assert watch(9, LOSING | CRITICAL) == ["worsened"]


def test_a_risk_of_a_loss_is_announced_again_after_a_pause():
    watch = Watch()
    assert watch(9, LOSING) + watch(2, SLOW) + watch(2, LOSING) == ["began"]
    assert watch(9, SLOW) == []
    assert watch(9, LOSING) == ["worsened"]


def test_two_causes_of_one_subject_are_two_problems_unless_both_concern_its_lag():
    assert Watch()(9, DOWN, cause("other", "warning", "broker 2", "A log has damaged records", "")) == ["began began"]


@pytest.mark.parametrize(
    ("announced", "meanwhile", "is_news"),
    [
        ([LOSING | CRITICAL], [LOSING], True),
        ([LOSING | CRITICAL], [LOSING | CRITICAL, SLOW], False),
        ([SLOW | CRITICAL], [SLOW], False),
    ],
)
def test_only_a_loss_that_has_paused_is_announced_again(announced, meanwhile, is_news):
    watch = Watch()
    assert watch(9, *announced) + watch(9, *meanwhile) == ["began"]
    assert watch(9, *announced) == ["worsened"] * is_news


def test_a_muted_critical_cause_does_not_hide_another_cause_of_the_same_lag():
    assert Watch()(9, STALLED | CRITICAL | MUTED, LOSING) == ["began"]
