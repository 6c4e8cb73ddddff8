"""A thread that reports to the voters when this node's event loop is held up, so that the node does not count as hung.

A long request, or a lack of CPU, stops heartbeats as a hang does. Other threads still run then, which they do not in a
suspended process. The notice is no heartbeat: it gives the node its full session (`controller/punctuality.py`), so a
loop that never returns is still fenced. A process that wakes from a suspension sends no notice.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing, suppress
from threading import Event, Thread
from time import monotonic, process_time
from typing import Final

from logctl.engine.broker.metadata.broker_lifecycle import BUSY_NOTICE_EPOCH
from logctl.engine.controller.punctuality import LATE_MS
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.peers import PeerEndpoint, Peers
from logctl.wire.messages.broker_heartbeat import BrokerHeartbeatRequest

_MARK_EVERY_S: Final = 1.0
_HELD_UP_S: Final = 0.4
_BETWEEN_NOTICES_S: Final = 10.0
_TIMEOUT_MS: Final = 4000


class BusyNotice:
    """`voters` and `find` (see `Peers`) are called on the thread, and must only read."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node_id: int,
        voters: Callable[[], Sequence[int]],
        find: Callable[[int, str], PeerEndpoint | None],
    ) -> None:
        self._loop = loop
        self._node_id = node_id
        self._voters = voters
        self._find = find
        self._marked_s = 0.0

    def start(self, ends: Event) -> None:
        """Watch the loop until `ends` is set."""
        self._loop.call_soon(self._mark)
        Thread(target=self._watch, args=(ends,), name="busy notice", daemon=True).start()

    def _mark(self) -> None:
        self._marked_s = monotonic()
        self._loop.call_later(_MARK_EVERY_S, self._mark)

    def _watch(self, ends: Event) -> None:
        reported_mark_s, pause_s = 0.0, _MARK_EVERY_S
        while _sleep(ends, pause_s):
            marked_s = self._marked_s
            pause_s = marked_s + _MARK_EVERY_S + _HELD_UP_S - monotonic()
            if pause_s > 0:
                continue
            pause_s = _MARK_EVERY_S
            if marked_s != reported_mark_s:
                reported_mark_s, pause_s = marked_s, _BETWEEN_NOTICES_S
                with suppress(OSError):  # no descriptors for another event loop
                    self._send()

    def _send(self) -> None:
        """Send the notice over new connections, on an event loop of this thread."""
        voters = [voter for voter in self._voters() if voter != self._node_id]
        if not voters:
            return
        responses: list[object] = []
        with closing(asyncio.SelectorEventLoop()) as loop:
            peers = Peers(
                loop,
                self._find,
                client_id=f"node-{self._node_id}",
                timeout_ms=_TIMEOUT_MS,
                on_response=lambda: loop.stop() if len(responses) == len(voters) else None,
                log_event=lambda kind, message: None,
            )
            notice = BrokerHeartbeatRequest(broker_id=self._node_id, broker_epoch=BUSY_NOTICE_EPOCH)
            for voter in voters:
                peers.ask(voter, "controller", notice, responses.append)
            loop.run_forever()
            peers.close()


def _sleep(ends: Event, pause_s: float) -> bool:
    """Sleep, and after a suspension give the event loop time to run again. Returns False once `ends` is set.

    The thread also oversleeps while a long call holds the interpreter's lock, but the process uses CPU time then.
    """
    began_s, began_cpu_s = monotonic(), process_time()
    ends.wait(pause_s)
    has_overslept = monotonic() - began_s > pause_s + LATE_MS / 1000
    if has_overslept and process_time() - began_cpu_s < pause_s:
        ends.wait(_MARK_EVERY_S)
    return not ends.is_set()
