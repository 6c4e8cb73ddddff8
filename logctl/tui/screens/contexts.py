"""The contexts of this machine; opening one shows its cluster."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.contexts.context_listing import LISTED, context_item
from logctl.admin.listings.columns import Column
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import GOOD, WARNING, TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.app import DashboardApp


def _read(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.contexts.contexts import load

    contexts = load()
    return ReadItems(
        [{**context_item(one, contexts), "shown": one.name == session.context} for one in contexts.contexts.values()]
    )


CONTEXTS: Final = PolledSource("contexts", 5.0, _read)


def _switch(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.tui.control.switching import switch

    switch(cast("DashboardApp", dashboard), items[0]["name"])


class ContextsView(ResourceView):
    name = "contexts"
    title = "Contexts"
    local = True
    actions = (Action("contexts.show", "Show this cluster", _switch, "enter", ONE),)

    def sources(self) -> Sequence[PolledSource]:
        return (CONTEXTS,)

    def columns(self) -> Sequence[TableColumn]:
        name, *others = (column._replace(wide=False) for column in LISTED.columns)
        shown = Column("SHOWN", lambda item: "shown" if item["shown"] else "")
        return all_listed(
            [name, shown, *others],
            {
                "SHOWN": lambda item: GOOD,
                "GUARD": lambda item: WARNING if item["guard"] in ("type-name", "read-only") else "",
            },
        )

    def notice(self) -> str:
        return "there are no contexts; make one with `logctl context add NAME -b HOST:PORT`"

    def command(self) -> str:
        return "logctl context list"


VIEW = ContextsView
