"""The fields that the entries of a plan have in a shared journal. Writers and readers drop everything else."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

from logctl.admin.changes.operation import PLAN_VERSION, SAVE_FIRST
from logctl.admin.changes.resource_kinds import kind_modules
from logctl.admin.journal.shapes import (
    FLAG,
    NUMBER,
    Shape,
    integer,
    list_of,
    mapping_of,
    matching,
    nullable,
    object_of,
    one_of,
    prose,
    satisfying,
    shallow,
    text,
)
from logctl.admin.journal.shared_actions import (
    AUTHOR_SAVES,
    ENTITY_KINDS,
    INT32,
    NAME,
    OBSERVED_KINDS,
    PLAN_ID,
    SHARED_ARGUMENTS,
    TOPIC,
)

HEADER: Final = object_of(
    {
        "id": PLAN_ID,
        "serial": matching(r"[0-9a-f]{12}\.\d{1,9}"),
        "event": matching(r"[a-z-]{1,40}"),
        "at": satisfying(datetime.fromisoformat, matching(r"(19[7-9]|2\d\d)\d-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,6})?Z")),
    }
)
"""What every entry has, also that of a playbook run."""

_KINDS_WITH_STATES: Final = frozenset((*ENTITY_KINDS, *OBSERVED_KINDS))
_SENTENCE: Final = satisfying(bool, prose)
_OBJECT: Final = satisfying(lambda value: isinstance(value, dict))
_RESOURCE: Final = {"kind": matching(r"[a-z-]{1,40}"), "name": NAME}
_REPLICA_NAME: Final = matching(r"[\w.-]{1,249}:\d{1,9}(@\d{1,10})?")
_STATE_FIELDS: Final = {
    "configs": mapping_of(text, nullable(text)),
    "limits": mapping_of(text, nullable(NUMBER)),
    "offsets": mapping_of(matching(r"[\w.-]{1,249}-\d{1,10}"), nullable(integer(-1))),
    "brokers": list_of(INT32),
}
"""The fields of states that listings look into."""
_PRIVATE_FIELDS: Final = ("metadata", "leader_epochs")  # of a group's commits


def _resource_with(*states: str) -> Shape:
    """Return the shape of a resource with these states. For the kinds of machines and services, a state only says
    whether the resource exists."""
    outline = object_of(_RESOURCE | dict.fromkeys(states, nullable(_OBJECT)))

    def check(value: Any) -> Any:
        resource = outline(value)
        if resource["kind"] in ("replicas", "replica-dir"):
            _REPLICA_NAME(resource["name"])
        for state in filter(resource.get, states):
            fields = resource[state] if resource["kind"] in _KINDS_WITH_STATES else {}
            fields = {name: field for name, field in fields.items() if name not in _PRIVATE_FIELDS}
            resource[state] = {text(name): _STATE_FIELDS.get(name, shallow)(field) for name, field in fields.items()}
        return resource

    return check


def _action_with(**further: Shape) -> Shape:
    """Return the shape of a step or its undo."""
    action = satisfying(lambda name: name.partition(".")[0] in kind_modules(), matching(r"[a-z-]+\.[a-z_-]{1,30}"))
    risk = one_of("safe", "disruptive", "destructive")
    outline = object_of({"action": action, "sentence": _SENTENCE, "risk": risk, "arguments": _OBJECT, **further})

    def check(value: Any) -> Any:
        step = outline(value)
        shape, arguments = SHARED_ARGUMENTS.get(step["action"]), step["arguments"]
        if SAVE_FIRST in arguments:
            arguments = {**arguments, AUTHOR_SAVES: True}
        step["arguments"] = shape(arguments) if shape else {}
        return step

    return check


def _resources_of(kinds: tuple[str, ...]) -> Shape:
    """Return the shape of a list of resources, from which other kinds are dropped."""
    objects, resource = list_of(_OBJECT), object_of(_RESOURCE)
    return lambda value: [resource(entry) for entry in objects(value) if entry.get("kind") in kinds]


_WANTS: Final = {
    "topics": nullable(list_of(NAME)),
    "configs": FLAG,
    "settings": _resources_of(ENTITY_KINDS),
    "looks": _resources_of(OBSERVED_KINDS),
}
_PLAN: Final = object_of(
    {
        "logctl_plan": integer(PLAN_VERSION, PLAN_VERSION),
        "title": _SENTENCE,
        "cluster_id": nullable(NAME),
        "changes": list_of(_resource_with("before", "after")),
        "steps": list_of(_action_with(about=list_of(_resource_with()), undo=nullable(_action_with()))),
        "warnings": list_of(_SENTENCE),
    },
    wants=object_of(_WANTS),
)
_AUTHOR: Final = {"by": lambda name: prose(name)[:120]}
_INVOCATION: Final = {
    "pid": INT32,
    "command": prose,
    "login": prose,
    "release": prose,
    "undoes": nullable(PLAN_ID),
    "part_of": nullable(matching(r"[0-9a-z]{10}:.{1,2000}")),
    "override_reason": nullable(prose),
    "broken_rules": list_of(prose),
    "allowed": list_of(prose),
}
_ERROR: Final = object_of({"message": prose}, error=nullable(prose))
_CONSEQUENCE: Final = object_of(
    {**dict.fromkeys(("kind", "severity", "message", "advice", "label"), prose), "fields": lambda _: {}}
)
_OUTCOME: Final = one_of("done", "partly done", "failed", "unknown", "interrupted", "handed over")


def _invocation_with(**further: Shape) -> Shape:
    fields = object_of({**_AUTHOR, **further}, **_INVOCATION)
    return satisfying(lambda entry: "broken_rules" in entry or not entry.get("override_reason"), fields)


_EVENTS: Final = {
    "planned": _invocation_with(plan=_PLAN),
    "resumed": _invocation_with(),
    "begun": object_of({"step": INT32}),
    "outcome": object_of({"step": INT32, "outcomes": list_of(object_of({**_RESOURCE, "error": nullable(_ERROR)}))}),
    "lost": object_of({"step": INT32, "error": _ERROR}),
    "verified": object_of({"resources": list_of(_resource_with("seen"))}),
    "remains": object_of({"consequence": _CONSEQUENCE}),
    "restored": object_of({"topic": TOPIC}),
    "ended": object_of({"outcome": _OUTCOME}, error=nullable(_ERROR)),
}


def event_fields(entry: Mapping[str, Any]) -> dict[str, Any]:
    """Return the shared fields besides the header; the event of a later release has none. Raises Malformed."""
    shape = _EVENTS.get(entry["event"])
    return shape(entry) if shape else {}
