"""Warns of the applications that cannot simply continue on restored topics."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Step
from logctl.admin.changes.snapshot import topics_of
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names, with_noun
from logctl.client.names import RULES_TOPIC
from logctl.client.service_records import SERVICE_FORMATS, customary_format
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.backup.admin.restore_target import existing_topic
from logctl.services.backup.admin.saved_records import saved_batches, saved_records
from logctl.services.backup.model.points import SavedTopic, extents_of
from logctl.services.backup.model.selection import select_topic
from logctl.services.backup.model.store import BackupStore
from logctl.services.mirror.admin.connector_effects import (
    registry_changes,
    registry_urls,
    stale_offsets_warning,
    stored_connectors,
)
from logctl.services.sql.admin.definitions.new_queries import record_ranges
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.admin.queries.positions import committed_offsets, has_saved_state
from logctl.services.sql.admin.queries.recomputing import input_histories, recovery_advice
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition, SqlDefinitions
from logctl.services.sql.model.input_history import InputHistory
from logctl.services.sql.model.mirrored import restart_start
from logctl.services.sql.model.saved_state import saved_state
from logctl.services.sql.model.status import STATUS_TOPIC

_PIPELINE_PARTS: Final = {
    "sql definitions": "the SQL queries",
    "sql changelog": "the queries' state",
    "config": "the connectors",
    "offset": "the offsets of source connectors",
}
"""By the role of a service's topic."""


def application_warnings(session: Session, store: BackupStore, steps: Sequence[Step]) -> Iterator[Consequence]:
    """Yield the warnings for the steps that restore topics."""
    topics = {
        step.arguments["topic"]["name"]: select_topic(step.arguments["source"], store.index).saved for step in steps
    }
    has_groups = any(step.arguments["groups"] for step in steps)
    if has_groups and (outputs := [name for name, topic in topics.items() if _ends_with_transactions(store, topic)]):
        yield (
            warning(
                "transactions-repeated",
                f"transactions wrote to {join_names(outputs, 10)}, and the groups' offsets were saved before the "
                f"records: if the writer was not an earlier restore but an exactly-once application that ran during "
                f"the backup, that application repeats its last transactions, and writes their results twice",
                topics=outputs,
            )
        )
    if topics:
        groups = {step.arguments["topic"]["name"]: step.arguments["groups"] for step in steps}
        session.deadline.renew()
        try:
            yield from _query_warnings(session, store, topics, groups)
        except (AccessDenied, OperationFailed, DeadlineExceeded) as error:
            yield warning("unknown", f"cannot check whether SQL queries use the restored topics: {error.message}")
    for name, topic in topics.items():
        role = _saved_role(name, topic)
        if role == "config":
            yield from _connector_warnings(session, store, topic)
        elif role == "offset":
            yield from _source_offset_warnings(session, store, topic)


def service_topic_warnings(
    session: Session, topics: Mapping[str, SavedTopic], command: Callable[[Sequence[str]], Command]
) -> Iterator[Consequence]:
    """Yield at most three warnings about the topics that a restore leaves out, because they hold a service's state.
    `command` returns the command that restores the given topics with this restore's options."""
    reasons = {name: topic["service"] for name, topic in topics.items()}
    roles = {name: role for name, topic in topics.items() if (role := _lacking_role(session, name, topic))}
    if roles:
        lacking = " and ".join(text for role, text in _PIPELINE_PARTS.items() if role in roles.values())
        is_counted = "offset" in roles.values() and (DEFINITIONS_TOPIC in roles or _has_queries(session))
        counting = ", and SQL queries that read a connector's topics as streams would count them again" * is_counted
        yield (
            warning(
                "pipeline-not-restored",
                f"this restore leaves out {lacking}; without them, new queries and connectors would write earlier "
                f"records again{counting}. After this restore, and before you apply SQL scripts or start a Connect "
                f"worker, run {command(list(roles))}",
                topics=list(roles),
            )
        )
    if RULES_TOPIC in reasons:
        yield (
            warning(
                "service-topics-not-restored",
                "the team's journal and rules are not restored; on a new cluster, run "
                f"{Command('audit share --rules FILE')}, and adopt hotfixes in the state files before a job runs",
                topics=[RULES_TOPIC],
            )
        )
    others = [name for name in reasons if name not in (RULES_TOPIC, STATUS_TOPIC, *roles)]
    if len(others) == 1:
        yield warning(
            "service-topics-not-restored",
            f"topic {others[0]} is restored only with --topic {others[0]}: {reasons[others[0]]}",
            topics=others,
        )
    elif others:
        yield warning(
            "service-topics-not-restored",
            f"restored only with --topic NAME, because they hold the state of services: {', '.join(others)}",
            topics=others,
        )


