"""Recordings of real clients, through the judge of lag and the rules of `cluster health`."""

from __future__ import annotations

import math
from functools import cache
from pathlib import Path
from typing import NamedTuple

import pytest
from support.lag_stories.applications import APPLICATIONS, SITES, twin_of
from support.lag_stories.player import Player
from support.lag_stories.recording import FOLDER, Recording
from support.ordinary_site.recorded import record as site
from support.ordinary_site.simulated.application import GROUP
from support.ordinary_site.simulated.on_call import Pager
from support.ordinary_site.stories import HEALTHY, STORIES

pytestmark = pytest.mark.slow

IN_TIME_S = 120
DURATION_S, TOPIC_OF = SITES["cycles"].duration_s, SITES["cycles"].topic_of
COMMAND_EVERY_S = 57
"""Nearly a minute, so that the commands meet each phase of the applications' cycles."""
CUT_LOGS_S = (20, 100, 250, 600)


class Fault(NamedTuple):
    """The right verdict, and the title of health's warning. An open transaction is not among the causes of groups."""

    word: str
    title: str | None
    within_s: int = IN_TIME_S


STALLED = Fault("stalled", "is stalled")
STOPPED = Fault("stopped", "has no members")
SLOW = Fault("falling-behind", "is falling behind")
RESTARTING = Fault("stalled", "is stalled and keeps restarting")
BLOCKED = Fault("blocked", None)
FAULTS = {
    "poison-one": STALLED,
    "poison-all": STALLED,
    "poison-first-one": Fault("stalled", "is stalled before its first commit"),
    "poison-first-all": Fault("stalled", "is stalled before its first commit"),
    "crash-loop": RESTARTING,
    "too-slow": SLOW,
    "members-died": STOPPED._replace(within_s=25 + IN_TIME_S),  # the members run for 25 s
    "job-ended": STOPPED,
    "endless-rebalance": Fault("behind", "keeps rebalancing"),
    "no-longer-polls": STALLED,
    "open-transaction": BLOCKED,
    "poison-pill": STALLED,
    "dead-mailer": STOPPED,
    "slow-scoring": SLOW,
    "crashing-worker": RESTARTING,
    "flink-fraud": STOPPED._replace(within_s=3 * APPLICATIONS["flink-fraud"].commit_s),
    "cron-reports": STOPPED._replace(within_s=3 * APPLICATIONS["cron-reports"].cron_s),
    "open-txn": BLOCKED,
    "deadlock-cdc": STALLED,
    "replay-stuck": STALLED,
    "new-partitions": Fault("stalled", "does not read 2 partitions", 300 + IN_TIME_S),  # jobs look every five minutes
}
FAULTS |= {group: FAULTS[topic] for group, topic in TOPIC_OF.items() if topic in FAULTS}
TWINS = list(map(twin_of, SITES["cycles"].applications))
SITE = {path.stem: path for path in Path(site.__file__).parent.glob("*.jsonl")}
VIEWS = [
    (name, viewer)
    for name in sorted({*(story.name for story in HEALTHY if story.name in SITE), *FAULTS, *TOPIC_OF})
    for viewer in (["command"] if name in TWINS else ["command", "watcher", "watcher-without-commits"])
]
"""A watcher reads the past before the offsets topic is compacted, and so sees no difference in a twin."""
SICK_VIEWS = [view for view in VIEWS if view[0] in FAULTS]


class Story(NamedTuple):
    player: Player
    cycled_s: float
    fault_s: float
    duration_s: int
    sample_s: int


@cache
def story_of(name):
    if name in TOPIC_OF:
        recording = Recording(FOLDER / f"{name}.jsonl.xz")
        return Story(Player(recording), recording.began_s("cycled"), recording.began_s("sick"), DURATION_S, 15)
    player = Player(Recording(SITE[name], STORIES[name].record_age_s), is_batch_job=name == "batch-job")
    return Story(player, 0, site.PLAY_AT_S if name in FAULTS else math.inf, site.DURATION_S, 5)


@cache
def statements(name, viewer):
    story = story_of(name)
    if viewer == "command":
        return {at_s: story.player.command(at_s) for at_s in range(COMMAND_EVERY_S, story.duration_s, COMMAND_EVERY_S)}
    if viewer == "watcher":
        return story.player.watch(range(1, story.duration_s, story.sample_s))
    return story.player._replace(log_s=0).watch(range(1, story.duration_s, story.sample_s + 10))


@cache
def cut_statements(name):
    """Return what commands say that can read only the end of the log, by their start and the seconds that they read."""
    player, starts_s = story_of(name).player, list(statements(name, "command"))
    return {
        (at_s, log_s): player._replace(log_s=log_s).command(at_s)
        for index, at_s in enumerate(starts_s)
        for log_s in CUT_LOGS_S[index % 2 :: 2]
        if log_s < at_s
    }


def word(statement):
    return statement.judged.verdict.word


def judges_word(statement):
    """Return the verdict, or None if the floor may have given it."""
    is_floor = word(statement) in ("behind", "stopped") and any(one.is_late for one in statement.judged.partitions)
    return None if is_floor else word(statement)


def is_alarm(statement):
    return word(statement) not in ("ok", None) or statement.warnings or statement.offers_skip


def names(statement, fault):
    return statement.faults == [f"Group {GROUP} {fault.title}"] if fault.title else word(statement) == fault.word


