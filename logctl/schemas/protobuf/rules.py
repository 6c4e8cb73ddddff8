"""Whether a reader's Protobuf file can read all messages of a writer's file. Fields are matched by number.

A path is a message's name and a field's name; the name of an imported message has its package.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice

from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto

from logctl.schemas.comparison import MAX_DIFFERENCES, READER, WRITER, Mismatch
from logctl.schemas.protobuf.descriptors import messages_of, oneof_index, package_scope, scalar_name

_Field = FieldDescriptorProto
_ENCODINGS = {
    **dict.fromkeys(("int32", "int64", "uint32", "uint64", "bool", "enum"), "varint"),
    **dict.fromkeys(("sint32", "sint64"), "zigzag"),
    **dict.fromkeys(("fixed32", "sfixed32"), "fixed32"),
    **dict.fromkeys(("fixed64", "sfixed64"), "fixed64"),
    **dict.fromkeys(("string", "bytes"), "bytes"),
}
_NESTING = ("message", "group")


def file_differences(
    reader: Sequence[FileDescriptorProto], writer: Sequence[FileDescriptorProto], groups_as_messages: bool
) -> list[Mismatch]:
    """Each side is a schema's imports followed by its own file. `groups_as_messages`: a group equals a message field
    of proto2 that has its name and its type."""
    return list(islice(_Comparison(_Side(reader), _Side(writer), groups_as_messages).run(), MAX_DIFFERENCES))


class _Side:
    def __init__(self, files: Sequence[FileDescriptorProto]) -> None:
        self.package = files[-1].package
        self.scope = package_scope(files[-1])
        self.own = dict(messages_of(files[-1]))
        self.messages = {name: message for file in files for name, message in messages_of(file)}
        self.in_proto2 = {name for file in files if file.syntax != "proto3" for name, _ in messages_of(file)}
        self.name_in_file = {
            name: name.removeprefix(package_scope(file)) for file in files for name, _ in messages_of(file)
        }
        self.extensions: dict[str, list[_Field]] = {}
        for declared in [file.extension for file in files] + [message.extension for message in self.messages.values()]:
            for field in declared:
                self.extensions.setdefault(field.extendee, []).append(field)

    def fields(self, name: str) -> dict[int, _Field]:
        return {field.number: field for field in [*self.messages[name].field, *self.extensions.get(name, ())]}

    def local_name(self, name: str) -> str:
        return name.removeprefix(self.scope)[1:] if name in self.own else name[1:]

    def is_map(self, field: _Field) -> bool:
        return field.type == _Field.TYPE_MESSAGE and self.messages[field.type_name].options.map_entry

    def oneof(self, message: str, field: _Field) -> str:
        index = oneof_index(field)
        return "" if index is None else self.messages[message].oneof_decl[index].name

    def describe(self, field: _Field) -> str:
        if self.is_map(field):
            return "map<{}, {}>".format(*map(self.describe, self.messages[field.type_name].field))
        label = "repeated " if field.label == _Field.LABEL_REPEATED else ""
        return label + (self.local_name(field.type_name) if field.type_name else scalar_name(field))


class _Comparison:
    def __init__(self, reader: _Side, writer: _Side, groups_as_messages: bool) -> None:
        self.groups_as_messages = groups_as_messages
        self.reader = reader
        self.writer = writer
        self.seen: set[tuple[str, str]] = set()
        self.pending: list[tuple[str, str, str]] = []
        """The reader's message, the writer's message and their path. It grows during the comparison."""

    def run(self) -> Iterator[Mismatch]:
        reader, writer = self.reader, self.writer
        if reader.package != writer.package:
            problem = f'the package is "{reader.package}" in {READER} and "{writer.package}" in {WRITER}'
            yield Mismatch("PACKAGE_CHANGED", "", problem)
        for name, message in writer.own.items():
            if message.options.map_entry:
                continue
            counterpart = reader.scope + name.removeprefix(writer.scope)
            if counterpart in reader.own:
                self._add(counterpart, name, writer.local_name(name))
            else:
                problem = f"this message type is in {WRITER}, but is missing in {READER}"
                yield Mismatch("MESSAGE_REMOVED", writer.local_name(name), problem)
        for read, written, path in self.pending:
            yield from self._fields(read, written, path)
            yield from self._oneofs(read, written, path)

    def _add(self, read: str, written: str, path: str) -> None:
        if (read, written) not in self.seen:
            self.seen.add((read, written))
            self.pending.append((read, written, path))

    def _fields(self, read_message: str, written_message: str, path: str) -> Iterator[Mismatch]:
        read, written = self.reader.fields(read_message), self.writer.fields(written_message)
        for number, field in read.items():
            source, field_path = written.get(number), f"{path}.{field.name}"
            if field.label == _Field.LABEL_REQUIRED and (source is None or source.label != field.label):
                problem = f"field {number} is required in {READER}, but is missing or not required in {WRITER}"
                yield Mismatch("REQUIRED_FIELD_ADDED", field_path, problem)
            if source is not None and (kind := self._type_change(field, source, field_path)):
                types = f"{self.reader.describe(field)} in {READER} and {self.writer.describe(source)} in {WRITER}"
                yield Mismatch(kind, field_path, f"field {number} is {types}")
        for number, field in written.items():
            if field.label == _Field.LABEL_REQUIRED and number not in read:
                problem = f"field {number} is required in {WRITER} and missing in {READER}"
                yield Mismatch("REQUIRED_FIELD_REMOVED", f"{path}.{field.name}", problem)

    def _type_change(self, read: _Field, written: _Field, path: str) -> str:
        """The kind of an incompatible change, or an empty string. The messages of the two fields are compared later."""
        read_type, written_type = scalar_name(read), scalar_name(written)
        label_changed = (read.label == _Field.LABEL_REPEATED) != (written.label == _Field.LABEL_REPEATED)
        if read_type not in _NESTING and written_type not in _NESTING:
            encoding = _ENCODINGS.get(read_type, read_type)
            if encoding != _ENCODINGS.get(written_type, written_type):
                return "FIELD_SCALAR_KIND_CHANGED"
            return "FIELD_NUMERIC_LABEL_CHANGED" if label_changed and encoding != "bytes" else ""
        has_map = self.reader.is_map(read) or self.writer.is_map(written)
        is_same_kind = read_type == written_type or (not has_map and self._is_same_group(read, written))
        if not is_same_kind or (has_map and label_changed):
            return "FIELD_KIND_CHANGED"
        if not has_map and self.reader.name_in_file[read.type_name] != self.writer.name_in_file[written.type_name]:
            return "FIELD_NAMED_TYPE_CHANGED"
        self._add(read.type_name, written.type_name, path if has_map else self.writer.local_name(written.type_name))
        return ""

    def _is_same_group(self, read: _Field, written: _Field) -> bool:
        in_proto2 = read.type_name in self.reader.in_proto2 and written.type_name in self.writer.in_proto2
        return self.groups_as_messages and in_proto2 and read.name == written.name

    def _oneofs(self, read_message: str, written_message: str, path: str) -> Iterator[Mismatch]:
        read, written = self.reader.fields(read_message), self.writer.fields(written_message)
        was_in = {number: self.writer.oneof(written_message, field) for number, field in written.items()}
        members: dict[str, list[int]] = {}
        for number, field in read.items():
            if oneof := self.reader.oneof(read_message, field):
                members.setdefault(oneof, []).extend([number] if number in written else [])
        for oneof, numbers in members.items():
            if len({was_in[number] or number for number in numbers}) > 1:
                existed = any(was_in[number] for number in numbers)
                kind = "FIELD_MOVED_TO_EXISTING_ONEOF" if existed else "MULTIPLE_FIELDS_MOVED_TO_ONEOF"
                names = ", ".join(read[number].name for number in numbers[:10])
                problem = f"the fields {names} share a oneof in {READER}, but {WRITER} may set several of them at once"
                yield Mismatch(kind, f"{path}.{oneof}", problem)
        kept = {*members, *(was_in[number] for numbers in members.values() for number in numbers)} - {""}
        for number, field in written.items():
            if was_in[number] in kept and number not in read:
                problem = (
                    f"field {number} is in the oneof {was_in[number]} in {WRITER}, and {READER} has no field {number}"
                )
                yield Mismatch("ONEOF_FIELD_REMOVED", f"{path}.{field.name}", problem)
