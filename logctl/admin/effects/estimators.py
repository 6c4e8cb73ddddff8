"""Lists the estimates of each kind of resource that `has_wide_consequences`, in the order of a preview."""

from typing import Final

from logctl.admin.changes.resource_kinds import Estimator
from logctl.admin.effects.compaction import (
    absent_replica_consequences,
    active_segment_consequences,
    begun_compaction_consequences,
    compaction_consequences,
    temporary_value_consequences,
    triggered_size_consequences,
)
from logctl.admin.effects.dead_letters import dead_letter_consequences
from logctl.admin.effects.deletions import (
    backdated_write_consequences,
    deleted_topic_consequences,
    trimmed_log_consequences,
)
from logctl.admin.effects.delivery_limit import delivery_limit_consequences
from logctl.admin.effects.elections import preferred_election_consequences, unclean_election_consequences
from logctl.admin.effects.features import feature_consequences
from logctl.admin.effects.inherited_settings import broker_setting_consequences, default_consequences
from logctl.admin.effects.new_partitions import new_partition_consequences
from logctl.admin.effects.receiving_brokers import elected_retention_consequences, moved_retention_consequences
from logctl.admin.effects.retention import (
    disabled_tiering_consequences,
    held_retention_consequences,
    local_retention_consequences,
    retention_consequences,
    unused_retention_consequences,
)
from logctl.admin.effects.service_topics import application_topic_consequences, service_topic_consequences
from logctl.admin.effects.topics import (
    added_partition_consequences,
    batch_limit_consequences,
    compacted_growth_consequences,
    new_topic_consequences,
    unsupported_setting_consequences,
    write_tolerance_consequences,
)
from logctl.admin.moves.consequences import broker_load_consequences, moved_replica_consequences
from logctl.admin.moves.cordons import lifted_cordon_consequences

_OF_SETTINGS_FILES: Final = (
    broker_setting_consequences,
    write_tolerance_consequences,
    retention_consequences,
    begun_compaction_consequences,
    compaction_consequences,
    batch_limit_consequences,
)
ESTIMATORS: Final[dict[str, tuple[Estimator, ...]]] = {
    "compaction": (
        absent_replica_consequences,
        triggered_size_consequences,
        active_segment_consequences,
        compaction_consequences,
    ),
    "config": (
        dead_letter_consequences,
        delivery_limit_consequences,
        broker_setting_consequences,
        write_tolerance_consequences,
        retention_consequences,
        held_retention_consequences,
        begun_compaction_consequences,
        compaction_consequences,
        batch_limit_consequences,
        default_consequences,
        temporary_value_consequences,
    ),
    "feature": (feature_consequences, dead_letter_consequences),
    "log": (service_topic_consequences, application_topic_consequences, trimmed_log_consequences),
    "machine": _OF_SETTINGS_FILES,
    "settings": _OF_SETTINGS_FILES,
    "partition": (preferred_election_consequences, unclean_election_consequences, elected_retention_consequences),
    "replicas": (
        moved_replica_consequences,
        moved_retention_consequences,
        lifted_cordon_consequences,
        broker_load_consequences,
    ),
    "tier": (retention_consequences, local_retention_consequences),
    "topic": (
        new_partition_consequences,
        service_topic_consequences,
        application_topic_consequences,
        dead_letter_consequences,
        deleted_topic_consequences,
        backdated_write_consequences,
        retention_consequences,
        held_retention_consequences,
        unused_retention_consequences,
        disabled_tiering_consequences,
        new_topic_consequences,
        unsupported_setting_consequences,
        write_tolerance_consequences,
        added_partition_consequences,
        compacted_growth_consequences,
        batch_limit_consequences,
        begun_compaction_consequences,
        compaction_consequences,
    ),
}
