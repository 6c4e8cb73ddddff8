"""Reads .proto text into a file descriptor whose names are not resolved yet.

Like Confluent's parser, and unlike protoc, it checks the grammar only: registries hold schemas that protoc refuses.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from google.protobuf.descriptor_pb2 import DescriptorProto, FieldDescriptorProto, FileDescriptorProto

from logctl.schemas.protobuf.descriptors import MAX_ENUM_NUMBER, MAX_FIELD_NUMBER, is_entry_shaped, json_name
from logctl.schemas.protobuf.options import string_literal
from logctl.schemas.protobuf.scanner import TokenReader
from logctl.schemas.schema import MAX_NAME_LENGTH, MAX_TEXT_BYTES, shortened

MAX_SCOPE_BYTES = 8 * MAX_TEXT_BYTES
"""The full names of the enclosing types, summed over all statements."""

_Field = FieldDescriptorProto
_LABELS = {"optional": _Field.LABEL_OPTIONAL, "required": _Field.LABEL_REQUIRED, "repeated": _Field.LABEL_REPEATED}
_SCALARS = {
    name.removeprefix("TYPE_").lower(): number
    for name, number in _Field.Type.items()
    if name not in ("TYPE_GROUP", "TYPE_MESSAGE", "TYPE_ENUM")
}


class OptionMembers(list[tuple[str, Any]]):
    """The names and values between the braces of an option's value."""


class WrittenOption(NamedTuple):
    """`path`: the parts of the name, an extension's in parentheses. `value`: a literal, a list or OptionMembers."""

    owner: Any
    scope: str
    path: list[str]
    value: Any


class TypeUse(NamedTuple):
    """The `attribute` of `owner` holds the name of a type as it was written."""

    owner: Any
    attribute: str
    scope: str
    position: int


@dataclass
class WrittenFile:
    """Scopes and names leave out the package, which may be declared last."""

    tokens: TokenReader
    file: FileDescriptorProto = field(default_factory=FileDescriptorProto)
    uses: list[TypeUse] = field(default_factory=list)
    options: list[WrittenOption] = field(default_factory=list)
    implied: set[str] = field(default_factory=set)
    """The messages that map fields and groups imply."""


def read_file(text: str) -> WrittenFile:
    """Raises InvalidSchema."""
    return _Reader(text).read()


