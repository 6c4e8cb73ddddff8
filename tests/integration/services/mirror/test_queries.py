"""Continuous queries across a failover and a failback."""

from __future__ import annotations

import json
import re
import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.mirrors import PATIENCE_S, ClusterPair, MirrorProcess, MirrorSide, cluster_pair
from support.clusters.sql_service import SqlServiceProcess
from support.command_runner import run_command
from support.waiting import settles

from logctl.wire.records import NewRecord

SCRIPT = """
CREATE STREAM sales (id INT, amount INT) WITH (KAFKA_TOPIC='sales', VALUE_FORMAT='JSON');
CREATE STREAM billed WITH (KAFKA_TOPIC='billed') AS SELECT id, amount FROM sales;
"""
AFTER_A_PAUSE = "--quiet-period", "2s"
"""A running query looks for mirrors after a pause of its input, which the default quiet period always contains."""
CARRIED = "--topic", "*", "--topic", "_logctl_sql_definitions", "--exclude", "_logctl_sql_status"


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[ClusterPair]:
    """The source has billed sales 0 to 4. Its first offsets are deleted, so offsets differ on the target."""
    with cluster_pair(tmp_path) as pair, SqlServiceProcess(tmp_path / "sql-source", pair.source.address):
        pair.source.create("sales")
        sell(pair.source, range(-3, 5))
        pair.source.admin.delete_before("sales", 0, 3)
        pair.source.logctl("sql", SCRIPT, "-y")
        await_billed(pair.source, range(5))
        yield pair


def sell(side: MirrorSide, ids: range) -> None:
    side.produce("sales", [NewRecord(None, json.dumps({"id": number, "amount": 1}).encode()) for number in ids])


def billed(side: MirrorSide) -> list[int]:
    return [json.loads(record.value.lower())["id"] for record in side.records("billed").get(0, [])]


def await_billed(side: MirrorSide, ids: range) -> None:
    settles(lambda: billed(side), list(ids), PATIENCE_S)


def fail_over(side: MirrorSide, *options: str) -> str:
    done = side.logctl("mirror", "failover", "-y", *(options or ("--quiet-period", "100ms")))
    return " ".join((done.out + done.err).split())


def restart_as_advised(side: MirrorSide, text: str) -> None:
    [command] = set(re.findall("`(?:logctl )?(sql query restart .*?)`", text))
    side.logctl(*shlex.split(command), "-y")


def await_problem(side: MirrorSide, words: str) -> str:
    def described() -> str:
        return run_listing(side, "describe", "billed")

    settles(lambda: words in described(), True, PATIENCE_S)
    return described()


def run_listing(side: MirrorSide, *words: str) -> str:
    return " ".join(side.logctl("sql", "query", *words, "-o", "json").out.split())


def test_a_copied_query_continues_at_its_translated_offsets(pair: ClusterPair, tmp_path: Path) -> None:
    source, target = pair
    source.logctl("sql", "query", "pause", "--all", "-y")
    settles(lambda: '"state": "paused"' in run_listing(source, "list"), True, PATIENCE_S)
    sell(source, range(5, 8))  # unread at the failover
    pair.run_once(*CARRIED)
    early = target.logctl("sql", "query", "restart", "billed", "--from", "committed", "-y", code=1)
    assert "mirror failover" in early.err
    restart_as_advised(target, fail_over(target))
    assert "lacks offsets" not in target.logctl("mirror", "verify").out
    sell(target, range(8, 10))
    with SqlServiceProcess(tmp_path / "sql-target", target.address):
        await_billed(target, range(10))
    pair.back.run_once(*CARRIED)
    fail_over(source)
    text = await_problem(source, "was defined on the source cluster of mirror")
    restart_as_advised(source, text)
    sell(source, range(10, 12))
    await_billed(source, range(12))


def test_the_old_query_does_not_compute_what_a_failback_has_copied(pair: ClusterPair) -> None:
    source, target = pair
    pair.run_once("--exclude", "_logctl*")
    assert "--topic _logctl_sql_definitions" in fail_over(target, *AFTER_A_PAUSE)
    sell(target, range(5, 8))
    results = [NewRecord(None, json.dumps({"id": number, "amount": 1}).encode()) for number in range(5, 8)]
    target.produce("billed", results)  # as the standby's own query does
    pair.back.run_once("--exclude", "_logctl*")
    await_problem(source, "copies both the query's input and its result topic")
    assert "waits for the failover of mirror" in health(source, 0, "sql")
    assert "must not continue where it is" in fail_over(source)
    text = await_problem(source, "would compute the same input a second time")
    refusal = restart_preview(source, code=5)
    assert all(words in refusal for words in ("--from latest", "--allow sql-results-doubled"))
    restart_as_advised(source, text)
    sell(source, range(8, 10))
    await_billed(source, range(10))


