"""The codec of a Protobuf schema: Protobuf's JSON mapping with the field names of the schema. Pure.

Behind the schema id stand the indexes of the message in its file, from the outermost, and then the message.
"""

from __future__ import annotations

import warnings
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final

from google.protobuf import descriptor_pb2, json_format, message_factory
from google.protobuf.message import EncodeError

from logctl.schemas.codecs.codec import DEPTH_MAX, DecodedData, ProtobufDocument, read_zigzag, shortened, zigzag
from logctl.schemas.codecs.protobuf_fields import checked_message
from logctl.schemas.protobuf.descriptors import impliable, only_import, package_scope

_NAME_CHARACTERS_MAX: Final = 256
"""Two bytes of a record can stand for a name, so its length bounds the size of the document."""
_AMBIGUITY: Final = (
    "only the registered schema tells whether the types of maps and groups count; use the schema registry"
)


class ProtobufCodec:
    """`file`: the descriptor of the schema. `only`: the name of the message of all payloads, which then have no
    indexes. `is_local`: the file is not the registered schema, so it is unknown whether indexes count the types that
    maps and groups imply; `expected` is then the message that a reader prefers."""

    def __init__(self, file: Any, only: str = "", *, is_local: bool = False, expected: str = "") -> None:
        self._is_local = is_local
        self._java_messages: Mapping[tuple[int, ...], str] = {}
        self._warn: Callable[[str], None] = lambda sentence: None
        self._expected = expected
        self._pool = file.pool
        self._only = only
        files = _with_imports(file)
        self._has_any = "google/protobuf/any.proto" in files
        self._file = files[only_import(files[file.name]) or file.name]
        self._implied = impliable(self._file) if is_local else set()
        self._field_names = _field_names(self._pool, files)
        self._indexes = dict(_messages(self._file.package, self._file.message_type, ()))
        if max((len(name) for proto in files.values() for name in _names(proto)), default=0) > _NAME_CHARACTERS_MAX:
            raise ValueError(f"the Protobuf schema defines a name longer than {_NAME_CHARACTERS_MAX} characters")

    def warn_of(self, java_messages: Mapping[tuple[int, ...], str], warn: Callable[[str], None]) -> None:
        """Calls `warn` for each record that Java's clients read, or may have written, as another message.
        `java_messages`: as in the ProtobufSchema."""
        self._java_messages, self._warn = java_messages, warn

    def message_named(self, name: str) -> str:
        """The full name for a name that may lack its beginning; the first message for an empty name."""
        if name in self._indexes:
            return name
        found = [full for full in self._indexes if f".{full}".endswith(f".{name.removeprefix('.')}")]
        found = found if name else list(self._indexes)[:1]
        if len(found) == 1:
            return found[0]
        problem = "has several message types named" if found else "has no message type"
        known = shortened(", ".join(found or self._indexes), 300) or "none"
        raise ValueError(f"the Protobuf schema {problem} {shortened(name)}; choose from: {known}")

    def message_types(self) -> list[Any]:
        """Return the descriptors of the messages that indexes can select, in the order of the file."""
        return [self._pool.FindMessageTypeByName(name) for name in self._indexes]

    def decode(self, payload: bytes) -> DecodedData:
        message, document = self._parsed(payload)
        size = len(message.SerializePartialToString())
        if self._has_any:  # discarding does not reach into an Any
            message.Clear()
            # The library writes standard base64 and reads it with the URL-safe decoder, of which Python 3.15 warns.
            with warnings.catch_warnings(action="ignore", category=FutureWarning):
                self._fill(message, document)
        message.DiscardUnknownFields()
        name = message.DESCRIPTOR.full_name
        if not message.IsInitialized():
            missing = shortened(", ".join(message.FindInitializationErrors()), 200)
            raise ValueError(f"the record data lacks required fields of the Protobuf message {name}: {missing}")
        if message.ByteSize() != size:
            raise ValueError(f"the record data has fields that the Protobuf message {name} does not define")
        return DecodedData(document, name)

    def readable(self, payload: bytes) -> Any:
        return self._parsed(payload)[1]

    def encode(self, document: Any, message: str = "") -> bytes:
        name = self._only or self.message_named(message)
        encoded = self._new(name)
        self._fill(encoded, checked_message(encoded.DESCRIPTOR, document))
        try:
            data: bytes = encoded.SerializeToString(deterministic=True)
        except EncodeError as error:
            raise ValueError(str(error)) from None
        if self._only:
            return data
        indexes = self._indexes[name]
        if self._is_local and self._name_at(indexes, counts_implied=False) != name:
            raise ValueError(f"the index of the Protobuf message {name} is unknown: {_AMBIGUITY}")
        if other := self._java_messages.get(indexes):
            self._warn(f"Java's clients will read these records of {name} as {other}")
        elif name in self._java_messages.values():
            self._warn(f"Java's clients will fail to read these records of {name}")
        return (b"\0" if indexes == (0,) else b"".join(map(zigzag, (len(indexes), *indexes)))) + data

    def indexed_class(self, payload: bytes) -> tuple[Any, int]:
        """The class of the message that the payload's indexes select, and the position behind them."""
        name, position = self._indexed_name(payload)
        return type(self._new(name)), position

    def _new(self, name: str) -> Any:
        return message_factory.GetMessageClass(self._pool.FindMessageTypeByName(name))()

    def _fill(self, message: Any, document: Any) -> None:
        try:
            json_format.ParseDict(document, message, descriptor_pool=self._pool, max_recursion_depth=DEPTH_MAX + 1)
        except (json_format.Error, TypeError) as error:
            raise ValueError(shortened(" ".join(str(error).split()), 300)) from None

    def _parsed(self, payload: bytes) -> tuple[Any, Any]:
        name, position = (self._only, 0) if self._only else self._indexed_name(payload)
        message = self._new(name)
        try:
            message.MergeFromString(payload[position:])
            document = json_format.MessageToDict(message, preserving_proto_field_name=True, descriptor_pool=self._pool)
        except Exception as error:  # the library's errors have no common class
            reason = shortened(str(error), 300)
            raise ValueError(f"the record data does not match the Protobuf message {name}: {reason}") from None
        if isinstance(document, dict):
            document = ProtobufDocument(document)
            document.field_names, document.descriptor = self._field_names, message.DESCRIPTOR
        return message, document

    def _indexed_name(self, payload: bytes) -> tuple[str, int]:
        """The message that the indexes select, and the position behind them."""
        count, position = read_zigzag(payload, 0)
        if not 0 <= count <= DEPTH_MAX:
            raise ValueError("the record's Protobuf message index cannot be read")
        indexes = []
        for _ in range(count or 1):
            index, position = read_zigzag(payload, position) if count else (0, position)
            indexes.append(index)
        name = self._name_at(indexes, counts_implied=True)
        if self._is_local and (other := self._name_at(indexes, counts_implied=False)) not in ("", name):
            if name and self._expected not in (name, other):
                raise ValueError(f"the record's message index selects {name} or {other}: {_AMBIGUITY}")
            name = name if name and name == self._expected else other
        if other := self._java_messages.get(tuple(indexes), ""):
            if not name:
                raise ValueError(f"the record's message index is invalid for its schema id; Java means {other} by it")
            self._warn(f"records that are decoded as {name} have the type {other} if a Java client wrote them")
        if not name:
            raise ValueError("the record refers to a Protobuf message that its schema does not define")
        return name, position

    def _name_at(self, indexes: Sequence[int], counts_implied: bool) -> str:
        """Returns the full name of the message with these indexes, or an empty string."""
        scope, messages = package_scope(self._file), self._file.message_type
        for index in indexes:
            if not counts_implied:
                messages = [message for message in messages if f"{scope}.{message.name}" not in self._implied]
            if not 0 <= index < len(messages) or messages[index].options.map_entry:
                return ""
            scope, messages = f"{scope}.{messages[index].name}", messages[index].nested_type
        return scope[1:]


