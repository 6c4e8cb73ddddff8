"""One query on a real node, step by step: each point of failure, and each way to lose state, offsets or records."""

from __future__ import annotations

import random
import shutil
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest
from support.clusters.engines import started
from support.clusters.sql_query_case import QueryCase
from support.clusters.sql_service import PATIENCE_S, SQL_NODE_SETTINGS, SqlTopics
from support.generators.sql_oracle import START_MS, OracleEvent
from support.waiting import wait_until

from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import ranges
from logctl.client.producing.transaction_errors import CommitUnknown, ProducerFenced
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.service_topics import recognise_topics
from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.sql.model.continuous import changelog
from logctl.services.sql.model.status import OUTBOX_SUFFIX, STATUS_TOPIC, QueryStatus
from logctl.services.sql.server import results, time_limit
from logctl.services.sql.server.changelog_topic import ChangelogTopic
from logctl.services.sql.server.commits import QueryCommitter
from logctl.services.sql.server.problems import QueryFailed
from logctl.services.sql.server.query_run import QueryRun
from logctl.services.sql.server.results import ResultWriter
from logctl.services.sql.server.state_folder import ResultOutbox
from logctl.services.sql.server.tables import StatusTable
from logctl.wire.access_control import AclOperation

COUNT = "TABLE {sink} AS SELECT id, COUNT(*) AS n FROM {s} GROUP BY id"
WINDOWS = (
    "TABLE {sink} AS SELECT id, COUNT(*) AS n FROM {s} WINDOW TUMBLING (SIZE 1 SECONDS, GRACE PERIOD 1 SECONDS) "
    "GROUP BY id"
)
COPY = "STREAM {sink} AS SELECT * FROM {s}"
BY_VALUE = "TABLE {sink} AS SELECT v, COUNT(*) AS n FROM {t} GROUP BY v"
JOINED_COUNT = "TABLE {sink} AS SELECT t.v AS v, COUNT(*) AS n FROM {s} s JOIN {t} t ON s.id = t.id GROUP BY t.v"
ALLOWS_A_DAY = "message.timestamp.after.max.ms=86400000"


class Crash(Exception):
    pass


@pytest.fixture(scope="module")
def topics(tmp_path_factory: pytest.TempPathFactory, pytestconfig: pytest.Config) -> Iterator[SqlTopics]:
    """On a logctl node, or on Apache Kafka with `--engine apache`."""
    engine = "apache" if pytestconfig.getoption("--engine") == "apache" else "logctl"
    with started(engine, tmp_path_factory.mktemp("node"), SQL_NODE_SETTINGS) as node:
        yield SqlTopics(node.address)


@pytest.fixture
def case_of(topics: SqlTopics, tmp_path: Path) -> Callable[[str], QueryCase]:
    return lambda statement: QueryCase(topics, tmp_path, statement)


def failing_after(method: Callable[..., object], error: Exception) -> Callable[..., None]:
    def call(*arguments: object) -> None:
        method(*arguments)
        raise error

    return call


POINTS_OF_FAILURE = [
    (ResultOutbox, "write", Crash()),  # before the local commit
    (ChangelogTopic, "records", Crash()),  # before the transaction
    (TransactionalProducer, "flush", CommitUnknown("not committed")),  # the transaction stays open, without offsets
    (TransactionalProducer, "send_offsets", Crash()),
    (TransactionalProducer, "commit", CommitUnknown("committed")),
    (ResultWriter, "_send", Crash()),  # the results are written, and the step is pending
    (QueryCommitter, "commit", CommitUnknown("committed")),
    (ChangelogTopic, "trim", Crash()),  # before the outbox is cleared
]


