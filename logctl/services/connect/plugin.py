"""What Kafka Connect adds to the suite."""

from logctl.admin.plugins import Plugin, ResourceKind, ServiceCheck

PLUGIN = Plugin(
    resources=(
        ResourceKind(
            "connector",
            "logctl.services.connect.admin.actions",
            "logctl.services.connect.admin.observers:observe_connectors",
            service="connect",
            previews_states=False,
            applies_despite_failure=True,  # the worker may store a change, and a task then fail because of it
        ),
        ResourceKind(
            "connector-names", observe="logctl.services.connect.admin.observers:observe_names", service="connect"
        ),
        ResourceKind(
            "connector-plugin", observe="logctl.services.connect.admin.observers:observe_plugins", service="connect"
        ),
        ResourceKind(
            "connector-offsets", observe="logctl.services.connect.admin.offsets:observe_offsets", service="connect"
        ),
        ResourceKind(
            "connector-logger", observe="logctl.services.connect.admin.loggers:observe_loggers", service="connect"
        ),
    ),
    check=ServiceCheck(
        "connect",
        "Connect cluster",
        "logctl.services.connect.admin.health:connector_findings",
        "logctl.services.connect.admin.health:connector_causes",
    ),
)
