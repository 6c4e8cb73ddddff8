"""What a newly started command says of simulated applications, and what a watcher learns of their habits."""

from __future__ import annotations

import pytest
from support.ordinary_site.simulated.habit_stories import HABITUAL, UNUSUAL
from support.ordinary_site.simulated.stories import HEALTHY, SICK
from support.ordinary_site.simulated.watcher import Watcher

NEED_SAMPLES = {"catches_up_too_late", "open_transaction", "share_group_gives_up"}
"""These have only old timestamps, a transaction that the simulation does not describe, or no commits."""
SICK_AT_ONCE = [story for story in (*SICK, *UNUSUAL) if story.play.__name__ not in NEED_SAMPLES]


def alarm_in(statement):
    verdict = statement and statement.judged.verdict
    if verdict and (statement.warnings or (verdict.word not in ("ok", None) and verdict.is_confirmed)):
        return f"{verdict.word}: {verdict.reason}"
    return None


def false_alarm_of_a_new_command(play, seed):
    watcher = Watcher(play, seed)
    watcher.play(600 if play in HABITUAL else 150)
    for _ in range(8):
        if alarm := alarm_in(watcher.single_run()):
            return f"at {watcher.app.now_s} s: {alarm}"
        watcher.play(watcher.app.chance.randint(20, 100))
    return None


def false_alarm_of_a_watcher(play, seed):
    watcher = Watcher(play, seed)
    for statement in watcher.statements(1300):
        if watcher.app.now_s > 800 and (alarm := alarm_in(statement)):
            return f"at {watcher.app.now_s} s: {alarm}"
    return None


def fault_missed_by_a_new_command(story, seed):
    watcher = Watcher(story.play, seed)
    while watcher.fault_s is None:
        watcher.play(1)
    watcher.play(watcher.app.chance.randint(420, 600))
    statement = watcher.single_run()
    verdict = statement.judged.verdict
    if not statement.judged.found.partitions:
        return None  # the coordinator lists nothing of a group without commits while no member has an assignment
    if statement.offers_skip and not story.may_skip:
        return "a skip is offered"
    return (
        None
        if statement.warnings and verdict.word in (*story.words, "stalled")
        else f"{verdict.word}: {verdict.reason}"
    )


@pytest.mark.parametrize("play", [*HEALTHY, *HABITUAL])
def test_a_new_command_warns_of_no_healthy_application(play):
    assert false_alarm_of_a_new_command(play, 0) is None


@pytest.mark.parametrize("play", HABITUAL)
def test_a_watcher_learns_a_habit(play):
    assert false_alarm_of_a_watcher(play, 0) is None


@pytest.mark.parametrize("story", SICK_AT_ONCE, ids=lambda story: story.play.__name__)
def test_a_new_command_names_a_sick_application(story):
    assert [fault_missed_by_a_new_command(story, seed) for seed in range(3)] == [None] * 3
