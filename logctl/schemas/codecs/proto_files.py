"""Protobuf schemas from local files: .proto text with its imports, or what `protoc --descriptor_set_out` writes."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache, partial
from importlib import import_module
from pathlib import Path
from typing import Any

from google.protobuf import message_factory
from google.protobuf.descriptor_pb2 import FileDescriptorSet
from google.protobuf.descriptor_pool import DescriptorPool
from google.protobuf.message import DecodeError
from google.protobuf.unknown_fields import UnknownFieldSet

from logctl.common.files.text import read_text
from logctl.schemas.codecs.codec import DecodedData
from logctl.schemas.codecs.protobuf_codec import ProtobufCodec
from logctl.schemas.formats import PROTOBUF, InvalidSchema, parse
from logctl.schemas.protobuf.built_in import BUILT_IN_FILES
from logctl.schemas.protobuf.grammar import read_file
from logctl.schemas.schema import check_size

_CHOICE = "choose the message as FILE:MESSAGE"


class FileMessages:
    """The codec of a local Protobuf schema. `name`: the chosen message; if empty, the message indexes select it, and
    without those it is the file's first. `has_indexes`: the payloads begin with message indexes."""

    def __init__(self, file: Any, name: str, *, has_indexes: bool) -> None:
        self.chosen, self._has_indexes, self._is_named = "", has_indexes, bool(name)
        self._plain_codec = cache(partial(ProtobufCodec, file))
        if name or not has_indexes:
            self.chosen = ProtobufCodec(file).message_named(name)
            self._class = message_factory.GetMessageClass(file.pool.FindMessageTypeByName(self.chosen))
        only = "" if has_indexes else self.chosen
        self._codec = ProtobufCodec(file, only, is_local=True, expected=self.chosen)
        self._advice = "" if name or has_indexes or len(file.message_types_by_name) == 1 else f"; {_CHOICE}"

    def decode(self, payload: bytes) -> DecodedData:
        self.indexed_class(payload)
        try:
            return self._codec.decode(payload)
        except ValueError as error:
            raise ValueError(f"{error}{self._advice}") from None

    def readable(self, payload: bytes) -> Any:
        """Fields that the file lacks are left out, unless they show that the data is another message."""
        message_class, position = self.indexed_class(payload)
        document, message = self._codec.readable(payload), message_class()
        message.MergeFromString(payload[position:])
        unknown: Any = UnknownFieldSet(message)
        numbers = {field.field_number for field in unknown}
        defined = {field.number for field in message.DESCRIPTOR.fields if field.enum_type is None}
        if numbers & defined or (numbers and not message.ListFields()):
            name = message.DESCRIPTOR.full_name
            raise ValueError(f"the record data does not match the Protobuf message {name}{self._advice}")
        return document

    def encode(self, document: Any, message: str = "") -> bytes:
        """`message` counts unless the location named a message."""
        if message and not (self._is_named or self._has_indexes):
            return self._plain_codec(self._codec.message_named(message)).encode(document)
        return self._codec.encode(document, self.chosen or message)

    def message_types(self) -> list[Any]:
        return self._codec.message_types()

    def indexed_class(self, payload: bytes) -> tuple[Any, int]:
        """Return the class of the payload's message, and the position of that message."""
        if not self._has_indexes:
            return self._class, 0
        message_class, position = self._codec.indexed_class(payload)
        name = message_class.DESCRIPTOR.full_name
        if self.chosen not in ("", name):
            raise ValueError(f"the record's message index selects the Protobuf message {name}, not {self.chosen}")
        return message_class, position


def defining_file(file: Any, message: str) -> Any:
    """Return the imported file that defines a message of this full name, or else the given file."""
    try:
        return file.pool.FindMessageTypeByName(message).file
    except KeyError:
        return file


def compiled_file(path: str, folders: Sequence[str]) -> Any:
    """Return the descriptor of a .proto file. An import is looked for in `folders`, beside that file, and beside the
    importing file. Raises ValueError and UsageError."""
    roots = [*map(Path, folders), Path(path).parent]
    if missing := [folder for folder in folders if not Path(folder).is_dir()]:
        raise ValueError(f"the include path {missing[0]} is not a folder")
    parsed: dict[Path, Any] = {}

    def located(name: str, importer: Path) -> Path:
        places = list(dict.fromkeys([*roots, importer.parent]))
        for place in places:
            if (place / name).is_file():
                return place / name
        raise ValueError(
            f'{importer} imports "{name}", which is not in {", ".join(map(str, places))}; '
            "name the folder where that path begins with --proto-path or the property logctl.proto.path"
        )

    def schema_of(file: Path, importers: tuple[Path, ...]) -> Any:
        identity = file.resolve()
        if identity in importers:
            raise ValueError(f"the imports of {file} form a cycle")
        if identity not in parsed:
            text = read_text(str(file), "schema")
            try:
                check_size(text)
                names = [name for name in read_file(text).file.dependency if name not in BUILT_IN_FILES]
                imports = [(name, schema_of(located(name, file), (*importers, identity))) for name in names]
                parsed[identity] = parse(PROTOBUF, text, imports)
            except InvalidSchema as error:
                raise ValueError(f"{file}, {error.message}" if importers else error.message) from None
        return parsed[identity]

    return schema_of(Path(path), ()).source_descriptor


def last_file(descriptor_set: bytes) -> Any:
    """Return the descriptor of the set's last file. Raises ValueError."""
    try:
        files = list(FileDescriptorSet.FromString(descriptor_set).file)
    except DecodeError:
        files = []
    if not files:
        raise ValueError("the file is no Avro schema, .proto file or output of protoc --descriptor_set_out")
    return _pool(files).FindFileByName(files[-1].name)


def _pool(files: Sequence[Any]) -> Any:
    """The files with what they import from Google's own, those that others import first."""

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
