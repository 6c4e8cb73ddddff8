"""The detail pane of the record browser. It uses the texts of the row, so that no record is decoded for it."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from logctl.admin.listings.units import iso_time, size_text
from logctl.admin.records.json_layout import OPENING, json_lines
from logctl.tui.data.collect import Item
from logctl.tui.records.json_colours import by_member, flowing
from logctl.tui.records.record_rows import DETAIL_LENGTH
from logctl.tui.records.search_marks import marked_lines
from logctl.tui.view import Detail
from logctl.tui.widgets.columns import MUTED
from logctl.tui.widgets.styled import Line, cut, labelled, wrapped

_INDENTED_FROM_CELLS: Final = 110
_INDENTED_LINES_MAX: Final = 10
"""In a large terminal the pane has the height for so many lines of JSON; longer documents fill its width instead."""


def record_detail(item: Item, width: int, marks: Sequence[re.Pattern[str]] = ()) -> Detail:
    """`marks`: what a search highlights."""
    moment = f"  {iso_time(item['timestamp'])}" if item["timestamp"] >= 0 else ""
    title = f"{item['partition']}@{item['offset']}{moment}  {size_text(item['size_bytes'])}"
    fields = [("key", item["key"]), *([("headers", item["headers"])] if item["headers"] else [])]
    lines = [*(cut(line, width) for line in labelled(fields)), *_value_lines(item["value_start"], width)]
    lines = [*marked_lines(lines, marks)] if marks else lines
    is_cut = item["record"].is_cut or len(item["record"].record.value or b"") > DETAIL_LENGTH
    is_cut |= len(item["value_start"] or "") >= DETAIL_LENGTH  # hexadecimal and decoded texts are longer than the bytes
    return Detail(title, [*lines, *([[("… press enter for the whole record value", MUTED)]] if is_cut else [])])


def _value_lines(text: str | None, width: int) -> list[Line]:
    if text is None:
        return [[("null (a tombstone)", MUTED)]]
    if not _begins_as_json(text):
        lines = [line.removesuffix("\r").expandtabs(4) for line in text.split("\n")]
        return [piece for line in lines for piece in wrapped([(line, "")], width)]
    laid_out = list(json_lines(text))
    members = [piece for line in by_member(laid_out) for piece in wrapped(line, width, 4)]
    has_room = width >= _INDENTED_FROM_CELLS and len(members) <= _INDENTED_LINES_MAX
    return members if has_room else wrapped(flowing(laid_out), width)


def _begins_as_json(text: str) -> bool:
    """Log lines begin with a bracket too: '[INFO] started', '[2026-01-31] started'."""
    start = text.lstrip()
    return start.startswith(OPENING) and start[1:].lstrip().startswith(('"', *OPENING))
