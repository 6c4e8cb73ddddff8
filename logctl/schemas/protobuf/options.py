"""Options and literals of a descriptor as .proto text."""

from __future__ import annotations

from array import array
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import DecodeError, Message
from google.protobuf.message_factory import GetMessageClass

from logctl.schemas.protobuf.loading import options_pool
from logctl.schemas.schema import InvalidSchema

_ESCAPES = {'"': '\\"', "\\": "\\\\", "\n": "\\n", "\r": "\\r", "\t": "\\t"}


class OptionReader:
    """A custom option is an extension, which only a pool with the schema's imports can decode."""

    def __init__(self, files: Sequence[FileDescriptorProto]) -> None:
        self.pool = options_pool(files)

    def read(self, options: Message) -> Iterator[tuple[Any, str]]:
        """Each option's field and its value as text, sorted by name; a repeated option occurs once per value."""
        if not options.SerializePartialToString():
            return
        for field, value in sorted(self._decoded(options).ListFields(), key=_by_name):
            if field.is_extension or field.name != "uninterpreted_option":
                yield from ((field, text) for text in _values(field, value))

    def parameter(self, options: Message, name: str) -> str | None:
        """Returns a parameter in Confluent's option `field_meta`."""
        if not options.SerializePartialToString():
            return None
        for field, value in self._decoded(options).ListFields():
            if field.full_name == "confluent.field_meta" and name in getattr(value, "params", ()):
                return str(value.params[name])
        return None

    def _decoded(self, options: Message) -> Message:
        if self.pool is None:
            return options
        name = options.DESCRIPTOR.full_name
        try:
            return GetMessageClass(self.pool.FindMessageTypeByName(name)).FromString(options.SerializePartialToString())
        except DecodeError, KeyError:
            raise InvalidSchema(f"a custom option in {name} has a value that cannot be decoded") from None


def string_literal(value: str | bytes) -> str:
    text = value if isinstance(value, str) else value.decode(errors="surrogateescape")
    return '"' + "".join(_ESCAPES.get(char) or (char if char.isprintable() else _octal(char)) for char in text) + '"'


def number_literal(text: str) -> str:
    """Wire, the parser of Confluent's Java client, refuses a plus sign in an exponent."""
    return text.replace("e+", "e")


def _octal(char: str) -> str:
    return "".join(f"\\{byte:03o}" for byte in char.encode(errors="surrogateescape"))


def _by_name(item: tuple[Any, Any]) -> tuple[bool, str]:
    return item[0].is_extension, item[0].full_name


def _is_repeated(value: Any) -> bool:
    return not isinstance(value, Message | str | bytes | int | float)


def _values(field: Any, value: Any) -> list[str]:
    if isinstance(value, Mapping):
        key_field, value_field = field.message_type.fields
        return [
            f"{{ key: {_value(key_field, key)}, value: {_value(value_field, value[key])} }}" for key in sorted(value)
        ]
    return [_value(field, item) for item in (value if _is_repeated(value) else [value])]


def _value(field: Any, value: Any) -> str:
    if isinstance(value, Message):
        members = ", ".join(_member(*item) for item in value.ListFields())
        return f"{{ {members} }}" if members else "{}"
    if isinstance(value, str | bytes):
        return string_literal(value)
    if field.enum_type is not None and value in field.enum_type.values_by_number:
        return str(field.enum_type.values_by_number[value].name)
    return number_literal(_shortest_float(value) if field.type == field.TYPE_FLOAT else repr(value).lower())


def _shortest_float(value: float) -> str:
    """The fewest digits that give this number of 32 bits."""
    spellings = (repr(float(f"{value:.{digits}g}")) for digits in range(1, 10))
    return next((text for text in spellings if array("f", [float(text)])[0] == value), repr(value))


def _member(field: Any, value: Any) -> str:
    name = field.message_type.name if field.type == field.TYPE_GROUP else field.name
    text = ", ".join(_values(field, value))
    return f"{f'[{field.full_name}]' if field.is_extension else name}: {f'[{text}]' if _is_repeated(value) else text}"
