"""What the expressions of a playbook can see of the cluster, fetched when an expression reads it.

Each fact is defined with its read in `admin/catalogue`. `access`, `cluster` and `quorum` are tables, `now_ms` is a
number, and the other facts are lists of tables.
In a loop the current entry has a name of its own: `broker`, `topic`, `partition` or `machine`.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, TypedDict, get_type_hints

from logctl.admin.catalogue.read_registry import ItemFact, RegisteredRead, RowsFact, SessionFact, SnapshotFact, reads
from logctl.admin.catalogue.topic_facts import TopicFacts
from logctl.admin.expressions.expressions import expressions_in
from logctl.admin.expressions.relevance import relevant_keys
from logctl.admin.health.checks import CHECKS, parts_of
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.nodes.cluster_view import look
from logctl.admin.playbooks.listings import PlaybookRunItem, run_item
from logctl.admin.playbooks.model import MACHINE
from logctl.admin.playbooks.runs import read_runs
from logctl.client.admin.configs import Entity, describe_each
from logctl.common.errors import DeadlineExceeded, NotFound, Unreachable

if TYPE_CHECKING:
    from logctl.admin.contexts.inventory import RemoteHost
    from logctl.admin.contexts.session import Session
    from logctl.admin.playbooks.projection import Projection

NOW: Final = "now_ms"
_RUNS: Final = "runs"
_DEFINED: Final = {fact.name: (read, fact) for read in reads() for fact in read.facts}


class ConfiguredTopicFacts(TopicFacts):
    """An entry of `topics` after `with_configs`. Settings are large, so they are read only for steps that name them."""

    configs: dict[str, str | None] | None


FACTS: Final[Mapping[str, type]] = {
    **{name: fact.fields for name, (_, fact) in _DEFINED.items()},
    "topics": ConfiguredTopicFacts,
    NOW: int,
    _RUNS: PlaybookRunItem,
}
"""Name of a variable -> its fields, or those of each of its entries."""
UNRESERVED: Final = frozenset(
    name
    for name, (_, fact) in _DEFINED.items()
    if isinstance(fact, ItemFact | SessionFact) or (isinstance(fact, RowsFact) and not fact.reserved)
) | {NOW, _RUNS}
"""The facts whose names a playbook may use for its own variables."""

CONTROLLER_LAST: Final = "active controller last"
ORDERS: Final[Mapping[str, Mapping[str, Callable[[Any], Any]]]] = {
    "broker": {
        "by id": lambda one: one["id"],
        CONTROLLER_LAST: lambda one: (one["controller"], one["id"]),
    },
    "topic": {
        "by name": lambda one: one["name"],
        "largest first": lambda one: (-(one["size_bytes"] or 0), one["name"]),
    },
    "partition": {"by name": lambda one: (one["topic"], one["number"])},
    MACHINE: {
        "as listed": lambda one: 0,
        "by name": lambda one: one["name"],
        CONTROLLER_LAST: lambda one: 0,  # `machines_of` moves the controller's machine to the end
    },
}
"""What a loop goes through -> the orders that it can state, the first by default."""


class MachineFacts(TypedDict):
    """An item of `for_each: machine`, from the inventory."""

    name: str
    host: str
    node_id: int | None
    engine: str
    rack: str | None
    roles: list[str] | None
    """Null, not empty, where the inventory omits them: a condition on a role must not skip such a machine silently."""


def fields_of(fact: str) -> tuple[str, ...]:
    return tuple(get_type_hints(MachineFacts if fact == f"{MACHINE}s" else FACTS[fact]))


def _machine_facts(host: RemoteHost) -> MachineFacts:
    return {
        "name": host.name,
        "host": host.host,
        "node_id": host.node_id,
        "engine": host.engine,
        "rack": host.rack or None,
        "roles": list(host.roles) or None,
    }


def machines_of(hosts: Mapping[str, RemoteHost], order: str, session: Session) -> list[MachineFacts]:
    """The machines as listed. Only the order with the active controller last needs the cluster."""
    found = [_machine_facts(host) for host in hosts.values()]
    if order == CONTROLLER_LAST:
        controller = observed(session, ["cluster"])["cluster"]["controller"]
        found.sort(key=lambda machine: machine["node_id"] == controller)
    return found


def observed(
    session: Session,
    names: Collection[str],
    projection: Projection | None = None,
    value: Any = None,
    scopes: Sequence[Mapping[str, Any]] = (),
) -> dict[str, Any]:
    """Return the facts of these names, with the changes of the projection in them. With the `value` of a step, and the
    `scopes` of variables with which it will be evaluated, rows that cannot affect that value may be left out."""
    wanted = [_DEFINED[name] for name in names if name in _DEFINED]
    found = _from_snapshot(session, [fact for _, fact in wanted if isinstance(fact, SnapshotFact)], projection)
    for read, fact in wanted:
        if isinstance(fact, ItemFact):
            found[fact.name] = _from_item(session, read, fact)
        elif isinstance(fact, SessionFact):
            found[fact.name] = fact.of_session(session)
        elif isinstance(fact, RowsFact):
            found[fact.name] = _relevant_rows(session, read, fact, value, scopes)
    if _RUNS in names:
        cluster_id = session.cluster.refresh(session.deadline).cluster_id
        records = read_runs(journal_to_read(session.cluster, whole=True)).records
        found[_RUNS] = [run_item(record) for record in records if record.cluster_id == cluster_id]
    return found | ({NOW: time.time_ns() // 1_000_000} if NOW in names else {})


def _relevant_rows(
    session: Session, read: RegisteredRead, fact: RowsFact, value: Any, scopes: Sequence[Mapping[str, Any]]
) -> list[Mapping[str, Any]]:
    """Return the entries that can affect a value of a step; lags have exact ages where those may be needed."""
    if fact.narrowing is None or value is None:
        return _from_rows(session, read, fact)
    field, source, argument = fact.narrowing
    expressions = list(expressions_in(value))
    names = relevant_keys(
        expressions, fact.name, field, scopes, lambda: [entry["name"] for entry in observed(session, [source])[source]]
    )
    if names == []:
        return []
    fact = fact._replace(arguments={**fact.arguments, argument: tuple(names or ())})
    try:
        if read.name == "group lag" and (names or any("time_ms" in part.text for part in expressions)):
            with suppress(Unreachable, DeadlineExceeded):  # exact ages need the right to read the topics
                exact = fact._replace(arguments={**fact.arguments, "time": True})
                return _from_rows(session.until(session.deadline.at_most(session.deadline.left_s * 2 / 3)), read, exact)
        return _from_rows(session, read, fact)
    except NotFound:  # deleted after they were listed
        return []


def with_configs(
    session: Session, topics: list[TopicFacts], projection: Projection | None
) -> list[ConfiguredTopicFacts]:
    """Add each topic's effective settings; null if the user may not read them, or the topic is only planned."""
    described = describe_each(session.cluster, [Entity("topic", topic["name"]) for topic in topics], session.deadline)
    for failure in described.missing.values():
        if isinstance(failure, Unreachable | DeadlineExceeded):
            raise failure
    configs = {
        entity.name: {
            config.name: config.value for config in (projection.settings(entity, seen) if projection else seen)
        }
        for entity, seen in described.answers.items()
    }
    return [{**topic, "configs": configs.get(topic["name"])} for topic in topics]


