"""One query on a real node, step by step: each point of failure, and each way to lose state, offsets or records."""

from __future__ import annotations

import itertools
import json
import shutil
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

import pytest
from support.clusters.engines import started
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlTopics
from support.generators.sql_oracle import START_MS, OracleEvent
from support.waiting import wait_until

from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.group_member import ClassicMembership, GroupMember
from logctl.client.positions import ranges
from logctl.client.transaction_errors import CommitUnknown, ProducerFenced
from logctl.client.transactions import TransactionalProducer
from logctl.common.errors import LogctlError
from logctl.services.sql.model.database import DEFAULT_MEMORY_BYTES
from logctl.services.sql.server.chains import QueryChains
from logctl.services.sql.server.commits import QueryCommitter
from logctl.services.sql.server.inputs import StepLimits
from logctl.services.sql.server.problems import QueryProblem, problem_of
from logctl.services.sql.server.query_run import QueryRun
from logctl.services.sql.server.state_folder import ResultOutbox

pytestmark = pytest.mark.timeout(400)

COUNT = "TABLE {sink} AS SELECT id, COUNT(*) AS n FROM {s} GROUP BY id"
WINDOWS = (
    "TABLE {sink} AS SELECT id, COUNT(*) AS n FROM {s} WINDOW TUMBLING (SIZE 1 SECONDS, GRACE PERIOD 1 SECONDS) "
    "GROUP BY id"
)
COPY = "STREAM {sink} AS SELECT * FROM {s}"
BY_VALUE = "TABLE {sink} AS SELECT v, COUNT(*) AS n FROM {t} GROUP BY v"
JOINED_COUNT = "TABLE {sink} AS SELECT t.v AS v, COUNT(*) AS n FROM {s} s JOIN {t} t ON s.id = t.id GROUP BY t.v"
_numbers = itertools.count()


class Crash(Exception):
    pass


@pytest.fixture(scope="module")
def topics(tmp_path_factory: pytest.TempPathFactory, pytestconfig: pytest.Config) -> Iterator[SqlTopics]:
    """On a logctl node, or on Apache Kafka with `--engine apache`."""
    engine = "apache" if pytestconfig.getoption("--engine") == "apache" else "logctl"
    with started(engine, tmp_path_factory.mktemp("node"), SQL_NODE_SETTINGS) as node:
        yield SqlTopics(node.address)


class QueryCase:
    """A query over a stream `s` and a table `t` of its own, each with one partition."""

    def __init__(self, topics: SqlTopics, folder: Path, statement: str) -> None:
        number = next(_numbers)
        self.topics, self.folder = topics, folder
        self.s, self.t, self.sink = f"S{number}", f"T{number}", f"R{number}"
        self.messages: list[str] = []
        declared = {
            "{s}": f"CREATE STREAM {self.s} (id VARCHAR KEY, v VARCHAR)",
            "{t}": f"CREATE TABLE {self.t} (id VARCHAR PRIMARY KEY, v VARCHAR)",
        }
        script = [
            f"{text} WITH (KAFKA_TOPIC='{text.split()[2]}', VALUE_FORMAT='JSON', PARTITIONS=1);"
            for name, text in declared.items()
            if name in statement
        ]
        topics.sql(f"{' '.join(script)} CREATE {statement.format(**vars(self))} EMIT CHANGES;")
        self.query = topics.query(self.sink)

    def send(self, topic: str, *texts: str, second: int = 0, partition: int = 0) -> None:
        """Each text is `key` or `key=value`."""
        pairs = [text.partition("=") for text in texts]
        time_ms = START_MS + second * 1000
        self.topics.produce(OracleEvent(topic, partition, time_ms, key, {"v": value}) for key, _, value in pairs)

    @contextmanager
    def run(self, instance: str = "one", reported_read: int = 0) -> Iterator[QueryRun]:
        limits, lifetime, chains = StepLimits(idle_s=3600, interval_s=0), Deadline(float("inf")), QueryChains()
        with (
            self.topics.cluster() as cluster,
            closing(QueryRun(cluster, self.query, None, self.folder / instance, limits, lifetime, chains)) as run,
        ):
            run.open(DEFAULT_MEMORY_BYTES, reported_read, lambda _, message: self.messages.append(message))
            yield run

    def read(self, run: QueryRun, count: int) -> None:
        wait_until(lambda: run.checkpoint.totals.read >= count or run.advance(), f"{count} records", PATIENCE_S)
        assert run.checkpoint.totals.read == count

    def run_until(self, count: int, instance: str = "one", reported_read: int = 0) -> None:
        with self.run(instance, reported_read) as run:
            self.read(run, count)

    def problem(self, instance: str = "one", reported_read: int = 0) -> QueryProblem:
        with pytest.raises(LogctlError) as caught:
            self.run_until(1 << 30, instance, reported_read)
        return problem_of(caught.value, self.query, self.folder)

    def failure(self, instance: str = "one", reported_read: int = 0) -> str:
        problem = self.problem(instance, reported_read)
        assert problem.is_final, problem
        return problem.text

    def results(self) -> list[tuple[str, object]]:
        """Every committed record: the first letter of its key, and its last field."""
        with self.topics.cluster() as cluster:
            QueryCommitter(cluster, self.query, Deadline(PATIENCE_S))  # awaits the markers
        records = self.topics.records(self.sink)
        return [(key[:1].decode(), value and [*json.loads(value).values()][-1]) for key, value in records]

    def compact(self, topic: str, records_left: int) -> None:
        settings = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "segment.ms": "1"}
        self.topics.admin.change("topic", topic, settings | {"max.compaction.lag.ms": "1"})

        def is_compacted() -> bool:
            self.topics.produce([OracleEvent(topic, 0, START_MS + next(_numbers) * 10_000, "roll", {})], aborts=True)
            return len(self.topics.records(topic)) == records_left

        wait_until(is_compacted, f"the compaction of {topic}", PATIENCE_S)
        self.topics.admin.change("topic", topic, {"cleanup.policy": "delete"})

    def reset_offsets(self) -> None:
        with self.topics.cluster() as cluster:
            member = GroupMember(Coordinators(cluster), self.query.group_id, ClassicMembership("", "", ""))
            member.commit({(self.s, 0): 0}, Deadline(PATIENCE_S))


