"""A change as a front end runs it: what must be confirmed, cancelling, and going on later."""

from __future__ import annotations

from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
from support.fakes import fake_resources
from support.fakes.scripted import SILENCE, ScriptedCluster

from logctl.admin.changes.events import ItemDone, StepStarted, Unjournalled, Verified
from logctl.admin.changes.guard import GuardVerdict
from logctl.admin.changes.operation import Risk
from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.admin.journal.history import JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.runner import (
    ChangeRun,
    Confirmation,
    Origin,
    plan_change,
    plan_or_continue,
    plan_resume,
    plan_undo,
    resume_plan,
)
from logctl.admin.topics.changes import CreateTopic
from logctl.client.deadline import Deadline
from logctl.common.errors import Cancelled, Declined, OperationFailed

YES = Confirmation(yes=True)


@pytest.fixture
def scripted() -> Iterator[ScriptedCluster]:
    with ScriptedCluster(1) as scripted:
        yield scripted


@pytest.fixture
def session(scripted: ScriptedCluster, monkeypatch: pytest.MonkeyPatch) -> Iterator[Session]:
    fake_resources.wall(monkeypatch, "a", "b")
    with open_session(ClusterTarget(scripted.bootstrap), 60) as session:
        yield session


def kept() -> JournalledPlan:
    """The newest plan of the journal."""
    return read_history(Journal()).find("last")


def colours() -> list[Any]:
    return [state and state["colour"] for state in fake_resources.painted.values()]


def test_a_change_that_needs_no_confirmation_runs_to_its_verification(session: Session) -> None:
    run = ChangeRun(session, fake_resources.painting("a", "b"), Origin("paint"))
    run.validate()
    assert run.guard_decision(Confirmation()).verdict is GuardVerdict.GO
    events = list(run.events(Confirmation()))
    assert [event.change.resource.name for event in events if isinstance(event, Verified)] == ["a", "b"]
    assert (kept().state, colours()) == ("done", ["red", "red"])


def test_a_front_end_cannot_leave_out_what_must_be_confirmed(session: Session) -> None:
    run = ChangeRun(
        session._replace(guard="type-name", context="prod"), fake_resources.painting("a", risk=Risk.DESTRUCTIVE)
    )
    found = run.guard_decision(Confirmation(can_ask=True))
    assert (found.verdict, found.name) == (GuardVerdict.ASK_NAME, "a")
    for answer in (Confirmation(can_ask=True), YES, Confirmation(name="b")):
        with pytest.raises(Declined):
            list(run.events(answer))
    assert colours() == ["white", "white"]
    list(run.events(Confirmation(name="a")))
    assert colours() == ["red", "white"]


def test_the_time_for_an_answer_is_not_taken_from_the_change(session: Session) -> None:
    now = [0.0]
    session = session._replace(deadline=Deadline(60, lambda: now[0]))
    run = ChangeRun(session, fake_resources.painting("a", risk=Risk.DESTRUCTIVE))
    assert run.guard_decision(Confirmation(can_ask=True)).verdict is GuardVerdict.ASK
    now[0] = 61
    list(run.events(YES))
    assert colours() == ["red", "white"]


def test_a_run_that_is_cancelled_between_steps_is_resumed(session: Session) -> None:
    run = ChangeRun(session, fake_resources.painting("a", "b"))
    events = run.events(YES)
    while not isinstance(next(events), ItemDone):
        pass
    run.cancel()
    with pytest.raises(Cancelled):
        next(events)
    assert (kept().state, colours()) == ("interrupted", ["red", "white"])
    record = kept()
    rest = resume_plan(session.renewed(), record.plan(), "it", Origin(resumes=record.plan_id), record.done)
    started = [event.step.sentence for event in rest.events(YES) if isinstance(event, StepStarted)]
    assert started == ["paint b red"]
    assert (kept().state, colours()) == ("done", ["red", "red"])


def test_a_run_that_is_cancelled_during_a_step_does_not_wait_for_its_answer(
    session: Session, scripted: ScriptedCluster
) -> None:
    def hang(request: Any, version: int) -> object:
        session.deadline.cancel()
        return SILENCE

    scripted.answer("CreateTopics", hang)
    run = plan_change(session, CreateTopic("orders"))
    with pytest.raises(Cancelled):
        list(run.events(YES))
    assert (kept().state, kept().step(0).state) == ("interrupted", "unknown")


def test_a_run_that_is_cancelled_before_it_begins_changes_nothing(session: Session) -> None:
    run = ChangeRun(session, fake_resources.painting("a"))
    run.cancel()
    with pytest.raises(Cancelled, match="nothing was changed"):
        list(run.events(YES))
    assert colours() == ["white", "white"]


def test_a_refusal_of_the_cluster_is_found_by_the_rehearsal(session: Session) -> None:
    fake_resources.faults["a"] = OperationFailed("too wet")
    with pytest.raises(OperationFailed, match="too wet"):
        ChangeRun(session, fake_resources.painting("a")).validate()


def test_without_a_journal_the_front_end_is_warned(session: Session, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("LOGCTL_JOURNAL", "off")
    first, *_ = ChangeRun(session, fake_resources.painting("a")).events(YES)
    assert isinstance(first, Unjournalled)


def test_a_repeated_operation_continues_its_interrupted_plan(session: Session) -> None:
    events = ChangeRun(session, fake_resources.painting("a", "b")).events(YES)
    while not isinstance(next(events), ItemDone):
        pass
    events.close()
    run = plan_or_continue(session, SimpleNamespace(check=lambda: None, interrupted=lambda session: kept()))
    assert (run.origin.resumes, [step.sentence for step in run.plan.steps]) == (kept().plan_id, ["paint b red"])


def test_an_undone_plan_is_neither_undone_again_nor_resumed(session: Session) -> None:
    list(ChangeRun(session, fake_resources.painting("a")).events(YES))
    record = kept()
    list(plan_undo(session, record).events(YES))
    assert (kept().undoes, colours()) == (record.plan_id, ["white", "white"])
    for plan in (plan_undo, plan_resume):
        with pytest.raises(Declined):
            plan(session, read_history(Journal()).find(record.plan_id))
