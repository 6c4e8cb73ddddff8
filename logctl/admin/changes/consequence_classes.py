"""Gives each kind of consequence its class, from the table `consequence_classes.txt`."""

from __future__ import annotations

from collections.abc import Iterable
from enum import StrEnum
from functools import cache
from pathlib import Path
from typing import NamedTuple

from logctl.common.errors import UsageError


class ConsequenceClass(StrEnum):
    HARM = "harm"
    """Records, access or availability are lost or granted beyond what the command names. The plan is refused."""
    UNMET = "unmet"
    """What the operator asked for would not be true. The plan is refused, or ends as partly done."""
    ASKED = "asked"
    """The command asks for this, so the preview shows it, and -y confirms it."""
    ADVICE = "advice"

    @property
    def refuses(self) -> bool:
        return self in (ConsequenceClass.HARM, ConsequenceClass.UNMET)


class KindRow(NamedTuple):
    """A row of the table. `flags`: the options besides --allow that allow the kind. `subject`: the row's section."""

    kind: str
    category: ConsequenceClass
    flags: tuple[str, ...]
    meaning: str
    subject: str


@cache
def kind_rows() -> dict[str, KindRow]:
    """Return the table's rows by their kinds, in the table's order."""
    rows: dict[str, KindRow] = {}
    subject = ""
    for line in Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines():
        if line.startswith("["):
            subject = line.strip("[]")
        elif line and not line.startswith("#"):
            kind, category, *words = line.split()
            assert kind not in rows, f"the kind {kind} has two rows"
            count = next((at for at, word in enumerate(words) if not word.startswith("--")), len(words))
            flags, meaning = tuple(words[:count]), " ".join(words[count:])
            rows[kind] = KindRow(kind, ConsequenceClass(category), flags, meaning, subject)
    return rows


def class_of(kind: str) -> ConsequenceClass:
    """Return the class of a kind. A kind without a row counts as harm, so that a missing row lets nothing pass."""
    row = kind_rows().get(kind)
    return row.category if row else ConsequenceClass.HARM


def allowed_kinds(words: Iterable[str]) -> frozenset[str]:
    """Return the kinds that the values of --allow name, also between commas. Raises UsageError for any other word."""
    kinds = frozenset(kind.strip() for word in words for kind in word.split(","))
    for kind in sorted(kinds and kinds - kind_rows().keys()):
        from logctl.client.names import near_names

        near = near_names(kind, (row.kind for row in kind_rows().values() if row.category.refuses))
        hint = "allow each kind that the refusal or --dry-run names; nothing allows all of them"
        raise UsageError(
            f"there is no kind of harm {kind!r} to allow", f"did you mean {' or '.join(near)}?" if near else hint
        )
    return kinds