@pytest.fixture
def case_of(topics: SqlTopics, tmp_path: Path) -> Callable[[str], QueryCase]:
    return lambda statement: QueryCase(topics, tmp_path, statement)


def failing_after(method: Callable[..., object], error: Exception) -> Callable[..., None]:
    def call(*arguments: object) -> None:
        method(*arguments)
        raise error

    return call


def test_each_result_is_written_once_whatever_the_point_of_failure(case_of, monkeypatch: pytest.MonkeyPatch) -> None:
    points = [
        (ResultOutbox, "write", Crash()),  # before the local commit
        (QueryCommitter, "check_sink", Crash()),  # before the transaction
        (TransactionalProducer, "send_offsets", Crash()),  # the transaction stays open, with results and offsets
        (TransactionalProducer, "flush", CommitUnknown("not committed")),
        (TransactionalProducer, "commit", CommitUnknown("committed")),
    ]
    case = case_of(COUNT)
    for number, (owner, name, error) in enumerate(points):
        with case.run() as run, monkeypatch.context() as patch:
            case.read(run, number)
            case.send(case.s, "a")
            patch.setattr(owner, name, failing_after(getattr(owner, name), error))
            patch.setattr(TransactionalProducer, "abort", lambda _: None)
            with pytest.raises(type(error)):
                case.read(run, number + 1)
    case.run_until(len(points))
    assert case.results() == [("a", count) for count in range(1, len(points) + 1)]
    assert case.messages == []  # no rebuild was needed


def test_a_replaced_instance_is_fenced_and_does_not_trust_its_own_step(case_of) -> None:
    case = case_of(COUNT)
    case.send(case.s, "a")
    with case.run("old") as old:
        case.read(old, 1)
        with case.run("new") as new:
            case.send(case.s, "a")
            with pytest.raises(ProducerFenced):
                case.read(old, 2)
            case.send(case.s, "b")
            case.read(new, 3)
    case.send(case.s, "b")
    case.run_until(4, "old")
    assert sorted(case.results()) == [("a", 1), ("a", 2), ("b", 1), ("b", 2)]
    assert len(case.messages) == 2  # each has rebuilt once


def test_a_damaged_database_is_rebuilt_until_the_records_are_trimmed(case_of) -> None:
    case = case_of(COUNT)
    case.send(case.s, "a", "a")
    case.run_until(2)
    (case.folder / "one/state.duckdb").write_bytes(b"damaged" * 3000)
    case.send(case.s, "a")
    case.run_until(3)
    assert "damaged" in case.messages[0]
    case.topics.admin.delete_before(case.s, 0, 1)
    problem = case.problem("other")
    assert problem.is_final
    assert "deleted the records before offset 1" in problem.text
    assert f"logctl sql query restart {case.query.id}" in problem.advice
    case.send(case.s, "a")
    case.run_until(4)  # the instance with the state can still go on
    assert case.results() == [("a", 2), ("a", 3), ("a", 4)]


def test_windows_are_rebuilt_without_the_records_of_closed_windows(case_of) -> None:
    case = case_of(WINDOWS)
    for count, second in enumerate((0, 10, 11), 1):
        case.send(case.s, "a", second=second)
        case.run_until(count)
    case.topics.admin.delete_before(case.s, 0, 1)
    for second in (0, 10):
        case.send(case.s, "a", second=second)
    with case.run("other") as run:
        case.read(run, 5)
        assert run.checkpoint.totals.late == 1
    assert case.results() == [("a", 1), ("a", 1), ("a", 1), ("a", 2)]


