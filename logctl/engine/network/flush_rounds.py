"""Flushes logs in rounds, and releases the responses that waited for a round or for other replicas.

Each round has a number, its *ticket*. While one round runs, connections gather under the ticket of the next. When a
round ends, the next one starts, and the responses up to the finished ticket are sent.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from logctl.engine.storage.flusher import Flushed, Flusher, RanTasks, plan_round

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.pending_writes import Lost
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.network.connection import Connection
    from logctl.engine.network.server import Server


class FlushRounds:
    """The flushes of a server, which sets the flushers at its start. `note_flushed` gets the outcome of each round."""

    def __init__(self, server: Server, note_flushed: Callable[[list[Flushed], RanTasks], None]) -> None:
        self.flusher: Flusher
        self.metadata_flusher: Flusher
        self.background_flusher: Flusher
        self.ticket = 1
        """The ticket of the next round."""
        self.gathered: list[Connection] = []
        """The connections that wait for the next round."""
        self.lost: Lost | None = None
        """Set once a directory has failed: says which replicas have lost their appends."""
        self._server = server
        self._broker = server.broker
        self._note_flushed = note_flushed
        self._finished = 0
        """The newest ticket whose flush is over."""
        self._flushing: list[Connection] = []

    @property
    def is_busy(self) -> bool:
        return self.flusher.busy or self.metadata_flusher.busy or self.background_flusher.busy

    def close(self) -> None:
        """End the threads that flush."""
        self.flusher.close()
        self.metadata_flusher.close()
        self.background_flusher.close()

    def start_flush(self) -> None:
        """Start the next round: every log that wants it, for every answer that has gathered."""
        self.start_background_flush()
        dirty = self._broker.appends.dirty
        logs = dirty - {self._broker.metadata.log} if self._server.is_clustered else dirty
        if not logs and not self.gathered:
            return
        self._flushing, self.gathered = self.gathered, []
        self.ticket += 1
        if logs:
            self._server.metrics.flushes += 1
            self.flusher.start(*plan_round(logs, self._broker.replicas.files.journals, self._broker.metadata.log))
            dirty -= logs
        else:
            finished, self._flushing = self._flushing, []
            self._finish(finished, self.ticket - 1)

    def start_background_flush(self) -> None:
        """Start the flushes of checkpoints and the upkeep of journals. A journal changes files between two rounds."""
        if self.flusher.busy or self.background_flusher.busy or self._server.stopping:
            return
        appends, replicas, tasks = self._broker.appends, self._broker.replicas, []
        for directory in replicas.directories:
            journal = replicas.files.journals.get(directory.path)
            if journal is not None and not directory.failed and (task := journal.upkeep(self._server.now_ms)):
                tasks.append(task)
        if tasks or appends.background:
            work, appends.background = appends.background, []
            self.background_flusher.start(work, tasks)

    def flush_done(self, outcome: list[Flushed], ran: RanTasks) -> None:
        """Report the outcome of a round, start the next round, and send the responses that waited."""
        self._note_flushed(outcome, ran)
        finished, ticket = self._flushing, self.ticket - 1
        self._flushing = []
        if self._broker.appends.dirty or self.gathered:
            self.start_flush()
        self._finish(finished, ticket)

    def a_directory_is_closed(self) -> bool:
        """Return whether a log directory has failed, and set `lost` if so.

        The broker also closes a directory by itself, when it cannot open a log there. Staged batches are then
        forgotten, and no flush comes for written ones.
        """
        for directory in self._broker.replicas.directories:  # twice in every tick, so without a generator
            if directory.failed:
                self.lost = is_fenced
        return self.lost is not None

    def _finish(self, connections: list[Connection], ticket: int) -> None:
        self.a_directory_is_closed()
        self._finished = max(self._finished, ticket)
        for connection in connections:
            self._release_responses(connection)

    def send_decided(self) -> None:
        """Send delayed responses that are complete, and the responses that were held behind them."""
        decided = self._broker.waiting.decided
        connections = dict.fromkeys(delayed.connection for delayed in decided)
        decided.clear()
        for connection in connections:
            if connection is not None:
                self._release_responses(connection)

    def _release_responses(self, connection: Connection) -> None:
        if not connection.closed:
            try:
                connection.release_responses(self._finished, self.lost)
                if self._server.metrics.times is not None:
                    self._server.metrics.times.responses_left(connection)
            except Exception:
                self._server.report_exception(f"Answering {connection.peer.host}:{connection.peer.port} failed")
                connection.close()


def is_fenced(replica: Replica) -> bool:
    return replica.fenced
