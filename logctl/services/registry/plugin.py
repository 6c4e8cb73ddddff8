"""What the schema registry adds to the suite."""

from logctl.admin.plugins import Plugin, ResourceKind, ServiceCheck

PLUGIN = Plugin(
    resources=(
        ResourceKind(
            "subject",
            "logctl.services.registry.admin.delete",
            "logctl.services.registry.admin.subjects:observe_subjects",
            shown_by="schema list",
            service="registry",
        ),
        ResourceKind(
            "subject-settings",
            observe="logctl.services.registry.admin.settings:observe_settings",
            shown_by="schema settings",
            service="registry",
        ),
        ResourceKind(
            "registry-settings",
            observe="logctl.services.registry.admin.settings:observe_global_settings",
            shown_by="schema settings",
            service="registry",
        ),
        ResourceKind(
            "schema-verdict", observe="logctl.services.registry.admin.register:observe_verdicts", service="registry"
        ),
        ResourceKind("schema-usage", observe="logctl.services.registry.admin.delete:observe_usage", service="registry"),
        ResourceKind(
            "schema-import", "logctl.services.registry.admin.import_run", "observe_imports", service="registry"
        ),
        ResourceKind("schema", "logctl.services.registry.admin.register"),
        ResourceKind("registry", "logctl.services.registry.admin.settings"),
    ),
    check=ServiceCheck("registry", "schema registry", "logctl.services.registry.admin.health:registry_findings"),
)
