"""The exporter's options, its table of names, and readings that are incomplete."""

from __future__ import annotations

import random
import threading

import pytest
from support.clients.scrape import Scrape
from support.command_runner import run_command
from support.ports import free_port

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.groups.stored_offsets import StoredOffset
from logctl.client.admin.group_kinds import NOWHERE, Group, Member
from logctl.client.admin.partition_offsets import Edges, OffsetsByPartition
from logctl.common.errors import DeadlineExceeded
from logctl.common.metrics.exposition import render
from logctl.common.metrics.partition_lines import PartitionLines
from logctl.services.exporter.model.scope import name_filter
from logctl.services.exporter.server import worker
from logctl.services.exporter.server.group_families import lag_families, member_families, time_lag_families, topic_lags
from logctl.services.exporter.server.group_offsets import GroupCommits, sample_of


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("show --topic-filter *", "is not a regular expression"),
        ("show --group-exclude=", "would match every name"),
        ("show --topic-exclude [[:digit:]]", "POSIX character classes such as [:alpha:] are not supported"),
        ("show --skip offsets", "'offsets' is not a category of metrics that can be skipped"),
        ("show --skip groups --group-filter a", "cannot be combined"),
        ("show --skip groups --time-lag-fetches 5", "has no effect"),
        ("run --systemd-unit --host 0.0.0.0", "--insecure"),
    ],
)
def test_bad_options_are_refused(words: str, message: str) -> None:
    done = run_command("metrics", *words.split(), "-b", f"127.0.0.1:{free_port()}")
    assert (done.code, message in done.err) == (2, True), done.err


def test_a_filter_matches_anywhere_and_an_exclusion_wins() -> None:
    names = ["orders", "old-orders", "orders-test", "bills"]
    assert list(filter(name_filter("topic", ["orders"], ["-test$"]).accepts, names)) == ["orders", "old-orders"]


def test_show_prints_that_the_cluster_is_away_and_fails() -> None:
    done = run_command("metrics", "show", "-b", f"127.0.0.1:{free_port()}")
    assert (done.code, Scrape(done.out).value("logctl_exporter_up")) == (7, 0)


def test_a_read_that_ignores_its_deadline_is_abandoned(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(worker, "_GRACE_S", 0.0)
    released, reader = threading.Event(), worker.ClusterWorker(None)
    pending = reader.start(lambda cluster, deadline: released.wait(), 0.01)
    with pytest.raises(DeadlineExceeded, match="within the time limit"):
        pending.result()
    with pytest.raises(DeadlineExceeded, match="the metrics exporter's previous request"):
        reader.run(lambda cluster, deadline: 1, 60)
    released.set()
    pending.thread.join()
    assert reader.run(lambda cluster, deadline: 1, 60) == 1


def group_with(*client_ids: str) -> Group:
    members = tuple(Member("", None, client_id, "", None) for client_id in client_ids)
    return Group("billing", "classic", "Stable", "consumer", "", NOWHERE, members)


def test_client_ids_are_bounded_and_every_member_is_counted() -> None:
    metrics = Scrape(render(member_families({"billing": group_with(*map(str, range(25)))})).decode())
    assert len(metrics.select("logctl_consumergroup_client_members")) == 11
    assert metrics.value("logctl_consumergroup_client_members", client_id="(other)") == 15


def test_the_lag_is_that_of_group_lag_and_a_sum_needs_every_partition() -> None:
    chance = random.Random(1)
    topic = Topic("t", b"", False, tuple(Partition(number, 1, 0, (1,), (1,), ()) for number in range(3)))
    for _ in range(100):
        ends, rows = Edges(OffsetsByPartition(), OffsetsByPartition(), OffsetsByPartition(), {}), []
        for number in sorted(chance.sample(range(3), chance.randint(1, 3))):
            offsets = sorted(chance.choices(range(4), k=3)) if chance.random() < 0.8 else [None] * 3
            for edge, offset in zip(ends[:3], offsets, strict=True):
                edge.keep("t", {number: -1 if offset is None else offset})
            rows.append(PartitionLag("t", number, chance.randrange(5), -1, "", *offsets, None))
        entries = [StoredOffset(row.partition, row.committed) for row in rows]
        entries.append(StoredOffset(3, 1))  # of an earlier topic with this name
        commits = GroupCommits({"billing": group_with()}, {"billing": {"t": entries, "deleted": entries}}, {})
        lags, lines = topic_lags(sample_of(commits, {"t": topic}, ends)), PartitionLines()
        metrics = Scrape(render(lag_families(lags, lines) + time_lag_families(lags, [], 0, lines)).decode())
        expected = [None if row.lag is None else row.lag + row.held_back for row in rows]
        assert [metrics.value("kafka_consumergroup_lag", partition=row.partition) for row in rows] == expected
        assert metrics.value("kafka_consumergroup_lag_sum") == (None if None in expected else sum(expected))
        is_read = all(row.lag == 0 for row in rows)
        assert metrics.value("logctl_consumergroup_max_lag_seconds") == (0 if is_read else None)
