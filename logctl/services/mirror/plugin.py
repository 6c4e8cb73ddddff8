"""What the mirror adds to the suite."""

from logctl.admin.plugins import Plugin, ResourceKind, ServiceCheck

PLUGIN = Plugin(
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
    ),
    filter_backlogs="logctl.services.mirror.admin.health:without_mirrored_groups",
)
