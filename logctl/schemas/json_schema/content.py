"""The rules for the content of objects and arrays.

A content model is *open* if it allows any further property or item, *closed* if it allows none, and *partially open* if
further ones must satisfy a schema. A property or an item that one side does not list has that side's schema for further
ones, so every rule here compares two schemas and then names the failure by the content models.
"""

from __future__ import annotations

from collections.abc import Sequence

from logctl.schemas.comparison import READER, WRITER, Mismatch, Steps, below
from logctl.schemas.json_schema.drafts import pointer_below
from logctl.schemas.json_schema.graph import Subschema
from logctl.schemas.json_schema.written import Guarantees, Workspace
from logctl.schemas.json_text import quoted

_NO_KEYWORDS = Subschema(True)


class ContentRules:
    """For the own keywords of one subschema of the reader."""

    def __init__(self, reader: Subschema, writer: Guarantees, workspace: Workspace) -> None:
        self.reader = reader
        self.writer = writer
        self.workspace = workspace

    def objects(self) -> Steps:
        reader, found = self.reader, []
        self.workspace.spend(sum(len(part.named("properties")) for part in self.writer.parts) / 20)
        declared = dict.fromkeys(name for part in self.writer.parts for name in part.named("properties"))
        restricts_others = "additionalProperties" in reader.inner or "patternProperties" in reader.inner
        for name in reader.named("properties") | (declared if restricts_others else {}):
            found += yield from self._property(name, name in declared)
        for pattern, node in reader.named("patternProperties").items():
            found += yield from self._pattern(pattern, node)
        found += yield from self._additional_properties()
        found += self._required(declared)
        found += self._dependent_names()
        return found + (yield from self._dependent_schemas())

    def arrays(self) -> Steps:
        prefix, rest = self.reader.named("prefixItems"), self.reader.one("items")
        length = max((len(part.named("prefixItems")) for part in self.writer.parts), default=0)
        count = max(len(prefix), length if rest else 0)
        most = min(self.writer.values("maxItems"), default=count + 1)
        keyword = "prefixItems" if self._has_prefix_items() else "items"
        found: list[Mismatch] = []
        for index in range(int(min(count, most))):
            written, path = self._written_item(index), f"/{keyword}/{index}"
            if not written.types:
                return found
            if index >= len(prefix) and rest:
                found += yield from self._removed("ITEM", path, rest, written)
            elif index >= length:
                found += yield from self._added("ITEM", path, prefix[index], written)
            else:
                found += yield from below(path, prefix[index], written)
        if rest and most > count:
            path = "/additionalItems" if prefix and keyword == "items" else "/items"
            found += yield from self._further("ITEMS", path, rest, self._written_item(count))
        return found

    def _has_prefix_items(self) -> bool:
        sources = [part.source for part in (self.reader, *self.writer.parts)]
        return any(isinstance(source, dict) and "prefixItems" in source for source in sources)

    def _written_item(self, index: int) -> Guarantees:
        self.workspace.spend(len(self.writer.parts) / 10)
        nodes = [part.named("prefixItems").get(index) or part.one("items") for part in self.writer.parts]
        return self.workspace.guarantees(filter(None, nodes))

    def _written_property(self, name: str) -> Guarantees:
        return written_property(self.writer, name, self.workspace)

    def _property(self, name: str, is_declared: bool) -> Steps:
        path, written, found = pointer_below("", "properties", name), self._written_property(name), []
        for node in _applying(self.reader, name, self.workspace, when_undecided=True):
            if name not in self.reader.named("properties"):
                found += yield from self._removed("PROPERTY", path, node, written)
            elif is_declared:
                found += yield from below(path, node, written)
            else:
                found += yield from self._added("PROPERTY", path, node, written)
        return found

    def _added(self, noun: str, path: str, node: Subschema, written: Guarantees) -> Steps:
        found = yield node, written
        if found and written.is_unconstrained:
            problem = (
                f"{READER} restricts this {noun.lower()}'s values, so it may reject data of {WRITER}, "
                "whose open content model allows any value"
            )
            return [Mismatch(f"{noun}_ADDED_TO_OPEN_CONTENT_MODEL", path, problem)]
        return _summary(f"{noun}_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path, found)

    def _removed(self, noun: str, path: str, node: Subschema, written: Guarantees) -> Steps:
        found = yield node, written
        if found and node.source is False:
            problem = f"{WRITER} has this {noun.lower()}, and the closed content model of {READER} does not allow it"
            return [Mismatch(f"{noun}_REMOVED_FROM_CLOSED_CONTENT_MODEL", path, problem)]
        return _summary(f"{noun}_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL", path, found)

    def _further(self, noun: str, path: str, node: Subschema, written: Guarantees) -> Steps:
        found = yield from below(path, node, written)
        if found and node.source is False:
            problem = f"{WRITER} allows additional {noun.lower()}, and {READER} does not"
            return [Mismatch(f"ADDITIONAL_{noun}_REMOVED", path, problem)]
        if found and written.is_unconstrained:
            is_list = noun == "ITEMS" and not self.reader.named("prefixItems")
            restricted = "the items of the array" if is_list else f"additional {noun.lower()}"
            problem = f"{READER} restricts {restricted}, and {WRITER} allows any value there"
            return [Mismatch("SCHEMA_ADDED" if is_list else f"ADDITIONAL_{noun}_NARROWED", path, problem)]
        return found

    def _pattern(self, pattern: str, node: Subschema) -> Steps:
        """For the properties that match a pattern of the reader and that the writer does not list."""
        path = pointer_below("", "patternProperties", pattern)
        if same := self.writer.inner("patternProperties", pattern):
            return (yield from below(path, node, self.workspace.guarantees(same)))
        found: list[Mismatch] = []
        for part in self._limiting_parts():
            found = yield from self._added("PROPERTY", path, node, self._further_properties(part))
            for other in part.named("patternProperties").values():
                found += yield from self._added("PROPERTY", path, node, self.workspace.guarantees([other]))
            if not found:
                break
        return found

    def _additional_properties(self) -> Steps:
        node, found = self.reader.one("additionalProperties"), []
        if node is None:
            return []
        for part in self._limiting_parts():
            found = yield from self._further(
                "PROPERTIES", "/additionalProperties", node, self._further_properties(part)
            )
            for pattern, other in part.named("patternProperties").items():
                if pattern not in self.reader.named("patternProperties"):
                    path = pointer_below("", "patternProperties", pattern)
                    found += yield from self._removed("PROPERTY", path, node, self.workspace.guarantees([other]))
            if not found:
                break
        return found

    def _limiting_parts(self) -> list[Subschema]:
        """It suffices that one of these parts of the writer limits the further properties enough."""
        self.workspace.spend(len(self.writer.parts) / 20)
        return [part for part in self.writer.parts if "additionalProperties" in part.inner] or [_NO_KEYWORDS]

    def _further_properties(self, part: Subschema) -> Guarantees:
        return self.workspace.guarantees(part.named("additionalProperties").values())

    def _required(self, declared: dict[str, None]) -> list[Mismatch]:
        found, written = [], self._written_names(self.writer.values("required"))
        for name in self.reader.values.get("required", ()):
            self.workspace.spend(0.05)
            if name in written or self._has_default(name):
                continue
            problem = (
                f"{READER} requires the property {quoted(name)} without a default, "
                f"and data written with {WRITER} may omit it"
            )
            if name in declared or self._written_property(name).is_unconstrained:
                found.append(Mismatch("REQUIRED_ATTRIBUTE_ADDED", pointer_below("", "required", name), problem))
            else:
                path = pointer_below("", "properties", name)
                found.append(Mismatch("REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL", path, problem))
        return found

    def _written_names(self, lists: list[list[str]]) -> set[str]:
        self.workspace.spend((len(self.writer.parts) + sum(map(len, lists))) / 50)
        return {name for names in lists for name in names}

    def _has_default(self, name: str) -> bool:
        node = self.reader.named("properties").get(name)
        sources = [part.source for part in self.workspace.closure(node)] if node else []
        return any(isinstance(source, dict) and "default" in source for source in sources)

    def _dependent_names(self) -> list[Mismatch]:
        found = []
        for name, needed in self.reader.values.get("dependentRequired", {}).items():
            lists = [listed[name] for listed in self.writer.values("dependentRequired") if name in listed]
            missing = set(needed) - self._written_names([*lists, *self.writer.values("required"), [name]])
            if missing and self._written_property(name).types:
                change = "EXTENDED" if self._written_names(lists) <= set(needed) else "CHANGED"
                problem = f"{READER} requires {quoted(sorted(missing))} if this property is set, and {WRITER} does not"
                path = self._dependency_path("dependentRequired", name)
                found.append(Mismatch(f"DEPENDENCY_ARRAY_{change if lists else 'ADDED'}", path, problem))
        return found

    def _dependent_schemas(self) -> Steps:
        found: list[Mismatch] = []
        for name, node in self.reader.named("dependentSchemas").items():
            if not self._written_property(name).types:
                continue
            path, same = self._dependency_path("dependentSchemas", name), self.writer.inner("dependentSchemas", name)
            inner = yield from below(path, node, self.workspace.guarantees(same))
            if inner and (yield node, self.workspace.guarantees(same, self.writer.parts)):
                problem = (
                    f"{READER} adds constraints (a dependent schema) to objects that have the property "
                    f"{quoted(name)}, and data written with {WRITER} may violate them"
                )
                found += inner if same else [Mismatch("DEPENDENCY_SCHEMA_ADDED", path, problem)]
        return found

    def _dependency_path(self, keyword: str, name: str) -> str:
        return pointer_below("", keyword if keyword in self.reader.source else "dependencies", name)


def written_property(writer: Guarantees, name: str, workspace: Workspace) -> Guarantees:
    """What the writer guarantees about the value of a property."""
    workspace.spend(len(writer.parts) / 10)
    return workspace.guarantees(
        node for part in writer.parts for node in _applying(part, name, workspace, when_undecided=False)
    )


def _applying(owner: Subschema, name: str, workspace: Workspace, when_undecided: bool) -> list[Subschema]:
    """The subschemas for a property. An undecided pattern gives a reader too many and a writer too few."""
    patterns = owner.named("patternProperties").items()
    matches = [(workspace.matches(pattern, name), node) for pattern, node in patterns]
    nodes = [node for match, node in matches if match or (match is None and when_undecided)]
    if name in owner.named("properties"):
        return [owner.named("properties")[name], *nodes]
    is_further = not any(match or (match is None and not when_undecided) for match, _ in matches)
    return nodes + list(owner.named("additionalProperties").values() if is_further else ())


def _summary(kind: str, path: str, found: Sequence[Mismatch]) -> list[Mismatch]:
    """The first of the inner differences, under the name of the content model's rule."""
    return [Mismatch(kind, path + first.path, first.problem) for first in found[:1]]
