"""Names that are too long for their column, shortened together so that different names stay different."""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import lru_cache
from itertools import count, pairwise
from typing import Final, NamedTuple

NAME_TITLES: Final = frozenset({
    "NAME", "TOPIC", "TARGET-TOPIC", "PARTITION", "GROUP", "PRINCIPAL", "RESOURCE", "USER", "ENTITY", "SUBJECT",
    "CONNECTOR", "MIRROR", "APPLICATION", "TRANSACTIONAL-ID", "CLIENT-ID", "MEMBER", "PATH",
})  # fmt: skip
"""Titles of the columns that hold names."""
NAME_SHARE: Final = 0.62
"""Spare columns are left out until a table's first name is whole, or has this share of the width."""

_WORD: Final = re.compile(r"[^-._/: ]+[-._/: ]*|[-._/: ]+")
"""A word with the separators that follow."""


class NameRoom(NamedTuple):
    """`sign` stands for what is left out. `measure` returns the cells that a text takes."""

    width: int
    sign: str = "…"
    measure: Callable[[str], int] = len

    def fits(self, text: str) -> bool:
        return self.measure(text) <= self.width

    def head(self, text: str, cells: int) -> str:
        """Return the longest beginning of the text that takes at most so many cells."""
        text = text[: max(0, cells)]
        while self.measure(text) > cells > 0:
            text = text[:-1]
        return text

    def without_middle(self, text: str) -> str:
        if self.fits(text):
            return text
        cells = self.width - self.measure(self.sign)
        end = self.head(text[::-1], cells - cells // 2)[::-1]
        return (
            self.head(text, cells - self.measure(end)).removesuffix(self.sign) + self.sign + end.removeprefix(self.sign)
        )


def short_names(names: Collection[str], room: NameRoom, *, by_words: bool = True) -> dict[str, str]:
    """Return the short form of each name that does not fit. A name first loses the words that most of the others have
    too. Forms that are still equal show the place where their names differ; a few can stay equal (`numbered`).
    Without `by_words`, a name loses its middle instead of the shared words."""
    distinct = dict.fromkeys(names)
    long = [name for name in distinct if not room.fits(name)]
    shares = Counter(word for name in distinct for word in set(_words(name))) if long and by_words else Counter()
    forms = {name: _without_shared(name, shares, room) for name in long}
    alike: defaultdict[str, list[str]] = defaultdict(list)
    for name, form in forms.items():
        alike[form].append(name)
    for group in alike.values():
        if len(group) > 1:
            forms |= _by_difference(group, room)
    return forms


@lru_cache(maxsize=1024)
def _words(name: str) -> Sequence[str]:
    return _WORD.findall(name)


def _without_shared(name: str, shares: Mapping[str, int], room: NameRoom) -> str:
    """The rarest words stay. Of equally common words, the first word of the name is left out last."""
    words = _words(name)
    counts = [shares.get(word, 0) for word in words]
    fewest = min(counts)
    rarest = counts.index(fewest)
    shared = [index for index, share in enumerate(counts) if share > fewest]
    shared.sort(key=lambda index: (-counts[index], index == 0, index > rarest, -abs(index - rarest)))
    left_out: set[int] = set()
    form = name
    for index in shared:
        left_out.add(index)
        form = "".join(
            word if place not in left_out else "" if place - 1 in left_out else room.sign
            for place, word in enumerate(words)
        )
        if room.fits(form):
            break
    return room.without_middle(form)


def _common_length(first: str, second: str) -> int:
    """Return the length of the common prefix."""
    length = min(len(first), len(second))
    return next((index for index in range(length) if first[index] != second[index]), length)


def _by_difference(names: Sequence[str], room: NameRoom) -> dict[str, str]:
    """Return the beginning of each name, and the part around the place where it departs from the most similar name."""
    ordered = sorted(names)
    common = [0, *(_common_length(*pair) for pair in pairwise(ordered)), 0]
    head_cells = room.width // 4
    rest = room._replace(width=room.width - head_cells - room.measure(room.sign))
    forms = {}
    for index, name in enumerate(ordered):
        start = max(0, min(max(common[index : index + 2]) - rest.width // 3, len(name) - rest.width))
        head = room.head(name, head_cells)
        if start <= len(head):
            forms[name] = room.head(name, room.width - room.measure(room.sign)) + room.sign
        else:
            part = name[start:]
            part = part if rest.fits(part) else rest.head(part, rest.width - room.measure(room.sign)) + room.sign
            forms[name] = head + room.sign + part
    return forms


def numbered(forms: Mapping[str, str], names: Collection[str], room: NameRoom) -> dict[str, str]:
    """Return the forms, with ~1, ~2 and so on at the end of those that are equal to another form or a whole name."""
    uses = Counter(forms.get(name, name).rstrip() for name in set(names))
    numbers = count(1)
    apart = dict(forms)
    for name, form in sorted(forms.items()):
        if uses[form.rstrip()] > 1:
            suffixes = (f"~{number}" for number in numbers)
            candidates = (room.head(form, room.width - len(suffix)) + suffix for suffix in suffixes)
            apart[name] = next(candidate for candidate in candidates if candidate not in uses)
            uses[apart[name]] = 1
    return apart
