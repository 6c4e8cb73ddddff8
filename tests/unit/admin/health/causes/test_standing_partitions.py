"""What health makes of a group whose partitions have different verdicts."""

import pytest
from support.fakes.cluster_views import NOW_MS, SOUND, backlog, joined, with_entry

from logctl.admin.health.causes.backlog_wording import oldest_of, read_position, reset_remedy
from logctl.admin.health.causes.evidence import Evidence
from logctl.admin.health.causes.standing_groups import stopped_cause, suspicion_note, unowned_cause

EVIDENCE = Evidence(SOUND, [], NOW_MS)


def stopped(**verdict):
    return backlog("stopped", member=None, **{"rates": (0.0, 0.0)} | verdict)


@pytest.mark.parametrize(
    ("found", "severity"),
    [
        (stopped(), "info"),
        (stopped(progress="lag-growing", is_confirmed=False), "info"),
        (joined(stopped(progress="lag-growing"), stopped(is_confirmed=False)), "warning"),
        (joined(stopped(progress="overdue"), stopped(progress="lag-growing")), None),
    ],
)
def test_a_group_without_members_warns_if_any_partition_is_written_and_any_stop_is_confirmed(found, severity):
    cause = stopped_cause(EVIDENCE, found)
    assert (cause and cause["severity"]) == severity


@pytest.mark.parametrize(
    ("found", "is_reported"),
    [
        (joined(with_entry(backlog("stalled", member=None), committed=None), stopped()), True),
        (stopped(), False),
        (with_entry(backlog("stalled"), committed=None), False),
        (with_entry(backlog(None, member=None), committed=None)._replace(members=1), False),
    ],
)
def test_a_partition_is_left_out_only_with_a_fault_and_without_an_owner_in_a_running_group(found, is_reported):
    assert bool(unowned_cause(EVIDENCE, found)) == is_reported


def test_an_overdue_partition_with_a_verdict_is_no_mere_suspicion():
    assert suspicion_note(EVIDENCE, stopped(progress="overdue")) is None


def test_the_oldest_record_stands_for_a_backlog_and_then_the_largest_lag():
    found = joined(stopped(age_ms=1), stopped(age_ms=9), with_entry(stopped(age_ms=9), committed=0))
    assert oldest_of(found.partitions) is found.partitions[2]


@pytest.mark.parametrize(("committed", "position"), [(None, 70), (5078, 5078)])
def test_a_partition_without_a_commit_is_read_from_its_start(committed, position):
    assert read_position(with_entry(stopped(start=70), committed=committed).partitions[0][0]) == position


@pytest.mark.parametrize("found", [backlog("stalled"), stopped()])
def test_an_advised_reset_removes_the_members_of_a_running_group(found):
    remedy = reset_remedy("skip", found, ["orders"], to_latest=True)
    assert ("--remove-members" in remedy["command"]) == bool(found.members)
