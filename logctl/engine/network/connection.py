"""One connection: bytes in, whole frames handled in place, answers out in the order of the requests.

Theory of operation
-------------------
`readable` is called by the loop. It receives into the server's arena and lets `consume` handle every whole frame where
it lies. An unfinished frame moves to a buffer of this connection's own until it is whole (`framing.py`).

A repeated heartbeat on an idle connection is answered at once and begins no tick (`groups/heartbeat_path.py`).

Answers of a tick gather in `new`; beside each lies, in `doubts`, what makes the response instead when the append
behind it is lost (None for an answer that is certain). At the end of the tick the server calls `release`:

- nothing to wait for: the answers leave;
- `waits` (an acks=all append is not on disk yet): they are held under the ticket of the flush that is gathering, and
  whatever the connection answers later queues behind them (`held`);
- the flush completes: `release_responses` lets everything up to its ticket go.

A response that waits for other replicas is *delayed* (`broker/partitions/delayed_produce.py`) and keeps its place among
the others; it is decided later than any flush, and `release_responses` is called again then. So the responses of a
connection are sent in the order of its requests, whatever each of them waits for. A connection with DELAYED_MAX delayed
responses is muted until it has half as many.

A request that is parked (a fetch waiting for data, a change waiting for its commit) mutes the connection: frames behind
it stay unparsed until it is answered, as Apache does, so answers cannot overtake each other. A peer that does not take
its answers mutes itself the same way (`stalled`). A muted connection is read once more at most, then not at all. A node
that sends a request while its fetch is parked has more partitions to copy, and that fetch is answered at once.
"""

from __future__ import annotations

import socket
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from logctl.engine.broker.partitions.delayed_produce import AfterReplication, DelayedResponse
from logctl.engine.broker.partitions.pending_writes import AfterAppend, Lost
from logctl.engine.broker.produce_fast_path import DELAYED, WAITS, ProducePath
from logctl.engine.broker.request import NO_RESPONSE, PARKED, AfterFlush, Peer, Request
from logctl.engine.broker.request_codec import answer_parts, read_request, said
from logctl.engine.log.disk import DiskFault
from logctl.engine.network import sender
from logctl.engine.network.buffers import CHUNK_BYTES, LAST_CHUNK_POSITION, SMALL_BYTES
from logctl.engine.network.framing import FRAME_LENGTH, consume_own, keep_unfinished, receive_into_own, refuse_size
from logctl.engine.network.held_responses import Doubt, HeldResponses, Rewritten, correct_lost, split_delayed
from logctl.engine.network.throttling import count_quick, throttle, uncounted_ns
from logctl.wire.primitives import MalformedMessage

if TYPE_CHECKING:
    from logctl.engine.broker.groups.commit_path import CommitPath
    from logctl.engine.broker.groups.heartbeat_path import KnownHeartbeat
    from logctl.engine.network.event_loop import asyncio
    from logctl.engine.network.server import Server

_REQUEST_BYTES_MIN: Final = 8
PRODUCE: Final = 0
OFFSET_COMMIT: Final = 8
HEARTBEAT: Final = 12
_JOIN_AND_SYNC_GROUP: Final = (11, 14)
DELAYED_MAX: Final = 1000
"""A delayed response takes some 300 bytes."""


