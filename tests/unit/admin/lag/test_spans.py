"""A group that repeats one offset is judged and dated without the middle of its past."""

import pytest

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag import spans
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.judge import LagLimits, judge_partitions
from logctl.admin.lag.past import add_past
from logctl.admin.lag.samples import add_sample
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group

NOW_MS, END, PLACE = 9_000_000, 5000, ("t", 0)
EARLY_MS = NOW_MS - 1_165_000
ROW = PartitionLag(*PLACE, 7, -1, "", 0, END, END, None, oldest_ms=NOW_MS - END * 1000)
LAG = GroupLag(Group("g", CLASSIC, "Empty", "", "", NOWHERE, ()), (ROW,))
ENDS = {PLACE: {age_s: END - age_s for age_s in spans.AGES_S}}


def log_with(offsets_by_age_s):
    offsets = offsets_by_age_s | dict.fromkeys(range(185, 0, -30), 7)
    commits = [LoggedCommit(NOW_MS - age_s * 1000, offset) for age_s, offset in offsets.items()]
    return GroupLog({PLACE: commits}, [], [(NOW_MS - 1_200_000, EARLY_MS), (NOW_MS - 200_000, NOW_MS)])


@pytest.mark.parametrize("age_s", [1195, 1175])
def test_a_standstill_is_dated_by_the_first_commit_of_the_whole_past(age_s):
    log, evidence = log_with({age_s: 7}), LagEvidence(LAG, NOW_MS / 1000)
    assert spans.is_standing(LAG, log, NOW_MS, EARLY_MS)
    add_sample(evidence, NOW_MS / 1000, NOW_MS, LAG)
    add_past(evidence, spans.standing_past(LAG, log, ENDS, NOW_MS))
    [verdict] = judge_partitions(evidence, LagLimits())
    assert (verdict.word, verdict.still_s) == ("stalled", age_s)


@pytest.mark.parametrize("early", [{}, {1195: 6}], ids=["no commit", "another offset"])
def test_a_position_that_may_have_moved_needs_the_whole_past(early):
    assert spans.short_past(LAG, log_with(early), ENDS, NOW_MS) is None
    assert not spans.is_standing(LAG, log_with(early), NOW_MS, EARLY_MS)


def test_a_commit_that_is_repeated_each_minute_is_no_first_cycle():
    commits = [LoggedCommit(NOW_MS - age_s * 1000, 7) for age_s in range(1150, 0, -60)]
    log, evidence = GroupLog({PLACE: commits}, [], [(NOW_MS - 1_200_000, NOW_MS)]), LagEvidence(LAG, NOW_MS / 1000)
    add_sample(evidence, NOW_MS / 1000, NOW_MS, LAG)
    add_past(evidence, spans.past_of(LAG, log, ENDS, NOW_MS))
    assert judge_partitions(evidence, LagLimits())[0].word == "stalled"
