"""Actions: the functions that carry out steps, each with the name that plans and journals store."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Generic, TypeVar

from logctl.admin.changes.effect import StepEffects
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.contexts.session import Session

_Arguments = TypeVar("_Arguments")
_Result_co = TypeVar("_Result_co", bound=Outcomes | RunningAction, covariant=True)


class Action(Generic[_Arguments, _Result_co]):
    """Carries out the steps with the name 'KIND.VERB', which never changes once it is released.

    The arguments are a TypedDict. A key that a later release adds is NotRequired, because stored plans lack it.
    `effects` decide the risk of a step. Without them, as for machines and services, the planner's risk stays.
    """

    def __init__(
        self, name: str, function: Callable[[Session, _Arguments, bool], _Result_co], effects: StepEffects | None = None
    ) -> None:
        self.name = name
        self.function = function
        self.effects = effects

    def __call__(self, session: Session, arguments: _Arguments, dry: bool) -> _Result_co:
        """Do the step, or with `dry` only have the cluster check the step."""
        return self.function(session, arguments, dry)


AnyAction = Action[Any, Outcomes | RunningAction]


def action(
    name: str, effects: StepEffects | None = None
) -> Callable[[Callable[[Session, _Arguments, bool], _Result_co]], Action[_Arguments, _Result_co]]:
    """Make a function the action of this name. An operation then plans `Step(function.name, ...)`."""
    return lambda function: Action(name, function, effects)
