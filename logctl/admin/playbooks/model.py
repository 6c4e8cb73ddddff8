"""A playbook as data: what the reader makes of a file."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from logctl.admin.expressions.expressions import Expression, Template
from logctl.admin.expressions.parameters import PlaybookParameter, parameter_values
from logctl.admin.listings.wording import first_paragraph
from logctl.admin.plugins import plugins
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

STOP: Final = "stop"
ROLLBACK: Final = "rollback"
CONTINUE: Final = "continue"
_RESTARTING: Final = ("restart", "upgrade", "switch-engine", "secure")
QUERY_FIELDS: Final = {field.name: field for plugin in plugins() for field in plugin.query_fields}
ROWS: Final = "rows"
MACHINE: Final = "machine"
ITEM: Final = "item"
OWN_UNDO: Final = "steps"
WITHOUT_UNDO: Final = "none"
RETRY_DELAY_S: Final = 5.0
_LOOP_ITEM: Final = re.compile(r"\.([a-z]+)=(.*?)(?=\.\d+(?:$|\.undo\.|\.[a-z]+=))")


class ChangeStep(NamedTuple):
    """A change of the registry. `arguments`: by name, with templates in them."""

    noun: str
    verb: str
    arguments: Mapping[str, Any]


class RowsQuery(Protocol):
    """What a service makes of its `QueryField`."""

    @property
    def values(self) -> tuple[Template, ...]: ...

    def rows(self, session: Session, values: Sequence[Any]) -> list[dict[str, Any]]:
        """Run the query with the evaluated `values`."""


class QueryReader(NamedTuple):
    """Reads the text of a service's `QueryField`."""

    read: Callable[[Template | str], RowsQuery]


class CheckStep(NamedTuple):
    """A condition that must hold: at once, or within `deadline_s`. `otherwise`: what to say when it does not.
    `query`: both can read its result as `rows`. `deadline_template`: gives `deadline_s` when the step runs."""

    condition: Expression
    deadline_s: float = 0.0
    otherwise: Any = None
    query: RowsQuery | None = None
    deadline_template: Template | None = None


class PauseStep(NamedTuple):
    """The run waits for a fixed time."""

    duration: Template | str


class RemoteStep(NamedTuple):
    """Work on nodes over SSH. `verb`: run, upload, service or read. `sudo`: as root. `deadline_s`: for each host; 0
    where the step states none. `hide_output`: the output is a secret."""

    verb: str
    hosts: Any
    arguments: Mapping[str, Any]
    sudo: bool = False
    deadline_s: float = 0.0
    hide_output: bool = False


class ApprovalStep(NamedTuple):
    """The operator says yes or no."""

    question: Any


class TellStep(NamedTuple):
    """Something is said to the operator."""

    text: Any


class LoopStep(NamedTuple):
    """Steps for each broker, topic, partition or machine; `variable` names the current item. `order`: one of
    `facts.ORDERS`. A loop over a list has the noun ITEM, and `source` is the list or its template."""

    noun: str
    variable: str
    order: str
    where: Expression | None
    steps: tuple[PlaybookStep, ...]
    source: Any = None


StepKind = ChangeStep | CheckStep | PauseStep | RemoteStep | ApprovalStep | TellStep | LoopStep


class PlaybookStep(NamedTuple):
    """One step. `undo`: the steps that take it back; None: what its change knows by itself; empty: there is no way
    back. `gate`: health checks that must find nothing before it begins. `where`: FILE:LINE:COLUMN.
    `retries`: the attempts after the first one. `allow`: the kinds of harm that the step's change may do."""

    title: Any
    kind: StepKind
    when: Expression | None = None
    register: str = ""
    on_failure: str = STOP
    undo: tuple[PlaybookStep, ...] | None = None
    gate: tuple[str, ...] = ()
    where: str = ""
    retries: int = 0
    retry_delay_s: float = RETRY_DELAY_S
    allow: frozenset[str] = frozenset()


UNCHANGED: Final = {"changed": False}
"""What a change registers that had nothing to do."""


