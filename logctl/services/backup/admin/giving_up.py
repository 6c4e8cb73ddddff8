"""`backup restore --give-up`: ends the entries of unfinished restores, so that their topics count as whole."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Step
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import BY_STEP, SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.restoring.denials import check_may_lift
from logctl.admin.restoring.guard import RestoreGuard
from logctl.admin.restoring.target import restored_resource
from logctl.admin.restoring.unfinished import unfinished_restores
from logctl.common.advice import Command
from logctl.common.errors import NotFound, UsageError
from logctl.common.patterns import matches
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups
from logctl.services.backup.admin.restore_ledger import RestoreLedger
from logctl.services.backup.admin.restore_target import existing_topic


class GiveUpArguments(TypedDict):
    store: StoreLocation
    name: str


class GiveUpRequest(NamedTuple):
    store: StoreOptions
    topics: Sequence[str]
    has_other_options: bool

    def check(self) -> None:
        if self.has_other_options or not self.topics:
            raise UsageError("--give-up takes only the store and --topic", "name the incomplete topic with --topic")

    def resolve(self, session: Session) -> ReadyPlan:
        location = self.store.locate(session)
        topics = observe(session, SnapshotRequest(None)).topics
        ledger = RestoreLedger(session.cluster, open_backups(location, session).objects)
        unfinished = {
            *ledger.unfinished_among(topics.values()),
            *unfinished_restores(session.cluster, session.deadline),
        }
        if not (names := sorted(name for name in unfinished if matches(name, self.topics))):
            raise NotFound(
                f"neither the store nor the journal has an unfinished restore of {', '.join(self.topics)}",
                f"{Command('cluster health')} shows how to give up a restore that only a topic's settings mark, such "
                "as a restore by release 0.6.0",
            )
        for name in names:
            check_may_lift(session.cluster, name, session.deadline)
        steps = tuple(
            Step(
                give_up.name,
                f"give up the restore of topic {name}",
                GiveUpArguments(store=location, name=name),
                Risk.DISRUPTIVE,
                (restored_resource(name),),
            )
            for name in names
        )
        consequences = tuple(
            warning(
                "restore-given-up",
                f"topic {name} keeps its present records and settings, and its next backup replaces the earlier points "
                "in restores",
                f"check for interim settings with {Command(t'config list --topic {name}')}",
                topic=name,
            )
            for name in names
        )
        changes = tuple(Change(restored_resource(name), None, {BY_STEP: True}) for name in names)
        title = steps[0].sentence if len(steps) == 1 else f"give up {len(steps)} restores"
        return ReadyPlan(Plan(title, changes, steps, consequences=consequences))


@action("backup-topic.give_up", words="give up a restore")
def give_up(session: Session, arguments: GiveUpArguments, dry: bool) -> Outcomes:
    if dry:
        return {}
    name = arguments["name"]
    if topic := existing_topic(session, name):
        RestoreGuard(session.cluster, name, session.deadline).give_up()
        RestoreLedger(session.cluster, open_backups(arguments["store"], session).objects).end(topic)
    return explained(restored_resource(name), f"gave up the restore of topic {name}", {BY_STEP: True})
