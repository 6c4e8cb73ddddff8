"""Parses a Protobuf schema from .proto text or from a FileDescriptorProto in base64.

A record names its message by position. Writers that send a descriptor count the types that map fields and groups
imply; Java counts the messages that the text declares. So a descriptor is stored as a text that declares these types,
and the indexes of a stored text are those of its declared messages.

The exception is a text of release 0.3, which wrote `map<>` for both forms and counted the implied types. Where
that changes an index, such a text is recognised by its layout: it has no blank line between an implied type and a later
message. Confluent, Karapace and later releases write one.
"""

from __future__ import annotations

import base64
import copy
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Self

from google.protobuf import text_encoding
from google.protobuf.descriptor import FileDescriptor
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.message import DecodeError

from logctl.schemas.comparison import Mismatch
from logctl.schemas.protobuf.built_in import BUILT_IN_FILES
from logctl.schemas.protobuf.descriptors import (
    copy_of,
    displaced,
    impliable,
    message_indexes,
    messages_of,
    oneof_index,
    only_import,
    pool_of,
    scopes_of,
)
from logctl.schemas.protobuf.linker import link, own_name, with_imports
from logctl.schemas.protobuf.loading import in_index_order, loadable
from logctl.schemas.protobuf.options import OptionReader
from logctl.schemas.protobuf.printer import ProtoPrinter
from logctl.schemas.protobuf.rules import file_differences
from logctl.schemas.schema import (
    MAX_NAME_LENGTH,
    InvalidSchema,
    RequestedSchema,
    Schema,
    all_references,
    check_size,
    references_by_name,
    shortened,
)

_BASE64 = re.compile(r"[A-Za-z0-9+/][A-Za-z0-9+/\r\n]*+={0,2}")
_OPTIONS = re.compile(r"^ *option .*\n| \[.*", re.MULTILINE)


