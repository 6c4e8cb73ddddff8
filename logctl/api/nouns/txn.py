"""The methods of `Connection.txn`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, Names, Numbers

if TYPE_CHECKING:
    from logctl.api import rows


class TxnCommands(Commands):
    """List transactions and their producers, and abort hanging transactions."""

    def list(
        self,
        *,
        state: Names = OMITTED,
        producer_id: Numbers = OMITTED,
        duration_longer_than: Duration | None = None,
        pattern: str | None = None,
    ) -> Rows[rows.ListedTransaction]:
        """List transactional ids with their coordinator and transaction state.

        Returns the rows of `logctl txn list`.

        Args:
            state: List only transactions in this state, such as Ongoing.
            producer_id: List only transactions of this producer id.
            duration_longer_than: List only transactions open for longer than this, such as 15m.
            pattern: List only transactional ids that match this regular expression.
        """
        return self._read("txn list", locals())

    def describe(
        self,
        ids: Names,
    ) -> Rows[rows.DescribedTransaction]:
        """Show the coordinator, producer, timeout and partitions of transactions.

        Returns the rows of `logctl txn describe`.

        Args:
            ids: The transactional ids to describe.
        """
        return self._read("txn describe", locals())

    def producers(
        self,
        topics: Names = OMITTED,
        *,
        partition: Numbers = OMITTED,
        broker_id: int | None = None,
        open: bool = False,
    ) -> Rows[rows.ActiveProducer]:
        """List the active producers of partitions, with the start offset of each open transaction.

        Returns the rows of `logctl txn producers`.

        Args:
            topics: Select topics by name or shell pattern ('order*'), or some of their partitions (orders:0,1).
                Default: all topics.
            partition: Select only the partition with this number.
            broker_id: Read the producers from this broker's replicas, not from the leaders.
            open: List only producers with an open transaction.
        """
        return self._read("txn producers", locals())

    def find_hanging(
        self,
        topics: Names = OMITTED,
        *,
        partition: Numbers = OMITTED,
        broker_id: int | None = None,
        older_than: Duration = "15m",
    ) -> Rows[rows.HangingTransaction]:
        """Find hanging transactions: open in a partition, with no coordinator that will complete them.

        Returns the rows of `logctl txn find-hanging`.

        Args:
            topics: Select topics by name or shell pattern ('order*'), or some of their partitions (orders:0,1).
                Default: all topics.
            partition: Select only the partition with this number.
            broker_id: Read the producers from this broker's replicas, not from the leaders.
            older_than: List only transactions older than this duration, which should be at least
                transaction.max.timeout.ms.
        """
        return self._read("txn find-hanging", locals())

    def abort(
        self,
        topic: str,
        *,
        partition: int | None = None,
        start_offset: int,
        force: bool = False,
    ) -> Plan:
        """Abort a hanging transaction in a partition, so that read_committed consumers skip its records and continue.

        Returns the plan of `logctl txn abort`; its `apply()` makes the change.

        Args:
            topic: The topic of the hanging transaction, or its partition: orders:0.
            partition: The partition of the hanging transaction.
            start_offset: The transaction's start offset, from `logctl txn find-hanging`.
            force: Abort the transaction even if its coordinator still tracks it.
        """
        return self._change("txn abort", locals())

    def terminate(
        self,
        transactional_id: str,
    ) -> Plan:
        """Abort the open transaction of a transactional id, and fence its producer.

        Returns the plan of `logctl txn terminate`; its `apply()` makes the change.

        Args:
            transactional_id: The transactional id of the transaction to abort.
        """
        return self._change("txn terminate", locals())
