"""What a restore means for applications and services: the event of its topics, and the topics that it leaves out."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names
from logctl.admin.restoring.replaced import ReplacedTopics, RestoredTopic, service_consequences, service_precautions
from logctl.client.names import RULES_TOPIC
from logctl.client.service_records import SERVICE_FORMATS, customary_format
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.backup.admin.restore_target import existing_topic
from logctl.services.backup.admin.saved_records import saved_batches, saved_records
from logctl.services.backup.model.points import SavedTopic, extents_of
from logctl.services.backup.model.selection import select_topic
from logctl.services.backup.model.store import BackupStore
from logctl.services.sql.admin.definitions.store import read_definitions
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.status import STATUS_TOPIC

_PIPELINE_PARTS: Final = {
    "sql definitions": "the SQL queries",
    "sql changelog": "the queries' state",
    "config": "the connectors",
    "offset": "the offsets of source connectors",
}
"""By the role of a service's topic."""


def service_plans(
    session: Session, store: BackupStore, plans: Sequence[Plan], warnings: list[Consequence], *, is_foreign: bool
) -> list[Plan]:
    """Return the services' plans for the time after the topics, and add their warnings. A topic that is only compared
    changes nothing for a service."""
    written = (plan for plan in plans if all(entry.kind != "restore-only-compares" for entry in plan.consequences))
    if not (steps := [step for plan in written for step in plan.steps]):
        return []
    event = _event(store, steps, is_foreign=is_foreign)
    warnings += (*_transaction_warnings(store, steps), *service_consequences(session, event))
    return service_precautions(event)


def _event(store: BackupStore, steps: Sequence[Step], *, is_foreign: bool) -> ReplacedTopics:
    """Return the event of the steps that restore topics."""
    saved = {
        step.arguments["source"]["topic"]: select_topic(step.arguments["source"], store.index).saved for step in steps
    }
    groups = {group for step in steps for group in step.arguments["groups"]}
    names = {step.arguments["source"]["topic"]: step.arguments["topic"]["name"] for step in steps}
    return ReplacedTopics(
        names=names,
        roles={name: role for name, topic in saved.items() if (role := _saved_role(name, topic))},
        newest_values=lambda name: _newest_values(store, saved[name]),
        moves_group=groups.__contains__,
        is_complete=False,
        is_foreign=is_foreign,
        restored={names[name]: _restored(topic, groups) for name, topic in saved.items()},
    )


def _transaction_warnings(store: BackupStore, steps: Sequence[Step]) -> Iterator[Consequence]:
    """Yield a warning if groups get offsets, and transactions have written the last records of restored topics."""
    outputs = [
        step.arguments["topic"]["name"]
        for step in (steps if any(step.arguments["groups"] for step in steps) else ())
        if _ends_with_transactions(store, select_topic(step.arguments["source"], store.index).saved)
    ]
    if outputs:
        message = (
            f"transactions wrote to {join_names(outputs, 10)}, and the groups' offsets were saved before the "
            "records: if the writer was not an earlier restore but an exactly-once application that ran during "
            "the backup, that application repeats its last transactions, and writes their results twice"
        )
        yield warning("transactions-repeated", message, topics=outputs)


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


def _newest_values(store: BackupStore, topic: SavedTopic) -> dict[bytes, bytes]:
    """Return the last saved value of each key that was not deleted."""
    newest = {bytes(record.key or b""): record.value for record in saved_records(store, extents_of([topic]))}
    return {key: bytes(value) for key, value in newest.items() if value}


def _restored(topic: SavedTopic, groups: Collection[str]) -> RestoredTopic:
    firsts = (
        min((extent["first_offset"] for extent in partition["extents"]), default=partition["end_offset"])
        for partition in topic["partitions"]
    )
    saved = topic["groups"].items()
    commits = {name: [metadata for _, _, metadata in group["offsets"]] for name, group in saved if name in groups}
    policy = topic["effective"].get("cleanup.policy")
    return RestoredTopic(topic["id"], policy, tuple(firsts), any(extents_of([topic])), commits)
