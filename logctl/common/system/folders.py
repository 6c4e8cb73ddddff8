"""The user's folders, where the XDG rules put them: settings, state, data and cache."""

from __future__ import annotations

import os
from pathlib import Path

from logctl.common.errors import UsageError


class NoHome(UsageError):
    """The user has no home folder, as in many containers, and no variable names another place."""


def config_home() -> Path:
    return _folder("XDG_CONFIG_HOME", ".config")


def state_home() -> Path:
    """For what logctl remembers between runs."""
    return _folder("XDG_STATE_HOME", ".local/state")


def data_home() -> Path:
    return _folder("XDG_DATA_HOME", ".local/share")


def cache_home() -> Path:
    return _folder("XDG_CACHE_HOME", ".cache")


def _folder(variable: str, below_home: str) -> Path:
    """Raises NoHome."""
    named = os.environ.get(variable)
    if named:
        return Path(named) / "logctl"
    try:
        return Path.home() / below_home / "logctl"
    except RuntimeError:
        raise NoHome("cannot determine the home folder", f"set HOME, or set {variable} to a writable folder") from None


def user_folders(folder: Path) -> dict[str, str]:
    """Return the environment variables that put contexts, journal, data and cache into the folder."""
    return {f"XDG_{name}_HOME": str(folder / "user" / name.lower()) for name in ("CONFIG", "STATE", "DATA", "CACHE")}
