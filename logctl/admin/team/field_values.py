"""Turns the states of resources into the flat fields of text that state files declare."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterator, Mapping
from typing import Any, Final

from logctl.admin.changes.config_values import Types, same_value
from logctl.admin.changes.drift import EXISTENCE
from logctl.admin.changes.operation import Change
from logctl.admin.changes.snapshot import Resource
from logctl.admin.journal.applied import Values
from logctl.admin.journal.privacy import is_secret_setting
from logctl.admin.quotas import quotas
from logctl.client.admin.configs import OF_A_MOVE

SET: Final = "true"
"""The value of EXISTENCE, and of a user's mechanism."""
COUNTS: Final = ("partitions", "replication_factor")
OPTIONAL: Final = (*COUNTS, "state", "compatibility")
"""The fields that a file manages only while the file names them."""
PRIVATE: Final = "config."
"""The prefix of the fields whose values are stored only as digests."""


def stored_value(field: str, value: str | None) -> str | None:
    """Return a value as the last applied values have it."""
    if value is None or not field.startswith(PRIVATE):
        return value
    return hashlib.sha256(json.dumps([field, value]).encode()).hexdigest()[:8]


def is_same(field: str, first: str | None, second: str | None, types: Types) -> bool:
    """Compare two values. A setting of unknown type is read as a list, which also fits a single value."""
    if field.startswith(PRIVATE):
        return first == second
    if first == second or field in types:
        return same_value(field, types.get(field, ""), first, second)
    return same_value(field, "list", first and first.lower(), second and second.lower())


def changed_values(change: Change) -> Iterator[tuple[Resource, str, str | None, str | None]]:
    """Yield each field that a change alters, with its resource and its values before and after."""
    resource, before, after = change
    if resource.kind == "replicas" and before and after:
        resource = Resource("topic", resource.name.partition(":")[0])
        before, after = ({"replication_factor": len(state.get("brokers", ()))} for state in (before, after))
    elif resource.kind == "tier":
        resource = Resource("topic", resource.name)
    old, new = _state_values(before), _state_values(after)
    for field in new if after is not None else (EXISTENCE,):
        if old.get(field) != new.get(field):
            yield resource, field, old.get(field), new.get(field)


def _state_values(state: Mapping[str, Any] | None) -> Values:
    if state is None:
        return {}
    mechanisms = {name: count and SET for name, count in (state.get("mechanisms") or {}).items()}
    configs, limits = setting_values(state.get("configs") or {}), limit_values(state.get("limits") or {})
    return {EXISTENCE: SET, **count_values(*map(state.get, COUNTS)), **configs, **limits, **mechanisms}


def count_values(*counts: int | None) -> Values:
    return {field: str(count) for field, count in zip(COUNTS, counts, strict=True) if count}


def setting_values(configs: Values) -> Values:
    return {
        name: value
        for name, value in configs.items()
        if name not in OF_A_MOVE and not is_secret_setting(name, str(value))
    }


def limit_values(limits: Mapping[str, float | None]) -> Values:
    return {name: None if limit is None else str(quotas.exact(limit)) for name, limit in limits.items()}