def _with_imports(file: Any) -> dict[str, Any]:
    """The FileDescriptorProto of a file and of its direct and indirect imports, by name."""
    found, pending = {}, [file]
    while pending:
        file = pending.pop()
        if file.name not in found:
            found[file.name] = descriptor_pb2.FileDescriptorProto.FromString(file.serialized_pb)
            pending += file.dependencies
    return found


def _field_names(pool: Any, files: Iterable[str]) -> dict[str, set[str]]:
    """By JSON name, where that differs from the field's name."""
    found: dict[str, set[str]] = {}
    pending = [message for name in files for message in pool.FindFileByName(name).message_types_by_name.values()]
    while pending:
        message = pending.pop()
        pending += message.nested_types
        for field in message.fields:
            if field.json_name != field.name:
                found.setdefault(field.json_name, set()).add(field.name)
    return found


def _messages(scope: str, messages: Sequence[Any], outer: tuple[int, ...]) -> Iterator[tuple[str, tuple[int, ...]]]:
    for index, message in enumerate(messages):
        if not message.options.map_entry:
            name = f"{scope}.{message.name}" if scope else message.name
            yield name, (*outer, index)
            yield from _messages(name, message.nested_type, (*outer, index))


def _names(scope: Any) -> Iterator[str]:
    """The names of fields and enum values in a file or a message."""
    yield from (value.name for enum in scope.enum_type for value in enum.value)
    yield from (field.name for field in (*getattr(scope, "field", ()), *scope.extension))
    for message in getattr(scope, "message_type", None) or getattr(scope, "nested_type", ()):
        yield from _names(message)
