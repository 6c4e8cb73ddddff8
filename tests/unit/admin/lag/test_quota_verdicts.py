"""Whether a quota explains positions that stand still. Three partitions each get 5 records of 800 bytes a second."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from support.fakes.cluster_views import KIB, MEMBER, labels
from support.ordinary_site.simulated.application import GROUP, TOPIC, wall_ms
from support.ordinary_site.simulated.watcher import SimulatedProbes, statement_of

from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.monitor import LagMonitor
from logctl.client.admin.group_kinds import CONSUMER, NOWHERE, Group


def statement(quota, *readers):
    """Probe the quota once, after ten minutes. A reader gives the committed offset of its partition at a time."""
    monitor = LagMonitor(GroupSelection(), clock=lambda: at_s)
    group = Group(GROUP, CONSUMER, "Stable", "consumer", "", NOWHERE, (MEMBER,))
    for at_s in range(10, 600, 10):
        rows = (
            PartitionLag(TOPIC, number, offset, -1, "", 0, 5 * at_s, 5 * at_s, MEMBER).with_oldest(
                wall_ms(offset / 5), offset, 800
            )
            for number, offset in enumerate(read(at_s) for read in readers)
        )
        monitor.add([lag := GroupLag(group, tuple(rows))], at_s, wall_ms(at_s))
    monitor.probe([lag], SimulatedProbes(SimpleNamespace(quota=quota, is_disk_full=False), may_read_commits=False))
    return statement_of(monitor, lag, wall_ms(at_s))


def stands(at_s):
    return 5


def keeps_up(at_s):
    return 5 * at_s - 10


def hangs(at_s):
    return keeps_up(min(at_s, 450))


@pytest.mark.parametrize(("records", "every_s"), [(47, 20), (100, 20), (1000, 200)])
def test_partitions_that_starve_under_a_quota_are_not_stalled(records, every_s):
    judged, [cause] = statement(4 * KIB, stands, stands, lambda at_s: 5 + at_s // every_s * records)
    assert (judged.verdict.word, cause["title"]) == ("falling-behind", f"Group {GROUP} is held back by a quota")
    assert labels(cause)[0] == "remove the default quota"


@pytest.mark.parametrize(
    ("quota", "others", "is_named"),
    [(4 * KIB, stands, True), (4 * KIB, hangs, True), (14 * KIB, hangs, False), (14 * KIB, keeps_up, False)],
)
def test_a_stall_beside_an_unused_quota_names_only_a_quota_below_the_writes(quota, others, is_named):
    judged, [cause] = statement(quota, stands, others, others)
    assert (judged.verdict.word, judged.quota, cause["kind"]) == ("stalled", None, "group-stalled")
    assert ["consumer_byte_rate" in text for text in (cause["detail"], judged.verdict.reason)] == [is_named] * 2


def test_the_lag_of_a_cause_is_that_of_the_whole_group():
    judged, [cause] = statement(None, stands, keeps_up, keeps_up)
    assert cause["extent_text"] == f"lag {judged.found.total:,}"
