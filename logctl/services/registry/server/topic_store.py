"""The registry's state in a topic, shared by any number of instances.

Theory of operation
-------------------
The state changes only by records that the reader thread has read, and only on the event loop. An election names the
instance that should write; the transactional epoch of client/topic_table ensures that only one can. The writer decides
a change only when its state has everything up to its own last record, so a change that commits was decided on the
complete state: no id is given twice. After any failure the epoch is given up, and the next write takes a new one.

Other registries can take the topic over at any time between writes. Karapace starts only if the last offset has a
record, so each commit marker is covered by a plain record before the write is answered. Confluent's registry reads
aborted records too, so a new writer replaces these, and does not give their ids again. Nothing is written
while another registry may be writing (see other_registries).

When the topic loses records, the state may be their last copy: it is kept as it is, and all writes are refused.
"""

from __future__ import annotations

import asyncio
import threading
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import Any, Final, NamedTuple

from logctl.client.connection.client import Client
from logctl.client.consuming.read_errors import UnreadableBatch
from logctl.client.deadline import Deadline
from logctl.client.election import ElectionResult, GroupElection
from logctl.client.producing.transaction_errors import CommitUnknown, ProducerFenced, TransactionAbortable
from logctl.client.routing import Cluster
from logctl.client.topic_table import (
    TIMEOUT_S,
    RecordsLost,
    TableOutdated,
    TableReader,
    TableWriter,
    UnsuitableTopic,
    check_table,
    check_write_rights,
    create_table,
    table_end,
)
from logctl.common.errors import AccessDenied, DeadlineExceeded, LogctlError, OperationFailed, Unreachable
from logctl.services.registry.model import decisions
from logctl.services.registry.model.aborted_writes import replace_aborted
from logctl.services.registry.model.errors import Code, RegistryError, Retriable
from logctl.services.registry.model.records import BARRIER, Entry, UnusableRecord
from logctl.services.registry.model.state import DEFAULT_LEVEL, RegistryState
from logctl.services.registry.server.other_registries import (
    COVER,
    OtherRegistries,
    RegistryGroups,
    is_own_topic,
    running_registries,
    stop_hint,
)
from logctl.services.registry.server.topic_problems import EXPORT_HINT, check_content, missing_right
from logctl.wire import errors
from logctl.wire.records import Record

REFRESH_TIMEOUT_S: Final = 1.0
_RETRY_S: Final = 0.3
_INSPECTION_INTERVAL_S: Final = 2.0
_LISTING_INTERVAL_S: Final = 10.0
_LISTING_PATIENCE_S: Final = 2.0
"""How long a write waits for the list of groups."""
_LOGGED_SKIPS: Final = 20
_PERMANENT: Final = frozenset(info.name for info in errors.ERRORS.values() if not info.retriable)

Log = Callable[[str, str], None]
"""Takes the kind of an event and its message."""


class StoreSettings(NamedTuple):
    topic: str
    group: str
    session_timeout_s: float
    default_level: str = DEFAULT_LEVEL
    unrelated_groups: tuple[str, ...] = ()
    """The groups of other registries that use other topics."""

    @property
    def transactional_id(self) -> str:
        """It depends on the topic alone, so instances with different groups still fence each other."""
        return f"logctl-registry-{self.topic}"


