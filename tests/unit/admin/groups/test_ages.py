"""Which ages are estimated and which are exact, where many positions lag."""

from array import array

import pytest
from support.fakes.scripted import ScriptedCluster
from support.fakes.scripted_logs import ScriptedLogs

from logctl.admin.groups import age_search as estimates
from logctl.admin.groups import lag_ages as ages
from logctl.admin.groups.groups import GroupSelection
from logctl.admin.groups.lag_figures import AgePrecision, GroupLag, PartitionLag
from logctl.admin.lag.listing import TIME_LAG_COLUMN, group_item
from logctl.admin.lag.monitor import LagMonitor
from logctl.admin.timeline.timeline import UNKNOWN, OffsetSample, Timeline
from logctl.client.admin.group_kinds import Group, Member
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire import errors

MEMBER = Member("m", None, "app", "", None)


class Site:
    """Three partitions that have got a record a second for 400 s, and a monitor of one group."""

    def __init__(self, scripted, cluster):
        self.scripted, self.logs, self.cluster = scripted, ScriptedLogs(scripted), cluster
        self.now_ms = 1_700_000_000_000
        self.write(400)
        self.watch()

    def watch(self, *names, **options):
        self.monitor = LagMonitor(GroupSelection(names), clock=lambda: self.now_ms / 1000, **options)

    def write(self, seconds):
        for _ in range(seconds):
            for partition in self.logs.partitions:
                partition.add(b"x", timestamp=self.now_ms)
            self.now_ms += 1000

    def ages(self, *lags, member=MEMBER, times=AgePrecision.ESTIMATED):
        """Sample the group with these lags, and return its ages in seconds, with '~' before an estimate."""
        rows = tuple(
            PartitionLag("t", number, log.end - lag, -1, "", 0, log.end, log.end, member)
            for number, (log, lag) in enumerate(zip(self.logs.partitions, lags, strict=False))
        )
        group = GroupLag(Group("g", "classic", "Stable", "consumer", "", None, (member,) if member else ()), rows)
        [self.lag], _ = self.monitor.read_ages(self.cluster, [group], Deadline(60), times)
        self.monitor.add([self.lag], self.now_ms / 1000, self.now_ms)
        return " ".join(
            f"{'~' * row.is_age_estimated}{(self.now_ms - row.oldest_ms) / 1000:.0f}" if row.oldest_ms else "-"
            for row in self.lag.partitions
        )

    def requests(self):
        return len(self.scripted.brokers[1].asked)


@pytest.fixture
def site(monkeypatch):
    monkeypatch.setattr(ages, "FEW_POSITIONS", 0)
    with ScriptedCluster(topics={"t": [1] * 3}) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        site = Site(scripted, Cluster(client))
        site.cluster.refresh(Deadline(60), None)
        for module in (ages, estimates):
            monkeypatch.setattr(module, "now_ms", lambda: site.now_ms)
        yield site


def test_records_are_fetched_where_a_member_may_be_stuck_or_the_lag_may_be_markers(site):
    assert site.ages(100, 200, 2) == "100 200 2"


def test_a_group_without_members_costs_one_fetch_a_topic_and_then_no_request(site):
    assert site.ages(100, 350, 20, member=None) == "~100 350 ~20"
    requests = site.requests()
    assert site.ages(100, 350, 20, member=None) == "~100 350 ~20"
    assert site.requests() == requests


def test_a_watcher_estimates_new_positions_from_its_samples(site):
    assert site.ages(5, 8, 20) == "~5 ~8 ~20"
    requests = site.requests()
    site.write(25)
    assert site.ages(4, 1, 9) == "~4 ~1 ~9"
    assert site.requests() == requests
    assert all(row.record_bytes for row in site.lag.partitions)


def test_a_late_group_has_its_oldest_age_exact_and_those_that_stand(site):
    site.ages(100, 200, 50)
    site.write(10)
    assert site.ages(100, 200, 50) == "~100 200 ~50"
    site.write(10)
    assert site.ages(100, 200, 60) == "~100 200 60"


def test_an_estimate_does_not_stay_the_oldest_age(site):
    site.now_ms += 1_000_000
    for partition in site.logs.partitions:
        partition.add(b"x", timestamp=site.now_ms)
        partition.add(*[b"x"] * 9, timestamp=site.now_ms + 400_000)
    site.now_ms += 800_000
    assert site.ages(9, 8, 7, member=None) == "400 400 400"


def test_named_groups_few_positions_and_the_option_give_exact_ages(site, monkeypatch):
    assert site.ages(5, 8, times=AgePrecision.EXACT) == "5 8"
    site.watch("g")
    assert site.ages(5, 8) == "5 8"
    site.watch("g*")
    assert site.ages(5, 8) == "~5 ~8"
    monkeypatch.setattr(ages, "FEW_POSITIONS", 2)
    assert site.ages(5, 8) == "5 8"


def test_a_limit_of_fetches_takes_the_oldest_record_first(site):
    site.watch(fetch_limit=1)
    assert [site.ages(5, 100, 200) for _ in range(3)] == ["~5 ~100 200", "~5 100 200", "5 100 200"]


def test_without_the_right_to_read_only_possible_markers_have_no_age(site):
    site.logs.troubles = [errors.TOPIC_AUTHORIZATION_FAILED] * 99
    assert site.ages(5, 350, 1, times=AgePrecision.EXACT) == "~5 ~350 -"


@pytest.mark.parametrize("timestamp", [-1, 2**50])
def test_invalid_timestamps_give_no_estimate(site, timestamp):
    site.logs.partitions[0].batches.clear()
    site.logs.partitions[0].add(*[b"x"] * 9, timestamp=timestamp)
    assert site.ages(5) == "-"


@pytest.mark.parametrize(
    ("lags", "cells"), [((12, 20), ["~20 s", "~12 s", "~20 s"]), ((12, 40), ["40 s", "~12 s", "40 s"])]
)
def test_a_listing_marks_estimates(site, lags, cells):
    site.ages(*lags)
    item = group_item(site.monitor.judge(site.lag), site.now_ms, False)
    assert list(map(TIME_LAG_COLUMN.cell, [item, *item["partitions"]])) == cells


@pytest.mark.parametrize(
    ("ends", "expected"), [((5, 6), 5), ((0, 5), 12), ((6, 7), None), ((UNKNOWN, 7), None), ((0, 50), None)]
)
def test_an_offset_arrived_between_two_known_ends_of_a_log_that_only_grew(ends, expected):
    timeline = Timeline()
    for at_s, end in zip((0, 10), ends, strict=True):
        timeline.add([("t", 0)], OffsetSample(at_s, *[array("q", [end])] * 3))
    assert timeline.arrival_s(0, 5, 9, 20) == expected
