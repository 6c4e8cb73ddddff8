"""A text of any length, from which only the lines in the window are drawn."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from rich.cells import chop_cells
from rich.segment import Segment
from textual.geometry import Size
from textual.scroll_view import ScrollView
from textual.strip import Strip

from logctl.admin.listings.text import neutral

_TAB: Final = 4


class LongText(ScrollView, can_focus=True):
    """Shows lines that were made with `broken` for its width."""

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self._lines: Sequence[str] = ()

    @property
    def text_width(self) -> int:
        """How wide a line may be."""
        return max(10, self.size.width)

    def show(self, lines: Sequence[str]) -> None:
        """Show other lines, from the first on."""
        self._lines = lines
        self.virtual_size = Size(self.text_width, len(lines))
        self.scroll_to(y=0, animate=False, force=True)
        self.refresh()

    def render_line(self, y: int) -> Strip:
        """One line of the window."""
        index, width = self.scroll_offset.y + y, self.size.width
        if index >= len(self._lines):
            return Strip.blank(width, self.rich_style)
        return Strip([Segment(self._lines[index], self.rich_style)]).adjust_cell_length(width, self.rich_style)


def broken(text: str, width: int) -> list[str]:
    """The text in lines of so many cells, with control characters spelt out. For worker threads."""
    lines = []
    for whole in text.split("\n"):
        line = neutral(whole.removesuffix("\r").expandtabs(_TAB))
        if len(line) <= width // 2:
            lines.append(line)
        elif line.isascii():
            lines += [line[start : start + width] for start in range(0, len(line), width)]
        else:
            lines += chop_cells(line, width)
    return lines
