"""Refuses an undo while a topic still has the temporary settings of the plan's killed step.

Those settings are not among the plan's changes, so an undo would neither see nor restore them.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import NamedTuple

from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.compaction.cleaner_settings import TopicSettings, triggers_in
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.recorded_clusters import refuse_other_cluster
from logctl.admin.listings.wording import join_names
from logctl.admin.team.temporary_settings import read_temporary_settings
from logctl.admin.topics.seals import closing_of
from logctl.admin.topics.trim_policy import open_trims
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed


class _Leftover(NamedTuple):
    sentence: str
    command: Command


def refuse_left_settings(record: JournalledPlan, session: Session) -> None:
    """Raise OperationFailed, with the commands that restore the settings, if the plan has left a topic closed for its
    deletion, or with the settings of a trim or a compaction trigger."""
    deleted = {
        step["arguments"]["name"]
        for number, step in enumerate(record.document["steps"])
        if step["action"] == "topic.delete" and number in record.steps and number not in record.done
    }
    altered = {*triggers_in([record]), *(topic for topic, _ in open_trims([record]))}
    if leftovers := list(_leftovers(record, session, deleted, altered)):
        commands = join_names([str(left.command) for left in leftovers], len(leftovers))
        raise OperationFailed(
            f"plan {record.plan_id} was not undone: {'; '.join(left.sentence for left in leftovers)}",
            f"restore the earlier settings with {commands}, then repeat the undo for any other steps",
        )


def _leftovers(
    record: JournalledPlan, session: Session, deleted: Collection[str], altered: Collection[str]
) -> Iterator[_Leftover]:
    if not (deleted or altered):
        return
    cluster = session.cluster
    snapshot = observe_topics(
        cluster, SnapshotRequest(tuple(sorted({*deleted, *altered})), configs=True), session.deadline
    )
    refuse_other_cluster(record.cluster_id, snapshot.cluster_id, f"plan {record.plan_id}")
    temporary = read_temporary_settings(cluster) if altered else None
    for name, topic in snapshot.topics.items():
        if name in deleted and (marker := closing_of(cluster, topic)) and marker.purpose != "restore":
            sentence = f"topic {name} is still closed for its deletion, and its producers get {marker.error_name}"
            if not marker.purpose:
                sentence += f" (this machine has no record of its earlier {' and '.join(marker.own)})"
            yield _Leftover(sentence, _setting_command(name, marker.own))
        for replaced in temporary.of(topic) if temporary else ():
            if replaced.plan_id == record.plan_id:
                # The resume of a trim would delete the records.
                command = _setting_command(name, replaced.own) if replaced.is_trim else Command(replaced.command)
                yield _Leftover(replaced.sentence, command)


def reopening_command(session: Session, topic: Topic) -> str:
    """Return the command that reopens a topic which is closed for its deletion; else ''. Raises LogctlError."""
    marker = closing_of(session.cluster, topic)
    if marker is None or marker.purpose != "deletion":
        return ""
    return _setting_command(topic.name, marker.own).line


def _setting_command(topic: str, own: TopicSettings) -> Command:
    """Return the command that gives the topic these settings; None stands for an inherited setting."""
    values = {name: value for name, value in own.items() if value is not None}
    unset = sorted(own.keys() - values.keys())
    if values:
        return find("config", "set").advised({"topic": [topic], "settings": values, "delete_config": unset})
    return find("config", "unset").advised({"topic": [topic], "settings": unset})
