"""The server around the broker: listeners, connections, ticks.

Theory of operation
-------------------
asyncio's loop polls and keeps time; nothing on the data path is a coroutine. A *tick* begins with the first readable
connection and ends when the loop has handled all of them:

1. every readable connection receives and handles its whole frames; produce requests only stage their batches;
2. `end_tick`: one write per log with staged batches, then readers waiting for them are tried, answers that were parked
   are placed, and what muted connections had in their buffers is handled, until nothing moves any more;
3. connections send their responses, in one call each. Those to acks=all are held until the flush, and with more
   replicas delayed until the in-sync ones have the batches;
4. if no flush is running, one is started for all logs that want it. When it ends, the answers held for it leave.
   In a cluster the metadata log has its own flusher, so that a failover does not wait for the logs of partitions.
   `flush_rounds.py` runs the flushes.

So latency is one iteration of the loop when the node is idle, and under load every system call is shared by all
requests that arrived meanwhile.
"""

from __future__ import annotations

import traceback
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from time import thread_time_ns
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.log_levels import PERMITS, REQUESTS
from logctl.engine.broker.request import PARKED, Request
from logctl.engine.broker.request_codec import said, server_error
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.journal_files import MANY_SEGMENTS
from logctl.engine.metrics import Metrics
from logctl.engine.network.admission import Admission
from logctl.engine.network.broker_timer import BrokerTimer
from logctl.engine.network.buffers import Arena, Buffers
from logctl.engine.network.connection import PRODUCE, Connection
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.flush_rounds import FlushRounds, is_fenced
from logctl.engine.network.limits import Limits
from logctl.engine.network.log_rate_limit import LogRateLimit
from logctl.engine.network.poller import TickLoop
from logctl.engine.network.throttling import count_time, run_counted
from logctl.engine.storage.flusher import Flushed, Flusher, RanTasks
from logctl.wire.schema import Message

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker
    from logctl.engine.config.addresses import ListenerAddress
    from logctl.engine.listeners.secured_listener import SecuredListener
    from logctl.engine.log.log import Log

_WRITTEN_AT_ONCE_BYTES: Final = 512 << 10
_HANDSHAKES: Final = (17, 18, 36)  # SaslHandshake, ApiVersions and SaslAuthenticate
_SWEEP_S: Final = 1.0
_FETCH: Final = 1
_BACKGROUND_MS: Final = 1000
"""A fetch that is answered at once can only have caused background work, such as a scrub, which may wait so long."""
_WITHOUT_METADATA: Final = frozenset((17, 18, 35, 36, 20005))
"""SaslHandshake, ApiVersions, DescribeLogDirs, SaslAuthenticate and DescribeDamage."""


