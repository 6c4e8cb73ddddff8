"""What the schema registry adds to the suite."""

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

REGISTRY = ServiceKind(
    name="registry",
    title="schema registry",
    prefix="schema.registry.",
    example_url="http://registry:8081",
    flag_help="URL of the schema registry. "
    "Default: LOGCTL_REGISTRY_URL, the context's schema.registry.url, or a local registry.",
    flag_of=(
        "schema",
        "record",
        "sql",
        "query",
        "audit",
        "playbook",
        "state",
        "cluster health",
        "backup create",
        "backup restore",
    ),
    cluster_id_at=("/v1/metadata/id", "scope", "clusters", "kafka-cluster"),
    is_shared=True,
    identity_name="topic",
    identity_option=("--topic", "{}"),
)
_STATE = ".registry.admin.state_files"

PLUGIN = Plugin(
    user_rights={
        "registry": (
            ServiceRight("read write create describe-configs", "topic", "_schemas"),
            ServiceRight("read", "group", "schema-registry"),
            ServiceRight("describe", "group", "*"),  # to find other registries
            ServiceRight("write", "transactional-id", "logctl-registry-_schemas"),
        )
    },
    commands=(
        ServiceCommand("registry", "Run a schema registry.", parent="service", shell="logctl.cli.registry"),
        ServiceCommand(
            "schema",
            "Manage the schemas of a schema registry.",
            "Records and services",
            catalogue=".registry.admin.catalogue",
            needs_broker=False,
        ),
    ),
    views={
        "subjects": ViewEntry("subjects", ("schemas",), "Subjects of the schema registry with their latest schemas."),
        "versions": ViewEntry(
            "subject_versions", (), "The schema versions of a subject, with their differences.", {"": "subjects"}
        ),
    },
    address=REGISTRY,
    resources={
        "schema-usage": ".registry.admin.delete",
        "schema-import": ".registry.admin.import_run",
        "subject": ".registry.admin.kinds",
        "registry": ".registry.admin.kinds",
        "schema-verdict": ".registry.admin.register",
        "schema": ".registry.admin.register",
        "subject-settings": ".registry.admin.settings",
        "registry-settings": ".registry.admin.settings",
    },
    ruled_actions=(
        RuledAction("subject.delete", "subject", "subject", is_deletion=True),
        RuledAction("schema.unregister", "subject", "subject", is_deletion=True),
        RuledAction("schema-import.revert", "subject", "added", is_deletion=True),
        RuledAction("registry.compatibility", "subject", "subject"),
        RuledAction("registry.mode", "subject", "subject"),
    ),
    state_sections=(
        StateSection("registry", "the registry's", _STATE, is_list=False),
        StateSection("schemas", "subject", _STATE, service=REGISTRY),
    ),
    check=ServiceCheck("registry", "schema registry", ".registry.admin.health"),
    topics=(
        StateTopic(
            role="schemas",
            text="the schemas of a schema registry",
            loss="schemas are lost, records written with them become unreadable, and their ids may be given "
            "to other schemas",
            growth="the schema registry needs this topic to have exactly one partition, and will fail to start",
        ),
    ),
)
