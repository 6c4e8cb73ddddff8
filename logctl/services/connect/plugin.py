"""What Kafka Connect adds to the suite."""

from logctl.admin.plugins import (
    Plugin,
    RuledAction,
    ServiceCheck,
    ServiceCommand,
    ServiceKind,
    ServiceRight,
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
    cluster_id_at=("/", "kafka_cluster_id"),
    identity_name="group",
    identity_option=("-c", "group.id={}"),
)

PLUGIN = Plugin(
    replaced_topics=".connect.admin.replaced_topics",
    user_rights={
        "connect": (
            ServiceRight("read write create describe-configs", "topic", "*"),  # connectors choose their topics
            ServiceRight("write create", "topic", "_schemas", permission="deny"),
            ServiceRight("write create", "topic", "_logctl_", "prefixed", "deny"),
            ServiceRight("write create", "topic", "__mirror.", "prefixed", "deny"),
            ServiceRight("read", "group", "logctl-connect"),
            ServiceRight("read delete", "group", "connect-", "prefixed"),
            ServiceRight("write", "transactional-id", "logctl-connect-", "prefixed"),
            ServiceRight("write", "transactional-id", "connect-cluster-logctl-connect"),
        )
    },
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
    resources={
        "connector": ".connect.admin.kinds",
        "paused-connectors": ".connect.admin.replaced_topics",
        "connector-logger": ".connect.admin.loggers",
        "connector-names": ".connect.admin.observers",
        "connector-plugin": ".connect.admin.observers",
        "connector-offsets": ".connect.admin.offsets",
    },
    ruled_actions=(
        RuledAction("connector.delete", "connector", "name", is_deletion=True),
        RuledAction("connector.reset_offsets", "connector", "name", is_deletion=True),
        RuledAction("connector.set_offsets", "connector", "name"),
        RuledAction("connector.update", "connector", "name"),
        RuledAction("connector.pause", "connector", "name"),
        RuledAction("connector.stop", "connector", "name"),
    ),
    state_sections=(StateSection("connectors", "connector", ".connect.admin.state_files", service=CONNECT),),
    check=ServiceCheck(
        "connect",
        "Connect cluster",
        ".connect.admin.health",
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
