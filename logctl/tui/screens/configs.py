"""The settings of a topic, a broker or a group: what holds, where it comes from, and what differs from the default."""

from __future__ import annotations

import html
import re
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.configs.listing import SETTINGS
from logctl.admin.listings.setting_values import readable_value
from logctl.tui.control.actions import ONE, changes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import read_rows
from logctl.tui.read_view import ReadView
from logctl.tui.screens.topic_page import TopicPage, summary_source
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import MUTED, STRONG, TableColumn, listed
from logctl.tui.widgets.styled import Line, labelled, wrapped

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.client.admin.configs import Entity
    from logctl.tui.data.store import ReadingStore

_ARGUMENTS: Final = {
    "topic": "topic",
    "broker": "broker",
    "all": "broker_defaults",
    "group": "group",
    "client-metrics": "client_metrics",
    "broker-logger": "broker_logger",
}
"""Kind of an entity -> the argument that names it in reads and changes."""
_SHOWN: Final = ("NAME", "VALUE", "FROM", "DEFAULT")
_LEAST_CELLS: Final = {"NAME": 40, "VALUE": 24}
_TAGS: Final = re.compile(r"</?(code|a|b|i|em|p|br|ul|ol|li|pre)\b[^>]*>")
"""Apache Kafka documents its settings in HTML."""
_SPARE: Final = {"FROM": 1, "DEFAULT": 2}


def entity_of(argument: str) -> Entity:
    """'orders' is a topic; 'broker 1', 'group billing' and 'all brokers' name another kind. Raises UsageError."""
    from logctl.client.admin.configs import Entity

    kind, _, name = argument.partition(" ")
    entity = Entity(kind, name.strip()) if kind in _ARGUMENTS and name.strip() else Entity("topic", argument)
    entity.check()
    return entity


def _differs(item: Item) -> bool:
    """Whether another value holds than the default."""
    return item["source"] != "default" and (item["default"] is None or item["value"] != item["default"])


def _with_unit(name: str, value: str | None) -> str:
    readable = readable_value(name, value)
    return f"{readable} ({value})" if readable else value or ""


def _value(item: Item) -> str:
    return "(not shown)" if item["sensitive"] else _with_unit(item["name"], item["value"])


def _default(item: Item) -> str:
    return _with_unit(item["name"], item["default"]) if _differs(item) else ""


def _tag_text(tag: re.Match[str]) -> str:
    return "" if tag[1] in ("code", "a", "b", "i", "em") else " "


def _naming(kind: str, name: str) -> dict[str, Any]:
    """The argument that names an entity."""
    return {_ARGUMENTS[kind]: True if kind == "all" else [name]}


def _whose(item: Item) -> dict[str, Any]:
    return _naming(item["entity_kind"], item["entity_name"])


def _edit(items: Sequence[Item]) -> Mapping[str, Any]:
    """The value as it is; that of a secret is asked for."""
    settings = {item["name"]: "prompt:" if item["sensitive"] else item["value"] or "" for item in items}
    return {**_whose(items[0]), "settings": settings}


class ConfigsView(TopicPage, ReadView):
    name = "configs"
    title = "Settings of"
    needs = "topic"
    read = "config list"
    actions = (
        changes("configs.set", "Edit", ("config", "set"), _edit, "e|enter"),
        changes(
            "configs.unset",
            "Reset to default",
            ("config", "unset"),
            lambda items: {**_whose(items[0]), "settings": [item["name"] for item in items]},
            "ctrl+d",
        ),
        changes(
            "configs.new",
            "Add a setting",
            ("config", "set"),
            lambda items: {"settings": None, **_whose(items[0])},
            "n",
            ONE,
        ),
    )

    def __init__(self, store: ReadingStore, argument: str = "") -> None:
        super().__init__(store, argument)
        self._entity = entity_of(argument)
        self.topic = self._entity.name if self._entity.kind == "topic" else ""
        self.source = PolledSource(f"settings of {self._entity}", 10.0, self._read)

    @property
    def heading(self) -> str:
        return f"{self.title} {self._entity}"

    def arguments(self) -> Mapping[str, Any]:
        return {**_naming(self._entity.kind, self._entity.name), "everything": True}

    def _read(self, session: Session, visible: Sequence[str]) -> ReadItems:
        items = read_rows(session, self.read, **self.arguments()).items
        return ReadItems(sorted(items, key=lambda item: (not _differs(item), item["name"])))

    def sources(self) -> Sequence[PolledSource]:
        return (self.source, *([summary_source(self.topic)] if self.topic else ()))

    def columns(self) -> Sequence[TableColumn]:
        """A setting with its default value is muted, and its default not repeated."""
        cells = {"VALUE": _value, "DEFAULT": _default}
        columns = [
            listed(
                column._replace(
                    wide=column.title not in _SHOWN,
                    spare=_SPARE.get(column.title, column.spare),
                    cell=cells.get(column.title, column.cell),
                ),
                lambda item: "" if _differs(item) else MUTED,
            )
            for column in SETTINGS.columns
            if column.title != "OF"
        ]
        return [column._replace(least=_LEAST_CELLS.get(column.title, column.least)) for column in columns]

    def detail(self, item: Item, width: int) -> Detail | None:
        origin = [(f"  from {item['source']}" if _differs(item) else "  the default", MUTED)]
        fields: list[tuple[str, str | Line]] = [("value", [(_value(item), STRONG), *origin])]
        fields += [("default", _default(item))] if _default(item) else []
        meaning = " ".join(html.unescape(_TAGS.sub(_tag_text, item["documentation"] or "")).split())
        return Detail(item["name"], [*labelled(fields, width), *(wrapped([(meaning, "")], width) if meaning else ())])


VIEW = ConfigsView
