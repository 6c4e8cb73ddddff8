"""The round trips of daily commands on four brokers, with records and lagging groups."""

from __future__ import annotations

import os

import pytest
from support.clusters.local_cluster import several_up
from support.command_runner import run_command
from support.round_trips import counted_round_trips
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

# No broker is fenced on a busy machine, and no record expires.
SETTINGS = {
    "offsets.topic.num.partitions": "4",
    "broker.session.timeout.ms": "60000",
    "log.initial.task.delay.ms": "3600000",
}


@pytest.fixture(scope="module")
def command(tmp_path_factory):
    env = {"PATH": os.environ["PATH"], "HOME": str(tmp_path_factory.mktemp("home"))}
    with several_up(tmp_path_factory.mktemp("nodes"), SETTINGS, 4) as bootstrap:

        def run(line, stdin=b""):
            return run_command(*line.split(), "-b", bootstrap.split(",")[0], stdin=stdin, env=env)

        with Client(parse_addresses(bootstrap)) as client:
            wait_until(lambda: len(Cluster(client).refresh(Deadline(30)).brokers) == 4, "four brokers")
        assert run("topic create orders --partitions 8 --replication-factor 3").code == 0
        records = b"".join(b"%d:value\n" % key for key in range(200))
        assert run("record produce orders --key-separator :", records).code == 0
        for offset, group in enumerate(("audit", "billing", "mail"), 1):
            assert run(f"group reset {group} --topic orders --to-offset {offset} -y").code == 0
        assert run("cluster health --wait").code == 0
        yield run


@pytest.mark.parametrize(
    ("line", "at_most", "shown"),
    [
        ("topic list", 3, "orders"),
        ("topic describe orders", 5, "orders"),
        ("topic describe orders -o csv", 5, "orders"),
        ("topic describe orders --usage", 12, "billing"),
        ("topic describe orders -o json", 12, "billing"),
        ("partition list orders -o json", 14, "bytes_in_per_s"),
        ("group lag billing", 10, "184"),
        ("cluster health -o json", 12, "184 records unread, the oldest"),
    ],
)
def test_a_read_takes_few_round_trips(command, line, at_most, shown):
    with counted_round_trips() as trips:
        result = command(line)
    assert result.code == 0, result
    assert shown in result.out
    assert 3 <= len(trips) <= at_most, trips
    assert sum(trip["connect"] for trip in trips) <= 4


def test_commits_are_read_before_the_ends(command):
    with counted_round_trips() as trips:
        command("group lag billing")
    commits, ends = ([index for index, trip in enumerate(trips) if trip[api]] for api in ("OffsetFetch", "ListOffsets"))
    assert max(commits) < min(ends)


@pytest.mark.parametrize(
    ("retention", "at_most", "shown"), [("1d", 11, "changed"), ("5m", 14, "billing (184 records)")]
)
def test_a_change_of_retention_takes_few_round_trips(command, retention, at_most, shown):
    with counted_round_trips() as trips:
        result = command(f"config set --topic orders retention.ms={retention} -y")
    assert command("config unset --topic orders retention.ms -y").code == 0
    assert result.code == 0, result
    assert shown in result.err
    [change] = [index for index, trip in enumerate(trips) if trip["IncrementalAlterConfigs"]]
    assert trips[change - 1] == trips[change + 1] == {"Metadata": 1, "DescribeConfigs": 1}
    assert len(trips[: change + 2]) <= at_most, trips  # the verification repeats until the broker has the change