@pytest.mark.parametrize("goes_on", ["the same instance", "another instance"])
def test_results_and_state_are_written_once_whatever_the_point_of_failure(case_of, monkeypatch, goes_on: str) -> None:
    if goes_on == "another instance":  # with the same instance, a snapshot would hide an entry that was not sent again
        monkeypatch.setattr(changelog, "SPARE_BYTES", 1000)
    case, instance = case_of(COUNT), "0"
    for number, (owner, name, error) in enumerate(POINTS_OF_FAILURE):
        with case.run(instance) as run, monkeypatch.context() as patch:
            case.read(run, number)
            case.topics.expire(case.s)
            case.send(case.s, "a")
            patch.setattr(owner, name, failing_after(getattr(owner, name), error))
            patch.setattr(TransactionalProducer, "abort", lambda _: None)
            with pytest.raises(type(error)):
                case.read(run, number + 1)
        instance = instance if goes_on == "the same instance" else str(number + 1)
    count = len(POINTS_OF_FAILURE)
    case.run_until(count, instance)
    assert len(case.messages) == (0 if goes_on == "the same instance" else count - 1)
    case.send(case.s, "a")
    case.run_until(count + 1, "last")
    assert case.results() == [("a", number) for number in range(1, count + 2)]


def leave_pending(case, monkeypatch) -> None:
    """End a run after the first of its step's two batches."""
    case.send(case.s, "a", "b")
    with case.run() as run, monkeypatch.context() as patch:
        patch.setattr(results, "BATCH_BYTES", 1)
        patch.setattr(ResultWriter, "_send", failing_after(ResultWriter._send, Crash()))
        with pytest.raises(Crash):
            case.read(run, 2)
    assert case.results() == [("a", "")]


@pytest.mark.smoke
@pytest.mark.parametrize("state", ["running", "paused"])
def test_another_instance_finishes_a_pending_step_without_its_input(case_of, monkeypatch, state: str) -> None:
    leave_pending(case := case_of(COPY), monkeypatch)
    case.topics.expire(case.s)
    with case.worker("two", is_paused=state == "paused") as worker:
        wait_until(lambda: worker.status.written == 2, "the step's commit", PATIENCE_S)
    assert case.results() == [("a", ""), ("b", "")]


@pytest.mark.smoke
def test_a_query_fails_if_the_outbox_topic_has_lost_its_pending_step(case_of, monkeypatch) -> None:
    leave_pending(case := case_of(COPY), monkeypatch)
    case.topics.expire(outbox := case.query.changelog_topic + OUTBOX_SUFFIX)
    assert outbox in case.failure("two")


@pytest.mark.smoke
@pytest.mark.parametrize(
    ("on_results", "on_outbox", "is_used"),
    [("read write", "read write", True), ("write", "read write", False), ("read write", "read write alter", False)],
)
def test_the_outbox_topic_is_used_only_if_it_is_as_closed_as_readable_results(
    case_of, monkeypatch, on_results: str, on_outbox: str, is_used: bool
) -> None:
    def operations(_, names, __):
        words = (on_results.split(), on_outbox.split())
        return {
            name: sum(1 << AclOperation[word.upper()] for word in own) for name, own in zip(names, words, strict=True)
        }

    monkeypatch.setattr(results, "topic_operations", operations)
    (case := case_of(COPY)).send(case.s, "a")
    with case.run() as run:
        case.read(run, 1)
        assert (run.changelog_status()["changelog_problem"] is None) == is_used
    assert case.results() == [("a", "")]
    assert is_used or case.topics.records(case.query.changelog_topic + OUTBOX_SUFFIX) == []


def test_the_outbox_topic_keeps_no_finished_step(case_of, monkeypatch) -> None:
    monkeypatch.setattr(results, "_TRIM_S", 0.0)
    (case := case_of(COPY)).send(case.s, "a")
    with case.run() as run:
        case.read(run, 1)
        run.advance()
    assert case.topics.records(case.query.changelog_topic + OUTBOX_SUFFIX) == []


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
    assert len(case.messages) == 2  # each has restored once


def test_a_damaged_database_is_restored_although_the_input_has_expired(case_of) -> None:
    case = case_of(COUNT)
    case.send(case.s, "a", "a")
    case.run_until(2)
    case.topics.expire(case.s)
    (case.folder / "one/state.duckdb").write_bytes(b"damaged" * 3000)
    case.send(case.s, "a")
    case.run_until(3)
    assert "damaged" in case.messages[0]
    assert (topic := case.query.changelog_topic) in case.messages[1]
    with case.topics.cluster() as cluster:
        assert recognise_topics(cluster, [topic], Deadline(PATIENCE_S))[topic].is_certain  # so no mirror copies it
    assert case.results() == [("a", 1), ("a", 2), ("a", 3)]


