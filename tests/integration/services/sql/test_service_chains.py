"""Queries that read other queries' results. Most cases take each query's steps by hand, so that a writer can lag."""

from __future__ import annotations

import itertools
import json
import shutil
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from types import SimpleNamespace

import pytest
from support.clusters.engines import started
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlServiceProcess, SqlTopics
from support.generators.sql_oracle import START_MS, OracleEvent
from support.waiting import wait_until

from logctl.client.deadline import Deadline
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.model.continuous import event_time
from logctl.services.sql.model.database import DEFAULT_MEMORY_BYTES
from logctl.services.sql.model.status import QueryStatus
from logctl.services.sql.server import inputs
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.inputs import StepLimits
from logctl.services.sql.server.query_run import QueryRun

WINDOWS = (
    "CREATE TABLE R# AS SELECT id, COUNT(*) AS n FROM {} WINDOW TUMBLING (SIZE 10 SECONDS, GRACE PERIOD 0 SECONDS) "
    "GROUP BY id EMIT FINAL;"
)
TWO_WRITERS = "CREATE STREAM D# AS SELECT * FROM S# WHERE v < 20; INSERT INTO D# SELECT * FROM S# WHERE v >= 20;"
TABLE_JOIN = (
    "CREATE STREAM D# AS SELECT * FROM U#; "
    "CREATE TABLE T# AS SELECT id, LATEST_BY_OFFSET(v) AS v FROM D# GROUP BY id; "
    "CREATE STREAM R# AS SELECT s.id, t.v AS n FROM S# s LEFT JOIN T# t ON s.id = t.id;"
)
_numbers = itertools.count()


@pytest.fixture(scope="module")
def topics(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SqlTopics]:
    with started("logctl", tmp_path_factory.mktemp("node"), SQL_NODE_SETTINGS) as node:
        yield SqlTopics(node.address)


class ChainCase(ExitStack):
    """Streams S and U with two partitions, and the queries of a script, in which # stands for the case's number."""

    def __init__(self, topics: SqlTopics, folder: Path, script: str) -> None:
        super().__init__()
        self.topics, self.folder, self.number = topics, folder, str(next(_numbers))
        self.chains = QueryChains()
        columns = "(id VARCHAR KEY, v INT) WITH (KAFKA_TOPIC='{0}#', VALUE_FORMAT='JSON', PARTITIONS=2);"
        streams = [f"CREATE STREAM {name}# {columns.format(name)}" for name in "SU" if f"{name}#" in script]
        topics.sql(" ".join([*streams, script]).replace("#", self.number))
        with topics.cluster() as cluster:
            queries = read_definitions(cluster, Deadline(PATIENCE_S)).queries
        self.queries = [query for query in queries.values() if query.sink.topic[1:] == self.number]
        self.chains.define(queries)

    def open(self, position: int, idle_s: float | None = 0.0, step_bytes: int = 1 << 20) -> QueryRun:
        """By default a partition is idle as soon as it is at its end."""
        limits = StepLimits(step_bytes, idle_s, interval_s=0)
        query, cluster = self.queries[position], self.enter_context(self.topics.cluster())
        run = QueryRun(cluster, query, None, self.folder / query.id, limits, Deadline(float("inf")), self.chains)
        self.enter_context(closing(run)).open(DEFAULT_MEMORY_BYTES, QueryStatus(query.id, "starting"), lambda *_: None)
        return run

    def open_all(self) -> list[QueryRun]:
        return [self.open(position) for position in range(len(self.queries))]

    def send(self, stream: str, seconds: Iterable[int]) -> None:
        """One key, whose value is the second. The partitions take turns."""
        self.topics.produce(OracleEvent(stream + self.number, at % 2, ms(at), "a", {"v": at}) for at in seconds)

    def results(self) -> list[int | None]:
        return [json.loads(value)["N"] for _, value in self.topics.records(f"R{self.number}")]


def ms(second: int) -> int:
    return START_MS // 10_000 * 10_000 + second * 1000


def advance(runs: Iterable[QueryRun], until: Callable[[], bool]) -> None:
    """Then each query takes one more turn, in which it could do harm."""
    deadline = Deadline(PATIENCE_S)
    while True:
        is_done = until()
        for run in runs:
            run.advance()
        if is_done:
            return
        assert not deadline.expired, [run.checkpoint for run in runs]


