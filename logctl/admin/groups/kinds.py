"""Declares what plans can observe and do for groups and their members."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.groups.changes import delete, observe_groups, set_offsets, without_new_offsets
from logctl.admin.groups.consequences import offset_consequences, removed_member_consequences
from logctl.admin.groups.log_starts import with_readable_offsets
from logctl.admin.groups.members import observe_members, remove
from logctl.admin.groups.overwritten import check_offsets, refuse_late_undo

GROUP_KIND: Final = ResourceKind(
    "group",
    actions=(set_offsets, delete),
    observe=observe_groups,
    consequences=(offset_consequences,),
    check_new_plan=with_readable_offsets,
    check_aim=check_offsets,
    check_undo=refuse_late_undo,
    fit_undo=without_new_offsets,
    shown_by="group describe",
    undo_restores_data=True,
    not_restored=("type",),
    contested_by="still-committing",
)
MEMBER_KIND: Final = ResourceKind(
    "member",
    actions=(remove,),
    observe=observe_members,
    consequences=(removed_member_consequences,),
    shown_by="group members",
    ended_sentence="member {name} had already left",
)
