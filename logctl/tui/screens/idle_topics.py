"""The topics without a recent write and without a running reader."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any

from logctl.admin.catalogue.read_registry import find_read
from logctl.admin.listings.wording import counted
from logctl.admin.topics.listing import LISTED
from logctl.admin.topics.usage_listing import USAGE_COLUMNS
from logctl.common.durations import parse_duration_s
from logctl.tui.control.actions import changes, names, opens
from logctl.tui.data.collect import PolledSource, ReadItems
from logctl.tui.data.sources import poller, reasons
from logctl.tui.read_view import ReadView
from logctl.tui.widgets.columns import MUTED, TableColumn, all_listed
from logctl.tui.widgets.styled import Line

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.data.store import ReadingStore


class IdleView(ReadView):
    name = "idle"
    title = "Idle topics"
    read = "topic list"
    actions = (
        opens("idle.messages", "Records", "messages", "enter|m"),
        changes("idle.delete", "Delete", ("topic", "delete"), names("topics"), "ctrl+d"),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self._span = argument or "7d"
        parse_duration_s(self._span)
        self.source = PolledSource(f"topics idle for {self._span}", 60.0, self._read)

    def arguments(self) -> Mapping[str, Any]:
        return {"idle": self._span}

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        view = poller(self.read, **self.arguments())(session)
        return ReadItems(
            [dict(item) for item in view.items], reasons(view.errors), {"unchecked": len(view.extra["unchecked"])}
        )

    def columns(self) -> Sequence[TableColumn]:
        return all_listed([*LISTED.columns[:2], *USAGE_COLUMNS])

    def summary(self) -> Sequence[Line]:
        lines = [f"No running reader, no commit, and no record with a timestamp in the last {self._span}."]
        if unchecked := self.store.fact(self.source.name, "unchecked"):
            listing = find_read(self.read).advised(self.arguments())
            lines.append(f"{counted(unchecked, 'more topic')} may be idle; {listing} names them.")
        return [[(line, MUTED)] for line in lines]

    def notice(self) -> str:
        return f"no topic is known to have been idle for {self._span}"


VIEW = IdleView
