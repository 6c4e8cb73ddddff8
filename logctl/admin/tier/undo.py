"""The undo of a change of a topic's tier never lowers the total retention, which would delete records."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import Final

from logctl.admin.changes.consequence import not_undone
from logctl.admin.changes.operation import Change, Plan
from logctl.admin.changes.snapshot import Snapshot
from logctl.common.advice import Command

CONFIGURE: Final = "tier.configure"
TOTAL_LIMITS: Final = ("retention.ms", "retention.bytes")


def without_lower_retention(undo: Plan, snapshot: Snapshot) -> Plan:
    """Return the undo without the edits that lower a total retention limit, and with a warning for each. Steps that
    then change nothing are dropped."""
    changes = {change.resource: change for change in undo.changes}
    steps, warnings = [], list[str]()
    for step in undo.steps:
        if step.action != CONFIGURE or step.arguments["changes"].keys().isdisjoint(TOTAL_LIMITS):
            steps.append(step)
            continue
        resource, before, after = changes.pop(step.about[0])
        assert before is not None
        assert after is not None
        edits, wanted = dict(step.arguments["changes"]), dict(after["configs"])
        inherited = (snapshot.states.get(resource) or {}).get("inherited", {})
        for name in [name for name in TOTAL_LIMITS if name in edits]:
            wanted[name] = edits[name] or inherited.get(name) or wanted[name]
            if _limit(wanted[name]) < _limit(before["configs"][name]):
                warnings.append(
                    f"not undone: {name} of topic {resource.name} keeps its value, because restoring the previous, "
                    "lower limit would delete records; to lower the limit anyway, run "
                    f"{Command(t'config set --topic {resource.name} {name}={wanted[name]}')}"
                )
                wanted[name] = before["configs"][name]
                del edits[name]
        change = Change(resource, before, {**after, "configs": wanted})
        if edits and any(before[key] != value for key, value in (change.after or {}).items() if key in before):
            changes[resource] = change
            arguments = {**step.arguments, "changes": edits}
            steps.append(step._replace(sentence="; ".join(_effects(change)), arguments=arguments))
    return undo._replace(changes=tuple(changes.values()), steps=tuple(steps)).with_consequences(not_undone(warnings))


def _effects(change: Change) -> Iterable[str]:
    topic, before, after = change.resource.name, change.before or {}, change.after or {}
    if before["uploads"] and not after["uploads"]:
        yield f"stop the uploads of topic {topic} to remote storage, and keep its remote records readable"
    elif after["uploads"] and not before["uploads"]:
        yield f"resume the uploads of topic {topic} to remote storage"
    if names := [name for name, value in after["configs"].items() if value != before["configs"][name]]:
        yield f"restore the previous value{'s' if len(names) > 1 else ''} of {', '.join(names)} on topic {topic}"


def _limit(text: str | None) -> float:
    return int(text) if text and text.isdecimal() else math.inf