def _has_queries(session: Session) -> bool:
    """Return whether the cluster is known to have SQL queries."""
    try:
        return bool(read_definitions(session.cluster, session.deadline).queries)
    except AccessDenied, OperationFailed, DeadlineExceeded:
        return False


def _lacking_role(session: Session, name: str, topic: SavedTopic) -> str | None:
    """Return the role of a saved topic that is in _PIPELINE_PARTS, unless the cluster still has that topic."""
    role = _saved_role(name, topic)
    if role not in _PIPELINE_PARTS or not any(extents_of([topic])):
        return None
    existing = existing_topic(session, name)
    return None if existing and existing.id_text == topic["id"] else role


def _saved_role(name: str, topic: SavedTopic) -> str | None:
    """Return the role of a service's topic: as the backup has recognised it, or else as the name suggests."""
    formats = (entry for entry in SERVICE_FORMATS if entry.text in (topic.get("service") or ""))
    known = next(formats, None) or customary_format(name)
    return None if known is None else known.role


def _ends_with_transactions(store: BackupStore, topic: SavedTopic) -> bool:
    newest = sorted(extents_of([topic]), key=lambda extent: extent["object"])[-1:]
    return any(batch.header.is_transactional for batch in saved_batches(store, newest))


def _connector_warnings(session: Session, store: BackupStore, topic: SavedTopic) -> Iterator[Consequence]:
    """Yield a warning for the connectors in a config topic that start with a worker, and one for each connector that
    names another registry than this cluster's."""
    connectors, halted = stored_connectors(_newest_values(store, topic))
    if running := [name for name in connectors if name not in halted]:
        yield (
            warning(
                "connectors-start-with-worker",
                f"the first Connect worker starts {with_noun('connector', running, 10)} at once, with the saved "
                "settings, so a sink writes to the same external system as before; if the original cluster is still in "
                "use, as in a drill, start no worker that can reach its external systems",
                connectors=running,
            )
        )
    for name, keys, command in registry_changes(connectors, registry_urls(session)):
        yield (
            warning(
                "connector-keeps-registry",
                f"connector {name} keeps the saved schema registry in {join_names(keys, 10)}; to use this cluster's "
                f"registry, run {command} once the worker runs",
                connectors=[name],
            )
        )


def _source_offset_warnings(session: Session, store: BackupStore, topic: SavedTopic) -> Iterator[Consequence]:
    """Yield a warning for each source connector that has offsets in an offset topic."""
    names = set()
    for key in _newest_values(store, topic):
        with suppress(ValueError, RecursionError):
            match json.loads(key):
                case [str(name), _] | {"payload": [str(name), _]}:
                    names.add(name)
    for name in sorted(names):
        yield stale_offsets_warning(name, "restored")


def _newest_values(store: BackupStore, topic: SavedTopic) -> dict[bytes, bytes]:
    """Return the last saved value of each key that was not deleted."""
    newest = {bytes(record.key or b""): record.value for record in saved_records(store, extents_of([topic]))}
    return {key: bytes(value) for key, value in newest.items() if value}


