"""Merges the causes of many groups with the same fault."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from operator import itemgetter
from typing import Final

from logctl.admin.health.causes.model import Cause, cause, read_remedy
from logctl.admin.wording import listed

_SHOWN_GROUPS: Final = 5
_NAMED_GROUPS: Final = 20
_PLURAL_TITLES: Final = {
    "group-stalled": "are stalled",
    "group-window-full": "have a full window",
    "group-not-ready": "are not ready",
    "group-dead-letters": "have an unfit dead-letter topic",
    "group-gave-up": "have given up records",
    "group-redelivering": "get many records again",
    "group-stopped": "have no members",
    "group-losing-records": "lose unread records",
    "group-falling-behind": "fall behind",
    "group-unsubscribed": "have offsets in topics that they do not read",
}


def with_groups_merged(causes: Iterable[Cause]) -> Iterator[Cause]:
    """Yield the causes, but only the first groups of each run of one kind and severity, and one cause for the rest."""
    for (kind, _), run in groupby(causes, itemgetter("kind", "severity")):
        alike = list(run)
        if kind in _PLURAL_TITLES and len(alike) > _SHOWN_GROUPS + 1:
            alike[_SHOWN_GROUPS:] = [_merged(alike[_SHOWN_GROUPS:])]
        yield from alike


def _merged(causes: Sequence[Cause]) -> Cause:
    kind = causes[0]["kind"]
    return cause(
        kind,
        causes[0]["severity"],
        "cluster",
        f"{len(causes):,} more groups {_PLURAL_TITLES[kind]}",
        listed((entry["subject"].removeprefix("group ") for entry in causes), _NAMED_GROUPS),
        hint="" if causes[0]["severity"] == "info" else "`logctl dash` and -o json show the cause of each group",
        remedies=[read_remedy("list all consumer groups by lag", ["group", "lag", "--summary"])],
        extent=len(causes),
    )
