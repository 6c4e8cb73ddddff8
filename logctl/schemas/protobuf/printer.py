"""Writes a file descriptor as .proto text that gives the same descriptor.

The types that maps and groups imply have positions among the nested messages, so fields and nested messages are
interleaved to keep every position.
"""

from __future__ import annotations

import math
import re
from collections.abc import Collection, Iterable, Sequence
from itertools import groupby
from typing import Any

from google.protobuf.descriptor_pb2 import (
    DescriptorProto,
    EnumDescriptorProto,
    FieldDescriptorProto,
    FileDescriptorProto,
    ServiceDescriptorProto,
)

from logctl.schemas.protobuf.descriptors import (
    GROUP_OPTION,
    MAX_ENUM_NUMBER,
    MAX_FIELD_NUMBER,
    json_name,
    messages_of,
    oneof_index,
    package_scope,
    scalar_name,
)
from logctl.schemas.protobuf.options import OptionReader, number_literal, string_literal

_Field = FieldDescriptorProto
_Lines = list[str]
_KEYWORD = re.compile(
    r"bool|bytes|double|float|string|s?fixed(32|64)|[su]?int(32|64)|enum|export|extend|extensions|group|local|map"
    r"|message|oneof|option|optional|repeated|required|reserved"
)


class ProtoPrinter:
    """`files` ends with the file to print. `normalize` sorts whatever has no order, and writes full names.

    `implied`: the messages to write as map fields and groups. `gap`: whether a blank line separates them from the next
    message that is declared, which shows that they do not count in its index.
    """

    def __init__(
        self,
        files: Sequence[FileDescriptorProto],
        options: OptionReader,
        implied: Collection[str],
        normalize: bool,
        gap: bool = True,
    ) -> None:
        self.implied = implied
        self.gap = gap
        self.file = files[-1]
        self.options = options
        self.normalize = normalize
        self.messages = dict(messages_of(self.file))
        self.symbols = {symbol for file in files for symbol in _symbols(file)}

    def text(self) -> str:
        file, scope = self.file, package_scope(self.file)
        header = [f"syntax = {string_literal(file.syntax or 'proto2')};"]
        header += [f"package {file.package};"] if file.package else []
        sections = [header, self._imports(), self._option_lines(file, scope)]
        sections += self._members(scope, file.message_type, [], file.extension)
        sections += [self._enum(enum, scope) for enum in file.enum_type]
        sections += [self._service(service, scope) for service in file.service]
        return "\n\n".join("\n".join(lines) for lines in sections if lines) + "\n"

    def _imports(self) -> _Lines:
        kinds = dict.fromkeys(self.file.weak_dependency, "weak ") | dict.fromkeys(
            self.file.public_dependency, "public "
        )
        names = enumerate(self.file.dependency)
        return self._ordered(f"import {kinds.get(index, '')}{string_literal(name)};" for index, name in names)

    def _body(self, message: DescriptorProto, name: str) -> _Lines:
        lines = self._option_lines(message, name) + self._reserved(message, 1, MAX_FIELD_NUMBER)
        for block in self._members(name, message.nested_type, self._field_blocks(message, name), message.extension):
            lines += block
        for enum in message.enum_type:
            lines += self._enum(enum, name)
        for span in self._ordered(message.extension_range, lambda span: span.start):
            numbers = _range(span.start, span.end - 1, MAX_FIELD_NUMBER)
            lines.append(f"extensions {numbers}{_bracketed(self._options(span, name))};")
        return lines

    def _field_blocks(self, message: DescriptorProto, scope: str) -> list[tuple[list[_Field], _Lines]]:
        """Each field outside a oneof, and each oneof."""
        groups: dict[int, list[_Field]] = {}
        for position, field in enumerate(self._ordered(message.field, lambda field: field.number)):
            index = oneof_index(field)
            groups.setdefault(-1 - position if index is None else index, []).append(field)
        blocks = []
        for index, fields in groups.items():
            lines = [line for field in fields for line in self._field(field, scope)]
            if index >= 0:
                oneof = message.oneof_decl[index]
                lines = _block(f"oneof {oneof.name}", self._option_lines(oneof, scope) + lines)
            blocks.append((fields, lines))
        return blocks

    def _members(
        self,
        scope: str,
        messages: Sequence[DescriptorProto],
        field_blocks: list[tuple[list[_Field], _Lines]],
        extensions: Sequence[_Field],
    ) -> list[_Lines]:
        """Fields as early and extensions as late as the positions of the messages allow."""
        positions = {f"{scope}.{message.name}": index for index, message in enumerate(messages)}
        first_implied = min((index for name, index in positions.items() if name in self.implied), default=math.inf)
        declared = [self._take_positions(fields, positions) for fields, _ in field_blocks]
        free = iter(sorted(position for taken in declared for position in taken))
        placed: list[tuple[float, _Lines]] = []
        position: float = -1
        for taken, (_, lines) in zip(declared, field_blocks, strict=True):
            position = max([position, *(next(free) for _ in taken)])
            placed.append((position, lines))
        position, extends = math.inf, []
        for field in reversed(extensions):
            position = min([position, *self._take_positions([field], positions)])
            extends.append((position, field))
        entries = iter(self._ordered(name for name in positions if self.messages[name].options.map_entry))
        for name, index in positions.items():
            shown = next(entries) if self.messages[name].options.map_entry else name
            lines = _block(f"message {self.messages[shown].name}", self._body(self.messages[shown], shown))
            if self.gap and index > first_implied:
                lines, first_implied = ["", *lines], math.inf
            placed.append((index, lines))
        for (position, extendee), run in groupby(reversed(extends), lambda item: (item[0], item[1].extendee)):
            lines = [line for _, field in run for line in self._field(field, scope)]
            placed.append((position, _block(f"extend {self._full_name(extendee, scope)}", lines)))
        return [lines for _, lines in sorted(placed, key=lambda item: item[0])]

    def _take_positions(self, fields: list[_Field], positions: dict[str, int]) -> list[int]:
        """Removes the types that these maps and groups imply."""
        return [positions.pop(field.type_name) for field in fields if self._implies(field)]

    def _implies(self, field: _Field) -> bool:
        if field.type_name not in self.implied:
            return False
        return field.type == _Field.TYPE_GROUP or (
            self.messages[field.type_name].options.map_entry and field.label == _Field.LABEL_REPEATED
        )

    def _field(self, field: _Field, scope: str) -> _Lines:
        options, implies = _pseudo_options(field) + self._options(field, scope), self._implies(field)
        is_group = field.type == _Field.TYPE_GROUP
        number = f"= {field.number}{_bracketed(options + [f'{GROUP_OPTION} = true'] * (is_group and not implies))}"
        if implies:
            message = self.messages[field.type_name]
            if is_group:
                return _block(
                    f"{self._label(field)}group {message.name} {number}", self._body(message, field.type_name)
                )
            key, value = (self._type(member, scope) for member in message.field)
            return [f"map<{key}, {value}> {field.name} {number};"]
        return [f"{self._label(field)}{self._type(field, scope)} {field.name} {number};"]

    def _label(self, field: _Field) -> str:
        implied = self.file.syntax == "proto3" or field.HasField("oneof_index")
        if field.label == _Field.LABEL_OPTIONAL and implied and not field.proto3_optional:
            return ""
        return _Field.Label.Name(field.label).removeprefix("LABEL_").lower() + " "

    def _type(self, field: _Field, scope: str) -> str:
        name = field.type_name
        if not name:
            return scalar_name(field)
        if self.normalize or not name.startswith("."):
            return name
        outer = scope
        while len(outer) >= len(package_scope(self.file)) and outer:
            relative = name.removeprefix(f"{outer}.")
            if relative != name and self._resolves(relative, scope, outer):
                return relative
            outer = outer.rpartition(".")[0]
        return name[1:] if self._resolves(name[1:], scope, "") else name

    def _full_name(self, name: str, scope: str) -> str:
        """For a name that a field or a method could hide too. Only a package or a type hides the start of a path."""
        return name[1:] if name.rfind(".") > 0 and name[0] == "." and self._resolves(name[1:], scope, "") else name

    def _resolves(self, relative: str, scope: str, outer: str) -> bool:
        """Whether the search for a relative name, from `scope` outwards, gets as far as `outer`."""
        first = relative.partition(".")[0]
        while scope != outer:
            if f"{scope}.{first}" in self.symbols:
                return False
            scope = scope.rpartition(".")[0]
        return not _KEYWORD.fullmatch(first)

    def _enum(self, enum: EnumDescriptorProto, scope: str) -> _Lines:
        lines = self._option_lines(enum, scope) + self._reserved(enum, 0, MAX_ENUM_NUMBER)
        # The first value is the default, and stays first.
        for value in [*enum.value[:1], *self._ordered(enum.value[1:], lambda value: value.number)]:
            lines.append(f"{value.name} = {value.number}{_bracketed(self._options(value, scope))};")
        return _block(f"enum {enum.name}", lines)

    def _service(self, service: ServiceDescriptorProto, scope: str) -> _Lines:
        lines = self._option_lines(service, scope)
        for method in service.method:
            request = "stream " * method.client_streaming + method.input_type
            response = "stream " * method.server_streaming + method.output_type
            head = f"rpc {method.name} ({request}) returns ({response})"
            lines += _block(head, self._option_lines(method, scope)) if method.HasField("options") else [f"{head};"]
        return _block(f"service {service.name}", lines)

    def _reserved(self, owner: DescriptorProto | EnumDescriptorProto, past_end: int, highest: int) -> _Lines:
        spans = self._ordered((span.start, span.end - past_end) for span in owner.reserved_range)
        numbers = [_range(first, last, highest) for first, last in spans]
        names = [string_literal(name) for name in self._ordered(owner.reserved_name)]
        return [f"reserved {', '.join(items)};" for items in (numbers, names) if items]

    def _options(self, owner: Any, scope: str) -> list[str]:
        if not owner.HasField("options"):
            return []
        undefined = [option.aggregate_value for option in owner.options.uninterpreted_option if not option.name]
        defined = [
            f"({self._full_name(f'.{field.full_name}', scope)}) = {value}"
            if field.is_extension
            else f"{field.name} = {value}"
            for field, value in self.options.read(owner.options)
        ]
        return defined + self._ordered(undefined, lambda option: option.partition(" ")[0])

    def _option_lines(self, owner: Any, scope: str) -> _Lines:
        return [f"option {option};" for option in self._options(owner, scope)]

    def _ordered(self, items: Iterable[Any], key: Any = None) -> list[Any]:
        return sorted(items, key=key) if self.normalize else list(items)


