"""The JSON schema of a playbook's file, for editors: made from what the reader knows."""

from __future__ import annotations

from typing import Any, Final

from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.registry import RegisteredChange, changes
from logctl.admin.expressions.parameters import ITEM_TYPES, TYPES
from logctl.admin.health.checks import CHECKS
from logctl.admin.playbooks.facts import ORDERS
from logctl.admin.playbooks.model import CONTINUE, QUERY_FIELDS, ROLLBACK, STOP
from logctl.admin.playbooks.reader import COMMON_FIELDS, STEP_KINDS, arguments_by_name
from logctl.admin.playbooks.retries import MOST_RETRIES

_TEXT: Final = {"type": "string"}
_EXPRESSION: Final = {"type": ["string", "boolean"]}
_STEPS: Final = {"type": "array", "minItems": 1, "items": {"$ref": "#/$defs/step"}}
_TYPES: Final = {bool: "boolean", int: "integer", float: "number", str: "string", tuple: "array", dict: "object"}


def playbook_schema() -> dict[str, Any]:
    """docs/schemas/playbook.json."""
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "A playbook of logctl",
        "type": "object",
        "required": ["name", "description", "steps"],
        "additionalProperties": False,
        "properties": {
            "name": {"type": "string", "pattern": "^[a-z][a-z0-9-]*$"},
            "description": _TEXT,
            "parameters": {"type": "object", "additionalProperties": parameter_schema()},
            "contexts": _texts("Shell patterns of the contexts in which the playbook may run."),
            "steps": _STEPS,
        },
        "$defs": {"step": _step()},
    }


def _texts(description: str) -> dict[str, Any]:
    return {"type": ["string", "array"], "items": _TEXT, "description": description}


def parameter_schema() -> dict[str, Any]:
    return {
        "type": "object",
        "required": ["type", "description"],
        "additionalProperties": False,
        "properties": {
            "type": {"enum": list(TYPES)},
            "items": {"enum": list(ITEM_TYPES), "description": "The type of a list's entries. Default: text."},
            "description": _TEXT,
            "default": {"description": "The parameter's default value. A parameter without a default is required."},
            "choices": {"type": "array"},
            "check": {
                **_EXPRESSION,
                "description": "CEL condition that the playbook parameter must meet; `value` is the parameter.",
            },
        },
    }


def _step() -> dict[str, Any]:
    properties = {**_COMMON, **_OF_KINDS, "change": {"enum": [one.name for one in changes()]}}
    known = {*COMMON_FIELDS, *STEP_KINDS, *(field for kind in STEP_KINDS.values() for field in kind.fields)}
    assert known == properties.keys(), known ^ properties.keys()
    return {
        "type": "object",
        "additionalProperties": False,
        "properties": properties,
        "oneOf": [{"required": [name, *kind.needs]} for name, kind in STEP_KINDS.items()],
        "dependentRequired": {"retry_delay": ["retries"]},
        "allOf": [_arguments(one) for one in changes()],
    }


_COMMON: Final[dict[str, Any]] = {
    "name": {**_TEXT, "description": "Display name of the playbook step; ${EXPRESSION} is replaced by its value."},
    "when": {**_EXPRESSION, "description": "The playbook step is skipped when this CEL condition is false."},
    "register": {**_TEXT, "description": "Variable that receives the step's result."},
    "on_failure": {"enum": [STOP, ROLLBACK, CONTINUE]},
    "undo": {"anyOf": [{"const": "none"}, _STEPS]},
    "gate": {"anyOf": [{"enum": list(CHECKS)}, {"type": "array", "items": {"enum": list(CHECKS)}}]},
    "retries": {
        "type": "integer",
        "minimum": 0,
        "maximum": MOST_RETRIES,
        "description": "Number of further attempts if the step fails; for `change` steps and steps that run on hosts.",
    },
    "retry_delay": {"type": ["string", "integer"], "description": "Pause before a step is retried, such as 30s."},
}
_OF_KINDS: Final[dict[str, Any]] = {
    "with": {"type": "object", "description": "The arguments of the logctl command that the step runs."},
    "allow": {
        "type": ["array", "string"],
        "items": {"type": "string"},
        "description": "The kinds of harm that the step's change may do, as --allow names them.",
    },
    "check": {**_EXPRESSION, "description": "CEL condition that must be true, or the playbook step fails."},
    "until": {**_EXPRESSION, "description": "CEL condition that the playbook step waits for, up to its deadline."},
    "deadline": {"type": ["string", "integer"], "description": "Time limit of the step, such as 90s, 10m or 2h."},
    **{name: {**_TEXT, "description": field.description} for name, field in QUERY_FIELDS.items()},
    "otherwise": {**_TEXT, "description": "Error message to show if a playbook step's condition is false."},
    "approve": {**_TEXT, "description": "Question that the operator must confirm before the playbook continues."},
    "tell": {**_TEXT, "description": "Message that the playbook step shows to the operator."},
    "for_each": {"anyOf": [{"enum": list(ORDERS)}, {"type": "array"}, {**_TEXT, "pattern": r"^\$\{"}]},
    "pause": {"type": ["string", "integer"], "description": "Time to wait before the next step, such as 30s."},
    "as": {
        **_TEXT,
        "description": "Name of the loop variable. Default: `item` for a list, or else the value of `for_each`.",
    },
    "order": {"enum": list(dict.fromkeys(order for orders in ORDERS.values() for order in orders))},
    "where": {**_EXPRESSION, "description": "CEL condition that selects the items of a playbook's `for_each` loop."},
    "steps": _STEPS,
    "run": {"type": ["array", "string"], "description": "Command to run on the hosts: a program and its arguments."},
    "upload": {**_TEXT, "description": "File in the playbook's folder to upload to the step's hosts."},
    "to": {**_TEXT, "description": "Destination path of the uploaded file."},
    "mode": {"type": ["string", "integer"], "description": "The mode of the uploaded file in octal, such as 0600."},
    "owner": {"type": ["string", "integer"], "description": "The owner of the uploaded file: USER or USER:GROUP."},
    "hide_output": {
        "type": "boolean",
        "description": "Keep the playbook step's output off the screen and out of the audit journal.",
    },
    "service": {"enum": ["start", "stop", "restart"]},
    "read": {**_TEXT, "description": "Path of the file to read on the playbook step's hosts."},
    "hosts": _texts("The playbook step's hosts, named as in the context's inventory; `localhost` is this machine."),
    "sudo": {"type": "boolean", "description": "Run the playbook step as root; asks for the sudo password if needed."},
}


def _arguments(change: RegisteredChange) -> dict[str, Any]:
    arguments = {name: _argument(field) for name, field in arguments_by_name(change).items()}
    table = {"properties": arguments, "additionalProperties": False}
    return {
        "if": {"required": ["change"], "properties": {"change": {"const": change.name}}},
        "then": {"properties": {"with": table}},
    }


def _argument(field: ChangeArgument) -> dict[str, Any]:
    """Any argument can be a text with an expression in it, or left out with null."""
    kinds = dict.fromkeys([_TYPES.get(field.type, "string"), "string", "null"])
    if field.type is dict:
        kinds["array"] = None  # of KEY=VALUE, as on the command line
    if field.takes_list_as_text:
        kinds["array"] = None
    if field.type in (str, tuple):
        kinds |= dict.fromkeys(["integer", "number", "boolean"])
    return {"type": list(kinds), "description": field.about.help}
