"""What a copy needs from its topics, its group and the user's rights."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final

from logctl.admin.acls.rules import lacks_operation
from logctl.admin.changes.effect import Effect
from logctl.admin.changes.guard import rules_refusal
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource, SnapshotRequest, Topic, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import NAME_PREFIX, RecordCopy, transactional_id_of
from logctl.admin.copying.intent import intent_group
from logctl.admin.copying.progress import read_progress
from logctl.admin.listings.wording import with_noun
from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.configs import TopicSettings, topic_settings
from logctl.client.admin.groups import describe, group_operations, may_describe
from logctl.client.admin.transactions import is_id_hidden
from logctl.client.connection.link import NotOffered
from logctl.client.coordinators import Coordinators
from logctl.client.producing.transaction_requests import protocol_of
from logctl.client.service_topics import recognise_topics
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, StalePlan

ABSENT_ORIGIN: Final = "the origin does not exist"
_RESERVED_PREFIXES: Final = ("__", "_logctl")
_STREAMS_SUFFIXES: Final = ("-changelog", "-repartition")


def existing_topics(session: Session, names: Collection[str]) -> Mapping[str, Topic]:
    """Return those of the topics that exist. Raises the refusal of a topic."""
    snapshot = observe_topics(session.cluster, SnapshotRequest(tuple(names)), session.deadline)
    snapshot.raise_any_failure()
    return snapshot.topics


def known_settings(session: Session, names: Collection[str]) -> dict[str, TopicSettings]:
    """Return the settings of those topics that exist, and whose settings the user may read."""
    described = topic_settings(session.cluster, names, session.deadline)
    return {name: settings for name, settings in described.items() if isinstance(settings, TopicSettings)}


def internal_topics(session: Session, names: Collection[str]) -> dict[str, str]:
    """Return those of the topics that belong to Kafka, to logctl or to a service, each with the reason."""
    reserved = {name for name in names if name.startswith(_RESERVED_PREFIXES)}
    recognised = recognise_topics(session.cluster, {*names} - reserved, session.deadline)
    reasons = {name: topic.reason for name, topic in recognised.items() if topic.has_sign}
    return reasons | dict.fromkeys(reserved, "the name is reserved for internal topics")


def origin_obstacles(session: Session, names: Collection[str], source: str | None) -> dict[str, str]:
    """Return why dead letters cannot go to some of these origins. `source`: their topic, if it is in this cluster."""
    internal = {name for name in names if name.startswith(_RESERVED_PREFIXES) or name.endswith(_STREAMS_SUFFIXES)}
    require_right(session, "write", {*names} - internal - {source or ""}, "or select other dead letters with --header")
    topics = existing_topics(session, {*names} - internal)
    internal |= internal_topics(session, topics).keys()
    obstacles = {name: ABSENT_ORIGIN for name in names if name not in topics}
    obstacles |= {name: "the origin is the dead-letter topic itself" for name in names if name == source}
    return obstacles | dict.fromkeys(internal, "the origin is an internal topic")


def _lacking(session: Session, operation: str, topics: Collection[str]) -> list[str]:
    allowed = topic_operations(session.cluster, sorted(topics), session.deadline) if topics else {}
    return [name for name, operations in allowed.items() if lacks_operation(operations, operation)]


def require_right(session: Session, operation: str, topics: Collection[str], alternative: str = "") -> None:
    """Raise AccessDenied if the cluster reports that the user lacks the right. A read-only session only previews."""
    if not (operation == "write" and session.cluster.is_read_only) and (
        lacking := _lacking(session, operation, topics)
    ):
        grant = Command("acl grant", on=session.target)
        hint = ", ".join(filter(None, (f"ask an administrator to grant the right with {grant}", alternative)))
        raise AccessDenied(f"the copy needs {operation.title()} on {with_noun('topic', lacking)}", hint)


def _may_commit(session: Session, group: str) -> bool:
    cluster, deadline = session.cluster, session.deadline
    if operations := group_operations(cluster, group, deadline):
        return not lacks_operation(operations, "read")
    return may_describe(cluster, {min(cluster.brokers): [group]}, deadline).get(group, True)


def ledger_obstacle(session: Session, source: Session, group: str) -> str:
    """Return why the cluster cannot remember a copy in this group, or ''."""
    if source.cluster.cluster_id != session.cluster.cluster_id:
        return "a group cannot have offsets of another cluster's topic"
    return "" if _may_commit(session, group) else f"that needs Read on the groups with the prefix {NAME_PREFIX}"


def transaction_obstacle(session: Session, copy: RecordCopy) -> str:
    """Return why the copy cannot use transactions, or ''."""
    cluster, deadline = session.cluster, session.deadline
    if copy["source_cluster_id"] != cluster.cluster_id:
        return "a transaction cannot span two clusters"
    try:
        protocol_of(cluster, deadline)
    except NotOffered as error:
        return error.message
    needs = []
    if cluster.offers("DescribeTransactions") and is_id_hidden(cluster, transactional_id_of(copy), deadline):
        needs.append(f"Write on the transactional ids with the prefix {NAME_PREFIX}")
    if not _may_commit(session, intent_group(copy)):
        needs.append(f"Read on the groups with the prefix {NAME_PREFIX}")
    if copy["source_cluster"] and _lacking(session, "read", [copy["source"]]):
        needs.append(f"Read on topic {copy['source']}")
    return f"for transactions, this user needs {', and '.join(needs)}" if needs else ""


def check_group(source: Session, group: str) -> None:
    """Raise unless the copy can commit offsets for the group."""
    if not (source.cluster.is_read_only or _may_commit(source, group)):
        raise AccessDenied(f"--group needs Read on group {group}", "name a group that you may use, or omit --group")
    described = describe(Coordinators(source.cluster), {group: None}, source.deadline).groups.get(group)
    if described and (described.members or described.kind == "share"):
        state = "has members" if described.members else "is a share group"
        raise Declined(f"the copy cannot commit offsets for group {group}, which {state}", "name a group of its own")


def check_other_guard(source: Session, group: str) -> None:
    """Raise Declined if the guard or the rules of another source cluster forbid commits for the group."""
    from logctl.admin.rules.plan_check import rules_check
    from logctl.admin.rules.rules_file import broken_protections

    title = f"commit offsets for group {group} in the source's cluster"
    if (guard := source.cluster_guard()).level == "read-only":
        raise Declined(f"cannot {title}: context {guard.context} is read-only", "omit --group")
    plan = Plan(title, cluster_id=source.cluster.cluster_id)
    effects = [Effect(resource=Resource("group", group))]
    if refusal := rules_refusal(plan, rules_check(source, plan, lambda rules: broken_protections(rules, effects))):
        raise Declined(refusal.sentence, refusal.hint)


def check_topics(session: Session, source: Session, copy: RecordCopy) -> dict[str, str]:
    """Return the ids of the existing targets. Raises StalePlan unless the topics are those of the plan and of its
    earlier runs."""
    name, hint = copy["source"], f"run {Command('record copy')} to plan a new copy"
    topic = existing_topics(source, [name]).get(name)
    if source.cluster.cluster_id != copy["source_cluster_id"]:
        raise StalePlan(f"the source is no longer cluster {copy['source_cluster_id']}, as it was in the plan", hint)
    targets, progress = existing_topics(session, copy["targets"]), read_progress(copy)
    ids = {target.name: target.id_text for target in targets.values()}
    expected = copy["target_ids"] | (progress.target_ids if progress else {})
    gone = [target for target in expected if ids.get(target) != expected[target]]
    if gone := gone if topic and topic.id_text == copy["source_id"] else [name]:
        raise StalePlan(f"topic {gone[0]} was deleted after the copy was planned", hint)
    return ids
