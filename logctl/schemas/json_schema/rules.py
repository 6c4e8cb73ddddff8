"""Whether a reader's JSON schema accepts every value that a writer's schema allows.

The reader is taken apart: each subschema of `allOf` and `$ref` must accept the value, and so must one branch of each
`anyOf` and `oneOf`. The writer is gathered into `Guarantees`, and split into the branches of one of its choices only if
that is needed. A change that the rules cannot prove safe is incompatible. Two rules are lenient, as Confluent's are: a
property with a default may become required, and the branches of a `oneOf` are taken not to overlap, unless it replaces
an `anyOf`, an `allOf`, a list of types or an enum.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from itertools import chain
from typing import NamedTuple

from logctl.schemas.comparison import READER, TOO_COMPLEX, WRITER, Mismatch, Steps, below, compare
from logctl.schemas.json_schema.content import ContentRules
from logctl.schemas.json_schema.graph import UNRESOLVED, Subschema
from logctl.schemas.json_schema.limits import limit_differences
from logctl.schemas.json_schema.overlap import is_impossible
from logctl.schemas.json_schema.written import Guarantees, OutOfSteps, Workspace, has_own_keywords, has_unevaluated

_OWN = ""
_MISFITS = ("TYPE_CHANGED", "ENUM_ARRAY_CHANGED")


class _Demand(NamedTuple):
    """One part of a reader's subschema: its own keywords, its `anyOf` or its `oneOf`."""

    node: Subschema
    keyword: str


def subschema_differences(reader: Subschema, writer: Subschema) -> Sequence[Mismatch]:
    """A path is a JSON pointer as if each `$ref` and `allOf` were written in place."""
    workspace = Workspace()
    try:
        if workspace.equal(reader, writer):
            return []
        found = compare(_Rules(workspace).rule, reader, workspace.guarantees([writer]))
    except OutOfSteps:
        found = [TOO_COMPLEX]
    return [mismatch._replace(path=f"#{mismatch.path or '/'}") for mismatch in found]


