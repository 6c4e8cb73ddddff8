"""A refused step is reported however its plan ends, and nothing waits for what it was to do."""

import pytest
from support.fakes import fake_resources
from support.sessions import session_of
from unit.admin.changes.test_executor import cluster, names, run_plan, state

from logctl.admin.changes import executor
from logctl.admin.changes.events import ItemFailed, StepStalled, StepStarted, Waiting
from logctl.admin.changes.executor import execute
from logctl.admin.changes.failures import full_message
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.journal import Invocation, Journal
from logctl.admin.moves.wave_run import move_replicas
from logctl.admin.runner import run_health_checks
from logctl.client.deadline import Deadline
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, OperationFailed, PartialFailure

__all__ = ["cluster"]
REFUSAL = "TOO_WET"


@pytest.fixture(autouse=True)
def refusal(cluster):
    fake_resources.faults["a"] = OperationFailed(REFUSAL)
    return fake_resources.faults["a"]


def test_no_election_follows_a_refused_order_of_replicas(cluster, refusal, tmp_path, monkeypatch):
    replicas, partition = Resource("replicas", "t:0"), Resource("partition", "t:0")
    monkeypatch.setattr(move_replicas, "function", lambda *_: {replicas: refusal})
    steps = Step("replicas.move", "", {}, about=(replicas,)), Step("partition.elect", "", {}, about=(partition,))
    plan = Plan("", (Change(replicas, None, {}), Change(partition, None, {"leader": 2})), steps)
    events, error = run_plan(plan, cluster, Journal(tmp_path))
    assert [event.step for event in events if isinstance(event, StepStarted | Waiting)] == [steps[0]]
    assert (type(error), REFUSAL in error.message) == (OperationFailed, True)


def test_a_change_that_only_a_refused_step_was_to_make_is_not_waited_for(cluster, refusal, tmp_path, monkeypatch):
    monkeypatch.setattr(executor, "_PROPAGATION_S", 0.0)
    plan = fake_resources.painting("a", "b")
    events, error = run_plan(plan._replace(steps=(plan.steps[0]._replace(about=()),)), cluster, Journal(tmp_path))
    assert (error, names(events, ItemFailed)) == (refusal, ["a", "b"])
    assert not any(isinstance(event, Waiting) for event in events)


def test_an_accepted_step_without_a_result_does_not_hide_the_refusal(cluster, tmp_path):
    plan, deadline = fake_resources.painting("a", "b"), Deadline(20)
    plan = plan._replace(changes=(plan.changes[0], plan.changes[1]._replace(after={"colour": "dry"})))
    journal = Journal(tmp_path)
    events = execute(plan, session_of(cluster, deadline), run_health_checks, journal.begin(plan, Invocation()))
    next(event for event in events if isinstance(event, Waiting))
    deadline._end_s = 0.0
    with pytest.raises(OperationFailed, match=REFUSAL):
        list(events)
    assert state(journal) == "failed"


def raising(error):
    def fault(deadline):
        deadline._end_s = 0.0
        raise error

    return fault


@pytest.mark.parametrize(
    ("toys", "fault", "ending"),
    [
        pytest.param("ab", raising(StepStalled("no progress")), StepStalled, id="a stall"),
        pytest.param("ab", raising(DeadlineExceeded("no answer")), DeadlineExceeded, id="a lost answer"),
        pytest.param("abc", lambda deadline: setattr(deadline, "_end_s", 0.0), DeadlineExceeded, id="a timeout"),
        pytest.param("abc", Deadline.cancel, Cancelled, id="a cancellation"),
        pytest.param("ab", lambda deadline: None, PartialFailure, id="a success"),
    ],
)
def test_each_ending_names_an_earlier_refusal(cluster, toys, fault, ending):
    deadline = Deadline(20)
    fake_resources.faults["b"] = lambda: fault(deadline)
    with pytest.raises(LogctlError) as ended:
        list(execute(fake_resources.painting(*toys), session_of(cluster, deadline), run_health_checks))
    assert (type(ended.value), full_message(ended.value).count(REFUSAL)) == (ending, 1)