class TopicStore:
    """Made on the event loop. `url`: where other instances reach this one. `failure` gets a fatal error."""

    def __init__(self, settings: StoreSettings, url: str, new_client: Callable[[], Client], log: Log) -> None:
        self.settings = settings
        self.url = url
        self.state = RegistryState(settings.default_level)
        self.cluster_id = ""
        self.position = 0
        self.election = ElectionResult()
        self.topic_error: LogctlError | None = None
        """Refuses all writes. RecordsLost is final."""
        self.write_error: LogctlError | None = None
        """Of the last write of this instance as the writer."""
        self.has_taken_over = False
        self._loop = asyncio.get_running_loop()
        self.loaded: asyncio.Future[None] = self._loop.create_future()
        self.failure: asyncio.Future[BaseException] = self._loop.create_future()
        self._new_client = new_client
        self._log = log
        self._lifetime = Deadline(float("inf"))
        self._reader = TableReader(settings.topic, self._lifetime, notes_aborted=True, cover=COVER)
        self._has_created_topic = False
        self._others = OtherRegistries(settings.topic)
        self._others_lock = asyncio.Lock()
        self._listing = _ClusterThread(new_client)
        self._next_listing_s = 0.0
        self._has_listing_failed = False
        self._threads: list[threading.Thread] = []
        self._changed = asyncio.Event()
        self._skipped = 0
        self._logged: dict[str, str] = {}
        self._writing, self._asking = _ClusterThread(new_client), _ClusterThread(new_client)
        self._writer: TableWriter | None = None
        self._has_had_writer = False
        self._next_refresh: asyncio.Task[None] | None = None
        self._refresh_lock = asyncio.Lock()
        self._is_away = False
        self.read_error: LogctlError | None = None

    @property
    def identity(self) -> str:
        """Equal for the instances of one registry."""
        return f"{self.cluster_id}/{self.settings.topic}"

    @property
    def is_writer(self) -> bool:
        return self.election.current_leader == self.url

    @property
    def problem(self) -> LogctlError | None:
        """Why this instance cannot write, as far as the cause is in this instance."""
        if refusal := self.topic_error or self.other_registry:
            return refusal
        error = self.election.error or (self.write_error if self.is_writer else None) or self.read_error
        if error is None and self.is_writer and not self.has_taken_over:
            return OperationFailed(f"the registry's new leader has not yet written to topic {self.settings.topic}")
        return error and self._explained(error)

    @property
    def other_registry(self) -> LogctlError | None:
        """The sign of another registry on the topic, which refuses all writes."""
        return self._others.error(self._reader.foreign_offset)

    def _explained(self, error: LogctlError) -> LogctlError:
        settings = self.settings
        return missing_right(error, settings.topic, settings.group, settings.transactional_id) or error

    def start(self) -> None:
        self._start_thread(self._read)

    async def close(self) -> None:
        self._lifetime.cancel()
        closings = (self._writing.close, self._asking.close, self._listing.close)
        for close in (*(thread.join for thread in self._threads), *closings):
            await asyncio.to_thread(close)

    def _start_thread(self, work: Callable[[Cluster], None]) -> None:
        def run() -> None:
            try:
                with self._new_client() as client:
                    work(Cluster(client))
            except BaseException as error:
                self._on_loop(self._fail, error)

        self._threads.append(threading.Thread(target=run, name=work.__name__, daemon=True))
        self._threads[-1].start()

    def _on_loop(self, function: Callable[..., object], *arguments: Any) -> None:
        if not self._lifetime.cancelled:
            self._loop.call_soon_threadsafe(function, *arguments)

    def _fail(self, error: BaseException) -> None:
        if not self.failure.done():
            self.failure.set_result(error)

    def _log_once(self, subject: str, kind: str, message: str) -> None:
        """Logs the message unless it is the last one on this subject."""
        if self._logged.get(subject) != message and not self._lifetime.cancelled:
            self._logged[subject] = message
            self._log(kind, message)

    # -- reading -----------------------------------------------------------------------------------------------------

    def _read(self, cluster: Cluster) -> None:
        """In its own thread."""
        must_load = True
        while not self._lifetime.cancelled and not isinstance(self.topic_error, RecordsLost):
            try:
                if must_load:
                    self._load(cluster)
                    must_load = False
                self._reader.follow(cluster, lambda records, position: self._on_loop(self._advance, records, position))
            except TableOutdated as error:
                self._log("warning", f"The schema registry reloads its schemas topic: {error.message}")
                must_load = True
            except LogctlError as error:
                is_first_load = must_load and not self.loaded.done()
                if is_first_load and (isinstance(error, UnreadableBatch) or _is_permanent(error)):
                    raise self._explained(error) from None
                if isinstance(error, RecordsLost | UnreadableBatch):
                    self._on_loop(self._accept_inspection, RecordsLost(error.message))
                    return
                self._on_loop(self._accept_read_error, error)
                message = f"The schema registry cannot read topic {self.settings.topic}: {error.message}"
                self._log_once("reader", "waiting", message)
            self._lifetime.pause(_RETRY_S)

    def _load(self, cluster: Cluster) -> None:
        topic = self.settings.topic
        if self._reader.topic_id is None and create_table(cluster, topic, self._deadline()):
            self._has_created_topic = True
            self._log("topic", f"Created topic {topic}")
        state, self._skipped = RegistryState(self.settings.default_level), 0
        self._apply(state, self._reader.load(cluster))
        if self.state.has_origin and not state.has_origin:
            raise RecordsLost(f"the first records of the schema registry's topic {topic} were deleted")
        start_offset = self._reader.start_offset
        if not self.loaded.done() and (warning := check_content(state, topic, start_offset, self._skipped)):
            self._log("warning", warning)
        if not self.loaded.done():
            state.contested_ids.clear()  # nothing is parsed at the start; the dry run lists these ids
        skipped = f", skipped records: {self._skipped:,}" if self._skipped else ""
        counts = f"schemas: {len(state.by_id):,}, subjects: {len(state.subjects):,}{skipped}"
        self._log("loaded", f"Loaded topic {topic} ({counts})")
        self._on_loop(self._replace_state, state, self._reader.position, cluster.cluster_id or "")

    def _apply(self, state: RegistryState, records: Iterable[Record]) -> None:
        for record in records:
            try:
                state.apply(record.key, record.value)
            except UnusableRecord as error:
                self._skipped += 1
                if self._skipped <= _LOGGED_SKIPS:
                    self._log(
                        "skipped", f"Skipped the record at offset {record.offset} of {self._reader.topic}: {error}"
                    )

    def _replace_state(self, state: RegistryState, position: int, cluster_id: str) -> None:
        if isinstance(self.topic_error, RecordsLost):
            return
        state.highest_id = max(state.highest_id, self.state.highest_id)
        self.state, self.position, self.cluster_id, self._writer = state, position, cluster_id, None
        self._notify()
        if not self.loaded.done():
            self.loaded.set_result(None)
            self._start_thread(self._take_part_in_election)
            self._start_thread(self._inspect)

    def _accept_read_error(self, error: LogctlError) -> None:
        """The next write checks the topic again."""
        self.read_error, self._writer = error, None

    def _advance(self, records: Sequence[Record], position: int) -> None:
        if isinstance(self.topic_error, RecordsLost):
            return
        self._apply(self.state, records)
        self.read_error = None
        if self._logged.pop("reader", None):
            self._log("connected", f"The schema registry can read topic {self.settings.topic} again")
        if position != self.position:
            self.position = position
            self._notify()

    def _notify(self) -> None:
        changed, self._changed = self._changed, asyncio.Event()
        changed.set()

    async def until(self, condition: Callable[[], object], timeout_s: float) -> bool:
        """Wait for a condition on the position or the election. Returns whether it holds."""
        with suppress(TimeoutError):
            async with asyncio.timeout(timeout_s):
                while not condition():
                    await self._changed.wait()
        return bool(condition())

    async def has_read(self, position: int) -> bool:
        return await self.until(lambda: self.position >= position, TIMEOUT_S)

    async def refresh(self) -> bool:
        """Concurrent callers share a request. After one has waited in vain, none waits until the cluster is back."""
        if self._is_away or isinstance(self.topic_error, RecordsLost):
            return False
        if self._next_refresh is None:
            self._next_refresh = asyncio.create_task(self._read_to_end())
        done, _ = await asyncio.wait([self._next_refresh], timeout=REFRESH_TIMEOUT_S)
        self._is_away = not done and self._refresh_lock.locked()
        return bool(done)

    async def _read_to_end(self) -> None:
        async with self._refresh_lock:
            self._next_refresh = None
            while not self._lifetime.cancelled and not isinstance(self.topic_error, RecordsLost):
                with suppress(LogctlError):
                    end = await self._asking.run(
                        lambda cluster: table_end(cluster, self._reader.topic, self._deadline())
                    )
                    if await self.has_read(end):
                        break
                await asyncio.sleep(_RETRY_S)
            self._is_away = False

    def _deadline(self) -> Deadline:
        return Deadline(TIMEOUT_S, whole=self._lifetime)

    # -- changes of the topic ----------------------------------------------------------------------------------------

    def _inspect(self, cluster: Cluster) -> None:
        """In its own thread. A broker's metadata may lag, so a topic counts as deleted when it is missing twice."""
        was_missing = False
        while not self._lifetime.cancelled and not isinstance(self.topic_error, RecordsLost):
            is_missing = False
            try:
                self._reader.inspect(cluster, self._deadline())
                self._on_loop(self._accept_inspection, None)
            except UnsuitableTopic as error:
                self._on_loop(self._accept_inspection, error)
            except LogctlError as error:
                is_missing = error.kafka_name == "UNKNOWN_TOPIC_OR_PARTITION"
                if is_missing and was_missing:
                    deleted = UnsuitableTopic(f"topic {self.settings.topic} was deleted", EXPORT_HINT)
                    self._on_loop(self._accept_inspection, deleted)
            was_missing = is_missing
            self._lifetime.pause(_INSPECTION_INTERVAL_S)

    def _accept_inspection(self, error: LogctlError | None) -> None:
        if isinstance(self.topic_error, RecordsLost):
            return
        if isinstance(error, RecordsLost):
            error.hint = EXPORT_HINT
        if error is not None:
            self._log_once("topic", "warning", f"The schema registry refuses writes: {error.with_hint()}")
        elif self._logged.pop("topic", None):
            self._log("topic", f"The schema registry can use topic {self.settings.topic} for writes again")
        self.topic_error = error

    def require_usable_topic(self) -> None:
        _refuse_writes(self.topic_error)

    # -- other registries --------------------------------------------------------------------------------------------

    @property
    def _is_own_topic(self) -> bool:
        foreign_offset = self._reader.foreign_offset
        return is_own_topic(self.state, foreign_offset) or (self._has_created_topic and foreign_offset < 0)

    @property
    def _is_alone(self) -> bool:
        """Whether the last check has found no other registry, and no foreign record has followed."""
        return self._others.is_observed and self.other_registry is None

    async def watch_other_registries(self) -> None:
        """Checks for other registries until it is cancelled: often while writes are refused, else as the writer."""
        while True:
            is_due = self.is_writer and time.monotonic() >= self._next_listing_s
            with suppress(LogctlError):  # the reader reports a cluster that is away
                if is_due or not self._is_alone:
                    await self._check_other_registries()
                if is_due and self._is_own_topic:
                    await self._warn_of_other_registries()
            if is_due:
                self._next_listing_s = time.monotonic() + _LISTING_INTERVAL_S
            await asyncio.sleep(_INSPECTION_INTERVAL_S)

    async def _warn_of_other_registries(self) -> None:
        groups, _ = await self._listing.run(self._running_registries)
        for group in groups.names:
            message = f"Another schema registry is running in group {group}; {stop_hint(self.settings.topic, group)}"
            self._log_once(f"group {group}", "warning", message)

    async def _require_no_other_registry(self) -> None:
        """Lists the groups right before a write. After a failed or slow listing, writes do not wait for another, until
        a listing of `watch_other_registries` succeeds."""
        _refuse_writes(self.other_registry)
        if not self._is_own_topic and not self._has_listing_failed:
            try:
                async with asyncio.timeout(_LISTING_PATIENCE_S):
                    await self._check_other_registries()
            except LogctlError, TimeoutError:
                self._has_listing_failed = True
            _refuse_writes(self.other_registry)

    async def _check_other_registries(self) -> None:
        """Updates `other_registry`. On a topic that no other program has written to, groups are presumed to belong to
        other topics until a foreign record appears."""
        async with self._others_lock:
            if self._is_own_topic:
                self._others.observe(RegistryGroups([], {}), self.position)
            else:
                groups, end = await self._listing.run(self._running_registries)
                self._others.observe(groups, end)
                self._has_listing_failed = bool(groups.failures)
                for node, failure in groups.failures.items():
                    message = f"Cannot check broker {node} for the groups of other schema registries: {failure.message}"
                    self._log_once(f"groups of {node}", "warning", message)
            if error := self.other_registry:
                self._log_once("others", "warning", f"The schema registry refuses writes: {error.with_hint()}")
            elif self._logged.pop("others", None):
                self._log("topic", "The other schema registry has stopped, so this registry accepts writes")
            self._notify()

    def _running_registries(self, cluster: Cluster) -> tuple[RegistryGroups, int]:
        """Returns the groups, and the topic's end after them."""
        groups = running_registries(cluster, self.settings.unrelated_groups, self._deadline())
        return groups, table_end(cluster, self.settings.topic, self._deadline())

    # -- the election ------------------------------------------------------------------------------------------------

    def _take_part_in_election(self, cluster: Cluster) -> None:
        """In its own thread."""
        election = GroupElection(
            cluster, self.settings.group, "logctl-registry", self.url, self.settings.session_timeout_s
        )
        election.run(self._lifetime, lambda result: self._on_loop(self._accept_election, result))

    def _accept_election(self, result: ElectionResult) -> None:
        self.election = result
        if result.error is not None:
            cause = self._explained(result.error).message
            self._log_once("election", "warning", f"No registry leader can be elected to handle writes: {cause}")
            if result.error.kafka_name == "INVALID_SESSION_TIMEOUT":
                self._fail(OperationFailed(result.error.message, "choose a --session-timeout that the brokers allow"))
        elif result.leader is not None:
            writer = "This instance" if result.leader == self.url else result.leader
            self._log_once("election", "writer", f"{writer} is elected to handle the registry's writes")
        if result.leader != self.url:
            self.has_taken_over, self.write_error = False, None
        self._notify()

    # -- writing -----------------------------------------------------------------------------------------------------

    async def require_write_rights(self) -> None:
        """For an instance that is not the writer. Raises AccessDenied; other obstacles show when it is elected."""
        topic, transactional_id = self.settings.topic, self.settings.transactional_id
        try:
            await self._writing.run(
                lambda cluster: check_write_rights(cluster, topic, transactional_id, self._deadline())
            )
        except LogctlError as error:
            if isinstance(error, AccessDenied):
                raise self._explained(error) from error

    async def begin(self) -> None:
        self.require_usable_topic()
        if not self.is_writer or self._lifetime.cancelled:
            raise Retriable(Code.NO_WRITER, "This registry instance is not the leader, and cannot handle writes")
        try:
            if not self._is_alone:
                await self._check_other_registries()
            _refuse_writes(self.other_registry)
            if self._writer is not None and self.has_taken_over and await self.refresh():
                return
            self._writer = None
            await self._take_over()
        except LogctlError as error:
            self._writer = None
            raise self._write_error(error) from error
        except RegistryError as error:
            raise (Retriable if error.code is Code.TIMEOUT else type(error))(error.code, error.message) from error

    async def _take_over(self) -> None:
        topic = self.settings.topic
        if not self.state.has_records:
            check_content(self.state, topic, 0, self._skipped)
        self._writer = writer = await self._writing.run(self._new_writer)
        is_first, self._has_had_writer = not self._has_had_writer, True
        if is_first and writer.has_predecessor and not self.position:
            self._log(
                "warning",
                f"Topic {topic} is empty, and this is not the first start of a schema registry with that topic name. "
                "Schema ids start at 1 again: if the topic had schemas before, run `logctl schema import DIR` before "
                "clients register new schemas",
            )
        await self.append([(BARRIER.encode(), None)])
        entries = replace_aborted(self.state, [(record.key, record.value) for record in self._reader.aborted])
        entries += self.state.encode(decisions.take_over(self.state, self.settings.default_level))
        if entries:
            await self.append(entries)
        self.has_taken_over = True
        self._notify()

    def _new_writer(self, cluster: Cluster) -> TableWriter:
        deadline = self._deadline()
        check_table(cluster, self.settings.topic, self._reader.topic_id, deadline)
        return TableWriter(cluster, self.settings.topic, self.settings.transactional_id, deadline)

    async def append(self, entries: Sequence[Entry]) -> None:
        await self._require_no_other_registry()
        writer, state, before = self._writer, self.state, self.position
        if writer is None or self._lifetime.cancelled:
            raise Retriable(Code.STORE_FAILED, "This registry instance stopped handling writes during the request")
        self._writer = None
        try:
            position, cover_error = await self._writing.run(lambda _: _write_and_cover(writer, entries))
        except LogctlError as error:
            raise self._write_error(error) from error
        if position <= before or not await self.has_read(position):
            message = "The registry stored the change, but could not read it back from the schemas topic in time"
            raise RegistryError(Code.TIMEOUT, message)
        if cover_error is not None:  # the change is stored; taking over again covers its marker
            self._write_error(cover_error)
            return
        self._logged.pop("writer", None)
        self.write_error = None
        if state is self.state:
            self._writer = writer

    def _write_error(self, error: LogctlError) -> RegistryError:
        if isinstance(error, RecordsLost):
            self._accept_inspection(error)
        self.write_error = error
        self._notify()
        cause = self._explained(error).with_hint()
        message = f"The schema registry cannot write to topic {self.settings.topic}: {cause}"
        self._log_once("writer", "warning", message)
        if isinstance(error, CommitUnknown):
            return RegistryError(Code.TIMEOUT, message)
        is_final = _is_permanent(error) and not isinstance(error, ProducerFenced)
        return (RegistryError if is_final else Retriable)(Code.STORE_FAILED, message)


