"""Finds the accepted changes whose resources another client has set to other values, so that nothing waits for them.

A broker that lags shows the old value, or for a moment a value that the change has replaced. So a value counts only if
it is neither the old nor the wanted value, and has lasted. Moves, offsets and leaders pass through such values by
themselves, so only actions that declare `sets_at_once` are judged.
"""

from __future__ import annotations

from typing import Any, Final

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.events import ChangeOverwritten
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.resource_kinds import resource_kind
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.changes.state_check import about, agrees, flat, state_of
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.security.secrets import concealed

LASTING_S: Final = 3.0


class OtherValues:
    """Follows the readings of one verification."""

    def __init__(self, plan: Plan) -> None:
        gradual = (step for step in plan.steps if not action_facts(step.action).sets_at_once)
        self._unjudged = {resource for step in gradual for resource in about(plan, step)}
        self._found: dict[Resource, tuple[dict[str, Any], Deadline]] = {}

    def overwritten(self, change: Change, now: Snapshot) -> ChangeOverwritten | None:
        """Note a reading of an accepted change. Returns the error once the same other values have lasted."""
        resource = change.resource
        is_judged = resource not in self._unjudged and resource.name not in now.failures
        if not is_judged or (values := _other_values(change, now)) is None:
            self._found.pop(resource, None)
            return None
        if resource not in self._found or self._found[resource][0] != values:
            self._found[resource] = values, Deadline(LASTING_S)
        return _error(change, values) if self._found[resource][1].expired else None


def _other_values(change: Change, now: Snapshot) -> dict[str, Any] | None:
    """Return the values that are neither old nor wanted, by their paths; {} for a deleted resource; otherwise None."""
    if change.before is None or change.after is None:
        return None
    if (seen := state_of(now, change.resource)) is None:
        return {}
    old, present = flat(change.before), flat(seen)
    values = {}
    for path, wanted in flat(change.after).items():
        field, value = _field(path), present.get(path)
        if not any(agrees({field: value}, {field: known}, now.types) for known in (wanted, old.get(path))):
            values[path] = value
    return values or None


def _field(path: str) -> str:
    return path.removeprefix("configs.").removeprefix("limits.")


def _error(change: Change, values: dict[str, Any]) -> ChangeOverwritten:
    after = flat(change.after or {})
    present = concealed({_field(path): value for path, value in values.items()})
    wanted = concealed({_field(path): after[path] for path in values})
    differences = (f"{field} is {_text(value)} instead of {_text(wanted[field])}" for field, value in present.items())
    deed = f"set another value: {', '.join(differences)}" if values else "deleted it"
    look = Command(resource_kind(change.resource.kind).shown_by)
    error = ChangeOverwritten(
        f"{change.resource} was changed, but another client has since {deed}",
        f"check with {look} and {Command('audit list')}, and repeat the command if the change is still wanted",
    )
    error.present = present
    return error


def _text(value: object) -> str:
    return "unset" if value is None else str(value)