class _Rules:
    def __init__(self, workspace: Workspace) -> None:
        self.workspace = workspace
        self.by_spelling: dict[_Demand, dict[int, int]] = {}
        self.last_accepted: dict[_Demand, int] = {}
        self.narrowings: dict[Hashable, Subschema] = {}

    def rule(self, reader: Subschema | _Demand, writer: Guarantees) -> Steps:
        self.workspace.spend(1 + (len(writer.parts) + len(writer.choices)) / 2)
        if not writer.types:
            return []
        if isinstance(reader, _Demand):
            return (yield from self._demand(reader, writer))
        found: list[Mismatch] = []
        for node in self.workspace.closure(reader):
            if has_own_keywords(node):
                found += yield _Demand(node, _OWN), writer
            for keyword in ("anyOf", "oneOf"):
                if keyword in node.inner:
                    found += yield _Demand(node, keyword), writer
        return found

    def _demand(self, demand: _Demand, writer: Guarantees) -> Steps:
        if self._is_repeated(demand, writer):
            return []
        if not writer.choices:
            if demand.keyword == _OWN:
                return (yield from self._own_keywords(demand.node, writer))
            return (yield from self._some_branch(demand, writer))
        if demand.keyword == _OWN and writer.parts and not (yield from self._own_keywords(demand.node, writer)):
            return []
        reported: list[Mismatch] = []
        for node, keyword in writer.choices:
            split: list[Mismatch] = []
            combined_by = keyword if len(node.inner[keyword]) > 1 else writer.combined_by
            for branch in node.inner[keyword].values():
                split += yield demand, self.workspace.branch(branch, writer, combined_by)
            if not split:
                return []
            reported = reported or split
        return _counted(reported, demand, writer)

    def _is_repeated(self, demand: _Demand, writer: Guarantees) -> bool:
        """Whether the writer has the same demand."""
        self.workspace.spend((len(writer.parts) + len(writer.choices)) / 20)
        choices = [node for node, keyword in writer.choices if keyword == demand.keyword]
        return any(self.workspace.equal(demand.node, node) for node in (choices if demand.keyword else writer.parts))

    def _own_keywords(self, reader: Subschema, writer: Guarantees) -> Steps:
        found = list(limit_differences(reader, writer, self.workspace))
        shared, content = reader.types & writer.types, ContentRules(reader, writer, self.workspace)
        if "object" in shared:
            found += yield from content.objects()
            found += yield from self._property_names(reader, writer)
        if "array" in shared:
            found += yield from content.arrays()
            found += yield from self._contains(reader, writer)
        found += yield from self._not(reader, writer)
        found += yield from self._conditional(reader, writer)
        return found + self._undecidable(reader, writer)

    def _some_branch(self, demand: _Demand, writer: Guarantees) -> Steps:
        branches = demand.node.inner[demand.keyword]
        failures: dict[int, Sequence[Mismatch]] = {}
        for key in chain(self._likely_branches(demand, writer), branches):
            failures[key] = yield branches[key], writer
            if not failures[key]:
                self.last_accepted[demand] = key
                return self._overlap(demand, key, writer)
        if cases := self._cases(writer):
            found: list[Mismatch] = []
            for case in cases:
                found += yield demand, case
            return found
        key = min(failures, key=lambda key: _distance(failures[key]))
        closest = yield from below(f"/{demand.keyword}/{key}", branches[key], writer)
        problem = f"no branch of {demand.keyword} in {READER} accepts all values that {WRITER} allows"
        return [Mismatch("COMBINED_TYPE_SUBSCHEMAS_CHANGED", "", problem), *closest]

    def _overlap(self, demand: _Demand, accepting: int, writer: Guarantees) -> list[Mismatch]:
        """`oneOf` refuses a value that matches a second branch, which the writer's `anyOf` or `allOf` allowed."""
        if demand.keyword != "oneOf" or writer.combined_by in ("", "oneOf"):
            return []
        for key, branch in demand.node.inner["oneOf"].items():
            if key != accepting and not is_impossible(
                self.workspace.guarantees([branch], writer.parts), self.workspace
            ):
                first, second = sorted((accepting, key))
                problem = (
                    f"a value of {WRITER} may match the branches {first} and {second} of oneOf in {READER}, which then "
                    "refuses the value; use anyOf, or make the branches exclude each other"
                )
                return [Mismatch("COMBINED_TYPE_CHANGED", "", problem)]
        return []

    def _likely_branches(self, demand: _Demand, writer: Guarantees) -> list[int]:
        """Branches spelled like a part of the writer, and the branch after the last accepted one.

        Trying these first keeps a long `oneOf` from taking n² steps.
        """
        if demand not in self.by_spelling:
            branches = demand.node.inner[demand.keyword].items()
            parts = [(key, part) for key, branch in branches for part in self.workspace.closure(branch)]
            self.workspace.spend(len(parts) / 4)
            self.by_spelling[demand] = {part.spelling: key for key, part in parts}
        keys = self.by_spelling[demand]
        following = {self.last_accepted.get(demand, -1) + 1} & demand.node.inner[demand.keyword].keys()
        return [*(keys[part.spelling] for part in reversed(writer.parts) if part.spelling in keys), *following]

    def _cases(self, writer: Guarantees) -> list[Guarantees]:
        """The writer's values by type, or else one by one, since each case may have its own branch."""
        if len(writer.types) > 1:
            cases = {("type", name): {"type": [name]} for name in sorted(writer.types)}
        else:
            cases = {("enum", key): {"enum": [value]} for key, value in (writer.enum or {}).items()}  # type: ignore[misc]
        nodes = [self.narrowings.setdefault(key, Subschema.of(**values)) for key, values in cases.items()]
        return [self.workspace.branch(node, writer, "anyOf") for node in nodes] if len(nodes) > 1 else []

    def _not(self, reader: Subschema, writer: Guarantees) -> Steps:
        node = reader.one("not")
        if node is None:
            return []
        excluded = self.workspace.guarantees([node])
        overlap = self.workspace.guarantees([node], writer.parts)
        if not overlap.types:
            return []
        for written in writer.inner("not"):
            if not (yield written, excluded):
                return []
        return [Mismatch("NOT_TYPE_EXTENDED", "/not", f"{READER} excludes values that {WRITER} allows")]

    def _conditional(self, reader: Subschema, writer: Guarantees) -> Steps:
        condition, found = reader.one("if"), []
        if condition is None:
            return []
        same = [part for part in writer.parts if (other := part.one("if")) and self.workspace.equal(condition, other)]
        for keyword in ("then", "else"):
            if node := reader.one(keyword):
                written = [inner for part in same for inner in part.named(keyword).values()]
                found += yield from below(f"/{keyword}", node, self.workspace.guarantees(written, writer.parts))
        problem = f"{READER} has an if/then/else condition that {WRITER} does not have"
        return [Mismatch("CONDITION_CHANGED", "/if", problem)] if found and not same else found

    def _property_names(self, reader: Subschema, writer: Guarantees) -> Steps:
        node = reader.one("propertyNames")
        if node is None:
            return []
        string = self.narrowings.setdefault(("type", "string"), Subschema.of(type=["string"]))
        names = self.workspace.guarantees([string, *writer.inner("propertyNames")])
        return (yield from below("/propertyNames", node, names))

    def _contains(self, reader: Subschema, writer: Guarantees) -> Steps:
        node = reader.one("contains")
        if node is None:
            return []
        least, most = reader.values.get("minContains", 1), reader.values.get("maxContains")
        for part in writer.parts:
            written = part.one("contains")
            if written is None or part.values.get("minContains", 1) < least:
                continue
            if most is None and not (yield node, self.workspace.guarantees([written])):
                return []
            if (
                most is not None
                and part.values.get("maxContains", most + 1) <= most
                and self.workspace.equal(node, written)
            ):
                return []
        problem = f"{READER} requires the array to contain items that {WRITER} does not require"
        return [Mismatch("CONTAINS_CHANGED", "/contains", problem)]

    def _undecidable(self, reader: Subschema, writer: Guarantees) -> list[Mismatch]:
        """Keywords that are safe only if the writer has the same subschema, which `_is_repeated` has ruled out."""
        keywords = []
        if "disallow" in reader.values and reader.values["disallow"] not in writer.values("disallow"):
            keywords.append("disallow")
        if UNRESOLVED in reader.values and reader.values[UNRESOLVED] not in writer.values(UNRESOLVED):
            keywords.append("$ref")
        if has_unevaluated(reader) and self.workspace.is_conditional(reader):
            applying = {"unevaluatedProperties": "object", "unevaluatedItems": "array"}
            restricting = [key for key in applying if (node := reader.one(key)) and node.source is not True]
            keywords += [key for key in restricting if applying[key] in writer.types]
        problem = f"differs in {READER} and {WRITER}, and may be incompatible"
        return [
            Mismatch("SCHEMA_CHANGED", f"/{keyword}", f"the subschema with the keyword {keyword} {problem}")
            for keyword in keywords
        ]


def _distance(found: Sequence[Mismatch]) -> tuple[bool, int, int]:
    """The closest branch has the writer's type, and the same constant in a property that tells the branches apart."""
    other_type = any(mismatch.kind in _MISFITS and mismatch.path in ("", "/enum", "/const") for mismatch in found)
    return other_type, sum(mismatch.kind == "ENUM_ARRAY_CHANGED" for mismatch in found), len(found)


def _counted(found: list[Mismatch], demand: _Demand, writer: Guarantees) -> list[Mismatch]:
    """Confluent has a name of its own for a choice with fewer branches."""
    node, keyword = writer.choices[0]
    if demand.keyword == _OWN or len(demand.node.inner[demand.keyword]) >= len(node.inner[keyword]):
        return found
    kind = "SUM_TYPE_NARROWED" if demand.keyword in (keyword, "anyOf") else "COMBINED_TYPE_CHANGED"
    general = ("COMBINED_TYPE_SUBSCHEMAS_CHANGED", "")
    return [mismatch._replace(kind=kind) if mismatch[:2] == general else mismatch for mismatch in found]
