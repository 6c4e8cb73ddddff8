"""The continuous SQL queries of the cluster, with their figures and the causes of failures."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from logctl.admin.listings.units import count_text, time_text
from logctl.services.sql.admin.queries.listing import QUERIES
from logctl.tui.control.actions import NOTHING, ONE, changes, names, opens, opens_row
from logctl.tui.data.collect import Item
from logctl.tui.read_view import ReadView
from logctl.tui.screens.sql import first_rows
from logctl.tui.view import Detail, field_lines
from logctl.tui.widgets.columns import ALERT, GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import Line, wrapped

_ROLES: Final = {"running": GOOD, "failed": ALERT, "paused": MUTED}
_LEFT_OUT: Final = {"LATE": "late", "UNREADABLE": "unreadable", "FAILED-ROWS": "failed_rows", "MISTIMED": "mistimed"}
"""Column -> its count of records that are missing or incomplete in the result."""


def _to_restart(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"query": items[0]["name"], "start": None}


class QueriesView(ReadView):
    name = "queries"
    title = "Queries"
    read = "query describe"
    interval_s = 3.0
    actions = (
        opens_row("queries.result", "Result", lambda item: ("sql", first_rows(item["sink"])), "S"),
        opens("queries.lag", "Lag", "lag", "l", of="group"),
        changes("queries.pause", "Pause", ("query", "pause"), names("queries"), "Z"),
        changes("queries.resume", "Resume", ("query", "resume"), names("queries"), "U"),
        changes("queries.restart", "Restart", ("query", "restart"), _to_restart, "ctrl+r", ONE),
        changes("queries.apply", "New", ("query", "apply"), lambda items: {"statement": None}, "n", NOTHING),
        changes("queries.terminate", "Terminate", ("query", "terminate"), names("queries"), "ctrl+d"),
    )

    def columns(self) -> Sequence[TableColumn]:
        """The problem is too long for a column, and is in the detail pane."""
        styles = {title: lambda item, field=field: WARNING if item[field] else "" for title, field in _LEFT_OUT.items()}
        columns = [column for column in QUERIES.columns if not column.prose]
        return all_listed(columns, {**styles, "STATE": lambda item: _ROLES.get(item["state"], WARNING)})

    def faulty(self, item: Item) -> bool:
        return bool(item["problem"] or item["unreadable"] or item["failed_rows"] or item["mistimed"])

    def detail(self, item: Item, width: int) -> Detail:
        texts = [(item["problem"], ALERT), (item["advice"], ""), (item["first_unreadable"], WARNING)]
        messages = [line for text, role in texts if text for line in wrapped([(text, role)], width)]
        fields = {
            "reads from": ", ".join(item["inputs"]),
            "writes to topic": item["sink_topic"],
            "runs on": item["instance"],
            "records read": count_text(item["read"]),
            "records written": count_text(item["written"]),
            "rows in state store": count_text(item["state_rows"]),
            "null GROUP BY values": count_text(item["ungrouped"] or None),
            "wrong times": count_text(item["mistimed"] or None),
            "last dropped record": time_text(item["last_drop_ms"]),
            "watermark": time_text(item["watermark_ms"]),
        }
        figures = field_lines([(label, text) for label, text in fields.items() if text], width)
        statement: list[Line] = [
            line for text in item["statement"].expandtabs(4).splitlines() for line in wrapped([(text, MUTED)], width, 2)
        ]
        return Detail(item["name"], [*messages, *figures, *statement])

    def notice(self) -> str:
        return "there are no continuous queries; press n to define one"

    def command(self) -> str:
        return "logctl sql query list"


VIEW = QueriesView
