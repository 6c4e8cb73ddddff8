"""The messages of a watch over whole stories, and the agreement of a watcher with a command."""

from __future__ import annotations

import copy
from itertools import pairwise

import pytest
from support.ordinary_site.simulated import on_call as stories
from support.ordinary_site.simulated.on_call import CURED, NEVER_CURED, YOUNG, on_call
from support.ordinary_site.simulated.watcher import Store, Watcher

pytestmark = pytest.mark.slow
SEEDS = range(4)


def messages(play, seed, restart_s=None):
    *_, (_, _, pager) = on_call(play, seed, restart_s=restart_s)
    return pager.messages


def command_beside(watcher):
    """Return what a command says that starts now on the watcher's machine, without advancing the watcher's story."""
    twin = copy.copy(watcher)
    twin.app, twin._events = copy.deepcopy(watcher.app), iter(())
    return twin.single_run(store=Store(watcher.monitor))


@pytest.mark.parametrize("restart_s", [None, 250])
@pytest.mark.parametrize("play", YOUNG)
def test_a_young_group_with_a_long_cycle_pages_no_one(play, restart_s):
    assert [message for seed in SEEDS for message in messages(play, seed, restart_s)] == []


@pytest.mark.parametrize("restart_s", [None, 500, 800])
@pytest.mark.parametrize("play", NEVER_CURED)
def test_a_group_that_stays_sick_is_one_problem_without_an_end(play, restart_s):
    for seed in SEEDS:
        sent = messages(play, seed, restart_s)
        assert [kind for _, kind, _ in sent if kind not in ("worsened", "identified")] == ["began"], (seed, sent)


@pytest.mark.parametrize("restart_s", [None, 520])
@pytest.mark.parametrize("play", CURED)
def test_a_cured_group_gets_its_end(play, restart_s):
    for seed in SEEDS:
        sent = messages(play, seed, restart_s)
        assert [kind for _, kind, _ in sent if kind != "identified"] == ["began", "ended"], (seed, sent)
        assert sent[-1][0] < 1050


@pytest.mark.parametrize("play", stories.CURED_WITH_HABIT)
def test_a_habit_that_is_older_than_the_problem_ends_the_problem(play):
    for seed in SEEDS:
        *_, (_, _, pager) = on_call(play, seed, 2400)
        sent = pager.messages
        assert [kind for _, kind, _ in sent if kind in ("began", "ended")] == ["began", "ended"], (seed, sent)


@pytest.mark.parametrize(
    ("play", "at_s"),
    [
        (stories.dies_again, 800),
        (stories.runs_once, 800),
        (stories.runs_twice, 860),
        (stories.old_service_dies_again, 2000),
    ],
)
def test_one_gap_is_no_schedule(play, at_s):
    watcher = Watcher(play, 0)
    watcher.play(at_s)
    assert watcher.single_run().warnings == ["Group app has no members"]


@pytest.mark.parametrize(("at_s", "is_minimum"), [(600, False), (1800, True)])
def test_a_stall_that_is_older_than_the_past_is_given_as_a_minimum(at_s, is_minimum):
    def hangs(app):
        yield from stories.file_sink(app, 5)
        yield 300
        app.is_frozen = True

    watcher = Watcher(hangs, 0)
    watcher.play(at_s)
    verdict = watcher.single_run().judged.verdict
    assert (verdict.word, "for at least" in verdict.reason) == ("stalled", is_minimum)


@pytest.mark.parametrize("play", [*YOUNG, *NEVER_CURED, *CURED])
def test_a_watcher_does_not_contradict_a_command(play):
    """A command has one sample more, and so may see a fault one round earlier."""
    said = [(bool(one.warnings), bool(command_beside(watcher).warnings)) for watcher, one, _ in on_call(play, 0)]
    wrong = [
        number for number, (now, later) in enumerate(pairwise(said)) if now[0] != now[1] and not (now[1] and later[0])
    ]
    assert wrong == []


@pytest.mark.parametrize("every_s", [None, 57, 290], ids=["watch", "job", "rare job"])
def test_resets_never_make_a_dead_group_look_alive(every_s):
    for seed in SEEDS:
        watcher, store = Watcher(stories.dies_and_is_reset, seed), Store()
        watcher.every_s, watcher.probes = 30, watcher.probes._replace(may_read_commits=True)
        runs = (watcher.play(every_s) or watcher.single_run(store=store) for _ in range(2600 // (every_s or 1)))
        said = runs if every_s else watcher.statements(2600)
        titles = [(watcher.app.now_s, one.warnings) for one in said if one.judged.found.total]
        assert [(at_s, one) for at_s, one in titles if at_s > 360 and one != ["Group app has no members"]] == [], seed


@pytest.mark.parametrize(("at_s", "is_late"), [(330, False), (640, False), (700, True)])
def test_a_first_run_gives_a_new_groups_backfill_eleven_minutes(at_s, is_late):
    watcher = Watcher(stories.backfills, 0)
    watcher.play(at_s)
    assert bool(watcher.single_run().warnings) == is_late


def test_a_skip_is_no_habit():
    for play in (stories.skips_do_not_help, stories.skips_do_not_help_on_a_quiet_topic):
        said = [(one, command_beside(watcher)) for watcher, one, _ in on_call(play, 0) if watcher.app.now_s > 480]
        assert "delayed" not in {one.judged.verdict.progress for pair in said for one in pair}
        assert [bool(one.warnings) for one in said[-1]] == [True, True]


def test_a_watcher_names_the_record_of_a_crash_loop_that_its_samples_miss():
    said = [one for _, one, _ in on_call(stories.crashes_between_samples, 0, 600) if one.warnings]
    assert {title for one in said for title in one.warnings} == {"Group app is stalled and keeps restarting"}
    assert said[-1].offers_skip


def test_the_record_of_a_lone_paused_partition_is_not_blamed():
    assert not any(one.offers_skip for _, one, _ in on_call(stories.skips_do_not_help_on_a_quiet_topic, 0))


def test_a_consumer_that_keeps_up_with_old_events_is_not_late():
    def old_events(app):
        app.event_age_s, app.interval_s, app.rate = 6 * 3600, 5, 0.5
        app.start(1)
        yield 1

    watcher, titles = Watcher(old_events, 0), set()
    for _ in range(60):
        watcher.play(13)
        titles |= {cause["title"] for cause in watcher.single_run().causes if watcher.app.now_s > 60}
    assert titles == set()


@pytest.mark.parametrize("seed", range(6))
def test_one_run_finds_a_dead_consumer_of_old_events(seed):
    watcher = Watcher(stories.dies_with_old_event_times, seed)
    watcher.play(600)
    assert watcher.single_run().warnings == ["Group app has no members"]
