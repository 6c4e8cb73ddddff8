"""JSON paths: the part of RFC 9535 that names places, without its filters. Pure.

$.customer.id    $.items[0].price    $.items[*].id    $..card (at any depth)    $['name with blanks']
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final, NamedTuple

from logctl.common.errors import UsageError

_STEP: Final = re.compile(
    r"""(?P<deep>\.\.)?\[(?:(?P<all>\*)|(?P<index>-?\d{1,9})|'(?P<single>[^']*)'|"(?P<double>[^"]*)")\]"""
    r"""|(?P<dots>\.\.?)(?P<name>[^.\[\]'"\s=<>!~]+)"""
)

Place = tuple[Any, Any]
"""An object or a list, and the name or the index of a value in it."""
Aliases = Mapping[str, Collection[str]]
"""For a name in a path, the other names that it matches."""


class JsonPathStep(NamedTuple):
    """`key`: a name, an index, or None for every value. `deep`: at any depth below."""

    key: str | int | None
    deep: bool = False

    def places(self, node: Any, folded_names: Collection[str] = ()) -> Iterator[Place]:
        """`folded_names`: match these names in any case, instead of the step's name."""
        for one in _with_descendants(node) if self.deep else (node,):
            if _is_branch(one) and not folded_names and (name := _branch_named(one, self.key)):
                yield one, name
            elif _is_branch(one) and not (self.deep or folded_names or self.key is None):
                yield from self.places(*one.values())
            elif isinstance(one, dict):
                if self.key is None:
                    yield from ((one, name) for name in one)
                elif folded_names:
                    yield from ((one, name) for name in one if _folded(name) in folded_names)
                elif isinstance(self.key, str) and self.key in one:
                    yield one, self.key
            elif isinstance(one, list):
                if self.key is None:
                    yield from ((one, index) for index in range(len(one)))
                elif isinstance(self.key, int) and -len(one) <= self.key < len(one):
                    yield one, self.key


class JsonPath(NamedTuple):
    """Where values lie in a JSON document; without steps the document itself."""

    steps: tuple[JsonPathStep, ...] = ()

    def found(self, document: Any) -> list[Any]:
        """Return the values that the path leads to. A path may name the branch of an Avro union, or omit that name."""
        values = (holder[key] for holder, key in self._places([document], None))
        return [next(iter(value.values())) if _is_branch(value) else value for value in values]

    def replaced(self, document: Any, substitute: Any, aliases: Aliases | None = None) -> tuple[Any, int]:
        """The document with `substitute` in place of these values, and how many there were. Changes the document.
        Names match in any case."""
        root = [document]
        places = self._places(root, aliases or {})
        for holder, key in places:
            holder[key] = substitute
        return root[0], len(places)

    def _places(self, root: list[Any], aliases: Aliases | None) -> list[Place]:
        """With `aliases`, names also match in any case."""
        level: list[Place] = [(root, 0)]
        for step in self.steps:
            names = _spellings(step.key, aliases) if aliases is not None and isinstance(step.key, str) else ()
            level = [place for holder, key in level for place in step.places(holder[key], names)]
        return level


def _is_branch(node: Any) -> bool:
    """Whether the node is a codec's `NamedBranch`, whose module is slow to import."""
    return hasattr(node, "is_named_branch")


def _branch_named(branch: Mapping[str, Any], key: object) -> str:
    """Return the branch's name if the key is that name, with or without its namespace; else ''."""
    [name] = branch
    return name if key in (name, name.rpartition(".")[2]) else ""


def _folded(name: object) -> str:
    """Equal for a name and its upper case, also for letters such as the dotless i."""
    return str(name).upper().casefold()


def _spellings(name: str, aliases: Aliases) -> set[str]:
    folded = _folded(name)
    return {folded, *(_folded(other) for alias in aliases if _folded(alias) == folded for other in aliases[alias])}


def _with_descendants(node: Any) -> Iterator[Any]:
    waiting = [node]
    while waiting:
        one = waiting.pop()
        yield one
        children = one.values() if isinstance(one, dict) else one if isinstance(one, list) else ()
        waiting.extend(child for child in children if isinstance(child, dict | list))


def parse_path(text: str) -> JsonPath:
    """Raises UsageError, naming the place from which on it cannot be read."""
    if not text.startswith("$"):
        raise UsageError(f"{text!r} is not a JSON path", "begin the JSON path with $, as in $.customer.id")
    steps = []
    position = 1
    while position < len(text):
        found = _STEP.match(text, position)
        if found is None:
            raise UsageError(
                f"the JSON path {text!r} is invalid at {text[position:]!r}", "write a JSON path like $.a.b[0]['c d']"
            )
        steps.append(_step(found))
        position = found.end()
    return JsonPath(tuple(steps))


def _step(found: re.Match[str]) -> JsonPathStep:
    if found["dots"]:
        return JsonPathStep(None if found["name"] == "*" else found["name"], found["dots"] == "..")
    deep = found["deep"] is not None
    if found["all"]:
        return JsonPathStep(None, deep)
    if found["index"]:
        return JsonPathStep(int(found["index"]), deep)
    return JsonPathStep(found["single"] if found["single"] is not None else found["double"], deep)
