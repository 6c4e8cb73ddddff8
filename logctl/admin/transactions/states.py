"""Lists transactions by the filters that a user gives."""

from __future__ import annotations

from collections.abc import Sequence

from logctl.client.admin.transactions import STATES, FoundTransactions, Wanted, list_transactions
from logctl.client.capabilities import need
from logctl.client.coordinators import newest
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed, UsageError


def select_transactions(cluster: Cluster, wanted: Wanted, deadline: Deadline) -> FoundTransactions:
    """As `list_transactions`. Raises UsageError, and OperationFailed for a filter that the cluster does not know."""
    need(cluster, "ListTransactions", deadline)
    _check_filters(wanted, newest(cluster, "ListTransactions", deadline))
    listed = list_transactions(cluster, wanted, deadline)
    if any(error.kafka_name == "INVALID_REGULAR_EXPRESSION" for error in listed.failures.values()):
        hint = "write a regular expression for transactional ids, such as --pattern 'payments-.*'"
        raise UsageError("--pattern is not a valid regular expression", hint)
    return listed


def checked_states(states: Sequence[str]) -> tuple[str, ...]:
    """The states as Kafka spells them. Raises UsageError."""
    known = {state.lower(): state for state in STATES}
    for state in states:
        if state.lower() not in known:
            raise UsageError(f"--state {state}: unknown transaction state", f"valid states: {', '.join(STATES)}")
    return tuple(known[state.lower()] for state in states)


def _check_filters(wanted: Wanted, version: int) -> None:
    for flag, given, since, release in (
        ("--duration-longer-than", wanted.longer_than_ms is not None, 1, "3.8"),
        ("--pattern", wanted.pattern is not None, 2, "4.1"),
    ):
        if given and version < since:
            raise OperationFailed(
                f"the cluster cannot filter transactions by {flag}, which needs Apache Kafka {release} or later"
            )
