"""Members of groups as something that can be changed: remove them, or wait until they have gone.

A consumer that was killed stays in its group until its session has timed out. Its coordinator accepts the request with
which a member leaves from any client: LeaveGroup for members of the classic protocol (KIP-345), a last heartbeat for
those of the newer ones (epoch -1; KIP-848, KIP-932, KIP-1071).
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.effect import on_each
from logctl.admin.changes.operation import Change, Plan, Risk, Step
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import unknown_group
from logctl.client.admin.group_kinds import Member
from logctl.client.admin.groups import describe, remove_member
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError

WAIT_AT_MOST_S: Final = 300.0
_LOOK_EVERY_S: Final = 0.5
_OF_GROUP: Final = " of group "


class RemoveMemberArguments(TypedDict):
    group: str
    member: str
    instance: str | None
    type: str


def member_resource(member_id: str, group: str) -> Resource:
    return Resource("member", f"{member_id}{_OF_GROUP}{group}")


def members_of(cluster: Cluster, group: str, deadline: Deadline) -> tuple[Member, ...] | None:
    """Return the members of a group; None when it does not exist. Raises what kept it from being described."""
    described = describe(Coordinators(cluster), {group: None}, deadline)
    for failure in described.failures.values():
        raise failure
    return described.groups[group].members if group in described.groups else None


def observe_members(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the state of each member. A member that has left has neither a state nor a failure."""
    groups = dict.fromkeys(name.partition(_OF_GROUP)[2] for name in names)
    described = describe(Coordinators(session.cluster), groups, session.deadline)
    states: dict[str, State] = {
        member_resource(member.member_id, group.name).name: _state(member)
        for group in described.groups.values()
        for member in group.members
    }
    failures = {
        name: described.failures[group]
        for name in names
        if (group := name.partition(_OF_GROUP)[2]) in described.failures
    }
    return ObservedStates({name: state for name, state in states.items() if name in names}, failures)


def _state(member: Member) -> dict[str, Any]:
    return {"instance": member.instance_id, "type": member.kind, "who": member.sentence}


# -- removing ----------------------------------------------------------------------------------------------------------


class RemoveMembers(NamedTuple):
    """Remove members from a group: those `named` by member id, group.instance.id or client id, or all (None).
    `present`: its members, which `resolve` looks up."""

    group: str
    named: tuple[str, ...] | None
    present: tuple[Member, ...] = ()
    if_exists: bool = False

    def check(self) -> None:
        """Raise UsageError if no member is named."""
        if self.named is not None and not self.named:
            raise UsageError(
                "no group member was named for removal",
                f"name members as {Command('group members')} lists them, or give --all",
            )

    def resolve(self, session: Session) -> RemoveMembers:
        """Return the operation with the group's current members. Raises OperationFailed when the group does not
        exist."""
        present = members_of(session.cluster, self.group, session.deadline)
        if present is None and not self.if_exists:
            raise unknown_group(self.group, ())
        return self._replace(present=present or ())

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(
            resources=tuple(member_resource(member.member_id, self.group) for member in self._chosen())
        )

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        title = f"remove members of group {self.group}"
        missing = [name for name in self.named or () if not any(_is_called(member, name) for member in self.present)]
        if missing and not self.if_exists:
            raise OperationFailed(
                f"group {self.group} has no member {' or '.join(missing)}",
                f"run {Command(t'group members {self.group}')} to list the members",
            )
        changes, steps = [], []
        for member in self._chosen():
            resource = member_resource(member.member_id, self.group)
            state = snapshot.states.get(resource)
            if state is None:
                continue
            sentence = f"remove {member.sentence} ({member.instance_id or member.member_id}) from group {self.group}"
            arguments: RemoveMemberArguments = {
                "group": self.group, "member": member.member_id, "instance": member.instance_id, "type": member.kind,
            }  # fmt: skip
            changes.append(Change(resource, state, None))
            steps.append(Step(remove.name, sentence, arguments, about=(resource,)))
        notes = tuple(f"group {self.group} has no member {name}" for name in missing)
        if not (steps or notes):
            notes = (f"group {self.group} has no members",)
        return Plan(title, changes=tuple(changes), steps=tuple(steps), notes=notes, wants=self.wants())

    def _chosen(self) -> list[Member]:
        return [
            member
            for member in self.present
            if self.named is None or any(_is_called(member, name) for name in self.named)
        ]


def _is_called(member: Member, name: str) -> bool:
    return name in (member.member_id, member.instance_id, member.client_id)


@action("member.remove", on_each("group", "group", Risk.DISRUPTIVE))
def remove(session: Session, arguments: RemoveMemberArguments, dry: bool) -> dict[Any, Any]:
    """Remove a member from its group. Kafka has no dry run for this request."""
    if dry:
        return {}
    group, member = arguments["group"], arguments["member"]
    error = remove_member(
        Coordinators(session.cluster), arguments["type"], group, member, arguments["instance"], session.deadline
    )
    return {member_resource(member, group): error}


# -- waiting -----------------------------------------------------------------------------------------------------------


def wait_until_empty(session: Session, groups: Iterable[str]) -> None:
    """Wait until the groups have no members; the front end shows one that is left. Then the deadline of the session
    begins anew. Raises OperationFailed when there are some after `WAIT_AT_MOST_S`."""
    deadline = Deadline(WAIT_AT_MOST_S)
    with session.front_end.waiting() as wait_for:
        for group in groups:
            while present := members_of(session.cluster, group, deadline):
                wait_for(f"waiting for {present[0].sentence} to leave group {group}")
                deadline.pause(_LOOK_EVERY_S)
                if deadline.expired:
                    raise OperationFailed(
                        f"group {group} still has members after {deadline.timeout_s:g} s: {present[0].sentence}",
                        "stop the group's consumers, or remove dead members with "
                        f"{Command(t'group remove-members {group} --all')}",
                    )
    session.deadline.renew()
