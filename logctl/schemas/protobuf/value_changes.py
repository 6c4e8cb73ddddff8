"""The changes of a Protobuf schema that keep records readable, but put their values into other fields or cut them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto

from logctl.schemas.comparison import READER, WRITER, Mismatch
from logctl.schemas.meanings import bare_name, connect_scale_change, default_change
from logctl.schemas.protobuf.built_in import BUILT_IN_FILES
from logctl.schemas.protobuf.descriptors import messages_of, package_scope, scalar_name
from logctl.schemas.protobuf.options import OptionReader

_Field = FieldDescriptorProto
_SIGNED_32, _SIGNED_64 = range(-(2**31), 2**31), range(-(2**63), 2**63)
_RANGES: Final = {
    "bool": range(2),
    **dict.fromkeys(("int32", "sint32", "sfixed32", "enum"), _SIGNED_32),
    **dict.fromkeys(("int64", "sint64", "sfixed64"), _SIGNED_64),
    **dict.fromkeys(("uint32", "fixed32"), range(2**32)),
    **dict.fromkeys(("uint64", "fixed64"), range(2**64)),
}


def protobuf_value_changes(
    new: Sequence[FileDescriptorProto], old: Sequence[FileDescriptorProto]
) -> Iterator[Mismatch]:
    """Each side is a schema's imports followed by its own file. Types are matched by name."""
    (new_messages, new_enums), (old_messages, old_enums) = _declarations(new), _declarations(old)
    new_options, old_options = OptionReader(new), OptionReader(old)
    for name, message in new_messages.items():
        if (before := old_messages.get(name)) is not None:
            reserved = [range(span.start, span.end) for span in before.reserved_range]
            yield from _number_changes(name, "field", message.field, before.field, reserved)
            written = {field.number: field for field in before.field}
            for field in (field for field in message.field if field.number in written):
                path, source = f"{name}.{field.name}", written[field.number]
                yield from _type_changes(path, field, source)
                scales = new_options.parameter(field.options, "scale"), old_options.parameter(source.options, "scale")
                yield from connect_scale_change(path, *scales)
    for name, enum in new_enums.items():
        if (before := old_enums.get(name)) is not None:
            reserved = [range(span.start, span.end + 1) for span in before.reserved_range]
            yield from _number_changes(name, "value", enum.value, before.value, reserved)
            if enum.value and before.value and enum.value[0].number != before.value[0].number:
                yield from default_change(name, enum.value[0].name, before.value[0].name)


def _declarations(files: Sequence[FileDescriptorProto]) -> tuple[Mapping[str, Any], Mapping[str, Any]]:
    """Return the messages and the enums by name; the names of imported types have their package."""
    messages: dict[str, Any] = {}
    enums: dict[str, Any] = {}
    for file in (file for file in files if file.name not in BUILT_IN_FILES):
        scope = package_scope(file)
        own_scope = scope if file is files[-1] else ""
        holders: list[tuple[str, Any]] = [(scope, file), *messages_of(file)]
        for name, holder in holders:
            enums |= {f"{name}.{enum.name}".removeprefix(own_scope)[1:]: enum for enum in holder.enum_type}
        messages |= {name.removeprefix(own_scope)[1:]: message for name, message in messages_of(file)}
    return messages, enums


def _number_changes(
    path: str, noun: str, members: Sequence[Any], earlier: Sequence[Any], reserved: Sequence[range]
) -> Iterator[Mismatch]:
    """The members are the fields of a message or the values of an enum. Another spelling of a name is no change."""
    kept = {(bare_name(member.name), member.number) for member in members}
    kept &= {(bare_name(member.name), member.number) for member in earlier}
    kept_numbers = {number for _, number in kept}
    numbers = {bare_name(member.name): member.number for member in earlier}
    names = {member.number: member.name for member in earlier}
    for member in members:
        number, place = member.number, f"{path}.{member.name}"
        if (old_number := numbers.get(bare_name(member.name), number)) != number and (
            (bare_name(member.name), number) not in kept
        ):
            effect = f"gets the stored values of {names[number]}" if number in names else "loses its stored values"
            problem = f"the number is {old_number} in {WRITER} and {number} in {READER}, so the {noun} {effect}"
            yield Mismatch("NUMBER_CHANGED", place, problem)
        elif number in names and number not in kept_numbers:
            problem = (
                f"the number {number} belongs to {names[number]} in {WRITER}, and {READER} reads its stored values as "
                f"{member.name}; unless that is the same {noun} with a new name, take an unused number"
            )
            yield Mismatch("NUMBER_REUSED", place, problem)
        elif any(number in span for span in reserved):
            problem = f"the number {number} is reserved in {WRITER}, so older records may have other values under it"
            yield Mismatch("NUMBER_REUSED", place, problem)


def _type_changes(path: str, new: _Field, old: _Field) -> Iterator[Mismatch]:
    new_type, old_type = scalar_name(new), scalar_name(old)
    types = f"the type is {old_type} in {WRITER}, and {new_type} in {READER}"
    if new_type in _RANGES and old_type in _RANGES:
        readable, written = _RANGES[new_type], _RANGES[old_type]
        if readable.start > written.start or readable.stop < written.stop:
            yield Mismatch("TYPE_NARROWED", path, f"{types} changes numbers outside its range")
    elif (old_type, new_type) == ("bytes", "string"):
        yield Mismatch("TYPE_NARROWED", path, f"{types} refuses bytes that are not UTF-8")
    elif {old_type, new_type} == {"group", "message"}:
        yield Mismatch("GROUP_CHANGED", path, f"{types} has another encoding, so the stored values are skipped")
    if new_type == old_type == "enum" and new.type_name.rpartition(".")[2] != old.type_name.rpartition(".")[2]:
        problem = f"the enum is {old.type_name[1:]} in {WRITER}, and {READER} reads its numbers as {new.type_name[1:]}"
        yield Mismatch("ENUM_TYPE_CHANGED", path, problem)
    if old.label == _Field.LABEL_REPEATED != new.label:
        effect = "merges its messages" if new_type == "message" else "keeps only its last value"
        yield Mismatch("LIST_TO_SINGLE_VALUE", path, f"the field is repeated in {WRITER}, and {READER} {effect}")
    yield from default_change(path, _default(new), _default(old))


def _default(field: _Field) -> str | None:
    """Return the default of proto2, or None if the field has the zero value of its type."""
    zeros = ("",) if scalar_name(field) in ("string", "bytes") else ("", "0", "false")
    return None if field.default_value in zeros else field.default_value
