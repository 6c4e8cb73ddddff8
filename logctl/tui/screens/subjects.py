"""The subjects of the schema registry, with the settings and the latest schema of one under the table."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.services.registry.admin.listing import SUBJECTS
from logctl.tui.control.actions import NOTHING, ONE, changes, names, opens
from logctl.tui.data.collect import Item, PolledSource
from logctl.tui.optional import service_source
from logctl.tui.read_view import ReadView
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

if TYPE_CHECKING:
    from logctl.schemas.registry_client import SchemaSource

_INTERVAL_S: Final = 10.0
_NO_REGISTRY: Final = (
    "no schema registry is known: give --registry URL, set schema.registry.url in the context, "
    "or start one with `service registry run`"
)


def registry_source(name: str, read: str, **arguments: Any) -> PolledSource:
    """Without a registry there are no items, and the fact `lacking` says so."""

    return service_source(name, _INTERVAL_S, read, _NO_REGISTRY, **arguments)


def source_of(item: Item) -> SchemaSource:
    from logctl.schemas.registry_client import SchemaSource

    return SchemaSource.from_body({**item, "schemaType": item["format"]})


def text_lines(item: Item) -> list[str]:
    """The references and the text of a listed schema."""
    from logctl.services.registry.admin.texts import schema_lines

    source = source_of(item)
    return [*(f"reference {entry}" for entry in source.references), *(s.expandtabs(4) for s in schema_lines(source))]


def _latest(item: Item) -> PolledSource:
    subject, version = item["name"], str(item["version"])
    return registry_source(f"schema {subject}:{version}", "schema show", subject=subject, version=version)


def _settings(item: Item) -> PolledSource:
    return registry_source(f"settings of subject {item['name']}", "schema settings", subjects=[item["name"]])


def _settings_line(settings: Item) -> Iterable[tuple[str, str]]:
    for name, unusual in (("compatibility", settings["compatibility"] == "NONE"), ("mode", True)):
        if value := settings[name]:
            yield f"{name} ", MUTED
            yield value, WARNING if unusual and value != "READWRITE" else ""
            yield "   " if name in settings["own"] else " (global)   ", MUTED


def _to_set(argument: str, items: Sequence[Item]) -> Mapping[str, Any]:
    return {argument: None, "subjects": [item["name"] for item in items]}


class SubjectsView(ReadView):
    name = "subjects"
    title = "Subjects"
    read = "schema list"
    source = registry_source("subjects", read)
    actions = (
        opens("subjects.versions", "Versions", "versions", "enter"),
        changes("subjects.new", "New", ("schema", "register"), key="n", takes=NOTHING),
        changes(
            "subjects.register",
            "New version",
            ("schema", "register"),
            lambda items: {"subject": items[0]["name"], "file": None},
            "e",
            ONE,
        ),
        changes("subjects.level", "Level", ("schema", "compatibility"), lambda items: _to_set("level", items), ""),
        changes("subjects.mode", "Mode", ("schema", "mode"), lambda items: _to_set("mode", items), ""),
        changes("subjects.delete", "Delete", ("schema", "delete"), names("subjects"), "ctrl+d"),
    )

    def columns(self) -> Sequence[TableColumn]:
        return all_listed([column for column in SUBJECTS.columns if not column.wide])

    def detail_sources(self, item: Item) -> Sequence[PolledSource]:
        return _latest(item), _settings(item)

    def detail(self, item: Item, width: int) -> Detail:
        settings = self.store.item(_settings(item).name, item["name"])
        lines: list[Line] = [list(_settings_line(settings)) if settings else self._missing(_settings(item))]
        schemas = self.store.items(_latest(item).name)
        for text in text_lines(schemas[0]) if schemas else ():
            lines += wrapped([(text, "")], width, len(text) - len(text.lstrip()) + 2)
        lines += [] if schemas else [self._missing(_latest(item))]
        return Detail(f"{item['name']}  version {item['version']}", lines)

    def _missing(self, source: PolledSource) -> Line:
        error = self.store.reading(source.name).error
        return [("…" if error is None else error.message, MUTED)]

    def notice(self) -> str:
        return self.store.fact(self.source.name, "lacking") or "there are no subjects; press n to register a schema"


VIEW = SubjectsView
