"""Look-ups in file descriptors."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from typing import Any

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool

from logctl.schemas.schema import InvalidSchema, shortened

MAX_FIELD_NUMBER = 2**29 - 1
MAX_ENUM_NUMBER = 2**31 - 1
GROUP_OPTION = "(logctl.group)"
"""Marks a field as a group whose message the text declares, for which the language has no syntax."""


def copy_of(file: FileDescriptorProto) -> FileDescriptorProto:
    copy = FileDescriptorProto()
    copy.CopyFrom(file)
    return copy


def package_scope(file: FileDescriptorProto) -> str:
    """Full names have a leading dot, as in a field's `type_name`."""
    return f".{file.package}" if file.package else ""


def messages_of(file: FileDescriptorProto) -> Iterator[tuple[str, DescriptorProto]]:
    """All messages by full name, each before its nested messages."""
    return _messages(package_scope(file), file.message_type)


def _messages(scope: str, messages: Iterable[DescriptorProto]) -> Iterator[tuple[str, DescriptorProto]]:
    for message in messages:
        name = f"{scope}.{message.name}"
        yield name, message
        yield from _messages(name, message.nested_type)


def scopes_of(file: FileDescriptorProto) -> list[tuple[str, Any]]:
    """The file and all its messages, by the full name of their scope."""
    return [(package_scope(file), file), *messages_of(file)]


def nested_in(owner: Any) -> Any:
    """The messages directly in a file or a message."""
    return owner.message_type if isinstance(owner, FileDescriptorProto) else owner.nested_type


def message_indexes(file: FileDescriptorProto, uncounted: Collection[str] = ()) -> dict[str, tuple[int, ...]]:
    """Returns the indexes of the messages that a record can have, by full name. The `uncounted` messages are left out
    with their nested messages."""
    indexes: dict[str, tuple[int, ...]] = {package_scope(file): ()}
    for scope, owner in scopes_of(file):
        counted = [message for message in nested_in(owner) if f"{scope}.{message.name}" not in uncounted]
        for index, message in enumerate(counted if scope in indexes else ()):
            if not message.options.map_entry:
                indexes[f"{scope}.{message.name}"] = (*indexes[scope], index)
    del indexes[package_scope(file)]
    return indexes


def only_import(file: FileDescriptorProto) -> str:
    """Returns the name of the import of a file that consists of one public import, or an empty string. For Java, such a
    schema stands for the imported file."""
    is_empty = not (file.message_type or file.enum_type or file.service or file.extension)
    return file.dependency[0] if is_empty and len(file.dependency) == len(file.public_dependency) == 1 else ""


def is_entry_shaped(message: DescriptorProto) -> bool:
    """Whether the message has the fields of a map's entry, and no other members."""
    fields = [(field.name, field.number, field.label) for field in message.field]
    optional = FieldDescriptorProto.LABEL_OPTIONAL
    members = {field.name for field, _ in message.ListFields()} - {"name", "field", "options"}
    return fields == [("key", 1, optional), ("value", 2, optional)] and not members


def impliable(file: FileDescriptorProto) -> set[str]:
    """Returns the full names of the messages that a map field or a group can stand for."""
    messages = dict(messages_of(file))
    uses: Counter[str] = Counter()
    names = set()
    for scope, owner in scopes_of(file):
        for field in (*getattr(owner, "field", ()), *owner.extension):
            message = messages.get(field.type_name)
            if message is None:
                continue
            is_group = field.type == field.TYPE_GROUP
            uses[field.type_name] += is_group or message.options.map_entry
            is_map = message.options.map_entry and field.label == field.LABEL_REPEATED and not field.extendee
            fits = field.name == message.name.lower() if is_group else is_map and is_entry_shaped(message)
            if fits and field.type_name == f"{scope}.{message.name}":
                names.add(field.type_name)
    return {name for name in names if uses[name] == 1}


def displaced(file: FileDescriptorProto, implied: Collection[str]) -> str:
    """Returns the first message whose index depends on whether the `implied` messages count, or an empty string."""
    scopes = set()
    for name, message in messages_of(file):
        if name in implied:
            scopes.add(name.rpartition(".")[0])
        elif name.rpartition(".")[0] in scopes and not message.options.map_entry:
            return name
    return ""


def json_name(name: str) -> str:
    """Returns the JSON name of a field that sets none."""
    first, *others = name.split("_")
    return first + "".join(word[:1].upper() + word[1:] for word in others)


def oneof_index(field: FieldDescriptorProto) -> int | None:
    """None also for the oneof that protoc makes for an optional field of proto3."""
    return field.oneof_index if field.HasField("oneof_index") and not field.proto3_optional else None


def scalar_name(field: FieldDescriptorProto) -> str:
    return FieldDescriptorProto.Type.Name(field.type).removeprefix("TYPE_").lower()


def pool_of(files: Iterable[FileDescriptorProto]) -> DescriptorPool:
    pool = DescriptorPool()
    try:
        for file in files:
            pool.AddSerializedFile(file.SerializeToString())
    except (TypeError, ValueError) as error:
        problem = str(error).removeprefix("Couldn't build proto file into descriptor pool: ").strip()
        raise InvalidSchema(f"the Protobuf file descriptor is invalid: {shortened(problem, 400)}") from None
    return pool
