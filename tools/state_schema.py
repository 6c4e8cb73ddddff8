"""The JSON schema of a state file, for editors. `state lint` checks more, such as values and scopes."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from logctl.admin.acls.rules import OPERATIONS
from logctl.admin.quotas.quotas import LIMITS
from logctl.admin.state.acl_presets import preset_fields, presets
from logctl.admin.state.files import KINDS, SECTIONS, RulePattern
from logctl.client.admin.users import MECHANISMS
from logctl.engine.controller.topic_configs import CATALOGUE
from logctl.schemas.compatibility import LEVELS
from logctl.services.connect.admin.definitions import TARGET_STATES
from logctl.services.registry.admin.schema_files import EXTENSIONS
from tools.playbook_schema import parameter_schema

Schema = dict[str, Any]

_SCALAR: Final = {"type": ["string", "number", "boolean"]}
_EXPRESSION: Final = r"\$\{"
"""A list, a mapping or a number can also be a text with an expression."""


def state_schema() -> Schema:
    """Return the content of docs/schemas/state-file.json."""
    entries = {
        "topics": _topic(), "acls": _acl(), "quotas": _quota(), "users": _user(), "schemas": _subject(),
        "connectors": _connector(),
    }  # fmt: skip
    sections = {kind: {**_optional("array"), "items": entry} for kind, entry in entries.items()}
    sections["registry"] = _mapping({"compatibility": _word(LEVELS)}, "compatibility")
    assert sections.keys() == {*KINDS, *SECTIONS}
    scope = dict.fromkeys(KINDS, _one_or_more(_SCALAR))
    scope["acls"] = _one_or_more({"anyOf": [_SCALAR, _mapping(dict.fromkeys(RulePattern._fields, _SCALAR))]})
    fields = {
        "owner": _text("The team or application that keeps the file."),
        "scope": {**_mapping(scope), "description": "Shell patterns of the resources that the owner manages."},
        "unmanaged": {**_mapping(scope), "description": "Shell patterns of the resources that are never removed."},
        "parameters": {"type": "object", "additionalProperties": parameter_schema()},
    }
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "A state file of logctl",
        **_mapping(fields | sections),
        "dependentRequired": {name: ["owner"] for name in ("scope", "unmanaged", *sections)},
    }


def _optional(kind: str) -> Schema:
    return {"type": [kind, "string", "null"], "pattern": _EXPRESSION}


def _mapping(fields: Schema, *required: str) -> Schema:
    return {**_optional("object"), "properties": fields, "required": list(required), "additionalProperties": False}


def _text(description: str) -> Schema:
    return {**_SCALAR, "description": description}


def _word(words: Iterable[str]) -> Schema:
    """Return a text for which editors propose the words. The reader also accepts other spellings, such as Apache's."""
    return {"type": "string", "examples": list(dict.fromkeys(words))}


def _count(description: str) -> Schema:
    return {**_optional("integer"), "minimum": 1, "pattern": rf"^[0-9]+$|{_EXPRESSION}", "description": description}


def _one_or_more(entry: Schema) -> Schema:
    return {"anyOf": [entry, {"type": "array", "items": entry}]}


def _topic() -> Schema:
    settings = {name: _text(setting.documentation) for name, setting in CATALOGUE.items()}
    fields = {
        "name": _SCALAR,
        "description": _text("The topic's purpose, which `logctl topic describe` shows."),
        "partitions": _count("The number of partitions, which can only grow. Default: the cluster's."),
        "replication_factor": _count("The number of replicas of each partition. Default: the cluster's."),
        "configs": {**_mapping(settings), "additionalProperties": _SCALAR},
    }
    return _mapping(fields, "name")


def _acl() -> Schema:
    fields = {
        "principal": _text("Such as User:alice; 'User:*' matches every user."),
        "host": _text("An IP address or a CIDR range. Default: any host."),
        "resource_type": _word(OPERATIONS),
        "resource_name": _text("A name, a prefix, or '*' for any name."),
        "pattern_type": _word(("literal", "prefixed")),
        "operation": _one_or_more(_word(("all", *(word for words in OPERATIONS.values() for word in words)))),
        "permission": _word(("allow", "deny")),
        "name": _text("Is written by `logctl acl list`, and has no effect."),
    }
    return {"anyOf": [_mapping(fields, "principal", "resource_type", "operation"), *map(_preset, presets())]}


def _preset(preset: str) -> Schema:
    arguments = preset_fields(preset)
    fields = {
        name: {**(_one_or_more(_SCALAR) if argument.type is tuple else _SCALAR), "description": argument.about.help}
        for name, argument in arguments.items()
    }
    required = (name for name, argument in arguments.items() if argument.required)
    return _mapping({"preset": {"const": preset}, **fields}, "preset", *required)


def _quota() -> Schema:
    entity = {"anyOf": [_text("A name, or <default>."), _mapping({"name": _SCALAR}, "name")]}
    limits = _mapping(dict.fromkeys(LIMITS, _SCALAR))
    return _mapping({**dict.fromkeys(("user", "client_id", "ip"), entity), "limits": limits}, "limits")


def _user() -> Schema:
    fields = {
        "name": _SCALAR,
        "mechanisms": _one_or_more(_word(MECHANISMS)),
        "password": _text("The password's source: env:NAME, file:PATH or keyring:SERVICE/USER."),
        "iterations": _count("The iterations of the SCRAM credential."),
    }
    return _mapping(fields, "name")


def _subject() -> Schema:
    fields = {
        "subject": _SCALAR,
        "file": _text("The schema's file, relative to the state file."),
        "schema": _text("The schema's text, in place of `file`."),
        "format": _word(name.lower() for name in EXTENSIONS),
        "references": {**_optional("object"), "additionalProperties": _text("SUBJECT or SUBJECT:VERSION.")},
        "compatibility": _word(LEVELS),
    }
    return _mapping(fields, "subject")


def _connector() -> Schema:
    states = dict.fromkeys(("state", "initial_state"), _word(TARGET_STATES))
    return _mapping({"name": _SCALAR, "config": _optional("object"), **states}, "name", "config")
