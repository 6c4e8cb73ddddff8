"""Time left, the automatic throttle, and what is put back of throttles."""

import pytest

from logctl.admin.moves.auto_throttle import ClusterStrain, next_rate
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.estimate import CopyHistory, TimeLeft
from logctl.admin.moves.monitor import RunningMove, RunningMoves
from logctl.admin.moves.owned_throttles import ThrottleClaim
from logctl.admin.moves.throttles import RATES, Throttles
from logctl.client.admin.configs import Entity

MIB = 1 << 20


def history(copied_per_s, written_per_s, seconds):
    found = CopyHistory()
    for second in range(seconds + 1):
        found.add(second, copied_per_s * second, 1000 + written_per_s * second)
    return found


def test_records_that_are_written_meanwhile_count():
    assert history(30, 10, 10).time_left() == (40, 32, 48)


def test_a_short_sample_between_two_bursts_has_no_rate():
    assert [history(0, 5, seconds).rate for seconds in (2, 12)] == [None, 0]
    assert history(0, 5, 2).growth == 5


def test_a_first_burst_does_not_shorten_the_estimate():
    assert history(100, 0, 6).time_left(by_throttle_s=50).likely_s == 50


def test_a_deleted_segment_does_not_end_the_verdict():
    outpaced = history(5, 9, 80)
    outpaced.add(81, 405, 900)
    assert "written faster" in outpaced.stuck


def test_a_slow_start_counts_only_when_it_lasts():
    assert [history(10, 0, seconds).time_left(by_throttle_s=50).likely_s for seconds in (2, 10)] == [50, 90]


def test_later_waves_are_estimated_at_the_rate_that_the_busiest_broker_reaches():
    move = RunningMove(ReplicaMove(("a", 0), (1,), (2,), 1, size_bytes=100))
    seen = RunningMoves([move], left=TimeLeft(20, 16, 24), throttle_bytes_per_s=10)
    assert seen.left_with(later_bytes=900, later_busiest_bytes=300) == (80, 64, 96)


@pytest.mark.parametrize(("copied", "written", "reason"), [(0, 0, "no data was copied"), (5, 9, "written faster")])
def test_a_copy_without_an_end_is_stuck_but_not_within_the_pause_of_a_throttle(copied, written, reason):
    assert history(copied, written, 12).stuck == ""
    assert reason in history(copied, written, 75).stuck
    assert history(copied, written, 75).time_left() is None


@pytest.mark.parametrize(
    ("used", "ingress", "strain", "rate"),
    [
        (18, 0, ClusterStrain(40, 1), 30),
        (2, 0, ClusterStrain(2, 1), 20),
        (18, 0, ClusterStrain(80, 1), 10),
        (18, 0, ClusterStrain(2, 2), 10),
        (18, 12, ClusterStrain(80, 2), 16),
    ],
    ids=["used", "not used", "slow answers", "a replica lags", "never below ingress"],
)
def test_the_rate_that_follows_20_mib(used, ingress, strain, rate):
    assert next_rate(20 * MIB, used * MIB, ingress * MIB, ClusterStrain(2, 1), strain) == rate * MIB


@pytest.mark.parametrize(
    ("before", "now", "restored"),
    [
        (None, "0:1,0:2", None),
        (None, "", None),
        ("*", "*", "*"),
        ("7:1, 0:1", "7:1,0:1,0:2", "7:1, 0:1"),
        (None, "0:1,10:2", "10:2"),
        ("7:1", "0:1", None),
    ],
)
def test_only_the_replicas_that_a_plan_has_named_are_taken_out(before, now, restored):
    claim, topic = ThrottleClaim(1, {"a": [0]}, {}, {"a": {"replicas": before}}), Entity("topic", "a")
    assert claim.restored({topic: {"replicas": now}}) == {topic: {"replicas": restored}}


def test_the_rate_of_a_broker_that_takes_no_part_does_not_count():
    throttles = Throttles({}, {1: {RATES[0]: 50, RATES[1]: 5}, 9: dict.fromkeys(RATES, 1)}, {RATES[1]: 40})
    assert throttles.between(1, [2]) == 40