def test_a_takeover_keeps_the_open_windows_and_the_event_time(case_of) -> None:
    case = case_of(WINDOWS)
    for count, second in enumerate((0, 10, 11), 1):
        case.send(case.s, "a", second=second)
        case.run_until(count)
    case.topics.expire(case.s)
    for second in (0, 10):
        case.send(case.s, "a", second=second)
    with case.run("other") as run:
        case.read(run, 5)
        assert run.checkpoint.totals.late == 1
    assert case.results() == [("a", 1), ("a", 1), ("a", 1), ("a", 2)]


def test_large_rows_fit_a_small_record_limit_and_old_entries_are_deleted(case_of, monkeypatch) -> None:
    monkeypatch.setattr(changelog, "SPARE_BYTES", 1000)
    case, rng = case_of("STREAM {sink} AS SELECT s.id, t.v FROM {s} s JOIN {t} t ON s.id = t.id"), random.Random(1)
    case.run_until(0)
    case.topics.logctl(
        "topic", "alter", case.query.changelog_topic, "--config", "max.message.bytes=2000", "--allow=batches-refused"
    )
    with case.run() as run:
        for count in range(1, 13):
            value = rng.randbytes(20_000).hex()
            case.send(case.t, f"a={value}")
            case.read(run, count)
        assert run.changelog_status()["is_state_saved"]
    assert 20_000 < sum(len(value) for _, value in case.topics.records(case.query.changelog_topic)) < 100_000
    case.send(case.s, "a", second=1)
    case.run_until(13, "other")
    assert case.results() == [("a", value)]


@pytest.mark.parametrize("damage", ["deleted", "trimmed", "forged"])
def test_a_lost_changelog_stops_a_takeover_and_is_written_again_from_the_local_state(case_of, damage: str) -> None:
    case = case_of(COUNT)
    topic = case.query.changelog_topic
    with case.run() as run:
        case.send(case.s, "a")
        case.read(run, 1)
        case.topics.produce([OracleEvent(topic, 0, now_ms(), "no entry", {})])
        if damage == "forged":
            case.topics.produce([OracleEvent(topic, 0, now_ms(), f"{run.checkpoint.step + 1}:1/1", {})])
        case.send(case.s, "a")
        case.read(run, 2)
    if damage == "deleted":
        case.topics.logctl("topic", "delete", topic, "--confirm", topic, "--allow", "service-state")
    elif damage == "trimmed":
        case.topics.admin.delete_before(topic, 0, 1)
    problem = case.problem("other")
    assert (problem.is_final, topic in problem.text) == (damage != "deleted", True)
    assert "state folder" in problem.advice
    assert f"`sql query restart {case.query.id}" in problem.advice
    case.is_state_saved = False if damage == "forged" else None  # only the failed takeover has seen that damage
    case.send(case.s, "a")
    case.run_until(3)
    case.send(case.s, "a")
    case.run_until(4, "other")
    assert case.results() == [("a", 1), ("a", 2), ("a", 3), ("a", 4)]


def test_a_running_query_notices_wrong_settings_and_lost_records(case_of, monkeypatch) -> None:
    monkeypatch.setattr("logctl.services.sql.server.query_run.CHANGELOG_CHECK_S", 0.0)
    case = case_of(COUNT)
    topic = case.query.changelog_topic
    with case.run() as run:
        case.send(case.s, "a")
        case.read(run, 1)
        case.topics.logctl("topic", "alter", topic, "--config", "retention.ms=86400000")
        wait_until(lambda: run.advance() or run.changelog_status()["changelog_problem"], "a warning", PATIENCE_S)
        assert f"`topic alter {topic} --config retention.ms=-1" in run.changelog_status()["changelog_advice"]
        case.topics.admin.delete_before(topic, 0, 1)
        with pytest.raises(LogctlError, match=topic):
            run.advance()


