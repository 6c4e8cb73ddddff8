"""Formats a view's picture for the terminal on stdout: in its size, its encoding and, if wanted, in colour."""

from __future__ import annotations

import os
import shutil
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.terminal import shows_only_ascii
from logctl.admin.listings.text import neutral

if TYPE_CHECKING:
    from logctl.admin.listings.listing import Picture

_STYLES: Final = {"title": "1", "axis": "2", "gap": "2", "mark": "1;31", "lag": "35", "writes": "34", "reads": "32"}


def picture_text(picture: Picture) -> str:
    width, height = shutil.get_terminal_size()
    styles = {} if os.environ.get("NO_COLOR") or os.environ.get("TERM") == "dumb" else _STYLES
    is_ascii = shows_only_ascii()

    def styled(text: str, role: str) -> str:
        return f"\x1b[{styles[role]}m{neutral(text)}\x1b[0m" if role in styles else neutral(text)

    return "".join(
        "".join(styled(*part) for part in row).rstrip() + "\n" for row in picture(width - 1, height, is_ascii)
    )