def skipped_value(step: PlaybookStep) -> Any:
    """What a step registers that is skipped, so that later steps can read it all the same."""
    return UNCHANGED if isinstance(step.kind, ChangeStep) else None


def default_title(kind: StepKind) -> str:
    """Return the title of a step without a name."""
    if isinstance(kind, ChangeStep):
        return f"{kind.noun} {kind.verb}"
    if isinstance(kind, CheckStep):
        return kind.condition.text
    if isinstance(kind, LoopStep):
        return f"each {kind.noun}"
    if isinstance(kind, PauseStep):
        return "pause"
    if isinstance(kind, RemoteStep):
        return f"{kind.verb} on nodes"
    return "approval" if isinstance(kind, ApprovalStep) else "report"


def step_label(key: str) -> str:
    """Return a step's key as operators read it: '3.1 (broker 2)' for '3.broker=2.1'."""
    items = [name if noun == ITEM else f"{noun} {name}" for noun, name in _LOOP_ITEM.findall(key) if name]
    return _LOOP_ITEM.sub("", key) + (f" ({', '.join(items)})" if items else "")


def kind_name(kind: StepKind) -> str:
    """Return a title without any text from the playbook's file."""
    return "check" if isinstance(kind, CheckStep) else default_title(kind)


def undo_name(step: PlaybookStep) -> str:
    """Return how a rollback treats the step: OWN_UNDO, WITHOUT_UNDO, or '' if it only undoes the step's plans."""
    if step.undo:
        return OWN_UNDO
    is_refused = isinstance(step.kind, ChangeStep) and step.undo is not None
    return WITHOUT_UNDO if is_refused or isinstance(step.kind, RemoteStep) else ""


def restarts_nodes(kind: StepKind) -> bool:
    """Whether it is a rolling operation, which checks the cluster before each stop."""
    return isinstance(kind, ChangeStep) and kind.noun == "node" and kind.verb in _RESTARTING


def gate_of(step: PlaybookStep, *, has_started: bool) -> tuple[str, ...]:
    """An interrupted rolling operation has no gate: it must first start the node that it has stopped."""
    return () if has_started and restarts_nodes(step.kind) else step.gate


def only_reads(steps: tuple[PlaybookStep, ...]) -> bool:
    """Whether no step is a change or runs on a machine, whatever its conditions."""
    return all(
        only_reads(step.kind.steps)
        if isinstance(step.kind, LoopStep)
        else not isinstance(step.kind, ChangeStep | RemoteStep)
        for step in steps
    )


def has_undo_steps(steps: tuple[PlaybookStep, ...]) -> bool:
    """Return whether any step, also in a loop, has steps in its `undo`."""
    return any(step.undo or (isinstance(step.kind, LoopStep) and has_undo_steps(step.kind.steps)) for step in steps)


def only_reports(steps: tuple[PlaybookStep, ...]) -> bool:
    """Whether all steps are `tell`, also those in loops."""
    return all(
        only_reports(step.kind.steps) if isinstance(step.kind, LoopStep) else isinstance(step.kind, TellStep)
        for step in steps
    )


class Playbook(NamedTuple):
    """`contexts`: shell patterns of the contexts in which it may run; none: everywhere. `text`: of the file, which the
    journal keeps. `source`: the file's name. `warnings`: about text that is valid, and probably not meant."""

    name: str
    description: str
    parameters: tuple[PlaybookParameter, ...]
    contexts: tuple[str, ...]
    steps: tuple[PlaybookStep, ...]
    text: str = ""
    source: str = ""
    warnings: tuple[str, ...] = ()

    @property
    def summary(self) -> str:
        return first_paragraph(self.description)


def values_of(playbook: Playbook, given: Mapping[str, Any]) -> dict[str, Any]:
    """All parameters with their values. Raises UsageError for one that is unknown, missing or not as it must be."""
    known = [one.name for one in playbook.parameters]
    for name in given:
        if name not in known:
            there = f"valid parameters: {', '.join(known)}" if known else "the playbook has no parameters"
            raise UsageError(f"playbook {playbook.name} has no parameter {name!r}", there)
    return parameter_values("playbook", playbook.name, playbook.parameters, given)
