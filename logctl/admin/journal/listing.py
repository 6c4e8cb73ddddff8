"""The journal as front ends list it."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

from logctl.admin.changes.consequence import ListedConsequence
from logctl.admin.listings.cells import plain_cell
from logctl.admin.listings.columns import DETAIL, USEFUL, Column, plain
from logctl.admin.listings.listing import Listing
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan


UNNAMED: Final = "no plan id was given"
_CHANGED_SHOWN: Final = 20


class RulesOverride(TypedDict):
    by: Annotated[str, "user@host that gave the reason"]
    reason: str
    broken_rules: Annotated[list[str], "each resource with the rule that the change broke"]


class ListedPlan(TypedDict):
    name: Annotated[str, "id of the change plan in the audit journal; ids sort by time"]
    at: Annotated[str, "when the change was planned: ISO 8601, UTC"]
    state: Annotated[
        str,
        "the plan's state: done, partly done, failed, unknown, interrupted, handed over (the cluster finishes the "
        "change), running, undone or partly undone",
    ]
    by: Annotated[str, "user@host that made the change"]
    closed: Annotated[bool, "whether a shared cluster no longer counts the change as unfinished work"]
    login: Annotated[str | None, "the author's SASL user, on a shared cluster"]
    command: str
    title: str
    description: Annotated[str, "the title; for a plan of state files, a summary of its steps"]
    context: Annotated[str | None, "the context used for the change; null if no context was used"]
    bootstrap: Annotated[str, "bootstrap addresses used for the change"]
    cluster_id: str | None
    undoes: Annotated[str | None, "id of the plan that this plan undoes"]
    undone_by: Annotated[str | None, "id of the plan that undid this plan"]
    overrides: Annotated[list[RulesOverride], "the overrides of the site's rules, at the start and at each resume"]
    allowed: Annotated[list[str], "the kinds of harm that the change had, and that the operator allowed"]
    foreign: Annotated[bool, "the change comes from a shared journal, where its author and texts are not verified"]
    running_by: Annotated[str | None, "user@host that is running the plan; null if the plan is not running"]


class ShownStep(TypedDict):
    step: Annotated[int, "position of the step in the plan, starting at 1"]
    state: Annotated[str, "plan step state: not begun, begun (no result recorded), done, partly done, failed, unknown"]
    risk: str
    sentence: str
    undo: Annotated[str | None, "how the step is undone; null if the step cannot be undone"]
    errors: list[str]


class ShownChange(TypedDict):
    kind: str
    name: str
    before: Annotated[dict[str, Any] | None, "state of the resource before the change; null if it did not exist"]
    after: Annotated[dict[str, Any] | None, "target state of the resource; null if the change removes it"]
    seen: Annotated[dict[str, Any] | None, "state of the resource as read back after the change"]
    verified: bool


class ChangedValue(TypedDict):
    kind: str
    name: str
    field: Annotated[str, "a setting, a limit or another field of the resource; 'exists' for the whole resource"]
    left: Annotated[Any, "the value after the change; null: not set"]
    present: Annotated[Any, "the value in the cluster now; null: not set"]


class ShownPlan(ListedPlan):
    pid: Annotated[int, "id of the logctl process that started the plan, on the host where it ran"]
    error: Annotated[str, "error message; empty if the change did not fail"]
    changed_at: Annotated[str, "time of the plan's latest entry in the audit journal: ISO 8601, UTC"]
    resumed_by: Annotated[list[str], "user@host of each logctl command that resumed the interrupted change"]
    warnings: list[str]
    remaining: Annotated[list[ListedConsequence], "the parts of the request that were not true after the change"]
    changes: list[ShownChange]
    steps: list[ShownStep]
    changed_since: Annotated[list[ChangedValue] | None, "the change's values that no longer hold; null: not compared"]
    comparison_error: Annotated[str | None, "why the cluster's present values could not be read; otherwise null"]


class OfJournal(TypedDict):
    journal: Annotated[str, "path of the audit journal file"]
    damaged_lines: Annotated[int, "number of unreadable lines in the audit journal, as after a crash"]
    shared: Annotated[bool, "whether the shared journal of a cluster was read too"]
    skipped_entries: Annotated[int, "number of malformed records in the shared journal"]
    shared_error: Annotated[str | None, "why the changes of other operators may be missing; otherwise null"]


def _state_text(plan: Mapping[str, Any]) -> str:
    is_given_up = plan.get("closed") and plan["state"] in ("interrupted", "unknown")
    return f"{plan['state']} (closed)" if is_given_up else str(plan["state"])


def author_text(plan: Mapping[str, Any]) -> str:
    """Return the author, with the login that tells the users of one container or runner apart."""
    return f"{plan['by']} as {plan['login']}" if plan.get("login") else str(plan["by"])


def description_of(plan: Mapping[str, Any]) -> str:
    """Return what the plan does. The dashboard's recordings from earlier releases have only the title."""
    return str(plan.get("description") or plan["title"])


def overrides_cell(plan: Mapping[str, Any]) -> str | None:
    """Return the plan's overrides as one cell. A dashboard recording of an older release has none."""
    overrides = plan.get("overrides", ())
    texts = (f"{entry['reason']} ({'; '.join([entry['by'], *entry['broken_rules']])})" for entry in overrides)
    return "; ".join(texts) or None