def test_no_definition_reads_or_writes_a_changelog_or_restores_another_definitions_state(case_of) -> None:
    case = case_of(COUNT)
    case.send(case.s, "a")
    case.run_until(1)
    query, topic = case.query, case.query.changelog_topic
    for case.query in (
        query._replace(inputs=(query.inputs[0]._replace(topic=topic),)),
        query._replace(sink=query.sink._replace(topic=topic)),
        query._replace(statement=query.statement.replace("COUNT(*)", "COUNT(v)")),
    ):
        assert topic in case.failure("other")


def test_the_topics_of_the_service_take_its_records_whatever_its_clock_says(case_of, monkeypatch) -> None:
    for module in ("commits", "tables"):
        monkeypatch.setattr(f"logctl.services.sql.server.{module}.now_ms", lambda: now_ms() + 3 * 3_600_000)
    case = case_of(COUNT)
    topic, status = case.query.changelog_topic, QueryStatus(case.query.id, "running")
    case.send(case.s, "a")
    case.run_until(1)
    with case.topics.cluster() as cluster:

        def is_reported() -> bool:
            with suppress(LogctlError):
                StatusTable(cluster, Deadline(PATIENCE_S)).report([status])
                return True
            return False

        assert is_reported()
        assert case.topics.statuses()[status.id].updated_ms <= now_ms()
        for name in (topic, STATUS_TOPIC):  # as an earlier release or an operator creates them
            case.topics.logctl("topic", "alter", name, "--config", "message.timestamp.type=CreateTime")
        status = status._replace(state="paused")
        with pytest.raises(LogctlError) as caught:
            StatusTable(cluster, Deadline(PATIENCE_S)).report([status])
        assert f"`topic alter {STATUS_TOPIC}" in caught.value.hint
        wait_until(is_reported, "the changed setting", PATIENCE_S)
    case.send(case.s, "a")
    problem = case.problem()
    assert f"`topic alter {topic} --config message.timestamp.type=LogAppendTime" in problem.advice
    assert "restart" not in problem.advice


@pytest.mark.parametrize("state", ["paused", "failed"])
def test_a_query_that_does_not_run_keeps_its_changelog_or_warns(case_of, monkeypatch, state: str) -> None:
    monkeypatch.setattr("logctl.services.sql.server.worker.RENEWAL_INTERVAL_S", 0.0)
    case = case_of(COUNT)
    topic = case.query.changelog_topic
    case.send(case.s, "a")
    case.run_until(1, case.worker_folder("one"))
    case.send(case.s, "a")
    if state == "failed":
        monkeypatch.setattr(QueryRun, "advance", failing_after(lambda _: None, QueryFailed("a fault")))
    with case.worker("other", is_paused=state == "paused") as worker:
        wait_until(lambda: worker.status.is_state_saved and worker.status.state == state, "a check", PATIENCE_S)
        shutil.rmtree(case.folder / case.worker_folder("other"), ignore_errors=True)  # a failed query has restored it
        case.topics.logctl("topic", "delete", topic, "--confirm", topic, "--allow", "service-state")
        wait_until(lambda: topic in (worker.status.changelog_problem or ""), "a warning", PATIENCE_S)
        assert worker.status.is_state_saved is False
    with case.worker("one", is_paused=state == "paused") as worker:
        wait_until(lambda: worker.status.is_state_saved, lambda: f"a changelog: {worker.status}", PATIENCE_S)
        assert (worker.status.state, worker.status.read, worker.status.changelog_problem) == (state, 1, None)
    monkeypatch.undo()
    case.run_until(2, "third")
    assert case.results() == [("a", 1), ("a", 2)]


# -- queries that a release without changelogs has started -------------------------------------------------------------


