"""The gateway's client against a scripted gateway, and the settings that name a gateway."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from typing import Any

import pytest
from support.command_runner import run_command
from support.fakes.scripted_http import Request, Scripted, scripted_http

from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.client.deadline import Deadline
from logctl.common.errors import DeadlineExceeded, OperationFailed, Unreachable, UsageError
from logctl.security.http_json import JsonService
from logctl.services.sql.admin.answer import SqlOptions
from logctl.services.sql.admin.flink.answers import adhoc_answer
from logctl.services.sql.admin.flink.gateway import FlinkSession
from logctl.services.sql.admin.flink.inputs import flink_connection
from logctl.services.sql.admin.flink.jobs import FlinkJob, list_jobs

Result = Callable[[int], tuple[int, Any]]
LOGIN = ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=PLAIN", "sasl.username=ann", "sasl.password=env:PASSWORD")


def page(rows: list[list[Any]], following: int | None, kind: str = "PAYLOAD") -> tuple[int, Any]:
    results = {"columns": [], "data": [{"kind": "INSERT", "fields": row} for row in rows]}
    uri = None if following is None else f"/v2/sessions/a/operations/b/result/{following}?rowFormat=JSON"
    return 200, {"resultType": kind, "results": results, "nextResultUri": uri}


@contextmanager
def gateway(result: Result) -> Iterator[Scripted]:
    def respond(request: Request) -> tuple[int, Any]:
        if "/result/" in request.path:
            return result(int(request.path.rpartition("/")[2].partition("?")[0]))
        return 200, {"sessionHandle": "a", "operationHandle": "b"}

    with scripted_http(respond) as scripted:
        yield scripted


@contextmanager
def session_with(scripted: Scripted, *properties: str) -> Iterator[Session]:
    """No broker is asked: the cluster's id is known."""
    target = ClusterTarget(scripted.url.removeprefix("http://"), properties=(f"flink.url={scripted.url}", *properties))
    with open_session(target, 20) as session:
        session.cluster.cluster_id = "ours"
        yield session


def execute(scripted: Scripted, timeout_s: float = 20) -> list[list[Any]]:
    service = JsonService("the gateway", [scripted.url])
    with closing(service), FlinkSession(service, {}, Deadline(20), ["s3cret"]) as session:
        return session.execute("SELECT 1", Deadline(timeout_s))


def test_pages_are_followed_and_the_session_is_closed() -> None:
    pages = iter([page([], 0, "NOT_READY"), page([[1]], 1), page([[2]], 2), page([], None, "EOS")])
    with gateway(lambda token: next(pages)) as scripted:
        assert execute(scripted) == [[1], [2]]
    assert [request.path.partition("?")[0][-1] for request in scripted.requests[2:6]] == list("0012")
    assert scripted.requests[-1][:2] == ("DELETE", "/v2/sessions/a")


def test_a_failure_names_the_innermost_cause_without_secrets() -> None:
    trace = (
        "<Exception on server side:\norg.a.GatewayException: Failed\n\tat org.a.B(B.java:1)\n"
        "Caused by: org.a.LoginException: s3cret is wrong\nCaused by: java.lang.NullPointerException\n"
    )
    response = 500, {"errors": ["Internal server error.", trace]}
    with gateway(lambda token: response) as scripted, pytest.raises(OperationFailed) as failure:
        execute(scripted)
    assert failure.value.message == "Flink failed: (not shown) is wrong (LoginException)"
    assert scripted.requests[-1].method == "DELETE"


def test_a_statement_that_never_ends_has_an_unknown_outcome() -> None:
    with gateway(lambda token: page([], 0, "NOT_READY")) as scripted, pytest.raises(DeadlineExceeded):
        execute(scripted, 0.15)


@pytest.mark.parametrize("response", [(404, {"errors": ["Not found"]}), (200, []), (200, {"sessionHandle": "../x"})])
def test_another_service_is_not_taken_for_a_gateway(response: tuple[int, Any]) -> None:
    with scripted_http(lambda request: response) as scripted, pytest.raises(OperationFailed, match="like a Flink SQL"):
        execute(scripted)


def test_jobs_are_those_of_this_cluster_and_a_live_job_hides_an_ended_job(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LOGIN", "ann:pw")
    rows = [
        ["1", "logctl-sql-A of cluster ours", "RUNNING", "2026-01-01"],
        ["2", "logctl-sql-A of cluster ours", "FAILED", "2026-01-02"],
        ["3", "logctl-sql-B of cluster theirs", "RUNNING", "2026-01-01"],
        ["4", "a job of another program", "RUNNING", "2026-01-01"],
    ]
    login = "flink.basic.auth.user.info=env:LOGIN"
    with gateway(lambda token: page(rows, None)) as scripted, session_with(scripted, login) as session:
        assert list_jobs(session) == {"A": FlinkJob("1", "A", "RUNNING")}
    assert {request.authorization for request in scripted.requests} == {"Basic YW5uOnB3"}


def test_a_change_waits_for_a_cold_jvm_and_a_listing_does_not() -> None:
    """Each response takes 20 s on the deadline's clock."""

    def result(token: int) -> tuple[int, Any]:
        return page([], token + 1) if token < 3 else page([], None, "EOS")

    with gateway(result) as scripted, session_with(scripted) as session:
        deadline = Deadline(30, lambda: 20.0 * len(scripted.requests))
        assert list_jobs(session.until(deadline)) == {}
        with pytest.raises(Unreachable, match="no response within 90 s"):
            list_jobs(session.until(Deadline(90, lambda: 20.0 * len(scripted.requests))), is_patient=False)


def test_the_session_of_a_select_is_closed_only_after_the_job_has_started() -> None:
    """Flink does not cancel a job whose submission it has interrupted, and may crash at a job that is starting."""
    pages = [page([], 0, "NOT_READY")] * 3 + [page([], 1), page([], 2), page([["1"]], 3)]
    with gateway(lambda token: pages.pop(0)) as scripted, session_with(scripted) as session:
        with adhoc_answer(session, "SELECT 1", SqlOptions(engine="flink"), lambda name: None) as answer:
            assert next(answer.batches()) == []
        assert (pages, scripted.requests[-1].method) == ([], "DELETE")


def test_a_password_goes_only_to_loopback_or_through_tls(monkeypatch: pytest.MonkeyPatch) -> None:
    """The URLs are only judged; nothing is sent."""
    monkeypatch.setenv("PASSWORD", "s3cret")
    with gateway(lambda token: page([], None)) as scripted, session_with(scripted, *LOGIN) as session:
        for url in (scripted.url, "https://flink.invalid"):
            assert "s3cret" in flink_connection(session.until(Deadline(20)), url).secrets()
        with pytest.raises(UsageError, match="would receive it unencrypted"):
            flink_connection(session.until(Deadline(20)), "http://flink.invalid")


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (("engine", "install", "flink", "--version", "1.20.0"), "only Apache Flink"),
        (("engine", "install", "flink", "--kafka-home", "."), "--kafka-home is for Apache Kafka"),
        (("flink", "run", "--heap", "lots"), "--heap lots is not a size"),
        (("flink", "run", "-c", "parallelism"), "does not have the form name=value"),
        (("flink", "run", "-c", "rest.bind-address=127.0.0.2"), "listens on loopback only"),
    ],
)
def test_an_option_that_cannot_be_carried_out_is_refused(words: tuple[str, ...], message: str) -> None:
    with scripted_http(lambda request: None) as unused:
        result = run_command(*words, env={"LOGCTL_BOOTSTRAP_SERVER": unused.url.removeprefix("http://")})
    assert (result.code, message in result.err) == (2, True), result.err
