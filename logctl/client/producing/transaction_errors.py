"""The ways in which a transaction fails. Each class demands another step from the caller."""

from __future__ import annotations

from logctl.common.errors import DeadlineExceeded, LogctlError, OperationFailed


class TransactionAbortable(OperationFailed):
    """The transaction cannot commit because of `cause`. After `abort` the producer may begin the next transaction."""

    def __init__(self, cause: LogctlError) -> None:
        super().__init__(cause.message, cause.hint)
        self.cause = cause
        self.kafka_name, self.kafka_message = cause.kafka_name, cause.kafka_message


class ProducerFenced(OperationFailed):
    """The coordinator has aborted the transaction and refuses this producer's epoch. The producer must stop: another
    `init` would fence its successor."""


class TransactionTimedOut(ProducerFenced):
    """The producer was fenced when its transaction had been open for longer than the transaction timeout."""


class CommitUnknown(DeadlineExceeded):
    """A commit was sent and not confirmed. `commit` may be called again; `abort` may not."""


class InvalidTransactionTimeout(OperationFailed):
    """The transaction timeout exceeds the cluster's transaction.max.timeout.ms."""
