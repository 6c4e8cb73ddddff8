"""Lines of text in which each span has a role, and the bars and small tables that are made of them.

Views describe their content in roles, and the theme decides on colours. A span is plain text: control characters are
spelt out and markup is not read, so text from a cluster needs no escaping.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final

from rich.cells import cell_len, chop_cells, set_cell_size

from logctl.admin.listings.text import neutral
from logctl.tui.widgets.columns import (
    ACCENT,
    ALERT,
    GAP,
    GOOD,
    MUTED,
    STRONG,
    WARNING,
    TableColumn,
    aligned,
    fitted,
    short_cells,
)

if TYPE_CHECKING:
    from textual.content import Content

    from logctl.tui.data.collect import Item

Span = tuple[str, str]
"""Text and role. Several roles are separated by blanks."""
Line = Sequence[Span]

REVERSED: Final = "reversed"
COLOUR: Final = "ansi_"
"""Begins a role that is a colour of the terminal, such as that of a context."""
KEY: Final = f"{ACCENT} {STRONG}"
STYLES: Final[Mapping[str, str]] = {
    ALERT: "bold $text-error",
    WARNING: "$text-warning",
    GOOD: "$text-success",
    MUTED: "dim",
    ACCENT: "$text-primary",
    STRONG: "bold",
    REVERSED: "reverse",
}
"""Role -> Textual style."""

FILLED: Final = "━"
TRACK: Final = "─"


def style_of(role: str) -> str:
    return " ".join(name if name.startswith(COLOUR) else STYLES[name] for name in role.split())


def content(lines: Iterable[Line]) -> Content:
    """The lines for a Textual widget or a border title."""
    from textual.content import Content

    spans = ([(neutral(text), style_of(role)) if role else neutral(text) for text, role in line] for line in lines)
    return Content("\n").join(Content.assemble(*line) for line in spans)


def width_of(line: Line) -> int:
    return sum(cell_len(neutral(text)) for text, _ in line)


def cut(line: Line, width: int) -> list[Span]:
    """The line in at most `width` cells, with an ellipsis where text is missing."""
    if width_of(line) <= width:
        return list(line)
    kept: list[Span] = []
    for text, role in line:
        shown = neutral(text)
        if cell_len(shown) >= width:
            return [*kept, (set_cell_size(shown, width - 1) + "…", role)] if width > 0 else kept
        kept.append((shown, role))
        width -= cell_len(shown)
    return kept


def padded(line: Line, width: int) -> list[Span]:
    """The line in exactly `width` cells."""
    shown = cut(line, width)
    return [*shown, (" " * (width - width_of(shown)), "")]


def wrapped(line: Line, width: int, indent: int = 0) -> list[Line]:
    """The line broken at blanks, and inside words that are wider than a line. `indent`: of the further lines."""
    if width_of(line) <= width:
        return [line]
    indent = min(indent, width // 2)
    lines: list[list[Span]] = [[]]
    used = 0
    for text, role in line:
        for word in _words(neutral(text), max(2, width - indent)):
            if used + cell_len(word.rstrip(" ")) > width:
                lines.append([(" " * indent, "")])
                used = indent
            lines[-1].append((word if used + cell_len(word) <= width else word.rstrip(" "), role))
            used += cell_len(word)
    return list(lines)


def _words(text: str, width: int) -> list[str]:
    """Words with their trailing blank, none wider than `width`."""
    words = text.replace(" ", " \0").split("\0")
    return [piece for word in words for piece in (chop_cells(word, width) if cell_len(word) > width else [word])]


def side_by_side(blocks: Sequence[Sequence[Line]], width: int) -> list[Line]:
    """The blocks as columns of equal width."""
    block_width = (width + GAP) // len(blocks) - GAP
    return [
        [span for block in blocks for span in (*padded(block[row] if row < len(block) else (), block_width), _GAP)][:-1]
        for row in range(max(map(len, blocks)))
    ]


_GAP: Final = (" " * GAP, "")


def bar_text(share: float, width: int) -> str:
    """A share from 0 to 1. Any share above 0 fills a cell, and only 1 fills all cells."""
    filled = round(min(1.0, max(0.0, share)) * width)
    if 0 < share < 1:
        filled = min(width - 1, max(1, filled))
    return FILLED * filled + TRACK * (width - filled)


def bar_spans(text: str, role: str) -> Line:
    """A text that starts with a bar: the filled part has the role, the track is muted."""
    track = text.lstrip(FILLED)
    label = track.lstrip(TRACK)
    filled, track = text[: len(text) - len(track)], track[: len(track) - len(label)]
    return [(filled, role or ACCENT), (track, MUTED), (label, "" if role in (ACCENT, GOOD) else role)]


def bar(share: float, width: int, role: str = ACCENT) -> Line:
    return bar_spans(bar_text(share, width), role)[:2]


def key_label(key: str) -> str:
    """Return a key as a hint shows it. A capital that many fonts confuse with another key is spelt out."""
    return {"left": "←", "right": "→", "L": "shift+l", "I": "shift+i"}.get(key, key)


def key_hints(hints: Iterable[tuple[str, str]]) -> Line:
    """Keys with their labels: 'enter review  esc cancel'."""
    spans = [span for key, label in hints for span in (_GAP, (key, KEY), (f" {label}", ""))]
    return spans[1:]


def labelled(fields: Sequence[tuple[str, str | Line]], width: int | None = None) -> list[Line]:
    """A line for each label and value, the values aligned. With a `width`, long values are wrapped."""
    indent = max((cell_len(label) for label, _ in fields), default=0) + GAP
    lines: list[Line] = []
    for label, value in fields:
        line = [(set_cell_size(label, indent), MUTED), *([(value, "")] if isinstance(value, str) else value)]
        lines += [line] if width is None else wrapped(line, width, indent)
    return lines


def table_lines(columns: Sequence[TableColumn], items: Sequence[Item], width: int) -> list[Line]:
    """Titles and a line for each item, with the columns that fit."""
    texts = {column.title: [column.text(item) for item in items] for column in columns}
    needed = {title: max([cell_len(title), *map(cell_len, cells)]) for title, cells in texts.items()}
    shown, widths = fitted(columns, needed, width)
    sized = list(zip(shown, widths, strict=True))
    for column, cells in sized:
        if column.has_names and needed[column.title] > cells:
            forms = short_cells(column, texts[column.title], cells)
            texts[column.title] = [forms.get(text, text) for text in texts[column.title]]
    lines: list[Line] = [[((" " * GAP).join(aligned(col.title, cells, col.number) for col, cells in sized), MUTED)]]
    for row, item in enumerate(items):
        spans: list[Span] = []
        for column, cells in sized:
            spans += [*column.spans(aligned(texts[column.title][row], cells, column.number), column.style(item)), _GAP]
        lines.append(spans[:-1])
    return lines
