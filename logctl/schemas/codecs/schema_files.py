"""The schema of records without a schema id, from a file: an Avro schema, or FILE:MESSAGE for what
`protoc --include_imports --descriptor_set_out=FILE` writes."""

from __future__ import annotations

from collections.abc import Sequence
from importlib import import_module
from typing import Any

from logctl.common.errors import UsageError
from logctl.common.files.text import decoded, read_bytes
from logctl.schemas.codecs.codec import Codec
from logctl.schemas.formats import AVRO, parse
from logctl.schemas.schema import require_library


def codec_of_file(location: str) -> Codec:
    """Raises UsageError for a file that is no schema."""
    from logctl.schemas.codecs.avro_codec import AvroCodec

    path, _, message = location.partition(":")
    data = read_bytes(path, "schema")
    try:
        if path.endswith(".proto"):
            raise ValueError(
                f"compile the schema first: protoc --include_imports --descriptor_set_out=schema.desc {path}"
            )
        if data.lstrip()[:1] in (b"{", b"[", b'"'):
            return AvroCodec([parse(AVRO, decoded(data, path)).text], has_id=False)
        return _protobuf(data, message)
    except (ValueError, UsageError) as error:
        raise UsageError(f"the schema {path} cannot be used: {error}") from None


def _protobuf(data: bytes, message: str) -> Codec:
    require_library("google.protobuf", "protobuf")
    from google.protobuf.descriptor_pb2 import FileDescriptorSet
    from google.protobuf.message import DecodeError

    from logctl.schemas.codecs.protobuf_codec import ProtobufCodec

    try:
        files = list(FileDescriptorSet.FromString(data).file)
    except DecodeError:
        raise ValueError("the file is neither an Avro schema nor output of protoc --descriptor_set_out") from None
    if not files or not (message or files[-1].message_type):
        raise ValueError("the schema defines no Protobuf message")
    name = message or f"{files[-1].package}.{files[-1].message_type[0].name}".removeprefix(".")
    try:
        return ProtobufCodec(_pool(files).FindMessageTypeByName(name).file, name)
    except KeyError:
        raise ValueError(f"the Protobuf schema has no message type {name}") from None


def _pool(files: Sequence[Any]) -> Any:
    """The files with what they import from Google's own, those that others import first."""
    from google.protobuf.descriptor_pool import DescriptorPool

    pool = DescriptorPool()
    given = {file.name: file for file in files}
    added: set[str] = set()

    def add(name: str) -> None:
        if name in added:
            return
        added.add(name)
        if name in given:
            for dependency in given[name].dependency:
                add(dependency)
            pool.AddSerializedFile(given[name].SerializeToString())
        elif name.startswith("google/protobuf/"):
            module = import_module(name.removesuffix(".proto").replace("/", ".") + "_pb2")
            for dependency in module.DESCRIPTOR.dependencies:
                add(dependency.name)
            pool.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
        else:
            raise ValueError(f"the schema imports {name}, which the descriptor set lacks; use protoc --include_imports")

    try:
        for file in files:
            add(file.name)
    except (TypeError, ImportError) as error:  # the pool raises TypeError for an inconsistent file
        raise ValueError(f"the Protobuf descriptor set cannot be loaded: {error}") from None
    return pool
