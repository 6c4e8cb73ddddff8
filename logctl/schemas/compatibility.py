"""The seven compatibility levels: which versions a new schema is compared with, and in which direction."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from logctl.common.errors import UsageError
from logctl.schemas.comparison import READER, WRITER, Mismatch
from logctl.schemas.schema import Schema, shortened

BACKWARD = "BACKWARD"
FORWARD = "FORWARD"
LEVELS = ("NONE", BACKWARD, "BACKWARD_TRANSITIVE", FORWARD, "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE")

_DIRECTIONS = {"NONE": (), BACKWARD: (BACKWARD,), FORWARD: (FORWARD,), "FULL": (BACKWARD, FORWARD)}


@dataclass(frozen=True, slots=True)
class Incompatibility:
    version: int
    """The earlier version."""
    direction: str
    """BACKWARD: the new schema cannot read data of that version. FORWARD: that version cannot read new data."""
    kind: str
    """Confluent's name for the difference."""
    path: str
    """The field; empty for the schema as a whole."""
    message: str
    """Stands alone: it has the path and the version."""


def incompatibilities(level: str, new: Schema, earlier: Sequence[tuple[int, Schema]]) -> list[Incompatibility]:
    """`earlier` is oldest first; the result is newest first, and empty if the new schema is compatible."""
    if level not in LEVELS:
        raise UsageError(f"the compatibility level {shortened(level)} is not one of {', '.join(LEVELS)}")
    compared = earlier if level.endswith("_TRANSITIVE") else earlier[-1:]
    return [
        _incompatibility(version, direction, difference)
        for version, old in reversed(compared)
        for direction in _DIRECTIONS[level.removesuffix("_TRANSITIVE")]
        for difference in (_differences(new, old) if direction == BACKWARD else _differences(old, new))
    ]


def _differences(reader: Schema, writer: Schema) -> Sequence[Mismatch]:
    if reader.schema_type != writer.schema_type:
        problem = f"the schema type is {reader.schema_type} in {READER} and {writer.schema_type} in {WRITER}"
        return [Mismatch("SCHEMA_TYPE_CHANGED", "", problem)]
    return reader.differences(writer)


def _incompatibility(version: int, direction: str, difference: Mismatch) -> Incompatibility:
    new, old = "the new schema", f"schema version {version}"
    reader, writer = (new, old) if direction == BACKWARD else (old, new)
    problem = difference.problem.replace(READER, reader).replace(WRITER, writer)
    path = shortened(difference.path, 1000)
    return Incompatibility(version, direction, difference.kind, path, f"{path}: {problem}" if path else problem)
