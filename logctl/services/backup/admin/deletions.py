"""Saves a topic in the configured store before its records are deleted, and plans the undo of such a deletion.

The point does not exist when the deletion is planned. The step and its undo therefore share a label, which the point
gets. When the undo is planned, its step is replaced with an ordinary restore of that point.

Only logctl's brokers close a topic for its deletion. Apache Kafka can give a deleted topic's settings to a later topic
of that name, which would then refuse writes. An open topic is deleted only if it got no record since its save.
"""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NotRequired, TypedDict

from logctl.admin.changes.action import trimmed_topics
from logctl.admin.changes.consequence import NOT_UNDONE, Consequence, distinct, warning
from logctl.admin.changes.events import Event, RunningAction
from logctl.admin.changes.operation import SAVE_FIRST, DeletionBackup, Plan, Step, Undo
from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import BACKUP_STORE_VARIABLE, ClusterTarget
from logctl.admin.groups.hidden import describes_all_groups
from logctl.admin.journal.shared_actions import AUTHOR_SAVES
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import join_names, with_noun
from logctl.admin.restoring.closing import (
    RETRIED,
    check_still_closed,
    refused_markers,
    replace_settings,
    shut_out_producers,
)
from logctl.admin.restoring.target import awaited_topic
from logctl.admin.topics.seals import own_settings
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topic_writers import growing_topics
from logctl.admin.topics.topics import TopicSelection
from logctl.client.admin.builds import honour_closed_topics
from logctl.client.deadline import Deadline
from logctl.client.names import TEAM_TOPICS
from logctl.client.positions import ranges
from logctl.common.advice import Command, advising
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError, NotFound, OperationFailed
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups
from logctl.services.backup.admin.saved_namesakes import restore_from, saved_namesakes
from logctl.tier.location import url_of
from logctl.wire.closed_topics import is_restoring

_UNDELETE: Final = "backup-topic.restore"
_SWITCHED_OFF: Final = "LOGCTL_BACKUP=off: the records are not saved first"
_WITHOUT: Final = "to delete without a backup, set LOGCTL_BACKUP=off for the command"
_REOPEN_S: Final = 10.0
_UNSAVED: Final = "last-writes-unsaved"
_WATCH_S: Final = 0.5


class SavedDeletion(TypedDict):
    store: StoreLocation
    name: str
    label: str
    closes: NotRequired[bool]  # in a deletion: whether the topic is closed to producers before the last save
    brokers: NotRequired[list[int]]  # in an undo: the topic was kept on these brokers


def _is_switched_off() -> bool:
    return os.environ.get("LOGCTL_BACKUP", "").lower() in ("off", "no", "0")


def _deleted_topic(step: Step) -> str:
    """Return the topic whose records the step deletes without saving them, or ''."""
    if SAVE_FIRST in step.arguments:
        return ""
    if trimmed := trimmed_topics(step):
        return trimmed[0]
    return str(step.arguments["name"]) if step.action == "topic.delete" else ""


