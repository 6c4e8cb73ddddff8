"""Checks of a container's volumes against its settings, before anything is formatted."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.engine.broker.partitions.log_dirs import METADATA_FOLDER
from logctl.engine.config.settings import Settings
from logctl.engine.quorum import election_state

_DATA_VOLUME: Final = "/var/lib/kafka/data"
_ANONYMOUS_VOLUME: Final = re.compile(r".*/[0-9a-f]{64}(/_data)?")
"""The source of a volume that the container engine creates for the image's VOLUME."""
_PARTITION: Final = re.compile(r".+-\d+")


def static_voter_ids(settings: Settings) -> set[int]:
    """Return the voters according to the settings; empty if the node must ask a bootstrap server."""
    return {voter.node_id for voter in settings.voters} or (set() if settings.joins else {settings.node_id})


def refuse_other_voters(settings: Settings) -> None:
    """Raise UsageError if the metadata log was written with other static voters. New voters could elect a leader that
    lacks this log."""
    folder = Path(settings.metadata_dir, METADATA_FOLDER)
    recorded: set[int] = set()
    with suppress(OSError):  # the node reports files that it cannot read
        if any(segment.stat().st_size for segment in folder.glob("*.log")):
            recorded = election_state.static_voters((folder / election_state.FILE_NAME).read_bytes())
    configured = static_voter_ids(settings)
    if recorded and configured and recorded != configured:
        raise UsageError(
            f"the metadata log in {settings.metadata_dir} was written with the voters {sorted(recorded)}, but the "
            f"settings give {sorted(configured)}; changing static voters can split the cluster",
            "restore the earlier ids in KAFKA_CONTROLLER_QUORUM_VOTERS. To grow, add nodes with empty volumes and "
            "KAFKA_PROCESS_ROLES=broker; for more voters, raise kraft.version to 1, name the controllers in "
            "KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS instead, and use `logctl cluster quorum-add`",
        )


def refuse_second_metadata_log(settings: Settings, *, is_only_voter: bool) -> None:
    """Raise UsageError if the node could begin a new metadata log, and so disown the partitions that it has. One of
    several voters cannot check whether the others have lost their logs too."""
    if os.path.exists(f"{settings.metadata_dir}/{METADATA_FOLDER}"):
        return
    folders = {path: _subfolders(path) for path in settings.log_dirs}
    for path, names in folders.items():
        if METADATA_FOLDER in names:
            raise UsageError(
                f"the metadata log is in {path}, but the settings expect it in {settings.metadata_dir}",
                f"set KAFKA_METADATA_LOG_DIR={path}",
            )
    if not is_only_voter and settings.node_id not in static_voter_ids(settings):
        return
    copying = f"; to copy the log from voters that have it, create the folder {settings.metadata_dir}/{METADATA_FOLDER}"
    for path, names in folders.items():
        if any(map(_PARTITION.fullmatch, names)):
            raise UsageError(
                f"{path} holds partitions, but {settings.metadata_dir} has no metadata log, and this node could start "
                "a new quorum without their topics",
                "mount the directory with the metadata log, and name it in KAFKA_METADATA_LOG_DIR; for a new cluster, "
                f"mount an empty volume{'' if is_only_voter else copying}",
            )


def _subfolders(path: str) -> list[str]:
    return next(os.walk(path), (path, [], []))[1]


def unused_volume_warnings(settings: Settings, mount_table: Path = Path("/proc/self/mountinfo")) -> Iterator[str]:
    """Yield a warning for each directory in /tmp, outside any volume, if the user has mounted the volume for data."""
    try:
        rows = [line.split(" ") for line in mount_table.read_text("utf-8", "replace").split("\n") if line]
    except OSError:
        return
    mount_points = {row[4] for row in rows if not _ANONYMOUS_VOLUME.fullmatch(row[3])} - {"/", "/tmp"}
    if _DATA_VOLUME not in mount_points:
        return
    for path in map(Path, dict.fromkeys((*settings.log_dirs, settings.metadata_dir))):
        if path.is_relative_to("/tmp") and not any(map(path.is_relative_to, mount_points)):
            variable = "KAFKA_LOG_DIRS" if path in map(Path, settings.log_dirs) else "KAFKA_METADATA_LOG_DIR"
            yield (
                f"warning: a volume is mounted at {_DATA_VOLUME}, but data goes to {path} and is lost with the "
                f"container; set {variable}={_DATA_VOLUME}"
            )
