"""Declares what plans can observe and do for trimmed logs."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.consequences.deletions import of_trimmed_logs
from logctl.admin.consequences.service_topics import of_application_topics, of_service_topics
from logctl.admin.topics.delete_records import observe_logs, trim
from logctl.admin.topics.trim_policy import restore_policy

LOG_KIND: Final = ResourceKind(
    "log",
    actions=(trim, restore_policy),
    observe=observe_logs,
    consequences=(of_service_topics, of_application_topics, of_trimmed_logs),
    shown_by="partition list",
)
