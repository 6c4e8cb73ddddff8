"""Root causes, the verdict on a changed connector, the back-off of restarts, and workers that rebalance."""

from __future__ import annotations

import pytest
from support.command_runner import run_command
from support.fakes.scripted_http import scripted_http

from logctl.admin.changes.executor import action_named
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.client.deadline import Deadline
from logctl.common.errors import DeadlineExceeded, OperationFailed
from logctl.services.connect.admin.settling import Expectation, Settling
from logctl.services.connect.admin.status import Connector, Instance, root_cause
from logctl.services.connect.admin.supervision import RestartSchedule
from logctl.services.connect.model.masking import MaskingRules, is_harmless


@pytest.mark.parametrize(
    ("trace", "cause"),
    [
        ("a.Outer: x\n\tat a.B.c(B.java:1)\nCaused by: java.net.ConnectException: refused\n\t... 3 more\n",
         "ConnectException: refused"),
        ("org.pg.PSQLException: ERROR: no table\n  Position: 15\n\tat a.B.c(B.java:1)\n",
         "PSQLException: ERROR: no table Position: 15"),
        ("a.Outer: x\n\tat a.B.c\n\tSuppressed: a.Close: y\n\tCaused by: a.Other: z\n\t\tat a.B.c\n", "Outer: x"),
        ("a.Outer: no answer\n\tat a.B.c\nCaused by: java.io.EOFException\n", "Outer: no answer (EOFException)"),
        ("", ""),
    ],
)  # fmt: skip
def test_the_root_cause_is_one_line(trace, cause):
    assert root_cause(trace) == cause


def test_a_long_cause_keeps_its_beginning_and_its_end():
    cause = root_cause(f"a.E: cannot read from [{'lsn=1, ' * 200}], because it is no longer available\n\tat a.B.c\n")
    assert cause.startswith("E: cannot read from")
    assert cause.endswith("because it is no longer available")
    assert len(cause) <= 300


def connector(*states):
    tasks = [Instance(number, state, "w", "a.E: broken" * (state == "failed")) for number, state in enumerate(states)]
    return Connector("a", "sink", {}, instance=Instance(None, "running", "w"), tasks=(*tasks,), task_count=len(tasks))


def verdicts(before, *readings):
    settling = Settling(Expectation("a", None, before), 0.0, 30.0)
    return [settling.is_settled(connector(*states), now_s) for now_s, *states in readings]


def test_new_tasks_must_exist_and_keep_running():
    assert verdicts(None, (0,), (5,), (6, "running"), (7.9, "running"), (8, "running")) == [False] * 4 + [True]
    assert verdicts(None, (0,), (10,)) == [False, True]


def test_a_running_task_from_before_the_change_is_no_success():
    assert verdicts(connector("running"), (0, "running"), (5, "running"), (6, "running")) == [False, False, True]
    with pytest.raises(OperationFailed, match="task 0 of connector a failed: E: broken"):
        verdicts(connector("running"), (0, "running"), (5, "failed"))


def test_a_failure_from_before_the_change_counts_only_when_it_stays_or_returns():
    before = connector("failed")
    assert verdicts(before, (0, "failed"), (5, "failed"), (5.5, "running"), (16, "running"))[-1]
    assert not any(verdicts(before, (0, "running"), (4, "running"))), "the sink has not met its first record yet"
    for readings in ([(0, "failed"), (6, "failed")], [(0, "restarting"), (0.1, "failed")]):
        with pytest.raises(OperationFailed):
            verdicts(before, *readings)


def test_restarts_back_off_until_the_connector_has_recovered():
    schedule, restarts = RestartSchedule(10, 40), []
    for now_s in range(0, 1000, 10):
        for name in schedule.due({"a": now_s < 130 or now_s >= 970, "b": False}, now_s):
            schedule.restarted(name, now_s)
            restarts.append(now_s)
    assert restarts == [0, 10, 30, 70, 110, 970, 980]


class OneConnector:
    """A worker that answers the first `conflicts` changes with 409, and carries out the later ones if it `obeys`."""

    def __init__(self, conflicts=0, obeys=True):
        self.conflicts, self.obeys, self.state = conflicts, obeys, "RUNNING"

    def __call__(self, request):
        if request.method == "GET":
            status = {"connector": {"state": self.state}, "tasks": []}
            documents = {"/connectors": ["a"], "/connectors/a": {"name": "a"}, "/connectors/a/status": status}
            return 200, documents.get(request.path, {"kafka_cluster_id": "id"})
        self.conflicts -= 1
        if self.conflicts >= 0:
            return 409, {"error_code": 409, "message": "Cannot complete request because of a conflicting operation"}
        self.state = "PAUSED" if self.obeys else self.state
        return 202, b""


def test_a_change_is_repeated_during_a_rebalance():
    with scripted_http(OneConnector(conflicts=3)) as worker:
        result = run_command("connector", "pause", "a", "-y", "--connect", worker.url)
    assert (result.code, result.err) == (0, f"Connect cluster: {worker.url}\npaused connector a: paused\n")
    assert [request.method for request in worker.requests].count("PUT") == 4


def test_a_change_that_is_never_seen_times_out():
    """The clock of the deadline advances with the worker's requests."""
    with scripted_http(OneConnector(obeys=False)) as worker:
        target = ClusterTarget(services={"connect": worker.url}, broker_optional=True)
        with open_session(target, 30) as session:
            deadline = Deadline(1000, lambda: 100.0 * len(worker.requests))
            outcomes = action_named("connector.pause")(session.until(deadline), {"name": "a"}, False)
    [error] = outcomes.values()
    assert isinstance(error, DeadlineExceeded)
    assert error.message == "connector a was not reported as paused within 1000 s: running, without tasks"


def test_a_pattern_that_matches_nothing_needs_no_broker(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    with scripted_http(OneConnector()) as worker:
        result = run_command("connector", "stop", "--matching", "x*", "--connect", worker.url)
    assert result.code == 0
    assert "no connector matches x*" in result.err


def test_a_masking_pattern_that_is_a_regular_expression_reveals_nothing(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_DATA_HOME", str(tmp_path))
    with scripted_http(OneConnector()) as worker:
        result = run_command("connector", "export", "-X", "logctl.connector.mask=.*tenant", "--connect", worker.url)
    assert (result.code, result.out) == (2, "")
    assert "'*tenant'" in result.err
    assert is_harmless("tenant_name", "shop")
    assert not is_harmless("tenant_name", "shop", MaskingRules(masked=("tenant.*",)))
