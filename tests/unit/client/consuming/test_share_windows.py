"""The brokers' counts of records that a share group gave up."""

from __future__ import annotations

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.client.admin.share_windows import GivenUp, share_reports
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.messages.describe_share_windows import DescribeShareWindowsResponse, PartitionGivenUp


@pytest.mark.parametrize(
    ("version", "expected"), [(1, [GivenUp(5, 40, 10), GivenUp()]), (0, [GivenUp(2, 40, 10), None])]
)
def test_counts_of_all_leaders_add_up_and_zero_needs_every_broker(version, expected):
    with ScriptedCluster(1, 2) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        for node_id, figures in {1: (2, 40, 10), 2: (3, 7, 9000)}.items():
            response = DescribeShareWindowsResponse(given_up=[PartitionGivenUp("g", "jobs", 0, *figures)])
            scripted.brokers[node_id].answer("DescribeShareWindows", lambda *_, response=response: response)
        scripted.brokers[2].versions["DescribeShareWindows"] = (0, version)
        cluster = Cluster(client)
        cluster.refresh(Deadline(30))
        report = share_reports(cluster, ["g"], Deadline(30))["g"]
    assert [report.given_up_in(("jobs", number)) for number in (0, 1)] == expected
