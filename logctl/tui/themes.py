"""The colour themes: Textual's own, with the terminal's colours by default."""

from __future__ import annotations

import os
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from textual.theme import BUILTIN_THEMES, Theme

from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from textual.app import App

_CHANGED: Final[dict[str, dict[str, Any]]] = {
    "ansi-dark": {"primary": "ansi_cyan"},  # blue is hard to read on black
    "ansi-light": {"warning": "#af5f00", "success": "#008700"},  # the terminal's yellow and green are pale on white
}


def chosen_theme() -> Theme:
    """The theme that LOGCTL_THEME names. Raises UsageError."""
    name = os.environ.get("LOGCTL_THEME") or "ansi-dark"
    if name not in BUILTIN_THEMES:
        raise UsageError(f"LOGCTL_THEME={name}: there is no such theme", f"choose from: {', '.join(BUILTIN_THEMES)}")
    return _theme(name)


def _theme(name: str) -> Theme:
    return replace(BUILTIN_THEMES[name], **_CHANGED.get(name, {}))


def follows_background() -> bool:
    """Return whether the terminal's background decides on the theme. Linux's console would print the question."""
    return not (os.environ.get("LOGCTL_THEME") or os.environ.get("NO_COLOR") or os.environ.get("TERM") == "linux")


def follow_background(app: App[Any], *, is_light: bool) -> None:
    """Change to the light theme if the background is light."""
    if is_light:
        app.register_theme(_theme("ansi-light"))
        app.theme = "ansi-light"
