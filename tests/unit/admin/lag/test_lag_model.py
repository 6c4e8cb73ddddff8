"""The model of groups, from samples as data."""

from __future__ import annotations

import math
from types import SimpleNamespace

import pytest

from logctl.admin.groups import lag_reading as reading
from logctl.admin.groups.commit_pattern import CommitPattern, pattern_of
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.groups.lag_reading import with_losses_checked
from logctl.admin.groups.stored_offsets import StoredOffset
from logctl.admin.lag import late_groups
from logctl.admin.lag.evidence import Membership, Standstill, Wait, is_cleared
from logctl.admin.lag.judge import LagLimits, _Judge, _Position
from logctl.admin.lag.listing import catch_up_text
from logctl.admin.lag.model import LagModel
from logctl.admin.lag.past import GroupPast, add_past
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit, MemberChange
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group, Member
from logctl.client.admin.partition_offsets import OffsetsByPartition
from logctl.wire.stored.consumer_protocol_subscription import ConsumerProtocolSubscription as Subscription

READER = Member("m-1", None, "desk", "/h", {"t": (0, 1)})


def row(partition: int, committed: int | None, end: int | None, member: Member | None = READER) -> PartitionLag:
    return PartitionLag("t", partition, committed, -1, "", 0, end, end, member)


def look(*rows: PartitionLag, name: str = "g", members: tuple[Member, ...] = (READER,)) -> GroupLag:
    return GroupLag(Group(name, CLASSIC, "Stable", "consumer", "range", NOWHERE, members), rows)


def test_a_second_look_gives_rates_by_partition() -> None:
    model = LagModel()
    model.add(10.0, [look(row(0, 10, 50), row(1, 5, 5))])
    assert model.judge(look(row(0, 10, 50), row(1, 5, 5))).verdict.commit_rate is None
    now = look(row(0, 30, 60), row(1, 5, 5))
    model.add(20.0, [now])
    judged = model.judge(now)
    assert [verdict.commit_rate for verdict in judged.partitions] == [2.0, 0.0]
    assert [verdict.produce_rate for verdict in judged.partitions] == [1.0, 0.0]
    assert (judged.verdict.commit_rate, judged.partitions[0].catch_up_s) == (2.0, 30.0)


@pytest.mark.parametrize(("members", "word"), [((), "ok"), ((READER._replace(assignment={"t": (1,)}),), "stopped")])
def test_a_batch_job_may_leave_a_partition_unowned_only_between_its_runs(members, word) -> None:
    model, now = LagModel(), look(row(0, 5, 9, None), members=members)
    model.add(0.0, [now])
    assert model.judge(now, is_batch_job=True).verdict.word == word


def test_partitions_that_come_later_have_a_window_of_their_own() -> None:
    model = LagModel()
    model.add(0.0, [look(row(1, 5, 5))])
    now = look(row(0, 1, 9), row(1, 7, 7))
    model.add(10.0, [now])
    judged = model.judge(now)
    assert [verdict.commit_rate for verdict in judged.partitions] == [None, 0.2]


def test_the_time_in_which_a_group_could_not_be_read_is_no_stall() -> None:
    model = LagModel()
    model.add(0.0, [look(row(0, 5, 9))])
    model.add(10.0, [])
    now = look(row(0, 5, 9))
    model.add(200.0, [now])
    assert model.judge(now).verdict.word is None


def test_a_member_with_an_unreadable_assignment_may_read_any_partition() -> None:
    secretive = Member("m-1", None, "desk", "/h", None)
    model = LagModel()
    now = look(row(0, 5, 9, None), members=(secretive,))
    model.add(0.0, [now])
    assert model.judge(now).verdict.word is None
    alone = look(row(0, 5, 9, None), members=())
    model.add(1.0, [alone])
    assert model.judge(alone).verdict.word == "stopped"


