"""A group without members is stopped, although operators' resets look like the commits of a job."""

import pytest

from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.evidence import LagEvidence
from logctl.admin.lag.judge import LagLimits, judge_partitions
from logctl.admin.lag.past import GroupPast, add_past
from logctl.admin.lag.samples import add_sample
from logctl.admin.timeline.group_log import GroupLog, LoggedCommit
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group

NOW_MS, WRITTEN_MS, END = 2_000_000, 1_400_000, 100


def first_verdict(ages_s):
    """Judge partition 0. `ages_s`: for each partition, how long ago its offset was set to 0, 1, 2 and so on."""
    commits = {
        ("t", number): [LoggedCommit(NOW_MS - 1000 * age_s, offset) for offset, age_s in enumerate(ages)]
        for number, ages in enumerate(ages_s)
    }
    rows = (
        PartitionLag(*place, commits[place][-1].offset, -1, "", 0, END, END, None, oldest_ms=WRITTEN_MS)
        for place in commits
    )
    lag = GroupLag(Group("g", CLASSIC, "Empty", "consumer", "", NOWHERE, ()), tuple(rows))
    present, times_ms = LagEvidence(lag, NOW_MS / 1000), range(800_000, NOW_MS, 10_000)
    add_sample(present, NOW_MS / 1000, NOW_MS, lag)
    ends = {place: [END * (at_ms > WRITTEN_MS) for at_ms in times_ms] for place in commits}
    past = GroupPast(GroupLog(commits, [], [(0, NOW_MS)]), times_ms, ends)
    add_past(present, past)
    return judge_partitions(present, LagLimits())[0]


@pytest.mark.parametrize(
    "ages_s",
    [
        [[186, 183, 180]],
        [[590, 186, 183, 180]],
        [[590, 200]],
        [[400], [300], [200], [30]],
        [[590], [340, 320, 300, 280]],
    ],
    ids=str,
)
def test_a_group_that_was_only_reset_is_stopped(ages_s):
    assert first_verdict(ages_s).word == "stopped"


def test_the_offset_of_a_new_partition_does_not_restart_the_patience():
    verdict = first_verdict([[590], [30]])
    assert (verdict.word, verdict.is_confirmed) == ("stopped", True)


def test_a_job_that_still_commits_is_not_stopped():
    assert first_verdict([range(302, 0, -5)]).word != "stopped"
