"""Looking again and again: redrawn in place on a terminal, and elsewhere one round after the other.

A pipe gets each round in the format asked for: JSON as a line, YAML as a document, CSV with its titles in the first
round alone. What could not be found out in a round neither ends the watch nor decides its exit code. Ctrl-C ends it.
"""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Callable
from typing import Final

from logctl.admin.listings.listing import View
from logctl.admin.listings.text import neutral
from logctl.admin.listings.units import time_text
from logctl.cli.shell import output
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.output import Format, Layout
from logctl.cli.shell.overviews import view_to_show
from logctl.common.durations import parse_duration_s
from logctl.common.errors import LogctlError

_HOME_AND_CLEAR: Final = "\x1b[H\x1b[J"


def watch(
    look: Callable[[], View], layout: Layout, interval: str, until: Callable[[View], bool] = lambda view: False
) -> int:
    """Show what `look` answers, over and over, `interval` apart, up to a complete round for which `until` holds. Raises
    what the first look raises."""
    interval_s = parse_duration_s(interval)
    show = _redraw if sys.stdout.isatty() and layout.form in (Format.TABLE, Format.WIDE) else _print
    output.warn_of_unused_columns(layout)
    view = look()
    try:
        while True:
            show(view_to_show(view, layout), layout)
            if not view.errors and until(view):
                return view.code
            if layout.form is Format.CSV:
                layout = layout._replace(headers=False)
            time.sleep(interval_s)
            view = _look_again(look, view)
    except KeyboardInterrupt:
        return Exit.UNKNOWN if view.code == Exit.UNKNOWN else Exit.DONE


def _look_again(look: Callable[[], View], before: View) -> View:
    """Read the next round. A failure gives an empty view with the error."""
    try:
        return look()
    except LogctlError as error:
        return before._replace(items=(), errors={"": error})


def _redraw(view: View, layout: Layout) -> None:
    trouble = "".join(f"{neutral(str(error))}\n" for error in view.errors.values())
    room = os.get_terminal_size(sys.stdout.fileno()).lines - 2 - len(view.errors)
    output.write(f"{_HOME_AND_CLEAR}{_now()}\n{_beginning(output.laid_out(view, layout, {}), room)}{trouble}")
    output.flush()


def _beginning(text: str, room: int) -> str:
    """Cut the text to `room` lines, so that its beginning stays visible. Nothing is cut if the terminal's height is
    unknown."""
    lines = text.splitlines(keepends=True)
    if room < 2 or len(lines) <= room:
        return text
    return "".join(lines[: room - 1]) + f"... and {len(lines) - room + 1} more lines\n"


def _print(view: View, layout: Layout) -> None:
    if layout.form is Format.JSON:
        output.write_data(output.as_json_line(output.selected(view, layout).document()))
    elif layout.form is Format.CSV:
        output.write_csv(output.laid_out(view, layout))
    else:
        begin = {Format.YAML: "---\n", Format.NAME: ""}.get(layout.form, f"{_now()}\n")
        output.write(begin + output.laid_out(view, layout))
    output.flush()
    if layout.form not in (Format.JSON, Format.YAML):
        for error in view.errors.values():
            output.warn(str(error))


def _now() -> str:
    return str(time_text(int(time.time() * 1000)))
