"""Records that wait outside the measured lag: behind a transaction, or in a partition without an offset."""

import pytest
from support.clients.scrape import Scrape

from logctl.admin.catalogue.group_facts import _lag_facts
from logctl.admin.groups.lag_figures import GroupLag, PartitionLag
from logctl.admin.lag.listing import group_item
from logctl.admin.lag.model import JudgedGroup
from logctl.admin.lag.verdict import LagVerdict
from logctl.client.admin.group_kinds import NOWHERE, Group
from logctl.common.metrics.exposition import render
from logctl.common.metrics.partition_lines import PartitionLines
from logctl.services.exporter.server.group_families import time_lag_families, topic_lags


def judged(verdict, **fields):
    read = PartitionLag("orders", 0, 9, -1, "", 0, 9, 9, None)
    lag = GroupLag(Group("job", "classic", "Empty", "", "", NOWHERE, ()), (read, read._replace(partition=1, **fields)))
    return JudgedGroup(lag, verdict, (LagVerdict("ok", ""), verdict))


def test_playbooks_count_blocked_records_and_the_age_of_their_transaction():
    facts = _lag_facts(group_item(judged(LagVerdict("blocked", "", blocked_s=420), log_end=14), 0, False))
    assert (facts["records"], facts["records_at_least"], facts["time_ms"]) == (5, 5, 420_000)


@pytest.mark.parametrize("word", ["stalled", "behind", "ok"])
def test_a_standstill_without_an_offset_is_the_least_age(word):
    group = judged(LagVerdict(word, "", still_s=180), committed=None)
    item = group_item(group, 0, False)
    assert (item["time_lag_ms"], item["time_lag_is_estimate"], item["time_lag_is_minimum"]) == (180_000, True, True)
    assert _lag_facts(item)["records"] is _lag_facts(item)["time_ms"] is None
    metrics = Scrape(render(time_lag_families(topic_lags([group.found]), [group], 0, PartitionLines())).decode())
    assert metrics.value("logctl_consumergroup_max_lag_seconds") == 180
    assert metrics.value("logctl_consumergroup_partitions_with_estimated_age") == 1