class Server:
    """Serves a broker. `log_event(kind, message)` writes to the node's log; `clock` is the broker's monotonic
    clock."""

    work_ns: Callable[[], int] = staticmethod(thread_time_ns)
    """What this thread has worked so far."""

    def __init__(
        self,
        broker: Broker,
        limits: Limits,
        log_event: Callable[[str, str], None],
        *,
        clock: Callable[[], int],
    ) -> None:
        self.broker = broker
        self.quotas = broker.client_quotas
        broker.run_counted = partial(run_counted, self)
        self.limits = limits
        self.metrics = Metrics()
        self.now_ms = clock()
        self._notices = LogRateLimit(log_event)
        self.ticking = self.stopping = self.is_withdrawn = False
        self.arena = Arena()
        self.buffers = Buffers(limits.in_flight_max_bytes)
        self.spent: list[memoryview] = []
        self.touched: list[Connection] = []
        self.connections: dict[int, Connection] = {}
        self.patience: dict[Connection, int] = {}
        """Connections without a complete first request, or with an incomplete frame, and since when."""
        self.secured: Mapping[str, SecuredListener] = {}
        """The listeners with TLS or SASL, by name; set before `start`."""
        self.loop: asyncio.AbstractEventLoop
        self.clock = clock
        self.admission: Admission
        self.counted_ns = 0
        """The work that is counted in a quota of time."""
        self.is_clustered = False
        self._tick_is_due = False
        self._turn_ends_tick = False
        self._deadlines_differ = True
        self._exchange_is_due = True
        self._has_routine_work = False
        """See `broker_timer.py`."""
        self._resumable: list[Connection] = []
        self._rounds = FlushRounds(self, self._note_flushed)
        self._timer: BrokerTimer
        self._sweeper: asyncio.TimerHandle | None = None
        self._unwritten_bytes = 0
        broker.authorization.report = lambda message: self.log_event("authorization", message)
        broker.authorization.listeners.append(self.forget_paths)

    # Start and stop.

    def start(
        self,
        loop: asyncio.AbstractEventLoop,
        listeners: Sequence[ListenerAddress],
        controllers: Sequence[ListenerAddress] | None = None,
    ) -> list[tuple[str, str, int]]:
        """Listen; answers (listener name, host, port) of each, with the real port where 0 was asked for.

        `controllers`: the controller listeners; None for a node without a cluster. In a cluster, connections to other
        listeners wait until `admit_clients`. Raises UsageError when an address cannot be had; nothing is open then.
        """
        self.loop = loop
        self._timer = BrokerTimer(loop, self.clock, self.ring)
        self.is_clustered = controllers is not None
        self.admission = Admission(self, frozenset(listener.name for listener in controllers or ()))
        opened = self.admission.listen(listeners, controllers or ())
        if not self.is_clustered:
            self.admission.admit_clients()
        post = loop.post if isinstance(loop, TickLoop) else loop.call_soon_threadsafe
        note_wait = self.broker.slow_disks.note
        self._rounds.flusher = Flusher(post, self._rounds.flush_done, self.metrics.flush_times, note_wait)
        self._rounds.metadata_flusher = Flusher(post, self._note_flushed, note_wait=note_wait)
        self._rounds.background_flusher = Flusher(post, self._note_flushed, very_many=MANY_SEGMENTS)
        self._sweeper = loop.call_later(_SWEEP_S, self._sweep_again)
        self.tick_soon()
        if isinstance(loop, TickLoop):
            loop.at_end_of_turn(self._end_due_tick)
            self._turn_ends_tick = True
        return [(one.name, one.host, one.port) for one in opened]

    async def stop(self, patience_ms: int = 10_000) -> None:
        """Accept nothing more, answer what was asked, flush, close. Peers that don't take their answers are cut off."""
        self.stopping = True
        self.admission.close()
        for connection in self.connections.values():
            connection.pause()
        self.tick_soon()
        self.broker.waiting.expire_all(self.now_ms)
        deadline = self.loop.time() + patience_ms / 1000
        while not self._quiet() and self.loop.time() < deadline:
            await asyncio.sleep(0.005)
        self.close()

    def close(self) -> None:
        """Close all sockets, and end the threads that flush."""
        self.stopping = True
        self.admission.close()
        for timer in (self._timer, self._sweeper):
            if timer is not None:
                timer.cancel()
        for connection in list(self.connections.values()):
            connection.close()
        self._rounds.close()

    def _quiet(self) -> bool:
        busy = self.ticking or self._rounds.is_busy or self.broker.appends.dirty
        return not busy and all(
            connection.idle or connection.awaits_rebalance for connection in self.connections.values()
        )

    def forget_paths(self) -> None:
        """What peers may do has changed: their next requests go through the general path again."""
        for connection in self.connections.values():
            connection.forget_paths()

    def forget(self, connection: Connection) -> None:
        """The connection is closed."""
        del self.connections[connection.peer.connection_id]
        self.broker.clients.detach(connection.peer, self.now_ms, ends_pause=connection.throttled is not None)
        self.patience.pop(connection, None)
        self.buffers.done(connection)
        self.admission.quotas.left(connection.peer.host, connection.peer.listener)
        if connection.peer.on_close is not None and not self.stopping:
            self._deadlines_differ = self._exchange_is_due = True
            self.tick_soon()
            connection.peer.on_close(connection.peer.connection_id)
        if self.spent and not self.ticking:
            self.tick_soon()

    # Ticks.

    def begin_tick(self) -> None:
        """A descriptor is ready: note the time, and see to it that the tick ends."""
        self.now_ms = self.clock()
        self.ticking = True
        if not self._turn_ends_tick:
            self._end_tick_soon()

    def tick_soon(self) -> None:
        """The same for other events, with the end of the tick in the loop's next iteration."""
        self.now_ms = self.clock()
        self.ticking = True
        self._exchange_is_due |= self.is_clustered
        self._end_tick_soon()

    def _end_tick_soon(self) -> None:
        if not self._tick_is_due:
            self._tick_is_due = True
            self.loop.call_soon(self._end_due_tick)

    def on_peer_response(self) -> None:
        """Another node has responded, which may have given the broker new deadlines."""
        self._deadlines_differ = True
        self.tick_soon()

    def _end_due_tick(self) -> None:
        self._tick_is_due = False
        if not self.ticking:
            return
        try:
            self.end_tick()
        except Exception:
            self.report_exception("An iteration of the event loop failed")

    def received_large(self, count: int) -> None:
        """So many bytes of large frames came in: what is staged is written while the processor's cache still holds it.

        Small batches gain more from one write for many of them at the end of the tick.
        """
        self._unwritten_bytes += count
        if self._unwritten_bytes >= _WRITTEN_AT_ONCE_BYTES:
            self._unwritten_bytes = 0
            if self.broker.appends.staged:
                self._write()

    def end_tick(self) -> None:
        """Write what was staged, answer what was asked, start the flush."""
        self.ticking = False
        is_routine, self._has_routine_work = self._has_routine_work or self.is_clustered, False
        if (
            is_routine
            and not (self._deadlines_differ and self._exchange_is_due)
            and not self._timer.defers(self.now_ms)
        ):
            self._deadlines_differ = self._exchange_is_due = True
        self._settle()
        rounds = self._rounds
        if rounds.a_directory_is_closed():
            for connection in list(self.touched):
                connection.lose(is_fenced)
        self.arena.position = 0
        for connection in self.touched:
            if connection.release(rounds.ticket):
                rounds.gathered.append(connection)
        if self.metrics.times is not None:
            self.metrics.times.tick_ended(self.touched)
        self.touched.clear()
        if self.broker.waiting.decided:
            rounds.send_decided()
        if self.spent:
            self._return_buffers()
        dirty, metadata_log = self.broker.appends.dirty, self.broker.metadata.log
        if self.is_clustered and metadata_log in dirty and not rounds.metadata_flusher.busy:
            dirty.remove(metadata_log)
            rounds.metadata_flusher.start([(metadata_log, metadata_log.flush_targets())])
        if not rounds.flusher.busy and (dirty or rounds.gathered or self.broker.appends.background):
            rounds.start_flush()
        if self._deadlines_differ or self._has_routine_work or self.broker.appends.timed:
            self._deadlines_differ = False
            self._timer.ring_by(self.broker.next_deadline_ms())

    def _settle(self) -> None:
        broker, now_ms = self.broker, self.now_ms
        appends, waiting, is_full = broker.appends, broker.waiting, False
        while True:
            if appends.staged:
                self._write()
            waiting.settle(now_ms)
            if waiting.has_unusual_work:
                waiting.has_unusual_work = False
                self._deadlines_differ = is_full = True
            if self._exchange_is_due or (is_full and self.is_clustered):
                self._exchange_is_due, is_full = False, True
                broker.exchange(now_ms)
            elif self.is_clustered:
                broker.replicate(now_ms)
            while appends.fenced:
                log = appends.fenced.pop()
                assert log.failed is not None
                self._lose_directory(log, log.failed)
            if waiting.faults:
                self._report_faults()
            if broker.outbox:
                self._deliver()
            elif self._resumable:
                resumable, self._resumable = self._resumable, []
                for connection in resumable:
                    connection.resume()
            elif not appends.staged and not waiting.is_stirred:
                return

    def _write(self) -> None:
        failures = self.broker.appends.write(self.now_ms)
        if not failures:
            return
        self.metrics.write_failures += len(failures)
        self._deadlines_differ = True
        lost = {replica for replica, _ in failures}
        for connection in list(self.touched):
            connection.lose(lost.__contains__)
        for replica, fault in failures:
            self.log_event(
                "disk", f"Writing records to {replica.topic}-{replica.partition} failed: {fault.message}. {fault.hint}"
            )
            if self.broker.write_failed(replica.log, fault):
                self._lose_directory(replica.log, fault)

    def _deliver(self) -> None:
        """Place the answers of parked requests and let their connections go on. None closes the connection."""
        outbox = self.broker.outbox[:]
        self.broker.outbox.clear()
        for request, response in outbox:
            connection = self.connections.get(request.peer.connection_id)
            if connection is None or connection.parked is not request:
                continue
            connection.parked = None
            if response is None:
                self.metrics.connections_cut += 1
                connection.close()
            else:
                connection.place(request, response)
                connection.resume()

    def resume_soon(self, connection: Connection) -> None:
        """The connection is no longer muted; go on with it at the end of the tick."""
        self._resumable.append(connection)
        self.tick_soon()

    def _return_buffers(self) -> None:
        for buffer in self.spent:
            self.buffers.give(buffer)
        self.spent.clear()
        while (starving := self.buffers.next_turn()) is not None:
            assert isinstance(starving, Connection)
            self.resume_soon(starving)

    def ring(self) -> None:
        """A deadline of the broker's has come."""
        self._timer.cancel()
        self._deadlines_differ = self._exchange_is_due = True
        self.tick_soon()
        try:
            self.broker.tick(self.now_ms)
        except Exception:
            self.report_exception("A periodic broker task failed")

    # Flushing.

    def _note_flushed(self, outcome: list[Flushed], ran: RanTasks) -> None:
        self.begin_tick()
        self._has_routine_work = True
        self._deadlines_differ |= bool(outcome)
        for task, fault in ran:
            if fault is None:
                for log in task.finish():
                    self.broker.appends.flushed(log)
            else:
                self._deadlines_differ = self._exchange_is_due = True
                self.broker.directory_watch.close_after(fault)
        for log, flush, fault in outcome:
            if log is self.broker.metadata.log:
                self._exchange_is_due = True
            if fault is None:
                log.flushed(flush)
                self.broker.appends.flushed(log)
            else:
                self._lose_directory(log, fault)

    def _lose_directory(self, log: Log, fault: DiskFault) -> None:
        """From now on every response is checked before it is sent, and corrected if it reports a fenced replica."""
        self._deadlines_differ = self._exchange_is_due = True
        log.fence(fault)
        self.broker.log_dir_failed(log, fault)
        self._rounds.lost = is_fenced
        for connection in list(self.touched):
            connection.lose(is_fenced)
        if self.broker.metadata.has_failed and not self.is_withdrawn:
            self.is_withdrawn = True
            self.loop.call_soon(self.admission.withdraw)

    # For the thread of `StallWatch`.

    def running_flushes(self) -> list[tuple[str, int]]:
        """Return the name and the round of each busy flusher that requests wait for."""
        flushers = {"flusher": self._rounds.flusher, "metadata flusher": self._rounds.metadata_flusher}
        return [(name, flusher.finished_rounds) for name, flusher in flushers.items() if flusher.busy]

    def disconnect_clients(self) -> None:
        self.admission.disconnect_clients()

    # Requests.

    def handle(self, request: Request[Any]) -> Any:
        """The broker's answer, or UNKNOWN_SERVER_ERROR after a fault of ours. None closes the connection."""
        if self.is_withdrawn and request.api_key not in _WITHOUT_METADATA:
            return None
        peer = request.peer
        if (peer.client is None or peer.client_id != request.client_id) and not peer.at_controller:
            self._identify(request)
        started_ns = 0 if self.quotas.time is None else self.work_ns()
        try:
            answer = self.broker.handle(request, self.now_ms)
        except DiskFault as fault:
            self.broker.directory_watch.close_after(fault)
            answer = server_error(request)
        except Exception:
            answer = self.failed(request)
        if request.api_key == _FETCH and not peer.at_controller:
            self._has_routine_work |= answer is PARKED
            self._timer.ring_by(self.now_ms + (request.body.max_wait_ms if answer is PARKED else _BACKGROUND_MS))
        elif request.api_key == PRODUCE and answer is not PARKED:
            self._has_routine_work = True
        else:
            self._deadlines_differ = self._exchange_is_due = True
        if self.quotas.time is not None and started_ns:
            count_time(self, request, self.quotas.time, self.work_ns() - started_ns, answer)
        return answer

    def _identify(self, request: Request[Any]) -> None:
        """Enter the sender into the table of clients, once its user and its software are known."""
        connection = self.connections.get(request.peer.connection_id)
        if connection is not None and request.api_key not in _HANDSHAKES:
            self.broker.clients.attach(request.peer, request.client_id, self.now_ms)
            connection.path.forget()

    def log_request(self, request: Request[Any]) -> bool:
        """Log the request if the level asks for that. Returns whether every request must take the general path."""
        levels = self.broker.log_levels
        if REQUESTS not in levels.hidden:
            peer = request.peer
            client = f"{peer.principal} at {peer.host}:{peer.port} with client id {request.client_id!r}"
            levels.log_event(REQUESTS, f"{said(request)}, {request.size} bytes, from {client}")
        return REQUESTS not in levels.hidden or PERMITS not in levels.hidden

    def failed(self, request: Request[Any]) -> Message | None:
        """Log the unexpected exception that is being handled, and make an error response if the API has one."""
        self.metrics.requests_failed += 1
        self.report_exception(f"A request failed ({said(request)})")
        return server_error(request)

    def _report_faults(self) -> None:
        """Log the exceptions of delayed operations, and close the connections that wait for their responses."""
        faults, self.broker.waiting.faults = self.broker.waiting.faults, []
        for request, error in faults:
            story = "".join(traceback.format_exception(error))
            if not isinstance(request, Request):
                self.log_event("node", f"A delayed operation failed. Internal fault of the node:\n{story}")
                continue
            self.metrics.requests_failed += 1
            self.log_event("node", f"A request failed ({said(request)}). Internal fault of the node:\n{story}")
            connection = self.connections.get(request.peer.connection_id)
            if connection is not None:
                connection.close()

    def report_exception(self, what: str) -> None:
        """Log the unexpected exception that is being handled."""
        self.log_event("node", f"{what}. This is an internal fault of the node:\n{traceback.format_exc()}")

    def log_event(self, kind: str, message: str) -> None:
        """Write to the node's log; frequent messages of one kind are counted."""
        self._notices.log_event(kind, message, self.now_ms)

    # Deadlines.

    def _sweep_again(self) -> None:
        self._sweeper = self.loop.call_later(_SWEEP_S, self._sweep_again)
        self.sweep()

    def configure(self, limits: Limits) -> None:
        """Other limits hold from now on; connections that are open stay. The memory for frames keeps its size."""
        self.limits = self.admission.quotas.limits = limits

    def sweep(self) -> None:
        """Close connections that are idle, or have not completed a request in time, and sample the clients' traffic."""
        now_ms = self.now_ms = self.clock()
        self.admission.sweep(now_ms)
        if reduced := self.broker.clients.sweep(now_ms):
            for connection in self.connections.values():
                if connection.peer.client in reduced:
                    connection.path.forget()
        self._notices.tick(now_ms)
        self.broker.slow_disks.judge(now_ms)
        self._rounds.start_background_flush()