def test_a_query_without_a_changelog_is_rebuilt_from_its_input_and_then_gets_a_changelog(case_of) -> None:
    case = case_of(COUNT)
    with case.without_changelog():
        case.send(case.s, "a", "a")
        case.run_until(2)
    case.send(case.s, "a")
    case.run_until(3, "second")
    case.topics.expire(case.s)
    case.send(case.s, "a")
    case.run_until(4, "third")
    assert case.results() == [("a", 2), ("a", 3), ("a", 4)]


def test_a_paused_query_without_a_changelog_gets_a_changelog_and_writes_no_result(case_of) -> None:
    case = case_of(WINDOWS)
    with case.without_changelog():
        case.send(case.s, "a", "a")
        case.run_until(2, case.worker_folder("one"))
    case.topics.expire(case.s)
    case.send(case.s, "a")
    with case.worker("one", is_paused=True) as worker:
        wait_until(lambda: worker.status.is_state_saved, lambda: f"a changelog: {worker.status}", PATIENCE_S)
    assert (worker.status.read, case.results()) == (2, [("a", 2)])
    case.run_until(3, "other")
    assert case.results() == [("a", 2), ("a", 3)]


@pytest.mark.parametrize("loss", ["deleted the records before offset 1", "compaction has left 2"])
def test_a_stream_that_has_lost_records_is_not_rebuilt(case_of, loss: str) -> None:
    case = case_of(COUNT)
    with case.without_changelog():
        case.send(case.s, "b", "a", "a")
        case.run_until(3)
    case.compact(case.s, 2) if "compaction" in loss else case.topics.admin.delete_before(case.s, 0, 1)
    assert loss in case.failure("other")


def test_a_compacted_table_is_rebuilt_unless_unread_records_have_replaced_its_rows(case_of) -> None:
    case = case_of(BY_VALUE)
    with case.without_changelog():
        case.send(case.t, "k=x", "l=x", "k=y")
        case.run_until(3)
        case.compact(case.t, 2)
        case.send(case.t, "l=y")
        case.run_until(4, "second")
    assert dict(case.results())["y"] == 2
    case.send(case.t, "k=z")
    case.compact(case.t, 2)
    assert f"had 2 rows of topic {case.t}, and compaction or retention has left 1" in case.failure("third")


def test_aggregates_of_a_join_are_rebuilt_unless_a_row_came_after_its_partner(case_of) -> None:
    case = case_of(JOINED_COUNT)
    with case.without_changelog():
        case.send(case.s, "a", second=5)
        case.send(case.t, "a=x")
        case.run_until(2)
        case.send(case.s, "a", second=6)
        case.run_until(3, "second")
        assert case.results() == [("x", 1), ("x", 2)]
        case.send(case.t, "a=y", second=1)
        case.run_until(4, "second")
    assert "replaying the join gives different rows" in case.failure("third")


# -- offsets and topics ------------------------------------------------------------------------------------------------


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
    case.topics.logctl("topic", "alter", case.sink, "--config", "max.message.bytes=500", "--allow=batches-refused")
    case.send(case.s, "a=1", "b=" + "x" * 1000, "c=3")
    problem = case.problem()
    assert not problem.is_final
    assert f"`topic alter {case.sink} --config max.message.bytes" in problem.advice
    assert case.results() == []
    case.topics.logctl("topic", "alter", case.sink, "--config", "max.message.bytes=5000")
    case.run_until(3)
    assert case.results() == [("a", "1"), ("b", "x" * 1000), ("c", "3")]


def test_a_new_statement_repeats_the_step_whose_result_was_too_large(case_of) -> None:
    case = case_of(COPY)
    case.topics.logctl("topic", "alter", case.sink, "--config", "max.message.bytes=500", "--allow=batches-refused")
    case.send(case.s, "a=1", "b=" + "x" * 1000, "c=3")
    assert not case.problem().is_final
    case.topics.logctl("sql", f"CREATE OR REPLACE {COPY.format(**vars(case))} WHERE LEN(v) < 9", "-y")
    case.query = case.topics.query(case.sink)
    case.run_until(3)
    assert case.results() == [("a", "1"), ("c", "3")]


