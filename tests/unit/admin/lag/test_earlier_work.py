"""What a group's earlier runs and commits show, and when a watcher reads them again."""

from itertools import accumulate
from types import SimpleNamespace

import pytest

from logctl.admin.lag import habits, late_groups
from logctl.admin.lag.earlier_work import has_quit
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.admin.timeline.timeline import Timeline

PLACE = ("t", 0)


@pytest.mark.parametrize(
    ("runs_and_pauses_s", "expected"),
    [
        ([30, 300, 30], True),
        ([100, 300, 100], True),
        ([101, 300, 101], False),
        ([200, 300, 200, 300, 200], True),
        ([700, 300, 200, 300, 200], False),
        ([20, 300, 100], False),
        ([30], False),
    ],
)
def test_only_short_or_thrice_similar_runs_are_a_schedule(runs_and_pauses_s, expected):
    turns_s = accumulate([0, *runs_and_pauses_s])
    memberships = [SimpleNamespace(at_s=at_s, members=index % 2 == 0) for index, at_s in enumerate(turns_s)]
    evidence = SimpleNamespace(memberships=memberships, long_waits={}, cut_run_s=0.0)
    assert habits._runs_at_intervals(evidence, PLACE) is expected


class Unread(tuple):
    topic, lag, end = "t", 5, 105


@pytest.mark.parametrize(
    ("changes_s", "caught_up_s", "oldest_s", "expected"),
    [
        ([10, 300], 100, 400, True),
        ([10, 300], 290, 400, False),
        ([10, 300], 100, 50, False),
        ([10, 30, 50, 300], 100, 400, False),
        ([10, 300, 350], 100, 400, False),
    ],
)
def test_a_group_has_quit_if_it_stayed_idle_and_records_came_after_it_left(changes_s, caught_up_s, oldest_s, expected):
    changes = [MemberChange(at_s * 1000, frozenset("" if index % 2 else "a")) for index, at_s in enumerate(changes_s)]
    log = GroupLog({PLACE: [LoggedCommit(20_000, 50), LoggedCommit(caught_up_s * 1000, 100)]}, changes, [])
    past = SimpleNamespace(log=log, times_ms=[0, 60_000], ends={PLACE: [100, 100]})
    entry = Unread(PLACE)
    entry.oldest_ms = oldest_s * 1000
    assert has_quit(past, SimpleNamespace(group=SimpleNamespace(members=()), partitions=[entry])) is expected


@pytest.mark.parametrize(
    ("word", "lasted_s", "read_before_s", "is_due"),
    [
        ("stalled", 40, 24, False),
        ("stalled", 40, 25, True),
        ("stalled", 400, 99, False),
        ("stalled", 400, 100, True),
        ("stalled", 4000, 300, True),
        ("stopped", 40, 1, True),
        ("ok", 40, 1, True),
    ],
)
def test_the_past_is_read_again_when_a_fault_changes_or_lasts(monkeypatch, word, lasted_s, read_before_s, is_due):
    verdict = SimpleNamespace(word="stalled", progress=None, blames_record=False)
    monkeypatch.setattr(late_groups, "judge_partitions", lambda *_, **__: [verdict])
    reader, evidence = late_groups.PastReader(None), SimpleNamespace(replaced_s=-1.0, logged_s=lasted_s - read_before_s)
    for at_s in (0, lasted_s):
        evidence.samples = [SimpleNamespace(at_s=at_s)]
        reader._note_faults("g", evidence)
    verdict.word = word
    assert reader._is_due("g", evidence) is is_due


@pytest.mark.parametrize(("cut_run_s", "expected"), [(60, True), (61, False)])
def test_a_single_run_is_a_schedule_only_after_a_pause_and_another_short_run(cut_run_s, expected):
    memberships = [SimpleNamespace(at_s=0, members=True), SimpleNamespace(at_s=30, members=False)]
    waits = {PLACE: [SimpleNamespace(is_minimum=False)]}
    evidence = SimpleNamespace(memberships=memberships, long_waits=waits, cut_run_s=cut_run_s)
    assert habits._runs_at_intervals(evidence, PLACE) is expected


def with_ends(past_ends, commits, changes_s, times_s=(0, 60, 310)):
    """Return the past of a group whose members come and go at `changes_s`. `commits`: by place, offsets by time."""
    changes = [MemberChange(at_s * 1000, frozenset("" if index % 2 else "a")) for index, at_s in enumerate(changes_s)]
    logged = {place: [LoggedCommit(at_s * 1000, n) for at_s, n in own.items()] for place, own in commits.items()}
    return SimpleNamespace(
        log=GroupLog(logged, changes, []), times_ms=[at_s * 1000 for at_s in times_s], ends=past_ends
    )


