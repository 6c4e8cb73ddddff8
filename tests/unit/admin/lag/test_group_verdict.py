"""Verdicts on the lag of groups, from the samples of one partition."""

from __future__ import annotations

from types import SimpleNamespace
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st
from unit.admin.lag.test_lag_model import READER, look

from logctl.admin.groups.commit_pattern import CommitPattern
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.lag.judge import LagLimits
from logctl.admin.lag.model import LagModel
from logctl.admin.lag.verdict import SEVERITY, LagVerdict, judge_group


class LagSample(NamedTuple):
    at_s: float
    committed: int | None
    end: int | None
    held_back: int = 0


class LagFacts(NamedTuple):
    read: bool
    start: int = 0
    read_all: bool = False
    commit_interval_s: float | None = None
    transaction_age_s: float = 0.0


READ, UNREAD = LagFacts(read=True), LagFacts(read=False)


def verdicts(looks: list[LagSample], known: LagFacts, patience_s: float | None = None):
    model, member = LagModel(LagLimits(patience_s)), READER if known.read else None
    transaction = SimpleNamespace(age_ms=known.transaction_age_s * 1000)
    for at_s, committed, end, held_back in looks:
        entry = PartitionLag("t", 0, committed, -1, "", known.start, end, end and end + held_back, member)
        lag = look(entry._replace(read_all=known.read_all, waits_for=transaction), members=(READER,) * known.read)
        model.add(at_s, [lag])
        model.evidence["g"].pattern = CommitPattern(1, known.commit_interval_s, False)
        yield model.judge(lag).partitions[0]


def judge(looks: list[LagSample], known: LagFacts, patience_s: float | None = None) -> LagVerdict:
    return list(verdicts(looks, known, patience_s))[-1]


def window(every_s: float, *places: tuple[int | None, int | None]) -> list[LagSample]:
    """Looks so far apart, each (committed, end)."""
    return [LagSample(number * every_s, committed, end) for number, (committed, end) in enumerate(places)]


def steady(
    count: int, every_s: float, commit: int, produce: int, behind: int, commits_every: int = 1
) -> list[LagSample]:
    """`commit` and `produce` records a second, beginning `behind` the end; a commit at each `commits_every`th look."""
    looks = []
    for number in range(count):
        at_s = number * every_s
        committed_at_s = number // commits_every * commits_every * every_s
        looks.append(LagSample(at_s, 1000 + int(commit * committed_at_s), 1000 + behind + int(produce * at_s)))
    return looks


@pytest.mark.parametrize(
    ("looks", "known", "word", "reason"),
    [
        # one look
        (window(1, (10, 10)), READ, "ok", "the group has read all records"),
        (window(1, (10, 10)), UNREAD, "ok", "the group has read all records"),
        (window(1, (5, 10)), UNREAD, "stopped", "no member owns the partition, and 5 records are unread"),
        (window(1, (9, 10)), UNREAD, "stopped", "no member owns the partition, and 1 record is unread"),
        (window(1, (5, 10)), READ, None, "5 records unread; a lag trend needs more than one sample"),
        (window(1, (None, 10)), READ, None, "the group has no committed offset"),
        (window(1, (None, 0)), READ, "ok", "the partition has no records to read"),
        (window(1, (5, None)), READ, None, "the partition's end offset is unknown"),
        (
            window(1, (5, 10)),
            LagFacts(True, start=8),
            "expired",
            "3 records from offset 5 on were deleted before being read",
        ),
        (
            window(1, (50, 10)),
            READ,
            "out-of-range",
            "the committed offset 50 is beyond the end offset 10: records were lost",
        ),
        # what a transaction left behind is no lag
        (window(1, (9, 10)), LagFacts(True, read_all=True), "ok", "the group has read all records"),
        # no member reads, or no offset moves
        (
            window(45, (5, 10), (5, 20), (5, 30)),
            UNREAD,
            "stopped",
            "no member owns the partition, and 25 records are unread",
        ),
        (
            window(10, (5, 10), (5, 20)),
            READ,
            None,
            "15 records unread; the proved standstill is too short to count as stalled",
        ),
        (
            window(30, (5, 10), (5, 20), (5, 30), (5, 40)),
            READ._replace(commit_interval_s=5.0),
            "stalled",
            "the committed offset has not moved for 1 min 30 s, with 35 records unread",
        ),
        # a consumer that is no member has ended
        (
            window(15, (1, 50), (2, 50), (3, 50), (4, 50), *[(4, 50)] * 6),
            UNREAD,
            "stopped",
            "no member owns the partition, and 46 records are unread",
        ),
        # backwards
        (window(5, (50, 60), (20, 60)), READ, "rewinding", "the committed offset went back from 50 to 20"),
        (window(5, (50, 60), (20, 60), (60, 60)), READ, "ok", "the group has read all records"),
        (
            window(5, (50, 90), (20, 90), (55, 90), (85, 90)),
            READ,
            "ok",
            "the consumer needs about 833 ms for its backlog",
        ),
        # a consumer that is no member: offsets are committed, so records are read
        (
            window(5, (10, 90), (40, 90), (60, 90), (80, 90)),
            UNREAD,
            "ok",
            "the consumer needs about 2.5 s for its backlog",
        ),
    ],
)
def test_a_window_is_judged(looks: list[LagSample], known: LagFacts, word: str | None, reason: str) -> None:
    verdict = judge(looks, known)
    assert (verdict.word, verdict.reason) == (word, reason)


