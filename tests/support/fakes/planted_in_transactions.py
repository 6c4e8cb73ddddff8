"""Bugs planted into transactions, at least one for each invariant of their simulation."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.planted import Plant

from logctl.engine.broker.coordinators.partition import CoordinatorPartition
from logctl.engine.broker.coordinators.result import CoordinatorResult
from logctl.engine.broker.groups.offsets import CommittedOffsets
from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.broker.transactions import coordinator
from logctl.engine.broker.transactions.shard import TransactionShard
from logctl.engine.broker.transactions.transaction import TransactionState
from logctl.engine.broker.transactions.verifier import TransactionVerifier
from logctl.engine.log import producers, transaction_index
from logctl.engine.log.appender import Appender
from logctl.engine.log.disk import DiskFault
from logctl.engine.log.log import Log
from logctl.engine.log.producers import ProducerStates
from logctl.engine.log.recovery import Recovery


def lists_no_aborted_transactions(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Log, "aborted_transactions", lambda *arguments: [])


def trusts_the_abort_index(patch: pytest.MonkeyPatch) -> None:
    genuine = Recovery.run

    def run(self: Recovery, **options: Any) -> Any:
        found = genuine(self, **options)
        found.history.checked_from = 0
        for segment in found.history.segments:
            segment.add_aborted(transaction_index.load(self._disk, segment.path(".txnindex")))
        return found

    patch.setattr(Recovery, "run", run)


def reads_up_to_the_high_watermark(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(Replica, "last_stable_offset", property(lambda self: self.high_watermark))


def lists_transactions_before_the_fetch_offset(patch: pytest.MonkeyPatch) -> None:
    genuine = Log.aborted_transactions

    def aborted_transactions(self: Log, from_offset: int, *arguments: Any) -> list[Any]:
        """The consumer never sees their abort markers."""
        return genuine(self, self.start_offset, *arguments)

    patch.setattr(Log, "aborted_transactions", aborted_transactions)


def does_not_verify_writes_of_the_older_protocol(patch: pytest.MonkeyPatch) -> None:
    genuine = TransactionVerifier.is_needed

    def is_needed(*arguments: Any, adds: bool) -> bool:
        return adds and genuine(*arguments, adds=adds)

    patch.setattr(TransactionVerifier, "is_needed", is_needed)


def marks_one_partition_after_a_timeout(patch: pytest.MonkeyPatch) -> None:
    genuine = TransactionShard.abort

    def abort(self: TransactionShard, result: CoordinatorResult, transaction: Any) -> None:
        transaction.partitions = frozenset(sorted(transaction.partitions)[-1:])
        genuine(self, result, transaction)

    patch.setattr(TransactionShard, "abort", abort)


def answers_a_commit_before_the_flush(patch: pytest.MonkeyPatch) -> None:
    genuine = CoordinatorPartition.when_durable

    def when_durable(self: Any, reply: Any, response: Any, now_ms: int) -> None:
        is_request = isinstance(reply, coordinator._Submitted)
        transaction = self.shard.transactions.get(reply.transactional_id) if is_request else None
        if transaction is not None and transaction.state is TransactionState.PREPARE_COMMIT:
            reply(response)
        else:
            genuine(self, reply, response, now_ms)

    patch.setattr(CoordinatorPartition, "when_durable", when_durable)


def accepts_the_previous_epoch_in_end_txn(patch: pytest.MonkeyPatch) -> None:
    genuine = TransactionShard.end

    def end(self: TransactionShard, result: CoordinatorResult, producer: Any, **options: Any) -> Any:
        transaction = self.unfinished.get(producer.transactional_id)
        is_ongoing = transaction is not None and transaction.state is TransactionState.ONGOING
        if is_ongoing and options["version"] == 2 and producer.epoch == transaction.last_epoch:
            producer = producer._replace(epoch=transaction.epoch)
        return genuine(self, result, producer, **options)

    patch.setattr(TransactionShard, "end", end)


def keeps_the_epoch_of_an_idle_producer(patch: pytest.MonkeyPatch) -> None:
    genuine = TransactionShard._next_epoch

    def next_epoch(self: TransactionShard, result: CoordinatorResult, transaction: Any, producer: Any) -> None:
        if transaction.state is not TransactionState.COMPLETE_COMMIT:
            genuine(self, result, transaction, producer)

    patch.setattr(TransactionShard, "_next_epoch", next_epoch)


def writes_a_repeated_batch_again(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(producers, "_find", lambda *arguments: None)
    patch.setattr(ProducerStates, "_check_sequence", lambda *arguments: None)


def keeps_the_offsets_of_an_aborted_transaction(patch: pytest.MonkeyPatch) -> None:
    genuine = CommittedOffsets.replay_marker
    patch.setattr(CommittedOffsets, "replay_marker", lambda self, producer_id, commit: genuine(self, producer_id, True))


def calls_pending_offsets_stable(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(CommittedOffsets, "is_pending", lambda *arguments: False)


def has_no_timeouts(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(TransactionShard, "timed_out", lambda self, now_ms: [])


def logs_only_the_first_partition(patch: pytest.MonkeyPatch) -> None:
    genuine = TransactionShard.add_partitions

    def add_partitions(self: TransactionShard, result: CoordinatorResult, producer: Any, *arguments: Any) -> None:
        is_begun = producer.transactional_id in self.unfinished
        genuine(self, CoordinatorResult(result.now_ms) if is_begun else result, producer, *arguments)

    patch.setattr(TransactionShard, "add_partitions", add_partitions)


def fences_a_log_silently_when_its_abort_index_is_refused(patch: pytest.MonkeyPatch) -> None:
    genuine = Appender._write_aborted

    def write_aborted(self: Appender) -> None:
        try:
            genuine(self)
        except DiskFault as fault:
            self.log.failed, self._aborted_now = fault, {}

    patch.setattr(Appender, "_write_aborted", write_aborted)


HANGS = "liveness: the simulated cluster has not recovered 40 s after the last injected fault: a transaction hangs"
TRANSACTIONS: dict[Plant, tuple[int, int, str]] = {
    lists_no_aborted_transactions: (1, 0, "aborted read:"),
    trusts_the_abort_index: (1, 32, "aborted read:"),
    reads_up_to_the_high_watermark: (1, 0, "aborted read:"),
    lists_transactions_before_the_fetch_offset: (1, 0, "skipped:"),
    marks_one_partition_after_a_timeout: (1, 0, "torn:"),
    answers_a_commit_before_the_flush: (1, 55, "durable:"),
    does_not_verify_writes_of_the_older_protocol: (1, 0, "torn:"),
    accepts_the_previous_epoch_in_end_txn: (1, 0, "unrequested:"),
    keeps_the_epoch_of_an_idle_producer: (1, 1, "zombie:"),
    writes_a_repeated_batch_again: (1, 3, "once:"),
    keeps_the_offsets_of_an_aborted_transaction: (1, 0, "atomic:"),
    calls_pending_offsets_stable: (3, 2, "atomic:"),
    has_no_timeouts: (1, 0, HANGS),
    logs_only_the_first_partition: (1, 0, "replay:"),
    fences_a_log_silently_when_its_abort_index_is_refused: (1, 8, "writable:"),
}
"""Each with the number of nodes, the seed from which on it is looked for, and the violation's first words."""