LAST_COLUMNS: Final = (
    Column("FOREIGN", lambda plan: plain_cell(plan.get("foreign", False)), wide=True),
    Column("RUNNING-BY", lambda plan: plan.get("running_by"), wide=True),
    Column("DESCRIPTION", description_of, wide=True, prose=True),
)
ALLOWED: Final = Column("ALLOWED", lambda plan: ",".join(plan.get("allowed", ())) or None, wide=True)
LISTED = Listing(
    "plans",
    ListedPlan,
    (
        plain("ID", "name"),
        plain("WHEN", "at"),
        Column("STATE", _state_text, value=lambda plan: plan["state"]),
        Column("BY", author_text, spare=DETAIL),
        Column("WHERE", lambda plan: plan["context"] or plan["bootstrap"], spare=USEFUL),
        Column("WHAT", description_of, prose=True, value=lambda plan: plan["title"]),
        plain("COMMAND", "command", wide=True, prose=True),
        plain("CLUSTER", "cluster_id", wide=True),
        plain("UNDOES", "undoes", wide=True),
        plain("UNDONE-BY", "undone_by", wide=True),
        plain("BOOTSTRAP", "bootstrap", wide=True),
        Column("OVERRIDES", overrides_cell, wide=True, prose=True),
        *LAST_COLUMNS,
        ALLOWED,
    ),
    also=OfJournal,
)


def plan_row(record: JournalledPlan) -> ListedPlan:
    return {
        "name": record.plan_id,
        "at": record.at,
        "state": record.state,
        "by": record.by,
        "closed": record.is_closed,
        "login": record.login,
        "command": record.command,
        "title": record.title,
        "description": record.description,
        "context": record.context,
        "bootstrap": record.bootstrap,
        "cluster_id": record.cluster_id,
        "undoes": record.undoes,
        "undone_by": record.undone_by,
        "overrides": record.overrides,
        "allowed": record.allowed,
        "foreign": record.is_foreign,
        "running_by": record.runner if record.running else None,
    }


def shown(record: JournalledPlan) -> ShownPlan:
    plan = record.plan()
    return {
        **plan_row(record),
        "pid": record.pid,
        "error": record.error,
        "changed_at": record.changed_at,
        "resumed_by": list(record.resumed_by),
        "warnings": list(record.document.get("warnings") or ()),
        "remaining": record.remaining,
        "changes": [
            {
                "kind": change.resource.kind,
                "name": change.resource.name,
                "before": None if change.before is None else dict(change.before),
                "after": None if change.after is None else dict(change.after),
                "seen": dict(record.verified.get(change.resource) or {}) or None,
                "verified": change.resource in record.verified,
            }
            for change in plan.changes
        ],
        "steps": [
            {
                "step": number + 1,
                "state": record.step(number).state,
                "risk": step.risk.name.lower(),
                "sentence": step.sentence,
                "undo": None if step.undo is None else step.undo.sentence,
                "errors": list(record.step(number).errors),
            }
            for number, step in enumerate(plan.steps)
        ],
        "changed_since": None,
        "comparison_error": None,
    }


def changed_cell(plan: Mapping[str, Any]) -> str | None:
    texts = (
        f"{changed_text(value)} (the change left {value['left'] or 'none'})" for value in plan["changed_since"] or ()
    )
    return "; ".join(texts) or None


def changed_text(value: ChangedValue) -> str:
    """Return the present state of a value that no longer holds."""
    from logctl.admin.changes.drift import EXISTENCE
    from logctl.admin.changes.snapshot import Resource
    from logctl.admin.listings.setting_values import with_units

    resource, field, present = Resource(value["kind"], value["name"]), value["field"], value["present"]
    if field == EXISTENCE:
        return f"{resource} {'exists again' if present else 'does not exist'}"
    if field == "id":
        return f"{resource} was deleted and created again"
    return f"{resource} now has " + (f"no {field} set" if present is None else with_units(f"{field}={present}"))


def plan_text(plan: Mapping[str, Any], table: Callable[[Sequence[Column], Sequence[Mapping[str, Any]]], str]) -> str:
    """Format the user, time, cluster and outcome of the plan, and each difference. `table` formats rows for the front
    end."""
    from logctl.admin.changes.operation import Change
    from logctl.admin.changes.preview import history_text
    from logctl.admin.changes.snapshot import Resource

    changes = tuple(
        Change(Resource(change["kind"], change["name"]), change["before"], change["after"])
        for change in plan["changes"]
    )
    address = "another machine" if plan["foreign"] else plan["bootstrap"] or "a service"
    target = plan["context"] or f"{address}, cluster {plan['cluster_id'] or '(unknown)'}"
    origin = f"{plan['command']} was run" if plan["command"] else "planned"
    changed = plan.get("changed_since") or ()
    lines = [
        f"{plan['name']}  {plan['title']}: {plan['state']}",
        f"{origin} by {author_text(plan)} at {plan['at']} on {target}",
        *(f"resumed by {user}" for user in plan["resumed_by"]),
        *([f"now being run by {plan['running_by']}"] if plan["running_by"] else []),
        *(line for entry in plan.get("overrides", ()) for line in _override_lines(entry)),
        *([f"allowed: {', '.join(plan['allowed'])}"] if plan.get("allowed") else []),
        *([f"undoes {plan['undoes']}"] if plan["undoes"] else []),
        *([f"undone by {plan['undone_by']}"] if plan["undone_by"] else []),
        *([f"error: {plan['error']}"] if plan["error"] else []),
        *(f"remained: {entry['message']}; {entry['advice']}".removesuffix("; ") for entry in plan.get("remaining", ())),
        *(f"no longer holds: {changed_text(value)}" for value in changed[:_CHANGED_SHOWN]),
        *([f"{len(changed):,} values no longer hold; -o json has all"] if changed[_CHANGED_SHOWN:] else []),
    ]
    return "".join(f"{neutral(line)}\n" for line in lines) + history_text(changes, table)


def _override_lines(override: RulesOverride) -> list[str]:
    heading = f"rules overridden by {override['by']}: {override['reason']}"
    return [heading, *(f"  {sentence}" for sentence in override["broken_rules"] or ["no rule was broken"])]
