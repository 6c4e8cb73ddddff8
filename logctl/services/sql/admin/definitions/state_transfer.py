"""The step of `sql query restart --from state` that brings the old query's changelog to this cluster, and verifies it.

The step precedes the end of the old query, so a state that is missing or damaged changes nothing. After a failover, the
changelog is copied from the mirror's source. model/saved_state.py explains the rest.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import reduce
from typing import Any, Final, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.client.deadline import Deadline, now_ms
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.routing import Cluster
from logctl.client.topic_table import create_table
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, Unreachable, UsageError
from logctl.services.mirror.admin.finding import kept_source, read_mirror
from logctl.services.sql.admin.definitions.plans import QUERY
from logctl.services.sql.admin.definitions.store import committed_records
from logctl.services.sql.model.definitions import InheritedState, QueryDefinition, query_document, query_from
from logctl.services.sql.model.saved_state import (
    CHANGELOG_SETTINGS,
    EntriesMissing,
    digest_seed,
    joined_entries,
    next_digest,
)
from logctl.services.sql.model.status import BROKER_TIME
from logctl.wire import errors
from logctl.wire.records import NewRecord

WITHOUT_STATE: Final = "preview a restart with --from earliest, which computes the results again"


class TransferStateArguments(TypedDict):
    successor: dict[str, Any]
    from_mirror: str | None


def is_in_reach(session: Session, state: InheritedState, mirror: str | None) -> bool:
    """Return whether this user can read the state's changelog, on this cluster or on the source of the mirror."""
    topic, deadline = state.changelog_topic, session.deadline
    try:
        if _has_topic(session.cluster, topic, deadline):
            return True
        return mirror is not None and _has_topic(_source(session, mirror), topic, deadline)
    except AccessDenied, OperationFailed:
        return False


def transfer_plan(session: Session, successor: QueryDefinition, mirror: str | None) -> Plan:
    """Plan the step. `mirror`: the mirror whose source has the changelog. Raises if the changelog is out of reach."""
    assert successor.inherited is not None
    topic = successor.inherited.changelog_topic
    if _has_topic(session.cluster, topic, session.deadline):
        sentence = f"verify the state in topic {topic}"
    elif mirror is None:
        raise OperationFailed(
            f"the query's state is in topic {topic}, which does not exist",
            f"restore that topic from the same backup as the inputs; {WITHOUT_STATE}",
        )
    elif _has_topic(_source(session, mirror), topic, session.deadline):
        sentence = f"copy the state in topic {topic} from the source of mirror {mirror}, and verify it"
    else:
        message = f"the query's state was in topic {topic}, which the source of mirror {mirror} no longer has"
        raise OperationFailed(message, WITHOUT_STATE)
    arguments = TransferStateArguments(successor=query_document(successor), from_mirror=mirror)
    return Plan("", steps=(Step(transfer_state.name, sentence, arguments, about=(Resource(QUERY, successor.id),)),))


@action("definition.transfer_state")
def transfer_state(session: Session, arguments: TransferStateArguments, dry: bool) -> Outcomes:
    """Copy the changelog unless this cluster has all of it. Readers skip the records that a repetition doubles."""
    successor, mirror = query_from(arguments["successor"]), arguments["from_mirror"]
    assert successor.inherited is not None
    if dry:
        return {}
    topic = successor.inherited.changelog_topic
    damage = _damage(session, successor)
    if damage and mirror is not None:
        _copy(session, _source(session, mirror), topic)
        damage = _damage(session, successor)
    if damage:
        raise OperationFailed(f"the query's state in topic {topic} cannot be used: {damage}", WITHOUT_STATE)
    return {}


def _has_topic(cluster: Cluster, topic: str, deadline: Deadline) -> bool:
    """Return whether the topic exists. Raises AccessDenied."""
    [found] = cluster.refresh(deadline, (topic,)).topics
    if found.error_code == errors.TOPIC_AUTHORIZATION_FAILED:
        raise AccessDenied(
            f"keeping the query's state needs Read on topic {topic}, and after a failover also Create and Write",
            f"ask an administrator to run the restart; {WITHOUT_STATE}",
        )
    return bool(found.error_code != errors.UNKNOWN_TOPIC_OR_PARTITION)


def _source(session: Session, mirror: str) -> Cluster:
    definition = read_mirror(session.cluster, mirror, session.deadline).definition
    patience = session.deadline.at_most(session.deadline.left_s / 3)
    try:
        return kept_source(session.until(patience), definition, None).cluster
    except (UsageError, Unreachable, DeadlineExceeded) as error:
        raise OperationFailed(
            f"the query's state is on the source of mirror {mirror}: {error.message}",
            f"repeat the restart on a machine that reaches {definition.source}; {WITHOUT_STATE}",
        ) from None


def _records(session: Session, cluster: Cluster, topic: str) -> Iterator[tuple[bytes, bytes]]:
    """Yield the keys and values. The session's timeout applies to each record, because a state can be large."""
    for record in committed_records(cluster, topic, session.deadline):
        session.deadline.renew()
        yield bytes(record.key or b""), bytes(record.value or b"")


def _damage(session: Session, successor: QueryDefinition) -> str | None:
    """Return why this cluster's changelog does not give the inherited state; None if it does."""
    state = successor.inherited
    assert state is not None
    records = _records(session, session.cluster, state.changelog_topic)
    entries = joined_entries(records, state.first_step, state.last_step)
    try:
        digest = reduce(next_digest, entries, digest_seed(state.query_id, successor))
    except EntriesMissing as error:
        return str(error)
    return None if digest == state.digest else "its records are not those that the query wrote"


def _copy(session: Session, source: Cluster, topic: str) -> None:
    create_table(session.cluster, topic, session.deadline, CHANGELOG_SETTINGS, preferred=BROKER_TIME)
    producer = Producer(session.cluster, topic, ProduceOptions(timeout_s=session.timeout_s), now_ms)
    producer.open(session.deadline)
    for number, (key, value) in enumerate(_records(session, source, topic), 1):
        producer.add(NewRecord(key, value), number, 0)
    producer.flush()
    for failure in producer.tally.failures:
        raise OperationFailed(f"cannot copy the query's state to topic {topic}: {failure}")
    session.deadline.renew()
