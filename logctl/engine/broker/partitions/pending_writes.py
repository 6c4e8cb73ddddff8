"""What the handlers have appended and not yet secured.

A handler only *stages*: the batches are validated and stamped where they lie in the receive buffer, and the replica is
noted in `staged`. The server ends its tick with one `write` per staged log, and starts a flush of everything in `dirty`
when none is running. So many requests share a system call, and many ticks share a flush.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from errno import EIO
from typing import TYPE_CHECKING

from logctl.engine.broker.wall_clock import WallClock
from logctl.engine.log.disk import DiskFault

if TYPE_CHECKING:
    from logctl.engine.broker.partitions.replica import Replica
    from logctl.engine.broker.partitions.traffic import TrafficByTopic
    from logctl.engine.log.log import Flush, Log
    from logctl.wire.schema import Message


Lost = Callable[["Replica"], bool]
"""Says of a replica whether what was appended to it lately did not survive."""


@dataclass(slots=True)
class AfterAppend:
    """The answer to a produce request. `waits`: it leaves after the flush, else right after the write.

    `response` is None for acks=0, where nothing is sent but a loss closes the connection. `without(lost)` is the answer
    when appends did not survive; None closes the connection. `only` is the replica when there was one batch for one
    partition and it was appended: the next request of the kind may take the short way.
    """

    response: Message | None
    waits: bool
    without: Callable[[Lost], Message | None]
    only: Replica | None = None


class Appends:
    """`staged`: replicas with batches to write. `dirty`: logs written to, whose flush is wanted.

    `owners` holds, for each log that may be flushed, the function to call when its flushed end has moved.
    `fenced`: logs that accept no more appends, and whose directory the server has not closed yet.
    `doubted`: replicas whose leader epochs may be wrong, until the scrubber has taken them.
    """

    def __init__(self, wall: WallClock | None = None) -> None:
        self.wall = wall or WallClock()
        """Logs take the wall time."""
        self.staged: list[Replica] = []
        self.dirty: set[Log] = set()
        self.background: list[tuple[Log, Flush]] = []
        """Flushes that no request waits for."""
        self.owners: dict[Log, Callable[[], None]] = {}
        self.fenced: list[Log] = []
        self.doubted: dict[Replica, None] = {}
        self._note_fenced = self.fenced.append
        self.traffic: TrafficByTopic | None = None
        """None without a metrics endpoint."""
        self._due: dict[Replica, int] = {}

    def write(self, now_ms: int) -> list[tuple[Replica, DiskFault]]:
        """Write everything staged, each log at once; returns the replicas whose batches are lost, and why."""
        failures = []
        staged, self.staged = self.staged, []
        for replica in staged:
            try:
                replica.log.appender.write()
            except DiskFault as fault:
                replica.discarded()
                failures.append((replica, fault.detached()))
            except Exception as error:  # a fault of ours; nothing staged may be taken for written because of it
                hint = f"The write failed because of an internal fault of the node: {error!r}"
                failures.append((replica, DiskFault("Writing to", replica.log.path, EIO, hint)))
            else:
                replica.written(now_ms)
        return failures

    def watch(self, log: Log, on_flushed: Callable[[], None]) -> None:
        """Report the flushes of this log to its owner, and its fencing to the server."""
        self.owners[log] = on_flushed
        log.on_fenced = self._note_fenced

    def flush_at(self, replica: Replica, due_ms: int) -> None:
        """`flush.ms`: want a flush of this replica's log at `due_ms`, unless one was wanted before."""
        self._due.setdefault(replica, due_ms)

    def flushed(self, log: Log) -> None:
        """A flush of `log` is complete."""
        owner = self.owners.get(log)
        if owner is not None:
            owner()

    def forget_timer(self, replica: Replica) -> None:
        """No timed flush is needed: all that was written has reached the disk, or is lost."""
        self._due.pop(replica, None)

    def forget(self, replica: Replica) -> None:
        """The replica is gone, or its disk failed: what it has staged is not written any more."""
        if replica in self.staged:
            self.staged.remove(replica)
            replica.discarded()
        self.forget_log(replica, replica.log)

    def forget_log(self, replica: Replica, log: Log) -> None:
        """No flush of `log`, which is or was the replica's, is wanted any more, and its owner is not called."""
        self.forget_timer(replica)
        self.owners.pop(log, None)
        self.dirty.discard(log)

    def tick(self, now_ms: int) -> None:
        """Want the flushes whose time has come."""
        for replica in [replica for replica, due_ms in self._due.items() if due_ms <= now_ms]:
            del self._due[replica]
            self.dirty.add(replica.log)

    @property
    def timed(self) -> bool:
        """Whether a timed flush is due later."""
        return bool(self._due)

    def next_deadline_ms(self) -> int | None:
        return min(self._due.values(), default=None)
