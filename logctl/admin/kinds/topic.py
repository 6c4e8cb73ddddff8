"""Declares what plans can observe and do for topics."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.consequences.compaction import of_compaction
from logctl.admin.consequences.dead_letters import of_dead_letters
from logctl.admin.consequences.deletions import of_deleted_topics
from logctl.admin.consequences.retention import of_disabled_tiering, of_retention, of_unused_retention
from logctl.admin.consequences.service_topics import of_application_topics, of_service_topics
from logctl.admin.consequences.topics import (
    of_added_partitions,
    of_batch_limit,
    of_new_topics,
    of_unsupported_settings,
    of_write_tolerance,
)
from logctl.admin.growth.actions import grow
from logctl.admin.growth.preview import of_new_partitions
from logctl.admin.topics.changes import create, delete
from logctl.admin.topics.recreation import check_deleted_topics

TOPIC_KIND: Final = ResourceKind(
    "topic",
    actions=(create, grow, delete),
    changes_topics=True,
    consequences=(
        of_new_partitions,
        of_service_topics,
        of_application_topics,
        of_dead_letters,
        of_deleted_topics,
        of_retention,
        of_unused_retention,
        of_disabled_tiering,
        of_new_topics,
        of_unsupported_settings,
        of_write_tolerance,
        of_added_partitions,
        of_batch_limit,
        of_compaction,
    ),
    check_aim=check_deleted_topics,
    shown_by="topic describe",
)