def read(run: QueryRun, count: int) -> None:
    advance([run], lambda: run.checkpoint.totals.read >= count)


def finish(runs: list[QueryRun], count: int, watermark_ms: int) -> None:
    """Until the last query has read and seen that much. It must have left out nothing."""
    last = runs[-1]
    advance(runs, lambda: last.checkpoint.totals.read >= count and (last.checkpoint.watermark_ms or 0) >= watermark_ms)
    assert last.checkpoint.totals.late == 0


def test_windows_wait_for_a_writer_that_lags_and_merges_partitions(topics: SqlTopics, tmp_path: Path) -> None:
    script = "CREATE STREAM D# AS SELECT * FROM S#; CREATE STREAM E# AS SELECT * FROM D#;" + WINDOWS.format("E#")
    with ChainCase(topics, tmp_path, script) as case:
        first, second, windows = case.open(0, idle_s=3600), case.open(1), case.open(2)
        case.send("S", range(1, 42, 2))
        advance([first, second, windows], lambda: windows.checkpoint.totals.read == 21)
        case.send("S", range(0, 41, 2))
        finish([first, second, windows], 42, ms(40))
        assert case.results() == [10, 10, 10, 10]


def test_windows_wait_for_each_writer_and_are_rebuilt_alike(topics: SqlTopics, tmp_path: Path) -> None:
    with ChainCase(topics, tmp_path, TWO_WRITERS + WINDOWS.format("D#")) as case:
        early, late, windows = case.open_all()
        case.send("S", range(40))
        advance([late, windows], lambda: windows.checkpoint.totals.read == 20)
        read(early, 40)
        read(windows, 40)
        assert case.results() == []
        windows.close()
        shutil.rmtree(tmp_path / case.queries[2].id)
        case.chains = QueryChains()  # the writers were terminated
        windows = case.open(2)
        finish([windows], 40, ms(39))
        assert case.results() == [10, 10, 10]


def test_a_stream_waits_for_all_queries_before_its_table(topics: SqlTopics, tmp_path: Path) -> None:
    with ChainCase(topics, tmp_path, TABLE_JOIN) as case:
        copy, table, join = case.open_all()
        case.send("U", [7])
        case.send("S", [10, 11])
        for run in (join, table, join, table, join):
            run.advance()
        advance([copy, table, join], lambda: join.checkpoint.totals.written == 2)
        assert case.results() == [7, 7]


@pytest.mark.parametrize("stream", ["S#", "D#"])
def test_time_orders_a_backlog_and_a_live_record_meets_the_current_row(
    topics: SqlTopics, tmp_path: Path, stream: str
) -> None:
    script = (
        "CREATE TABLE T# (id VARCHAR PRIMARY KEY, v INT) WITH (KAFKA_TOPIC='T#', VALUE_FORMAT='JSON', PARTITIONS=1); "
        "CREATE STREAM D# AS SELECT * FROM S#; "
        f"CREATE STREAM R# AS SELECT s.id, t.v AS n FROM {stream} s JOIN T# t ON s.id = t.id;"
    )
    with ChainCase(topics, tmp_path, script) as case:
        case.send("S", [12, 22])
        case.send("T", [10, 20])
        copy, join = case.open_all()
        read(join, 2)  # the writer of D lags
        advance([copy, join], lambda: join.checkpoint.totals.written == 2)
        case.send("T", [90])
        advance([copy, join], lambda: join.checkpoint.totals.read == 5 and join._pipeline.state_rows() == 1)
        join.close()
        shutil.rmtree(tmp_path / case.queries[1].id)
        case.send("S", [30, 102, 112])
        case.send("T", [100, 110])
        join = case.open(1)
        advance([copy, join], lambda: join.checkpoint.totals.written == 5)
        assert case.results() == [10, 20, 90, 100, 110]


def test_a_join_of_streams_waits_for_the_writer_of_one_side(topics: SqlTopics, tmp_path: Path) -> None:
    script = (
        "CREATE STREAM D# AS SELECT * FROM S#; CREATE STREAM R# AS SELECT a.id, b.v AS n FROM S# a "
        "LEFT JOIN D# b WITHIN 0 SECONDS GRACE PERIOD 0 SECONDS ON a.id = b.id;"
    )
    with ChainCase(topics, tmp_path, script) as case:
        copy, join = case.open_all()
        case.send("S", range(20))
        read(join, 20)
        finish([copy, join], 40, ms(19))
        assert case.results() == list(range(20))


