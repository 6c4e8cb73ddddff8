"""`mirror delete`: removes a mirror's state from its target, and keeps the copies.

No mirror applies the copies' retention afterwards, so by default the brokers get that setting first."""

from __future__ import annotations

from contextlib import suppress
from typing import Literal, NamedTuple, NotRequired

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.groups import changes as group_changes
from logctl.admin.listings.wording import join_names
from logctl.admin.topics import changes as topic_changes
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.services.mirror.admin.finding import mirror_name
from logctl.services.mirror.admin.held_back import held_back_plans, settings_plans
from logctl.services.mirror.admin.states import (
    FailoverStage,
    MirrorArguments,
    PlannedMirrorChange,
    failover_stage,
    irreversible_plan,
    mirror_resource,
    observe_mirrors,
)
from logctl.services.mirror.model.control import fence_slots, read_control, running_instances
from logctl.services.mirror.model.held_settings import held_back_settings
from logctl.services.mirror.model.names import check_mirror_name, control_topic, mirror_group, state_topics
from logctl.services.mirror.model.topic_settings import RETENTION_MS


class DeleteMirrorArguments(MirrorArguments):
    apply: NotRequired[str]  # what the plan applies of the held-back settings and ACLs


class DeleteMirror(NamedTuple):
    name: str
    if_exists: bool = False
    apply: Literal["retention", "all", "none"] | None = None

    def check(self) -> None:
        check_mirror_name(self.name)

    def resolve(self, session: Session) -> PlannedMirrorChange:
        cluster, name, title = session.cluster, self.name, f"delete mirror {self.name}"
        state = observe_mirrors(session, (name,)).states.get(name)
        if state is None:
            if not self.if_exists:
                mirror_name(session, name)
            return PlannedMirrorChange(Plan(title, notes=(f"mirror {name} does not exist",)))
        _refuse_running(cluster, name, session.deadline)
        resource = mirror_resource(name)
        sentence = f"delete the configuration, the copy progress and the offset translations of mirror {name}"
        arguments = DeleteMirrorArguments(mirror=name, apply=self.apply or "retention")
        step = Step(delete_mirror.name, sentence, arguments, Risk.DESTRUCTIVE, (resource,))
        # An interrupted deletion leaves the control topic, which is deleted last.
        before = {"topics": {topic: found for topic, found in state["topics"].items() if topic == control_topic(name)}}
        loss = warning("mirror-state-deleted", _loss_sentence(cluster, name, session.deadline), mirror=name)
        changes = (Change(resource, before, None),)
        deletion = Plan(title, changes, (step,), consequences=(loss,), wants=SnapshotRequest(resources=(resource,)))
        return PlannedMirrorChange(irreversible_plan(title, [*self._held_back_plans(session), deletion]))

    def _held_back_plans(self, session: Session) -> list[Plan]:
        """State that cannot be read prevents the deletion only with --apply; otherwise a consequence reports it."""
        if self.apply == "none":
            return []
        try:
            control = read_control(session.cluster, self.name, session.deadline)
            if control.definition is None or failover_stage(control) is FailoverStage.COMPLETE:
                return []
            if self.apply == "all":
                return held_back_plans(session, control.definition)
            retentions = {
                topic: {name: value for name, value in settings.items() if name.endswith(RETENTION_MS)}
                for topic, settings in held_back_settings(session.cluster, control.definition, session.deadline).items()
                if RETENTION_MS in settings
            }
            return settings_plans(session, retentions)
        except AccessDenied, OperationFailed:
            if self.apply is not None:
                raise
            return []


def _loss_sentence(cluster: Cluster, name: str, deadline: Deadline) -> str:
    try:
        stage = failover_stage(read_control(cluster, name, deadline))
    except OperationFailed as error:
        return error.message
    if stage is FailoverStage.COMPLETE:
        return (
            f"once mirror {name} is deleted, a failback mirror cannot continue from the point of the failover, and no "
            f"mirror can translate the offsets of groups that still read records copied by {name}"
        )
    return (
        f"mirror {name} has not {'failed over' if stage is FailoverStage.ACTIVE else 'completed its failover'}: "
        "once it is deleted, group offsets can no longer be translated to the target, and a new mirror cannot continue "
        "copying from where this mirror stopped"
    )


def _refuse_running(cluster: Cluster, name: str, deadline: Deadline) -> None:
    if instances := running_instances(cluster, name, deadline):
        raise OperationFailed(
            f"cannot delete mirror {name} while its instances run: {join_names(instances)}",
            "stop every `logctl mirror run` of this mirror; a killed instance counts as running until its session "
            "has expired",
        )


@action("mirror.delete")
def delete_mirror(session: Session, arguments: MirrorArguments, dry: bool) -> Outcomes:
    name = arguments["mirror"]
    check_mirror_name(name)
    _refuse_running(session.cluster, name, session.deadline)
    if dry:
        return {}
    with suppress(OperationFailed):  # a control topic that cannot be read must not prevent its own deletion
        fence_slots(
            session.cluster, name, session.deadline
        )  # a killed instance may have left a transaction open in the copies
    group_changes.delete(session, {"group": mirror_group(name)}, False)  # an empty group also expires
    for topic in reversed(state_topics(name)):
        for error in topic_changes.delete(session, {"name": topic}, False).values():
            if error is not None and error.kafka_name != "UNKNOWN_TOPIC_OR_PARTITION":
                raise error
    return explained(mirror_resource(name), f"deleted mirror {name}; copied topics and group offsets remain")
