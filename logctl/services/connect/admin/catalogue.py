"""Manage the connectors of a Kafka Connect cluster."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import TYPE_CHECKING, Annotated, Final

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.services.connect.admin.listing import (
    CLUSTER,
    DESCRIBED,
    LISTED,
    LOGGERS,
    OFFSETS,
    PLUGIN_SETTINGS,
    PLUGINS,
    ConnectorFacts,
    connector_facts,
    offset_item,
)

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.services.connect.admin.rest import ConnectApi

Name = Annotated[str, Argument("The name of the connector.", "CONNECTOR")]
Names = Annotated[tuple[str, ...], Argument("The names of the connectors.", "CONNECTOR")]
Patterns = Annotated[
    tuple[str, ...], Argument("Connector names or shell patterns. Default: all connectors.", "CONNECTOR")
]
Matching = Annotated[tuple[str, ...], Argument("Select all connectors that match this shell pattern.", "PATTERN")]
_EMPTY: Final[Mapping[str, str]] = MappingProxyType({})


def _api(session: Session) -> ConnectApi:
    from logctl.services.connect.admin.rest import ConnectApi

    return ConnectApi(session)


# -- reads -------------------------------------------------------------------------------------------------------------


@read(
    LISTED,
    example="'orders-*'\n--failed",
    watch=Repeat(),
    fact=RowsFact("connectors", ConnectorFacts, connector_facts),
)
def list_(
    session: Session,
    connectors: Patterns = (),
    *,
    failed: Annotated[bool, Argument("List only connectors that have failed or have a failed task.")] = False,
) -> View:
    """List connectors with their state, running tasks, the lag of sinks and the root cause of failures.

    A running connector is shown as degraded when some of its tasks have failed, and as failed when none is running.
    """
    from logctl.services.connect.admin.reads import listed_items
    from logctl.services.connect.admin.status import select_connectors

    api = _api(session)
    found = [connector for connector in select_connectors(api, connectors) if connector.failures or not failed]
    view = LISTED.view(listed_items(api, found), url=api.service.url)
    return view._replace(empty="no failed connectors" if failed else "")


@read(DESCRIBED, example="orders-sink --trace", watch=Repeat())
def describe(
    session: Session,
    connectors: Patterns = (),
    *,
    trace: Annotated[bool, Argument("Show the whole stack trace of each failure.")] = False,
    task_settings: Annotated[bool, Argument("Also show the settings that the connector gave each task.")] = False,
) -> View:
    """Show connectors with their tasks, topics and settings. Secrets are masked."""
    from logctl.services.connect.admin.reads import described_items
    from logctl.services.connect.admin.status import select_connectors

    api = _api(session)
    items = described_items(api, select_connectors(api, connectors), traces=trace, task_settings=task_settings)
    return DESCRIBED.view(items, url=api.service.url)


@read(OFFSETS, example="orders-source -o json", watch=Repeat())
def offsets(session: Session, connector: Name) -> View:
    """List the committed offsets of a connector. `connector set-offsets --file` reads the JSON output."""
    from logctl.services.connect.admin.offsets import read_offsets

    return OFFSETS.view([offset_item(*pair) for pair in read_offsets(_api(session), connector).items()])


@read(PLUGINS, example="--all")
def plugins(
    session: Session,
    *,
    every: Annotated[bool, Argument("Also list converters, transformations and predicates.", option="--all")] = False,
) -> View:
    """List the connector plugins of a Connect worker."""
    from logctl.services.connect.admin.plugins import list_plugins

    api = _api(session)
    found = sorted(list_plugins(api, connectors_only=not every), key=lambda entry: entry["class"])
    items = [{"name": entry["class"], "type": entry["type"], "version": entry.get("version")} for entry in found]
    return PLUGINS.view(items, url=api.service.url)


@read(PLUGIN_SETTINGS, example="PostgresConnector --search snapshot")
def settings(
    session: Session,
    plugin: Annotated[str, Argument("The Connect plugin's Java class, with or without its package.", "PLUGIN")],
    *,
    search: Annotated[
        str | None, Argument("List only settings whose name or description contains this text.", "TEXT")
    ] = None,
) -> View:
    """List the settings that a plugin accepts, the required ones first."""
    from logctl.services.connect.admin.reads import plugin_settings

    return PLUGIN_SETTINGS.view(plugin_settings(_api(session), plugin, search or ""))


@read(CLUSTER)
def info(session: Session) -> View:
    """Show the version, health and workers of the Connect cluster."""
    from logctl.services.connect.admin.reads import cluster_item

    return CLUSTER.view([cluster_item(_api(session))])


@read(LOGGERS, example="io.debezium")
def loggers(
    session: Session,
    prefix: Annotated[str | None, Argument("List only loggers whose name begins with this prefix.", "LOGGER")] = None,
) -> View:
    """List the loggers of a Connect worker with their levels."""
    from logctl.services.connect.admin.loggers import read_loggers

    api = _api(session)
    items = [
        {"name": name, "level": entry["level"], "modified_ms": entry.get("last_modified")}
        for name, entry in read_loggers(api).items()
        if name.startswith(prefix or "")
    ]
    return LOGGERS.view(items, url=api.service.url)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="connector.create connector.update connector.pause connector.resume connector.stop",
    risk=Risk.DISRUPTIVE,
    example={"files": ["orders-sink.json"]},
)
def apply(
    files: Annotated[
        tuple[str, ...],
        Argument(
            "Connector files in JSON, YAML or properties format, or folders of such files; '-' reads stdin.", "FILE"
        ),
    ],
    *,
    name: Annotated[
        str | None, Argument("Use this connector name instead of the name in the connector's file.", "CONNECTOR")
    ] = None,
) -> Unresolved:
    """Create connectors from files, or change their settings to those of the files.

    The worker validates all files before the first change, and --dry-run shows the differences. The command succeeds
    when the connectors and their tasks run. The value "(not shown)" keeps the connector's current secret.
    """
    from logctl.services.connect.admin.requests import ApplyConnectorFiles

    return ApplyConnectorFiles(files, name)


def _is_secret_setting(name: str) -> bool:
    from logctl.services.connect.model.masking import DEFAULT_RULES

    return DEFAULT_RULES.is_secret(name)


@change(
    actions="connector.update",
    risk=Risk.DISRUPTIVE,
    example={"connector": "orders-sink", "settings": {"tasks.max": "4"}},
)
def set_(
    connector: Name,
    settings: Annotated[
        Mapping[str, str],
        Argument("The connector settings to add or change.", "NAME=VALUE", is_secret_name=_is_secret_setting),
    ] = _EMPTY,
    *,
    unset: Annotated[tuple[str, ...], Argument("Remove this setting from the connector.", "NAME")] = (),
    pattern: Annotated[
        bool, Argument("Treat CONNECTOR as a shell pattern, and change every connector that matches.")
    ] = False,
) -> Unresolved:
    """Change some settings of a connector, and keep the others.

    Other users can read a command line, so give a secret as env:NAME, file:PATH or prompt:.
    """
    from logctl.services.connect.admin.requests import PatchSettings

    return PatchSettings(connector, dict(settings), unset, pattern)


@change(actions="connector.delete", risk=Risk.DESTRUCTIVE, example={"connectors": ["orders-sink"]})
def delete(
    connectors: Names = (),
    *,
    matching: Matching = (),
    if_exists: Annotated[bool, Argument("Do not fail if a connector does not exist.")] = False,
) -> Unresolved:
    """Delete connectors. Their offsets are kept, so a new connector of the same name continues from there."""
    from logctl.services.connect.admin.operations import DeleteConnectors
    from logctl.services.connect.admin.requests import Selected

    return Selected(DeleteConnectors(connectors, if_exists), matching)


@change(actions="connector.pause", risk=Risk.DISRUPTIVE, example={"matching": ["orders-*"]})
def pause(connectors: Names = (), *, matching: Matching = ()) -> Unresolved:
    """Pause connectors. Their tasks stay assigned, and process no records."""
    return _set_state(connectors, matching, "paused")


@change(actions="connector.resume", example={"connectors": ["orders-sink"]})
def resume(connectors: Names = (), *, matching: Matching = ()) -> Unresolved:
    """Resume paused or stopped connectors."""
    return _set_state(connectors, matching, "running")


@change(actions="connector.stop", risk=Risk.DISRUPTIVE, example={"connectors": ["orders-sink"]})
def stop(connectors: Names = (), *, matching: Matching = ()) -> Unresolved:
    """Stop connectors and shut their tasks down. Only the offsets of a stopped connector can be changed."""
    return _set_state(connectors, matching, "stopped")


def _set_state(names: tuple[str, ...], patterns: tuple[str, ...], state: str) -> Unresolved:
    from logctl.services.connect.admin.operations import SetConnectorState
    from logctl.services.connect.admin.requests import Selected

    return Selected(SetConnectorState(names, state), patterns)


@change(
    actions="connector.restart",
    risk=Risk.DISRUPTIVE,
    example={"failed": True},
    restricted_by=(("connectors", "matching"), "task"),
)
def restart(
    connectors: Names = (),
    *,
    matching: Matching = (),
    failed: Annotated[
        bool,
        Argument("Restart only failed connectors and tasks. If no connector is named, all connectors are checked."),
    ] = False,
    task: Annotated[tuple[str, ...], Argument("Restart only the connector's task with this number.", "N")] = (),
    no_tasks: Annotated[bool, Argument("Restart only the connector instance, not its tasks.")] = False,
) -> Unresolved:
    """Restart connectors with their tasks. A task that fails again at once makes the command fail with its cause."""
    from logctl.services.connect.admin.operations import RestartConnectors
    from logctl.services.connect.admin.requests import Selected

    for number in task:
        if not number.isdecimal():
            hint = f"run {Command('connector describe')} to list a connector's tasks"
            raise UsageError(f"--task: {number!r} is not the number of a task", hint)
    patterns = ("*",) if failed and not (connectors or matching) else matching
    return Selected(RestartConnectors(connectors, failed, tuple(sorted(set(map(int, task)))), no_tasks), patterns)


@change(
    actions="connector.set_offsets",
    risk=Risk.DESTRUCTIVE,
    example={"connector": "orders-sink", "offsets": {"orders:0": "1500"}},
)
def set_offsets(
    connector: Name,
    offsets: Annotated[
        Mapping[str, str],
        Argument(
            "The next offset that a sink connector reads in a partition; null removes the offset.", "PARTITION=OFFSET"
        ),
    ] = _EMPTY,
    *,
    partition: Annotated[
        str | None,
        Argument("The partition of a source connector, in JSON as `logctl connector offsets` prints it.", "JSON"),
    ] = None,
    offset: Annotated[
        str | None,
        Argument(
            "A source connector's new offset in the partition that --partition names; null removes the offset.", "JSON"
        ),
    ] = None,
    file: Annotated[
        str | None,
        Argument("Read the new offsets from this file, in the format of `logctl connector offsets -o json`.", "FILE"),
    ] = None,
) -> Unresolved:
    """Set offsets of a stopped connector. A sink's partition is written TOPIC:NUMBER."""
    from logctl.services.connect.admin.requests import SetOffsets

    return SetOffsets(connector, dict(offsets), partition, offset, file)


@change(actions="connector.reset_offsets", risk=Risk.DESTRUCTIVE, example={"connector": "orders-source"})
def reset_offsets(connector: Name) -> Operation:
    """Remove all offsets of a stopped connector, so that it starts as a new connector does."""
    from logctl.services.connect.admin.offsets import ChangeOffsets

    return ChangeOffsets(connector)


@change(actions="connector.log_level", example={"logger": "io.debezium", "level": "DEBUG"})
def log_level(
    logger: Annotated[str, Argument("The logger's name: a Java class, a Java package, or root.", "LOGGER")],
    level: Annotated[str, Argument("The new log level: OFF, FATAL, ERROR, WARN, INFO, DEBUG or TRACE.", "LEVEL")],
    *,
    one_worker: Annotated[
        bool, Argument("Set the log level only on the Connect worker that receives the request.")
    ] = False,
) -> Operation:
    """Set the level of a logger, and of the loggers below it, until the Connect workers restart."""
    from logctl.services.connect.admin.loggers import SetLogLevel

    return SetLogLevel(logger, level.upper(), one_worker)
