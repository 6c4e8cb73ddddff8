"""The versions of a subject, with the changes of one version under the table."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Any, Final

from logctl.common.errors import UsageError
from logctl.services.registry.admin.listing import SCHEMAS
from logctl.tui.control.actions import ONE, SOME, Action, Dashboard, changes
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.read_view import ReadView
from logctl.tui.screens.subjects import registry_source, source_of, text_lines
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import wrapped

_ROLES: Final = {"+": GOOD, "-": ALERT, "@": MUTED}


def _diff(old: Item, new: Item) -> list[str]:
    from logctl.services.registry.admin.texts import diff_lines

    lines = diff_lines(source_of(old), source_of(new), old["name"], new["name"])[2:]
    return [line.expandtabs(4) for line in lines] or ["the two compared schemas are the same"]


def _previous(versions: Sequence[Item], item: Item) -> Item | None:
    earlier = [version for version in versions if version["version"] < item["version"]]
    return max(earlier, key=lambda version: int(version["version"]), default=None)


def _show_text(dashboard: Dashboard, items: Sequence[Item]) -> None:
    dashboard.show(items[0]["name"], text_lines(items[0]))


def _show_diff(dashboard: Dashboard, items: Sequence[Item]) -> None:
    *marked, new = sorted(items, key=lambda item: item["version"])
    old = marked[0] if marked else _previous(dashboard.view.items(), new)
    if old is None or len(marked) > 1:
        raise UsageError("a comparison needs exactly two schema versions", "mark two schema versions to compare")
    dashboard.show(f"{new['subject']}: version {old['version']} to {new['version']}", _diff(old, new))


def _to_delete(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"subjects": [items[0]["subject"]], "version": items[0]["version"], "permanent": items[0]["deleted"]}


class VersionsView(ReadView):
    name = "versions"
    title = "Versions of subject"
    needs = "subject"
    read = "schema versions"
    actions = (
        Action("versions.text", "Schema", _show_text, "enter", ONE),
        Action("versions.diff", "Diff", _show_diff, "=", SOME),
        changes(
            "versions.register",
            "New version",
            ("schema", "register"),
            lambda items: {"subject": items[0]["subject"], "file": None},
            "n",
            ONE,
        ),
        changes("versions.delete", "Delete", ("schema", "delete"), _to_delete, "ctrl+d", ONE),
    )

    def arguments(self) -> Mapping[str, Any]:
        return {"subject": self.argument}

    @cached_property
    def source(self) -> PolledSource:
        return registry_source(f"versions of {self.argument}", self.read, **self.arguments())

    def items(self) -> Sequence[Item]:
        return super().items()[::-1]

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(SCHEMAS.columns, {"DELETED": lambda item: WARNING if item["deleted"] else MUTED})

    def details(self, item: Item) -> Item:
        return {name: value for name, value in item.items() if name != "schema"}

    def detail(self, item: Item, width: int) -> Detail:
        old = _previous(self.items(), item)
        texts = text_lines(item) if old is None else _diff(old, item)
        spans = [(text, "" if old is None else _ROLES.get(text[:1], "")) for text in texts]
        title = item["name"] if old is None else f"{item['name']}  changes since version {old['version']}"
        return Detail(title, [line for span in spans for line in wrapped([span], width, 6)])

    def notice(self) -> str:
        return self.store.fact(self.source.name, "lacking") or f"subject {self.argument} has no versions"


VIEW = VersionsView
