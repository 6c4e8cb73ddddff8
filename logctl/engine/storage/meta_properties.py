"""The identity of a log directory, and formatting: `meta.properties` and `bootstrap.checkpoint`, as Apache writes them.

`meta.properties` (version 1) has the ids of the cluster, of the node and of the directory itself (KIP-631, KIP-858). A
node starts only on directories with the expected ids; all others are left unchanged.

`bootstrap.checkpoint` is a snapshot with the first records of the cluster: its feature levels. It is written before
`meta.properties`, so a directory with an identity is completely formatted.

Where the metadata log names the voters (kraft.version 1), the directory of a first voter begins with a snapshot at
offset 0 that does so, as `kafka-storage format --standalone` and `--initial-controllers` write it.

A directory that is to join an existing quorum has the file `.logctl-joins`. Its node never begins a metadata log,
unless the settings fix the voters and all voters report an empty log: Apache Kafka formats a new cluster in that way.
A node whose log a recovery has discarded neither begins such a log nor votes for its beginning.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.reserve_file import RESERVE_FILE
from logctl.engine.broker.metadata.loader import DIRECTORY
from logctl.engine.broker.metadata.snapshots import BOOTSTRAP, OffsetAndEpoch, encode_snapshot
from logctl.engine.broker.metadata.voter_records import NEWEST_KRAFT_VERSION, controls_of
from logctl.engine.controller.versions import NEWEST_METADATA_LEVEL, record_version
from logctl.engine.log.disk import Disk
from logctl.engine.quorum.voters import VoterEndpoint, VoterNode, VotersAtOffset, VoterSet
from logctl.wire.primitives import uuid_from_text, uuid_text

META_PROPERTIES: Final = "meta.properties"
LOCK: Final = ".lock"
JOINS: Final = ".logctl-joins"
LOG_DISCARDED: Final = b"log discarded\n"
"""The content of JOINS after a recovery, which proves that the cluster is not new."""
DEFAULT_FEATURES: Final[Mapping[str, int]] = {
    "metadata.version": NEWEST_METADATA_LEVEL,
    "eligible.leader.replicas.version": 1,
    "group.version": 1,
    "share.version": 2,
    "streams.version": 1,
    "transaction.version": 2,
}
"""The feature levels of a new cluster, as in Apache Kafka 4.4."""

_RESERVED_DIRECTORY_IDS: Final = 100
"""Identifiers this small have a meaning of their own (lost, unassigned, migrating) and name no directory."""


class Identity(NamedTuple):
    """The owner of a directory. `cluster_id` is text, as everywhere in the protocol; `directory_id` sixteen bytes."""

    cluster_id: str
    node_id: int
    directory_id: bytes


def read_identity(disk: Disk, path: str) -> Identity | None:
    """The identity of a log directory, None when it has none. Raises UsageError when the file is damaged."""
    file = f"{path}/{META_PROPERTIES}"
    if not disk.exists(file):
        return None
    try:
        return _identity(parse_properties(disk.read_file(file).decode("utf-8")))
    except ValueError as problem:
        raise UsageError(
            f"the log directory's ids cannot be read from {file}: {problem}",
            "Nothing was changed. Restore meta.properties from a backup, or write it again: version=1, cluster.id=..., "
            f"node.id=..., directory.id=... (copy cluster.id and node.id from {META_PROPERTIES} in another log "
            "directory of this node)",
        ) from None


def _identity(properties: Mapping[str, str]) -> Identity:
    missing = [name for name in ("version", "cluster.id", "node.id", "directory.id") if name not in properties]
    if missing:
        raise ValueError(f"the file does not set {', '.join(missing)}")
    if properties["version"] != "1":
        raise ValueError(f"the file's version is {properties['version']}, but logctl reads only version 1")
    if not re.fullmatch(r"\d{1,9}", properties["node.id"], re.ASCII):
        raise ValueError(f"node.id {properties['node.id']!r} is invalid")
    if not properties["cluster.id"]:
        raise ValueError("cluster.id is empty")
    return Identity(properties["cluster.id"], int(properties["node.id"]), uuid_from_text(properties["directory.id"]))


def parse_properties(text: str) -> dict[str, str]:
    """The lines of a Java properties file that are simple enough for identifiers: comments, and name=value."""
    found = {}
    for line in text.splitlines():
        stripped = line.strip()
        if stripped and stripped[0] not in "#!":
            name, separator, value = stripped.partition("=")
            if not separator:
                raise ValueError(f"the line {stripped[:40]!r} is not of the form name=value")
            found[name.strip()] = re.sub(r"\\([=:#!])", r"\1", value.strip())  # Java escapes these in a cluster id
    return found


def write_identity(disk: Disk, path: str, identity: Identity) -> None:
    """Durable when it returns. Raises DiskFault."""
    lines = (
        "version=1",
        f"cluster.id={identity.cluster_id}",
        f"node.id={identity.node_id}",
        f"directory.id={uuid_text(identity.directory_id)}",
    )
    disk.write_file(f"{path}/{META_PROPERTIES}", "".join(f"{line}\n" for line in lines).encode())


def format_directories(
    disk: Disk,
    paths: Sequence[str],
    *,
    cluster_id: str,
    node_id: int,
    new_uuid: Callable[[], bytes],
    now_ms: int,
    features: Mapping[str, int] = DEFAULT_FEATURES,
    voters: VoterSet | None = None,
    first_records: Sequence[Any] = (),
    joins: bool = False,
) -> list[Identity]:
    """Format log directories; the first one also gets the cluster's first records: its features, and `first_records`.
    `voters`: the first voters for the metadata log, this node among them; its directory is the first one.
    `joins`: the node is to join an existing quorum.

    A directory that already belongs to this node is left as it is. Raises UsageError, before anything is written, when
    one belongs to another node or cluster or holds other files, and DiskFault.
    """
    known = [read_identity(disk, path) for path in paths]
    for path, identity in zip(paths, known, strict=True):
        if identity is None:
            _refuse_strange_files(disk, path)
        else:
            check_identity(path, identity, cluster_id, node_id)
    made = []
    for number, (path, identity) in enumerate(zip(paths, known, strict=True)):
        if identity is None:
            first = voters.get(node_id) if voters is not None and number == 0 else None
            identity = Identity(cluster_id, node_id, first.directory_id if first else fresh_id(new_uuid))
            bootstrap = encode_bootstrap(features, now_ms, first_records) if number == 0 else None
            disk.mkdirs(path)
            mark_joining(disk, path, joins=joins and number == 0)
            _format(disk, path, identity, bootstrap, now_ms, voters if first else None)
        made.append(identity)
    return made


def mark_joining(disk: Disk, path: str, *, joins: bool) -> None:
    """Store whether the node must get its metadata log from an existing quorum. Raises DiskFault."""
    if joins:
        disk.write_file(f"{path}/{JOINS}", b"")
    elif disk.exists(f"{path}/{JOINS}"):
        disk.remove(f"{path}/{JOINS}")


def _format(
    disk: Disk,
    path: str,
    identity: Identity,
    bootstrap: bytes | None,
    now_ms: int,
    voters: VoterSet | None,
) -> None:
    if voters is not None:
        disk.mkdirs(f"{path}/{DIRECTORY}")
        disk.write_file(f"{path}/{DIRECTORY}/{OffsetAndEpoch(0, 0).file_name}", encode_first_voters(voters, now_ms))
        disk.sync_dir(path)
    if bootstrap is not None:
        disk.write_file(f"{path}/{BOOTSTRAP}", bootstrap)
    write_identity(disk, path, identity)


def encode_first_voters(voters: VoterSet, now_ms: int) -> bytes:
    """The content of the snapshot at offset 0."""
    controls = controls_of(VotersAtOffset(-1, NEWEST_KRAFT_VERSION, voters))
    return encode_snapshot([], lambda kind: 0, epoch=0, last_append_ms=0, now_ms=now_ms, controls=controls)


def parse_controllers(text: str, listener: str) -> VoterSet:
    """The voters in `ID@HOST:PORT:DIRECTORY,...`, reached on a listener of that name. Raises UsageError."""
    voters = []
    for item in (part.strip() for part in text.split(",") if part.strip()):
        match = re.fullmatch(r"(\d{1,9})@(.+):(\d{1,5}):([A-Za-z0-9_-]{22})", item, re.ASCII)
        if match is None:
            raise UsageError(
                f"the initial controller {item!r} does not have the form ID@HOST:PORT:DIRECTORY, "
                "where DIRECTORY is a directory id",
                "in ID@HOST:PORT:DIRECTORY, DIRECTORY is the controller's 22-character directory.id",
            )
        node_id, host, port, directory = match.groups()
        address = VoterEndpoint(listener, host.strip("[]"), int(port))
        voters.append(VoterNode(int(node_id), uuid_from_text(directory), (address,)))
    if len({voter.node_id for voter in voters}) < len(voters):
        raise UsageError("a node is named twice among the initial controllers", "list each initial controller once")
    return VoterSet(voters)


def encode_bootstrap(features: Mapping[str, int], now_ms: int, more: Sequence[Any] = ()) -> bytes:
    """The content of `bootstrap.checkpoint`: metadata.version first, then every other feature above level 0, then
    `more` records."""
    from logctl.wire.stored.feature_level_record import FeatureLevelRecord

    level = features["metadata.version"]
    ordered = sorted(features.items(), key=lambda feature: (feature[0] != "metadata.version", feature[0]))
    records: list[Any] = [FeatureLevelRecord(name=name, feature_level=at) for name, at in ordered if at > 0]
    records += more
    return encode_snapshot(records, lambda kind: record_version(kind, level), epoch=0, last_append_ms=0, now_ms=now_ms)


_HARMLESS: Final = frozenset({DIRECTORY, BOOTSTRAP, f"{BOOTSTRAP}.tmp", f"{META_PROPERTIES}.tmp", LOCK, "lost+found"})
"""Files that a directory may hold before it has an identity: those of an interrupted formatting, and the system's."""
_MARKERS: Final = frozenset({".gitkeep", ".gitignore", ".keep", ".DS_Store"})
"""Files in the otherwise empty folders that projects mount into containers."""


