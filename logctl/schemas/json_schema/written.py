"""What a writer's schema guarantees about one value, gathered from all subschemas that apply to that value."""

from __future__ import annotations

from collections.abc import Hashable, Iterable
from functools import cached_property
from typing import Any

from logctl.schemas.comparison import MAX_STEPS
from logctl.schemas.json_schema.graph import ALL_TYPES, Subschema, type_of
from logctl.schemas.json_schema.patterns import search

_CONDITIONAL = ("anyOf", "oneOf", "if", "dependentSchemas")

Choice = tuple[Subschema, str]
"""A subschema and its keyword `anyOf` or `oneOf`."""


class OutOfSteps(Exception):
    """The comparison has done too much work."""


class Guarantees:
    """The value satisfies the own keywords of all `parts`, and a branch of each of the `choices`. `combined_by` is
    the keyword `allOf`, `anyOf` or `oneOf` if the writer's schema has several subschemas for this value."""

    def __init__(self, parts: tuple[Subschema, ...], choices: tuple[Choice, ...], combined_by: str) -> None:
        self.parts = parts
        self.choices = choices
        self.combined_by = combined_by

    @property
    def is_unconstrained(self) -> bool:
        return not self.parts and not self.choices

    @cached_property
    def types(self) -> frozenset[str]:
        types = ALL_TYPES.intersection(*(part.types for part in self.parts))
        return types if self._listed is None else types & {type_of(value) for value in self._listed.values()}

    @cached_property
    def enum(self) -> dict[Hashable, Any] | None:
        """All possible values, if the schema lists them or the types have few."""
        listed = self._listed
        if listed is None and self.types <= {"null", "boolean"}:
            listed = Subschema.of(enum=[None, False, True]).enum
        return None if listed is None else {key: item for key, item in listed.items() if type_of(item) in self.types}

    @cached_property
    def _listed(self) -> dict[Hashable, Any] | None:
        enums = sorted((part.enum for part in self.parts if part.enum is not None), key=len)
        return {key: item for key, item in enums[0].items() if all(key in enum for enum in enums)} if enums else None

    def values(self, keyword: str) -> list[Any]:
        return [part.values[keyword] for part in self.parts if keyword in part.values]

    def inner(self, keyword: str, key: str | None = None) -> list[Subschema]:
        return [part.named(keyword)[key] for part in self.parts if key in part.named(keyword)]


class Workspace:
    """The caches and the account of work of one comparison."""

    def __init__(self) -> None:
        self._spent = 0.0
        self._guarantees: dict[Hashable, Guarantees] = {}
        self._closures: dict[Subschema, list[Subschema]] = {}
        self._equal: dict[tuple[Subschema, Subschema], bool] = {}
        self._matches: dict[tuple[str, str], bool | None] = {}

    def spend(self, steps: float) -> None:
        self._spent += steps
        if self._spent > MAX_STEPS:
            raise OutOfSteps

    def guarantees(
        self, nodes: Iterable[Subschema], known: tuple[Subschema, ...] = (), combined_by: str = ""
    ) -> Guarantees:
        """Of a value that satisfies all `nodes`, and the own keywords of the `known` parts."""
        applied = dict.fromkeys(part for node in nodes for part in self.closure(node))
        choices = tuple((part, keyword) for part in applied for keyword in ("anyOf", "oneOf") if keyword in part.inner)
        parts = tuple(dict.fromkeys([*known, *filter(has_own_keywords, applied)]))
        self.spend((1 + len(applied) + len(known)) / 4)
        if not combined_by and any(1 in part.named("allOf") for part in applied):
            combined_by = "allOf"
        key = (frozenset(parts), frozenset(choices), combined_by)
        return self._guarantees.setdefault(key, Guarantees(parts, choices, combined_by))

    def branch(self, node: Subschema, writer: Guarantees, keyword: str) -> Guarantees:
        """Of the writer's values that satisfy one branch of its `keyword`. Within a `oneOf`, that keyword counts."""
        return self.guarantees([node], writer.parts, "oneOf" if writer.combined_by == "oneOf" else keyword)

    def closure(self, node: Subschema) -> list[Subschema]:
        """The subschema and all that `allOf` and `$ref` add to it."""
        if node not in self._closures:
            found = _all_of(node)
            self.spend(len(found) / 4)
            resolved = [self._resolve_unevaluated(part) for part in found]
            self._closures[node] = found + [part for part in resolved if part is not None]
        return self._closures[node]

    def _resolve_unevaluated(self, node: Subschema) -> Subschema | None:
        """`unevaluatedProperties` and `unevaluatedItems` as a subschema with `additionalProperties` and `items`."""
        if not has_unevaluated(node) or self.is_conditional(node):
            return None
        applied, anything = _all_of(node), Subschema(True)
        resolved = Subschema(True, node.pointer)
        for keyword, rest, listing in (
            ("unevaluatedProperties", "additionalProperties", ("properties", "patternProperties")),
            ("unevaluatedItems", "items", ("prefixItems",)),
        ):
            covered = any(rest in part.inner or (keyword in part.inner and part is not node) for part in applied)
            if keyword in node.inner and not covered:
                resolved.inner[rest] = node.inner[keyword]
                for listed in listing:
                    resolved.inner[listed] = {key: anything for part in applied for key in part.named(listed)}
                    self.spend(len(resolved.inner[listed]) / 20)
        return resolved

    def is_conditional(self, node: Subschema) -> bool:
        """Whether the properties and items that the subschema evaluates depend on the value."""
        applied = _all_of(node)
        self.spend(len(applied) / 2)
        return any(keyword in part.inner for part in applied for keyword in (*_CONDITIONAL, "contains"))

    def matches(self, pattern: str, text: str) -> bool | None:
        self.spend(0.05)
        if (pattern, text) not in self._matches:
            self._matches[pattern, text] = search(pattern, text, self.spend)
        return self._matches[pattern, text]

    def equal(self, first: Subschema, second: Subschema) -> bool:
        """Whether two subschemas have the same constraints at every depth."""
        parents: dict[tuple[Subschema, Subschema], Any] = {(first, second): None}
        pending = [(first, second)]
        for pair in pending:
            known = self._equal.get(pair)
            if known is False or (known is None and pair[0].shape != pair[1].shape):
                while pair is not None:
                    self._equal[pair], pair = False, parents[pair]
                return False
            for keyword, nodes in () if known else pair[0].inner.items():
                self.spend(len(nodes) / 10)
                for key, node in nodes.items():
                    inner = (node, pair[1].inner[keyword][key])
                    if inner not in parents:
                        parents[inner] = pair
                        pending.append(inner)
        self._equal.update(dict.fromkeys(pending, True))
        return True


def has_own_keywords(node: Subschema) -> bool:
    return bool(node.values or node.inner.keys() - {"allOf", "anyOf", "oneOf"})


def has_unevaluated(node: Subschema) -> bool:
    return "unevaluatedProperties" in node.inner or "unevaluatedItems" in node.inner


def _all_of(node: Subschema) -> list[Subschema]:
    found, seen = [node], {node}
    for part in found:
        for inner in part.named("allOf").values():
            if inner not in seen:
                seen.add(inner)
                found.append(inner)
    return found
