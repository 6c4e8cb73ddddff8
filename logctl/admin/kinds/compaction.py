"""Declares what plans can observe and do for compaction."""

from typing import Final

from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.compaction.cleaner_settings import TEMPORARY, restore, trigger_by_settings
from logctl.admin.compaction.compaction import observe_compaction, trigger
from logctl.admin.consequences.compaction import of_active_segments, of_compaction, of_triggered_size

COMPACTION_KIND: Final = ResourceKind(
    "compaction",
    actions=(trigger, trigger_by_settings, restore),
    observe=observe_compaction,
    consequences=(of_triggered_size, of_active_segments, of_compaction),
    temporary_settings=TEMPORARY,
)