def test_one_dip_does_not_hide_a_backlog() -> None:
    """Burrow's first flaw: a lag of zero anywhere in its window is ok for ever."""
    looks = steady(24, 5.0, commit=100, produce=100, behind=1_000_000)
    looks[3] = looks[3]._replace(end=looks[3].committed)
    verdict = judge(looks, READ)
    assert verdict.word == "behind"
    assert verdict.reason.startswith("the consumer is reading, but its lag of 1,000,000 records is not shrinking")


def test_a_group_that_commits_seldom_is_not_judged_wrongly() -> None:
    """Burrow's second flaw: it counts commits, not time. Commits a minute apart, looks every ten seconds: the group
    stands still for most of the looks, and keeps up."""
    looks = steady(24, 10.0, commit=50, produce=50, behind=0, commits_every=6)
    for size in range(14, 25):
        verdict = judge(looks[:size], READ)
        assert verdict.word == "ok", (size, verdict)


def test_a_group_that_commits_seldom_is_not_judged_late() -> None:
    """The same group stops: the verdict changes after three of its intervals, not after ten commits."""
    looks = steady(14, 10.0, commit=50, produce=50, behind=0, commits_every=6)
    last = looks[-1]
    dead = [
        LagSample(last.at_s + 10 * number, last.committed, (last.end or 0) + 500 * number) for number in range(1, 20)
    ]
    words = [judge([*looks, *dead[:number]], READ).word for number in range(1, 20)]
    assert "stalled" in words
    assert words.index("stalled") * 10 <= 3 * 60


def test_a_backlog_that_stays_is_told_from_one_that_grows() -> None:
    assert judge(steady(20, 5.0, commit=100, produce=100, behind=50_000), READ).word == "behind"
    assert judge(steady(20, 5.0, commit=100, produce=200, behind=50_000), READ).word == "falling-behind"


def test_what_its_own_rhythm_explains_is_no_backlog() -> None:
    verdict = judge(steady(20, 5.0, commit=100, produce=100, behind=400), READ)
    reason = "the group's commit interval explains its lag"
    assert (verdict.word, verdict.reason) == ("ok", reason)


def test_a_group_without_a_backlog_has_no_time_to_catch_up() -> None:
    verdict = judge(steady(20, 5.0, commit=101, produce=100, behind=400), READ)
    assert (verdict.word, verdict.catch_up_s, verdict.never) == ("ok", None, False)


def test_rates_and_the_time_to_catch_up() -> None:
    verdict = judge(steady(7, 10.0, commit=300, produce=100, behind=50_000), READ)
    assert verdict.word == "ok"
    assert (verdict.commit_rate, verdict.produce_rate) == (300, 100)
    assert verdict.catch_up_s == pytest.approx((50_000 - 200 * 60) / 200)
    assert judge(steady(7, 10.0, commit=100, produce=100, behind=50_000), READ).catch_up_s is None
    assert judge(window(1, (5, 10)), READ).commit_rate is None