def _from_snapshot(session: Session, facts: list[SnapshotFact], projection: Projection | None) -> dict[str, Any]:
    if not facts:
        return {}
    parts = {part for fact in facts for part in (parts_of(CHECKS) if fact.parts is None else fact.parts)}
    view = look(session.cluster, session.deadline, parts)
    if projection:
        view = view._replace(topics=projection.topics(view.topics, view.brokers))
    return {fact.name: fact.of_snapshot(view) for fact in facts}


def _from_item(session: Session, read: RegisteredRead, fact: ItemFact) -> Any:
    view = read.poller({})(session)
    [item] = view.items
    for failure in () if fact.may_be_partial else view.errors.values():
        raise Unreachable(failure.message, failure.hint)
    return item[fact.name] if fact.of_item is None else fact.of_item(item)


def _from_rows(session: Session, read: RegisteredRead, fact: RowsFact) -> list[Mapping[str, Any]]:
    without_notes = session.front_end._replace(note=lambda message: None)  # notes advise options of the shell
    view = read.poller(fact.arguments)(session._replace(front_end=without_notes))
    entries = [
        entry for made in map(fact.of_row, view.items) for entry in ([made] if isinstance(made, Mapping) else made)
    ]
    if caveat := fact.caveat(entries):
        session.cluster.warn_operator(caveat)
    for failure in view.errors.values():
        raise Unreachable(failure.message, failure.hint)  # `until` waits; no condition is judged on a part of the rows
    return fact.completed(session, entries)
