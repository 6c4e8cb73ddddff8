"""Declares what plans can observe and do for settings."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.configs.changes import change_settings
from logctl.admin.consequences.compaction import of_compaction
from logctl.admin.consequences.dead_letters import of_dead_letters
from logctl.admin.consequences.delivery_limit import of_delivery_limit
from logctl.admin.consequences.inherited_settings import of_broker_settings, of_defaults
from logctl.admin.consequences.retention import of_retention
from logctl.admin.consequences.topics import of_batch_limit, of_write_tolerance

CONFIG_KIND: Final = ResourceKind(
    "config",
    actions=(change_settings,),
    changes_topics=True,
    consequences=(
        of_dead_letters,
        of_delivery_limit,
        of_broker_settings,
        of_write_tolerance,
        of_retention,
        of_compaction,
        of_batch_limit,
        of_defaults,
    ),
)