class _Reader:
    def __init__(self, text: str) -> None:
        self.tokens = TokenReader(text)
        self.written = WrittenFile(self.tokens)
        self.file = self.written.file
        self.types: set[str] = set()
        self.scope_bytes = 0

    def read(self) -> WrittenFile:
        tokens, file = self.tokens, self.file
        self._syntax()
        while tokens.token:
            if tokens.accept("package"):
                file.package = tokens.name().removeprefix(".")
                self._check_length("")
                tokens.expect(";")
            elif tokens.accept("import"):
                self._import()
            elif tokens.accept("service"):
                self._service()
            elif not (tokens.accept(";") or self._declaration(file, file.message_type, "")):
                raise tokens.expected("a top-level statement, such as a message")
        return self.written

    def _syntax(self) -> None:
        tokens = self.tokens
        if tokens.token == "edition":
            raise tokens.invalid('Protobuf editions are not supported; use syntax = "proto2" or "proto3"')
        if tokens.accept("syntax"):
            tokens.expect("=")
            syntax = tokens.string()
            if syntax not in (b"proto2", b"proto3"):
                raise tokens.invalid('the syntax must be "proto2" or "proto3"')
            if syntax == b"proto3":
                self.file.syntax = "proto3"
            tokens.expect(";")

    def _import(self) -> None:
        kind, name = self.tokens.accept("public", "weak"), self._text()
        if kind:
            getattr(self.file, f"{kind}_dependency").append(len(self.file.dependency))
        self.file.dependency.append(name)
        self.tokens.expect(";")

    def _text(self) -> str:
        return self.tokens.string().decode(errors="replace") if self.tokens.at_string() else self.tokens.name()

    def _identifier(self) -> str:
        if not re.fullmatch(r"[\w-]+", self.tokens.token):
            raise self.tokens.expected("a name without dots")
        if len(self.tokens.token) > MAX_NAME_LENGTH:
            raise self.tokens.invalid(f"a Protobuf name is longer than {MAX_NAME_LENGTH} characters")
        return self.tokens.take()

    def _statements(self, scope: str) -> Iterator[None]:
        """Yields at the start of each statement between a pair of braces."""
        self.tokens.expect("{")
        with self.tokens.nested():
            while not self.tokens.accept("}"):
                if not self.tokens.token:
                    raise self.tokens.expected('"}"')
                self.scope_bytes += len(self.file.package) + len(scope)
                if self.scope_bytes > MAX_SCOPE_BYTES:
                    problem = f"more than {MAX_SCOPE_BYTES} bytes of fully qualified names in total"
                    raise self.tokens.invalid(f"the Protobuf schema has {problem}")
                if not self.tokens.accept(";"):
                    yield

    def _declaration(self, parent: Any, messages: Any, scope: str) -> bool:
        """Reads a statement that both a file and a message may have. Returns whether there was one."""
        tokens = self.tokens
        if tokens.accept("message"):
            self._message(messages.add(name=self._identifier()), scope)
        elif tokens.accept("enum"):
            self._enum(parent.enum_type.add(name=self._identifier()), scope)
        elif tokens.accept("extend"):
            position, extendee = tokens.position, tokens.name()
            for _ in self._statements(scope):
                extension = parent.extension.add(extendee=extendee)
                self.written.uses.append(TypeUse(extension, "extendee", scope, position))
                self._field(extension, messages, scope)
        else:
            return self._option_statement(parent, scope)
        return True

    def _declare(self, scope: str, name: str) -> str:
        """Returns the scope within a new type."""
        inner = f"{scope}.{name}"
        self._check_length(inner)
        if inner in self.types:
            raise self.tokens.invalid(f'"{shortened(inner[1:])}" is already defined')
        self.types.add(inner)
        return inner

    def _check_length(self, scope: str) -> None:
        if len(self.file.package) + len(scope) - scope.count(".") > MAX_NAME_LENGTH:
            subject = "the fully qualified name of a Protobuf message, enum or other declaration"
            raise self.tokens.invalid(f"{subject} is longer than {MAX_NAME_LENGTH} characters")

    def _message(self, message: DescriptorProto, outer: str) -> str:
        """Reads the body of a message, and returns its scope."""
        tokens, scope = self.tokens, self._declare(outer, message.name)
        first_option = len(self.written.options)
        for _ in self._statements(scope):
            if tokens.accept("oneof"):
                oneof = message.oneof_decl.add(name=self._identifier())
                for _ in self._statements(scope):
                    if not self._option_statement(oneof, scope):
                        member = message.field.add(oneof_index=len(message.oneof_decl) - 1)
                        self._field(member, message.nested_type, scope)
            elif tokens.accept("reserved"):
                self._reserved(message, 1, MAX_FIELD_NUMBER)
            elif tokens.accept("extensions"):
                self._extension_ranges(message, scope)
            elif not self._declaration(message, message.nested_type, scope):
                self._field(message.field.add(), message.nested_type, scope)
        self._name_entries(message, scope)
        _add_optional_oneofs(message)
        for index in reversed(range(first_option, len(self.written.options))):
            if self.written.options[index][1:] == (scope, ["map_entry"], "true") and is_entry_shaped(message):
                message.options.map_entry = True
                del self.written.options[index]
        return scope

    def _name_entries(self, message: DescriptorProto, scope: str) -> None:
        """Names the entry types of the message's map fields, when all names that they must avoid are known."""
        fields = (member for member in message.field if member.type == _Field.TYPE_MESSAGE)
        for entry, member in zip((nested for nested in message.nested_type if not nested.name), fields, strict=True):
            name = json_name(f"_{member.name}") + "Entry"
            while f"{scope}.{name}" in self.types:
                name += str(len(self.types))
            entry.name = member.type_name = name
            self.types.add(f"{scope}.{entry.name}")
            self.written.implied.add(f"{scope}.{entry.name}")
            self.written.uses.append(TypeUse(member, "type_name", scope, 0))

    def _field(self, member: _Field, messages: Any, scope: str) -> None:
        tokens, position = self.tokens, self.tokens.position
        label, in_oneof = tokens.accept(*_LABELS), member.HasField("oneof_index")
        member.label = _LABELS[label or "optional"]
        type_position, type_name = tokens.position, tokens.name()
        is_map = type_name == "map" and bool(tokens.accept("<"))
        if is_map and (label or in_oneof or member.extendee):
            raise tokens.invalid("a map field cannot have a label, be in a oneof or be an extension", position)
        if label and in_oneof:
            raise tokens.invalid("a field of a oneof cannot have a label", position)
        if not (label or in_oneof or is_map or self.file.syntax):
            raise tokens.invalid('expected "required", "optional" or "repeated" in proto2', position)
        if label == "required" and self.file.syntax:
            raise tokens.invalid("a field cannot be required in proto3", position)
        if label == "optional" and self.file.syntax:
            member.proto3_optional = True
        if is_map:
            member.label, member.type = _Field.LABEL_REPEATED, _Field.TYPE_MESSAGE
            self._entry(messages.add(), scope)
        name = self._identifier()
        if name[0].isdigit():
            raise tokens.invalid("the name of a field cannot begin with a digit", position)
        member.name = name.lower() if type_name == "group" else name
        tokens.expect("=")
        member.number = tokens.integer(-MAX_ENUM_NUMBER - 1, MAX_ENUM_NUMBER)
        self._bracketed_options([member], scope)
        if type_name == "group":
            member.type, member.type_name = _Field.TYPE_GROUP, name
            self.written.uses.append(TypeUse(member, "type_name", scope, position))
            self.written.implied.add(self._message(messages.add(name=name), scope))
            return
        if not is_map:
            self._set_type(member, type_name, scope, type_position)
        tokens.expect(";")

    def _entry(self, entry: DescriptorProto, scope: str) -> None:
        entry.options.map_entry = True
        if self.tokens.token not in _SCALARS.keys() - {"bytes", "float", "double"}:
            raise self.tokens.expected("an integer type, bool or string as the key of a map")
        for number, (name, end) in enumerate((("key", ","), ("value", ">")), 1):
            position = self.tokens.position
            member = entry.field.add(name=name, number=number, label=_Field.LABEL_OPTIONAL)
            self._set_type(member, self.tokens.name(), scope, position)
            self.tokens.expect(end)

    def _set_type(self, member: _Field, name: str, scope: str, position: int) -> None:
        if name in _SCALARS:
            member.type = _SCALARS[name]
        else:
            member.type_name = name
            self.written.uses.append(TypeUse(member, "type_name", scope, position))

    def _enum(self, enum: Any, outer: str) -> None:
        tokens = self.tokens
        for _ in self._statements(self._declare(outer, enum.name)):
            if tokens.accept("reserved"):
                self._reserved(enum, 0, MAX_ENUM_NUMBER)
            elif not self._option_statement(enum, outer):
                value = enum.value.add(name=self._identifier())
                tokens.expect("=")
                value.number = tokens.integer(-MAX_ENUM_NUMBER - 1, MAX_ENUM_NUMBER)
                self._bracketed_options([value], outer)
                tokens.expect(";")

    def _service(self) -> None:
        tokens = self.tokens
        service = self.file.service.add(name=self._identifier())
        for _ in self._statements(""):
            if self._option_statement(service, ""):
                continue
            tokens.expect("rpc")
            method = service.method.add(name=self._identifier())
            self._method_type(method, "input_type", "client_streaming")
            tokens.expect("returns")
            self._method_type(method, "output_type", "server_streaming")
            if not tokens.accept(";"):
                method.options.SetInParent()
                for _ in self._statements(""):
                    if not self._option_statement(method, ""):
                        raise tokens.expected('"option"')

    def _method_type(self, method: Any, attribute: str, streaming: str) -> None:
        self.tokens.expect("(")
        if self.tokens.accept("stream"):
            setattr(method, streaming, True)
        self.written.uses.append(TypeUse(method, attribute, "", self.tokens.position))
        setattr(method, attribute, self.tokens.name())
        self.tokens.expect(")")

    def _items(self) -> Iterator[None]:
        """Yields at the start of each item of a list with commas."""
        yield
        while self.tokens.accept(","):
            yield

    def _range(self, past_end: int, highest: int) -> dict[str, int]:
        tokens, limits = self.tokens, (-MAX_ENUM_NUMBER - 1, MAX_ENUM_NUMBER - past_end)
        first = last = tokens.integer(*limits)
        if tokens.accept("to"):
            last = highest if tokens.accept("max") else tokens.integer(*limits)
        return {"start": first, "end": last + past_end}

    def _reserved(self, owner: Any, past_end: int, highest: int) -> None:
        for _ in self._items():
            if self.tokens.at_string():
                owner.reserved_name.append(self._text())
            else:
                owner.reserved_range.add(**self._range(past_end, highest))
        self.tokens.expect(";")

    def _extension_ranges(self, message: DescriptorProto, scope: str) -> None:
        spans = [message.extension_range.add(**self._range(1, MAX_FIELD_NUMBER)) for _ in self._items()]
        if self.tokens.token == "[" and len(spans) > 10:
            raise self.tokens.invalid("a Protobuf `extensions` statement with options may list at most 10 ranges")
        self._bracketed_options(spans, scope)
        self.tokens.expect(";")

    def _option_statement(self, owner: Any, scope: str) -> bool:
        if not self.tokens.accept("option"):
            return False
        self._option([owner], scope)
        self.tokens.expect(";")
        return True

    def _bracketed_options(self, owners: list[Any], scope: str) -> None:
        if self.tokens.accept("["):
            while not self.tokens.accept("]"):
                self._option(owners, scope)
                if self.tokens.token != "]":
                    self.tokens.expect(",")

    def _option(self, owners: list[Any], scope: str) -> None:
        tokens, path = self.tokens, list[str]()
        while not (path and tokens.accept("=")):
            if opening := tokens.accept("(", "["):
                path.append(f"({tokens.name()})")
                tokens.expect(")" if opening == "(" else "]")
            elif re.fullmatch(r"[\w.-]+", tokens.token) and (not path or "." in (tokens.token[0], tokens.last[-1])):
                path += filter(None, tokens.take().split("."))
            else:
                raise tokens.expected('"="' if path else "the name of an option")
        with tokens.nested(len(path) - 1):
            value = self._value()
        self.written.options += [WrittenOption(owner, scope, path, value) for owner in owners]

    def _value(self) -> Any:
        tokens = self.tokens
        if tokens.at_string():
            return string_literal(tokens.string())
        if opening := tokens.accept("{", "<", "["):
            with tokens.nested():
                return self._list() if opening == "[" else self._members("}" if opening == "{" else ">")
        sign = tokens.accept("-", "+").strip("+")
        if not re.match(r"[\w.]", tokens.token):
            raise tokens.expected("the value of an option")
        return sign + tokens.take().replace("+", "")

    def _list(self) -> list[Any]:
        values = []
        while not self.tokens.accept("]"):
            values.append(self._value())
            self.tokens.accept(",")
        return values

    def _members(self, closing: str) -> OptionMembers:
        tokens, members = self.tokens, OptionMembers()
        while not tokens.accept(closing):
            if tokens.accept("["):
                name = f"[{tokens.name()}{tokens.take() + tokens.name() if tokens.token == '/' else ''}]"
                tokens.expect("]")
            else:
                name = tokens.name()
            tokens.accept(":")
            members.append((name, self._value()))
            tokens.accept(",", ";")
        return members


def _add_optional_oneofs(message: DescriptorProto) -> None:
    """Gives each optional field of proto3 the oneof that protoc gives it."""
    names = {member.name for member in message.field} | {oneof.name for oneof in message.oneof_decl}
    for member in message.field:
        if member.proto3_optional:
            name = "_" + member.name.removeprefix("_")
            while name in names:
                name = f"X{name}" if f"X{name}" not in names else f"{name}{len(names)}"
            names.add(name)
            member.oneof_index = len(message.oneof_decl)
            message.oneof_decl.add(name=name)
