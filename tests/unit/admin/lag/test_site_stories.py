"""The healthy and the sick applications of an ordinary site, simulated and recorded, from samples to causes."""

from __future__ import annotations

import pytest
from support.ordinary_site.simulated.application import JAVA
from support.ordinary_site.simulated.stories import HEALTHY, SICK, steadily_slower
from support.ordinary_site.simulated.watcher import Watcher

pytestmark = pytest.mark.slow


def false_warning(play, seed):
    watcher = Watcher(play, seed)
    for statement in watcher.statements(620):
        verdict = statement.judged.verdict
        is_fault = verdict.word not in ("ok", None)
        if is_fault or statement.warnings or statement.offers_skip or statement.judged.quota:
            return f"{play.__name__}, seed {seed}, at {watcher.app.now_s} s: {verdict.word}, {verdict.reason}"
    return None


def missed_fault(story, seed):
    """A fault has two minutes or three commit intervals, between the sample before it and the sample after that time.
    The time does not run while a group has no commit, and samples miss its short-lived members."""
    watcher, hidden_s = Watcher(story.play, seed), 0
    for statement in watcher.statements(1200):
        if watcher.fault_s is None:
            continue
        app, (lag, verdict, *_) = watcher.app, statement.judged
        if not app.committed and not any(entry.member for entry in lag.partitions):
            hidden_s += watcher.every_s
        is_late = app.now_s - watcher.fault_s - hidden_s > max(120, 3 * app.last_interval_s) + 2 * watcher.every_s
        if is_late or (statement.offers_skip and not story.may_skip):
            break
        has_cause = not story.titles or any(title.endswith(story.titles) for title in statement.faults)
        is_long_poll = story.play is steadily_slower and app.habits is JAVA and verdict.word == "stalled"  # like a hang
        if (verdict.word in story.words and has_cause) or is_long_poll:
            return None
    return f"{story.play.__name__}, seed {seed}: {verdict.word}, {statement.warnings}"


@pytest.mark.parametrize("play", HEALTHY)
def test_a_healthy_application_gets_no_warning(play):
    assert false_warning(play, 0) is None


@pytest.mark.parametrize("story", SICK, ids=lambda story: story.play.__name__)
def test_a_sick_application_is_named_with_its_cause(story):
    assert missed_fault(story, 0) is None


def test_a_thousand_seeds():
    checks = [*((false_warning, play) for play in HEALTHY), *((missed_fault, story) for story in SICK)]
    turns = (checks[seed % len(checks)] for seed in range(1000))
    faults = {seed: fault for seed, (check, story) in enumerate(turns) if (fault := check(story, seed))}
    assert faults == {}
