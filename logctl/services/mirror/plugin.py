"""What the mirror adds to the suite."""

from logctl.admin.plugins import Plugin, ResourceKind, ServiceCheck, ServiceCommand, StateTopic, ViewEntry

PLUGIN = Plugin(
    commands=(
        ServiceCommand(
            "mirror",
            "Run services",
            catalogue="logctl.services.mirror.admin.catalogue",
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
        "mirror-groups": ViewEntry(
            "mirror_groups", (), "Mirrored groups, with their source and target offsets.", {"": "mirrors"}
        ),
    },
    resources=(
        ResourceKind(
            "mirror",
            "logctl.services.mirror.admin.actions",
            "logctl.services.mirror.admin.states:observe_mirrors",
            shown_by="mirror list",
            previews_states=False,
        ),
        ResourceKind(
            "mirror-failover",
            observe="logctl.services.mirror.admin.states:observe_failovers",
            shown_by="mirror list",
            previews_states=False,
            name_ends_at="/",
            names_plan=True,
        ),
        ResourceKind(
            "mirror-group",
            observe="logctl.services.mirror.admin.states:observe_groups",
            shown_by="mirror groups",
            previews_states=False,
            name_ends_at="/",
        ),
        ResourceKind(
            "mirror-stop",
            observe="logctl.services.mirror.admin.states:observe_stops",
            shown_by="mirror status",
            previews_states=False,
            name_ends_at="/",
        ),
    ),
    check=ServiceCheck(
        "mirror",
        "mirror service",
        "logctl.services.mirror.admin.health:mirror_findings",
        "logctl.services.mirror.admin.health:mirror_causes",
        cause_kinds=("mirror-stopped", "mirror-behind"),
    ),
    filter_backlogs="logctl.services.mirror.admin.health:without_mirrored_groups",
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
    metrics="logctl.services.mirror.admin.metrics",
)
