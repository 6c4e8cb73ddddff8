"""Actions: the functions that carry out steps, each with the name that plans and journals store."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.admin.changes.effect import StepEffects, TopicChange
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.operation import EMPTIED_TOPIC, Change, Plan, Step
from logctl.admin.changes.resource_kinds import find_action
from logctl.admin.changes.snapshot import Resource, Snapshot, State
from logctl.admin.contexts.session import Session

if TYPE_CHECKING:
    from logctl.admin.changes.preview_tables import PreviewTable


class ResumedStep(NamedTuple):
    """A step of a plan that was begun or stored, with what is known of its progress."""

    step: Step
    resources: tuple[Resource, ...]
    snapshot: Snapshot
    is_cut_short: bool
    """The step was begun, and is not known to be done."""
    is_open: bool
    """The general rule: the states of the step's resources leave something to do."""
    has_due: Callable[[str], bool]
    """Returns whether the plan has a due step of another action."""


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
    deletes_topic: bool = False
    """The step deletes the topic of its argument `name`."""
    trims: Callable[[Any], list[str]] | None = None
    """Reads from a step's arguments the topics that lose records, and remain."""

    # The comparison with the cluster (`state_check.py`)
    is_due: Callable[[ResumedStep], bool] | None = None
    """Decides whether a step is left to do, where the states of its resources do not show that."""
    tolerates: Callable[[Step, Change, State], bool] | None = None
    """Returns whether a new plan may begin although a resource of the step has changed to this state."""
    sets_at_once: bool = False
    """The values go from the old to the wanted ones in one write, and only administrators change them. Any other value
    is then another client's (`other_values.py`)."""
    lasting_state: Callable[[Step, Resource, State], State] | None = None
    """Returns the state of any resource of the plan without the values that the step sets for a while."""

    # The undo (`reversibility.py`)
    lasting_fields: tuple[str, ...] = ()
    """A step without an undo changes only these fields, so other steps about its resources can be undone."""
    is_undone_by: Callable[[Step, Plan, Sequence[Step]], bool] | None = None
    """Returns whether undoing these other steps of the plan also takes this step back."""
    removes_node: bool = False
    """The node of the argument `node_id` leaves the cluster for good."""
    needed_nodes: Callable[[Any], Collection[int]] | None = None
    """Reads from a step's arguments the nodes that must still belong to the cluster."""

    # The preview
    tabled_as: str = ""
    """What the step changes, such as 'settings'. Its sentence has only this word if a table shows the values."""
    summary: Callable[[Plan], tuple[str, PreviewTable]] | None = None
    """Returns the sentence and the table that replace the steps of a plan with several steps, all of this action."""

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


def trimmed_topics(step: Step) -> list[str]:
    """Return the topics that lose records in the step, and remain."""
    if trims := action_facts(step.action).trims:
        return trims(step.arguments)
    return [str(step.arguments[EMPTIED_TOPIC])] if EMPTIED_TOPIC in step.arguments else []
