"""Sets the options of a Protobuf file that was read from text.

An option that nothing defines, or whose value does not fit, is kept as text in `uninterpreted_option`.
"""

from __future__ import annotations

import math
from array import array
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from google.protobuf import text_encoding, text_format
from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FieldOptions, FileDescriptorProto
from google.protobuf.message import DecodeError
from google.protobuf.message_factory import GetMessageClass

from logctl.schemas.protobuf.descriptors import GROUP_OPTION, scalar_name
from logctl.schemas.protobuf.grammar import OptionMembers, WrittenOption
from logctl.schemas.protobuf.loading import options_pool
from logctl.schemas.protobuf.scanner import NAME, integer_of, unescaped
from logctl.schemas.schema import shortened

_Field = FieldDescriptorProto
_RESERVED = ("uninterpreted_option", "features")


class OptionInterpreter:
    """`resolve` returns the full name of an extension for a name and its scope, or None. All names are resolved at
    once, because that may add imports."""

    def __init__(self, options: Sequence[WrittenOption], resolve: Callable[[str, str], str | None]) -> None:
        self._resolve = resolve
        self._options = [(option, self._text_format(option)) for option in options]

    def apply(self, files: Sequence[FileDescriptorProto]) -> list[str]:
        """Sets the options in the last of `files`, and returns warnings."""
        pool = options_pool(files) if any("[" in text for _, text in self._options) else None
        kept: dict[str, None] = {}
        for option, text in self._options:
            if not (_set_field_property(option) or _merge(option, text, pool)):
                name = ".".join(option.path)
                option.owner.options.uninterpreted_option.add(aggregate_value=f"{name} = {_spelled(option.value)}")
                kept[name] = None
        return [f"the option {shortened(name)} is not defined, or its value does not fit" for name in kept]

    def _text_format(self, option: WrittenOption) -> str:
        def qualified(name: str) -> str:
            if name[0] not in "([" or "/" in name:
                return name
            return f"[{(self._resolve(name[1:-1], option.scope) or name[1:-1]).removeprefix('.')}]"

        names = " { ".join(map(qualified, option.path))
        return f"{names}: {_spelled(option.value, qualified)}{' }' * (len(option.path) - 1)}"


def _spelled(value: Any, qualified: Callable[[str], str] = str) -> str:
    if isinstance(value, OptionMembers):
        members = ", ".join(f"{qualified(name)}: {_spelled(member, qualified)}" for name, member in value)
        return f"{{ {members} }}" if members else "{}"
    return value if isinstance(value, str) else f"[{', '.join(_spelled(item, qualified) for item in value)}]"


def _merge(option: WrittenOption, text: str, pool: Any) -> bool:
    """Returns whether the option is defined and its value fits."""
    if option.path[0] in _RESERVED or (option.path[0] == "map_entry" and option.value != "false"):
        return False
    options = option.owner.options
    try:
        name = options.DESCRIPTOR.full_name
        parsed = (GetMessageClass(pool.FindMessageTypeByName(name)) if pool else type(options))()
        text_format.Merge(text, parsed, descriptor_pool=pool)
        # As in generated code, whose descriptors must find the same schema.
        if not any(field.GetOptions().retention == FieldOptions.RETENTION_SOURCE for field, _ in parsed.ListFields()):
            options.MergeFromString(parsed.SerializePartialToString())
    except text_format.Error, DecodeError, KeyError, ValueError, TypeError:
        return False
    return True


def _set_field_property(option: WrittenOption) -> bool:
    """Sets what is written as an option of a field and is none in a descriptor. Returns whether it did."""
    field, value = option.owner, option.value
    if not isinstance(field, _Field) or not isinstance(value, str):
        return False
    with suppress(ValueError):
        if option.path == ["json_name"]:
            field.json_name = _bytes(value).decode()
            return True
        if option.path == ["default"]:
            field.default_value = _default(scalar_name(field), value)
            return True
    if option.path == [GROUP_OPTION] and value == "true" and field.type == _Field.TYPE_MESSAGE:
        field.type = _Field.TYPE_GROUP
        return True
    return False


def _bytes(literal: str) -> bytes:
    return unescaped(literal[1:-1] if literal.startswith('"') else literal)


def _default(type_name: str, literal: str) -> str:
    """Returns a default as protoc writes it into a descriptor. Raises ValueError."""
    if type_name in ("string", "bytes"):
        return _bytes(literal).decode() if type_name == "string" else text_encoding.CEscape(_bytes(literal), False)
    integer = integer_of(literal)
    if type_name in ("float", "double"):
        return _float_text(float(integer or literal), "f" if type_name == "float" else "d")
    if ("int" in type_name or "fixed" in type_name) and integer is not None:
        return str(integer)
    if (type_name == "enum" and NAME.fullmatch(literal)) or (type_name == "bool" and literal in ("true", "false")):
        return literal
    raise ValueError(literal)


def _float_text(number: float, code: str) -> str:
    number = array(code, [number])[0]
    short, exact = (f"{number:.{digits}g}" for digits in ((6, 9) if code == "f" else (15, 17)))
    return short if math.isnan(number) or array(code, [float(short)])[0] == number else exact