def with_saving(plan: Plan, session: Session) -> Plan:
    """Return the plan in which each deletion or trim first saves its topic. A plan of state files also warns of the
    saved records that its topics lack."""
    if plan.state_files:
        plan = plan._replace(consequences=distinct((*saved_namesakes(plan, session), *plan.consequences)))
    names = tuple(dict.fromkeys(filter(None, map(_deleted_topic, plan.steps))))
    if not names:
        return plan
    if _is_switched_off():
        return plan.with_consequences([warning("backup-switched-off", _SWITCHED_OFF)])
    from logctl.services.backup.admin.restore_settings import comeback_warnings

    try:
        location = StoreOptions().locate(session)
        url = open_backups(location, session).url
    except LogctlError as error:
        raise _not_saved(error) from error
    topics = observe_topics(session.cluster, SnapshotRequest(names), session.deadline).topics
    sizes = {}
    with suppress(LogctlError):
        measured = topic_sizes(session.cluster, TopicSelection(names, missing_ok=True), session.deadline)
        sizes = {topic.name: size_text(topic.total_bytes) for topic in measured.topics if topic.total_bytes is not None}

    unsaved = {name for name, topic in topics.items() if topic.internal and name not in TEAM_TOPICS}
    deleted = [_deleted_topic(step) for step in plan.steps if step.action == "topic.delete"]
    deleted = [name for name in deleted if name in topics and name not in unsaved]
    closed = _closable(session, deleted)

    def saving(step: Step) -> Step:
        name = _deleted_topic(step)
        if not name or name in unsaved:
            return step
        saved = SavedDeletion(store=location, name=name, label=os.urandom(8).hex())
        placed = _chosen_brokers(topics[name], session.cluster.brokers) if name in topics else []
        sentence = f"restore topic {name} with its records and groups from {url}"
        undo = Undo(_UNDELETE, sentence, {**saved, "brokers": placed} if placed else saved)
        if step.action == "topic.delete":
            saved = {**saved, "closes": name in closed}
        return step._replace(
            sentence=f"save topic {name} ({sizes.get(name, 'size unknown')}) in {url}, then {step.sentence}",
            arguments={**step.arguments, SAVE_FIRST: saved},
            undo=undo if step.action == "topic.delete" else None,
        )

    warnings = [*_closing_warnings(session, deleted, closed), *comeback_warnings(session, deleted)]
    warnings += _hidden_group_warnings(session, deleted)
    return plan._replace(steps=tuple(map(saving, plan.steps))).with_consequences(warnings)


def _hidden_group_warnings(session: Session, deleted: Sequence[str]) -> Iterator[Consequence]:
    if deleted and not describes_all_groups(session.cluster, session.deadline):
        message = (
            "the offsets of groups that you may not describe are not saved, so after an undo those groups skip or "
            f"replay the records of {join_names(deleted)}"
        )
        advice = f"an administrator's {Command('backup create')} saves them"
        yield warning("hidden-groups-unsaved", message, advice, topics=list(deleted))


def _chosen_brokers(topic: Topic, running: Collection[int]) -> list[int]:
    """Return the topic's brokers if the topic has replicas enough for all running brokers, and yet avoids some."""
    replicas = [broker for partition in topic.partitions for broker in partition.replicas]
    avoids_some = len(replicas) >= len(running) and set(replicas) < set(running)
    return sorted(set(replicas)) if avoids_some else []


def _closable(session: Session, names: Sequence[str]) -> list[str]:
    """Return the topics that this user can close to producers."""
    if not (names and honour_closed_topics(session.cluster, session.deadline)):
        return []
    refused = refused_markers(session.cluster, names, "deletion", session.deadline)
    return [name for name in names if name not in refused]


def _closing_warnings(session: Session, deleted: Sequence[str], closed: list[str]) -> Iterator[Consequence]:
    if closed:
        message = f"writes to {join_names(closed)} are refused from the last save on, so that no record is lost"
        yield warning("deletion-closes-topics", f"{message}: {RETRIED}", topics=closed)
    written = []
    with suppress(LogctlError):  # the save reports a partition that cannot be read
        written = sorted(growing_topics(session, set(deleted).difference(closed), _WATCH_S))
    if written:
        message = f"producers are writing to {with_noun('topic', written)}, so their last records would be in no backup"
        yield warning(_UNSAVED, message, "stop the producers first", topics=written)


def save_first(session: Session, saved: SavedDeletion, deletion: RunningAction) -> RunningAction:
    """Save the topic, and then run its deletion or trim. Raises OperationFailed unless the store has its records and
    groups. A closed topic is reopened unless it may have been deleted."""
    if _is_switched_off():
        session.front_end.warn(_SWITCHED_OFF)
        return (yield from deletion)
    saving, may_be_deleted = _Saving(session, saved), False
    try:
        yield from saving.events()
        outcomes = yield from deletion
        may_be_deleted = not any(outcomes.values())
    except DeadlineExceeded:
        may_be_deleted = True
        raise
    finally:
        if not may_be_deleted:
            saving.reopen()
    return outcomes