class Connection:
    """The server's side of a connection. Everything runs on the loop's thread."""

    __slots__ = (
        "active_ms",
        "closed",
        "commits",
        "delayed",
        "doubts",
        "filled",
        "full",
        "greeted",
        "has_delayed",
        "heartbeat",
        "held",
        "new",
        "out",
        "own",
        "parked",
        "path",
        "peer",
        "reading",
        "receive",
        "server",
        "sock",
        "stalled",
        "throttled",
        "touched",
        "transmit",
        "unsent_bytes",
        "waits",
    )

    def __init__(self, server: Server, sock: socket.socket, peer: Peer) -> None:
        self.server = server
        self.sock = sock
        self.receive: Callable[[memoryview], int] = sock.recv_into
        self.transmit: Callable[[socket.socket, list[Any]], int] = sender.transmit
        self.peer = peer
        self.path = ProducePath(server.broker.replicas.get_by_id)
        self.commits: CommitPath | None = None
        self.heartbeat: KnownHeartbeat | None = None
        self.own: memoryview | None = None
        self.filled = 0
        self.new: list[Any] = []
        self.doubts: list[Doubt | None] = []
        self.waits = False
        self.touched = False
        self.held: deque[HeldResponses | DelayedResponse] | None = None
        self.delayed = 0
        """The number of delayed responses."""
        self.has_delayed = False
        """Whether `new` has delayed responses."""
        self.full = False
        self.throttled: asyncio.TimerHandle | None = None
        self.out: list[Any] | None = None
        self.unsent_bytes = 0
        self.parked: Request[Any] | None = None
        self.stalled = False
        self.reading = True
        self.greeted = False
        self.closed = False
        self.active_ms = server.now_ms

    @property
    def muted(self) -> bool:
        return self.parked is not None or self.stalled or self.full or self.throttled is not None

    @property
    def idle(self) -> bool:
        """The peer waits for no response."""
        return self.parked is None and self.out is None and not self.held and not self.new

    @property
    def awaits_rebalance(self) -> bool:
        """The peer waits for the other members of its group, who cannot reach a node that stops."""
        return self.parked is not None and self.parked.api_key in _JOIN_AND_SYNC_GROUP

    # Receiving.

    def readable(self) -> None:
        """The loop says that there is something to receive."""
        server = self.server
        try:
            if self.own is None:
                self._receive_into_arena()
            else:
                if not server.ticking:
                    server.begin_tick()
                receive_into_own(self)
            if self.parked is not None and self.own is not None and self.parked.from_node:
                server.broker.waiting.hasten(self.parked, server.now_ms)
        except BlockingIOError:
            pass
        except OSError:
            self.close()
        except Exception:
            self._fail()

    def _receive_into_arena(self) -> None:
        server = self.server
        arena = server.arena
        start = arena.position
        if start > LAST_CHUNK_POSITION:
            server.end_tick()
            start = 0
        chunk = arena.view[start : start + CHUNK_BYTES] if start else arena.first_chunk
        count = self.receive(chunk)
        known = self.heartbeat
        if known is not None and known.size == count and self._renew(known, chunk):
            return
        if not server.ticking:
            server.begin_tick()
        if not count:
            self.close()
            return
        server.metrics.bytes_in += count
        self.active_ms = server.now_ms
        end = arena.position = start + count
        rest = start if self.muted else self.consume(arena.view, start, end)
        if rest < end and not self.closed:
            keep_unfinished(self, arena.view, rest, end)
            if end - rest > SMALL_BYTES:
                server.received_large(count)

    def _renew(self, known: KnownHeartbeat, chunk: memoryview) -> bool:
        """Answer a heartbeat at once (`groups/heartbeat_path.py`); False when the frame needs the general path."""
        server = self.server
        is_busy = self.new or self.held or self.out or self.parked or self.throttled or self.stalled
        if is_busy or server.quotas.time is not None:
            return False
        if not server.ticking:
            server.now_ms = server.clock()
        response = known.respond(chunk, server.now_ms)
        if response is None:
            return False
        metrics, parts = server.metrics, [response]
        metrics.bytes_in += known.size
        metrics.requests_quick += 1
        metrics.bytes_out += self.transmit(self.sock, parts)
        self.active_ms = server.now_ms
        if parts:
            self.send(parts)
        if metrics.times is not None:
            metrics.times.answered_at_once(HEARTBEAT)
        return True

    def pause(self) -> None:
        """Stop reading from the peer."""
        if self.reading:
            self.reading = False
            self.server.loop.remove_reader(self.sock)

    def resume(self) -> None:
        """Go on with what has arrived, and read on."""
        if (self.own is None and self.reading) or self.closed or self.server.stopping:
            return
        try:
            consume_own(self)
        except Exception:
            self._fail()
        if not self.closed and not self.muted and not self.reading:
            self.reading = True
            self.server.loop.add_reader(self.sock, self.readable)

    def consume(self, view: memoryview, position: int, end: int) -> int:
        """Handle the whole frames in view[position:end]; where the first one begins that was not handled.

        The loop over the frames of a chunk is the broker's hottest; a produce request to one partition that looks like
        an earlier one is handled inside `path.append`, all others in `_handle`.
        """
        server = self.server
        now_ms = server.now_ms
        request_bytes_max = server.limits.request_max_bytes
        quick = self.path.append
        new, doubts = self.new, self.doubts
        length_at = FRAME_LENGTH.unpack_from
        quick_count = general_bytes = 0
        first = position
        started_ns = 0 if server.quotas.time is None else uncounted_ns(server)
        if not self.touched:
            self.touched = True
            server.touched.append(self)
        while end - position >= 4:
            size: int = length_at(view, position)[0]
            start = position + 4
            stop = start + size
            if not _REQUEST_BYTES_MIN <= size <= request_bytes_max:
                refuse_size(self, view, position, end, size)
                return end
            if stop > end:
                break
            handled = quick(view, start, stop, now_ms, new, doubts)
            position = stop
            if handled:
                quick_count += 1
                if handled == WAITS:
                    self.waits = True
                elif handled == DELAYED:
                    self._add_delayed(new[-1])
                    if self.full:
                        break
            else:
                general_bytes += size + 4
                self._handle(view, start, stop)
                if self.muted or self.closed:
                    break
        if quick_count:
            count_quick(self, quick_count, position - first - general_bytes - 4 * quick_count, started_ns)
        return position

    def _handle(self, view: memoryview, start: int, stop: int) -> None:
        """The general path: decode, dispatch, and place the answer."""
        server = self.server
        if server.metrics.times is not None:
            server.metrics.times.received(self, view[start] << 8 | view[start + 1])
        commits = view[start + 1] == OFFSET_COMMIT and not view[start] and self._commits()
        if commits and (handled := commits.commit(view, start, stop, server.now_ms, self.new, self.doubts)):
            server.metrics.requests_quick += 1
            self.waits = self.waits or handled == WAITS
            return
        try:
            request = read_request(view[start:stop], self.peer, server.now_ms)
        except MalformedMessage as problem:
            self.cut(f"sent a request that cannot be read ({problem})")
            return
        self.greeted = True
        refused_before = self.peer.refused_batches.count
        answer = server.handle(request)
        if self.peer.refused_batches.count != refused_before:
            self.path.forget()  # only the general handler compares a batch with the refused one
        if answer is None:
            server.metrics.connections_cut += 1
            self.close()
        elif answer is PARKED:
            self._park(request)
        elif answer is not NO_RESPONSE:
            self.place(request, answer)
        if server.log_request(request):
            return
        if isinstance(answer, (AfterAppend, AfterReplication)) and answer.only is not None:
            refuse = answer.refuse if isinstance(answer, AfterReplication) else None
            self.path.learn(view[start:stop], request, answer.only, refuse)
        if commits and answer is PARKED:
            commits.learn(view[start:stop], request, server.broker)
        if request.api_key == HEARTBEAT:
            from logctl.engine.broker.groups.heartbeat_path import learn

            self.heartbeat = learn(bytes(view[start - 4 : stop]), request, answer, server.broker)

    def _park(self, request: Request[Any]) -> None:
        self.parked = request
        if request.api_key == PRODUCE and request.body.transactional_id is None:  # appended in portions
            self.path.forget()  # a later portion may be refused
            self.pause()  # with acks=0 the peer may close at once, and its batches must still be appended

    def forget_paths(self) -> None:
        """The peer's permissions may have changed: its next requests take the general path, which checks them."""
        self.path.forget()
        self.commits = self.heartbeat = None

    def _commits(self) -> CommitPath:
        if self.commits is None:
            from logctl.engine.broker.groups.commit_path import CommitPath

            self.commits = CommitPath()
        return self.commits

    def place(self, request: Request[Any], answer: Any) -> None:
        """Put an answer behind those that this tick gives already."""
        if not self.touched:
            self.touched = True
            self.server.touched.append(self)
        try:
            self._place(request, answer)
        except Exception:
            fallback = self.server.failed(request)
            if fallback is None:
                self.cut(f"sent a request that failed ({said(request)})")
            else:
                self._place(request, fallback)
        self.stalled = self.unsent_bytes > self.server.limits.send_queue_max_bytes
        if request.throttle_ms:
            throttle(self, request.throttle_ms, request.api_key)

    def _place(self, request: Request[Any], answer: Any) -> None:
        if isinstance(answer, AfterReplication):
            self.new.append(answer.delayed)
            self.doubts.append(None)
            self._add_delayed(answer.delayed)
            return
        if isinstance(answer, (AfterAppend, AfterFlush)):
            response = answer.response
            parts = [b"" if response is None else b"".join(answer_parts(request, response))]
            self.doubts.append(Rewritten(request, answer))
            self.waits = self.waits or isinstance(answer, AfterFlush) or answer.waits
        else:
            parts = answer_parts(request, answer)
            self.doubts.extend([None] * len(parts))
        self.new.extend(parts)
        self.unsent_bytes += sender.weight(parts)

    def _add_delayed(self, delayed: DelayedResponse) -> None:
        delayed.connection = self
        self.has_delayed = True
        self.delayed += 1
        self.full = self.delayed >= DELAYED_MAX

    # Answering.

    def lose(self, lost: Lost) -> None:
        """The tick's appends to `lost` did not reach the disk: correct the answers that spoke of them."""
        if not correct_lost(self.new, self.doubts, lost):
            self.close()

    def release(self, ticket: int) -> bool:
        """The tick is over and its appends are written. True when answers are held for the flush `ticket`."""
        self.touched = False
        parts = self.new
        if not parts:
            return False
        doubts = self.doubts
        self.new, self.doubts = [], []
        waits, self.waits = self.waits, False
        if not waits and not self.held and not self.has_delayed:
            self.send(parts)
            return False
        if self.held is None:
            self.held = deque()
        if self.has_delayed:
            self.has_delayed = False
            self.held.extend(split_delayed(ticket if waits else 0, parts, doubts))
        else:
            self.held.append(HeldResponses(ticket if waits else 0, parts, doubts))
        return waits

    def release_responses(self, ticket: int, lost: Lost | None) -> None:
        """The flush `ticket` is over, or a delayed response is decided. With `lost` some flush has failed."""
        held, out = self.held, list[Any]()
        while held:
            first = held[0]
            if isinstance(first, DelayedResponse):
                if not first.decided:
                    break
                out += first.parts()
                self.delayed -= 1
            elif first.ticket > ticket:
                break
            elif lost and not correct_lost(first.parts, first.doubts, lost):
                self.send(out)
                self.close()
                return
            else:
                out += first.parts
            held.popleft()
        if not held:
            self.held = None
        if out:
            self.send(out)
        if self.full and self.delayed <= DELAYED_MAX // 2:
            self.full = False
            self.server.resume_soon(self)

    def send(self, parts: list[Any]) -> None:
        """Send what the socket takes, queue the rest."""
        if self.closed:
            return
        if self.out is not None:
            self.out.extend(parts)
            return
        self._transmit(parts)
        if parts and not self.closed:
            self.out = parts
            self.server.loop.add_writer(self.sock, self.writable)
        self._note_unsent()

    def writable(self) -> None:
        """The loop says that the socket takes more."""
        assert self.out is not None
        self._transmit(self.out)
        if self.closed:
            return
        if not self.out:
            self.out = None
            self.server.loop.remove_writer(self.sock)
        self._note_unsent()

    def _transmit(self, parts: list[Any]) -> None:
        try:
            self.server.metrics.bytes_out += self.transmit(self.sock, parts)
            self.active_ms = self.server.now_ms
        except (sender.RangeUnreadable, DiskFault) as problem:
            self.cut(f"was fetching from a log file that could not be read: {problem}")
        except OSError:
            self.close()

    def _note_unsent(self) -> None:
        """Something was sent: a peer that had stopped taking its answers may be read from again."""
        self.unsent_bytes = sender.weight(self.out) if self.out else 0
        if self.stalled and self.unsent_bytes <= self.server.limits.send_queue_max_bytes // 2:
            self.stalled = False
            self.server.resume_soon(self)

    # The end.

    def cut(self, why: str) -> None:
        """Close because of what the peer did, and say so."""
        if not self.closed:
            self.server.metrics.connections_cut += 1
            self.server.log_event("connection", f"Closed the connection of {self.peer.host}:{self.peer.port}: it {why}")
            self.close()

    def _fail(self) -> None:
        """A fault of ours: the connection goes, the node stays."""
        self.server.report_exception(f"Serving {self.peer.host}:{self.peer.port} failed")
        self.close()

    def close(self) -> None:
        """Forget the peer. Answers not sent yet are dropped, appends stay."""
        if self.closed:
            return
        self.closed = True
        server = self.server
        if self.parked is not None:
            server.broker.forget(self.parked)
            self.parked = None
        if self.throttled is not None:
            self.throttled.cancel()
        if self.reading:
            server.loop.remove_reader(self.sock)
        if self.out is not None:
            server.loop.remove_writer(self.sock)
            self.out = None
        if self.own is not None:
            server.spent.append(self.own)
            self.own = None
        self.new, self.doubts, self.held = [], [], None
        server.forget(self)
        self.sock.close()