@pytest.mark.parametrize("state", ["PreparingRebalance", "CompletingRebalance", "Assigning", "Reconciling"])
def test_a_rebalancing_group_is_not_stopped_but_stalls_if_the_rebalance_lasts(state) -> None:
    stable = look(row(0, 5, 9, None), members=(READER._replace(assignment={}),))
    rebalancing = stable._replace(group=stable.group._replace(state=state))
    model = LagModel(LagLimits(30.0))
    model.add(0.0, [rebalancing])
    assert model.judge(rebalancing).verdict.word is None
    model.add(30.0, [rebalancing])
    assert model.judge(rebalancing).verdict.word == "stalled"
    model.add(31.0, [stable])
    assert model.judge(stable).verdict.word == "stopped"


@pytest.mark.parametrize(
    ("metadata", "word"),
    [(b"\0\0" + Subscription(topics=["t"]).encode(0), None), (b"\0\x09" + Subscription(topics=["t"]).encode(3), None),
     (b"\0\0" + Subscription(topics=["other"]).encode(0), "unsubscribed"), (b"\0\0\xff", "stopped"), (b"", "stopped")],
)  # fmt: skip
def test_between_cooperative_rounds_a_partition_of_a_subscribed_topic_is_not_stopped(metadata, word) -> None:
    member = READER._replace(assignment={}, entry=SimpleNamespace(member_metadata=metadata))
    now = look(row(0, 5, 9, None), members=(member,))
    model = LagModel()
    model.add(0.0, [now])
    assert model.judge(now).verdict.word == word


def test_a_rebalancing_group_whose_last_member_left_is_stopped() -> None:
    empty = look(row(0, 5, 9, None), members=())
    now = empty._replace(group=empty.group._replace(state="PreparingRebalance"))
    model = LagModel()
    model.add(0.0, [now])
    assert model.judge(now).verdict.word == "stopped"


def test_no_commit_is_not_a_position_of_zero() -> None:
    model = LagModel()
    model.add(0.0, [look(row(0, None, 9))])
    now = look(row(0, 4, 9))
    model.add(10.0, [now])
    assert model.judge(now).partitions[0].commit_rate is None


def judged_after(*looks: GroupLag, every_s: float = 5.0):
    model = LagModel(LagLimits(30.0))
    for number, found in enumerate(looks):
        model.add(number * every_s, [found])
    return model.judge(looks[-1]).verdict


def empty(committed: int, end: int) -> GroupLag:
    return look(row(0, committed, end, None), members=())


def test_a_stable_offset_that_was_read_after_the_end_is_no_open_transaction() -> None:
    stable, end = OffsetsByPartition(), OffsetsByPartition()
    stable.keep("t", {0: 12, 1: 5, 2: 7})
    end.keep("t", {0: 10, 1: 9})
    stable.limit_to(end)
    assert stable.of("t") == [10, 5, 7]


def test_a_partition_stays_still_when_the_last_member_expires() -> None:
    model = LagModel(LagLimits(30.0))
    for number in range(8):
        model.add(number * 5.0, [look(row(0, 7, 50 + 150 * number), row(1, 9, 9))])
    now = look(row(0, 7, 1250, None), row(1, 9, 9, None), members=())
    model.add(40.0, [now])
    stuck, other = model.judge(now).partitions
    assert (stuck.word, stuck.still_s, stuck.produce_rate, other.word) == ("stopped", 40.0, 30.0, "ok")


def test_a_group_with_a_stalled_partition_never_catches_up() -> None:
    verdict = judged_after(*(look(row(0, 100 * n, 100 * n + 5), row(1, 7, 50 + 10 * n)) for n in range(8)))
    assert (verdict.word, verdict.catch_up_s, verdict.never) == ("stalled", None, True)


def test_a_group_that_reads_too_slowly_shows_its_growth() -> None:
    verdict = judged_after(*(look(row(0, 75 * n, 5000 + 315 * n)) for n in range(20)))
    assert (verdict.never, verdict.lag_rate) == (True, 48.0)
    assert catch_up_text({"catch_up_ms": None, "never_catches_up": True, "lag_rate": 48.0}) == "never (+48/s)"


