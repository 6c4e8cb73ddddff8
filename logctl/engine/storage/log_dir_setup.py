"""The log directories of one node: created, locked, formatted and checked before their logs are opened."""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from pathlib import Path
from socket import gethostname
from typing import Any, Final

from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.system.private_folders import make_log_directory
from logctl.common.system.process_lock import lock_holder, take_lock
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import Disk
from logctl.engine.quorum.voters import VoterEndpoint, VoterNode, VoterSet
from logctl.engine.storage.meta_properties import (
    DEFAULT_FEATURES,
    Identity,
    format_directories,
    fresh_id,
    open_directories,
    parse_controllers,
    read_identity,
)
from logctl.tier.names import PLUGIN_FEATURE_LEVELS
from logctl.wire.primitives import uuid_text

STANDALONE: Final = "standalone"
JOINING: Final = "joining"


def voter_endpoints(settings: Settings) -> tuple[VoterEndpoint, ...]:
    """Return the addresses that the metadata log stores for this node as a voter. Raises UsageError."""
    at = [VoterEndpoint(one.name, one.host or gethostname(), one.port) for one in settings.advertised_controllers]
    if not at:
        raise UsageError(
            "this node would be a quorum voter, but has no controller listener that other nodes can reach",
            "set controller.listener.names=CONTROLLER, and add CONTROLLER://HOST:PORT to listeners",
        )
    return tuple(at)


class LogDirSetup:
    """`paths`: every directory once, that of the metadata log first. `log_event(kind, message)` writes to the node's
    log."""

    def __init__(self, settings: Settings, disk: Disk, log_event: Callable[[str, str], None]) -> None:
        """Raises UsageError when the settings have no node.id or no directories."""
        if not {"node.id", "broker.id"} & set(settings.given):
            raise UsageError("node.id is not set", "give each node of the cluster a unique id, for example node.id=1")
        if not settings.log_dirs:
            raise UsageError("log.dirs is not set", "name the node's log directory: log.dirs=/var/lib/logctl")
        wanted = [settings.metadata_dir, *settings.log_dirs]
        self.paths = list(dict.fromkeys(os.path.abspath(path) for path in wanted))
        self._node_id = settings.node_id
        self._settings = settings
        self._disk = disk
        self._log_event = log_event
        self._locks: list[int] = []

    def lock(self) -> None:
        """Create the directories and lock them for this process. Raises OperationFailed or Declined."""
        for path in self.paths:
            self._lock(path)

    def _lock(self, path: str) -> None:
        try:
            make_log_directory(path)
            lock = take_lock(Path(path))
        except OSError as error:
            raise OperationFailed(
                f"cannot use the log directory {path}: {error.strerror}",
                "name a log directory that this user may write to, with --data DIR or log.dirs",
            ) from error
        if lock is None:
            holder = lock_holder(Path(path))
            raise Declined(
                f"another node uses the log directory {path}" + (f"; its process id is {holder}" if holder else ""),
                f"stop the node that uses {path}, or give this node a log directory of its own",
            )
        self._locks.append(lock)

    @property
    def holds_first(self) -> bool:
        """Whether the first path still names the directory that this process has locked."""
        try:
            return bool(self._locks) and os.path.samestat(os.fstat(self._locks[0]), os.stat(f"{self.paths[0]}/.lock"))
        except OSError:
            return False

    def unlock(self) -> None:
        while self._locks:
            os.close(self._locks.pop())

    @property
    def are_new(self) -> bool:
        """None of them belongs to a node yet."""
        return not any(read_identity(self._disk, path) for path in self.paths)

    def prepare(
        self,
        cluster_id: str | None,
        new_uuid: Callable[[], bytes],
        now_ms: int,
        controllers: str = "",
        first_records: Sequence[Any] = (),
    ) -> list[str]:
        """Format the directories for this node, in the given cluster or in a new one; returns a sentence about each.

        `controllers`: the first voters for the metadata log: STANDALONE for this node, a text like
        ID@HOST:PORT:DIRECTORY,... for those, JOINING for those of an existing quorum, empty for none.
        `first_records`: more records of the metadata of a new cluster. Raises UsageError.
        """
        voters = self._first_voters(controllers, new_uuid)
        before = [read_identity(self._disk, path) for path in self.paths]
        known = next((identity.cluster_id for identity in before if identity), None)
        cluster_id = cluster_id or known or uuid_text(new_uuid())
        lowered = PLUGIN_FEATURE_LEVELS if self._settings.remote_storage_url else {}
        format_directories(
            self._disk,
            self.paths,
            cluster_id=cluster_id,
            node_id=self._node_id,
            new_uuid=new_uuid,
            now_ms=now_ms,
            features={**DEFAULT_FEATURES, **lowered},
            voters=voters,
            first_records=first_records,
            joins=controllers == JOINING,
        )
        owner = f"node {self._node_id} of cluster {cluster_id}"
        return [
            f"{path} is formatted for {owner}" if identity is None else f"{path} was already formatted for {owner}"
            for path, identity in zip(self.paths, before, strict=True)
        ]

    def _first_voters(self, controllers: str, new_uuid: Callable[[], bytes]) -> VoterSet | None:
        if controllers in ("", JOINING):
            return None
        if self._settings.voters:
            raise UsageError(
                "initial controllers cannot be specified: the voters are fixed by controller.quorum.voters",
                "remove controller.quorum.voters, or format without --standalone and --initial-controllers",
            )
        at = voter_endpoints(self._settings)
        if controllers == STANDALONE:
            return VoterSet((VoterNode(self._node_id, fresh_id(new_uuid), at),))
        voters = parse_controllers(controllers, at[0].name)
        if self._node_id not in voters:
            raise UsageError(
                f"node {self._node_id} is not among the initial controllers",
                "add this node to --initial-controllers, or format the node without that option",
            )
        return voters

    def identities(self) -> list[Identity]:
        """The identities in the directories, which must agree. Raises UsageError."""
        return open_directories(self._disk, self.paths, node_id=self._node_id)
