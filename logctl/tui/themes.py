"""The colour themes: Textual's own, with the terminal's colours by default."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import Final

from textual.theme import BUILTIN_THEMES, Theme

from logctl.common.errors import UsageError

_CHANGED: Final = {
    "ansi-dark": {"primary": "ansi_cyan"},  # blue is hard to read on black
    "ansi-light": {"warning": "ansi_yellow"},  # bright red would look like an error
}


def chosen_theme() -> Theme:
    """The theme that LOGCTL_THEME names. Raises UsageError."""
    name = os.environ.get("LOGCTL_THEME") or "ansi-dark"
    if name not in BUILTIN_THEMES:
        raise UsageError(f"LOGCTL_THEME={name}: there is no such theme", f"choose from: {', '.join(BUILTIN_THEMES)}")
    return replace(BUILTIN_THEMES[name], **_CHANGED.get(name, {}))  # type: ignore[arg-type]
