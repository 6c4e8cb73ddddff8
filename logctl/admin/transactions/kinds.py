"""Declares what plans can observe and do for transactions."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.transactions.consequences import ended_transaction_consequences
from logctl.admin.transactions.transactions import abort, observe_transactions, terminate

TRANSACTION_KIND: Final = ResourceKind(
    "transaction",
    actions=(abort, terminate),
    observe=observe_transactions,
    consequences=(ended_transaction_consequences,),
    shown_by="txn list",
)
