"""The metadata and rule set of a version. Both are JSON text with sorted keys, or None.

Clients differ in the empty members and defaults that they send, so texts are compared in a normal form. Stored texts
may have any shape.
"""

from __future__ import annotations

import json
from typing import Any, Final

VERSION_PROPERTY: Final = "confluent:version"
_RULE_LISTS: Final = ("migrationRules", "domainRules", "encodingRules")
_RULE_DEFAULTS: Final = {"kind": "TRANSFORM", "mode": "WRITEREAD"}
_RULE_FIELDS: Final = ("name", "doc", "kind", "mode", "type", "tags", "params", "expr", "onSuccess", "onFailure")


def sorted_json(value: object) -> str | None:
    return None if value is None else json.dumps(value, sort_keys=True, separators=(",", ":"))


def normal_metadata(metadata: str | None) -> str | None:
    """Returns the metadata without empty members, with sorted sets, and with strings as the values of properties."""
    return None if metadata is None else sorted_json(_metadata_fields(metadata))


def normal_rule_set(rule_set: str | None) -> str | None:
    """Returns the rule set without empty members, and with the defaults of its rules."""
    return None if rule_set is None else sorted_json(_rule_set_fields(rule_set))


def properties_of(metadata: str | None) -> dict[str, Any]:
    properties = _metadata_fields(metadata).get("properties")
    return properties if isinstance(properties, dict) else {}


def with_version_property(metadata: str | None, number: int) -> str | None:
    properties = {**properties_of(metadata), VERSION_PROPERTY: str(number)}
    return sorted_json({**_metadata_fields(metadata), "properties": properties})


def is_same_metadata(wanted: str, stored: str | None, number: int) -> bool:
    """Whether `wanted` is the metadata of version `number`. Either side may lack the version property."""
    if wanted == stored:
        return True
    wanted_number, stored_number = (properties_of(text).get(VERSION_PROPERTY) for text in (wanted, stored))
    if wanted_number is None and stored_number is None:
        return normal_metadata(wanted) == normal_metadata(stored)
    is_same_rest = with_version_property(wanted, 0) == with_version_property(stored, 0)
    return is_same_rest and wanted_number in (None, stored_number or str(number))


def rules_of(rule_set: str | None) -> list[dict[str, Any]]:
    fields = _rule_set_fields(rule_set)
    lists = [fields[name] for name in _RULE_LISTS if isinstance(fields.get(name), list)]
    return [rule for rules in lists for rule in rules if isinstance(rule, dict)]


def guid_input(metadata: str | None, rule_set: str | None) -> str:
    """Returns the text that Confluent's registry hashes for the guid, after the schema and its references."""
    parts: list[Any] = []
    if metadata is not None:
        parts += ["\x01", *map(_metadata_fields(metadata).get, ("tags", "properties", "sensitive"))]
    if rule_set is not None:
        rules = [[*map(rule.get, _RULE_FIELDS), "\x01" if rule.get("disabled") else ""] for rule in rules_of(rule_set)]
        parts += ["\x01", rules, _rule_set_fields(rule_set).get("enableAt")]
    return _concatenated(parts)


def _concatenated(value: object) -> str:
    if isinstance(value, dict):
        return "".join(name + _concatenated(value[name]) for name in sorted(value))
    if isinstance(value, list):
        return "".join(map(_concatenated, value))
    return value if isinstance(value, str) else ""


def _metadata_fields(metadata: str | None) -> dict[str, Any]:
    fields = _filled_members(json.loads(metadata or "{}"))
    if isinstance(fields.get("tags"), dict):
        fields["tags"] = {path: _as_set(tags) for path, tags in fields["tags"].items()}
    if isinstance(fields.get("properties"), dict):
        fields["properties"] = {name: _as_string(value) for name, value in fields["properties"].items()}
    if "sensitive" in fields:
        fields["sensitive"] = _as_set(fields["sensitive"])
    return fields


def _rule_set_fields(rule_set: str | None) -> dict[str, Any]:
    fields = _filled_members(json.loads(rule_set or "{}"))
    for name in _RULE_LISTS:
        if isinstance(fields.get(name), list):
            fields[name] = [_normal_rule(rule) if isinstance(rule, dict) else rule for rule in fields[name]]
    return fields


def _normal_rule(rule: dict[str, Any]) -> dict[str, Any]:
    fields = {**_RULE_DEFAULTS, **_filled_members(rule)}
    return {**fields, "tags": _as_set(fields["tags"])} if "tags" in fields else fields


def _filled_members(value: object) -> dict[str, Any]:
    return {name: member for name, member in value.items() if member} if isinstance(value, dict) else {}


def _as_set(value: object) -> object:
    return sorted(set(value)) if isinstance(value, list) and all(isinstance(item, str) for item in value) else value


def _as_string(value: object) -> object:
    return json.dumps(value) if isinstance(value, int | float) else value
