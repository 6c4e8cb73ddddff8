"""Kafka Streams applications, with their instances and topics under the table."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from logctl.admin.streams.listing import LISTED, TOPIC_COLUMNS, doubt_lines, instance_lines
from logctl.tui.control.actions import ONE, changes, opens
from logctl.tui.data.collect import Item
from logctl.tui.read_view import ReadView
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import GOOD, MUTED, WARNING, TableColumn, all_listed
from logctl.tui.widgets.styled import table_lines, wrapped


def _reset(items: Sequence[Item]) -> Mapping[str, Any]:
    return {"application": items[0]["name"], **dict.fromkeys(("to_datetime", "internal_topic", "keep_topic", "force"))}


def _state_style(item: Item) -> str:
    return GOOD if item["state"] == "Stable" else WARNING if item["thread_count"] else MUTED


class StreamsView(ReadView):
    name = "streams"
    title = "Streams applications"
    read = "stream describe"
    interval_s = 5.0
    actions = (
        opens("streams.lag", "Partitions", "lag", "enter"),
        opens("streams.members", "Members", "members", "W"),
        changes("streams.reset", "Reset", ("stream", "reset"), _reset, "R", ONE),
    )

    def columns(self) -> Sequence[TableColumn]:
        return all_listed(LISTED.columns, {"STATE": _state_style})

    def detail(self, item: Item, width: int) -> Detail:
        columns = all_listed([column for column in TOPIC_COLUMNS if not column.wide])
        lines = table_lines(columns, item["topics"], width) if item["topics"] else []
        lines += [line for text in doubt_lines(item) for line in wrapped([(text, WARNING)], width)]
        lines += [line for text in instance_lines(item) for line in wrapped([(text, "")], width)]
        return Detail(f"{item['name']}  {item['state']}", lines)

    def notice(self) -> str:
        return "the cluster has no Kafka Streams applications"

    def command(self) -> str:
        return "logctl stream list"


VIEW = StreamsView
