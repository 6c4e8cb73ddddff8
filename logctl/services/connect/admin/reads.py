"""The items of the connector listings."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import Any

from logctl.admin.contexts.session import Session
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.services.connect.admin.listing import (
    ConnectCluster,
    ConnectorSetting,
    DescribedConnector,
    ListedConnector,
    PluginSetting,
    connector_item,
)
from logctl.services.connect.admin.plugins import definitions_of, unknown_plugin
from logctl.services.connect.admin.rest import ConnectApi, connector_path
from logctl.services.connect.admin.sink_lag import group_of, sink_lags
from logctl.services.connect.admin.status import (
    RUNNING,
    Connector,
    read_connectors,
    select_connectors,
    with_nulls,
    without_nulls,
)
from logctl.services.connect.model.masked_texts import masked_text
from logctl.services.connect.model.masking import masked_config


def listed_items(api: ConnectApi, connectors: Sequence[Connector]) -> list[ListedConnector]:
    lags, reason = sink_lags(api, connectors)
    if reason:
        api.cluster.warn_operator(f"the lag of sink connectors is unknown: {reason}")
    return [connector_item(connector, lags.get(connector.name)) for connector in connectors]


def described_items(
    api: ConnectApi, connectors: Sequence[Connector], *, traces: bool, task_settings: bool
) -> list[DescribedConnector]:
    return [
        {
            **item,
            "group": group_of(connector),
            "topics": active_topics(api, connector.name),
            "traces": {failure.label: failure.trace for failure in connector.failures if traces},
            "settings": _settings(connector.masked, None) + (_task_settings(api, connector) if task_settings else []),
        }
        for connector, item in zip(connectors, listed_items(api, connectors), strict=True)
    ]


def _settings(masked: Mapping[str, str], task: int | None) -> list[ConnectorSetting]:
    return [{"name": name, "value": value, "task": task} for name, value in sorted(masked.items())]


def _task_settings(api: ConnectApi, connector: Connector) -> list[ConnectorSetting]:
    """A connector may pass a secret to its tasks under another name, or with a config provider's value in it."""
    rows: list[ConnectorSetting] = []
    secrets = connector.secrets
    for task in api.find(connector_path(connector.name, "/tasks"), list) or ():
        config = without_nulls(task["config"])
        masked = {name: masked_text(value, secrets) for name, value in masked_config(config, connector.rules).items()}
        rows += _settings(masked, task["id"]["task"])
    return rows


def active_topics(api: ConnectApi, name: str) -> list[str] | None:
    """Return the topics that the workers have seen the connector use; None if they do not tell."""
    with suppress(AccessDenied, OperationFailed, KeyError):  # a worker that does not track topics answers 403
        return sorted(api.get(connector_path(name, "/topics"))[name]["topics"])
    return None


def exported(connector: Connector) -> dict[str, Any]:
    """The connector as `connector apply` reads it, with masked secrets."""
    config = {name: value for name, value in with_nulls(connector.masked, connector.nulls).items() if name != "name"}
    state = {} if connector.target_state == RUNNING else {"state": connector.target_state}
    return {"name": connector.name, **state, "config": config}


def plugin_settings(api: ConnectApi, plugin: str, search: str) -> list[PluginSetting]:
    """Those whose name or description contains `search`, the required ones first."""
    definitions = definitions_of(api, plugin)
    if not definitions and (error := unknown_plugin(api, plugin)):
        raise error
    items: list[PluginSetting] = [
        {
            "name": name,
            "type": str(entry.get("type")).lower(),
            "required": bool(entry.get("required")),
            "default": entry.get("default_value") and masked_text(entry["default_value"]),
            "importance": str(entry.get("importance")).lower(),
            "documentation": " ".join((entry.get("documentation") or "").split()),
        }
        for name, entry in definitions.items()
    ]
    found = [item for item in items if search.lower() in f"{item['name']}\n{item['documentation']}".lower()]
    return sorted(found, key=lambda item: (not item["required"], item["name"]))


def cluster_item(api: ConnectApi) -> ConnectCluster:
    root = api.get("/")
    health = api.service.call("GET", "/health", api.deadline).document
    status = health.get("status") if isinstance(health, dict) else None
    connectors = list(read_connectors(api).values())
    instances = [instance for connector in connectors for instance in (connector.instance, *connector.tasks)]
    return {
        "name": api.service.url,
        "version": root.get("version"),
        "commit": root.get("commit"),
        "kafka_cluster_id": root.get("kafka_cluster_id"),
        "health": status if isinstance(status, str) else None,
        "workers": sorted({instance.worker for instance in instances if instance.worker}),
        "connectors": len(connectors),
        "tasks": len(instances) - len(connectors),
    }


def export_document(session: Session, patterns: Sequence[str]) -> dict[str, Any]:
    """Return the connectors as a file for `connector apply`, with a note about each connector's masked settings."""
    connectors = select_connectors(ConnectApi(session), patterns)
    for connector in connectors:
        if masked := [name for name, value in connector.masked.items() if value != connector.config[name]]:
            session.front_end.note(
                f"connector {connector.name}: masked {', '.join(masked)}; applying the file keeps their current "
                "values. To create the connector from the file, give env:NAME for each, or export harmless settings "
                "with -X logctl.connector.show=NAME"
            )
    return {"connectors": [exported(connector) for connector in connectors]}
