"""What the schema registry adds to the suite."""

from functools import partial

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
    in_remedies_of=("schema", "record"),
    cluster_id_at=("/v1/metadata/id", "scope", "clusters", "kafka-cluster"),
    is_shared=True,
    identity_name="topic",
    identity_option=("--topic", "{}"),
)
_STATE = ".registry.admin.state_files"
_CONSEQUENCES = ".registry.admin.consequences"
_kind = partial(ResourceKind, service=REGISTRY.name)

PLUGIN = Plugin(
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
    resources=(
        _kind(
            "subject",
            ".registry.admin.delete",
            ".registry.admin.subjects:observe_subjects",
            shown_by="schema list",
            consequences=(f"{_CONSEQUENCES}:of_deleted_versions",),
            ruled_actions=(
                RuledAction("subject.delete", "subject", "subject", is_deletion=True),
                RuledAction("schema.unregister", "subject", "subject", is_deletion=True),
                RuledAction("schema-import.revert", "subject", "added", is_deletion=True),
                RuledAction("registry.compatibility", "subject", "subject"),
                RuledAction("registry.mode", "subject", "subject"),
            ),
        ),
        _kind("subject-settings", observe=".registry.admin.settings:observe_settings", shown_by="schema settings"),
        _kind(
            "registry-settings", observe=".registry.admin.settings:observe_global_settings", shown_by="schema settings"
        ),
        _kind("schema-verdict", observe=".registry.admin.register:observe_verdicts"),
        _kind("schema-usage", observe=".registry.admin.delete:observe_usage"),
        _kind("schema-import", ".registry.admin.import_run", "observe_imports"),
        _kind("schema", ".registry.admin.register"),
        _kind(
            "registry",
            ".registry.admin.settings",
            consequences=(f"{_CONSEQUENCES}:of_settings", f"{_CONSEQUENCES}:of_overridden_settings"),
        ),
    ),
    state_sections=(
        StateSection("registry", "the registry's", f"{_STATE}:read_registry", f"{_STATE}:add_operations"),
        StateSection(
            "schemas",
            "subject",
            f"{_STATE}:read_subject",
            f"{_STATE}:add_operations",
            f"{_STATE}:export_schemas",
            REGISTRY,
        ),
    ),
    check=ServiceCheck("registry", "schema registry", ".registry.admin.health:registry_findings"),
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
