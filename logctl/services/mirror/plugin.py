"""What the mirror adds to the suite."""

from functools import partial

from logctl.admin.plugins import Plugin, ResourceKind, RuledAction, ServiceCheck, ServiceCommand, StateTopic, ViewEntry

_STATES = ".mirror.admin.states"
_EFFECTS = ".mirror.admin.retention_effects"
_part = partial(ResourceKind, previews_states=False, name_ends_at="/")
"""A kind whose resources are named 'MIRROR/...'."""

PLUGIN = Plugin(
    commands=(
        ServiceCommand(
            "mirror",
            "Copy a cluster, and move its consumer groups.",
            "Records and services",
            catalogue=".mirror.admin.catalogue",
            shell="logctl.cli.mirror.mirror",
            runs_between_clusters=True,
            to_names="the mirror's target cluster",
        ),
    ),
    views={
        "mirrors": ViewEntry(
            "mirrors", (), "Mirrors that copy to this cluster, with state, delay and stopped partitions."
        ),
        "mirror-partitions": ViewEntry(
            "mirror_partitions", (), "A mirror's partitions, with the reason if copying stopped.", {"": "mirrors"}
        ),
        "mirror-account": ViewEntry(
            "mirror_account", (), "Every item of a mirror's source: copied, excluded or left behind.", {"": "mirrors"}
        ),
        "mirror-groups": ViewEntry(
            "mirror_groups", (), "Mirrored groups, with their source and target offsets.", {"": "mirrors"}
        ),
    },
    resources=(
        ResourceKind(
            "mirror",
            ".mirror.admin.actions",
            f"{_STATES}:observe_mirrors",
            "mirror list",
            consequences=(
                f"{_EFFECTS}:of_accepted_settings",
                f"{_EFFECTS}:of_released_retention",
                f"{_EFFECTS}:of_deleted_mirror",
            ),
            previews_states=False,
            names_plan=True,
            ruled_actions=(RuledAction("mirror.move_groups", "group", "groups"),),
        ),
        _part(
            "mirror-failover",
            observe=f"{_STATES}:observe_failovers",
            shown_by="mirror list",
            names_plan=True,
            consequences=(".mirror.admin.client_effects:of_failover", ".mirror.admin.streams_applications:of_failover"),
        ),
        _part("mirror-group", observe=f"{_STATES}:observe_groups", shown_by="mirror groups"),
        _part("mirror-setting", observe=".mirror.admin.setting_decisions:observe_settings", shown_by="mirror status"),
        _part("mirror-left", observe=f"{_STATES}:observe_left", shown_by="mirror account"),
        _part("mirror-stop", observe=f"{_STATES}:observe_stops", shown_by="mirror status"),
    ),
    check=ServiceCheck(
        "mirror",
        "mirror service",
        ".mirror.admin.health:mirror_findings",
        ".mirror.admin.health:mirror_causes",
        cause_kinds=("mirror-stopped", "mirror-behind"),
    ),
    consequences=dict.fromkeys(("log", "definition"), ".mirror.admin.trimmed_copies:of_trimmed_copies"),
    filter_backlogs=".mirror.admin.health:without_mirrored_groups",
    group_prefix=".mirror.model.names:GROUP_PREFIX",
    topics=(
        StateTopic(
            role="mirror",
            pattern=r"__mirror\.[a-zA-Z0-9][a-zA-Z0-9._-]{0,99}\.(control|positions|offsets)",
            text="the state of a mirror",
            loss="the mirror can neither resume copying nor translate offsets; to remove the mirror, run "
            "`logctl mirror delete`",
            growth="the mirror needs this topic to have exactly one partition, and will fail to start",
        ),
    ),
    metrics=".mirror.admin.metrics",
)
