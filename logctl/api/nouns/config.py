"""The methods of `Connection.config`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Names, Numbers, Settings

if TYPE_CHECKING:
    from logctl.api import rows


class ConfigCommands(Commands):
    """Show, compare and change settings of topics, brokers, groups, loggers and client metrics."""

    def list(
        self,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
        all: bool = False,
    ) -> Rows[rows.SettingItem]:
        """List the settings that are set on topics, brokers, groups, loggers or client metrics.

        Returns the rows of `logctl config list`.

        Args:
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
            all: Also list default and inherited settings.
        """
        return self._read("config list", locals())

    def get(
        self,
        names: Names,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
    ) -> Rows[rows.SettingItem]:
        """Show the effective value of settings; for a single setting, print only the value.

        Returns the rows of `logctl config get`.

        Args:
            names: Names of the settings to show.
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
        """
        return self._read("config get", locals())

    def diff(
        self,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
        to_context: str | None = None,
        to_bootstrap: str | None = None,
    ) -> Rows[rows.DifferenceItem]:
        """Show the settings that differ between two topics or two brokers, in one cluster or in two.

        Returns the rows of `logctl config diff`.

        Args:
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
            to_context: Compare with the settings in the cluster of this context.
            to_bootstrap: Compare with the settings in the cluster at this address.
        """
        return self._read("config diff", locals())

    def set(
        self,
        settings: Settings = OMITTED,
        *,
        delete_config: Names = OMITTED,
        add_config_file: File | None = None,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
    ) -> Plan:
        """Change settings of topics, brokers or groups, and wait until the cluster reports the new values.

        Returns the plan of `logctl config set`; its `apply()` makes the change.

        Args:
            settings: The settings to change, with their new values.
            delete_config: Reset this setting to its default or inherited value.
            add_config_file: Read settings, such as passwords, from this .properties file.
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
        """
        return self._change("config set", locals())

    def unset(
        self,
        settings: Names,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
    ) -> Plan:
        """Reset settings to their default or inherited values.

        Returns the plan of `logctl config unset`; its `apply()` makes the change.

        Args:
            settings: Names of the settings to reset.
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
        """
        return self._change("config unset", locals())

    def append(
        self,
        settings: Settings,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
    ) -> Plan:
        """Add entries to list settings, such as cleanup.policy. Entries already present are skipped.

        Returns the plan of `logctl config append`; its `apply()` makes the change.

        Args:
            settings: A setting whose value is a list, and the comma-separated entries to add or remove.
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
        """
        return self._change("config append", locals())

    def subtract(
        self,
        settings: Settings,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        broker: Numbers = OMITTED,
        broker_defaults: bool = False,
        group: Names = OMITTED,
        client_metrics: Names = OMITTED,
        broker_logger: Numbers = OMITTED,
    ) -> Plan:
        """Remove entries from list settings, such as cleanup.policy.

        Returns the plan of `logctl config subtract`; its `apply()` makes the change.

        Args:
            settings: A setting whose value is a list, and the comma-separated entries to add or remove.
            topic: Select this topic's settings.
            topics_matching: Select all topics that match this shell pattern.
            broker: Select this broker's settings.
            broker_defaults: Select the cluster-wide broker defaults, which per-broker settings override.
            group: Select this group's settings.
            client_metrics: Select this client metrics subscription.
            broker_logger: Select this broker's logger levels.
        """
        return self._change("config subtract", locals())
