"""Lists the estimates of each kind of resource that `has_wide_consequences`, in the order of a preview."""

from typing import Final

from logctl.admin.changes.resource_kinds import Assessor
from logctl.admin.effects.compaction import of_active_segments, of_compaction, of_triggered_size
from logctl.admin.effects.dead_letters import of_dead_letters
from logctl.admin.effects.deletions import of_deleted_topics, of_trimmed_logs
from logctl.admin.effects.delivery_limit import of_delivery_limit
from logctl.admin.effects.elections import of_preferred_elections, of_unclean_elections
from logctl.admin.effects.features import of_features
from logctl.admin.effects.inherited_settings import of_broker_settings, of_defaults
from logctl.admin.effects.new_partitions import of_new_partitions
from logctl.admin.effects.retention import (
    of_disabled_tiering,
    of_local_retention,
    of_retention,
    of_unused_retention,
)
from logctl.admin.effects.service_topics import of_application_topics, of_service_topics
from logctl.admin.effects.topics import (
    of_added_partitions,
    of_batch_limit,
    of_new_topics,
    of_unsupported_settings,
    of_write_tolerance,
)

ESTIMATORS: Final[dict[str, tuple[Assessor, ...]]] = {
    "compaction": (of_triggered_size, of_active_segments, of_compaction),
    "config": (
        of_dead_letters,
        of_delivery_limit,
        of_broker_settings,
        of_write_tolerance,
        of_retention,
        of_compaction,
        of_batch_limit,
        of_defaults,
    ),
    "feature": (of_features, of_dead_letters),
    "log": (of_service_topics, of_application_topics, of_trimmed_logs),
    "partition": (of_preferred_elections, of_unclean_elections),
    "tier": (of_retention, of_local_retention),
    "topic": (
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
}
