"""Saves a topic in the context's store before its records are deleted, and plans the undo of such a deletion.

The point does not exist when the deletion is planned. The step and its undo therefore share a label, which the point
gets. When the undo is planned, its step is replaced with an ordinary restore of that point.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from contextlib import suppress
from typing import Final, TypedDict

from logctl.admin.changes.events import Event
from logctl.admin.changes.operation import SAVE_FIRST, DeletionBackup, Plan, Step, Undo
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.topics.sizes import topic_sizes
from logctl.admin.topics.topics import TopicSelection
from logctl.admin.wording import listed
from logctl.client.positions import ranges
from logctl.common.errors import Cancelled, LogctlError, NotFound, OperationFailed
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups

_UNDELETE: Final = "backup-topic.restore"
_SWITCHED_OFF: Final = "LOGCTL_BACKUP=off: the records are not saved first"
_WITHOUT: Final = "to delete without a backup, set LOGCTL_BACKUP=off for the command"


class SavedDeletion(TypedDict):
    store: StoreLocation
    name: str
    label: str


def _is_switched_off() -> bool:
    return os.environ.get("LOGCTL_BACKUP", "").lower() in ("off", "no", "0")


def _deleted_topic(step: Step) -> str:
    """Return the topic whose records the step deletes without saving them, or ''."""
    if SAVE_FIRST in step.arguments:
        return ""
    if trimmed := step.trimmed_topics:
        return trimmed[0]
    return str(step.arguments["name"]) if step.action == "topic.delete" else ""


def with_saving(plan: Plan, session: Session) -> Plan:
    """Return the plan in which each deletion or trim first saves its topic."""
    names = tuple(dict.fromkeys(filter(None, map(_deleted_topic, plan.steps))))
    if not names:
        return plan
    if _is_switched_off():
        return plan._replace(warnings=(*plan.warnings, _SWITCHED_OFF))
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

    def saving(step: Step) -> Step:
        name = _deleted_topic(step)
        if not name or (name in topics and topics[name].internal):
            return step
        saved = SavedDeletion(store=location, name=name, label=os.urandom(8).hex())
        undo = Undo(_UNDELETE, f"restore topic {name} with its records and groups from {url}", saved)
        return step._replace(
            sentence=f"save topic {name} ({sizes.get(name, 'size unknown')}) in {url}, then {step.sentence}",
            arguments={**step.arguments, SAVE_FIRST: saved},
            undo=undo if step.action == "topic.delete" else None,
        )

    return plan._replace(steps=tuple(map(saving, plan.steps)))


def save_first(session: Session, saved: SavedDeletion) -> Iterator[Event]:
    """Save the topic. Raises OperationFailed unless the store then has its records and groups."""
    from logctl.services.backup.admin.create import CreateArguments, PointRun

    if _is_switched_off():
        session.front_end.warn(_SWITCHED_OFF)
        return
    name = saved["name"]
    arguments = CreateArguments(store=saved["store"], topics=[name], full=False, schemas=False)
    try:
        for is_first in (True, False):  # the second, short run saves what was written during the first
            run = PointRun(session, arguments, saved["label"], rereads=is_first)
            point = yield from run.events()
            now = ranges(session.cluster, run.ranges, False, session.deadline)
            if all(now[place].end <= end for place, (_, end) in run.ranges.items()):
                break
        else:
            session.front_end.warn(f"producers still write to topic {name}; their last records are not in the backup")
    except Cancelled:
        raise
    except LogctlError as error:
        raise _not_saved(error) from error
    session.front_end.note(f"saved topic {name} in backup point {point['id']}")


def _not_saved(error: LogctlError) -> OperationFailed:
    return OperationFailed(f"the records cannot be saved, and are not deleted: {error.message}", _WITHOUT)


def saved_hint(deletions: Sequence[SavedDeletion]) -> str:
    """Return the commands that restore the points of a plan's deletions under other names."""
    point_ids = {}
    with suppress(LogctlError):
        point_ids = {
            point["deletion"]: point["id"] for point in open_backups(deletions[0]["store"], None).points().points
        }
    commands = [
        f"`logctl backup restore --topic {saved['name']} --point {point_ids[saved['label']]} --as NAME`"
        for saved in deletions
        if saved["label"] in point_ids
    ]
    if not commands:
        return "look for a point with `logctl backup list`, and run `logctl backup restore --point ID --as NAME`"
    return f"restore the saved records into a new topic with {listed(commands)}"


def with_restores(plan: Plan, session: Session) -> Plan:
    """Return the plan in which each undo of a deletion is the restore of the deletion's point."""
    from logctl.services.backup.admin.application_warnings import application_warnings
    from logctl.services.backup.admin.restore_topic import TopicOptions, TopicPlanner
    from logctl.services.backup.admin.successors import undo_source

    steps: list[Step] = []
    changes, warnings = {change.resource: change for change in plan.changes}, list(plan.warnings)
    for step in plan.steps:
        if step.action != _UNDELETE or "label" not in step.arguments:
            steps.append(step)
            continue
        name, store = step.arguments["name"], open_backups(step.arguments["store"], session)
        stored = store.points().points
        points = [point for point in stored if point["deletion"] == step.arguments["label"]]
        if not points:
            message = f"the point from before the deletion of topic {name} was pruned from {store.url}, or is damaged"
            raise NotFound(message, f"look for other points with `logctl backup list --topic {name}`")
        source, namesakes = undo_source(store, stored, points[-1], name)
        planner = TopicPlanner(session, store, source, TopicOptions())
        restore = planner.plan(step.arguments["store"])
        steps += restore.steps
        changes |= {change.resource: change for change in restore.changes}
        warnings += [*restore.warnings, *namesakes, *application_warnings(session, store, restore.steps)]
    return plan._replace(steps=tuple(steps), changes=tuple(changes.values()), warnings=tuple(warnings))


DELETION_BACKUP: Final = DeletionBackup(with_saving, save_first, saved_hint)
