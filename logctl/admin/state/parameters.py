"""Replaces the `${...}` expressions of a state file that has a section `parameters`.

Parameters and expressions are those of playbooks. Values are put into the parsed document, so they never become YAML
syntax, and errors keep their lines.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.changes.documents import Value
from logctl.admin.expressions.expressions import Expression, Template, check_types, shown, template
from logctl.admin.expressions.fields import PlaybookField
from logctl.admin.expressions.parameters import SECRET, PlaybookParameter, parameter_values
from logctl.admin.expressions.reader import read_parameter
from logctl.admin.expressions.shapes import shape_of_value
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.yaml_text import YamlNode

_CONFIG_PROVIDER: Final = re.compile(r"(?<!\$)(?=\$\{[\w.-]+:)")
"""The start of a reference such as ${env:NAME}, which is no expression and stays as it is."""


def with_parameters(documents: Sequence[Value], sections: Sequence[Value], given: Mapping[str, Any]) -> list[Value]:
    """Return the documents of one file with the values of the parameters in `sections`. Raises UsageError."""
    parameters: dict[str, PlaybookParameter] = {}
    for name, entry in (pair for section in sections for pair in section.pairs().items()):
        if name in parameters:
            raise entry.wrong("the parameter is declared twice", "declare each parameter once in a file")
        parameter = parameters[name] = read_parameter(name, PlaybookField(entry.node, entry.file), parameters.values())
        if parameter.type == SECRET:
            hint = "write the secret's source in its place, such as `password: env:NAME`"
            raise entry.wrong("a state file cannot have a secret parameter", hint)
        if given.get(name) == "" and parameter.default not in ("", []):  # an empty prefix would widen a scope
            raise entry.wrong("the given value is empty", "give a value, or allow an empty value with `default: ''`")
    file = documents[0].file
    values = parameter_values("state file", file, parameters.values(), given)
    bodies = (_without_section(document.node) for document in documents)
    return [Value(_filled(body, file, values), file) for body in bodies if body.value]


def _without_section(node: YamlNode) -> YamlNode:
    if node.kind != "mapping":
        return node
    return _at(node, "mapping", [pair for pair in node.value if pair[0].value != "parameters"])


def _filled(node: YamlNode, file: str, values: Mapping[str, Any]) -> YamlNode:
    if node.kind == "mapping":
        return _at(node, "mapping", [tuple(_filled(part, file, values) for part in pair) for pair in node.value])
    if node.kind == "sequence":
        return _at(node, "sequence", [_filled(entry, file, values) for entry in node.value])
    if "${" not in node.value:
        return node
    field = PlaybookField(node, file)
    with field.locating_errors():
        text = template(_CONFIG_PROVIDER.sub("$", node.value), field.where)
    try:
        return _node_of(text if isinstance(text, str) else _evaluated(text, field, values), node)
    except OperationFailed as error:
        raise UsageError(error.message, error.hint) from None


def _evaluated(text: Template, field: PlaybookField, values: Mapping[str, Any]) -> Any:
    if unknown := text.names - values.keys():
        hint = "declare the name under `parameters`, or write $${ for a literal ${"
        field.refuse(f"the state file has no parameter `{min(unknown)}`", hint)
    check_types(text, {name: shape_of_value(values[name]) for name in text.names})
    for piece in text.pieces:
        if len(text.pieces) > 1 and isinstance(piece, Expression) and piece.value(values) is None:
            field.refuse(f"`{piece.text}` is null, and cannot be part of a text", "give the parameter a value with -p")
    return text.value(values)


def _node_of(value: Any, position: YamlNode) -> YamlNode:
    if isinstance(value, Mapping):
        pairs = [(_node_of(name, position), _node_of(value[name], position)) for name in sorted(value, key=str)]
        return _at(position, "mapping", pairs)
    if isinstance(value, list):
        return _at(position, "sequence", [_node_of(entry, position) for entry in value])
    return YamlNode("scalar", shown(value), position.line, position.column, isinstance(value, str))


def _at(position: YamlNode, kind: str, entries: list[Any]) -> YamlNode:
    return YamlNode(kind, entries, position.line, position.column)
