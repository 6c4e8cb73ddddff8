"""The sections of an exported state file about a schema registry and a Connect cluster. No secret is exported."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from logctl.admin.state.export import Exported, misnamed
from logctl.admin.state.files import OwnerScope
from logctl.admin.wording import listed
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.security.secrets import HIDDEN
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.status import connector_names, read_connectors, unknown_connector
from logctl.services.registry.admin.client import LATEST, RegisteredVersion, SchemaReference, registry_of
from logctl.services.registry.admin.subjects import unknown_subject


def export_schemas(cluster: Cluster, scope: OwnerScope, deadline: Deadline, exported: Exported) -> dict[str, Any]:
    """The latest version and the own level of each subject; with all subjects, the registry's level too."""
    registry = registry_of(cluster, deadline)
    existing = registry.subjects()
    exported.failures.update({name: unknown_subject(registry, name) for name in misnamed(scope.schemas, existing)})
    latest, levels = {}, {}
    for name in (name for name in existing if scope.covers("schemas", name)):
        if (entry := registry.version(name)) is not None:
            latest[name], levels[name] = entry, registry.level(name)
        deadline.renew()
    if with_rules := [name for name, entry in latest.items() if entry.source.extras]:
        exported.left_out.append(f"subjects whose metadata and rule sets are not exported: {listed(with_rules, 10)}")
    level = registry.level(None) if scope.schemas == ("*",) else None
    subjects = [_subject_document(entry, levels[name], latest) for name, entry in latest.items()]
    return {**({"registry": {"compatibility": level}} if level else {}), "schemas": subjects}


def _subject_document(
    entry: RegisteredVersion, level: str | None, latest: Mapping[str, RegisteredVersion]
) -> dict[str, Any]:
    def target(reference: SchemaReference) -> str:
        """Another registry numbers the versions anew, so the latest version of an exported subject has no number."""
        is_latest = reference.subject in latest and latest[reference.subject].version == reference.version
        return f"{reference.subject}:{LATEST if is_latest else reference.version}"

    references = {reference.name: target(reference) for reference in entry.source.references}
    return {
        "subject": entry.subject,
        **({"compatibility": level} if level else {}),
        "format": entry.source.schema_type.lower(),
        **({"references": references} if references else {}),
        "schema": entry.source.text,
    }


def export_connectors(cluster: Cluster, scope: OwnerScope, deadline: Deadline, exported: Exported) -> dict[str, Any]:
    api = ConnectApi(cluster, deadline)
    existing = connector_names(api)
    exported.failures.update({name: unknown_connector(name, existing) for name in misnamed(scope.connectors, existing)})
    documents = []
    chosen = [name for name in existing if scope.covers("connectors", name)]
    for name, connector in read_connectors(api, chosen).items():
        config = {key: value for key, value in connector.masked.items() if key != "name"}
        if masked := [key for key, value in config.items() if HIDDEN in value]:
            exported.left_out.append(
                f"the secrets of connector {name} are not exported: {listed(masked, 10)}; applying the file keeps the "
                "connector's current secrets; to create the connector from the file, add references such as env:NAME"
            )
        documents.append({"name": name, "state": connector.target_state, "config": config})
    return {"connectors": documents}
