"""The thread that runs a node's `StallWatch`. It never touches a disk, not even to write the node's log."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from functools import partial
from threading import Thread
from typing import Final

from logctl.engine.broker.partitions.stall_watch import TICK_MS
from logctl.engine.network.event_loop import asyncio
from logctl.engine.network.peers import PeerEndpoint, Peers
from logctl.engine.network.server import Server

_TIMEOUT_MS: Final = 4000


class StallThread:
    """`find` (see `Peers`) is called on the thread, and must only read."""

    def __init__(self, server: Server, find: Callable[[int, str], PeerEndpoint | None]) -> None:
        broker = server.broker
        self._watch = broker.stall_watch
        self._loop = asyncio.SelectorEventLoop()
        self._peers = Peers(
            self._loop,
            find,
            client_id=f"node-{broker.node_id}",
            timeout_ms=_TIMEOUT_MS,
            on_response=lambda: None,
            log_event=lambda kind, message: None,
        )
        log = partial(_run_aside, broker.log_event, "disk")
        self._watch.attach(server, self._peers, lambda probe: _run_aside(probe.run), log)
        self._thread = Thread(target=self._run, name="stall watch", daemon=True)
        self._thread.start()

    def close(self) -> None:
        if self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._loop.stop)
            self._thread.join()

    def _run(self) -> None:
        with closing(self._loop), closing(self._peers):
            self._tick()
            self._loop.run_forever()

    def _tick(self) -> None:
        self._loop.call_later(TICK_MS / 1000, self._tick)
        self._watch.tick()


def _run_aside(work: Callable[..., None], *arguments: str) -> None:
    """Run the work in a new thread, which a stalled disk may hold for ever."""
    Thread(target=work, args=arguments, name="stall probe", daemon=True).start()
