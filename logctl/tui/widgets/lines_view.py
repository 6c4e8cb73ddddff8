"""A widget of styled lines, which repaints only the lines that have changed."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from rich.segment import Segment
from rich.style import Style as RichStyle
from textual import events
from textual.geometry import Region
from textual.strip import Strip
from textual.style import Style
from textual.widget import Widget

from logctl.admin.listings.text import neutral
from logctl.tui.widgets.columns import WARNING
from logctl.tui.widgets.styled import Line, content, cut, style_of, width_of

_ANSI_COLOURS: Final = 16
_DARK_ANSI_COLOURS: Final = frozenset({0, 1, 4, 5, 8, 12})
"""Black, red, blue, magenta, grey and bright blue."""
_EQUAL_CONTRAST: Final = 0.179
"""The luminance that has the same contrast to black and to white."""


class RoleStyles(dict[str, RichStyle]):
    """The style of each role on a widget's background. To be cleared when the theme changes."""

    def __init__(self, widget: Widget) -> None:
        self._widget = widget

    def __missing__(self, role: str) -> RichStyle:
        base = self._widget.visual_style
        style = (base + Style.parse(style_of(role)) if role else base).rich_style
        if style.reverse and WARNING in role.split() and self._widget.app.current_theme.ansi:
            style += RichStyle(color="yellow")
        self[role] = _readable(style) if style.reverse else style
        return self[role]


def _readable(highlight: RichStyle) -> RichStyle:
    """Return a reversed style with black or white text, whichever stands out more from its colour. The style stays
    reversed, so that it also shows without colours."""
    colour = highlight.color
    if colour is None or colour.is_default:
        return highlight
    if colour.number is not None and colour.number < _ANSI_COLOURS:
        return highlight + RichStyle(bgcolor="bright_white" if colour.number in _DARK_ANSI_COLOURS else "black")
    linear = [(share / 255) ** 2.2 for share in colour.get_truecolor()]
    is_dark = 0.2126 * linear[0] + 0.7152 * linear[1] + 0.0722 * linear[2] < _EQUAL_CONTRAST
    return highlight + RichStyle(bgcolor="#ffffff" if is_dark else "#000000")


def set_title(widget: Widget, title: Line, subtitle: Line = ()) -> None:
    """Set the titles in a widget's frame. Each change repaints the whole widget."""
    if getattr(widget, "shown_titles", None) != (title, subtitle):
        widget.shown_titles = title, subtitle  # type: ignore[attr-defined]
        widget.border_title = content([title]) if title else None
        widget.border_subtitle = content([subtitle]) if subtitle else None


class LinesView(Widget):
    """Lines that are too wide are cut."""

    ALLOW_SELECT = False

    def __init__(self, **options: Any) -> None:
        super().__init__(**options)
        self.lines: Sequence[Line] = ()
        self._styles = RoleStyles(self)

    def show(self, lines: Sequence[Line]) -> None:
        before, self.lines = self.lines, lines
        changed = [y for y in range(self.size.height) if before[y : y + 1] != lines[y : y + 1]]
        if changed:
            self.refresh(*(Region(0, y, self.size.width, 1) for y in changed))

    def notify_style_update(self) -> None:
        super().notify_style_update()
        self._styles.clear()

    def render_line(self, y: int) -> Strip:
        line = cut(self.lines[y], self.size.width) if y < len(self.lines) else ()
        segments = [Segment(neutral(text), self._styles[role]) for text, role in line if text]
        return Strip(segments).simplify().adjust_cell_length(self.size.width, self._styles[""])


class ClickTarget(NamedTuple):
    """A part of a line, and what a click on that part does."""

    spans: Line
    on_click: Callable[[], object] | None = None


class ClickableLine(LinesView):
    """A single line of tabs or key hints."""

    _targets: Sequence[ClickTarget] = ()

    def show_targets(self, targets: Sequence[ClickTarget]) -> None:
        self._targets = targets
        self.show([[span for target in targets for span in target.spans]])

    def on_click(self, event: events.Click) -> None:
        offset = event.get_content_offset(self)
        if offset is None:
            return
        end = 0
        for target in self._targets:
            end += width_of(target.spans)
            if offset.x < end:
                if target.on_click is not None:
                    target.on_click()
                return
