"""What a group's earlier runs and commits show, and when a watcher reads them again."""

from itertools import accumulate
from types import SimpleNamespace

import pytest

from logctl.admin.lag import habits, late_groups
from logctl.admin.lag.earlier_work import has_quit
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange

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
    lag, end = 5, 105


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
