"""Gives the marked rows to a change that is opened by its name, such as `:config append`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.tui.data.collect import Item

if TYPE_CHECKING:
    from logctl.admin.changes.registry import RegisteredChange

_TOPICS: Final = ("topics", "topic", "partitions")
_ARGUMENTS: Final = {
    **dict.fromkeys(("topics", "compaction", "idle", "tiers", "partitions", "reassignments"), _TOPICS),
    **dict.fromkeys(("groups", "readers"), ("groups", "group")),
    **{view: (view,) for view in ("connectors", "queries", "subjects")},
    "brokers": ("nodes", "broker"),
    "users": ("principal",),
}
"""View -> the arguments that name resources of its rows' kind."""
_SPELLINGS: Final = {"brokers": "{id}", "users": "User:{name}"}


def marked_arguments(change: RegisteredChange, view: str, rows: Sequence[Item]) -> dict[str, list[str]]:
    """Return the argument that names the rows; nothing if the change takes no list of such resources."""
    if not rows or change.name == "topic create":
        return {}
    view = listing_view(view, rows[0])
    names = [_SPELLINGS.get(view, "{name}").format_map(row) for row in rows]
    lists = [field for field in change.fields if field.type is tuple and field.name in _ARGUMENTS.get(view, ())]
    if rows[0].get("partition") is not None:
        lists = [field for field in lists if field.about.value.startswith("TOPIC[:")]
    return {lists[0].name: names} if lists else {}


def listing_view(view: str, row: Item) -> str:
    """Return the view's name, or for a row in a panel of the overview the name of the view that lists such rows."""
    return f"{row['panel']}s" if view == "overview" and "panel" in row else view
