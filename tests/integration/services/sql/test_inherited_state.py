"""A restarted query keeps its state after a failover, a failback and a restore, although its input has expired."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorSide, cluster_pair
from support.clusters.sql_service import SqlServiceProcess
from support.waiting import settles

from logctl.client.service_records import is_query_outbox
from logctl.wire.records import NewRecord

SCRIPT = """
CREATE STREAM sales (amount INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON');
CREATE TABLE totals WITH (KAFKA_TOPIC='totals') AS
  SELECT 'all' AS k, SUM(amount) AS total, LATEST_BY_OFFSET(amount) AS newest FROM sales GROUP BY 'all';
"""
CARRIED = "--topic", "*", "--topic", "_logctl_sql_definitions", "--exclude", "_logctl_sql_status"
CARRIED += "--exclude", "_logctl_changelog_*"
SALE_MS = 1_700_000_000_000
"""All sales have one time, so only their offsets order them."""


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[ClusterPair]:
    """The source has a paused total of 55, whose sales are deleted, and an unread sale of 100."""
    with cluster_pair(tmp_path) as pair, SqlServiceProcess(tmp_path / "sql-source", pair.source.address):
        pair.source.create("sales", 2, {"retention.ms": "-1"})
        sell(pair.source, *range(1, 11))
        pair.source.logctl("sql", SCRIPT, "-y")
        await_total(pair.source, 55, 10)
        pause(pair.source)
        pair.source.admin.delete_before("sales", 1, 10)
        sell(pair.source, 100)
        yield pair


def sell(side: MirrorSide, *amounts: int) -> None:
    """Partition 0, whose offset has the checkpoint, stays empty."""
    side.produce("sales", [NewRecord(None, b'{"amount": %d}' % amount, (), SALE_MS) for amount in amounts], 1)


def await_total(side: MirrorSide, total: int, newest: int) -> None:
    def last_row() -> object:
        return [json.loads(records[-1].value.lower()) for records in side.records("totals").values() if records]

    settles(last_row, [{"total": total, "newest": newest}], PATIENCE_S)


def queries(side: MirrorSide) -> list[dict]:
    return side.logctl("sql", "query", "list", "-o", "json").json["queries"]


def the_query(side: MirrorSide) -> dict:
    [query] = queries(side)
    return query


def pause(side: MirrorSide) -> None:
    side.logctl("sql", "query", "pause", "--all", "-y")
    settles(lambda: the_query(side)["state"], "paused", PATIENCE_S)


def follow(side: MirrorSide, output: str, command: str) -> str:
    """Run the first printed command that begins with these words."""
    found = re.findall(f"`logctl ({command}.*?)`", " ".join(output.split()))
    done = side.logctl(*shlex.split(found[0]), "-y")
    return done.out + done.err


def fail_over(side: MirrorSide, *options: str) -> str:
    done = side.logctl("mirror", "failover", "-y", *(options or ("--quiet-period", "100ms")))
    return done.out + done.err


def changelogs(side: MirrorSide) -> list[str]:
    names = side.logctl("topic", "list", "_logctl_changelog_*", "--internal", "-o", "name").out.split()
    return [name for name in names if not is_query_outbox(name)]


def test_a_total_goes_on_after_a_failover_and_a_failback(pair: ClusterPair, tmp_path: Path) -> None:
    source, target = pair
    pair.run_once(*CARRIED)
    follow(target, fail_over(target), "sql query restart")
    with SqlServiceProcess(tmp_path / "sql-target", target.address):
        await_total(target, 155, 100)
        settles(lambda: changelogs(target), [f"_logctl_changelog_{the_query(target)['name']}"], PATIENCE_S)
        pause(target)
        sell(target, 1000)
        pair.back.run_once(*CARRIED)
        follow(source, fail_over(source), "sql query restart")
    await_total(source, 1155, 1000)


def test_a_total_goes_on_after_a_restore(pair: ClusterPair, tmp_path: Path) -> None:
    source, target = pair
    (store := tmp_path / "store").mkdir()
    source.logctl("backup", "create", "--store", str(store))
    with SqlServiceProcess(tmp_path / "sql-target", target.address) as service:
        service.wait_for_log(" is ready")
        first = target.logctl("backup", "restore", "--store", str(store), "-y")
        follow(target, follow(target, first.err, "backup restore"), "sql query restart")
        await_total(target, 155, 100)


def refused_restart(side: MirrorSide) -> str:
    before = the_query(side)["name"]
    refusal = side.logctl("sql", "query", "restart", "totals", "--from", "state", "-y", code=1).err
    assert the_query(side)["name"] == before
    return " ".join(refusal.split())


def test_the_old_query_stays_if_its_state_is_incomplete(pair: ClusterPair) -> None:
    source, target = pair
    pair.run_once(*CARRIED)
    fail_over(target)
    [topic] = changelogs(source)
    source.admin.delete_before(topic, 0, 1)
    assert "are missing" in refused_restart(target)


def test_no_state_is_offered_or_taken_after_a_lost_source(pair: ClusterPair) -> None:
    pair.run_once(*CARRIED)
    assert "--from state" not in fail_over(pair.target, "--source-lost")
    assert "the source cluster was lost" in refused_restart(pair.target)


@pytest.mark.parametrize("options", [(), ("--source-lost",)], ids=["saved state", "rebuilt state"])
def test_a_join_pairs_records_from_before_and_after_a_failover(options: tuple[str, ...], tmp_path: Path) -> None:
    script = """
    CREATE STREAM a (id INT) WITH (KAFKA_TOPIC='a', VALUE_FORMAT='JSON');
    CREATE STREAM b (id INT, n INT) WITH (KAFKA_TOPIC='b', VALUE_FORMAT='JSON');
    CREATE STREAM pairs WITH (KAFKA_TOPIC='pairs') AS SELECT a.id, b.n FROM a JOIN b WITHIN 1 HOURS ON a.id = b.id;
    """

    def await_pairs(side: MirrorSide, *numbers: int) -> None:
        expected = [b'{"N":%d}' % number for number in numbers]
        settles(lambda: [record.value for record in side.records("pairs").get(0, [])], expected, PATIENCE_S)

    with cluster_pair(tmp_path) as pair, SqlServiceProcess(tmp_path / "sql-source", pair.source.address):
        source, target = pair
        for topic in "ab":
            source.create(topic)
            source.produce(topic, [NewRecord(None, b'{"id": 7, "n": 1}')])
        source.logctl("sql", script, "-y")
        await_pairs(source, 1)
        pause(source)
        pair.run_once(*CARRIED)
        follow(target, fail_over(target, *options), r"sql query restart \S+ --from state")
        target.produce("b", [NewRecord(None, b'{"id": 7, "n": 2}')])
        with SqlServiceProcess(tmp_path / "sql-target", target.address):
            await_pairs(target, 1, 2)


def test_a_table_skips_the_results_that_a_lost_source_had_replaced(tmp_path: Path) -> None:
    """`checked` has one partition, because results without a key go to any partition, and then have no order."""
    script = """
    CREATE OR REPLACE STREAM raw (amount INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON');
    CREATE OR REPLACE STREAM sales WITH (KAFKA_TOPIC='checked', PARTITIONS=1) AS SELECT amount FROM raw;
    """ + SCRIPT.partition(";")[2]
    with cluster_pair(tmp_path) as pair, SqlServiceProcess(tmp_path / "sql-source", pair.source.address):
        source, target = pair
        source.create("sales", 2, {"retention.ms": "-1"})
        sell(source, 1, 2)
        source.logctl("sql", script, "-y")
        await_total(source, 3, 2)
        pair.run_once(*CARRIED)
        source.logctl("sql", "query", "pause", "--all", "-y")
        settles(lambda: {query["state"] for query in queries(source)}, {"paused"}, PATIENCE_S)
        source.logctl("topic", "trim", "checked", "totals", "--to-latest", "-y")
        for name in "sales", "totals":
            assert "for good" not in source.logctl("sql", "query", "restart", name, "--from", "earliest", "-y").err
        await_total(source, 3, 2)
        pair.run_once(*CARRIED)
        fail_over(target, "--source-lost")
        for name, start in ("sales", "committed"), ("totals", "earliest"):
            target.logctl("sql", "query", "restart", name, "--from", start, "-y")
        sell(target, 10)
        with SqlServiceProcess(tmp_path / "sql-target", target.address):
            await_total(target, 13, 10)