def test_windows_wait_for_the_unmatched_rows_of_an_outer_join(topics: SqlTopics, tmp_path: Path) -> None:
    script = (
        "CREATE STREAM D# AS SELECT a.id AS id, b.v FROM S# a "
        "LEFT JOIN U# b WITHIN 0 SECONDS GRACE PERIOD 20 SECONDS ON a.id = b.id;" + WINDOWS.format("D#")
    )
    with ChainCase(topics, tmp_path, script) as case:
        runs = case.open_all()
        case.send("U", [15])
        case.send("S", [1, 15])
        finish(runs, 1, ms(-5))
        case.send("S", [50])
        finish(runs, 2, ms(15))
        assert case.results() == [1]


def test_a_burst_may_reach_idle_partitions_a_moment_apart(
    topics: SqlTopics, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = SimpleNamespace(now_s=0.0, monotonic=lambda: clock.now_s)
    monkeypatch.setattr(inputs, "time", clock)
    monkeypatch.setattr(inputs, "_IDLE_CHECK_S", 0.0)
    with ChainCase(topics, tmp_path, WINDOWS.format("S#")) as case:
        case.queries[0] = case.queries[0]._replace(idle_wait_ms=3000)
        windows = case.open(0)
        clock.now_s = 10.0
        windows.advance()
        case.send("S", range(0, 21, 2))
        read(windows, 11)
        clock.now_s = 12.0
        case.send("S", range(1, 21, 2))
        read(windows, 21)
        clock.now_s = 20.0
        finish([windows], 21, ms(20))
        assert case.results() == [10, 10]


def test_windows_that_delay_no_result_wait_long_while_their_state_is_small(topics, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(event_time, "IDLE_AFTER_S", 0.0)
    monkeypatch.setattr(inputs, "_IDLE_CHECK_S", 0.0)
    script = WINDOWS.format("S#").replace(" id", " v").replace("FINAL", "CHANGES")
    with ChainCase(topics, tmp_path, script) as case:
        run = case.open(0, idle_s=None)
        case.send("S", [0, 40])
        read(run, 2)
        case.send("S", [1])
        finish([run], 3, ms(1))
        monkeypatch.setattr(event_time, "_SMALL_STATE_ROWS", 3)
        finish([run], 3, ms(40))


def test_a_backlog_is_read_by_time_across_partitions_fetches_and_restarts(topics: SqlTopics, tmp_path: Path) -> None:
    script = "CREATE TABLE R# AS SELECT id, LATEST_BY_OFFSET(v) AS n FROM S# GROUP BY id;"
    with ChainCase(topics, tmp_path, script) as case:
        for first in range(0, 120, 40):
            case.send("S", range(first, first + 40))
        for count in (1, 120):
            read(run := case.open(0, step_bytes=1000), count)
            run.close()
        assert case.results() == list(range(120))


def test_a_step_that_is_too_large_is_taken_again_with_fewer_records(topics, tmp_path, monkeypatch) -> None:
    monkeypatch.setattr("logctl.services.sql.model.continuous.step_tables.MAX_STEP_ROWS", 100)
    select = "SELECT id, COUNT(*) AS n FROM S# WINDOW HOPPING (SIZE 10 SECONDS, ADVANCE BY 1 SECONDS) GROUP BY id"
    with ChainCase(topics, tmp_path, f"CREATE TABLE R# AS {select};") as case:
        case.send("S", [0] * 20)
        read(run := case.open(0), 20)
        assert run.checkpoint.step >= 3
        assert sorted(case.results()) == (expected := sorted([*range(1, 21)] * 10))
        push = f"SET 'auto.offset.reset' = 'earliest'; {select} EMIT CHANGES LIMIT 200;".replace("#", case.number)
        lines = topics.logctl("sql", push, "-o", "json").out.splitlines()
        assert [json.loads(line)["N"] for line in lines[-200:]] == expected


def test_a_push_query_accepts_the_order_in_which_queries_have_written(
    topics: SqlTopics, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(event_time, "IDLE_AFTER_S", 0.1)
    with ChainCase(topics, tmp_path, TWO_WRITERS) as case:
        case.send("S", range(40))
        for run in reversed(case.open_all()):
            read(run, 40)
        select = WINDOWS.format(f"D{case.number}").partition(" AS ")[2].removesuffix(";")
        done = topics.logctl("sql", f"SET 'auto.offset.reset' = 'earliest'; {select} LIMIT 1;", "-o", "json")
        assert ("late" in done.err, json.loads(done.out.splitlines()[-1])["N"]) == (False, 10)


def test_the_status_names_the_paused_writer_that_holds_a_query_back(topics: SqlTopics, tmp_path: Path) -> None:
    case = ChainCase(topics, tmp_path, TABLE_JOIN)
    copy, table, join = case.queries
    topics.logctl("query", "pause", copy.id)
    case.send("U", [7])
    case.send("S", [10])
    with SqlServiceProcess(tmp_path, topics.address):
        assert f"query {table.id}, which writes the input topic" in topics.wait_for(join, state="waiting").problem
        status = topics.wait_for(table, state="waiting")
        assert status.problem.endswith("is paused")
        assert f"`sql query resume {copy.id}" in status.advice
        topics.logctl("query", "resume", copy.id)
        topics.wait_for(join, state="running", written=1)
    assert case.results() == [7]


def test_a_key_of_a_table_stays_in_its_partition_when_the_topic_grows(topics: SqlTopics, tmp_path: Path) -> None:
    keys = [f"k{number}" for number in range(12)]
    with ChainCase(topics, tmp_path, "CREATE TABLE R# AS SELECT id, COUNT(*) AS n FROM S# GROUP BY id;") as case:
        run, table = case.open(0), f"R{case.number}"
        for count in (1, 2, 3):
            topics.produce(OracleEvent(f"S{case.number}", 0, ms(0), key, {"v": 0}) for key in keys)
            read(run, count * len(keys))
            if count == 1:
                topics.logctl("topic", "alter", table, "--partitions", "3", "--allow=keys-split")
            elif count == 2:
                run.close()
                shutil.rmtree(tmp_path / case.queries[0].id)
                run = case.open(0)
        wait_until(lambda: len(topics.records(table)) == 3 * len(keys), "all results", PATIENCE_S)
        partitions = topics.logctl("sql", f"SELECT DISTINCT _partition AS p FROM topic({table})", "-o", "json").json
        assert sorted(row["p"] for row in partitions["rows"]) == [0, 1]
        assert topics.logctl("sql", f"SELECT DISTINCT n FROM {table}", "--no-strict", "-o", "json").json["rows"] == [
            {"N": 3}
        ]


@pytest.mark.parametrize("has_own_topic", [True, False])
def test_a_key_of_a_table_stays_in_its_partition_after_a_restart(topics: SqlTopics, tmp_path: Path, has_own_topic):
    keys, table = [f"k{number}" for number in range(12)], f"R{next(_numbers) + 1}"
    if not has_own_topic:
        topics.logctl("topic", "create", table, "--partitions", "2")
    with ChainCase(topics, tmp_path, "CREATE TABLE R# AS SELECT id, COUNT(*) AS n FROM S# GROUP BY id;") as case:
        assert case.queries[0].has_own_topic == has_own_topic
        topics.produce(OracleEvent(f"S{case.number}", 0, ms(0), key, {"v": 0}) for key in keys)
        run = case.open(0)
        read(run, len(keys))
        run.close()
        topics.logctl("topic", "alter", table, "--partitions", "3", "--allow=keys-split")
        topics.logctl("sql", "query", "restart", case.queries[0].id, "--from", "earliest", "-y")
        with topics.cluster() as cluster:
            case.queries = read_definitions(cluster, Deadline(PATIENCE_S)).writers_of(table)
        read(case.open(0), len(keys))
        wait_until(lambda: len(topics.records(table)) == 2 * len(keys), "all results", PATIENCE_S)
        partitions = topics.logctl("sql", f"SELECT DISTINCT _partition AS p FROM topic({table})", "-o", "json").json
        assert sorted(row["p"] for row in partitions["rows"]) == [0, 1]