@pytest.mark.slow
@pytest.mark.parametrize("every_s", [1.0, 3.0, 5.0, 15.0])
@pytest.mark.parametrize("phase_s", range(0, 60, 19))
@pytest.mark.parametrize("interval_s", [None, 60.0])
def test_a_consumer_that_commits_every_minute_is_never_at_fault(every_s, phase_s, interval_s) -> None:
    times = [phase_s + number * every_s for number in range(int(200 / every_s))]
    looks = [LagSample(at_s, int(at_s // 60 * 600), int(at_s * 10)) for at_s in times]
    known = READ._replace(commit_interval_s=interval_s)
    assert {verdict.word for verdict in verdicts(looks, known)} <= {"ok", None}


def test_the_rates_of_a_consumer_that_has_just_stopped_are_those_of_the_present() -> None:
    looks = steady(20, 5.0, commit=10, produce=10, behind=5)
    at_s, committed, end, _ = looks[-1]
    verdict = judge([*looks, *(LagSample(at_s + 5 * n, committed, end + 50 * n) for n in range(1, 6))], READ)
    assert (verdict.commit_rate, verdict.lag_rate) == (0, 10)


def test_a_long_transaction_blocks_a_group_unless_the_group_reads_past_it() -> None:
    looks = [LagSample(10.0 * number, 5, 5, 1 + 40 * number) for number in range(10)]
    assert judge(looks[:-1], READ).word == "ok"
    verdict = judge(looks, READ)
    assert (verdict.word, verdict.blocked_s, verdict.produce_rate) == ("blocked", 90, 4)
    assert judge(looks[:1], READ._replace(transaction_age_s=420)).blocked_s == 420
    assert judge([look._replace(committed=6) for look in looks], READ).word == "ok"


def test_a_transaction_does_not_explain_the_unread_records_before_it() -> None:
    looks = [LagSample(10.0 * number, 2, 10, 1) for number in range(10)]
    facts = READ._replace(transaction_age_s=420)
    assert [judge(looks[:count], facts).word for count in (1, 5, 10)] == [None, None, "stalled"]
    assert judge(looks, facts._replace(read=False)).word == "stopped"


def test_the_patience_is_the_operators() -> None:
    looks = window(1, (5, 10), (5, 10), (5, 10))
    assert judge(looks, READ, patience_s=2.0).word == "stalled"
    assert judge(looks, READ, patience_s=3.0).word is None


_OFFSETS = st.one_of(st.none(), st.integers(0, 100))


@pytest.mark.slow
@given(st.lists(st.tuples(st.floats(0.01, 100), _OFFSETS, _OFFSETS), min_size=1, max_size=12), st.booleans())
def test_no_window_is_beyond_judgement(steps: list[tuple[float, int | None, int | None]], read: bool) -> None:
    at_s = 0.0
    looks = []
    for step_s, committed, end in steps:
        at_s += step_s
        looks.append(LagSample(at_s, committed, end))
    verdict = judge(looks, LagFacts(read, start=3))
    assert verdict.reason
    assert verdict.word in SEVERITY


def test_a_group_is_as_well_as_its_worst_partition() -> None:
    fine, slow = LagVerdict("ok", "fine", 10.0, 5.0), LagVerdict("behind", "slow", 1.0, 2.0, None)
    dead = LagVerdict("stopped", "nobody", 0.0, 1.0)
    unknown = LagVerdict(None, "the group has no committed offset")
    judged = judge_group([("t-0", fine), ("t-1", dead), ("t-2", dead), ("t-3", slow)], [0, 5, 6, 2])
    assert (judged.word, judged.reason, judged.commit_rate) == ("stopped", "t-2: nobody (and 1 more partition)", 11.0)
    partly_known = judge_group([("t-0", fine), ("t-1", unknown)], [0, None])
    assert partly_known[:2] == (None, "t-1: the group has no committed offset")
    assert judge_group([("t-0", fine)], [0])[:2] == ("ok", "the group has read all records")
    assert judge_group([("t-0", fine)], [3])[:2] == ("ok", "the group reads records as they arrive")
    reason = "the group has no committed offset in a topic that this user may describe"
    assert judge_group([], [])[:2] == (None, reason)
