"""Playbooks, their plans and their runs as front ends list them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.changes.consequence import ListedConsequence, consequences_cell
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, plain
from logctl.admin.listings.listing import Listing
from logctl.admin.listings.setting_values import with_units

if TYPE_CHECKING:
    from logctl.admin.expressions.parameters import PlaybookParameter
    from logctl.admin.playbooks.model import Playbook
    from logctl.admin.playbooks.planning import PlannedStep
    from logctl.admin.playbooks.runs import PlaybookRecord, PlaybookStepRecord


class ListedParameter(TypedDict):
    name: str
    type: str
    description: str
    required: bool
    default: Annotated[str | None, "default value of the playbook parameter, as text; null if there is no default"]


class ListedPlaybook(TypedDict):
    name: str
    description: str
    needs: Annotated[list[str], "names of the playbook's required parameters"]
    takes: Annotated[list[str], "names of the playbook's parameters that have a default"]
    path: str
    ready_made: Annotated[bool, "whether the playbook ships with logctl"]


class ShownPlaybook(TypedDict):
    name: str
    description: str
    parameters: list[ListedParameter]
    contexts: Annotated[list[str], "shell patterns of the contexts in which the playbook may run; empty allows all"]
    path: str
    text: Annotated[str, "content of the playbook file"]


PLAYBOOKS: Final = Listing(
    "playbooks",
    ListedPlaybook,
    (
        plain("NAME", "name"),
        plain("NEEDS", "needs"),
        plain("TAKES", "takes"),
        plain("WHAT", "description", prose=True),
        plain("READY-MADE", "ready_made", wide=True),
        plain("PATH", "path", wide=True),
    ),
)


def listed_parameter(parameter: PlaybookParameter) -> ListedParameter:
    default = None if parameter.default is None else str(parameter.default)
    return {
        "name": parameter.name,
        "type": parameter.type,
        "description": parameter.description,
        "required": parameter.required,
        "default": default,
    }


def shown(playbook: Playbook) -> ShownPlaybook:
    return {
        "name": playbook.name,
        "description": playbook.description.strip(),
        "parameters": [listed_parameter(one) for one in playbook.parameters],
        "contexts": list(playbook.contexts),
        "path": playbook.source,
        "text": playbook.text,
    }


class PlannedStepItem(TypedDict):
    name: Annotated[str, "the playbook step's number; 3.broker=2.1 is inner step 1 of loop step 3, run for broker 2"]
    title: str
    state: Annotated[
        str, "the playbook step's state in the plan, such as 'changes', 'nothing to do', 'skipped' or 'refused'"
    ]
    risk: Annotated[str, "the step's risk: safe, disruptive or destructive"]
    sentences: Annotated[list[str], "the playbook step's planned actions, or the reason why there are none"]
    consequences: Annotated[list[ListedConsequence], "what follows from the playbook step"]


class OfPlannedPlaybook(TypedDict):
    playbook: str
    cluster_id: str | None
    warnings: list[str]


PLANNED: Final = Listing(
    "steps",
    PlannedStepItem,
    (
        plain("STEP", "name"),
        plain("TITLE", "title", prose=True),
        plain("STATE", "state"),
        Column(
            "RISK",
            lambda step: None if step["state"] == "refused" else step["risk"],
            spare=DETAIL,
            value=lambda step: step["risk"],
            field="risk",
        ),
        Column(
            "WHAT",
            lambda one: with_units("; ".join(one["sentences"])) or None,
            prose=True,
            value=lambda step: "; ".join(step["sentences"]) or None,
        ),
        Column("CONSEQUENCES", lambda step: consequences_cell(step["consequences"]), wide=True, prose=True),
    ),
    also=OfPlannedPlaybook,
)


def planned_item(step: PlannedStep) -> PlannedStepItem:
    return {
        "name": step.key,
        "title": step.title,
        "state": step.state,
        "risk": step.risk.name.lower(),
        "sentences": list(step.sentences),
        "consequences": [entry.document() for entry in (step.plan and step.plan.consequences) or ()],
    }


class PlaybookRunItem(TypedDict):
    name: Annotated[str, "id of the playbook run; ids sort by time"]
    playbook: str
    at: Annotated[str, "start time of the playbook run: ISO 8601, UTC"]
    state: Annotated[str, "the playbook run's state: running, done, failed, interrupted, undone or partly undone"]
    by: Annotated[str, "user@host"]
    context: str | None
    bootstrap: str
    cluster_id: str | None
    parameters: dict[str, Any]
    error: Annotated[str, "error message; empty if the playbook run did not fail"]
    steps: Annotated[list[str], "outcome of each step, such as '1 topic create: done'"]
    unplanned: Annotated[list[str], "destructive changes that the run started and its plan did not show, by step"]


RUNS: Final = Listing(
    "runs",
    PlaybookRunItem,
    (
        plain("ID", "name"),
        plain("PLAYBOOK", "playbook"),
        plain("WHEN", "at", spare=USEFUL),
        plain("STATE", "state"),
        plain("BY", "by", spare=DETAIL),
        Column("WHERE", lambda run: run["context"] or run["bootstrap"] or None, spare=USEFUL),
        plain("ERROR", "error", prose=True),
        plain("PARAMETERS", "parameters", wide=True),
        Column("STEPS", lambda run: "; ".join(run["steps"]) or None, wide=True, prose=True),
        plain("BOOTSTRAP", "bootstrap", wide=True),
        plain("CLUSTER", "cluster_id", wide=True),
        Column("UNPLANNED", lambda run: "; ".join(run["unplanned"]) or None, wide=True, prose=True),
    ),
)


def run_item(record: PlaybookRecord) -> PlaybookRunItem:
    return {
        "name": record.run_id,
        "playbook": record.name,
        "at": record.at,
        "state": record.state,
        "by": record.by,
        "context": record.context,
        "bootstrap": record.bootstrap,
        "cluster_id": record.cluster_id,
        "parameters": record.parameters,
        "error": record.error,
        "steps": [f"{one.key} {one.title}: {one.state}{_attempts(one)}" for one in record.steps.values()],
        "unplanned": record.unplanned,
    }


def _attempts(step: PlaybookStepRecord) -> str:
    return f" (attempt {step.attempt})" if step.attempt > 1 else ""
