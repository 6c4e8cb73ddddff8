"""The copier's transactional id and its transactions on the target.

The protocols are described in client/producing/transactions.py. Every unknown outcome becomes CopierLost here: the next
InitProducerId ends the transaction and fences late requests, and the stored positions then show whether it committed.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from typing import Final

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.producing.transaction_requests import (
    NO_IDENTITY,
    VERSION_2,
    Identity,
    TransactionRequests,
    protocol_of,
)
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, LogctlError, Unreachable
from logctl.services.mirror.server.copier_types import CopierLimits, CopierLost
from logctl.wire import errors

EPOCH_LOST: Final = frozenset(
    (
        errors.PRODUCER_FENCED,
        errors.INVALID_PRODUCER_EPOCH,
        errors.INVALID_PRODUCER_ID_MAPPING,
        errors.INVALID_TXN_STATE,
        errors.TRANSACTION_ABORTABLE,
        errors.TRANSACTION_COORDINATOR_FENCED,
    )
)
_PASSING: Final = frozenset(
    info.name
    for code, info in errors.ERRORS.items()
    if info.retriable or code in EPOCH_LOST or code == errors.UNKNOWN_SERVER_ERROR
)


def is_away(error: LogctlError) -> bool:
    """Whether a later attempt may succeed without an operator."""
    return isinstance(error, Unreachable | DeadlineExceeded) or error.kafka_name in _PASSING


@contextmanager
def lost_when_away() -> Iterator[None]:
    try:
        yield
    except LogctlError as error:
        if not is_away(error):
            raise
        raise CopierLost(f"target cluster: {error.message}", error.hint) from error


class TargetTransaction:
    """Each method raises CopierLost, or the target's refusal. `is_open`: the coordinator may have a transaction."""

    def __init__(self, cluster: Cluster, transactional_id: str, limits: CopierLimits) -> None:
        self.transactional_id = transactional_id
        self.identity: Identity = NO_IDENTITY
        self.is_open = False
        self._cluster = cluster
        self._limits = limits
        self._requests = TransactionRequests(cluster, transactional_id)
        self._added: set[TopicPartition] = set()

    @property
    def max_produce_version(self) -> int | None:
        return self._requests.protocol.produce

    @property
    def fences_late_batches(self) -> bool:
        """Whether the end of a transaction bumps the epoch, so that a batch which arrives later is refused."""
        return self._requests.protocol is VERSION_2

    def fence(self, deadline: Deadline) -> None:
        self.identity, self.is_open = NO_IDENTITY, False
        self._added.clear()
        with lost_when_away():
            self._requests.protocol = protocol_of(self._cluster, deadline)
            self._next_epoch(deadline)

    def add(self, partitions: Iterable[TopicPartition]) -> dict[TopicPartition, int]:
        """Call it before batches are sent. Returns the error codes of the partitions that cannot be written."""
        if self.fences_late_batches:
            self.is_open = True
            return {}
        refused: dict[TopicPartition, int] = {}
        new = set(partitions) - self._added
        with lost_when_away():
            while new and (codes := self._requests.add_partitions_or_none(self.identity, new, self.deadline())):
                refused |= codes
                new -= codes.keys()
        self._added |= new
        self.is_open = bool(self._added)
        return refused

    def end(self, commit: bool, deadline: Deadline | None = None) -> None:
        """Returns when the coordinator has confirmed the outcome."""
        if self.is_open:
            self.is_open = False
            with lost_when_away():
                self.identity = self._requests.end(self.identity, commit, deadline or self.deadline())
            self._added.clear()

    def prepare_next(self, was_aborted: bool) -> None:
        """In the older protocol, bump the epoch if a late request could reach the next transaction, or if sequence
        numbers are unknown."""
        if not self.fences_late_batches and (was_aborted or self._requests.in_doubt):
            with lost_when_away():
                self._next_epoch(self.deadline())

    def _next_epoch(self, deadline: Deadline) -> None:
        timeout_ms = self._limits.transaction_timeout_ms
        self.identity = self._requests.init_producer_id(timeout_ms, self.identity, deadline)
        self._requests.in_doubt = False

    def deadline(self) -> Deadline:
        """For one request to the target."""
        return Deadline(self._limits.request_timeout_s)
