"""The executor around its steps: order, failures, gates, deadlines, and the journal."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from support.fakes import fake_resources
from support.fakes.fixed_results import Raised, fix_results
from support.fakes.scripted import ScriptedCluster
from support.sessions import session_of

from logctl.admin.changes import executor
from logctl.admin.changes.events import (
    GateClosed,
    HandedOver,
    ItemDone,
    ItemFailed,
    PlanBegun,
    StepStalled,
    StepStarted,
    Unwritten,
    Verified,
    Waiting,
)
from logctl.admin.changes.executor import execute, validate
from logctl.admin.changes.operation import Plan, Risk
from logctl.admin.changes.state_check import Remaining
from logctl.admin.health import checks
from logctl.admin.health.findings import FindingSeverity, HealthFinding
from logctl.admin.journal.history import read_history
from logctl.admin.journal.journal import Invocation, Journal
from logctl.admin.runner import run_health_checks
from logctl.client.connection.client import Client, ClosesAtRequest, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import (
    DeadlineExceeded,
    Declined,
    LogctlError,
    OperationFailed,
    PartialFailure,
    StalePlan,
    Unreachable,
    UsageError,
)

RED, WHITE = {"colour": "red"}, {"colour": "white"}


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    fake_resources.wall(monkeypatch, "a", "b", "c")
    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        yield Cluster(client)


def run_plan(plan: Plan, cluster: Cluster, journal: Journal, timeout_s: float = 20.0) -> tuple[list[Any], Any]:
    """Every event, and the error at the end or None."""
    events: list[Any] = []
    try:
        events.extend(
            execute(
                plan, session_of(cluster, Deadline(timeout_s)), run_health_checks, journal.begin(plan, Invocation())
            )
        )
    except LogctlError as error:
        return events, error
    return events, None


def names(events: list[Any], kind: type) -> list[str]:
    return [event.resource.name for event in events if isinstance(event, kind)]


def state(journal: Journal) -> str:
    [record] = read_history(journal).records
    return record.state


def test_steps_follow_each_other_and_each_change_is_seen(cluster: Cluster, tmp_path: Path) -> None:
    journal = Journal(tmp_path)
    events, error = run_plan(fake_resources.painting("a", "b"), cluster, journal)
    assert error is None
    assert [type(event) for event in events] == [
        PlanBegun,
        StepStarted,
        ItemDone,
        StepStarted,
        ItemDone,
        *[Verified] * 2,
    ]
    assert [(event.number, event.total) for event in events if isinstance(event, StepStarted)] == [(1, 2), (2, 2)]
    [record] = read_history(journal).records
    assert (record.state, events[0].plan_id) == ("done", record.plan_id)


def test_a_failed_step_does_not_hold_up_the_others(cluster: Cluster, tmp_path: Path) -> None:
    fake_resources.faults["a"] = OperationFailed("toy a: TOO_WET: not now")
    journal = Journal(tmp_path)
    events, error = run_plan(fake_resources.painting("a", "b"), cluster, journal)
    assert isinstance(error, PartialFailure)
    assert (error.message, error.failures) == ("1 of 2 changes failed", ["toy a: TOO_WET: not now"])
    assert (fake_resources.painted["a"], fake_resources.painted["b"], names(events, ItemDone)) == (WHITE, RED, ["b"])
    assert state(journal) == "partly done"


def test_a_later_step_about_what_failed_is_not_begun(cluster: Cluster, tmp_path: Path) -> None:
    fake_resources.faults["a"] = OperationFailed("not now")
    twice = fake_resources.painting("a", "b")
    twice = twice._replace(steps=(*twice.steps, twice.steps[0]._replace(sentence="varnish a")))
    events, _ = run_plan(twice, cluster, Journal(tmp_path))
    assert [event.step.sentence for event in events if isinstance(event, StepStarted)] == ["paint a red", "paint b red"]


def test_a_disruptive_plan_stops_at_the_first_failure(cluster: Cluster, tmp_path: Path) -> None:
    fake_resources.faults["a"] = OperationFailed("toy a: not now")
    _, error = run_plan(fake_resources.painting("a", "b", risk=Risk.DISRUPTIVE), cluster, Journal(tmp_path))
    assert fake_resources.painted["b"] == WHITE
    assert isinstance(error, OperationFailed)
    assert "the plan step was not started: paint b red: the step is disruptive, and an earlier step" in error.message


def test_a_step_that_is_skipped_after_a_lost_answer_names_that_cause(cluster: Cluster, tmp_path: Path) -> None:
    def lost() -> None:
        fake_resources.painted["a"] = RED
        raise DeadlineExceeded("no controller has responded")

    fake_resources.faults["a"] = lost
    _, error = run_plan(fake_resources.painting("a", "b", risk=Risk.DISRUPTIVE), cluster, Journal(tmp_path))
    assert isinstance(error, PartialFailure)
    assert "an earlier step of the plan has an unknown outcome (no controller has responded)" in str(error.failures)


def test_no_step_is_begun_when_no_broker_can_be_reached(cluster: Cluster, tmp_path: Path) -> None:
    def gone() -> None:
        raise Unreachable("no broker answers")

    fake_resources.faults["b"] = gone
    journal = Journal(tmp_path)
    events, error = run_plan(fake_resources.painting("a", "b", "c"), cluster, journal)
    assert isinstance(error, PartialFailure)
    assert error.failures == ["toy b: no broker answers", "toy c: no broker answers"]
    assert names(events, ItemFailed) == ["b", "c"]
    [record] = read_history(journal).records
    assert [record.step(number).state for number in range(3)] == ["done", "failed", "not begun"]


def test_what_is_unreachable_from_the_beginning_is_called_so(cluster: Cluster, tmp_path: Path) -> None:
    def gone() -> None:
        raise Unreachable("no broker answers")

    fake_resources.faults["a"] = gone
    _, error = run_plan(fake_resources.painting("a", "b"), cluster, Journal(tmp_path))
    assert isinstance(error, Unreachable)


def test_when_the_time_is_up_no_further_step_is_begun(cluster: Cluster, tmp_path: Path) -> None:
    deadline = Deadline(20.0)

    def slow() -> None:
        deadline._end_s = 0.0

    fake_resources.faults["a"] = slow
    journal = Journal(tmp_path)
    plan = fake_resources.painting("a", "b")
    message = f"plan '{plan.title}' timed out after 20 s: 1 of 2 changes were not made"
    with pytest.raises(DeadlineExceeded, match=message):
        list(execute(plan, session_of(cluster, deadline), run_health_checks, journal.begin(plan, Invocation())))
    assert (fake_resources.painted["b"], state(journal)) == (WHITE, "unknown")


def test_a_lost_answer_is_decided_by_looking(cluster: Cluster, tmp_path: Path) -> None:
    def lost() -> None:
        fake_resources.painted["a"] = RED
        raise DeadlineExceeded("whether the request was carried out is unknown")

    fake_resources.faults["a"] = lost
    journal = Journal(tmp_path)
    _, error = run_plan(fake_resources.painting("a"), cluster, journal)
    assert (error, state(journal)) == (None, "done")
    assert read_history(journal).records[0].step(0).state == "unknown"


def test_a_changed_cluster_stops_a_plan_before_it_is_journalled(cluster: Cluster, tmp_path: Path) -> None:
    fake_resources.painted["b"] = {"colour": "blue"}
    journal = Journal(tmp_path)
    _, error = run_plan(fake_resources.painting("a", "b"), cluster, journal)
    assert isinstance(error, StalePlan)
    assert error.message == ("toy b has changed since the plan was made: colour was white and is now blue")
    assert not journal.path.exists()


def test_a_resumed_plan_is_refused_when_it_needs_a_step_that_the_preview_did_not_show(cluster: Cluster) -> None:
    plan = fake_resources.painting("a", "b")
    previewed = Remaining((1,), settled=frozenset({plan.changes[0].resource}))
    with pytest.raises(StalePlan, match="changed since the preview"):
        execute(plan, session_of(cluster, Deadline(20)), run_health_checks, left=previewed)


def test_a_step_that_took_effect_after_the_preview_is_verified_and_not_repeated(cluster: Cluster) -> None:
    plan = fake_resources.painting("a", "b")
    fake_resources.painted["a"] = RED
    events = list(execute(plan, session_of(cluster, Deadline(20)), run_health_checks, left=Remaining((0, 1))))
    assert [event.step for event in events if isinstance(event, StepStarted)] == [plan.steps[1]]
    assert [event.change for event in events if isinstance(event, Verified)] == list(plan.changes)


# -- gates -------------------------------------------------------------------------------------------------------------


FINDING = HealthFinding("under-replicated", FindingSeverity.WARNING, "topic orders", "3 replicas are behind")


def test_a_closed_gate_stops_a_plan_before_its_first_step(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(checks, "find", lambda cluster, names, deadline: [FINDING])
    journal = Journal(tmp_path)
    events, error = run_plan(fake_resources.painting("a", "b", gates=("under-replicated",)), cluster, journal)
    assert isinstance(error, Declined)
    assert error.message == "the plan step was not started (paint a red); reason: topic orders: 3 replicas are behind"
    assert names(events, ItemFailed) == ["a", "b"]
    assert fake_resources.painted["a"] == WHITE


def test_a_gate_between_steps_is_waited_for(cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    answers = iter([[], [FINDING], [FINDING], []])
    monkeypatch.setattr(checks, "find", lambda cluster, names, deadline: next(answers))
    events, error = run_plan(fake_resources.painting("a", "b", gates=("under-replicated",)), cluster, Journal(tmp_path))
    assert (error, fake_resources.painted["b"]) == (None, RED)
    reported = [event.sentences for event in events if isinstance(event, GateClosed)]
    assert reported == [("topic orders: 3 replicas are behind",)]


# -- the journal's part ------------------------------------------------------------------------------------------------


def test_what_cannot_be_written_down_is_not_done(cluster: Cluster, tmp_path: Path) -> None:
    (tmp_path / "file").write_text("")
    _, error = run_plan(fake_resources.painting("a"), cluster, Journal(tmp_path / "file" / "logctl"))
    assert isinstance(error, Declined)
    assert "cannot be written: Not a directory" in error.message
    assert "LOGCTL_JOURNAL=off" in error.hint
    assert fake_resources.painted["a"] == WHITE


@pytest.mark.parametrize(
    ("entries", "done"), [(1, []), (2, ["a"]), (3, ["a"]), (4, ["a", "b"])], ids=lambda value: str(value)
)
def test_a_disk_that_fills_up_ends_the_change_where_it_is(
    cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, entries: int, done: list[str]
) -> None:
    """planned, begun, outcome, begun, outcome, ...: the entry after so many cannot be written."""
    journal = Journal(tmp_path)
    write, count = Journal._append, iter(range(100))

    def full(self: Journal, line: bytes) -> None:
        if next(count) >= entries:
            raise OSError(28, "No space left on device")
        write(self, line)

    monkeypatch.setattr(Journal, "_append", full)
    events, error = run_plan(fake_resources.painting("a", "b"), cluster, journal)
    assert [name for name in ("a", "b") if fake_resources.painted[name] == RED] == done
    if done == ["a", "b"]:
        assert (error, [type(event) for event in events][-1]) == (None, Unwritten)
    else:
        assert "No space left on device" in "".join([error.message, *getattr(error, "failures", ())])
    assert state(journal) == "interrupted"


@pytest.mark.parametrize("at", [PlanBegun, StepStarted, ItemDone, Verified])
def test_a_closed_event_stream_leaves_an_interrupted_plan(cluster: Cluster, tmp_path: Path, at: type) -> None:
    journal, plan = Journal(tmp_path), fake_resources.painting("a", "b")
    events = execute(plan, session_of(cluster, Deadline(20)), run_health_checks, journal.begin(plan, Invocation()))
    for event in events:
        if isinstance(event, at):
            assert state(journal) == "running"
            break
    events.close()
    assert state(journal) == "interrupted"


def test_a_run_that_is_left_to_the_cluster_is_not_interrupted(cluster: Cluster, tmp_path: Path) -> None:
    journal, plan = Journal(tmp_path), fake_resources.painting("a", "b")
    events = execute(plan, session_of(cluster, Deadline(20)), run_health_checks, journal.begin(plan, Invocation()))
    next(event for event in events if isinstance(event, StepStarted))
    with pytest.raises(StopIteration):
        events.throw(HandedOver())
    assert state(journal) == "handed over"
    assert not journal.is_running(read_history(journal).records[0].plan_id)


# -- rehearsing --------------------------------------------------------------------------------------------------------


def test_a_rehearsal_reports_refusals_and_changes_nothing(cluster: Cluster) -> None:
    fake_resources.faults["b"] = OperationFailed("toy b: not now")
    assert names(list(validate(fake_resources.painting("a", "b"), session_of(cluster, Deadline(20)))), ItemFailed) == [
        "b"
    ]
    assert fake_resources.painted["a"] == WHITE


def test_a_step_that_builds_on_an_earlier_one_is_not_rehearsed_before_its_time(cluster: Cluster) -> None:
    plan = fake_resources.painting("a")
    plan = plan._replace(steps=(plan.steps[0], plan.steps[0]._replace(arguments={"no": "name"})))
    assert list(validate(plan, session_of(cluster, Deadline(20)))) == []


def test_wrong_arguments_of_an_action_are_reported_with_their_step(cluster: Cluster) -> None:
    plan = fake_resources.painting("a", "b")
    plan = plan._replace(steps=(plan.steps[0], plan.steps[1]._replace(arguments={"colour": "red"})))
    with pytest.raises(UsageError, match=r"steps\[1\].arguments: 'name' is missing"):
        list(validate(plan, session_of(cluster, Deadline(20))))


def test_no_step_follows_a_step_that_has_stalled(cluster: Cluster, tmp_path: Path) -> None:
    def stall() -> None:
        raise StepStalled("toy a does not dry")

    fake_resources.faults["a"] = stall
    _, error = run_plan(fake_resources.painting("a", "b"), cluster, Journal(tmp_path))
    assert isinstance(error, StepStalled)
    assert fake_resources.painted["b"] == WHITE


def test_a_result_that_the_cluster_refuses_to_show_is_not_waited_for(
    cluster: Cluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    plan = fake_resources.painting("a")
    events = execute(plan, session_of(cluster, Deadline(20)), run_health_checks)
    fix_results(monkeypatch, executor, observe=Raised(ClosesAtRequest("closed")))
    with pytest.raises(DeadlineExceeded):
        next(event for event in events if isinstance(event, Waiting))
