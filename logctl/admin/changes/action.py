"""Actions: the functions that carry out steps, each with the name that plans and journals store."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from logctl.admin.changes.effect import StepEffects, TopicChange
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.resource_kinds import find_action
from logctl.admin.contexts.session import Session


@dataclass(eq=False)
class ActionFacts:
    """The properties of an action that generic code reads. As a decorator, it makes a function that action."""

    name: str
    """'KIND.VERB'. Plans and journals store the name, so it never changes once it is released."""
    effects: StepEffects | None = None
    """Decide the step's risk and warnings. Without them, as for machines and services, the planner's risk stays."""
    topic_change: Callable[[Any], TopicChange] | None = None
    """Reads from a step's arguments what the step does to topics. Without it, the forecast leaves the step out."""
    apis: tuple[str, ...] = ()
    """The Kafka APIs that the cluster must offer."""
    words: str = ""
    """Describe a step whose own sentence is private or may be forged, where 'VERB KIND' does not."""
    validates: bool = False
    """Brokers check the step's values in a dry run."""
    keeps_validity: bool = False
    """Later steps about the same resource can be validated before this step has run."""
    is_temporary: bool = False
    """A plan with such a step changes settings for a while."""
    is_restorable: bool = False
    """The step can be taken back even if it is destructive: its settings, offsets or passwords come back."""
    harms_clients: bool = False
    """A disruptive step makes clients skip records, lose the order of keys, or lose access."""
    explains_errors: bool = False
    """Each error includes its own hint, and so gets a line of its own."""

    def __call__[Arguments, Result: Outcomes | RunningAction](
        self, function: Callable[[Session, Arguments, bool], Result]
    ) -> Action[Arguments, Result]:
        return Action(self, function)

    @property
    def text(self) -> str:
        """The action in words, such as 'delete topic'."""
        noun, _, verb = self.name.replace("_", " ").replace("-", " ").partition(".")
        return self.words or f"{verb} {noun}"


class Action[Arguments, Result: Outcomes | RunningAction]:
    """Carries out the steps that an operation plans as `Step(function.name, ...)`.

    The arguments are a TypedDict. A key that a later release adds is NotRequired, because stored plans lack it.
    """

    def __init__(self, facts: ActionFacts, function: Callable[[Session, Arguments, bool], Result]) -> None:
        self.name, self.facts = facts.name, facts
        self.function: Final = function

    def __call__(self, session: Session, arguments: Arguments, dry: bool) -> Result:
        """Do the step, or with `dry` only have the cluster check the step."""
        return self.function(session, arguments, dry)


AnyAction = Action[Any, Outcomes | RunningAction]
action = ActionFacts


def action_facts(name: str) -> ActionFacts:
    """Return the facts of the action that a step names; an unknown action has the defaults."""
    found = find_action(name)
    return found.facts if found else ActionFacts(name)
