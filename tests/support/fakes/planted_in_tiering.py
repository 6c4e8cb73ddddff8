"""Bugs of tiered storage, planted to see that its simulation finds them."""

from __future__ import annotations

import pytest
from support.fakes.planted import Plant

from logctl.engine.broker.tiering.continuation import LogContinuation
from logctl.engine.broker.tiering.deletion import SegmentDeletion
from logctl.engine.broker.tiering.remote_reader import RemoteReader
from logctl.engine.broker.tiering.segment_check import SegmentCheck
from logctl.engine.broker.tiering.tiered_storage import TieredStorage
from logctl.engine.log.tiering import LogTiering


def removes_local_segments_before_their_upload(patch: pytest.MonkeyPatch) -> None:
    genuine = LogTiering.remove_uploaded
    patch.setattr(
        LogTiering, "remove_uploaded", lambda self, end_offset, now_ms: genuine(self, self.log.end_offset, now_ms)
    )


def lists_no_remote_aborted_transactions(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(RemoteReader, "_aborted", lambda self, partition, offset, end_offset: [])


def keeps_the_segments_of_deleted_topics(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SegmentDeletion, "_note_unwanted", lambda self: None)


def serves_a_log_that_ends_below_its_remote_segments(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(LogContinuation, "begin", lambda self, **known: None)


def checks_only_the_size_of_stored_batches(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(SegmentCheck, "_ends_with", lambda self, stored, batches, rest: True)


def is_always_due(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(TieredStorage, "next_deadline_ms", lambda self: 0)


TIERING: dict[Plant, tuple[int, str]] = {
    removes_local_segments_before_their_upload: (0, "copied"),
    lists_no_remote_aborted_transactions: (1, "aborted read"),
    keeps_the_segments_of_deleted_topics: (3, "liveness"),
    serves_a_log_that_ends_below_its_remote_segments: (1, "continued"),
    checks_only_the_size_of_stored_batches: (3, "kept"),
    is_always_due: (0, "idle"),
}
"""Each with the seed from which on it is looked for on one node, and the invariant that it violates."""