def test_a_refused_timestamp_names_the_setting_and_the_way_on(case_of) -> None:
    case = case_of(COPY)
    case.topics.logctl("topic", "alter", case.sink, "--config", "message.timestamp.before.max.ms=0")
    case.send(case.s, "a=1")
    problem = case.problem()
    assert "message.timestamp.before.max.ms" in problem.text
    assert "line 1" not in problem.text
    assert f"`sql query restart {case.query.id} --from latest" in problem.advice


def send_with_a_future_time(case: QueryCase, topic: str) -> None:
    """Send three records, of which the second is two hours ahead."""
    case.topics.logctl("topic", "alter", topic, "--config", ALLOWS_A_DAY)
    times_ms = START_MS, now_ms() + 7_200_000, START_MS
    case.topics.produce(OracleEvent(topic, 0, time_ms, "a", {"v": str(time_ms)}) for time_ms in times_ms)


@pytest.mark.parametrize(
    "statement", [WINDOWS, "STREAM {sink} WITH (TIMESTAMP='t') AS SELECT id, CAST(v AS BIGINT) AS t FROM {s}"]
)
def test_a_time_in_the_future_is_left_out_unless_the_result_topic_allows_it(case_of, statement: str) -> None:
    case = case_of(statement)
    with case.run() as run:
        send_with_a_future_time(case, case.s)
        case.read(run, 3)
        totals = run.checkpoint.totals
        assert (totals.mistimed, totals.late, totals.written, bool(totals.last_drop_ms)) == (1, 0, 2, True)
        case.topics.logctl("topic", "alter", case.sink, "--config", ALLOWS_A_DAY)
        send_with_a_future_time(case, case.s)
        case.read(run, 6)
        assert run.checkpoint.totals.mistimed == 1


def test_a_joined_table_may_have_times_in_the_future(case_of) -> None:
    case = case_of(JOINED_COUNT)
    send_with_a_future_time(case, case.t)
    with case.run() as run:
        case.read(run, 3)
        assert run.checkpoint.totals.mistimed == 0


def hide_result_settings(case: QueryCase, monkeypatch: pytest.MonkeyPatch) -> None:
    describe = time_limit.describe_settings

    def describe_others(cluster, entity, *arguments):
        if entity.name == case.sink:
            raise AccessDenied("no describe-configs")
        return describe(cluster, entity, *arguments)

    monkeypatch.setattr(time_limit, "describe_settings", describe_others)


def test_a_time_in_the_future_without_a_result_does_not_become_its_groups_time(case_of, monkeypatch) -> None:
    case = case_of(f"{COUNT} HAVING COUNT(*) > 2")
    hide_result_settings(case, monkeypatch)
    send_with_a_future_time(case, case.s)
    case.send(case.s, "a")
    case.run_until(4)
    assert case.results() == [("a", 3)]


def test_a_step_is_repeated_when_a_topic_with_an_unknown_limit_refuses_its_time(case_of, monkeypatch) -> None:
    case = case_of(COUNT)
    case.query = case.query._replace(version=2)  # assumes no limit, and merges updates
    hide_result_settings(case, monkeypatch)
    case.send(case.s, "a")
    case.run_until(1)
    send_with_a_future_time(case, case.s)
    assert not case.problem().is_final
    with case.run() as run:
        case.read(run, 4)
        assert run.checkpoint.totals.mistimed == 1
    assert case.results() == [("a", 1), ("a", 3)]


@pytest.mark.parametrize("role", ["input", "result"])
def test_a_deleted_topic_is_waited_for_and_not_accepted_when_it_is_created_again(case_of, role: str) -> None:
    case = case_of(COPY)
    topic = case.s if role == "input" else case.sink
    with case.run() as run:
        case.send(case.s, "a=1")
        case.topics.logctl("topic", "delete", topic, "--confirm", topic, "--allow", "service-state")
        with pytest.raises(LogctlError, match=f"the query's {role} topic {topic} does not exist"):
            case.read(run, 1)
    assert not case.problem().is_final
    case.topics.admin.create(topic, 1, {})
    assert f"the query's {role} topic {topic} was deleted and created again" in case.failure()
