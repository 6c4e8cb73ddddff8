"""ListTransactions (66), versions 0 to 2: the transactional ids that this node coordinates.

Filters are by state and producer id, from version 1 on by the time since the transaction began, and from 2 on by a
pattern in RE2's syntax that the whole id must match. Ids that the sender may not describe are left out. While a
partition is loading the list would be incomplete: COORDINATOR_LOAD_IN_PROGRESS.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from logctl.engine.broker.groups.regex import InvalidPattern, matching
from logctl.engine.broker.request import Answer, Request
from logctl.engine.broker.transactions import transaction as stored
from logctl.security.acl import AclResource
from logctl.wire import errors
from logctl.wire.errors import WireError
from logctl.wire.messages.list_transactions import ListTransactionsRequest, ListTransactionsResponse, TransactionState

if TYPE_CHECKING:
    from logctl.engine.broker.broker import Broker

API_KEY = 66
VERSIONS = (0, 2)

_LABELS: Final = {state: state.label for state in stored.TransactionState}


def handle(broker: Broker, request: Request[ListTransactionsRequest], now_ms: int) -> Answer:
    body = request.body
    states, producer_ids = set(body.state_filters), set(body.producer_id_filters)
    found = [
        TransactionState(transaction.transactional_id, transaction.producer_id, _LABELS[transaction.state])
        for coordinator in broker.transactions.coordinators()
        for transaction in coordinator.shard.transactions.values()
        if (not states or _LABELS[transaction.state] in states)
        and (not producer_ids or transaction.producer_id in producer_ids)
        and (body.duration_filter < 0 or broker.wall.at(now_ms) - transaction.started_ms > body.duration_filter)
        and broker.shows(request, AclResource.TRANSACTIONAL_ID, transaction.transactional_id)
    ]
    if body.transactional_id_pattern:
        try:
            ids = matching(body.transactional_id_pattern, [state.transactional_id for state in found], broker.clock)
        except InvalidPattern:
            raise WireError(errors.INVALID_REGULAR_EXPRESSION) from None
        found = [state for state in found if state.transactional_id in ids]
    unknown = sorted(states.difference(_LABELS.values()))
    return ListTransactionsResponse(unknown_state_filters=unknown, transaction_states=found)
