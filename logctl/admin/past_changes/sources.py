"""Brings the stored history of a cluster up to date from the best source that the user may read.

A logctl broker gives its metadata log to administrators. Another KRaft cluster gives it on the controller listener, to
holders of ClusterAction. Otherwise the cluster is described, and compared with the stored state. The store also lets a
later read of the log begin where the last one ended.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable, Collection
from contextlib import ExitStack
from typing import Final, Literal, NamedTuple

import msgspec

from logctl.admin.contexts.session import Session
from logctl.admin.past_changes.described import Unread, describe_resources
from logctl.admin.past_changes.folder_log import FolderLog
from logctl.admin.past_changes.log_replay import replay
from logctl.admin.past_changes.model import KINDS, History
from logctl.client.admin.cluster import cluster_operations
from logctl.client.admin.metadata_log import BrokerLog, ControllerLog, LogMoved, LogReader
from logctl.client.connection.client import Client
from logctl.client.deadline import Backoff, Deadline, now_ms
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, Unreachable, Unsupported
from logctl.common.files.cluster_state_file import ClusterStateFile
from logctl.security.acl import AclOperation

_KEPT_FILE_MS: Final = 100 * 86_400_000
_RETRY_MS: Final = 86_400_000
"""After a controller could not be read, only `cluster changes` tries again within this time."""
_CONNECT_S: Final = 2.0


class Reading(NamedTuple):
    """A history, and its source. `place`: where the log was read. `obstacle`: why the log was not read. `unread`: what
    the source did not show. `store_failure`: why the history could not be stored."""

    history: History
    source: Literal["metadata-log", "folder", "stored-states"]
    place: str = ""
    obstacle: str = ""
    unread: Unread = {}  # noqa: RUF012
    store_failure: str = ""


def read_folder(folder: str, on_progress: Callable[[float], None]) -> Reading:
    """Return the history in a copy of a metadata log, and store nothing."""
    reader = FolderLog(folder)
    history, unknown = replay(reader, History(), on_progress)
    return Reading(history, "folder", reader.place, unread=_not_understood(unknown))


def read_cluster(
    session: Session,
    deadline: Deadline,
    kinds: Collection[str] = KINDS,
    *,
    controller_config: str | None = None,
    on_progress: Callable[[float], None] | None = None,
) -> Reading:
    """Return the cluster's history, and store it. Without the log, only these kinds are brought up to date.
    `on_progress`: of a read that the operator waits for, which may take longer than the deadline while it advances."""
    session.cluster.lookup(deadline)
    file, began_ms = _file_of(session), now_ms()
    history = _load(file)
    try:
        is_refused = on_progress is None and began_ms - history.refused_ms < _RETRY_MS
        for_log = deadline.at_most(deadline.left_s / 2)
        reading = _read_log(session, history, for_log, controller_config, on_progress, is_refused)
        reading.history.seen_ms, reading.history.refused_ms = dict.fromkeys(KINDS, began_ms), 0
    except LogctlError as error:
        if controller_config or deadline.cancelled:
            raise
        history = _load(file)
        history.refused_ms = history.refused_ms if is_refused else began_ms
        deadline = deadline.at_least(session.timeout_s) if on_progress else deadline
        resources, unread = describe_resources(session.cluster, kinds, history.resources, deadline)
        history.compare(resources, began_ms, now_ms())
        reading = Reading(history, "stored-states", obstacle=error.message, unread=unread)
    file.write(zlib.compress(msgspec.msgpack.encode(reading.history.shortened(began_ms)), 1))
    return reading._replace(store_failure=file.failure)


def _file_of(session: Session) -> ClusterStateFile:
    """Return the file of the cluster and the user, because users see different resources."""
    client = session.cluster.client
    user = client.principal or ("" if client.is_anonymous else session.context or session.target.command_config)
    return ClusterStateFile("changes", f"{session.cluster.cluster_id} {user}", ".history1")


def _load(file: ClusterStateFile) -> History:
    try:
        return msgspec.msgpack.decode(zlib.decompress(file.read(now_ms() - _KEPT_FILE_MS)), type=History)
    except ValueError, zlib.error:
        return History()


def _read_log(
    session: Session,
    history: History,
    deadline: Deadline,
    controller_config: str | None,
    on_progress: Callable[[float], None] | None,
    is_refused: bool,
) -> Reading:
    """Replay the log, and continue with the next controller after an election. Raises LogctlError."""

    def advance(share: float) -> None:
        if on_progress:
            deadline.renew()
            on_progress(share)

    backoff, has_begun = Backoff(0.5), False
    while True:
        with ExitStack() as clients:
            try:
                reader = _open_log(session, deadline, controller_config, is_refused, clients)
                has_begun = True
                history, unknown = replay(reader, history, advance)
                return Reading(history, "metadata-log", reader.place, unread=_not_understood(unknown))
            except LogMoved, Unreachable:
                if not has_begun or deadline.expired:
                    raise
        backoff.pause(deadline)


def _open_log(
    session: Session, deadline: Deadline, controller_config: str | None, is_refused: bool, clients: ExitStack
) -> LogReader:
    """Return a reader of the log. A user who lacks the right is not sent to a controller, which would log an error."""
    cluster = session.cluster
    if cluster.offers("DescribeMetadataLog") and not controller_config:
        if not _may(session, AclOperation.ALTER, deadline):
            raise AccessDenied("the brokers give it only to administrators of the cluster")
        return BrokerLog(cluster, deadline)
    if not cluster.offers("DescribeQuorum"):
        raise Unsupported("this cluster offers none")
    if not controller_config and (is_refused or not _may(session, AclOperation.CLUSTER_ACTION, deadline)):
        raise AccessDenied("the controllers give it only to brokers and super users")
    client = clients.enter_context(_controller_client(session, controller_config))
    return ControllerLog(cluster, client, deadline, deadline.left_s if controller_config else _CONNECT_S)


def _may(session: Session, operation: AclOperation, deadline: Deadline) -> bool:
    granted = cluster_operations(session.cluster, deadline)
    return granted < 0 or bool(granted >> operation & 1)


def _controller_client(session: Session, config: str | None) -> Client:
    """Return a client with the session's route, and with the session's login or that of the file."""
    from logctl.admin.contexts.target import ClusterTarget, resolve_connection

    settings = session.connection_settings
    access = settings.access
    if config:
        access = resolve_connection(ClusterTarget("controller", command_config=config), session.ask).access
        assert access is not None
        access.route = session.cluster.client.route
    return Client((), settings.client_id, access)


def _not_understood(count: int) -> Unread:
    error = OperationFailed(f"{count:,} records of the log are of a newer Kafka release", "upgrade logctl")
    return {"some records": error} if count else {}