def _symbols(file: FileDescriptorProto) -> Iterable[str]:
    scope = package_scope(file)
    yield from (f"{scope}.{member.name}" for members in (file.enum_type, file.service) for member in members)
    for name, message in messages_of(file):
        yield name
        yield from (f"{name}.{enum.name}" for enum in message.enum_type)
    while scope:
        yield scope
        scope = scope.rpartition(".")[0]


def _pseudo_options(field: _Field) -> list[str]:
    options = []
    if field.HasField("default_value"):
        value = field.default_value  # that of bytes is escaped already
        literals = {_Field.TYPE_STRING: string_literal(value), _Field.TYPE_BYTES: f'"{value}"'}
        options.append(f"default = {literals.get(field.type, number_literal(value))}")
    if field.HasField("json_name") and field.json_name != json_name(field.name):
        options.append(f"json_name = {string_literal(field.json_name)}")
    return options


def _range(first: int, last: int, highest: int) -> str:
    return str(first) if first == last else f"{first} to {'max' if last == highest else last}"


def _bracketed(options: list[str]) -> str:
    return f" [{', '.join(options)}]" if options else ""


def _block(head: str, lines: _Lines) -> _Lines:
    return [f"{head} {{", *(line and f"  {line}" for line in lines), "}"] if lines else [f"{head} {{}}"]
