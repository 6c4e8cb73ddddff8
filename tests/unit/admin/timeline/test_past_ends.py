"""An earlier end is right or a gap, whatever the timestamps, and ordinary topics keep their ends."""

from bisect import bisect_left
from types import SimpleNamespace

import pytest

from logctl.admin.timeline.end_evidence import add_commits, search_pasts
from logctl.admin.timeline.group_log import LoggedCommit
from logctl.admin.timeline.past_ends import PartitionPast, proved_ends
from logctl.client.admin.partition_offsets import OffsetAndTimestamp, OffsetsAndTimestamps

START_S, DAY_S = 1_000_000, 86_400
TIMES_S = range(0, 601, 30)
STEADY = [n * 3 + 2.5 for n in range(-20, 200)]
BURSTS = [at_s for at_s in STEADY if at_s % 200 < 40]


def ms(at_s):
    return round((START_S + at_s) * 1000)


def ends(writes_s, stamp_s=lambda at_s: at_s, commits_s=range(-57, 600, 7), is_kept=lambda n: True, **facts):
    """Return pairs of the shown and the true end. The group commits everything that was written. Records that are
    written at one time form a batch. `stamps_s` replaces `stamp_s` with a timestamp for each record."""
    first, stamps_s = facts.pop("first", 0), facts.pop("stamps_s", map(stamp_s, writes_s))
    stamps = {n: ms(at_s) for n, at_s in enumerate(stamps_s) if n >= first and is_kept(n)}

    def search(at_s):
        return OffsetAndTimestamp(*next((pair for pair in stamps.items() if pair[1] >= ms(at_s)), (-1, -1)), 0)

    def batch_of(offset):
        batch = [n for n in stamps if writes_s[n] == writes_s[offset]]
        return range(batch[0], batch[-1] + 1), max(map(stamps.get, batch)) - stamps[batch[0]]

    past = PartitionPast(first, len(writes_s), ms(600), [*map(ms, TIMES_S)], [*map(search, TIMES_S)], **facts)
    past.add_found([search(590), search(610.001)])
    add_commits(past, (LoggedCommit(ms(at_s), bisect_left(writes_s, at_s)) for at_s in commits_s))
    while wanted := past.wanted_offsets(past.is_irregular).keys():
        past.stamps_ms |= {n: stamps[n] for n in wanted if n in stamps}
        past.held_ms |= dict(map(batch_of, wanted & stamps.keys()))
        past.fetched |= wanted & stamps.keys()
        past.removed |= wanted - stamps.keys()
    return list(zip(proved_ends([past])[0], (bisect_left(writes_s, at_s) for at_s in TIMES_S), strict=True))


def differences(pairs):
    return {shown for shown, true in pairs if shown != true}


@pytest.mark.parametrize("writes_s", [STEADY, BURSTS, [-DAY_S], []], ids=["steady", "bursts", "idle", "empty"])
@pytest.mark.parametrize(
    "commits_s",
    [(), range(-57, 600, 7), range(-57, 100, 5), (-50, 95, 330, 590)],
    ids=["unread", "read", "stalled", "rare commits"],
)
def test_an_ordinary_topic_has_no_gap(writes_s, commits_s):
    assert not differences(ends(writes_s, commits_s=commits_s))


STAMPS = {
    "constant": lambda at_s: -DAY_S,
    "days late": lambda at_s: at_s - DAY_S,
    "a minute late": lambda at_s: at_s - 60,
    "fast replay": lambda at_s: 60 * at_s - DAY_S,
    "a minute ahead": lambda at_s: at_s + 60,
    "days ahead": lambda at_s: at_s + DAY_S,
    "mixed": lambda at_s: at_s - 900 * (at_s % 7 < 4),
    "backfill in a pause": lambda at_s: at_s - DAY_S * (190 < at_s < 300),
    "backfill before live records": lambda at_s: at_s - DAY_S * (at_s < 300),
    "one from the future": lambda at_s: at_s + 200 * (at_s == 206.5),
}


@pytest.mark.parametrize("writes_s", [STEADY, BURSTS], ids=["steady", "bursts"])
@pytest.mark.parametrize("stamps", STAMPS)
def test_event_times_give_right_ends_or_gaps(writes_s, stamps):
    assert differences(ends(writes_s, STAMPS[stamps])) <= {"timestamps"}


def test_an_old_record_that_is_first_committed_in_the_period_may_be_a_backfill():
    assert [shown for shown, _ in ends([94], STAMPS["constant"], [95])[:5]] == [*["timestamps"] * 4, 1]


def test_growth_without_a_recent_timestamp_disproves_a_pause():
    assert differences(ends(STEADY, lambda at_s: at_s / 2 - 30, (), has_grown=True)) == {"producer-delay"}


def gaps(pairs):
    """Return by time the ends that differ from the true ends."""
    return {at_s: shown for at_s, (shown, true) in zip(TIMES_S, pairs, strict=True) if shown != true}


