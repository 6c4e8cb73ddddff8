"""Declares what plans can observe and do for topics."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.topics.changes import create, delete, refuse_colliding_names, undo_aims
from logctl.admin.topics.growth import grow
from logctl.admin.topics.recreation import check_deleted_topics

TOPIC_KIND: Final = ResourceKind(
    "topic",
    actions=(create, grow, delete),
    changes_topics=True,
    has_wide_consequences=True,
    check_steps=refuse_colliding_names,
    check_aim=check_deleted_topics,
    undo_aims=undo_aims,
    shown_by="topic describe",
)