class _Saving:
    """Saves a topic while producers write, closes the topic, and saves the records and commits that came meanwhile."""

    def __init__(self, session: Session, saved: SavedDeletion) -> None:
        self._session, self._saved, self._name = session, saved, saved["name"]
        self._before_closing: Topic | None = None
        self._closed: Topic | None = None

    def events(self) -> Iterator[Event]:
        from logctl.services.backup.admin.create import CreateArguments, PointRun

        session, saved, name = self._session, self._saved, self._name
        arguments = CreateArguments(store=saved["store"], topics=[name], full=False, schemas=False)
        try:
            for is_first in (True, False):
                run = PointRun(session, arguments, saved["label"], rereads=is_first)
                point = yield from run.events()
                if is_first and saved.get("closes") and honour_closed_topics(session.cluster, session.deadline):
                    self._before_closing = awaited_topic(session.cluster, name, session.deadline)
                    self._closed = shut_out_producers(session.cluster, name, "deletion", session.deadline)
                reading = run.source.moved_groups(name)
                now = ranges(session.cluster, run.ranges, False, session.deadline)
                if self._closed:
                    check_still_closed(session.cluster, self._closed, session.deadline)
                is_written = any(now[place].end > end for place, (_, end) in run.ranges.items())
                if not (is_written or reading):
                    break
            if is_written and "closes" in saved and _UNSAVED not in session.allowed:
                raise OperationFailed(
                    f"producers still write to topic {name}", f"stop the producers first, or add --allow {_UNSAVED}"
                )
            if reading:
                session.front_end.warn(
                    f"the last commits of {with_noun('group', reading)} are not in the backup; after a restore, "
                    "the consumers read those records again, and an exactly-once application repeats their results"
                )
        except Cancelled:
            raise
        except LogctlError as error:
            raise _not_saved(error) from error
        session.front_end.note(f"saved topic {name} in backup point {point['id']}")

    def reopen(self) -> None:
        """Take the closing back. A topic that a restore had marked before stays closed."""
        if self._before_closing is None:
            return
        cluster, deadline, before = self._session.cluster, Deadline(_REOPEN_S), self._before_closing.configs or {}
        try:
            topic = observe_topics(cluster, SnapshotRequest((self._name,), configs=True), deadline).topics.get(
                self._name
            )
            if topic and topic.topic_id == self._before_closing.topic_id:
                wanted = before if is_restoring(before) else own_settings(cluster, topic)
                replace_settings(cluster, topic, wanted, deadline)
        except LogctlError as error:
            self._session.front_end.warn(
                f"topic {self._name} may still be closed to producers: {error.message}; run {Command('cluster health')}"
            )


def _not_saved(error: LogctlError) -> OperationFailed:
    hint = "; ".join(filter(None, (error.hint, _WITHOUT)))
    return OperationFailed(f"the records cannot be saved, and are not deleted: {error.message}", hint)


def saved_hint(steps: Sequence[Step], target: ClusterTarget, own_store: str | None) -> str:
    """Return the commands that restore what the steps have saved: deleted topics in place, trimmed topics as copies."""
    with advising(target):
        if any(SAVE_FIRST in step.arguments for step in steps):
            return _hint_by_labels(steps)
        return _hint_without_labels(steps, own_store)


def _any_point_hint() -> str:
    return f"look for a point with {Command('backup list')}, and run {Command('backup restore --point ID --as NAME')}"


def _hint_by_labels(steps: Sequence[Step]) -> str:
    from logctl.services.backup.admin.successors import undo_source

    deletions: list[SavedDeletion] = [step.arguments[SAVE_FIRST] for step in steps if SAVE_FIRST in step.arguments]
    found, location = {}, deletions[0]["store"]
    with suppress(LogctlError):
        store = open_backups(location, None)
        points = store.points().points
        labelled = {point["deletion"]: point for point in points}
        for saved in deletions:
            if point := labelled.get(saved["label"]):
                found[saved["name"]] = undo_source(store, points, point, saved["name"])["base"]
    if found and all(step.action == "topic.delete" for step in steps):
        from logctl.services.backup.admin.restore_advice import replace_hint

        return replace_hint(restore_from(location, found, max(found.values()), "--replace"))
    commands = [str(restore_from(location, [name], point, "--as", "NAME")) for name, point in found.items()]
    if not commands:
        return _any_point_hint()
    return f"restore the saved records into a new topic with {join_names(commands)}"