def _refuse_strange_files(disk: Disk, path: str) -> None:
    allowed = {*_HARMLESS, *_MARKERS, RESERVE_FILE, JOINS, f"{JOINS}.tmp"}
    strange = [name for name in _listing(disk, path) if name not in allowed]
    first = {OffsetAndEpoch(0, 0).file_name, f"{OffsetAndEpoch(0, 0).file_name}.tmp"}
    strange += [f"{DIRECTORY}/{name}" for name in _listing(disk, f"{path}/{DIRECTORY}") if name not in first]
    if strange:
        raise UsageError(
            f"{path} has no {META_PROPERTIES} but is not empty: it holds {strange[0]!r}"
            + (f" and {len(strange) - 1} more" if len(strange) > 1 else ""),
            "Use an empty log directory. If the directory belongs to a node, restore its meta.properties",
        )


def _listing(disk: Disk, path: str) -> Iterable[str]:
    return disk.listdir(path) if disk.exists(path) else ()


def check_identity(path: str, identity: Identity, cluster_id: str | None, node_id: int | None) -> None:
    """Raises UsageError when a directory belongs to another cluster or node; None stands for any."""
    if cluster_id is not None and identity.cluster_id != cluster_id:
        raise UsageError(
            f"{path} belongs to cluster {identity.cluster_id}, not to cluster {cluster_id}",
            f"Nothing was changed. Use a log directory of cluster {cluster_id}, "
            f"or use the cluster id {identity.cluster_id} for {path}",
        )
    if node_id is not None and identity.node_id != node_id:
        raise UsageError(
            f"{path} belongs to node {identity.node_id}, not to node {node_id}",
            f"Nothing was changed. Use this node's own log directory, or set node.id={identity.node_id} to use {path}",
        )


