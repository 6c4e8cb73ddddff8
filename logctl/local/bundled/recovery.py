"""Plans and carries out the recovery of a quorum on the stopped nodes of this machine.

A settings file shows one node, so the survivor becomes the only voter, and the operator repeats the command on the
other machines. A data folder shows all nodes, so the longest log is known, and all voters keep their votes.
`engine/storage/quorum_recovery.py` rewrites the files.
"""

from __future__ import annotations

import os
import socket
from collections.abc import Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.identifiers import new_uuid
from logctl.common.system.process_lock import lock_holder
from logctl.engine.broker.metadata.loader import DIRECTORY
from logctl.engine.components import controller_rules
from logctl.engine.config.config_file import read_config
from logctl.engine.config.settings import Settings
from logctl.engine.log.disk import RealDisk
from logctl.engine.network.clock import wall_ms
from logctl.engine.quorum.majority import majority
from logctl.engine.quorum.voters import ANY_DIRECTORY, VoterEndpoint, VoterNode, VoterSet
from logctl.engine.storage.log_dir_setup import JOINING, LogDirSetup, voter_endpoints
from logctl.engine.storage.meta_properties import Identity, check_identity, read_identity
from logctl.engine.storage.quorum_recovery import StoppedLog, archive_path, continue_log, discard_log, read_stopped_log
from logctl.local.bundled.settings import with_new_ports
from logctl.local.bundled.several_nodes import start_of
from logctl.local.folder_copies import FolderCopy, as_copy
from logctl.local.local_cluster import ClusterLayout, load_layout, save_layout
from logctl.local.start_flags import StartFlags, choose, no_such_node
from logctl.wire.generations import is_recovery_epoch, next_generation_epoch

_CONNECT_TIMEOUT_S: Final = 3.0
_DYNAMIC_VOTERS_SINCE: Final = 21
"""metadata.version 3.9-IV0."""
_DISK: Final = RealDisk()


