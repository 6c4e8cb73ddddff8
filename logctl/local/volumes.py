"""Refuses a start on the mount point of a volume that is not mounted.

Such a start would acknowledge records that the volume hides once it is mounted. `volumes.json` in the user's state
folder names, for each data folder, the mount point of each log directory at the last start. A directory that was
deleted from a volume that is still mounted is no reason to refuse.
"""

from __future__ import annotations

import json
import os
from contextlib import suppress
from pathlib import Path

from logctl.common.errors import Declined
from logctl.common.reserve_file import write_with_reserve
from logctl.common.system import folders
from logctl.common.system.private_folders import make_private_folder
from logctl.local import local_nodes, start_options


def note_volumes(folder: Path) -> None:
    """Store the mount points of the folder's log directories. A start does not depend on the file."""
    with suppress(OSError, folders.NoHome):
        known = _known()
        found = {str(log_dir): _mount_point(log_dir) for log_dir in _log_dirs(folder)}
        mounts = {log_dir: str(mount) for log_dir, mount in found.items() if mount != mount.parent}
        if mounts != known.pop(str(folder), {}):
            make_private_folder(folders.state_home())
            write_with_reserve(_path(), json.dumps(known | ({str(folder): mounts} if mounts else {})))


def check_volumes(folder: Path, *, yes: bool) -> str:
    """Raise Declined if a log directory is missing because its volume is not mounted. With `yes`, return a warning
    instead. Return '' if nothing is missing."""
    for log_dir, mount in _known().get(str(folder), {}).items():
        if os.path.ismount(mount) or os.path.exists(os.path.join(log_dir, "meta.properties")):
            continue
        finding = f"{log_dir} was on a volume at {mount}, which is not mounted now"
        if not yes:
            command = f"logctl up{local_nodes.data_flag(folder)} -y"
            hint = f"mount the volume, and repeat the command; if the volume is lost for good, run `{command}`"
            raise Declined(f"no node was started: {finding}", hint)
        return f"{finding}; mounting that volume later would hide the records that are written from now on"
    return ""


def _log_dirs(folder: Path) -> list[Path]:
    """Return the log directories without probing their locks, which a node in the foreground would release."""
    settings = start_options.load(folder).settings
    if named := settings.get("log.dirs") or settings.get("log.dir"):
        return [Path(name.strip()).absolute() for name in named.split(",")]
    return sorted({local_nodes.log_dir_of(folder, 1), *(path for path in folder.glob("node-*") if path.is_dir())})


def _mount_point(path: Path) -> Path:
    resolved = path.resolve()
    return next((place for place in (resolved, *resolved.parents) if os.path.ismount(place)), Path(resolved.anchor))


def _path() -> Path:
    return folders.state_home() / "volumes.json"


def _known() -> dict[str, dict[str, str]]:
    try:
        return {folder: dict(mounts) for folder, mounts in json.loads(_path().read_text(encoding="utf-8")).items()}
    except OSError, ValueError, TypeError, AttributeError, folders.NoHome:
        return {}
