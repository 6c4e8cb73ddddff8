"""Which topic, group, broker or user is selected in a view."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from logctl.tui.control.marked_arguments import listing_view
from logctl.tui.data.collect import Item
from logctl.tui.screens.topic_page import TopicPage
from logctl.tui.view import ResourceView
from logctl.tui.views import VIEWS

_ROW_FIELDS: Final = {
    "topics": ("topic", "name"), "compaction": ("topic", "name"), "tiers": ("topic", "topic"),
    "partitions": ("topic", "topic"), "reassignments": ("topic", "topic"), "groups": ("group", "name"),
    "brokers": ("broker", "id"), "logdirs": ("broker", "broker"), "users": ("user", "name"),
}  # fmt: skip
"""View -> the kind of its rows' subject, and the field that names the subject."""
_KINDS: Final = ("topic", "group", "broker", "user")


class SelectedSubject(NamedTuple):
    """`kind`: topic, group, broker or user."""

    kind: str
    name: str

    @property
    def list_view(self) -> str:
        """The view that lists this kind, and declares its actions."""
        return f"{self.kind}s"

    @property
    def row_name(self) -> str:
        return f"node-{self.name}" if self.kind == "broker" else self.name

    @property
    def bare_row(self) -> Item:
        """A row of the list view with only the fields that identify the subject."""
        return {"name": self.row_name, "id": int(self.name)} if self.kind == "broker" else {"name": self.name}


def subjects_of(view: ResourceView, rows: Sequence[Item | None]) -> list[SelectedSubject]:
    """Return the distinct subjects of the rows; none unless every row has a subject."""
    subjects = dict.fromkeys(subject_of(view, row) for row in rows)
    return [] if None in subjects else list(filter(None, subjects))


def subject_of(view: ResourceView, row: Item | None) -> SelectedSubject | None:
    """Return the subject of the page, or else of the row under the cursor; None for rows of other kinds."""
    if isinstance(view, TopicPage) and view.topic:
        return SelectedSubject("topic", view.topic)
    if view.name in ("lag", "members"):
        return SelectedSubject("group", view.argument)
    if view.name == "configs":
        kind, _, name = view.argument.partition(" ")
        return SelectedSubject(kind, name.strip()) if kind in _KINDS else None
    if row is None:
        return None
    list_view = listing_view(view.name, row)
    if list_view in _ROW_FIELDS:
        kind, field = _ROW_FIELDS[list_view]
        return SelectedSubject(kind, str(row[field]))
    user = _user_of(view.name, row)
    return SelectedSubject("user", user) if user else None


def _user_of(view: str, row: Item) -> str | None:
    """Return the user that an ACL or a quota names. A wildcard and a default name no user."""
    if view == "acls" and row["principal"].startswith("User:") and row["principal"] != "User:*":
        return str(row["principal"]).removeprefix("User:")
    if view == "quotas":
        return next((part["name"] for part in row["entity"] if part["type"] == "user"), None)
    return None


def place_in(view: str, subject: SelectedSubject | None, *, needs_name: bool) -> tuple[str, str | None]:
    """Return the argument and the row with which a view that is opened by its name alone keeps the subject."""
    if subject is None:
        return "", None
    if not needs_name:
        is_listed = _ROW_FIELDS.get(view, ("",))[0] == subject.kind
        return "", f"{subject.row_name}{':0' * (view == 'partitions')}" if is_listed else None
    prefixes = [prefix for prefix, list_view in VIEWS[view].named_in.items() if list_view == subject.list_view]
    return f"{prefixes[0]}{subject.name}" if prefixes else "", None