def _refuse_writes(cause: LogctlError | None) -> None:
    if cause is not None:
        raise RegistryError(Code.STORE_FAILED, f"The schema registry refuses writes: {cause.with_hint()}")


def _write_and_cover(writer: TableWriter, entries: Sequence[Entry]) -> tuple[int, LogctlError | None]:
    """Returns the position behind the entries, and the error of the plain record. One job does both, so that a stop
    waits for both."""
    position = writer.write(entries)
    try:
        writer.cover_marker(position, COVER)
    except LogctlError as error:
        return position, error
    return position, None


def _is_permanent(error: LogctlError) -> bool:
    """Whether waiting cannot help."""
    if isinstance(error, TransactionAbortable):
        return isinstance(error.cause, AccessDenied) or error.kafka_name in ("MESSAGE_TOO_LARGE", "INVALID_RECORD")
    if isinstance(error, Unreachable | DeadlineExceeded):
        return False
    return not isinstance(error, OperationFailed) or error.kafka_name in _PERMANENT


class _ClusterThread:
    """A thread with its own connections, for blocking calls from the event loop."""

    def __init__(self, new_client: Callable[[], Client]) -> None:
        self.cluster = Cluster(new_client())
        self._executor = ThreadPoolExecutor(1, "cluster")

    async def run[Result](self, call: Callable[[Cluster], Result]) -> Result:
        return await asyncio.wrap_future(self._executor.submit(call, self.cluster))

    def close(self) -> None:
        self._executor.shutdown()
        self.cluster.client.close()
