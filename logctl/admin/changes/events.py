"""What a run reports: the outcomes that an action returns, and the events that actions and the executor yield."""

from __future__ import annotations

from collections.abc import Generator, Iterable, Mapping
from typing import NamedTuple

from logctl.admin.changes.consequence import Consequence
from logctl.admin.changes.operation import Change, Step
from logctl.admin.changes.snapshot import Resource, State
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, OperationFailed, PartialFailure

Outcomes = Mapping[Resource, LogctlError | None]
"""What became of each resource of a step: None where it was done."""


class StepLeftOut(OperationFailed):
    """A step was not started, because an earlier step has failed."""


class StepStalled(DeadlineExceeded):
    """A step has made no progress in time. The error has the cause and the advice, so it is also the plan's error."""


class ChangeIgnored(OperationFailed):
    """The cluster has accepted a change without any effect, so there is nothing to resume or undo."""


class ChangeOverwritten(OperationFailed):
    """The cluster has accepted a change, but shows another client's values, so a resume would be stale. `present`: the
    values by field; empty if the resource was deleted."""

    present: Mapping[str, object] = {}


class GateRefusal(Declined):
    """A step was not started, because its health checks did not pass."""


class ExplainedOutcomes(dict[Resource, LogctlError | None]):
    """Outcomes with `sentences` for resources whose state does not show the step's effect. `seen`: the states that the
    action itself has verified, because other clients change them again at once."""

    def __init__(self, done: Iterable[Resource] = ()) -> None:
        super().__init__(dict.fromkeys(done))
        self.sentences: dict[Resource, str] = {}
        self.seen: dict[Resource, State] = {}


def explained(resource: Resource, sentence: str, seen: State = None) -> Outcomes:
    """Return the outcome of an action that changed one resource. `seen`: the state that it has verified, if any."""
    outcomes = ExplainedOutcomes([resource])
    outcomes.sentences[resource] = sentence
    if seen is not None:
        outcomes.seen[resource] = seen
    return outcomes


class HandedOver(Exception):
    """Thrown into the events of a run whose rest the cluster does by itself: nothing waits for it any more."""


class PlanBegun(NamedTuple):
    """The first step is about to begin. `plan_id`: under which the journal keeps the plan; None without a journal."""

    plan_id: str | None
    steps: int


class StepStarted(NamedTuple):
    """A step has begun. `number` counts from 1, among the `total` steps of this run."""

    step: Step
    number: int
    total: int


class GateClosed(NamedTuple):
    """The step waits for a check that found something; reported once for each step."""

    step: Step
    sentences: tuple[str, ...]


class ItemDone(NamedTuple):
    """The cluster accepted the change of one resource."""

    resource: Resource


class ItemFailed(NamedTuple):
    resource: Resource
    error: LogctlError


class Progressed(NamedTuple):
    """A step that takes long has got on: `done` of `total` things of a kind ('partition'). Bytes where they are known,
    and the time that is left where it can be estimated. `throttle_bytes_per_s`: the lowest rate that holds it back."""

    noun: str
    done: int
    total: int
    done_bytes: int = 0
    total_bytes: int = 0
    left_s: float | None = None
    throttle_bytes_per_s: int | None = None
    left_range_s: tuple[float, float] | None = None
    stuck: str = ""
    """Why it cannot end as things are."""
    copied: tuple[tuple[tuple[str, int], float], ...] = ()
    """Each partition of a wave of moves, with the share of its data that is copied: 1 once it has arrived."""
    is_local: bool = False
    """The command itself does the work, which therefore stops with the command."""


class Waiting(NamedTuple):
    """Not all accepted changes are visible yet; reported once a round."""

    unseen: int
    total: int


class Verified(NamedTuple):
    """The resource was seen in the state that was wanted; `seen` is that state. `sentence`: of its action."""

    change: Change
    seen: State
    sentence: str = ""


class Remains(NamedTuple):
    """A part of what the operator asked for is not true. The consequence's message says what remains, and its advice
    gives the command for that. With `fails`, the change ends as partly done."""

    consequence: Consequence
    fails: bool = False

    def needs_warning(self, shown: Iterable[Consequence] | None) -> bool:
        """Return whether neither the `shown` consequences nor the change's error have this message."""
        return not self.fails and all(entry.message != self.consequence.message for entry in shown or ())


class Unjournalled(NamedTuple):
    """The journal is switched off."""

    sentence: str


class Unwritten(NamedTuple):
    """All is done, but the journal could not be written to its end."""

    error: LogctlError


Event = (
    PlanBegun
    | StepStarted
    | GateClosed
    | Progressed
    | ItemDone
    | ItemFailed
    | Waiting
    | Verified
    | Remains
    | Unjournalled
    | Unwritten
)

RunningAction = Generator[Event, None, Outcomes]
"""A long action, which yields its progress and returns the outcomes. It may renew the deadline meanwhile."""


def rolling_failure(errors: list[LogctlError], nodes: int) -> LogctlError:
    """Return the error of a rolling operation, which ends at its first failure and leaves the other nodes untouched."""
    message = f"the rolling operation was not completed on {len(errors)} of {nodes} nodes"
    return errors[0] if len(errors) == nodes else PartialFailure(message, [errors[0].message], errors[0].hint)
