"""Parses a Protobuf schema from .proto text or from a FileDescriptorProto in base64.

Both forms take one path: a descriptor is printed as text, the text is compiled, and the canonical text is printed from
the result. So both forms of a schema have the same text, and protoc has accepted each stored schema.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Self

from google.protobuf.descriptor import FileDescriptor
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import DecodeError

from logctl.schemas.comparison import Mismatch
from logctl.schemas.protobuf.compiler import compile_source
from logctl.schemas.protobuf.descriptors import messages_of, pool_of
from logctl.schemas.protobuf.options import OptionReader, string_literal
from logctl.schemas.protobuf.printer import ProtoPrinter
from logctl.schemas.protobuf.rules import file_differences
from logctl.schemas.protobuf.scanner import scan
from logctl.schemas.schema import MAX_NAME_LENGTH, InvalidSchema, Schema, check_size, references_by_name, shortened

_BASE64 = re.compile(r"[A-Za-z0-9+/][A-Za-z0-9+/\r\n]*+={0,2}")


class ProtobufSchema(Schema):
    schema_type = "PROTOBUF"

    def __init__(self, text: str, references: tuple[tuple[str, Self], ...]) -> None:
        self.references = references
        by_name = references_by_name(references)
        is_descriptor = _BASE64.fullmatch(text.strip())
        self.files = _compile_descriptor(text, by_name) if is_descriptor else compile_source(text, by_name)
        """The imported files, each after its own imports, and last this schema's file. Not to be modified."""
        self.file = self.files[-1]
        options = OptionReader(self.files)
        self.text = ProtoPrinter(self.files, options, normalize=False).text()
        self._normalized_text = ProtoPrinter(self.files, options, normalize=True).text()
        # A registry may store this text, which is longer than the given one, and must be able to parse it again.
        check_size(self._normalized_text, "the normalized text of the schema")
        scan(self._normalized_text)

    @property
    def normalized_text(self) -> str:
        return self._normalized_text

    @property
    def serialized(self) -> str:
        """The FileDescriptorProto in base64."""
        return base64.b64encode(self.file.SerializeToString()).decode()

    @cached_property
    def descriptor(self) -> FileDescriptor:
        """For codecs, in a pool of its own with all imports. Raises InvalidSchema if the library refuses the file."""
        descriptor: FileDescriptor = pool_of(self.files).FindFileByName(self.file.name)
        return descriptor

    def differences(self, writer: Self) -> Sequence[Mismatch]:
        return file_differences(self.files, writer.files)


def _compile_descriptor(text: str, references: Mapping[str, Schema]) -> list[FileDescriptorProto]:
    file = _decode(text)
    imports = "".join(f"import {string_literal(name)};" for name in file.dependency)
    try:
        *files, importing = compile_source(imports, references)
        file.name = importing.name
        files.append(file)
        source = _source(files)
        check_size(source, "the schema, converted from its Protobuf file descriptor to .proto text,")
        return compile_source(source, references)
    except InvalidSchema as error:
        # The line is one of a text that the sender has never seen.
        raise InvalidSchema(error.reason, where=error.where and "in the Protobuf descriptor") from None


def _decode(text: str) -> FileDescriptorProto:
    try:
        file = FileDescriptorProto.FromString(base64.b64decode(text.strip() + "=="))
    except (ValueError, DecodeError):
        file = FileDescriptorProto()
    if not file.ListFields():
        raise InvalidSchema("line 1: the schema is neither .proto text nor a FileDescriptorProto in base64")
    if file.syntax not in ("", "proto2", "proto3"):
        syntax = shortened(str(file.syntax))
        raise InvalidSchema(f'the Protobuf schema has the unsupported syntax "{syntax}"; use proto2 or proto3')
    if any(len(name) > 2 * MAX_NAME_LENGTH for name, _ in messages_of(file)):
        problem = f"the fully qualified name of a Protobuf message is longer than {MAX_NAME_LENGTH} characters"
        raise InvalidSchema(f"in the Protobuf descriptor: {problem}")
    return file


def _source(files: list[FileDescriptorProto]) -> str:
    pool_of(files)
    try:
        return ProtoPrinter(files, OptionReader(files), normalize=False).text()
    except (LookupError, ValueError, TypeError) as error:
        problem = (
            "the schema cannot be converted to .proto text; check its map fields, group fields and names "
            f"(the converter failed with: {shortened(str(error))})"
        )
        raise InvalidSchema(f"in the Protobuf descriptor: {problem}") from None
