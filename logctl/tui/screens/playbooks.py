"""The playbooks that have a name: their parameters, and a run with its steps."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING, Final, cast

from logctl.admin.playbooks.listings import PLAYBOOKS
from logctl.common.errors import Declined, LogctlError
from logctl.tui.control.actions import ONE, Action, Dashboard
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import reasons
from logctl.tui.view import Detail, ResourceView
from logctl.tui.widgets.columns import ACCENT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.playbooks.model import Playbook
    from logctl.tui.app import DashboardApp


def _read(session: Session, visible: Sequence[str]) -> ReadItems:
    from logctl.admin.playbooks.catalogue import every_playbook

    found, failures = every_playbook()
    return ReadItems([dict(one) for one in found], reasons(failures))


_NAME_CELLS: Final = 32
SOURCE: Final = PolledSource("playbooks", 10.0, _read)


def _run(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.playbooks.reader import read_file
    from logctl.tui.forms.opening import open_playbook

    app = cast("DashboardApp", dashboard)
    if app.cluster is None:
        raise Declined("a playbook cannot run while the dashboard replays a recorded session")
    open_playbook(app, read_file(Path(items[0]["path"])))


def _show(dashboard: Dashboard, items: Sequence[Item]) -> None:
    from logctl.admin.playbooks.reader import source_lines

    dashboard.show(items[0]["name"], source_lines(items[0]["path"]))


@lru_cache(maxsize=32)
def _playbook(path: str, modified_ns: int) -> Playbook:
    from logctl.admin.playbooks.reader import read_file

    return read_file(Path(path))


def _about(playbook: Playbook) -> Iterator[Line]:
    from logctl.admin.playbooks.model import only_reads

    reads = only_reads(playbook.steps)
    risk = ("Changes nothing.", GOOD) if reads else ("The playbook makes changes, after showing a preview.", WARNING)
    yield [(playbook.summary.removesuffix(" Changes nothing.") + " ", ""), risk]
    if playbook.contexts:
        patterns = " or ".join(playbook.contexts)
        yield [(f"The playbook refuses to run unless the context's name matches {patterns}.", WARNING)]
    cells = max((len(parameter.name) for parameter in playbook.parameters), default=0) + 2
    for parameter in playbook.parameters:
        default = "" if parameter.default is None else f" (default: {parameter.default})"
        remark = " (required)" if parameter.required else default
        yield [(parameter.name.ljust(cells), ACCENT), (parameter.description, ""), (remark, MUTED)]
    for paragraph in playbook.description.strip().split("\n\n")[1:]:
        yield [(paragraph.replace("\n", " "), MUTED)]


class PlaybooksView(ResourceView):
    name = "playbooks"
    title = "Playbooks"
    local = True
    actions = (
        Action("playbooks.run", "Plan and run", _run, "enter", ONE),
        Action("playbooks.show", "Show", _show, "I", ONE),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (SOURCE,)

    def columns(self) -> Sequence[TableColumn]:
        name, *others = all_listed(PLAYBOOKS.columns)  # the detail pane has the parameters
        return [name._replace(least=_NAME_CELLS), *(column._replace(wide=column.title != "WHAT") for column in others)]

    def detail(self, item: Item, width: int) -> Detail:
        try:
            lines = list(_about(_playbook(item["path"], Path(item["path"]).stat().st_mtime_ns)))
        except LogctlError, OSError:  # a recording of another machine, or a file that is being edited
            lines = [[(item["description"], "")]]
        return Detail(item["name"], [piece for line in lines for piece in wrapped(line, width, 2)])

    def notice(self) -> str:
        return "no playbook was found; `logctl playbook --help` explains where to put playbooks"

    def command(self) -> str:
        return "logctl playbook list"


VIEW = PlaybooksView
