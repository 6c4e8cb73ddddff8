"""Transactions that hold read_committed consumers back."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.health.broker_checks import transaction_severity
from logctl.admin.health.causes.evidence import Evidence, Unexplained
from logctl.admin.health.causes.model import Cause, Level, Remedy, cause, change_remedy, positional, read_remedy
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.transactions.blocking import BlockingTransaction

_SHOWN: Final = 5
_NAMED_GROUPS: Final = 20


def transaction_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    """Yield the oldest transactions of each kind; the others of that kind are merged into one cause. A transaction
    that blocks a group is at least a warning."""
    by_kind: dict[str, list[Cause]] = {}
    blocked: dict[tuple[str, int], list[str]] = {}
    for backlog in evidence.backlogs:
        for entry, verdict in backlog.partitions:
            if verdict.word == "blocked":
                blocked.setdefault(entry[:2], []).append(backlog.group)
    if any(finding.check == "open-transactions" and finding.obstacle for finding in evidence.findings):
        seen = {partition[:2] for transaction in evidence.view.transactions for partition in transaction.partitions}
        yield from _unseen_causes({place: groups for place, groups in blocked.items() if place not in seen})
    if not unexplained.take_check("open-transactions"):
        return
    for transaction in evidence.view.transactions:
        if severity := transaction_severity(transaction, evidence.limits):
            causes = by_kind.setdefault("hanging" if transaction.is_hanging else "open", [])
            groups = sorted({group for partition in transaction.partitions for group in blocked.get(partition[:2], ())})
            level: Level = "warning" if groups and severity.value == "info" else severity.value
            causes.append(_cause(transaction, groups, level, evidence.now_ms, len(causes) <= _SHOWN))
    for causes in by_kind.values():
        shown = len(causes) if len(causes) <= _SHOWN + 1 else _SHOWN
        yield from causes[:shown]
        if causes[shown:]:
            yield _merged(causes[shown:])


def _unseen_causes(blocked: Mapping[tuple[str, int], Sequence[str]]) -> Iterator[Cause]:
    """Yield a cause for each topic in which a transaction that this user cannot see blocks groups."""
    by_topic: dict[str, set[str]] = {}
    for (topic, _), groups in blocked.items():
        by_topic.setdefault(topic, set()).update(groups)
    for topic, names in sorted(by_topic.items()):
        yield cause(
            "transaction-open",
            "warning",
            f"topic {topic}",
            f"A transaction blocks consumers of topic {topic}",
            f"an open transaction holds records back from {with_noun('group', sorted(names), _NAMED_GROUPS)}",
            hint=f"a user with Read on topic {topic} can see which producer has that transaction open",
            remedies=[read_remedy("list the transactions", ["txn", "list", "--state", "Ongoing"])],
        )


def _cause(
    transaction: BlockingTransaction, groups: Sequence[str], severity: Level, now_ms: int, is_shown: bool
) -> Cause:
    partitions = transaction.partitions
    effects = [f"blocks {counted(len(groups), 'group')}: {join_names(groups, _NAMED_GROUPS)}"] if groups else []
    effects += [partition.effect for partition in partitions[:_SHOWN]]
    return cause(
        "transaction-hanging" if transaction.is_hanging else "transaction-open",
        severity,
        transaction.subject,
        _title(transaction),
        transaction.sentence,
        hint=_hint(transaction),
        effects=effects + ([counted(len(partitions) - _SHOWN, "more partition")] if len(partitions) > _SHOWN else []),
        remedies=_remedies(transaction) if is_shown else (),
        since_ms=None if transaction.age_ms is None else now_ms - transaction.age_ms,
    )


def _title(transaction: BlockingTransaction) -> str:
    if transaction.state is not None:
        return f"Transaction {transaction.transactional_id} blocks consumers"
    return f"A transaction {'hangs in' if transaction.is_hanging else 'blocks'} {transaction.partitions[0].name}"


def _hint(transaction: BlockingTransaction) -> str:
    """The hint of the finding, without the command that the remedy has."""
    if transaction.is_hanging:
        return (
            "no coordinator will end the hanging transaction; "
            f"an abort discards its records in partition {transaction.partitions[0].name}"
        )
    if transaction.state == "Ongoing":
        return (
            "before you terminate the open transaction, check whether its producer still runs: "
            "terminating discards the transaction's records and fences the producer"
        )
    return transaction.hint


def _remedies(transaction: BlockingTransaction) -> list[Remedy]:
    """Offer a change only for a hanging or an ongoing transaction. A transaction that is committing or aborting ends
    when its partitions are back. If the coordinator could not be asked, the producer may still be running."""
    topic, number, offset, _ = transaction.partitions[0]
    name = transaction.transactional_id
    if transaction.is_hanging:
        return [change_remedy("abort the transaction", "txn abort", topic=topic, partition=number, start_offset=offset)]
    if transaction.state == "Ongoing":
        return [change_remedy("terminate the transaction", "txn terminate", transactional_id=name)]
    if name is None:
        return [read_remedy("show the producers", ["txn", "producers", "--open", *positional(topic)])]
    return [read_remedy("show the transaction", ["txn", "describe", *positional(name)])]


def _merged(causes: Sequence[Cause]) -> Cause:
    is_hanging = causes[0]["kind"] == "transaction-hanging"
    words = ["txn", "find-hanging", "--older-than", "1m"] if is_hanging else ["txn", "list", "--state", "Ongoing"]
    return cause(
        causes[0]["kind"],
        causes[0]["severity"],
        "cluster",
        f"{len(causes):,} more transactions {'hang' if is_hanging else 'block consumers'}",
        join_names(found["subject"].partition(" ")[2] for found in causes),
        remedies=[read_remedy("list the transactions", words)],
    )
