"""The kinds of resource that plans name: Kafka's own, and those that the services declare."""

from __future__ import annotations

from functools import cache
from typing import Final

from logctl.admin.plugins import ResourceKind, plugins

_KAFKA: Final = (
    ResourceKind(
        "topic",
        "logctl.admin.growth.actions",
        shown_by="topic describe",
        check_aim="logctl.admin.topics.recreation:check_deleted_topics",
        consequences=(
            "logctl.admin.growth.preview:of_new_partitions",
            "logctl.admin.consequences.service_topics:of_service_topics",
            "logctl.admin.consequences.service_topics:of_application_topics",
            "logctl.admin.consequences.dead_letters:of_dead_letters",
            "logctl.admin.consequences.deletions:of_deleted_topics",
            "logctl.admin.consequences.retention:of_retention",
            "logctl.admin.consequences.retention:of_unused_retention",
            "logctl.admin.consequences.retention:of_disabled_tiering",
            "logctl.admin.consequences.topics:of_new_topics",
            "logctl.admin.consequences.topics:of_unsupported_settings",
            "logctl.admin.consequences.topics:of_write_tolerance",
            "logctl.admin.consequences.topics:of_added_partitions",
            "logctl.admin.consequences.topics:of_batch_limit",
            "logctl.admin.consequences.compaction:of_compaction",
        ),
    ),
    ResourceKind(
        "config",
        "logctl.admin.configs.changes",
        consequences=(
            "logctl.admin.consequences.dead_letters:of_dead_letters",
            "logctl.admin.consequences.delivery_limit:of_delivery_limit",
            "logctl.admin.consequences.inherited_settings:of_broker_settings",
            "logctl.admin.consequences.inherited_settings:of_defaults",
        ),
    ),
    ResourceKind(
        "broker",
        "logctl.admin.nodes.decommission",
        "logctl.admin.nodes.nodes:observe_brokers",
        shown_by="node list",
        consequences=("logctl.admin.nodes.consequences:of_departures",),
    ),
    ResourceKind(
        "feature",
        "logctl.admin.nodes.features",
        "observe_features",
        shown_by="cluster features",
        consequences=(
            "logctl.admin.consequences.features:of_features",
            "logctl.admin.consequences.dead_letters:of_dead_letters",
        ),
    ),
    ResourceKind(
        "partition",
        "logctl.admin.topics.elections",
        "observe_partitions",
        shown_by="partition list",
        consequences=(
            "logctl.admin.consequences.elections:of_preferred_elections",
            "logctl.admin.consequences.elections:of_unclean_elections",
        ),
    ),
    ResourceKind("hidden-topics", observe="logctl.admin.topics.hidden:observe_hidden_topics"),
    ResourceKind(
        "log",
        "logctl.admin.topics.delete_records",
        "observe_logs",
        shown_by="partition list",
        consequences=(
            "logctl.admin.consequences.service_topics:of_service_topics",
            "logctl.admin.consequences.service_topics:of_application_topics",
            "logctl.admin.consequences.deletions:of_trimmed_logs",
        ),
    ),
    ResourceKind(
        "group",
        "logctl.admin.groups.changes",
        "observe_groups",
        shown_by="group describe",
        consequences=("logctl.admin.groups.consequences:of_offsets",),
        not_restored=("type",),
        check_aim="logctl.admin.groups.overwritten:check_offsets",
        contested_by="still-committing",
        check_undo="logctl.admin.groups.overwritten:refuse_late_undo",
    ),
    ResourceKind(
        "member",
        "logctl.admin.groups.members",
        "observe_members",
        shown_by="group members",
        consequences=("logctl.admin.groups.consequences:of_removed_members",),
    ),
    ResourceKind(
        "user",
        "logctl.admin.users.users",
        "observe_users",
        shown_by="user list",
        consequences=("logctl.admin.users.consequences:of_users",),
    ),
    ResourceKind("login-settings", observe="logctl.admin.users.users:observe_login_settings"),
    ResourceKind("security", "logctl.admin.nodes.securing", "observe_stages"),
    ResourceKind(
        "token",
        "logctl.admin.users.tokens",
        "observe_tokens",
        shown_by="token list",
        consequences=("logctl.admin.users.consequences:of_tokens",),
    ),
    ResourceKind("token-file", observe="logctl.admin.users.tokens:observe_token_files", shown_by="token list"),
    ResourceKind(
        "acl",
        "logctl.admin.acls.acls",
        "observe_acls",
        shown_by="acl list",
        consequences=("logctl.admin.acls.consequences:of_acls",),
        check_aim="logctl.admin.acls.consequences:check_access",
    ),
    ResourceKind(
        "quota",
        "logctl.admin.quotas.quotas",
        "observe_quotas",
        shown_by="quota list",
        consequences=("logctl.admin.consequences.quotas:of_quotas",),
        check_aim="logctl.admin.consequences.quotas:check_quotas",
    ),
    ResourceKind("setting-names", observe="logctl.admin.configs.setting_names:observe_setting_names"),
    ResourceKind(
        "transaction",
        "logctl.admin.transactions.transactions",
        "observe_transactions",
        shown_by="txn list",
        consequences=("logctl.admin.transactions.consequences:of_ended_transactions",),
    ),
    ResourceKind("open-transaction", observe="logctl.admin.transactions.transactions:observe_open"),
    ResourceKind("quorum", observe="logctl.admin.nodes.voters:observe_quorum"),
    ResourceKind(
        "voter",
        "logctl.admin.nodes.voters",
        "observe_voters",
        shown_by="cluster quorum",
        consequences=("logctl.admin.nodes.consequences:of_voters",),
    ),
    ResourceKind(
        "replicas",
        "logctl.admin.moves.wave_run",
        "logctl.admin.moves.reassignments:observe_replicas",
        shown_by="partition list",
        consequences=("logctl.admin.moves.consequences:of_moved_replicas",),
        preview_table="logctl.admin.moves.journalled:grid_table",
        check_stored_steps="logctl.admin.moves.destinations:refuse_stopped_destinations",
    ),
    ResourceKind("moves", observe="logctl.admin.moves.reassignments:observe_moves"),
    ResourceKind("move-facts", observe="logctl.admin.moves.facts:observe_facts"),
    ResourceKind("throttle-access", observe="logctl.admin.moves.throttle_access:observe_access"),
    ResourceKind("throttle-claims", observe="logctl.admin.moves.leftovers:observe_claims"),
    ResourceKind(
        "replica-dir",
        "logctl.admin.moves.log_dir_moves",
        "observe_replica_dirs",
        shown_by="logdir describe",
        consequences=("logctl.admin.moves.consequences:of_log_dir_moves",),
    ),
    ResourceKind(
        "move",
        "logctl.admin.moves.cancel",
        "observe_move",
        consequences=("logctl.admin.moves.consequences:of_cancelled_moves",),
    ),
    ResourceKind(
        "compaction",
        "logctl.admin.compaction.compaction",
        "observe_compaction",
        temporary_settings="logctl.admin.compaction.cleaner_settings:TEMPORARY",
        consequences=(
            "logctl.admin.consequences.compaction:of_triggered_size",
            "logctl.admin.consequences.compaction:of_active_segments",
            "logctl.admin.consequences.compaction:of_compaction",
        ),
    ),
    ResourceKind(
        "tier",
        "logctl.admin.tier.settings",
        "observe_tiers",
        shown_by="tier status",
        consequences=(
            "logctl.admin.consequences.retention:of_retention",
            "logctl.admin.consequences.retention:of_local_retention",
        ),
    ),
    ResourceKind("tier-stores", observe="logctl.admin.tier.settings:observe_stores"),
    ResourceKind(
        "node",
        "logctl.admin.nodes.decommission",
        "observe_directories",
        shown_by="node status",
        consequences=("logctl.admin.nodes.consequences:of_departures",),
    ),
    ResourceKind(
        "restart",
        "logctl.admin.nodes.restart",
        "observe_restarts",
        name_ends_at="@",
        consequences=("logctl.admin.nodes.consequences:of_restarts",),
    ),
    ResourceKind(
        "service",
        "logctl.admin.remote.services",
        "observe_services",
        name_ends_at="@",
        consequences=("logctl.admin.nodes.consequences:of_restarts",),
    ),
    ResourceKind(
        "engine",
        "logctl.admin.nodes.engine_switch",
        "observe_engines",
        name_ends_at="@",
        consequences=("logctl.admin.nodes.consequences:of_restarts",),
    ),
    ResourceKind(
        "program",
        "logctl.admin.remote.programs",
        "observe_programs",
        consequences=(
            "logctl.admin.nodes.consequences:of_restarts",
            "logctl.admin.remote.consequences:of_other_builds",
        ),
    ),
    ResourceKind(
        "process",
        "logctl.admin.nodes.start",
        "observe_processes",
        shown_by="node status",
        needs_broker=False,
        name_ends_at="@",
    ),
    ResourceKind(
        "throttles", "logctl.admin.moves.owned_throttles", "observe_throttles", shown_by="reassign throttle show"
    ),
    ResourceKind(
        "machine",
        "logctl.admin.remote.machines",
        "observe_machines",
        shown_by="node logs",
        needs_broker=False,
        check_new_plan="logctl.admin.remote.removal:checked_removal",
        preview_lines="logctl.admin.remote.install_preview:file_lines",
    ),
    ResourceKind(
        "unit",
        "logctl.admin.remote.units",
        "observe_units",
        shown_by="node logs",
        needs_broker=False,
        consequences=("logctl.admin.nodes.consequences:of_departures",),
    ),
    ResourceKind(
        "node-settings",
        "logctl.admin.remote.quorum_settings",
        "observe_settings",
        shown_by="node diff",
        needs_broker=False,
        name_ends_at="@",
    ),
    ResourceKind("vote", "logctl.admin.remote.votes", "observe_votes"),
    ResourceKind("certificate", "logctl.admin.remote.renewal", "observe_certificates", needs_broker=False),
    ResourceKind("restore", "logctl.admin.tier.restore_run"),
    ResourceKind("repair", "logctl.admin.tier.repair"),
)


@cache
def resource_kinds() -> dict[str, ResourceKind]:
    """Return all kinds by name."""
    return {kind.name: kind for kind in (*_KAFKA, *(kind for plugin in plugins() for kind in plugin.resources))}


def resource_kind(name: str) -> ResourceKind:
    """Return the kind of this name. A kind that is not declared has neither actions nor an observer."""
    return resource_kinds().get(name) or ResourceKind(name)
