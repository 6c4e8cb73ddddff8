"""Applies committed metadata: advances the image, calls the listeners, and answers the decisions that waited.

A decision of this node brings its image along. Records that another leader wrote are read from the log and replayed.
`metadata_log.py` describes the whole way of a decision.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from logctl.common.errors import OperationFailed
from logctl.engine.broker.metadata.loader import check_controls, check_known
from logctl.engine.controller.decision import Decision
from logctl.engine.controller.replay import apply

if TYPE_CHECKING:
    from logctl.engine.broker.metadata.batches import ControlRecord
    from logctl.engine.broker.metadata.metadata_log import MetadataLog
    from logctl.engine.controller.image import Image
    from logctl.wire.errors import WireError

_MANY_RECORDS: Final = 500
"""A larger commit is applied in the tick after its high watermark is sent, so that all nodes apply it in parallel."""


@dataclass(slots=True)
class _Waiting:
    """A decision on its way: committed when the high watermark reaches `end_offset`."""

    end_offset: int
    image: Image
    records: list[Any]
    decision: Decision[Any]
    done: Callable[[Decision[Any]], None]
    failed: Callable[[WireError], None]


class MetadataCommits:
    """The uncommitted decisions of the log at `path`. A commit advances `image` and `applied_offset` of `metadata`."""

    def __init__(self, metadata: MetadataLog, path: str) -> None:
        self.working = metadata.image
        """The image with the records that are not committed yet."""
        self.waiting: deque[_Waiting] = deque()
        self.postponed_commit: int | None = None
        """A high watermark that the next tick applies."""
        self._metadata = metadata
        self._path = path

    def add(
        self,
        end_offset: int,
        decision: Decision[Any],
        done: Callable[[Decision[Any]], None],
        failed: Callable[[WireError], None],
    ) -> None:
        """Queue a decision until `end_offset` is committed. The working image must include its records."""
        self.waiting.append(_Waiting(end_offset, self.working, decision.records, decision, done, failed))

    def give_up(self, refusal: WireError) -> None:
        """Fail all uncommitted decisions, and drop the working image."""
        waiting, self.waiting = self.waiting, deque()
        self.working, self.postponed_commit = self._metadata.image, None
        for entry in waiting:
            entry.failed(refusal)

    def take_over(self) -> None:
        """Add the unapplied records of earlier leaders to the working image.

        New decisions build on them, and they are committed with the first record of this epoch.
        """
        records, end_offset = (
            [record for batch in self._metadata.unapplied_batches() for record in batch.records],
            self._metadata.log.end_offset,
        )
        if records:
            self.working = apply(self.working, records)
            decision = Decision[Any](records, None)
            self.add(end_offset, decision, lambda _: None, lambda _: None)

    def commit_soon(self, high_watermark: int) -> None:
        """Apply the records below the high watermark: now, or in the next tick if they are many.

        Records of earlier epochs never wait: they may be acknowledged, and requests are authorized by `image`.
        """
        metadata = self._metadata
        many = sum(len(one.records) for one in self.waiting if one.end_offset <= high_watermark) > _MANY_RECORDS
        if (
            many
            and metadata.is_leader
            and not metadata.raft.is_alone
            and metadata.log.epoch_at(metadata.applied_offset) == metadata.epoch
        ):
            self.postponed_commit = high_watermark
        else:
            self._commit(high_watermark)

    def commit_postponed(self) -> None:
        """Apply the commit that `commit_soon` has postponed, if any."""
        high_watermark, self.postponed_commit = self.postponed_commit, None
        if high_watermark is not None:
            self._commit(high_watermark)

    def _commit(self, high_watermark: int) -> None:
        metadata = self._metadata
        while self.waiting and self.waiting[0].end_offset <= high_watermark:
            entry = self.waiting.popleft()
            before, metadata.image = metadata.image, entry.image
            metadata.applied_offset = entry.end_offset
            if entry.records:
                for listener in metadata.listeners:
                    listener(before, entry.image, entry.records)
            entry.done(entry.decision)
        if not self.waiting and metadata.applied_offset < high_watermark:
            self._apply_log(high_watermark)
        if metadata.snapshots.are_many_bytes_behind:
            metadata.begin_snapshot()
        if metadata.raft.is_leader and not metadata.raft.is_voter and metadata.voters.newest.offset < high_watermark:
            metadata.raft.resign(metadata.clock())

    def _apply_log(self, high_watermark: int) -> None:
        """Apply what is committed and was not decided here."""
        metadata = self._metadata
        for batch in metadata.unapplied_batches(high_watermark):
            if not self.understands(batch.records, batch.controls):
                return
            before, metadata.image = metadata.image, apply(metadata.image, batch.records)
            metadata.applied_offset = batch.header.base_offset + batch.header.last_offset_delta + 1
            if batch.records:
                for listener in metadata.listeners:
                    listener(before, metadata.image, batch.records)
        metadata.applied_offset = high_watermark
        self.working = metadata.image

    def understands(self, records: list[Any], controls: list[ControlRecord]) -> bool:
        """Return whether this version supports all these records, and stop the node if it does not.

        An image without some records would look like deleted topics.
        """
        try:
            check_controls(controls, self._path)
            for record in records:
                check_known(record, self._path)
        except OperationFailed as problem:
            self._metadata.stop_for(f"{problem.message}. {problem.hint}")
        return not self._metadata.fatal_reason
