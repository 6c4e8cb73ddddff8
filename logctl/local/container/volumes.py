"""The choice of a container's log directory, and checks of its volumes before anything is formatted."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed, UsageError
from logctl.engine.broker.partitions.log_dirs import METADATA_FOLDER
from logctl.engine.config.settings import Settings
from logctl.engine.quorum import election_state
from logctl.engine.storage.meta_properties import META_PROPERTIES, parse_properties

_DATA_VOLUMES: Final = ("/var/lib/kafka/data", "/bitnami/kafka/data")
SINGLE_NODE_FOLDER: Final = "/tmp/kraft-combined-logs"
BROKER_FOLDER: Final = "/tmp/kafka-logs"
_ANONYMOUS_VOLUME: Final = re.compile(r".*/[0-9a-f]{64}(/_data)?")
"""The source of a volume that the container engine creates for the image's VOLUME."""
_PARTITION: Final = re.compile(r".+-\d+")


def default_log_dir(root: Path, fallback: str, metadata_dir: str) -> Path:
    """Return the image's folder that has data, or else the first on a mounted volume, or else the volume that the
    image declares. `fallback` is for a user who cannot write there. Raises UsageError if several folders have data."""
    folders = {name: root / name[1:] for name in (fallback, *_DATA_VOLUMES, SINGLE_NODE_FOLDER, BROKER_FOLDER)}
    used = [path for path in folders.values() if has_data(path)]
    used = [path for path in used if path != Path(metadata_dir)] or used
    if len(used) > 1 and not any(folders[SINGLE_NODE_FOLDER].glob("*/*.log")):  # only kafka-storage has written there
        used = [path for path in used if path != folders[SINGLE_NODE_FOLDER]]
    if len(used) > 1:
        raise UsageError(
            f"{' and '.join(map(str, used))} each hold a node's data, and the settings name no log directory",
            "set KAFKA_LOG_DIRS to the folder whose data you want",
        )
    mount_points = _mount_points(root / "proc/self/mountinfo")
    mounted = [path for name, path in folders.items() if any(map(Path(name).is_relative_to, mount_points))]
    declared = [folders[_DATA_VOLUMES[0]]] if os.access(folders[_DATA_VOLUMES[0]], os.W_OK) else []
    return (*used, *mounted, *declared, folders[fallback])[0]


def has_data(folder: Path) -> bool:
    return os.path.exists(folder / META_PROPERTIES)


def refuse_unusable(folder: Path) -> None:
    """Raise LogctlError if the log directory is from ZooKeeper or an old Kafka, or is closed to this user."""
    with suppress(OSError, ValueError):  # the node reports files that it cannot read
        properties = parse_properties((folder / META_PROPERTIES).read_text("utf-8"))
        if properties.get("version") == "0":
            raise UsageError(
                f"{folder} holds the data of a cluster with ZooKeeper, whose topics this node cannot read",
                "mount an empty volume; to keep the records, copy them from the old cluster with `logctl mirror`",
            )
        if properties.keys() == {"version", "cluster.id", "node.id"}:
            raise UsageError(
                f"{folder / META_PROPERTIES} has no directory.id, as in volumes from before Apache Kafka 3.7",
                "back up the volume, and add the line directory.id=ID to the file, with an ID from `kafka-storage.sh "
                "random-uuid`; or mount an empty volume, and copy the old container's records with `logctl mirror`",
            )
    nearest = next(filter(os.path.exists, (folder, *folder.absolute().parents)))
    for path in filter(os.path.exists, (nearest, folder / METADATA_FOLDER)):
        owner = path.stat().st_uid
        if owner != os.getuid() and not os.access(path, os.W_OK):
            as_owner = f'run the container with user: "{owner}", or ' if owner else ""
            raise OperationFailed(
                f"cannot use the log directory {folder}: user {os.getuid()} may not write to {path}, which belongs "
                f"to user {owner}",
                f"{as_owner}run `chown -R {os.getuid()}` on the mounted folder, or set KAFKA_LOG_DIRS to a folder "
                "that this user may write to",
            )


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


def _mount_points(mount_table: Path) -> set[str]:
    """Return the places at which the user has mounted something."""
    try:
        rows = [line.split(" ") for line in mount_table.read_text("utf-8", "replace").split("\n") if line]
    except OSError:
        return set()
    return {row[4] for row in rows if not _ANONYMOUS_VOLUME.fullmatch(row[3])} - {"/", "/tmp", "/var", "/var/lib"}


def unused_volume_warnings(settings: Settings, mount_table: Path = Path("/proc/self/mountinfo")) -> Iterator[str]:
    """Yield a warning for each directory in /tmp, outside any volume, if the user has mounted a volume for data."""
    mount_points = _mount_points(mount_table)
    candidates = map(Path, (*_DATA_VOLUMES, "/kafka"))  # the last is that of wurstmeister/kafka
    volume = next((path for path in candidates if any(map(path.is_relative_to, mount_points))), None)
    if volume is None:
        return
    for path in map(Path, dict.fromkeys((*settings.log_dirs, settings.metadata_dir))):
        if path.is_relative_to("/tmp") and not any(map(path.is_relative_to, mount_points)):
            variable = "KAFKA_LOG_DIRS" if path in map(Path, settings.log_dirs) else "KAFKA_METADATA_LOG_DIR"
            yield (
                f"warning: a volume is mounted at {volume}, but data goes to {path} and is lost with the "
                f"container; set {variable}={volume}"
            )
