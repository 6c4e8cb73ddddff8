"""Changes that the compatibility rules allow, although readers then get other values than were written.

Records outlive the versions that a level compares, so a new schema is compared with every earlier version. A hazard
that the latest version already has was accepted then, and is not reported again.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from itertools import islice
from typing import Any, NamedTuple

from logctl.schemas.comparison import MAX_DIFFERENCES, READER, WRITER, Mismatch
from logctl.schemas.formats import AVRO, JSON
from logctl.schemas.schema import Schema, shortened


class SchemaHazard(NamedTuple):
    """`version`: the newest earlier version whose values change. `message` has the path and the version."""

    version: int
    kind: str
    path: str
    message: str

    @property
    def alters_values(self) -> bool:
        """Whether a stored value gets another meaning. A default is no stored value."""
        return self.kind not in ("DEFAULT_CHANGED", "NOT_COMPARED")


def failing_hazards(found: Iterable[SchemaHazard], is_strict: bool | None) -> list[SchemaHazard]:
    """Return all hazards with --strict, none with --no-strict, and otherwise those that alter stored values."""
    return [hazard for hazard in found if (hazard.alters_values if is_strict is None else is_strict)]


def hazards(new: Schema, earlier: Sequence[tuple[int, Schema]]) -> list[SchemaHazard]:
    """Return the hazards that `new` introduces. `earlier` is oldest first."""
    by_place: dict[tuple[str, str], SchemaHazard] = {}
    for version, old in reversed(earlier):
        changes = _changes(new, old)
        accepted = set(_changes(earlier[-1][1], old)) if changes else set()
        for change in (change for change in changes if change not in accepted):
            path = shortened(change.path, 1000)
            problem = change.problem.replace(READER, "the new schema").replace(WRITER, f"schema version {version}")
            message = f"{path}: {problem}" if path else problem
            by_place.setdefault((change.kind, path), SchemaHazard(version, change.kind, path, message))
    return list(islice(by_place.values(), MAX_DIFFERENCES))


def _changes(new: Any, old: Any) -> list[Mismatch]:
    changes: Iterable[Mismatch]
    if new is old or new.schema_type != old.schema_type:
        return []
    if new.schema_type == AVRO:
        from logctl.schemas.avro.value_changes import avro_value_changes

        changes = avro_value_changes(new.root, old.root)
    elif new.schema_type == JSON:
        from logctl.schemas.json_schema.value_changes import json_value_changes

        changes = json_value_changes(new.root, old.root)
    else:
        from logctl.schemas.protobuf.value_changes import protobuf_value_changes

        changes = protobuf_value_changes(new.files, old.files)
    return list(changes)
