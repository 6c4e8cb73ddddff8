"""Abandoned changes and playbook runs, and what killed compaction triggers have left.

These are causes without a check, so that they never close a gate of the change that finishes the work.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.session import Session
from logctl.admin.health.causes.authors import PlanReader
from logctl.admin.health.causes.closed_topics import reopening_remedies
from logctl.admin.health.causes.model import Cause, cause, change_remedy, read_remedy
from logctl.admin.journal.team_topics import STATE_TOPIC
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.deadline import Deadline

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.restoring.left_closed import ClosedTopic
    from logctl.admin.team.stopped_work import StoppedWork

_ALL_TOPICS_EVERY_S: Final = 300.0
_INTERRUPTION_SHOWN: Final = timedelta(days=1)


class UnfinishedWorkReader:
    """Reads the team's open work in every round, and the settings of all topics every few minutes."""

    def __init__(self) -> None:
        self._triggered: list[str] = []
        self._next_search = Deadline(0.0)
        self._own_plans = PlanReader()

    def causes(self, session: Session, view: ClusterView) -> list[Cause]:
        """Raises LogctlError."""
        abandoned = []
        if STATE_TOPIC in view.topics:
            from logctl.admin.team.stopped_work import abandoned_work

            abandoned = abandoned_work(session)
        causes = [abandoned_cause(work, view.closed_topics) for work in abandoned]
        if STATE_TOPIC not in view.topics:
            with suppress(OSError):
                causes += _interrupted_moves(self._own_plans.read(session.cluster, of_team=False))
        if not session.cluster.offers("DescribeConfigs"):
            return causes
        if self._next_search.expired:
            self._triggered = list(view.topics)
            self._next_search = Deadline(_ALL_TOPICS_EVERY_S)
        if not session.cluster.offers("CompactPartitions"):
            causes += self._trigger_causes(session, {work.work_id for work in abandoned})
        return causes

    def _trigger_causes(self, session: Session, named: set[str]) -> Iterator[Cause]:
        from logctl.admin.compaction.cleaner_settings import (
            TEMPORARY_TEXT,
            UNKNOWN_TRIGGER,
            triggered_topics,
            triggers_in,
        )
        from logctl.admin.journal.cluster_plans import plans_in
        from logctl.admin.journal.journals import journal_to_read

        self._triggered = triggered_topics(session.cluster, self._triggered, session.deadline)
        if not self._triggered:
            return
        journal = journal_to_read(session.cluster)
        triggers = triggers_in(plans_in(journal, session.cluster.cluster_id))
        for topic in self._triggered:
            trigger = triggers.get(topic, UNKNOWN_TRIGGER)
            may_be_running = trigger.pid is not None or trigger.plan_id in journal.unread_leases
            if not may_be_running and trigger.plan_id not in named:
                yield cause(
                    "change-abandoned",
                    "warning" if trigger.plan_id else "info",
                    f"topic {topic}",
                    f"Topic {topic} has a compaction trigger's settings",
                    f"`compact trigger` sets {TEMPORARY_TEXT} only while it runs",
                    hint="" if trigger.plan_id else "check first that no trigger is running on another machine",
                    remedies=[change_remedy("restore the settings", "compact restore", topics=[topic])],
                )


def _interrupted_moves(plans: Sequence[JournalledPlan]) -> Iterator[Cause]:
    """Yield the cause for this machine's last reassignment, if it was interrupted before it had begun all moves. Such
    a plan cannot be closed, so the cause ends with the next reassignment, or after a day."""
    record = max((plan for plan in plans if plan.moves_replicas), key=lambda plan: plan.changed_at, default=None)
    if record is None:
        return
    from logctl.admin.journal.history import INTERRUPTED, UNKNOWN
    from logctl.admin.journal.journal import Journal
    from logctl.admin.listings.wording import counted
    from logctl.admin.moves.reassignments import targets_in

    was_killed = record.running and not Journal().is_running(record.plan_id)  # since the journal was read
    is_recent = datetime.now(UTC) - datetime.fromisoformat(record.changed_at) < _INTERRUPTION_SHOWN
    if not (is_recent and (was_killed or record.state in (INTERRUPTED, UNKNOWN))):
        return
    waiting = [step for number, step in enumerate(record.document["steps"]) if number not in record.steps]
    if count := sum(len(targets_in(step["arguments"])) for step in waiting if step["action"] == "replicas.move"):
        yield cause(
            "change-abandoned",
            "warning",
            f"change {record.plan_id}",
            "A reassignment was interrupted",
            f"{record.plan_id} ({record.description}) is no longer running, and has not begun {counted(count, 'move')}",
            remedies=[
                read_remedy("finish the reassignment", ["audit", "resume", record.plan_id]),
                read_remedy("roll the reassignment back", ["reassign", "rollback", record.plan_id]),
            ],
        )


def _is_closed_by(topic: ClosedTopic, work: StoppedWork) -> bool:
    steps = work.record.document["steps"] if work.record else ()
    deleted = {step["arguments"].get("name") for step in steps if step["action"] == "topic.delete"}
    return topic.purpose != "restore" and topic.name in deleted


def abandoned_cause(work: StoppedWork, closed_topics: Sequence[ClosedTopic] = ()) -> Cause:
    """Return the cause with the commands that end the work. An undo is refused while a topic is closed for the work's
    deletion, so the command that reopens the topic takes its place."""
    noun, command, back = ("change", "audit", "undo") if work.record else ("playbook run", "playbook", "rollback")
    actions = {step["action"] for step in work.record.document["steps"]} if work.record else set()
    remedies = [] if work.needs_password else [read_remedy(f"finish the {noun}", [command, "resume", work.work_id])]
    if "compaction.hurry" in actions:
        remedies.insert(0, change_remedy("restore the settings", "compact restore"))
    elif closed := [topic for topic in closed_topics if _is_closed_by(topic, work)]:
        remedies += (remedy for topic in closed for remedy in reopening_remedies(topic))
    elif not work.record or any(step.get("undo") for step in work.record.document["steps"]):
        remedies.append(read_remedy(f"undo the {noun}", [command, back, work.work_id]))
    if "throttles.set" in actions and work.leftover and not work.is_incomplete:
        remedies.insert(0, change_remedy("remove the throttle", "reassign throttle clear"))
    hint = "to finish the change, repeat its command: the journal keeps no password" if work.needs_password else ""
    if not work.record:
        hint = "on another machine than the run's, add --playbook with the playbook's name or your own copy of its file"
    elif work.is_only_listed:
        hint = f"only the machine of {work.by} can resume or undo this change; on another machine, repeat its command"
    left = f", and has left {work.leftover}" if work.leftover else ""
    return cause(
        "change-abandoned",
        "warning",
        f"change {work.work_id}",
        f"A {noun} of {work.by} is unfinished",
        f"{work.work_id} ({work.title}), begun at {work.at}, is no longer running{left}",
        hint=hint,
        remedies=[*remedies, change_remedy("leave the cluster as it is", "audit close", work_id=work.work_id)],
    )
