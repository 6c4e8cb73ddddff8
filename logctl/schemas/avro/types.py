"""The types of an Avro schema, as a graph: a use of a named type is the same object as its definition."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

PRIMITIVES = ("null", "boolean", "int", "long", "float", "double", "bytes", "string")
NO_DEFAULT: Any = object()
_LOGICAL_TYPES: Final = {
    ("int", "date"): "DATE",
    ("int", "time-millis"): "TIME",
    ("long", "time-micros"): "TIME",
    **{("long", f"{zone}timestamp-{unit}"): "TIMESTAMP" for zone in ("", "local-") for unit in ("millis", "micros")},
}


@dataclass(eq=False, slots=True, repr=False)
class AvroType:
    kind: str
    """A primitive's name, or record, enum, fixed, array, map or union."""
    name: str = ""
    """The full name of a record, an enum or a fixed."""
    aliases: tuple[str, ...] = ()
    doc: str | None = None
    fields: list[AvroField] = field(default_factory=list)
    is_error: bool = False
    symbols: tuple[str, ...] = ()
    default_symbol: str | None = None
    size: int = 0
    members: tuple[AvroType, ...] = ()
    """The branches of a union, or the one type of an array's items or of a map's values."""
    properties: dict[str, Any] = field(default_factory=dict)
    """Attributes that the specification does not define for the kind, and those of logical types."""

    @property
    def namespace(self) -> str:
        return self.name.rpartition(".")[0]

    @property
    def short_name(self) -> str:
        return self.name.rpartition(".")[2]


@dataclass(eq=False, slots=True, repr=False)
class AvroField:
    name: str
    type: AvroType
    doc: str | None
    default: Any
    order: str
    aliases: tuple[str, ...]
    properties: dict[str, Any]


def avro_logical_type(avro: AvroType) -> str:
    """DATE, TIME, TIMESTAMP or DECIMAL; empty for a type without a valid logical type of these."""
    logical = str(avro.properties.get("logicalType"))
    if logical == "decimal" and avro.kind in ("bytes", "fixed"):
        precision, scale = avro.properties.get("precision"), avro.properties.get("scale", 0)
        is_valid = type(precision) is int and type(scale) is int and precision > 0 and 0 <= scale <= precision
        return "DECIMAL" if is_valid else ""
    return _LOGICAL_TYPES.get((avro.kind, logical), "")
