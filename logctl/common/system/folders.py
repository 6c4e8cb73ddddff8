"""The user's folders for settings, state, data and cache. The XDG variables override the system's own places."""

from __future__ import annotations

import os
import sys
from pathlib import Path

from logctl.common.errors import UsageError


class NoHome(UsageError):
    """The user has no home folder, as in many containers, and no variable names another place."""


def config_home() -> Path:
    return _folder("XDG_CONFIG_HOME", ".config", "logctl", is_roaming=True)


def state_home() -> Path:
    """For what logctl remembers between runs."""
    return _folder("XDG_STATE_HOME", ".local/state", "logctl/state")


def data_home() -> Path:
    return _folder("XDG_DATA_HOME", ".local/share", "logctl/data")


def cache_home() -> Path:
    return _folder("XDG_CACHE_HOME", ".cache", "logctl/cache")


def _folder(variable: str, below_home: str, below_app_data: str, *, is_roaming: bool = False) -> Path:
    """Raises NoHome."""
    named = os.environ.get(variable)
    if named:
        return Path(named) / "logctl"
    try:
        if sys.platform == "win32":
            app_data, default = ("APPDATA", "AppData/Roaming") if is_roaming else ("LOCALAPPDATA", "AppData/Local")
            return Path(os.environ.get(app_data) or Path.home() / default, below_app_data)
        return Path.home() / below_home / "logctl"
    except RuntimeError:
        home = "USERPROFILE" if sys.platform == "win32" else "HOME"
        raise NoHome(
            "cannot determine the home folder", f"set {home}, or set {variable} to a writable folder"
        ) from None


def user_folders(folder: Path) -> dict[str, str]:
    """Return the environment variables that put contexts, journal, data and cache into the folder."""
    return {f"XDG_{name}_HOME": str(folder / "user" / name.lower()) for name in ("CONFIG", "STATE", "DATA", "CACHE")}
