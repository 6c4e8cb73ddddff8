"""A JSON schema as a graph of subschemas, with `$ref` resolved and the keywords of all drafts in one spelling."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from functools import cached_property
from graphlib import CycleError, TopologicalSorter
from typing import Any

from referencing.exceptions import Unresolvable

from logctl.schemas.json_schema.drafts import JsonDraft, draft_of, invalid_at, pointer_below
from logctl.schemas.json_schema.patterns import syntax_problem
from logctl.schemas.json_text import quoted, write_json
from logctl.schemas.schema import shortened

MAX_SUBSCHEMAS = 20_000
MAX_ID_LENGTH = 4096

ALL_TYPES = frozenset({"null", "boolean", "integer", "fraction", "string", "array", "object"})
"""A number is an integer or a fraction."""

_TYPE_NAMES = {"number": {"integer", "fraction"}, "any": ALL_TYPES}
_REFERENCES = ("$ref", "$dynamicRef", "$recursiveRef")
_RENAMED = {"extends": "allOf", "type": "anyOf", "dependencies": "dependentSchemas", "divisibleBy": "multipleOf"}
_IN_PLACE = ("allOf", "anyOf", "oneOf", "not", "if", "then", "else", "dependentSchemas", "disallow")


class Subschema:
    """Keywords are spelled as in draft 2020-12, and the target of a `$ref` is a member of `allOf`."""

    def __init__(self, source: Any, pointer: str = "#") -> None:
        self.source = source
        self.pointer = pointer
        self.values: dict[str, Any] = {"type": []} if source is False else {}
        """Keywords that constrain a value and hold no subschema."""
        self.inner: dict[str, dict[Any, Subschema]] = {}
        """By keyword, and then by name, by index, or by None for a keyword with one subschema."""

    @classmethod
    def of(cls, **values: Any) -> Subschema:
        node = cls(values)
        node.values = values
        return node

    def one(self, keyword: str) -> Subschema | None:
        return self.named(keyword).get(None)

    def named(self, keyword: str) -> dict[Any, Subschema]:
        return self.inner.get(keyword, {})

    @cached_property
    def types(self) -> frozenset[str]:
        names = self.values.get("type", ["any"])
        return frozenset(kind for name in names for kind in _TYPE_NAMES.get(name, [name])) & ALL_TYPES

    @cached_property
    def enum(self) -> dict[Hashable, Any] | None:
        """The values that `enum` and `const` allow, by `value_key`."""
        listed = {value_key(value): value for value in self.values["enum"]} if "enum" in self.values else None
        if "const" not in self.values:
            return listed
        key = value_key(self.values["const"])
        return {key: self.values["const"]} if listed is None or key in listed else {}

    @cached_property
    def shape(self) -> str:
        """Equal for subschemas that can differ only in their own subschemas."""
        keys = {keyword: sorted(map(str, nodes)) for keyword, nodes in self.inner.items()}
        return write_json([self.values, keys], sort_keys=True)

    @cached_property
    def spelling(self) -> int:
        return hash(write_json(self.source, sort_keys=True))


def value_key(value: Any) -> Hashable:
    """Equal for values that JSON Schema calls equal: 1 and 1.0, but not 1 and true."""
    if isinstance(value, dict):
        return frozenset((name, value_key(inner)) for name, inner in value.items())
    if isinstance(value, list):
        return tuple([value_key(inner) for inner in value])
    return b"%d" % value if isinstance(value, bool) else value


def type_of(value: Any) -> str:
    if isinstance(value, float):
        return "integer" if value.is_integer() else "fraction"
    return {bool: "boolean", int: "integer", str: "string", list: "array", dict: "object"}.get(type(value), "null")


def build_graph(document: Any, resolver: Any, checked: set[int]) -> list[Subschema]:
    """All subschemas, the root first. `resolver` is that of `referencing` for the document."""
    builder = _Builder(checked)
    builder.node(document, "#", draft_of(document), resolver)
    while builder.pending:
        builder.fill(*builder.pending.popleft())
    nodes = list(builder.nodes.values())
    _check_no_loop(nodes)
    return nodes


def check_tree(schema: Any, pointer: str, draft: JsonDraft, checked: set[int], id_length: int = 0) -> None:
    """Checks a schema and its subschemas against the metaschema and the limits, and adds them to `checked`."""
    checked.add(id(schema))
    draft.check(schema, pointer)
    if isinstance(schema, dict):
        ids = [str(schema.get(keyword, "")) for keyword in ("$id", "id")]
        id_length += sum(len(text) for text in ids if not text.startswith("#"))
    if id_length > MAX_ID_LENGTH:
        ids_named = "the $id values of this subschema and its enclosing schemas"
        raise invalid_at(pointer, f"{ids_named} together exceed {MAX_ID_LENGTH} characters")
    if len(checked) > MAX_SUBSCHEMAS:
        raise invalid_at(pointer, f"the schema has more than {MAX_SUBSCHEMAS} subschemas")
    for keyword, key, inner in draft.subschemas(schema):
        if id(inner) not in checked:
            check_tree(inner, _short_pointer(pointer, keyword, key), draft_of(inner, draft), checked, id_length)


class _Builder:
    def __init__(self, checked: set[int]) -> None:
        self.nodes: dict[int, Subschema] = {}
        self.pending: deque[tuple[Subschema, JsonDraft, Any]] = deque()
        self.checked = checked

    def node(self, source: Any, pointer: str, draft: JsonDraft, resolver: Any) -> Subschema:
        if id(source) not in self.nodes:
            self.nodes[id(source)] = Subschema(source, pointer)
            if isinstance(source, dict):
                self.pending.append((self.nodes[id(source)], draft, resolver))
        return self.nodes[id(source)]

    def fill(self, node: Subschema, draft: JsonDraft, resolver: Any) -> None:
        source = node.source
        node.values = {keyword: value for keyword, value in source.items() if keyword in draft.keywords}
        for keyword, key, inner in draft.subschemas(source):
            inner_draft, pointer = draft_of(inner, draft), _short_pointer(node.pointer, keyword, key)
            child = self.node(inner, pointer, inner_draft, _resolver_in(inner, inner_draft, resolver, pointer))
            if keyword not in draft.containers:
                node.inner.setdefault(_RENAMED.get(keyword, keyword), {})[key] = child
                node.values.pop(keyword, None)
        if "$ref" in source and draft.ignores_siblings_of_ref:
            node.values, node.inner = {"$ref": source["$ref"]}, {}
        else:
            _respell(node, draft)
        for keyword in _REFERENCES:
            if keyword in node.values:
                node.inner.setdefault("allOf", {})[keyword] = self._target(node, keyword, draft, resolver)
        _check_patterns(node)

    def _target(self, node: Subschema, keyword: str, draft: JsonDraft, resolver: Any) -> Subschema:
        reference, pointer = node.values.pop(keyword), pointer_below(node.pointer, keyword)
        try:
            resolved = resolver.lookup(reference)
            draft = draft_of(resolved.contents, draft_of(resolved.resolver.lookup("#").contents, draft))
        except (Unresolvable, ValueError, TypeError, AttributeError):
            problem = f"the {keyword} target {quoted(reference)} is not in this schema or its references"
            raise invalid_at(pointer, f"{problem}; logctl fetches no URL or file") from None
        if id(resolved.contents) not in self.checked:
            check_tree(resolved.contents, reference, draft, self.checked)
        return self.node(resolved.contents, reference, draft, resolved.resolver)


def _resolver_in(schema: Any, draft: JsonDraft, resolver: Any, pointer: str) -> Any:
    try:
        return (
            resolver.in_subresource(draft.specification.create_resource(schema)) if isinstance(schema, dict) else None
        )
    except ValueError as error:
        raise invalid_at(pointer, f"the id of the subschema is not a URI: {shortened(str(error))}") from None


def _short_pointer(pointer: str, keyword: str, key: str | int | None) -> str:
    pointer = pointer_below(pointer, keyword, key)
    return pointer if len(pointer) <= 300 else shortened(pointer, 290)


def _respell(node: Subschema, draft: JsonDraft) -> None:
    source, values, inner = node.source, node.values, node.inner
    if isinstance(values.get("type"), str):
        values["type"] = [values["type"]]
    if "dependencies" in draft.keywords and "dependencies" in source:
        values.pop("dependencies", None)
        lists = {name: [names] if isinstance(names, str) else names for name, names in source["dependencies"].items()}
        values["dependentRequired"] = {name: names for name, names in lists.items() if isinstance(names, list)}
    for bound in ("minimum", "maximum"):
        exclusive = f"exclusive{bound.title()}"
        if isinstance(values.get(exclusive), bool) and values.pop(exclusive) and bound in values:
            values[exclusive] = values.pop(bound)
    rest = inner.pop("additionalItems", None)
    if isinstance(source.get("items"), list):
        inner["prefixItems"] = inner.pop("items", {})
        inner |= {"items": rest} if rest else {}
    if draft.name == "03":
        _respell_draft_3(node)


def _respell_draft_3(node: Subschema) -> None:
    properties = node.source.get("properties", {})
    node.values["required"] = [name for name, inner in properties.items() if inner.get("required")]
    if "divisibleBy" in node.values:
        node.values["multipleOf"] = node.values.pop("divisibleBy")
    if "anyOf" in node.inner:
        node.inner["anyOf"][-1] = Subschema.of(type=[name for name in node.source["type"] if isinstance(name, str)])
    if "disallow" in node.source:
        node.values["disallow"] = node.source["disallow"]


def patterns_of(node: Subschema) -> list[str]:
    return [*node.named("patternProperties"), *([node.values["pattern"]] if "pattern" in node.values else [])]


def _check_patterns(node: Subschema) -> None:
    for pattern in patterns_of(node):
        if problem := syntax_problem(pattern):
            message = f"the JSON schema pattern {quoted(pattern)} is invalid: {shortened(problem)}"
            raise invalid_at(node.pointer, message)


def _check_no_loop(nodes: list[Subschema]) -> None:
    applied = {node: [inner for keyword in _IN_PLACE for inner in node.named(keyword).values()] for node in nodes}
    try:
        TopologicalSorter({node: inner for node, inner in applied.items() if inner}).prepare()
    except CycleError as error:
        problem = "$ref leads back to this subschema without entering a property or item, so validation would never end"
        raise invalid_at(error.args[1][0].pointer, problem) from None
