"""The folders of playbooks, and the files in them. Completion uses it, so nothing is read here."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

import logctl
from logctl.common.system.folders import NoHome, config_home

ENDINGS: Final = (".yaml", ".yml")


class PlaybookFile(NamedTuple):
    name: str
    path: Path
    ready_made: bool


def ready_made_folder() -> Path:
    """In an installed logctl inside of the package, in its repository beside it."""
    package = Path(logctl.__file__).resolve().parent
    inside = package / "playbooks"
    return inside if inside.is_dir() else package.parent / "playbooks"


def own_folder() -> Path | None:
    try:
        return config_home() / "playbooks"
    except NoHome:
        return None


def files() -> list[PlaybookFile]:
    """All playbooks that have a name, by name."""
    found: dict[str, PlaybookFile] = {}
    for folder, ready_made in ((ready_made_folder(), True), (own_folder(), False)):
        for path in _in(folder):
            found[path.stem] = PlaybookFile(path.stem, path, ready_made)
    return [found[name] for name in sorted(found)]


def _in(folder: Path | None) -> Iterator[Path]:
    if folder is not None and folder.is_dir():
        yield from (path for path in sorted(folder.iterdir()) if path.suffix in ENDINGS)