def test_the_old_query_continues_if_the_standby_has_computed_nothing(pair: ClusterPair) -> None:
    source, target = pair
    pair.run_once("--exclude", "_logctl*")
    fail_over(target, *AFTER_A_PAUSE)
    sell(target, range(5, 8))
    pair.back.run_once("--exclude", "_logctl*")
    assert "must not continue" not in fail_over(source)
    await_billed(source, range(8))


def test_the_account_advises_copying_only_the_definitions(pair: ClusterPair) -> None:
    pair.run_once()
    refusal = " ".join(pair.target.logctl("mirror", "failover", "-y", code=1).err.split())
    assert ("--topic _logctl_sql_definitions" in refusal, "--topic _logctl_sql_status" in refusal) == (True, False)


def test_without_the_source_the_advice_computes_each_result_once(pair: ClusterPair, tmp_path: Path) -> None:
    pair.run_once(*CARRIED)
    text = fail_over(pair.target, "--source-lost")
    text, keeping = text.split("To keep the existing results instead")
    assert "get all results again" in text
    assert ("--from committed" in keeping, "--from latest" in keeping) == (True, False)
    for command in dict.fromkeys(re.findall("`logctl ((?:sql query pause|topic trim|sql query restart) .*?)`", text)):
        assert command.endswith(f"-b {pair.target.address}")
        pair.target.logctl(*shlex.split(command), "-y")
    sell(pair.target, range(5, 7))
    with SqlServiceProcess(tmp_path / "sql-target", pair.target.address):
        await_billed(pair.target, range(7))


def health(side: MirrorSide, code: int, *checks: str) -> str:
    done = side.logctl("cluster", "health", *checks, "-o", "json", code=code)
    return " ".join(done.out.split())


def test_a_lost_source_changes_the_advice_of_a_query_that_failed_earlier(pair: ClusterPair, tmp_path: Path) -> None:
    target = pair.target
    pair.run_once(*CARRIED)
    with SqlServiceProcess(tmp_path / "sql-target", target.address):
        await_problem(target, '"state": "failed"')
        fail_over(target, "--source-lost")
        for text in run_listing(target, "describe", "billed"), health(target, 1):
            assert text.index("logctl topic trim billed --to-latest") < text.index("--from committed")
        assert "can repeat or miss results" in restart_preview(target)


def restart_preview(side: MirrorSide, code: int = 0) -> str:
    done = side.logctl("sql", "query", "restart", "billed", "--from", "committed", "--dry-run", code=code)
    return " ".join((done.out + done.err).split())


def test_queries_that_wait_for_the_failover_are_only_noted(pair: ClusterPair, tmp_path: Path) -> None:
    source, target = pair
    pair.run_once(*CARRIED)
    assert "waits for the failover of mirror" in health(target, 0, "sql")
    with (
        MirrorProcess(tmp_path / "mirror", source.address, target.address, *CARRIED),
        SqlServiceProcess(tmp_path / "sql-target", target.address),
    ):
        await_problem(target, '"state": "failed"')
        settles(lambda: run_command("cluster", "health", "-b", target.address).code, 0, PATIENCE_S)
        fail_over(target)
        assert "--from committed" in health(target, 1, "sql")


def test_the_advice_for_a_new_snapshot_emits_each_record_once(pair: ClusterPair, tmp_path: Path) -> None:
    source, target = pair
    connectors = {"feed": {"topic": "sales"}, "other": {"topic": "clicks"}, "vague": {}}
    stored = {
        f"connector-{name}": json.dumps({"properties": {"connector.class": "Source", **settings}})
        for name, settings in connectors.items()
    }
    source.create("clicks")
    source.create("connect-configs", 1, {"cleanup.policy": "compact"})
    source.produce("connect-configs", [NewRecord(key.encode(), text.encode()) for key, text in stored.items()])
    pair.run_once(*CARRIED, "--topic", "connect-configs")
    plan = target.logctl("mirror", "failover", "--source-lost", "--dry-run", "-o", "json").json
    found = {one["fields"]["connector"]: one for one in plan["consequences"] if one["kind"] == "sql-input-repeated"}
    assert {name: one["fields"]["topics"] for name, one in found.items()} == {"feed": ["sales"], "vague": []}
    fail_over(target, "--source-lost")
    with SqlServiceProcess(tmp_path / "sql-target", target.address):
        for command in re.findall("`logctl ((?!sql query list).*?)`", found["feed"]["advice"]):
            target.logctl(*shlex.split(command), "-y")
        sell(target, range(7))  # the new snapshot
        await_billed(target, range(7))
