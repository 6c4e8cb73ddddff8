"""Rows as a tree of their names' shared prefixes."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.tui.data.collect import Item

_LEVEL: Final = re.compile(r"[^./:]+[./:]+(?=[^./:])|[^-_]+[-_]+(?=[^-_])")
"""The next level of a name: up to a dot, slash or colon, or else up to a dash or underscore."""
_INDENT: Final = "  "


class TreeRow(NamedTuple):
    """`items`: the one item of a leaf, or all items below a folder. `prefix` is empty for a leaf."""

    label: str
    items: Sequence[Item]
    prefix: str = ""

    @property
    def name(self) -> str:
        """Identifies the row. The sign keeps a folder apart from an item that is named as its prefix."""
        return f"\0{self.prefix}" if self.prefix else str(self.items[0]["name"])


def tree_rows(items: Sequence[Item], name_of: Callable[[Item], str], is_open: Callable[[str], bool]) -> list[TreeRow]:
    """Return the visible rows. A folder has at least two items, and stands where its first item would.
    `is_open` is asked with a folder's prefix."""

    def below(members: Sequence[tuple[str, Item]], start: int, indent: str) -> Iterator[TreeRow]:
        for group in _groups(members, start):
            name = group[0][0]
            if len(group) == 1:
                yield TreeRow(indent + name[start:], [group[0][1]])
                continue
            end = _shared_end(group, start)
            prefix = name[:end]
            label = f"{indent}{'▾' if is_open(prefix) else '▸'} {name[start:end]} ({len(group):,})"
            yield TreeRow(label, [item for _, item in group], prefix)
            if is_open(prefix):
                yield from below(group, end, indent + _INDENT)

    return list(below([(name_of(item), item) for item in items], 0, ""))


def _groups(members: Sequence[tuple[str, Item]], start: int) -> list[list[tuple[str, Item]]]:
    """Return the members by the next level of their names. A name without a further level is alone."""
    groups: defaultdict[str | int, list[tuple[str, Item]]] = defaultdict(list)
    for index, member in enumerate(members):
        level = _LEVEL.match(member[0], start)
        groups[level[0] if level else index].append(member)
    return list(groups.values())


def _shared_end(group: Sequence[tuple[str, Item]], start: int) -> int:
    """Return where the last level ends that all members share."""
    while len(_groups(group, start)) == 1 and (level := _LEVEL.match(group[0][0], start)):
        start = level.end()
    return start