def open_directories(
    disk: Disk, paths: Sequence[str], *, node_id: int | None = None, cluster_id: str | None = None
) -> list[Identity]:
    """The identities of a node's directories, which must all be formatted and agree. Raises UsageError."""
    found: list[Identity] = []
    for path in paths:
        identity = read_identity(disk, path)
        if identity is None:
            raise UsageError(
                f"{path} has no {META_PROPERTIES}: the directory has not been formatted",
                f"format the log directory {path} with `logctl node format --config FILE`; for a node of an existing "
                "cluster, as after a lost disk, add `--cluster-id ID --no-initial-controllers`",
            )
        first = found[0] if found else identity
        check_identity(path, identity, cluster_id or first.cluster_id, first.node_id if node_id is None else node_id)
        if any(identity.directory_id == other.directory_id for other in found):
            raise UsageError(
                f"{path} has the directory.id of another directory of this node: one is a copy of the other",
                "A node cannot use a directory and its copy; take one of the two directories out of log.dirs",
            )
        found.append(identity)
    return found


def fresh_id(new_uuid: Callable[[], bytes]) -> bytes:
    """An identifier that is not one of the reserved ones and whose text does not look like a command line option."""
    while True:
        made = new_uuid()
        if int.from_bytes(made) >= _RESERVED_DIRECTORY_IDS and not uuid_text(made).startswith("-"):
            return made