def test_the_ends_before_a_producer_was_slowed_stay():
    slowed = ends(STEADY, lambda at_s: min(at_s, 290 + (at_s - 290) * 0.3), has_grown=True)
    assert gaps(slowed) == dict.fromkeys(range(300, 600, 30), "producer-delay")


def test_the_ends_around_the_late_records_of_one_of_two_producers_stay():
    late = gaps(ends(STEADY, lambda at_s: at_s - 100 * (200 < at_s < 400 and at_s % 9 > 3)))
    assert set(late.values()) == {"timestamps"}
    assert late.keys() <= set(range(200, 400))


@pytest.mark.parametrize(("queued_s", "last_commit_s"), [(0, 600), (40, 600), (235, 300)])
def test_a_pause_before_a_batch_that_its_producer_held_back_is_the_producers_delay(queued_s, last_commit_s):
    writes_s = [max(at_s, 363 + queued_s) if at_s > 200 else at_s for at_s in STEADY]
    writes_s = [at_s + n / 1e6 * (STEADY[n] > 363) for n, at_s in enumerate(writes_s)]  # later records come one by one
    expected = dict.fromkeys(range(210, 363 + queued_s, 30), "producer-delay")
    assert gaps(ends(writes_s, commits_s=range(-57, last_commit_s, 7), stamps_s=STEADY)) == expected


def test_a_producers_delay_includes_the_pause_that_leads_up_to_a_held_batch():
    writes_s = [at_s + 25 if 190 < at_s < 200 else 360 if 200 < at_s < 360 else at_s for at_s in STEADY]
    assert gaps(ends(writes_s, commits_s=[*range(-57, 190, 7), 226, *range(361, 600, 7)], stamps_s=STEADY)) == (
        dict.fromkeys(range(210, 361, 30), "producer-delay")
    )


@pytest.mark.parametrize(
    ("batch_s", "stamps_s"),
    [(3, STEADY), (18, STEADY), (6, [at_s - DAY_S * (n == 86) for n, at_s in enumerate(STEADY)])],
    ids=["single records", "short batches", "one old record"],
)
def test_a_real_stall_is_not_blamed_on_the_producer(batch_s, stamps_s):
    writes_s = [at_s - at_s % batch_s + batch_s - 0.5 for at_s in STEADY]
    commits_s = [at_s for at_s in range(-57, 600, 7) if not 205 < at_s < 400]
    shown = gaps(ends(writes_s, commits_s=commits_s, stamps_s=stamps_s))
    assert "producer-delay" not in map(shown.get, range(210, 400, 30))


def test_removed_records_are_a_gap_and_later_ends_stay():
    compacted = ends(STEADY, commits_s=(), is_kept=lambda n: n > 100)
    trimmed = ends(STEADY, commits_s=(), first=100)
    assert (differences(compacted), differences(trimmed)) == ({"records-compacted"}, {"records-deleted"})
    assert not differences(compacted[10:] + trimmed[10:])


@pytest.mark.parametrize(("searches", "step_s"), [(9, 128), (16, 64), (30, 32), (50, 16), (100, 8)])
def test_the_searches_before_a_deadline_give_an_evenly_coarser_history(monkeypatch, searches, step_s):
    place, left = ("orders", 0), iter(range(searches))
    deadline = SimpleNamespace(left_s=1, expired=False, at_most=lambda seconds: deadline)

    def spots_at(cluster, places, at_ms, *_, may_be_slow):
        assert may_be_slow
        deadline.expired = next(left, None) is None
        return OffsetsAndTimestamps({} if deadline.expired else {place: OffsetAndTimestamp(at_ms, at_ms, 0)}, {})

    monkeypatch.setattr("logctl.admin.timeline.end_search.spots_at", spots_at)
    monkeypatch.setattr("logctl.admin.timeline.end_search.all_together", lambda _, reads: [read() for read in reads])
    monkeypatch.setattr("logctl.admin.timeline.end_evidence.together", lambda _, *reads: [read() for read in reads])
    cluster, wanted_ms = SimpleNamespace(reading=True, by_leader=lambda places: {}), range(ms(0), ms(601), 8000)
    times_ms, pasts = search_pasts(cluster, {place: (0, ms(600))}, wanted_ms, ms(600), deadline)
    assert (times_ms.step, times_ms[-1]) == (step_s * 1000, ms(600))
    assert proved_ends(pasts.values()) == [list(times_ms)]


def test_commits_prove_the_ends_of_deleted_records():
    assert not differences(ends(BURSTS, first=len(BURSTS))[16:])


def test_a_neighbours_disorder_is_not_called_compaction():
    def past(**fields):
        return PartitionPast(0, 10, 200_000, [50_000, 100_000], [OffsetAndTimestamp(5, 195_000, 0)] * 2, **fields)

    assert proved_ends([past(), past(stamps_ms={0: 40_000, 1: 1000})])[0] == ["timestamps"] * 2
    assert proved_ends([past(), past(removed={1})])[0] == ["records-compacted"] * 2