def _hint_without_labels(steps: Sequence[Step], own_store: str | None) -> str:
    """Return the commands for steps that name no point: those of another machine, and deletions that saved nothing.
    Only the operator's own store is searched, because another machine's plan may be forged."""
    is_saved = any(step.arguments.get(AUTHOR_SAVES) for step in steps)
    deleted = {_deleted_topic(step): step.arguments.get("id") for step in steps if not trimmed_topics(step)}
    commands = _last_point_commands(deleted, own_store) if own_store else {}
    hints = []
    if commands:
        records = "the saved records" if is_saved else "the records of the last backup"
        typed = " and ".join(map(str, commands.values()))
        hints.append(f"to bring back {records}, run {typed}")
    if missing := [word for name in deleted if name not in commands for word in ("--topic", name)]:
        store = "a backup store that has the topic, if there is such a store"
        if is_saved:
            store = (
                f"the store in which the plan's author has saved the records ({Command('audit show')} names that store)"
            )
        command = Command(t"backup restore {missing}")
        hints.append(f"set {BACKUP_STORE_VARIABLE} to {store}, and run {command}")
    if any(trimmed_topics(step) for step in steps):
        hints.append(f"for trimmed records, in the store that {Command('audit show')} names, {_any_point_hint()}")
    return "; ".join(hints)


def _last_point_commands(topic_ids: Mapping[str, str | None], url: str) -> dict[str, Command]:
    """Return, by name, the command that restores the last point of each topic that the store has with this id."""
    from logctl.services.backup.admin.successors import undo_source

    commands = {}
    with suppress(LogctlError):
        location = StoreLocation(url=url_of(url), settings={})
        store = open_backups(location, None)
        points = store.points().points
        for name, topic_id in topic_ids.items():
            if own := [point for point in points if topic_id and point["topics"].get(name) == topic_id]:
                point_id = undo_source(store, points, own[-1], name)["base"]
                commands[name] = restore_from(location, [name], point_id)
    return commands


def with_restores(plan: Plan, session: Session) -> Plan:
    """Return the plan in which each undo of a deletion is the restore of the deletion's point."""
    from logctl.services.backup.admin.restore_advice import replace_command
    from logctl.services.backup.admin.restore_topic import TopicOptions, TopicPlanner
    from logctl.services.backup.admin.service_topics import service_plans
    from logctl.services.backup.admin.successors import namesake_warnings, points_until, undo_source

    steps: list[Step] = []
    changes, warnings = {change.resource: change for change in plan.changes}, list[Consequence]()
    for step in plan.steps:
        if step.action != _UNDELETE or "label" not in step.arguments:
            steps.append(step)
            continue
        name, store = step.arguments["name"], open_backups(step.arguments["store"], session)
        stored = store.points().points
        points = [point for point in stored if point["deletion"] == step.arguments["label"]]
        if not points:
            message = f"the point from before the deletion of topic {name} was pruned from {store.url}, or is damaged"
            raise NotFound(message, f"look for other points with {Command(t'backup list --topic {name}')}")
        command = partial(replace_command, session, step.arguments["store"])
        source = undo_source(store, stored, points[-1], name)
        namesakes = namesake_warnings(store, points_until(stored, points[-1]), source, command)
        planner = TopicPlanner(session, store, source, TopicOptions())
        restore = planner.plan(step.arguments["store"])
        steps += restore.steps
        if brokers := ",".join(map(str, step.arguments.get("brokers", ()))):
            warnings.append(
                warning(
                    "restore-places-anew",
                    f"the cluster places topic {name} anew; to return the topic to its former brokers, then run "
                    f"{Command(t'reassign execute --topic {name} --to-brokers {brokers}')}",
                    topic=name,
                )
            )
        changes |= {change.resource: change for change in restore.changes}
        warnings += (entry._replace(kind=NOT_UNDONE) for entry in planner.left_out)
        warnings += (entry for entry in restore.consequences if entry not in planner.left_out)
        warnings += namesakes
        service_plans(session, store, [restore], warnings, is_foreign=False)
        plan = plan._replace(summary=plan.summary + restore.summary).allowing(*restore.allowed)
    return plan._replace(steps=tuple(steps), changes=tuple(changes.values())).with_consequences(warnings)


DELETION_BACKUP: Final = DeletionBackup(with_saving, save_first, saved_hint)