class ProtobufSchema(Schema):
    schema_type = "PROTOBUF"
    _groups_as_messages = False

    def __init__(self, text: str, references: tuple[tuple[str, Self], ...]) -> None:
        self.references = references
        imports = _referenced_files(references)
        self._is_descriptor = bool(_BASE64.fullmatch(text.strip()))
        try:
            linked = link(_descriptor_text(text, imports) if self._is_descriptor else text, imports)
        except InvalidSchema as error:
            if not (self._is_descriptor and error.where):
                raise
            # The line is one of a text that the sender has never seen.
            raise InvalidSchema(error.reason, where="in the Protobuf descriptor") from None
        self.files = linked.files
        """The imported files, each after its own imports, and last this schema's file. Not to be modified."""
        self.file = self.files[-1]
        self._linked = linked
        self._options = OptionReader(self.files)
        self._displaced = displaced(self.file, linked.implied)
        is_ambiguous = bool(self._displaced) and impliable(self.file) <= linked.implied
        self._counts_implied = is_ambiguous and any(
            _has_layout(text, self._print(linked.implied, normalize, gap=False)) for normalize in (False, True)
        )
        self.text = self._print(linked.implied, gap=not self._counts_implied)
        self._normalized_text = self._print(linked.implied, normalize=True, gap=not self._counts_implied)
        # A registry may store this text, which is longer than the given one, and must be able to parse it again.
        check_size(self._normalized_text, "the normalized text of the schema")

    @property
    def normalized_text(self) -> str:
        """Keeps the index of each message."""
        return self._normalized_text

    def identities(self, normalize: bool) -> list[str]:
        """A text of 0.3 has no other form: Java's deserializer would misread a writer that counts as it does."""
        own = super().identities(normalize)
        return own if self._counts_implied else [*own, self._shape(normalize)]

    def as_request(self, normalize: bool, client_normalizes: bool) -> RequestedSchema:
        possible = impliable(self.file)
        declared = set() if self._is_descriptor else possible - self._linked.implied
        if client_normalizes and (entries := declared - _groups(self.file)):
            # With normalize.schemas, Java's serializer does not count the entry types that its text declares.
            identities = type(self)(self._print(entries | self._linked.implied), self.references).identities(normalize)
            return RequestedSchema(identities[0], identities)
        text = self._normalized_text if normalize else self.text
        # The clients of 0.3, which stored this text, sent no text that declares entry types.
        earlier = [] if declared else [self._print(possible, normalize, gap=False)]
        if self._counts_implied:
            text = self._print(_implied_by_descriptor(self.file), normalize)
        return RequestedSchema(text, [text, *earlier, self._shape(normalize)])

    def import_identities(self, normalize: bool) -> dict[str, str]:
        identities = {
            name: schema._unindexed(normalize) for name, schema in references_by_name(self.references).items()
        }
        if self._indexed is not self:
            identities[only_import(self.file)] = self._indexed.identities(normalize)[-1]
        return identities

    def for_registry(self) -> Self:
        """Java's serializer sends a group as a field of a nested message type."""
        schema = copy.copy(self)
        schema._groups_as_messages = True
        return schema

    @cached_property
    def java_messages(self) -> dict[tuple[int, ...], str]:
        """For a text of 0.3, the full names of the messages that Java gives other indexes, by Java's indexes."""
        schema = self._indexed
        if not schema._counts_implied:
            return {}
        own, of_java = message_indexes(schema.file), message_indexes(schema.file, schema._linked.implied)
        return {indexes: name[1:] for name, indexes in of_java.items() if indexes != own[name]}

    @property
    def ambiguity(self) -> str:
        if not self.java_messages:
            return ""
        names = shortened(", ".join(self.java_messages.values()), 200)
        return (
            "an earlier release of logctl stored this schema in a form in which Java's clients and other clients "
            f"misread each other's records of these message types: {names}"
        )

    @cached_property
    def warnings(self) -> list[str]:  # type: ignore[override]
        warnings = [*self._linked.warnings, *self._loadable[1], *_misread_defaults(self.file)]
        try:
            self.descriptor  # noqa: B018
        except InvalidSchema as error:
            warnings.append(f"{error.reason}; clients may be unable to read its records")
        if self._displaced:
            warnings.append(
                f"clients disagree on the index of the message {shortened(self._displaced[1:])}, because a map field "
                "or group precedes it; if records have this type, declare it before the map fields and groups"
            )
        return warnings

    @property
    def serialized(self) -> str:
        """The FileDescriptorProto in base64. The position of a message is its index."""
        return base64.b64encode(self._loadable[0][-1].SerializeToString()).decode()

    @cached_property
    def descriptor(self) -> FileDescriptor:
        """For codecs, in a pool of its own with all imports. The position of a message is its index. Raises
        InvalidSchema if the library refuses the file."""
        descriptor: FileDescriptor = pool_of(self._loadable[0]).FindFileByName(self.file.name)
        return descriptor

    @property
    def source_descriptor(self) -> FileDescriptor:
        """Like `descriptor`, with the messages where protoc puts them."""
        descriptor: FileDescriptor = pool_of(loadable(self.files)[0]).FindFileByName(self.file.name)
        return descriptor

    def differences(self, writer: Self) -> Sequence[Mismatch]:
        return file_differences(self.files, writer.files, self._groups_as_messages)

    @property
    def _indexed(self) -> Self:
        """The schema whose messages the indexes count."""
        schema: Self = dict(self.references).get(only_import(self.file), self)
        return schema

    @property
    def _indexed_file(self) -> FileDescriptorProto:
        return self.file if self._counts_implied else in_index_order(self.file, self._linked.implied)

    @cached_property
    def _loadable(self) -> tuple[list[FileDescriptorProto], list[str]]:
        files = [*self.files[:-1], self._indexed_file]
        if (imported := self._indexed) is not self and not imported._counts_implied:
            name, implied = only_import(self.file), imported._linked.implied
            files = [in_index_order(file, implied) if file.name == name else file for file in files]
        return loadable(files)

    def _shape(self, normalize: bool) -> str:
        """Returns a text that is equal for the forms of a schema in which each message has the same index."""
        return f"{self._unindexed(normalize)}{sorted(message_indexes(self._indexed_file).items())}"

    def _unindexed(self, normalize: bool) -> str:
        """Returns a text that is equal for all forms of a schema.

        Confluent's programs write oneofs after the other fields, public imports after the other imports, and no empty
        body of a method.
        """
        possible = impliable(self.file)
        file = in_index_order(self.file, possible)
        for _, message in messages_of(file):
            message.field.sort(key=lambda field: oneof_index(field) is not None)
        for method in (method for service in file.service for method in service.method):
            if not method.options.ListFields():
                method.ClearField("options")
        file.ClearField("weak_dependency")
        imports = file.dependency[: self._linked.written_imports]
        public = {imports[index] for index in file.public_dependency}
        imports.sort(key=public.__contains__)
        file.dependency[:] = imports
        file.public_dependency[:] = [index for index, name in enumerate(imports) if name in public]
        return self._print(possible, normalize, file=file)

    def _print(
        self,
        implied: Collection[str],
        normalize: bool = False,
        *,
        gap: bool = True,
        file: FileDescriptorProto | None = None,
    ) -> str:
        written = copy_of(self.file if file is None else file)
        del written.dependency[self._linked.written_imports :]
        return ProtoPrinter([*self.files[:-1], written], self._options, implied, normalize, gap).text()