def _query_warnings(
    session: Session, store: BackupStore, topics: Mapping[str, SavedTopic], groups: Mapping[str, Sequence[str]]
) -> Iterator[Consequence]:
    """Yield a warning for the queries that use the topics. `groups`: those that get offsets, by topic."""
    try:
        definitions = _saved_definitions(store, topics) or read_definitions(session.cluster, session.deadline)
    except AccessDenied:  # also the answer of a cluster without SQL
        return
    queries = list(definitions.queries.values())
    if not queries:
        return
    existing, _ = topics_of(session.cluster, session.cluster.refresh(session.deadline, None))
    ids = {name: topic.id_text for name, topic in existing.items()}

    def other_topics(query: QueryDefinition) -> set[str]:
        return {name for name, known in query.topic_ids.items() if ids.get(name) != known}

    def has_records(name: str) -> bool:
        if name in topics:
            return any(extents_of([topics[name]]))
        return name in existing and any(end > first for first, end in record_ranges(session, existing[name]))

    def has_group(query: QueryDefinition, name: str) -> bool:
        if name in topics:
            return query.group_id in groups[name] and query.group_id in topics[name]["groups"]
        committed = committed_offsets(session.cluster, [query], session.deadline)[query.id]
        return any(topic == name for topic, _ in committed)

    def has_offsets(query: QueryDefinition) -> bool:
        """Return whether --from committed doubles no results. It reads an input without offsets from the beginning,
        which is right if that input or the result topic is empty."""
        streams = {relation.topic for relation in query.inputs if relation.kind == "STREAM"}
        reread = (name for name in streams & (other_topics(query) | topics.keys()) if not has_group(query, name))
        return not (any(map(has_records, reread)) and has_records(query.sink.topic))

    def has_state(query: QueryDefinition) -> bool:
        """Return whether all inputs are replaced, and a changelog belongs to their offsets."""
        is_replaced = set(query.input_topics) <= other_topics(query) | topics.keys()
        return is_replaced and has_records(query.changelog_topic) and _offsets_name_state(session, query, topics)

    changed = set(topics).union(*map(other_topics, queries if DEFINITIONS_TOPIC in topics else ()))
    if failing := [query for query in queries if any(topic in changed for _, topic in query.topic_rights)]:
        histories = input_histories(session, queries) | {name: _history(topic) for name, topic in topics.items()}
        starts = {
            query.id: restart_start(query, has_moved_offsets=has_offsets(query), has_state=has_state(query))
            for query in failing
        }
        advice = recovery_advice(failing, queries, histories, starts, "after the restore")
        yield (
            warning(
                "restore-fails-queries",
                f"these SQL queries will fail, because a query cannot continue on a restored topic: "
                f"{', '.join(query.id for query in failing)}",
                advice,
                queries=[query.id for query in failing],
            )
        )


def _offsets_name_state(session: Session, query: QueryDefinition, topics: Mapping[str, SavedTopic]) -> bool:
    """Return whether the query's offsets name a saved state once these topics are restored."""
    head = min(query.input_topics)
    if head not in topics:
        return has_saved_state(session.cluster, query, session.deadline)
    group = topics[head]["groups"].get(query.group_id)
    return group is not None and any(saved_state(query, metadata) for _, _, metadata in group["offsets"])


def _history(topic: SavedTopic) -> InputHistory:
    firsts = (
        min((extent["first_offset"] for extent in partition["extents"]), default=partition["end_offset"])
        for partition in topic["partitions"]
    )
    return InputHistory(topic["effective"].get("cleanup.policy"), tuple(firsts), topic["id"])


def _saved_definitions(store: BackupStore, topics: Mapping[str, SavedTopic]) -> SqlDefinitions | None:
    if DEFINITIONS_TOPIC not in topics:
        return None
    definitions = SqlDefinitions()
    for record in saved_records(store, extents_of([topics[DEFINITIONS_TOPIC]])):
        definitions.apply(record.key, record.value)
    return definitions