@pytest.mark.parametrize(
    ("ends", "commits", "members", "expected"),
    [
        ([100, 100, 104], {100: 100}, (), True),
        ([100, 100, 105], {100: 100}, (), False),
        ([100, 100, 104], {100: 100}, ("a",), False),
        ([100, 100, 104], {}, (), False),
        ([0, 100, 104], {290: 100}, (), True),
        ([1, 100, 104], {290: 100}, (), False),
    ],
)
def test_growing_ends_show_that_a_service_or_a_group_as_old_as_its_topic_has_quit(ends, commits, members, expected):
    past = with_ends({PLACE: ends, ("t", 1): [0, 0, 0]}, {PLACE: commits, ("t", 1): {}}, [10, 300])
    entry, idle = Unread(PLACE), Unread(("t", 1))
    entry.oldest_ms, idle.oldest_ms, idle.lag = None, None, 0
    assert has_quit(past, SimpleNamespace(group=SimpleNamespace(members=members), partitions=[entry, idle])) is expected


@pytest.mark.parametrize(("members", "end", "is_active"), [(["a"], 1, True), ([], 2, True), ([], 1, False)])
def test_only_a_group_with_members_or_new_records_has_its_past_read_again(members, end, is_active):
    samples = [SimpleNamespace(ends=[1]), SimpleNamespace(ends=[end])]
    evidence = LagEvidence(
        SimpleNamespace(group=SimpleNamespace(members=members)), 0, timeline=Timeline(samples=samples)
    )
    assert late_groups._is_active(evidence) is is_active


@pytest.mark.parametrize(("word", "is_due"), [("stopped", True), ("ok", False)])
def test_a_changed_fault_is_read_again_soon_and_an_ended_fault_is_not(monkeypatch, word, is_due):
    verdict = SimpleNamespace(word="stalled", progress=None, blames_record=False)
    monkeypatch.setattr(late_groups, "judge_partitions", lambda *_, **__: [verdict])
    monkeypatch.setattr(late_groups, "_has_old_records", lambda _: False)
    reader, evidence = late_groups.PastReader(None), SimpleNamespace(replaced_s=-1.0, watched_s=0, logged_s=4000)
    for at_s, verdict.word in ((0, "stalled"), (4000, word)):
        evidence.samples = [SimpleNamespace(at_s=at_s)]
        reader._note_faults("g", evidence)
    assert not reader._is_due("g", evidence)
    evidence.samples = [SimpleNamespace(at_s=4025)]
    assert reader._is_due("g", evidence) is is_due


@pytest.mark.parametrize(
    ("changes", "ends", "caught_up_s", "expected"),
    [
        ({10: "a", 300: ""}, [0, 100], 290, True),
        ({10: "a", 300: ""}, [0], 290, True),
        ({10: "a", 300: ""}, [100], 100, False),
        ({10: "", 15: "a", 300: ""}, [0, 100], 290, False),
        ({10: "", 15: "a", 300: ""}, [100, 100], 100, True),
        ({10: "a", 30: "ab", 300: ""}, [100, 100], 100, True),
        ({30: "a", 300: ""}, [0, 100], 290, False),
        ({30: "a", 40: "", 50: "a", 300: ""}, [100, 100], 100, True),
        ({30: "a", 40: "", 70: "a", 300: ""}, [100, 100], 100, False),
        ({10: "a", 119: ""}, [50, 50], 100, False),
        ({10: "a", 120: ""}, [50, 50], 100, True),
        ({10: "a", 300: "b"}, [100, 100], 100, False),
    ],
)
def test_a_service_began_with_its_topics_or_stayed_after_its_only_start(changes, ends, caught_up_s, expected):
    logged = [MemberChange(at_s * 1000, frozenset(members)) for at_s, members in changes.items()]
    log = GroupLog({PLACE: [LoggedCommit(20_000, 50), LoggedCommit(caught_up_s * 1000, 100)]}, logged, [])
    past = SimpleNamespace(log=log, times_ms=[0, 60_000][: len(ends)], ends={PLACE: ends})
    entry = Unread(PLACE)
    entry.oldest_ms = 400_000
    assert has_quit(past, SimpleNamespace(group=SimpleNamespace(members=()), partitions=[entry])) is expected
