"""Reviews the steps that concern clients: their groups, transactions, ACLs, quotas and users."""

from __future__ import annotations

from logctl.admin.acls.acls import Grant, RevokeRules, RulesArguments, grant, revoke
from logctl.admin.acls.rules import entry_of, rule_from, rule_of
from logctl.admin.changes.consequence import not_undone
from logctl.admin.changes.operation import Change, Operation, Plan, SimpleOperation, Step
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.groups.changes import GroupArguments, SetOffsetsArguments, delete, set_offsets
from logctl.admin.groups.members import RemoveMemberArguments, member_resource, remove
from logctl.admin.groups.operations import (
    DeleteGroups,
    DeleteOffsets,
    group_resource,
    moves_text,
    plan_offset_change,
    positions,
    state_of_group,
)
from logctl.admin.groups.reset import with_removal
from logctl.admin.journal.review import reviews
from logctl.admin.quotas.quotas import ChangeQuota, QuotaArguments, change_quota, subject_from
from logctl.admin.topics.changes import CombinedOperation
from logctl.admin.transactions.transactions import (
    AbortArguments,
    AbortHanging,
    Terminate,
    TerminateArguments,
    abort,
    terminate,
)
from logctl.admin.users.users import DeleteUser, DeleteUserArguments
from logctl.admin.users.users import delete as delete_user


@reviews(set_offsets)
def review_offsets(arguments: SetOffsetsArguments) -> Operation:
    group = arguments["group"]
    wanted = {(topic, number): offset for topic, number, offset in arguments["offsets"] if offset is not None}
    deleted = tuple((topic, (number,)) for topic, number, offset in arguments["offsets"] if offset is None)
    title, wants = f"change the offsets of group {group}", SnapshotRequest(resources=(group_resource(group),))

    def plan(snapshot: Snapshot) -> Plan:
        state = state_of_group(snapshot, group)
        change, step = plan_offset_change(
            group, state, wanted, f"reset group {group}: {moves_text(positions(state), wanted)}"
        )
        if state is not None and arguments.get("remove_members"):
            change, step = with_removal(change, step, state)
        lost = f"the offsets of group {group} are committed without their metadata, which only the author's journal has"
        left = not_undone([lost] if "metadata" in arguments else [])
        return Plan(title, (change,), (step,), consequences=left, wants=wants)

    setting = [SimpleOperation(wants, plan)] if wanted else []
    deleting = [DeleteOffsets(group, deleted, if_exists=True)] if deleted else []
    return CombinedOperation(title, (*setting, *deleting))


@reviews(delete)
def review_group_deletion(arguments: GroupArguments) -> Operation:
    return DeleteGroups((arguments["group"],), if_exists=True)


@reviews(remove)
def review_member_removal(arguments: RemoveMemberArguments) -> Operation:
    group, member = arguments["group"], arguments["member"]
    resource = member_resource(member, group)
    title, wants = f"remove members of group {group}", SnapshotRequest(resources=(resource,))

    def plan(snapshot: Snapshot) -> Plan:
        snapshot.raise_failure(resource.name)
        if (state := snapshot.states.get(resource)) is None:
            return Plan(title)
        sentence = f"remove {state['who']} ({state['instance'] or member}) from group {group}"
        seen = RemoveMemberArguments(group=group, member=member, instance=state["instance"], type=state["type"])
        step = Step(remove.name, sentence, seen)
        return Plan(title, (Change(resource, state, None),), (step,), wants=wants)

    return SimpleOperation(wants, plan)


@reviews(abort)
def review_abort(arguments: AbortArguments) -> Operation:
    """Abort the transaction only if it hangs: the author's --force is not the choice of this operator."""
    return AbortHanging(arguments["topic"], arguments["partition"], arguments["start_offset"])


@reviews(terminate)
def review_termination(arguments: TerminateArguments) -> Operation:
    return Terminate(arguments["transactional_id"])


@reviews(grant)
def review_grant(arguments: RulesArguments) -> Operation:
    """Grant the ACLs in the spelling by which risks and rules know them. An undo may restore an ACL without effect,
    which the command's own check would refuse."""
    granting = Grant(tuple(rule_of(entry_of(rule_from(fields))) for fields in arguments["rules"]))
    return SimpleOperation(granting.wants(), granting.plan)


@reviews(revoke)
def review_revocation(arguments: RulesArguments) -> Operation:
    return RevokeRules(tuple(map(rule_from, arguments["rules"])))


@reviews(change_quota)
def review_quota(arguments: QuotaArguments) -> Operation:
    return ChangeQuota(subject_from(arguments["entity"]), arguments["limits"])


@reviews(delete_user)
def review_user_deletion(arguments: DeleteUserArguments) -> Operation:
    return DeleteUser(arguments["name"], tuple(arguments.get("mechanisms", ())), if_exists=True)