def end_text(log: StoppedLog) -> str:
    """Return the position and the time of a log's last entry."""
    written = datetime.fromtimestamp(log.last_append_ms // 1000, UTC)
    return f"epoch {log.epoch}, offset {log.end_offset} (written {written:%Y-%m-%d %H:%M:%S} UTC)"


class StoppedNode(NamedTuple):
    """A node of this machine. `log_dir` holds its metadata log."""

    node_id: int
    log_dir: str
    settings: Settings
    log: StoppedLog

    @property
    def log_end_text(self) -> str:
        if not self.log.end_offset:
            return f"node {self.node_id} has no metadata log"
        return f"the metadata log of node {self.node_id} ends at {end_text(self.log)}"

    @property
    def contacts(self) -> list[str]:
        """The addresses of other nodes at which the node looks for the quorum while it has no metadata log."""
        settings = self.settings
        named = {VoterEndpoint("", seed.host, seed.port).address for seed in settings.seeds}
        named |= {VoterEndpoint("", voter.host, voter.port).address for voter in settings.voters}
        return sorted(named - {own.address for own in voter_endpoints(settings)} if settings.is_controller else named)

    @property
    def archive(self) -> str:
        return archive_path(_DISK, self.log_dir)

    def as_voter(self) -> VoterNode:
        identity = read_identity(_DISK, self.log_dir)
        directory_id = identity.directory_id if identity else ANY_DIRECTORY
        return VoterNode(self.node_id, directory_id, voter_endpoints(self.settings))


class Recovery(NamedTuple):
    """The recovery of this machine's `nodes`. `source` is the log that continues, or None if the survivor is on another
    machine. `layout` is to be stored in the data folder. `copy`: set if that folder is to get a new cluster id."""

    cluster_id: str
    nodes: Sequence[StoppedNode]
    survivor_id: int
    source: StoppedLog | None = None
    voter_ids: frozenset[int] = frozenset()
    layout: ClusterLayout | None = None
    copy: FolderCopy | None = None

    @property
    def epoch(self) -> int:
        logs = [self.source or StoppedLog(), *(node.log for node in self.nodes)]
        return next_generation_epoch(max(log.seen_epoch for log in logs))

    def voters(self) -> VoterSet:
        return VoterSet(node.as_voter() for node in self.nodes if node.node_id in self.voter_ids)

    def pending(self) -> list[StoppedNode]:
        """Return the nodes whose log has yet to be rewritten, the survivor first."""
        others = [node for node in self.nodes if node.node_id != self.survivor_id and node.log.end_offset]
        return [node for node in self.nodes if node.node_id == self.survivor_id and not self._is_done(node)] + others

    def _is_done(self, survivor: StoppedNode) -> bool:
        log = survivor.log
        is_newest = is_recovery_epoch(log.epoch) and next_generation_epoch(log.epoch) == self.epoch
        is_layout_stored = self.layout is None or self.layout == load_layout(Path(survivor.log_dir).parent)
        return log is self.source and is_newest and log.voters == self.voters() and is_layout_stored

    def carry_out(self) -> None:
        """Rewrite the logs while holding the locks of all nodes. Raises LogctlError."""
        setups = [_setup(node.settings) for node in self.nodes]
        with ExitStack() as locks:
            for setup in setups:
                locks.callback(setup.unlock)
                setup.lock()
            if self.copy:
                self.copy.separate()
            for setup in setups:
                if setup.are_new:
                    setup.prepare(self.cluster_id, new_uuid, wall_ms(), JOINING)
            for node in self.pending():
                if self.source and node.node_id == self.survivor_id:
                    rules, voters = controller_rules(node.settings, self.cluster_id), self.voters()
                    continue_log(
                        _DISK, node.log_dir, self.source, voters, epoch=self.epoch, rules=rules, now_ms=wall_ms()
                    )
                else:
                    discard_log(_DISK, node.log_dir)
            if self.layout:  # last, so that a half-recovered copy cannot start and reach its original
                save_layout(Path(self.nodes[0].log_dir).parent, self.layout)


def log_of(log_dir: str) -> StoppedLog:
    """Read the metadata log of a log directory. Raises LogctlError."""
    return read_stopped_log(_DISK, f"{log_dir}/{DIRECTORY}")


def node_of_config(config: str) -> tuple[StoppedNode, Identity]:
    """Read the stopped node of a settings file. Raises LogctlError."""
    node = _stopped_node(Settings.of(read_config(config)))
    if (identity := read_identity(_DISK, node.log_dir)) is None:
        raise UsageError(
            f"{node.log_dir} is not formatted",
            f"for an emptied disk, run `logctl node format --config {config} --cluster-id ID --no-initial-controllers`",
        )
    check_identity(node.log_dir, identity, None, node.node_id)
    return node, identity


def plan_for_config(config: str, survivor_id: int | None, copied_log: str | None) -> Recovery:
    """Plan the recovery of the node of a settings file. Raises LogctlError."""
    if survivor_id is None:
        raise UsageError("a recovery with --config needs --survivor NODE", "give the same node on every machine")
    node, identity = node_of_config(config)
    if survivor_id != node.node_id:
        if copied_log:
            raise UsageError("--metadata-log applies only to the survivor", "leave the option out on other machines")
        _check_follower(node, survivor_id)
        if not node.contacts:
            raise UsageError(
                f"{config} names no other controller, so node {node.node_id} would not find node {survivor_id}",
                f"add the controller address of node {survivor_id} to controller.quorum.bootstrap.servers",
            )
        return Recovery(identity.cluster_id, [node], survivor_id)
    if not node.settings.is_controller:
        raise UsageError(
            f"node {node.node_id} lacks the role controller, so it cannot be the survivor",
            f"copy {node.log_dir}/{DIRECTORY} to a controller's machine, and recover there with --metadata-log DIR",
        )
    source = _source(node, copied_log, identity.cluster_id)
    recovery = Recovery(identity.cluster_id, [node], survivor_id, source, frozenset([survivor_id]))
    if recovery.pending():
        seeds = [VoterEndpoint("", seed.host, seed.port) for seed in node.settings.seeds]
        _refuse_answering([*_old_voters(source, node.settings).values(), *seeds], "stop all controllers first")
    return recovery


def plan_for_folder(folder: Path, survivor_id: int | None, copied_log: str | None, port: int | None) -> Recovery:
    """Plan the recovery of all nodes of a data folder, with `port` at new ports. Raises LogctlError."""
    layout = load_layout(folder)
    if layout is None:
        raise UsageError(
            f"{folder} holds no cluster of several nodes that `logctl up` created with logctl's engine",
            "name another folder with --data DIR, or a node's settings with --config FILE",
        )
    fixed = [member.node_id for member in layout.members if not member.joined]
    layout = layout.formatted().with_voters_in_log()._replace(growing=layout.growing)
    layout, chosen = layout if port is None else with_new_ports(layout, port), choose(folder, StartFlags())
    starts = [start_of(folder, layout, member, chosen) for member in layout.members]
    nodes = {start.node_id: _stopped_node(Settings.of(start.settings)) for start in starts}
    copy = as_copy(folder, gets_new_ports=port is not None)
    for node in nodes.values():
        identity = read_identity(_DISK, node.log_dir)
        if identity and not (copy and identity.cluster_id == copy.cluster_id):
            check_identity(node.log_dir, identity, layout.cluster_id, node.node_id)
    if survivor_id is None:
        survivor_id = max(nodes.values(), key=lambda node: (node.log.epoch, node.log.end_offset)).node_id
    elif survivor_id not in nodes:
        raise no_such_node(folder, survivor_id, list(nodes))
    source = _source(nodes[survivor_id], copied_log, layout.cluster_id)
    controllers = [member.node_id for member in layout.members if member.votes]
    voter_ids = frozenset(controllers).intersection(source.voters.ids or fixed) or frozenset(controllers)
    survivor_id = survivor_id if survivor_id in voter_ids else min(voter_ids)
    if copy:
        layout = layout._replace(cluster_id=copy.cluster_id)
    recovery = Recovery(layout.cluster_id, list(nodes.values()), survivor_id, source, voter_ids, layout, copy)
    elsewhere = [voter for voter in source.voters if voter.node_id not in nodes]
    _refuse_answering(
        [address for voter in (*recovery.voters(), *elsewhere) for address in voter.addresses],
        "stop all controllers first; to run a copied folder beside its original, add --port",
    )
    return recovery


def _setup(settings: Settings) -> LogDirSetup:
    return LogDirSetup(settings, _DISK, lambda kind, message: None)


def _stopped_node(settings: Settings) -> StoppedNode:
    log_dir = _setup(settings).paths[0]
    if (holder := lock_holder(Path(log_dir))) is not None:
        raise Declined(f"node {settings.node_id} is running (process {holder})", "stop all nodes before a recovery")
    if os.path.exists(path := f"{log_dir}/{DIRECTORY}") and (owner := os.stat(path).st_uid) != os.geteuid():
        raise Declined(
            f"{path} belongs to user {owner}, so the node could not use files that this user writes",
            "run the command as the user who runs the node",
        )
    return StoppedNode(settings.node_id, log_dir, settings, log_of(log_dir))


def _source(survivor: StoppedNode, copied_log: str | None, cluster_id: str) -> StoppedLog:
    """Return the log that is to continue. Raises LogctlError if that log cannot."""
    identity = read_identity(_DISK, os.path.dirname(copied_log)) if copied_log else None
    if identity and identity.cluster_id != cluster_id:
        raise UsageError(
            f"{copied_log} belongs to cluster {identity.cluster_id}, not to cluster {cluster_id}",
            f"give --metadata-log the folder {DIRECTORY} of a node of cluster {cluster_id}",
        )
    source = read_stopped_log(_DISK, copied_log) if copied_log else survivor.log
    if not source.image.metadata_version:
        raise OperationFailed(
            f"{copied_log or f'node {survivor.node_id}'} has no metadata to continue from",
            f"choose another --survivor, or give --metadata-log a folder {DIRECTORY} from another node or from an "
            "archive metadata-before-recovery-N.tar",
        )
    if source.image.metadata_version < _DYNAMIC_VOTERS_SINCE:
        raise OperationFailed(
            "a recovery needs metadata.version 3.9-IV0 or later",
            "correct controller.quorum.voters on all nodes, and start the lost voters with empty directories",
        )
    return source


def _old_voters(log: StoppedLog, settings: Settings) -> dict[int, VoterEndpoint]:
    stored = {voter.node_id: voter.addresses[0] for voter in log.voters if voter.addresses}
    return stored or {voter.node_id: VoterEndpoint("", voter.host, voter.port) for voter in settings.voters}


def _check_follower(node: StoppedNode, survivor_id: int) -> None:
    """Raise LogctlError unless the node may discard its log. The recovered quorum may be running already."""
    if not node.log.end_offset or node.log.is_superseded:
        return
    voters = _old_voters(node.log, node.settings)
    if survivor_id not in (known := {*voters, *node.log.image.controllers, *node.log.image.brokers}):
        hint = f"the cluster's nodes are {', '.join(map(str, sorted(known)))}"
        raise UsageError(f"node {survivor_id} is not in the metadata of node {node.node_id}", hint)
    hint = "stop all controllers first. If they are recovered already, start this node once, and repeat the command"
    _refuse_answering(voters.values(), hint, at_least=majority(len(voters)))


def _refuse_answering(controllers: Iterable[VoterEndpoint], hint: str, at_least: int = 1) -> None:
    """Raise Declined if so many controllers accept a connection, which needs no login and also finds a hung node."""
    with ThreadPoolExecutor() as pool:
        answering = sorted(set(pool.map(_address_if_open, controllers)) - {""})
    if len(answering) >= at_least:
        raise Declined(f"the old quorum may still be running: connections to {', '.join(answering)} succeed", hint)


def _address_if_open(endpoint: VoterEndpoint) -> str:
    with suppress(OSError), socket.create_connection((endpoint.host, endpoint.port), _CONNECT_TIMEOUT_S):
        return endpoint.address
    return ""