@pytest.mark.parametrize(
    "looks",
    [
        [*(look(row(0, 100 * n, 900)) for n in range(5)), empty(400, 900), empty(400, 900)],
        [empty(400, 900), empty(0, 900), empty(0, 900)],
        [empty(400, 900), empty(600, 900), empty(600, 900)],
        [empty(400, 900), empty(900, 900), empty(900, 900)],
    ],
    ids=["the last member left", "reset back", "reset forward", "reset to the end"],
)
def test_an_empty_group_reads_nothing_and_is_judged_as_in_a_single_look(looks: list[GroupLag]) -> None:
    watched, once = judged_after(*looks), judged_after(looks[-1])
    assert (watched.commit_rate, watched.word, watched.never) == (0.0, once.word, once.never)


def test_rates_begin_anew_after_a_rewind() -> None:
    assert judged_after(*(look(row(0, offset, 900)) for offset in (800, 850, 0, 50))).commit_rate == 10.0


def test_a_record_after_an_idle_time_is_no_stall() -> None:
    assert judged_after(*[look(row(0, 5, 5))] * 10, look(row(0, 5, 6))).word == "ok"


def test_the_commit_interval_outlasts_the_looks_that_showed_it() -> None:
    model, words = LagModel(), set()
    for at_s in range(0, 1000, 5):
        now = look(row(0, at_s // 85 * 85 if at_s < 200 else 170 + (at_s - 170) // 130 * 130, at_s))
        model.add(float(at_s), [now])
        words.add(model.judge(now).verdict.word)
    assert "stalled" not in words


def test_very_rapid_looks_span_the_default_patience() -> None:
    model, now = LagModel(), look(row(0, 5, 9))
    for number in range(1000):
        model.add(number / 10, [now])
    assert model.judge(now).verdict.word == "stalled"


def test_the_commit_interval_is_that_of_a_partition_not_of_the_whole_group() -> None:
    commits = {("t", n): [LoggedCommit(10_000 * n + 60_000 * turn, turn) for turn in (1, 2, 3)] for n in range(6)}
    assert pattern_of(GroupLog(commits, [], []))[1:] == (60.0, True)
    left = MemberChange(200_000, frozenset())
    assert not pattern_of(GroupLog(commits, [left], [])).is_self_assigned, "the members have left since"
    assert pattern_of(GroupLog({("t", 0): commits["t", 0][:2]}, [], []))[1:] == (None, False)


def test_a_partition_waits_while_its_member_works_off_another_backlog_but_not_for_another_member() -> None:
    def verdict(second: Member):
        return judged_after(*(look(row(0, 100 * n, 5000), row(1, 0, 900, second)) for n in range(20)))

    assert (verdict(READER).word, verdict(READER).progress, verdict(READER).catch_up_s) == ("ok", "catching-up", 200)
    assert verdict(READER._replace(member_id="m-2")).word == "stalled"


def test_rapid_looks_still_span_the_patience() -> None:
    assert judged_after(*[look(row(0, 5, 9))] * 70, every_s=0.5).word == "stalled"


def test_a_lag_that_may_be_a_transaction_marker_stalls_only_once_its_record_is_known() -> None:
    entries = row(0, 8, 9), row(0, 8, 9)._replace(oldest_offset=8)
    assert [judged_after(*[look(entry)] * 10).word for entry in entries] == [None, "stalled"]


def words_by_time(row_at, is_read=lambda at_s: True):
    model, words = LagModel(), {}
    for at_s in range(0, 500, 10):
        lag = look(row_at(at_s))
        model.add(at_s, [lag] if is_read(at_s) else [])
        if is_read(at_s):
            words[at_s] = model.judge(lag).verdict.word
    return words


@pytest.mark.parametrize(("rate", "word"), [(0, "stalled"), (2, "falling-behind"), (5, "ok")])
def test_a_group_is_judged_although_every_second_read_fails(rate, word):
    words = words_by_time(lambda at_s: row(0, rate * at_s, 5 * at_s + 5), lambda at_s: at_s % 20 == 0)
    assert words[200] == word


def test_the_longer_step_between_two_scrapers_is_no_outage():
    model = LagModel()
    for at_s in (0, 2, 60, 62, 120, 122, 180):
        model.add(at_s, [lag := look(row(0, 0, at_s + 5))])
    assert model.judge(lag).verdict.word == "stalled"


def test_a_slow_consumer_stays_behind_across_an_outage():
    words = words_by_time(lambda at_s: row(0, 2 * at_s, 5 * at_s), lambda at_s: not 150 < at_s < 250)
    assert {word for at_s, word in words.items() if at_s >= 120} == {"falling-behind", "behind"}


def test_a_commit_that_fails_once_and_then_comes_late_is_no_stall():
    commits_s = 0, 60, 120, 180, 310, 370, 430, 490
    words = words_by_time(lambda at_s: row(0, max(done_s for done_s in commits_s if done_s <= at_s), at_s + 1))
    assert set(words.values()) <= {"ok", None}


def test_the_pause_before_a_consumer_started_is_not_its_commit_interval():
    commits = [LoggedCommit(at_s * 1000, at_s) for at_s in (0, 100, 105)]
    assert pattern_of(GroupLog({("t", 0): commits}, [], [])).interval_s == 5


@pytest.mark.parametrize(("later", "lost"), [(5, 3), (12, 0)])
def test_records_that_are_purged_after_their_commit_are_not_lost(monkeypatch, later, lost):
    fetched = {"g": {"t": [StoredOffset(0, later)]}}
    monkeypatch.setattr(reading, "positions_of", lambda *_: fetched)
    [lag] = with_losses_checked(None, [look(row(0, 5, 9)._replace(start=8))], None)
    assert lag.partitions[0].lost == lost


@pytest.mark.parametrize(("start", "lost"), [(700, 500), (205, 0)], ids=["jumped", "read in time"])
def test_a_loss_stays_visible_after_a_slow_consumer_has_reset_its_offset(start, lost) -> None:
    model, losses = LagModel(), {}
    for at_s in range(0, 600, 10):
        entry = row(0, at_s, 4 * at_s) if at_s <= 200 else row(0, start + at_s - 205, 4 * at_s)._replace(start=start)
        model.add(at_s, [look(entry)])
        judged = model.judge(look(entry))
        losses[at_s] = judged.found.partitions[0].lost if judged.verdict.word == "expired" else 0
    assert [losses[at_s] for at_s in (200, 210, 400, 590)] == [0, lost, lost, 0]


@pytest.mark.parametrize(
    ("name", "leaves_s", "word"), [("hangs", 300, "stalled"), ("visits", 150, None), ("console-consumer-7", 900, None)]
)
def test_a_stall_before_the_first_commit_outlasts_the_membership(name, leaves_s, word) -> None:
    model = LagModel()
    for at_s in range(0, 500, 10):
        sample = look(row(0, None, at_s), name=name) if at_s < leaves_s else look(name=name, members=())
        model.add(at_s, [sample])
    assert model.judge(sample).verdict.word == word


def test_a_stuck_partition_is_still_stalled_after_an_outage():
    model = LagModel()
    for at_s in range(0, 300, 10):
        lag = look(row(0, 0, at_s + 5), row(1, at_s, at_s + 5))
        model.add(at_s, [] if 150 < at_s < 250 else [lag])
        assert at_s < 250 or model.judge(lag).verdict.word == "stalled"


@pytest.mark.parametrize(("members", "lost"), [((READER,), 0), ((), 4)], ids=["running", "stopped"])
@pytest.mark.parametrize("topic", ["g-counts-repartition", "g-join-subscription-response-topic"])
def test_records_that_a_running_streams_application_purges_are_not_lost(topic, members, lost) -> None:
    entry = row(0, 5, 20)._replace(topic=topic, start=9)
    [lag] = with_losses_checked(None, [look(entry, members=members)], None)
    assert lag.partitions[0].lost == lost


@pytest.mark.parametrize(
    ("members", "rate", "age_s", "state"),
    [
        ((READER,), 0, 899, ("ok", "delayed")),
        ((READER,), 0, 901, ("stalled", "stuck-consumer")),
        ((), 0, 899, ("ok", "delayed")),
        ((), 0, 901, ("stopped", "lag-growing")),
        ((READER,), 5, 899, ("ok", "delayed")),
        ((READER,), 9, 901, ("behind", "overdue")),
    ],
)
def test_a_declared_delay_decides_by_the_oldest_unread_record(members, rate, age_s, state):
    model = LagModel()
    model.allowed_delays = {"g": 900}
    for at_s in range(0, 200, 10):
        entry = row(0, rate * at_s, 5000 + 5 * at_s, *members or [None])._replace(oldest_ms=0)
        model.add(at_s, [lag := look(entry, members=members)], age_s * 1000)
    verdict = model.judge(lag).verdict
    assert (verdict.word, verdict.progress) == state


@pytest.mark.parametrize(("rewinds", "progress"), [(2, None), (3, "repeating")])
def test_a_position_that_keeps_going_back_is_repeating(rewinds, progress):
    verdict = judged_after(*(look(row(0, offset, 900)) for offset in [50, 0] * rewinds))
    assert (verdict.word, verdict.progress) == ("rewinding", progress)


def watched(*samples: GroupLag, step_s: float = 10.0) -> LagModel:
    """Return a model with these samples, of which the first is taken at 1000 s on both clocks."""
    model = LagModel()
    for index, sample in enumerate(samples):
        model.add(1000 + index * step_s, [sample], int(1000 + index * step_s) * 1000)
    return model


def test_a_group_whose_members_are_hidden_is_not_called_stopped(monkeypatch) -> None:
    monkeypatch.setattr(Group, "hides_members", True)
    now = look(row(0, 5, 9, None), members=())
    assert watched(now).judge(now).verdict.word is None


def test_an_idle_group_is_judged_anew_when_its_figures_change() -> None:
    idle, behind = (look(row(0, 5, end, None), members=()) for end in (5, 9))
    model = watched(idle, idle)
    assert model.judge(idle).verdict.word == "ok"
    model.add(1020.0, [behind])
    assert model.judge(behind).verdict.word != "ok"


@pytest.mark.parametrize(
    ("earlier", "allowed_s", "later_s", "grace_s"),
    [([["other"], []], 0, 100, 560), ([[]], 0, 100, 0), ([["other"]], 60, 100, 0), ([["other"]], 0, 700, 0)],
)
def test_a_group_has_a_grace_if_an_earlier_listing_lacked_it(earlier, allowed_s, later_s, grace_s) -> None:
    model, now = LagModel(), look(row(0, 5, 9))
    model.allowed_delays = {"g": allowed_s}
    for at_s, names in enumerate(earlier):
        model.add(at_s, [look(row(0, 5, 9), name=name) for name in names])
    for at_s in range(10, later_s + 11, 10):
        model.add(at_s, [now])
    assert model.judge(now).grace_s == grace_s


@pytest.mark.parametrize(
    ("ends", "is_growing"), [((9, 9, 9), False), ((9, 9, 900), True), ((9, 900, 900), True), ((None, None, 9), False)]
)
def test_a_lag_grows_if_it_exceeds_any_recent_lag(ends, is_growing) -> None:
    samples = [look(row(0, 5, end), row(1, None, 9000 * index)) for index, end in enumerate(ends)]
    assert watched(*samples).judge(samples[-1]).is_growing == is_growing


@pytest.mark.parametrize(
    ("members", "logged", "logged_s", "moves_s", "expected"),
    [
        ("", True, 100, (0, 0), True),
        ("", True, 99, (0, 0), False),
        ("a", True, 200, (0, 0), False),
        ("", False, 200, (0, 150), False),
        ("", False, 200, (150, 160), False),
        ("", False, 140, (150, 160), True),
    ],
)
def test_commits_count_as_self_assigned_only_after_the_last_member_left(members, logged, logged_s, moves_s, expected):
    evidence = watched(look(row(0, 5, 9))).evidence["g"]
    evidence.memberships, evidence.pattern = [Membership(100, frozenset(members))], CommitPattern(0, None, logged)
    evidence.logged_s, evidence.moves_s = logged_s, moves_s
    assert evidence.is_self_assigned == expected


def test_a_topic_that_a_consumer_without_membership_commits_is_not_unsubscribed() -> None:
    member = READER._replace(
        assignment={}, entry=SimpleNamespace(member_metadata=b"\0\0" + Subscription(topics=["other"]).encode(0))
    )
    samples = [look(row(0, offset, offset + 4, None), members=(member,)) for offset in (0, 10, 20, 30)]
    assert watched(*samples).judge(samples[-1]).verdict.word == "ok"


@pytest.mark.parametrize(("from_s", "wait_s", "is_new"), [(59, 5, True), (60, 5, False), (300, 280, True)])
def test_a_prompt_commit_after_its_first_minute_shows_that_a_group_has_no_long_cycle(from_s, wait_s, is_new) -> None:
    evidence = watched(look(row(0, 5, 9))).evidence["g"]
    evidence.born_s = 0
    evidence.add_move(from_s, Wait(from_s, wait_s))
    assert evidence.is_new == is_new


@pytest.mark.parametrize(
    ("wait_s", "before", "after", "expected"),
    [(500, 0, 99, False), (500, 0, 100, True), (30, 0, 1, True), (500, -1, 1, True), (500, 999, 1000, True)],
)
def test_a_long_wait_can_be_a_habit_only_if_its_commit_clears_a_fifth(wait_s, before, after, expected) -> None:
    timeline = SimpleNamespace(samples=[SimpleNamespace(ends=[1000])], reached_s=lambda _, offset: offset)
    assert is_cleared(timeline, 0, Wait(0, wait_s), before, after) == expected


@pytest.mark.parametrize(
    ("members", "joined", "is_cut_off", "since_s"),
    [
        ((READER,), True, False, 980),
        ((READER,), True, True, -math.inf),
        ((READER,), False, False, -math.inf),
        ((), False, False, 990),
    ],
)
def test_a_group_is_new_only_if_the_log_has_its_whole_life(members, joined, is_cut_off, since_s) -> None:
    evidence = watched(look(row(0, 5, 9, READER if members else None), members=members)).evidence["g"]
    log = GroupLog({("t", 0): [LoggedCommit(990_000, 5)]}, [MemberChange(980_000, frozenset(["m-1"]))] * joined, [])
    add_past(evidence, GroupPast(log, [], {}, is_cut_off))
    assert evidence.born_s == since_s


@pytest.mark.parametrize(
    ("member", "end", "oldest_s", "step_s", "is_late"),
    [
        (READER, 9, 900, 10, True),
        (READER, 9, 1005, 10, False),
        (None, 9, 1005, 10, True),
        (None, 5, 900, 10, False),
        (READER, 9, 1050, 60, False),
        (READER, 9, 900, 86_400, True),
    ],
)
def test_the_past_is_read_for_old_or_unowned_records_that_samples_do_not_cover(member, end, oldest_s, step_s, is_late):
    now = look(row(0, 5, end, member)._replace(oldest_ms=oldest_s * 1000, oldest_offset=5))
    evidence = watched(now, now, step_s=step_s).evidence["g"]
    assert late_groups._is_late(evidence) == is_late


@pytest.mark.parametrize(
    ("figures", "replaced_s", "is_due"),
    [
        ([(5, 9), (5, 9)], -math.inf, False),
        ([(5, 9), (5, 5)], 1010, True),
    ],
)
def test_the_past_of_a_retired_group_is_read_again_only_after_a_change_of_owner(figures, replaced_s, is_due) -> None:
    evidence = watched(*(look(row(0, *pair, None), members=()) for pair in figures)).evidence["g"]
    evidence.replaced_s = replaced_s
    assert late_groups.PastReader(LagLimits())._is_due("g", evidence) == is_due


@pytest.mark.parametrize(
    ("interval_s", "has_past", "observed_s", "resting_s", "since_s"),
    [
        (5, True, 7, 0, 400),
        (5, True, 7, 700, 700),
        (5, True, 7, 1005, 1000),
        (5, True, 6, 0, 1000),
        (5, False, 7, 0, 1000),
        (None, True, 7, 0, 1000),
    ],
)
def test_a_missed_commit_proves_the_standstill_that_the_past_shows(
    interval_s, has_past, observed_s, resting_s, since_s
):
    now = look(row(0, 5, 9))
    evidence = watched(now, now, step_s=observed_s).evidence["g"]
    evidence.pattern, evidence.has_past, evidence.resting_s = CommitPattern(0, interval_s, False), has_past, resting_s
    assert _Judge(evidence, LagLimits(), False)._proved_since_s(Standstill(1000, 400)) == since_s


@pytest.mark.parametrize(
    ("arrival_s", "restarts", "expected"),
    [(900, 0, (1210, 0)), (900, 2, (1210, 0)), (900, 3, (1100, 0)), (1150, 0, (1100, 1))],
)
def test_only_work_on_an_older_backlog_without_a_crash_loop_excuses_a_standstill(arrival_s, restarts, expected) -> None:
    judge = _Judge(watched(look(row(0, 5, 9))).evidence["g"], LagLimits(), False)
    consumer = SimpleNamespace(commits=[(1200, 1210, arrival_s)])
    assert judge._after_other_backlogs(consumer, Standstill(1100, 1100), 1100, restarts) == expected


@pytest.mark.parametrize(
    ("progress", "has_survivors", "ages_s", "expected"),
    [
        ("restarting", False, [100, 99], True),
        ("restarting", False, [200, 100], False),
        ("restarting", True, [200, 0], False),
        ("stuck-consumer", False, [200, 0], False),
    ],
)
def test_a_record_is_blamed_for_restarts_only_if_it_alone_waits_and_no_member_survives(
    progress, has_survivors, ages_s, expected
) -> None:
    judge = _Judge(watched(look(row(0, 5, 9), row(1, 5, 9))).evidence["g"], LagLimits(), False)
    judge._ages_s, judge._survived_s = ages_s, 1000 if has_survivors else -math.inf
    assert judge._blames_record(_Position(0, row(0, 5, 9), 200, 200, 200, 0, 60), progress) == expected


@pytest.mark.parametrize(
    ("step", "suspected_s", "age_s", "has_facts"),
    [(1, 5, 5, False), (1, 5, 900, True), (500, 5, 900, False), (500, 900, 900, True)],
)
def test_old_timestamps_alone_do_not_put_a_moving_position_behind(step, suspected_s, age_s, has_facts) -> None:
    entry = row(0, 5, 1005)._replace(oldest_ms=100_000)
    evidence = watched(look(entry)).evidence["g"]
    evidence.standstills["t", 0] = Standstill(1000, 1000, step)
    position = _Position(0, entry, 0, suspected_s, age_s, 0, 60)
    assert (
        bool(_Judge(evidence, LagLimits(), False)._with_facts(LagVerdict(None, ""), entry, position).facts) == has_facts
    )


def test_a_standstill_that_began_shortly_before_the_end_of_an_outage_counts_from_that_end() -> None:
    now = look(row(0, 5, 9))
    model = watched(*[now] * 11)
    assert model.judge(now).verdict.word == "stalled"
    model = watched(*[now] * 11)
    model.evidence["g"].gap_s = 1040
    assert model.judge(now).verdict.word is None
