"""Declares what plans can observe and do for restored topics."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.services.backup.admin.deletions import with_restores
from logctl.services.backup.admin.giving_up import give_up
from logctl.services.backup.admin.refusals import refused_topics
from logctl.services.backup.admin.restore_run import restore, ruled_steps

BACKUP_TOPIC_KIND: Final = ResourceKind(
    "backup-topic",
    actions=(restore, give_up),
    check_new_plan=with_restores,
    check_aim=refused_topics,
    ruled_steps=ruled_steps,
    changes_topics=True,
    undo_restores_data=True,
)