def test_a_compacted_table_is_rebuilt_unless_unread_records_have_replaced_its_rows(case_of) -> None:
    case = case_of(BY_VALUE)
    case.send(case.t, "k=x", "l=x", "k=y")
    case.run_until(3)
    case.compact(case.t, 2)
    case.send(case.t, "l=y")
    case.run_until(4, "second")
    assert dict(case.results()) == {"x": None, "y": 2}
    case.send(case.t, "k=z")
    case.compact(case.t, 2)
    assert f"had 2 rows of topic {case.t}, and compaction or retention has left 1" in case.failure("third")


def test_a_compacted_stream_is_not_rebuilt(case_of) -> None:
    case = case_of(COUNT)
    case.send(case.s, "b", "a", "a")
    case.run_until(3)
    case.compact(case.s, 2)
    assert f"on 3 records of partition 0 of topic {case.s}, and compaction has left 2" in case.failure("other")


def test_aggregates_of_a_join_are_rebuilt_unless_a_row_came_after_its_partner(case_of) -> None:
    case = case_of(JOINED_COUNT)
    case.send(case.s, "a", second=5)
    case.send(case.t, "a=x")
    case.run_until(2)
    case.send(case.s, "a", second=6)
    case.run_until(3, "second")
    assert case.results() == [("x", 1), ("x", 2)]
    case.send(case.t, "a=y", second=1)
    case.run_until(4, "second")
    assert "replaying the join gives different rows" in case.failure("third")


def test_lost_offsets_are_restored_from_current_state_and_never_start_the_query_again(case_of) -> None:
    case = case_of(COPY)
    case.send(case.s, "a=1")
    case.run_until(1)
    case.reset_offsets()
    assert "were deleted or reset" in case.failure("other", reported_read=1)
    case.send(case.s, "a=2")
    case.run_until(2, reported_read=1)
    assert case.results() == [("a", "1"), ("a", "2")]


def test_an_idle_query_commits_its_offsets_again(case_of, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("logctl.services.sql.server.commits.RENEWAL_INTERVAL_S", 0.0)
    case = case_of(COPY)
    with case.run() as run:
        case.reset_offsets()
        run.advance()
        assert run.checkpoint.step == 0
    with case.run("other", reported_read=1) as other:
        assert other.checkpoint == run.checkpoint


def test_a_query_without_state_needs_no_old_records_but_skips_no_unread_ones(case_of) -> None:
    case = case_of(COPY)
    case.send(case.s, "a=1")
    case.run_until(1)
    case.topics.admin.delete_before(case.s, 0, 1)
    shutil.rmtree(case.folder / "one")
    case.topics.admin.grow(case.s, 2)
    case.send(case.s, "a=2", partition=1)
    case.run_until(2)
    assert case.results() == [("a", "1"), ("a", "2")]
    case.send(case.s, "a=3")
    with case.topics.cluster() as cluster:
        cluster.refresh(Deadline(PATIENCE_S), [case.s])
        [held] = ranges(cluster, [(case.s, 0)], True, Deadline(PATIENCE_S)).values()
    case.topics.admin.delete_before(case.s, 0, held.end)
    assert "were deleted before they were read" in case.failure()


def test_a_result_that_is_too_large_waits_for_a_higher_limit(case_of) -> None:
    case = case_of(COPY)
    case.topics.logctl("topic", "alter", case.sink, "--config", "max.message.bytes=500")
    case.send(case.s, "a=1", "b=" + "x" * 1000, "c=3")
    problem = case.problem()
    assert not problem.is_final
    assert f"logctl topic alter {case.sink} --config max.message.bytes" in problem.advice
    assert case.results() == []
    case.topics.logctl("topic", "alter", case.sink, "--config", "max.message.bytes=5000")
    case.run_until(3)
    assert case.results() == [("a", "1"), ("b", "x" * 1000), ("c", "3")]


def test_a_refused_timestamp_names_the_setting_and_the_way_on(case_of) -> None:
    case = case_of(COPY)
    case.topics.logctl("topic", "alter", case.sink, "--config", "message.timestamp.before.max.ms=0")
    case.send(case.s, "a=1")
    problem = case.problem()
    assert "message.timestamp.before.max.ms" in problem.text
    assert "line 1" not in problem.text
    assert f"logctl sql query restart {case.query.id} --from latest" in problem.advice


@pytest.mark.parametrize("role", ["input", "result"])
def test_a_deleted_topic_is_waited_for_and_not_accepted_when_it_is_created_again(case_of, role: str) -> None:
    case = case_of(COPY)
    topic = case.s if role == "input" else case.sink
    with case.run() as run:
        case.send(case.s, "a=1")
        case.topics.logctl("topic", "delete", topic, "--confirm", topic)
        with pytest.raises(LogctlError, match=f"the query's {role} topic {topic} does not exist"):
            case.read(run, 1)
    assert not case.problem().is_final
    case.topics.admin.create(topic, 1, {})
    assert f"the query's {role} topic {topic} was deleted and created again" in case.failure()