def assert_none(wrong):
    lines = [f"{when}: {word(one)} {one.warnings}: {one.judged.verdict.reason}" for when, one in wrong.items()]
    if lines:
        pytest.fail("\n".join([f"wrong at {list(wrong)}", *lines]), pytrace=False)


@pytest.mark.parametrize(("name", "viewer"), VIEWS)
def test_a_healthy_application_gets_no_warning_after_its_first_cycle(name, viewer):
    story, said = story_of(name), statements(name, viewer).items()
    # A job without members is invisible until its first commit, so samples alone show only its second cycle.
    cycles = 2 if (name, viewer) == ("flink-sessions", "watcher-without-commits") else 1
    assert_none({at_s: one for at_s, one in said if cycles * story.cycled_s < at_s < story.fault_s and is_alarm(one)})


@pytest.mark.parametrize(("name", "viewer"), SICK_VIEWS)
def test_a_sick_application_is_named_in_time_and_from_then_on(name, viewer):
    """A command that finds the offsets topic compacted may have no verdict but the floor's."""
    story, fault = story_of(name), FAULTS[name]
    due = {at_s: one for at_s, one in statements(name, viewer).items() if at_s >= story.fault_s + fault.within_s}
    if viewer == "command":
        due = {
            at_s: one
            for at_s, one in due.items()
            if judges_word(one) or not story.player.recording.is_log_compacted(at_s)
        }
    assert_none({at_s: one for at_s, one in due.items() if not names(one, fault)})


@pytest.mark.parametrize(("name", "viewer"), SICK_VIEWS)
def test_an_incident_has_one_verdict(name, viewer):
    """A watcher also never withdraws the verdict."""
    said = {at_s: one for at_s, one in statements(name, viewer).items() if at_s >= story_of(name).fault_s}
    alarms = {at_s: one for at_s, one in said.items() if is_alarm(one) and (viewer != "command" or judges_word(one))}
    if alarms and viewer != "command":
        alarms = {at_s: one for at_s, one in said.items() if at_s >= min(alarms)}
    assert_none({at_s: one for at_s, one in alarms.items() if word(one) != FAULTS[name].word})


@pytest.mark.parametrize("name", TWINS)
def test_a_log_that_is_cut_short_or_compacted_gives_the_same_verdict_or_none(name):
    player, said, whole = story_of(name).player, dict(cut_statements(name)), dict(statements(name, "command"))
    for at_s in filter(player.recording.is_log_compacted, whole):
        said[at_s, "compacted"], whole[at_s] = whole[at_s], player._replace(ignores_compaction=True).command(at_s)
    said = {(*when, word(whole[when[0]])): one for when, one in said.items()}
    assert_none({when: one for when, one in said.items() if judges_word(one) not in (None, when[-1])})


@pytest.mark.parametrize("name", [name for name, fault in FAULTS.items() if fault.title])
def test_health_lists_a_late_sick_group_however_little_of_the_log_is_read(name):
    said = {(at_s, "all"): one for at_s, one in statements(name, "command").items()}
    said |= cut_statements(name) if name in TWINS else {}
    due_s = story_of(name).fault_s + FAULTS[name].within_s
    assert_none({when: one for when, one in said.items() if when[0] >= due_s and not one.causes})


@pytest.mark.parametrize("restarts", [False, True])
@pytest.mark.parametrize("name", [name for name, viewer in VIEWS if viewer == "watcher"])
def test_a_watch_announces_only_a_sick_application_and_no_end(name, restarts):
    story, pager, said = story_of(name), Pager(), statements(name, "watcher")
    restart_s = story.duration_s * 2 // 3 if restarts else math.inf
    for at_s in (at_s for at_s in said if at_s < restart_s):
        pager.add(at_s, said[at_s], story.sample_s)
    if restarts:
        pager.restart()
        for at_s, statement in story.player.watch(range(restart_s, story.duration_s, story.sample_s)).items():
            pager.add(at_s, statement, story.sample_s)
    assert [message for message in pager.messages if message[0] < story.fault_s or message[1] == "ended"] == []
    if name in APPLICATIONS and name in FAULTS and FAULTS[name].title:
        assert pager.messages


def test_the_skip_of_a_crash_loop_removes_members_also_between_two_runs():
    causes = [cause for one in statements("crash-loop", "watcher").values() for cause in one.causes]
    skips = [fix["command"] for cause in causes for fix in cause["remedies"] if fix["change"] == "group reset"]
    assert {"--remove-members" in command for command in skips} == {True}


@pytest.mark.parametrize("every_s", [5, 10, 15, 20])
def test_an_endless_rebalance_stays_named_at_any_interval(every_s):
    story, fault = story_of("endless-rebalance"), FAULTS["endless-rebalance"]
    said = story.player._replace(log_s=0).watch(range(1, story.duration_s, every_s)).items()
    assert_none({at_s: one for at_s, one in said if at_s >= story.fault_s + IN_TIME_S and not names(one, fault)})


@pytest.mark.parametrize("name", ["s3-sink", "retry-5m", "cron-invoices"])
def test_a_note_in_a_first_cycle_says_how_to_declare_the_delay(name):
    """Until its first cycle ends, such an application shows the same facts as `poison-first-all` or `members-died`."""
    hints = [cause["hint"] for one in statements(name, "command").values() if one.faults for cause in one.causes]
    assert {f"logctl group delay set {GROUP}" in hint for hint in hints} == {True}
