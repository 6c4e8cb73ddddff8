"""The methods of `Connection.connector`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.exports import ConnectorExport
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Files, Names, Numbers, Settings

if TYPE_CHECKING:
    from logctl.api import rows


class ConnectorCommands(ConnectorExport):
    """Manage the connectors of a Kafka Connect cluster."""

    def list(
        self,
        connectors: Names = OMITTED,
        *,
        failed: bool = False,
    ) -> Rows[rows.ListedConnector]:
        """List connectors with their state, running tasks, the lag of sinks and the root cause of failures.

        Returns the rows of `logctl connector list`.

        Args:
            connectors: Connector names or shell patterns. Default: all connectors.
            failed: List only connectors that have failed or have a failed task.
        """
        return self._read("connector list", locals())

    def describe(
        self,
        connectors: Names = OMITTED,
        *,
        trace: bool = False,
        task_settings: bool = False,
    ) -> Rows[rows.DescribedConnector]:
        """Show connectors with their tasks, topics and settings. Secrets are masked.

        Returns the rows of `logctl connector describe`.

        Args:
            connectors: Connector names or shell patterns. Default: all connectors.
            trace: Show the whole stack trace of each failure.
            task_settings: Also show the settings that the connector gave each task.
        """
        return self._read("connector describe", locals())

    def offsets(
        self,
        connector: str,
    ) -> Rows[rows.ConnectorOffset]:
        """List the committed offsets of a connector. `connector set-offsets --file` reads the JSON output.

        Returns the rows of `logctl connector offsets`.

        Args:
            connector: The name of the connector.
        """
        return self._read("connector offsets", locals())

    def plugins(
        self,
        *,
        all: bool = False,
    ) -> Rows[rows.ListedPlugin]:
        """List the connector plugins of a Connect worker.

        Returns the rows of `logctl connector plugins`.

        Args:
            all: Also list converters, transformations and predicates.
        """
        return self._read("connector plugins", locals())

    def settings(
        self,
        plugin: str,
        *,
        search: str | None = None,
    ) -> Rows[rows.PluginSetting]:
        """List the settings that a plugin accepts, the required ones first.

        Returns the rows of `logctl connector settings`.

        Args:
            plugin: The Connect plugin's Java class, with or without its package.
            search: List only settings whose name or description contains this text.
        """
        return self._read("connector settings", locals())

    def info(self) -> Rows[rows.ConnectCluster]:
        """Show the version, health and workers of the Connect cluster.

        Returns the rows of `logctl connector info`.
        """
        return self._read("connector info", locals())

    def loggers(
        self,
        prefix: str | None = None,
    ) -> Rows[rows.ListedLogger]:
        """List the loggers of a Connect worker with their levels.

        Returns the rows of `logctl connector loggers`.

        Args:
            prefix: List only loggers whose name begins with this prefix.
        """
        return self._read("connector loggers", locals())

    def apply(
        self,
        files: Files,
        *,
        name: str | None = None,
    ) -> Plan:
        """Create connectors from files, or change their settings to those of the files.

        Returns the plan of `logctl connector apply`; its `apply()` makes the change.

        Args:
            files: Connector files in JSON, YAML or properties format, or folders of such files; '-' reads stdin.
            name: Use this connector name instead of the name in the connector's file.
        """
        return self._change("connector apply", locals())

    def set(
        self,
        connector: str,
        settings: Settings = OMITTED,
        *,
        unset: Names = OMITTED,
        pattern: bool = False,
    ) -> Plan:
        """Change some settings of a connector, and keep the others.

        Returns the plan of `logctl connector set`; its `apply()` makes the change.

        Args:
            connector: The name of the connector.
            settings: The connector settings to add or change.
            unset: Remove this setting from the connector.
            pattern: Treat CONNECTOR as a shell pattern, and change every connector that matches.
        """
        return self._change("connector set", locals())

    def delete(
        self,
        connectors: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        if_exists: bool = False,
    ) -> Plan:
        """Delete connectors. Their offsets are kept, so a new connector of the same name continues from there.

        Returns the plan of `logctl connector delete`; its `apply()` makes the change.

        Args:
            connectors: The names of the connectors.
            matching: Select all connectors that match this shell pattern.
            if_exists: Do not fail if a connector does not exist.
        """
        return self._change("connector delete", locals())

    def pause(
        self,
        connectors: Names = OMITTED,
        *,
        matching: Names = OMITTED,
    ) -> Plan:
        """Pause connectors. Their tasks stay assigned, and process no records.

        Returns the plan of `logctl connector pause`; its `apply()` makes the change.

        Args:
            connectors: The names of the connectors.
            matching: Select all connectors that match this shell pattern.
        """
        return self._change("connector pause", locals())

    def resume(
        self,
        connectors: Names = OMITTED,
        *,
        matching: Names = OMITTED,
    ) -> Plan:
        """Resume paused or stopped connectors.

        Returns the plan of `logctl connector resume`; its `apply()` makes the change.

        Args:
            connectors: The names of the connectors.
            matching: Select all connectors that match this shell pattern.
        """
        return self._change("connector resume", locals())

    def stop(
        self,
        connectors: Names = OMITTED,
        *,
        matching: Names = OMITTED,
    ) -> Plan:
        """Stop connectors and shut their tasks down. Only the offsets of a stopped connector can be changed.

        Returns the plan of `logctl connector stop`; its `apply()` makes the change.

        Args:
            connectors: The names of the connectors.
            matching: Select all connectors that match this shell pattern.
        """
        return self._change("connector stop", locals())

    def restart(
        self,
        connectors: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        failed: bool = False,
        task: Numbers = OMITTED,
        no_tasks: bool = False,
    ) -> Plan:
        """Restart connectors with their tasks. A task that fails again at once makes the command fail with its cause.

        Returns the plan of `logctl connector restart`; its `apply()` makes the change.

        Args:
            connectors: The names of the connectors.
            matching: Select all connectors that match this shell pattern.
            failed: Restart only failed connectors and tasks. If no connector is named, all connectors are checked.
            task: Restart only the connector's task with this number.
            no_tasks: Restart only the connector instance, not its tasks.
        """
        return self._change("connector restart", locals())

    def set_offsets(
        self,
        connector: str,
        offsets: Settings = OMITTED,
        *,
        partition: str | None = None,
        offset: str | None = None,
        file: File | None = None,
    ) -> Plan:
        """Set offsets of a stopped connector. A sink's partition is written TOPIC:NUMBER.

        Returns the plan of `logctl connector set-offsets`; its `apply()` makes the change.

        Args:
            connector: The name of the connector.
            offsets: The next offset that a sink connector reads in a partition; null removes the offset.
            partition: The partition of a source connector, in JSON as `logctl connector offsets` prints it.
            offset: A source connector's new offset in the partition that --partition names; null removes the offset.
            file: Read the new offsets from this file, in the format of `logctl connector offsets -o json`.
        """
        return self._change("connector set-offsets", locals())

    def reset_offsets(
        self,
        connector: str,
    ) -> Plan:
        """Remove all offsets of a stopped connector, so that it starts as a new connector does.

        Returns the plan of `logctl connector reset-offsets`; its `apply()` makes the change.

        Args:
            connector: The name of the connector.
        """
        return self._change("connector reset-offsets", locals())

    def log_level(
        self,
        logger: str,
        level: str,
        *,
        one_worker: bool = False,
    ) -> Plan:
        """Set the level of a logger, and of the loggers below it, until the Connect workers restart.

        Returns the plan of `logctl connector log-level`; its `apply()` makes the change.

        Args:
            logger: The logger's name: a Java class, a Java package, or root.
            level: The new log level: OFF, FATAL, ERROR, WARN, INFO, DEBUG or TRACE.
            one_worker: Set the log level only on the Connect worker that receives the request.
        """
        return self._change("connector log-level", locals())
