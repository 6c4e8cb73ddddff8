"""Makes file descriptors that a Protobuf library loads, from those of schemas that a registry accepts."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from google.protobuf.descriptor_pb2 import DescriptorProto, FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool

from logctl.schemas.protobuf.built_in import OPTIONS_FILE
from logctl.schemas.protobuf.descriptors import copy_of, json_name, nested_in, pool_of, scopes_of
from logctl.schemas.schema import InvalidSchema, shortened


def in_index_order(file: FileDescriptorProto, uncounted: Collection[str]) -> FileDescriptorProto:
    """Returns a copy in which the `uncounted` messages stand last, so that a message's position is its index."""
    file = copy_of(file)
    for scope, owner in reversed(scopes_of(file)):
        nested_in(owner).sort(key=lambda message, scope=scope: f"{scope}.{message.name}" in uncounted)
    return file


def loadable(files: Sequence[FileDescriptorProto]) -> tuple[list[FileDescriptorProto], list[str]]:
    """Returns copies without what libraries refuse and the wire format does not depend on, and warnings about the
    last file."""
    copies = [copy_of(file) for file in files]
    names = {file.name for file in files}
    moved: dict[str, str] = {}
    symbols: set[str] = set()
    warnings: list[str] = []
    for file in copies:
        _keep_imports(file, names)
        _drop_uninterpreted(file)
        warnings = []
        for scope, owner in reversed(scopes_of(file)):
            warnings += _repair_enums(file, scope, owner, symbols, moved)
            if owner is not file:
                warnings += _repair_fields(file, owner)
        for _, owner in scopes_of(file) if moved else ():
            for field in (*getattr(owner, "field", ()), *owner.extension):
                if field.type_name in moved:
                    field.type_name = moved[field.type_name]
    return copies, warnings


def options_pool(files: Sequence[FileDescriptorProto]) -> DescriptorPool | None:
    """Returns a pool with the custom options, if the files can define any and can be loaded."""
    try:
        return pool_of(loadable(files)[0]) if any(file.name == OPTIONS_FILE for file in files) else None
    except InvalidSchema:
        return None


def _keep_imports(file: FileDescriptorProto, names: Collection[str]) -> None:
    kept = {name: index for index, name in enumerate(dict.fromkeys(filter(names.__contains__, file.dependency)))}
    for indexes in (file.public_dependency, file.weak_dependency):
        indexes[:] = sorted({kept[file.dependency[index]] for index in indexes if file.dependency[index] in kept})
    file.dependency[:] = kept


def _drop_uninterpreted(owner: Any) -> None:
    for field, value in owner.ListFields():
        if field.name == "options":
            value.ClearField("uninterpreted_option")
        elif field.message_type is not None and field.name != "source_code_info":
            for member in value:
                _drop_uninterpreted(member)


def _repair_enums(
    file: FileDescriptorProto, scope: str, owner: Any, symbols: set[str], moved: dict[str, str]
) -> Iterator[str]:
    """The values of an enum share its scope. An enum whose value has a taken name moves into a message of its own,
    which `moved` notes."""
    messages = nested_in(owner)
    members = (*messages, *owner.enum_type, *getattr(owner, "field", ()))
    symbols.update(f"{scope}.{member.name}" for member in members)
    leaving = []
    for index, enum in enumerate(owner.enum_type):
        if not enum.value or (file.syntax == "proto3" and enum.value[0].number):
            yield f"the enum {shortened(enum.name)} does not begin with the value 0"
            if all(value.number for value in enum.value):
                enum.value.add(name=f"{enum.name}_UNSPECIFIED_", number=0)
            enum.value.sort(key=lambda value: value.number != 0)
        names = {f"{scope}.{value.name}" for value in enum.value}
        if taken := names & symbols:
            yield f"the name {shortened(min(taken)[1:])} of a value of the enum {shortened(enum.name)} is used twice"
            holder = messages.add(name=f"{enum.name}_Scope_", enum_type=[enum])
            holder.enum_type[0].name += "_" * (f"{scope}.{enum.name}" in names)
            moved[f"{scope}.{enum.name}"] = f"{scope}.{holder.name}.{holder.enum_type[0].name}"
            leaving.append(index)
        else:
            symbols |= names
    for index in reversed(leaving):
        del owner.enum_type[index]


def _repair_fields(file: FileDescriptorProto, message: DescriptorProto) -> Iterator[str]:
    names = {field.name for field in message.field}
    for field in message.field:
        name = field.json_name or json_name(field.name)
        if name != field.name and name in names:
            yield f"two fields of {shortened(message.name)} have the JSON name {shortened(name)}"
            field.json_name = field.name
        names.add(name)
        if field.HasField("default_value") and (file.syntax == "proto3" or field.label == field.LABEL_REPEATED):
            yield f"the default of the field {shortened(field.name)} has no effect"
            field.ClearField("default_value")
    used = sorted({field.oneof_index for field in message.field if field.HasField("oneof_index")})
    if len(used) < len(message.oneof_decl):
        yield f"a oneof of {shortened(message.name)} has no fields"
        positions = {old: new for new, old in enumerate(used)}
        for index in sorted(set(range(len(message.oneof_decl))) - set(used), reverse=True):
            del message.oneof_decl[index]
        for field in message.field:
            if field.HasField("oneof_index"):
                field.oneof_index = positions[field.oneof_index]
