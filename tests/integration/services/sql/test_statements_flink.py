"""Statements with the engine flink, against a node, with a dictionary in place of Flink."""

from __future__ import annotations

from functools import partial

import pytest
from support.clients.sql_statements import LARGE, ORDERS

from logctl.common.errors import OperationFailed
from logctl.services.sql.admin.flink import jobs as flink_jobs


@pytest.fixture
def jobs(monkeypatch) -> dict[str, flink_jobs.FlinkJob]:
    jobs: dict[str, flink_jobs.FlinkJob] = {}

    def set_state(state: str, session, query) -> flink_jobs.FlinkJob:
        jobs[query.id] = flink_jobs.FlinkJob(f"job of {query.id}", query.id, state)
        return jobs[query.id]

    monkeypatch.setattr(flink_jobs, "list_jobs", lambda session, is_patient=True: jobs)
    monkeypatch.setattr(flink_jobs, "submit_query", partial(set_state, "RUNNING"))
    monkeypatch.setattr(flink_jobs, "stop_query", partial(set_state, "CANCELED"))
    return jobs


def test_a_flink_job_follows_its_query(operator, jobs) -> None:
    assert "SQL service" not in operator.run("query", "apply", f"{ORDERS}; {LARGE}", "--engine", "flink").err
    first = operator.query("LARGE")
    assert first.flink_job_id == f"job of {first.id}"
    assert [(query["engine"], query["state"]) for query in operator.listed()] == [("flink", "running")]
    assert "Flink cannot pause" in operator.sql("PAUSE ALL", "-y", code=2).err
    jobs[first.id] = jobs[first.id]._replace(state="FAILED")
    assert [cause["detail"] for cause in operator.health(code=1)["causes"]] == ["the Flink job is FAILED"]
    operator.run("query", "restart", "large", "--from", "earliest", "-y")
    second = operator.query("LARGE")
    assert jobs[second.id].state == "RUNNING"
    operator.sql("DROP STREAM large", "-y")
    assert jobs[second.id].state == "CANCELED"


def test_a_failed_submission_is_made_up_for_and_a_failed_stop_keeps_the_query(operator, jobs, monkeypatch) -> None:
    def refuse(*arguments: object) -> None:
        raise OperationFailed("no free slot")

    operator.apply(ORDERS)
    with monkeypatch.context() as patch:
        patch.setattr(flink_jobs, "submit_query", refuse)
        assert "no free slot" in operator.sql(LARGE, "--engine", "flink", code=4).err
    operator.sql(LARGE, "--engine", "flink")
    monkeypatch.setattr(flink_jobs, "stop_query", refuse)
    operator.run("query", "terminate", "large", "-y", code=1)
    assert [query["state"] for query in operator.listed()] == ["running"]
    assert "is not stopped" in operator.run("query", "terminate", "large", "--keep-job", "-y").err
    assert operator.listed() == []


@pytest.mark.parametrize(("role", "topic"), [("input", "orders"), ("result", "LARGE")])
def test_a_flink_query_fails_with_its_topic(operator, jobs, role: str, topic: str) -> None:
    def conditions() -> list[tuple[str, str | None]]:
        return [(query["state"], query["problem"]) for query in operator.listed()]

    operator.sql(f"{ORDERS}; {LARGE}", "--engine", "flink")
    operator.run("topic", "delete", topic, "-y")
    assert conditions() == [("failed", f"the {role} topic {topic} does not exist")]
    operator.run("topic", "create", topic)
    problem = f"the {role} topic {topic} was deleted and created again"
    assert conditions() == [("failed", problem)]
    assert problem in [cause["detail"] for cause in operator.health(code=1)["causes"]]
    assert problem in operator.sql(LARGE, "--engine", "flink", code=1).err
    operator.run("query", "restart", "large", "--from", "earliest", "-y")
    assert conditions() == [("running", None)]


def test_a_repeated_statement_names_a_lost_job_and_another_engine(operator, jobs) -> None:
    insert = "INSERT INTO large SELECT customer, amount FROM orders WHERE amount < 0"
    tolerant = LARGE.replace("STREAM", "STREAM IF NOT EXISTS")
    for _ in range(2):
        assert "does not run" not in operator.sql(f"{ORDERS}; {LARGE}; {insert}", "--engine", "flink").err
    jobs.clear()
    for statement, code in ((LARGE, 1), (insert, 1), (tolerant, 0)):
        printed = operator.sql(statement, "--engine", "flink", code=code).err
        assert "does not run: Flink has no job" in printed
        assert "logctl sql query restart" in printed
        assert "on the SQL engine 'flink', not on 'logctl'" in operator.sql(statement, code=code).err
    assert len(operator.definitions().queries) == 2


def test_without_a_gateway_nothing_is_created(operator) -> None:
    operator.run("query", "apply", f"{ORDERS}; {LARGE}", "--engine", "flink", code=2)
    assert (operator.topics(), operator.definitions().relations) == ({"orders"}, {})


def test_a_replacement_stops_the_old_job_and_a_wait_is_refused(operator, jobs) -> None:
    operator.sql(f"{ORDERS}; {LARGE}", "--engine", "flink")
    other = LARGE.replace("CREATE", "CREATE OR REPLACE").replace("> 4", "> 5")
    assert "UNSET" in operator.sql(f"SET 'max.task.idle.ms' = '1'; {other}", "--engine", "flink", code=2).err
    operator.sql(other, "--engine", "flink", "-y")
    assert [job.state for job in jobs.values()] == ["CANCELED", "RUNNING"]
