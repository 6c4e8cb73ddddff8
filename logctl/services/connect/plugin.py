"""What Kafka Connect adds to the suite."""

from logctl.admin.plugins import (
    Plugin,
    ResourceKind,
    RuledAction,
    ServiceCheck,
    ServiceCommand,
    ServiceKind,
    StateSection,
    StateTopic,
    ViewEntry,
)

CONNECT = ServiceKind(
    name="connect",
    title="Connect cluster",
    prefix="connect.",
    example_url="http://connect:8083",
    flag_help="URLs of the Kafka Connect workers. "
    "Default: LOGCTL_CONNECT_URL, the context's connect.url, or a local worker.",
    flag_of=("connector", "audit", "playbook", "state", "cluster health"),
    in_remedies_of=("connector",),
    cluster_id_at=("/", "kafka_cluster_id"),
    identity_name="group",
    identity_option=("-c", "group.id={}"),
)
_STATE = ".connect.admin.state_files"

PLUGIN = Plugin(
    commands=(
        ServiceCommand(
            "connect",
            "Run Kafka Connect workers, and install plugins.",
            parent="service",
            shell="logctl.cli.connect.connect",
        ),
        ServiceCommand(
            "connector",
            "Manage the connectors of a Kafka Connect cluster.",
            "Records and services",
            catalogue=".connect.admin.catalogue",
            shell="logctl.cli.connector",
            secret_verbs=("set", "set-offsets"),
            needs_broker=False,
        ),
    ),
    views={
        "connectors": ViewEntry("connectors", ("cn",), "Connectors with their tasks, lag and causes of failures."),
        "connector-settings": ViewEntry(
            "connector_settings", (), "Show a connector's settings and stack traces.", {"": "connectors"}
        ),
    },
    address=CONNECT,
    resources=(
        ResourceKind(
            "connector",
            ".connect.admin.actions",
            ".connect.admin.observers:observe_connectors",
            service="connect",
            consequences=(".connect.admin.consequences:of_connectors",),
            previews_states=False,
            applies_despite_failure=True,  # the worker may store a change, and a task then fail because of it
            ruled_actions=(
                RuledAction("connector.delete", "connector", "name", is_deletion=True),
                RuledAction("connector.reset_offsets", "connector", "name", is_deletion=True),
                RuledAction("connector.set_offsets", "connector", "name"),
                RuledAction("connector.update", "connector", "name"),
                RuledAction("connector.pause", "connector", "name"),
                RuledAction("connector.stop", "connector", "name"),
            ),
        ),
        ResourceKind("connector-names", observe=".connect.admin.observers:observe_names", service="connect"),
        ResourceKind("connector-plugin", observe=".connect.admin.observers:observe_plugins", service="connect"),
        ResourceKind("connector-offsets", observe=".connect.admin.offsets:observe_offsets", service="connect"),
        ResourceKind("connector-logger", observe=".connect.admin.loggers:observe_loggers", service="connect"),
    ),
    state_sections=(
        StateSection(
            "connectors",
            "connector",
            f"{_STATE}:read_connector",
            f"{_STATE}:add_operations",
            f"{_STATE}:export_connectors",
            CONNECT,
        ),
    ),
    check=ServiceCheck(
        "connect",
        "Connect cluster",
        ".connect.admin.health:connector_findings",
        ".connect.admin.health:connector_causes",
        cause_kinds=("connector-failed",),
        incident_titles=("{Subject} is recovering", "{Subject} had failed"),
        target_arguments=("connector", "connectors"),
    ),
    metrics=".connect.admin.metrics",
    topics=(
        StateTopic(
            role="config",
            text="the connectors of a Connect cluster",
            loss="connectors and their settings are lost",
            growth="Connect workers need this topic to have exactly one partition, and will fail to start",
        ),
        StateTopic(
            role="offset",
            text="the source offsets of a Connect cluster",
            loss="source connectors lose their source offsets, and repeat or skip data",
            growth="keys move to other partitions, so source connectors may resume from outdated source offsets",
        ),
        StateTopic(
            role="status",
            text="the connector states of a Connect cluster",
            loss="the states and active topics of connectors are lost until the workers report them again",
            growth="record keys move to other partitions, so Connect workers may report outdated connector states",
        ),
    ),
)