def _has_layout(text: str, printed: str) -> bool:
    """Options are not compared, because their spelling depends on the release of the Protobuf library."""
    return _OPTIONS.sub("", text).rstrip() == _OPTIONS.sub("", printed).rstrip()


def _referenced_files(references: Sequence[tuple[str, ProtobufSchema]]) -> dict[str, FileDescriptorProto]:
    """Returns the files of the direct and indirect references by name."""
    schemas = references_by_name(references)
    files = {}
    for name, schema in schemas.items():
        files[name] = copy_of(schema.file)
        files[name].name = name
    if len(schemas) < len(list(all_references(references))) or BUILT_IN_FILES & schemas.keys():
        # A file may now import another version than the one that its names were resolved in.
        for name in [file.name for file in with_imports(schemas, files) if file.name in schemas]:
            others = {other: file for other, file in files.items() if other != name}
            try:
                files[name] = link(schemas[name].text, others).files[-1]
            except InvalidSchema as error:
                raise InvalidSchema(f'in the import "{shortened(name)}": {error.reason}') from None
            files[name].name = name
    return files


def _groups(file: FileDescriptorProto) -> set[str]:
    """Returns the full names of the messages that a group can stand for."""
    messages = dict(messages_of(file))
    return {name for name in impliable(file) if not messages[name].options.map_entry}


def _implied_by_descriptor(file: FileDescriptorProto) -> set[str]:
    """Returns the types that the text of a descriptor does not declare: the groups, unless that changes an index."""
    groups = _groups(file)
    return groups if message_indexes(in_index_order(file, groups)) == message_indexes(file) else set()


def _misread_defaults(file: FileDescriptorProto) -> Iterator[str]:
    """Yields a warning for each default that Java misreads. Its parser takes an escaped byte for a character, and
    unescapes bytes twice."""
    for scope, owner in scopes_of(file):
        for field in (*getattr(owner, "field", ()), *owner.extension):
            value, effect = field.default_value, ""
            if field.type == field.TYPE_BYTES:
                data = text_encoding.CUnescape(value)
                effect = "" if data.isascii() else "misread its bytes above 127"
                effect = "misread its backslash, or fail to load the schema" if b"\\" in data else effect
            elif any(not (char.isascii() or char.isprintable()) for char in value):
                effect = "misread its unprintable non-ASCII characters"
            if effect:
                name = shortened(f"{scope}.{field.name}"[1:])
                yield f"the field {name} has a default with escapes: Java's clients {effect}"


def _descriptor_text(text: str, references: Mapping[str, FileDescriptorProto]) -> str:
    file = _decode(text)
    files = [*with_imports(file.dependency, references), file]
    file.name = own_name(file, references)
    try:
        if {*file.dependency} <= {other.name for other in files}:  # else linking names the missing import
            pool_of(loadable(files)[0])
        source = ProtoPrinter(files, OptionReader(files), _implied_by_descriptor(file), normalize=False).text()
    except (LookupError, ValueError, TypeError) as error:
        problem = (
            "the schema cannot be converted to .proto text; check its map fields, group fields and names "
            f"(the converter failed with: {shortened(str(error))})"
        )
        raise InvalidSchema(f"in the Protobuf descriptor: {problem}") from None
    check_size(source, "the schema, converted from its Protobuf file descriptor to .proto text,")
    return source


def _decode(text: str) -> FileDescriptorProto:
    try:
        file = FileDescriptorProto.FromString(base64.b64decode(text.strip() + "=="))
    except ValueError, DecodeError:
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
