"""Transactions by transactional id, and open ones that no coordinator will end."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.listings.units import NOT_READ
from logctl.admin.transactions.listing import DESCRIBED, LISTED, producer_item, since_ms
from logctl.common.errors import LogctlError, UsageError
from logctl.tui.control.actions import ONE, changes
from logctl.tui.data.collect import Item, PolledSource, ReadItems
from logctl.tui.data.sources import read_rows, reasons
from logctl.tui.view import ResourceView
from logctl.tui.widgets.columns import ALERT, MUTED, WARNING, TableColumn, listed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.listings.columns import Column
    from logctl.admin.transactions.producers import Hanging

HANGS: Final = "Hanging"
_OLDER_THAN_MS: Final = 900_000
"""transaction.max.timeout.ms, if it was not changed: no transaction lasts longer."""
_STATE_TOPIC: Final = "__transaction_state"
_DESCRIBED_AT_MOST: Final = 500


def _transactions(session: Session, visible: Sequence[str]) -> ReadItems:
    """All transactional ids, with details of those in the window and of those with an open transaction. Only ids that
    exist are asked about: to look for the coordinator of another one creates the topic of transactions."""
    from logctl.client.admin.transactions import OPEN_STATES
    from logctl.client.connection.link import NotOffered

    try:
        found = read_rows(session, "txn list")
    except NotOffered:
        return ReadItems((), facts={"offered": False})
    still_open = [item["name"] for item in found.items if item["state"] in OPEN_STATES][:_DESCRIBED_AT_MOST]
    details: Mapping[str, Item] = {}
    if wanted := {*still_open, *visible} & found.by_name.keys():
        with suppress(LogctlError):  # an id can expire, or its coordinator fail: the row then has no details
            details = read_rows(session, "txn describe", ids=sorted(wanted)).by_name
    return ReadItems([{**item, **details.get(item["name"], {})} for item in found.items], found.errors)


def _hanging(session: Session, visible: Sequence[str]) -> ReadItems:
    """Asks the leaders of all partitions, unless the cluster never had a transaction."""
    from logctl.admin.transactions.producers import find_hanging

    topics = session.cluster.refresh(session.deadline, None).topics
    offered = all(map(session.cluster.offers, ("ListTransactions", "DescribeTransactions", "DescribeProducers")))
    if not offered or not any(topic.name == _STATE_TOPIC for topic in topics):
        return ReadItems(())
    places = [(topic.name, one.partition_index) for topic in topics for one in topic.partitions]
    now_ms = int(time.time() * 1000)
    found = find_hanging(session.cluster, places, now_ms, _OLDER_THAN_MS, session.deadline, None)
    return ReadItems([_hanging_item(one, now_ms) for one in found.hanging], reasons(found.failures))


def _hanging_item(one: Hanging, now_ms: int) -> dict[str, Any]:
    item = producer_item(one.state)
    return {
        **item,
        "coordinator": None,
        "state": HANGS,
        "timeout_ms": None,
        "start_ms": None,
        "open_ms": since_ms(one.state, now_ms),
        "partitions": [f"{item['topic']}-{item['partition']}"],
        "transactional_id": one.transactional_id,
    }


TRANSACTIONS: Final = PolledSource("transactions", 3.0, _transactions, of_window=True)
HANGING: Final = PolledSource("hanging transactions", 60.0, _hanging)


def _to_abort(items: Sequence[Item]) -> Mapping[str, Any]:
    [item] = items[:1]
    if item["state"] != HANGS:
        raise UsageError(
            f"the transaction of transactional id {item['name']} is not hanging",
            "press ctrl+d to abort the selected transaction and fence its producer",
        )
    return {"topic": item["topic"], "partition": item["partition"], "start_offset": item["start_offset"]}


def _to_terminate(items: Sequence[Item]) -> Mapping[str, Any]:
    [item] = items[:1]
    if item["state"] == HANGS:
        raise UsageError(
            "the selected transaction is hanging: no coordinator can terminate it",
            "press x to abort the selected hanging transaction",
        )
    return {"transactional_id": item["name"]}


def _detail(column: Column) -> TableColumn:
    """A column of what is read for some of the rows only."""
    plain = listed(column)
    return plain._replace(
        text=lambda item: plain.text(item) if "open_ms" in item else NOT_READ,
        value=lambda item: plain.value(item) if "open_ms" in item else None,
        source=TRANSACTIONS.name,
    )


class Transactions(ResourceView):
    name = "transactions"
    title = "Transactions"
    actions = (
        changes("transactions.terminate", "End", ("txn", "terminate"), _to_terminate, "ctrl+d", ONE),
        changes("transactions.abort", "Abort hanging transaction", ("txn", "abort"), _to_abort, "x", ONE),
    )

    def sources(self) -> Sequence[PolledSource]:
        return (TRANSACTIONS, HANGING)

    def items(self) -> Sequence[Item]:
        """Those that hang come first."""
        return [*self.store.items(HANGING.name), *self.store.items(TRANSACTIONS.name)]

    def columns(self) -> Sequence[TableColumn]:
        name, coordinator, producer, state = LISTED.columns
        details = {column.title: column for column in DESCRIBED.columns}
        return [
            listed(name),
            listed(state, _style),
            _detail(details["OPEN-FOR"]),
            listed(producer),
            _detail(details["PARTITIONS"]),
            _detail(details["TIMEOUT"]),
            listed(coordinator),
            _detail(details["EPOCH"]),
            _detail(details["STARTED"]),
        ]

    def faulty(self, item: Item) -> bool:
        return _style(item) in (ALERT, WARNING)

    def notice(self) -> str:
        if self.store.fact(TRANSACTIONS.name, "offered") is False:
            return "this cluster does not offer transactions"
        return "the cluster has no transactional ids"

    def command(self) -> str:
        return "logctl txn list"


def _style(item: Item) -> str:
    """One that is open for longer than its timeout is marked."""
    if item["state"] == HANGS:
        return ALERT
    open_ms = item.get("open_ms")
    if open_ms is None:
        return MUTED
    return WARNING if open_ms > item["timeout_ms"] else ""


VIEW = Transactions
