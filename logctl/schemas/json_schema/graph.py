"""A JSON schema as a graph of subschemas, with `$ref` resolved and the keywords of all drafts in one spelling."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable
from functools import cached_property
from graphlib import CycleError, TopologicalSorter
from typing import Any

from referencing.exceptions import Unresolvable

from logctl.schemas.json_schema.drafts import JsonDraft, draft_of, invalid_at, is_schema, pointer_below
from logctl.schemas.json_schema.loose_refs import LooseReferences
from logctl.schemas.json_schema.patterns import is_only_java, syntax_problem
from logctl.schemas.json_schema.repairs import SchemaRepairs, short_pointer
from logctl.schemas.json_text import quoted, write_json
from logctl.schemas.schema import shortened

ALL_TYPES = frozenset({"null", "boolean", "integer", "fraction", "string", "array", "object"})
"""A number is an integer or a fraction."""

UNRESOLVED = "unresolved $ref"
"""The key in `Subschema.values` of a reference without a target."""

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


def build_graph(document: Any, resolver: Any, repairs: SchemaRepairs, loose: LooseReferences) -> list[Subschema]:
    """The subschemas that can apply to a value, the root first. `resolver` is that of `referencing` for the document,
    which `repairs` has checked."""
    builder = _Builder(repairs, loose)
    applied = [builder.node(document, "#", draft_of(document), resolver)]
    while builder.pending:
        builder.fill(*builder.pending.popleft())
    seen = set(applied)
    for node in applied:
        unseen = {inner: None for nodes in node.inner.values() for inner in nodes.values() if inner not in seen}
        seen.update(unseen)
        applied += unseen
    repairs.report_faults({id(node.source) for node in applied})
    return applied


class _Builder:
    def __init__(self, repairs: SchemaRepairs, loose: LooseReferences) -> None:
        self.nodes: dict[int, Subschema] = {}
        self.pending: deque[tuple[Subschema, JsonDraft, Any]] = deque()
        self.repairs = repairs
        self.loose = loose
        self.own = frozenset(repairs.checked)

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
            inner_draft, pointer = draft_of(inner, draft), short_pointer(node.pointer, keyword, key)
            child = self.node(inner, pointer, inner_draft, _resolver_in(inner, inner_draft, resolver, pointer))
            if keyword not in draft.containers:
                node.inner.setdefault(_RENAMED.get(keyword, keyword), {})[key] = child
                node.values.pop(keyword, None)
        if "$ref" in source and draft.ignores_siblings_of_ref:
            node.values, node.inner = {"$ref": source["$ref"]}, {}
        else:
            _respell(node, draft)
        for keyword in _REFERENCES:
            if keyword in node.values and (target := self._target(node, keyword, draft, resolver)):
                node.inner.setdefault("allOf", {})[keyword] = target
        self._check_patterns(node, draft)

    def _target(self, node: Subschema, keyword: str, draft: JsonDraft, resolver: Any) -> Subschema | None:
        reference, pointer = node.values.pop(keyword), pointer_below(node.pointer, keyword)
        resolved = _lookup(resolver, reference) or self._loose_target(node, keyword, resolver)
        if resolved is None or not is_schema(resolved.contents):
            node.values[UNRESOLVED] = reference
            if resolved is None:
                problem = f"the {keyword} target {quoted(reference)} is not in this schema or its references"
                self.repairs.fault(node.source, draft, pointer, f"{problem}; logctl fetches no URL or file")
            else:
                problem = f"a JSON schema must be an object or a boolean, not {quoted(resolved.contents)}"
                self.repairs.fault(node.source, draft, reference, problem)
            return None
        root = _lookup(resolved.resolver, "#")
        draft = draft_of(resolved.contents, draft_of(root and root.contents, draft))
        if id(resolved.contents) not in self.repairs.checked:
            self.repairs.check_tree(resolved.contents, reference, draft)
        return self.node(resolved.contents, reference, draft, resolved.resolver)

    def _loose_target(self, node: Subschema, keyword: str, resolver: Any) -> Any:
        """Also rewrites the reference, for the validator."""
        reference = node.source[keyword]
        for spelling in self.loose.spellings(reference) if id(node.source) in self.own else ():
            if resolved := _lookup(resolver, spelling):
                node.source[keyword] = spelling
                problem = f"other validators do not find the target {quoted(reference)}"
                self.repairs.warn(pointer_below(node.pointer, keyword), problem)
                return resolved
        return None

    def _check_patterns(self, node: Subschema, draft: JsonDraft) -> None:
        for pattern in patterns_of(node):
            named = f"the JSON schema pattern {quoted(pattern)}"
            if problem := syntax_problem(pattern):
                self.repairs.fault(node.source, draft, node.pointer, f"{named} is invalid: {shortened(problem)}")
            elif is_only_java(pattern):
                self.repairs.warn(node.pointer, f"{named} has Java's syntax, which other validators may refuse")


def _lookup(resolver: Any, reference: str) -> Any:
    try:
        return resolver.lookup(reference)
    except Unresolvable, ValueError, TypeError, AttributeError:
        return None


def _resolver_in(schema: Any, draft: JsonDraft, resolver: Any, pointer: str) -> Any:
    try:
        return (
            resolver.in_subresource(draft.specification.create_resource(schema)) if isinstance(schema, dict) else None
        )
    except ValueError as error:
        raise invalid_at(pointer, f"the id of the subschema is not a URI: {shortened(str(error))}") from None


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
    node.values["required"] = [
        name for name, inner in properties.items() if isinstance(inner, dict) and inner.get("required")
    ]
    if "divisibleBy" in node.values:
        node.values["multipleOf"] = node.values.pop("divisibleBy")
    if "anyOf" in node.inner:
        node.inner["anyOf"][-1] = Subschema.of(type=[name for name in node.source["type"] if isinstance(name, str)])
    if "disallow" in node.source:
        node.values["disallow"] = node.source["disallow"]


def patterns_of(node: Subschema) -> list[str]:
    return [*node.named("patternProperties"), *([node.values["pattern"]] if "pattern" in node.values else [])]


def endless_subschema(nodes: list[Subschema]) -> Subschema | None:
    """Returns a subschema whose `$ref` leads back to it without entering a property or an item."""
    applied = {node: [inner for keyword in _IN_PLACE for inner in node.named(keyword).values()] for node in nodes}
    try:
        TopologicalSorter({node: inner for node, inner in applied.items() if inner}).prepare()
    except CycleError as error:
        looping: Subschema = error.args[1][0]
        return looping
    return None
