"""The types and fields of a field table (`schema.py`), which `codec.py` compiles."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from logctl.wire.schema import Struct, Versions


class Fixed(NamedTuple):
    """A type of fixed size: `code` is its letter in the struct module."""

    code: str
    size: int
    zero: object


class Sized(NamedTuple):
    """A string or a run of bytes behind its length."""

    name: str
    zero: object


class Array(NamedTuple):
    """A counted run of one type."""

    element: Type


Type = Fixed | Sized | Array | type["Struct"]


class Field:
    """One line of a field table. `tag` is set where `tagged` versions carry the field behind the struct, by number."""

    __slots__ = ("default", "name", "nullable", "tag", "tagged", "type", "versions")

    def __init__(
        self,
        type: Type,  # noqa: A002
        versions: Versions,
        nullable: Versions,
        tagged: Versions,
        tag: int,
        default: Any,
    ) -> None:
        self.type = type
        self.versions = versions
        self.nullable = nullable
        self.tagged = tagged
        self.tag = tag
        self.default = default
        self.name = ""

    def fresh_default(self) -> Any:
        """A value of its own: lists and structs are made anew."""
        if self.default is NEW_LIST:
            return []
        if self.default is NEW_STRUCT:
            assert isinstance(self.type, StructType)
            return self.type()
        return self.default


NEW_LIST: Final = object()
NEW_STRUCT: Final = object()
UNSET: Final = object()


class StructType(type):
    """Turns a field table into slots and leaves the constructor to be written at the first call."""

    fields: tuple[Field, ...]

    def __new__(mcs, name: str, bases: tuple[type, ...], body: dict[str, Any], **options: Any) -> StructType:
        table = []
        for key, value in list(body.items()):
            if isinstance(value, Field):
                value.name = key
                table.append(value)
                del body[key]
        body["__slots__"] = tuple(entry.name for entry in table)
        body["fields"] = tuple(table)
        cls = super().__new__(mcs, name, bases, body, **options)
        if table:
            cls.__init__ = _constructor_in_waiting(cls)  # type: ignore[misc]
        return cls


def _constructor_in_waiting(cls: StructType) -> Callable[..., None]:
    def first_call(self: Any, *values: Any, **named: Any) -> None:
        cls.__init__ = constructor = _constructor(cls)  # type: ignore[misc]
        constructor(self, *values, **named)

    return first_call


def _constructor(cls: StructType) -> Callable[..., None]:
    """def __init__(self, a=default, ...): plain assignments, lists and structs made afresh when not given."""
    space: dict[str, Any] = {"_unset": UNSET}
    parameters, lines = [], []
    for number, entry in enumerate(cls.fields):
        name = entry.name
        if entry.default is NEW_LIST or entry.default is NEW_STRUCT:
            parameters.append(f"{name}=_unset")
            space[f"_make{number}"] = list if entry.default is NEW_LIST else entry.type
            lines.append(f"    self.{name} = _make{number}() if {name} is _unset else {name}")
        else:
            space[f"_default{number}"] = entry.default
            parameters.append(f"{name}=_default{number}")
            lines.append(f"    self.{name} = {name}")
    source = f"def __init__(self, {', '.join(parameters)}):\n" + "\n".join(lines)
    exec(source, space)
    constructor: Callable[..., None] = space["__init__"]
    return constructor
