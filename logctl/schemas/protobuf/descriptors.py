"""Look-ups in file descriptors that the printer and the rules share."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool

from logctl.schemas.schema import InvalidSchema, shortened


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
        problem = str(error).removeprefix("Couldn't build proto file into descriptor pool: ")
        raise InvalidSchema(f"the Protobuf file descriptor is invalid: {shortened(problem, 400)}") from None
    return pool
