"""The playbooks that have a name: their parameters, and a run with its steps."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.playbooks.listings import PLAYBOOKS
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import reasons
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import TableColumn, all_listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.tui.app import DashboardApp


def _read(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.playbooks.catalogue import every_playbook

    found, failures = every_playbook()
    return ReadItems([dict(one) for one in found], reasons(failures))


SOURCE: Final = PolledSource("playbooks", 10.0, _read)


def _run(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.playbooks.reader import read_file
    from logctl.tui.control.playbook_jobs import PlaybookForm
    from logctl.tui.dialogs.change_screen import PlaybookFormScreen

    playbook = read_file(Path(items[0]["path"]))
    cast("DashboardApp", dashboard).push_screen(PlaybookFormScreen(PlaybookForm(playbook), {}))


def _show(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.playbooks.reader import source_lines

    dashboard.show(items[0]["name"], source_lines(items[0]["path"]))


class PlaybooksView(ResourceView):
    name = "playbooks"
    title = "Playbooks"
    local = True
    actions = (
        Action("playbooks.run", "Plan and run", _run, "enter", ONE),
        Action("playbooks.show", "Show", _show, "s", ONE),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (SOURCE,)

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(PLAYBOOKS.columns)

    def command(self) -> str:
        return "logctl playbook list"


VIEW = PlaybooksView
