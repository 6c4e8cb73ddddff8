"""The methods of `Connection.quota`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.exports import QuotaExport
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Names, Settings

if TYPE_CHECKING:
    from logctl.api import rows


class QuotaCommands(QuotaExport):
    """List and change the quotas of users, client ids and IP addresses."""

    def list(
        self,
        *,
        user: str | None = None,
        client: str | None = None,
        ip: str | None = None,
        user_defaults: bool = False,
        client_defaults: bool = False,
        ip_defaults: bool = False,
    ) -> Rows[rows.ListedQuota]:
        """List quotas, optionally filtered by user, client id or IP address. Most limits apply per broker.

        Returns the rows of `logctl quota list`.

        Args:
            user: The user that the quota applies to.
            client: The client id that the quota applies to.
            ip: The IP address that the quota applies to.
            user_defaults: Select the default quota for users.
            client_defaults: Select the default quota for client ids.
            ip_defaults: Select the default quota for IP addresses.
        """
        return self._read("quota list", locals())

    def describe(
        self,
        *,
        user: str | None = None,
        client: str | None = None,
        ip: str | None = None,
        user_defaults: bool = False,
        client_defaults: bool = False,
        ip_defaults: bool = False,
    ) -> Rows[rows.DescribedQuota]:
        """Show each limit of a quota, with what the limit measures and whether it applies per broker.

        Returns the rows of `logctl quota describe`.

        Args:
            user: The user that the quota applies to.
            client: The client id that the quota applies to.
            ip: The IP address that the quota applies to.
            user_defaults: Select the default quota for users.
            client_defaults: Select the default quota for client ids.
            ip_defaults: Select the default quota for IP addresses.
        """
        return self._read("quota describe", locals())

    def explain(
        self,
        *,
        user: str | None = None,
        client: str | None = None,
        ip: str | None = None,
    ) -> Rows[rows.ExplainedLimit]:
        """Show which quota applies to a client or IP address, which quotas it overrides, and the current usage.

        Returns the rows of `logctl quota explain`.

        Args:
            user: The user that the quota applies to.
            client: The client id that the quota applies to.
            ip: The IP address that the quota applies to.
        """
        return self._read("quota explain", locals())

    def set(
        self,
        limits: Settings,
        *,
        user: str = OMITTED,
        client: str = OMITTED,
        ip: str | None = None,
        user_defaults: bool = False,
        client_defaults: bool = False,
        ip_defaults: bool = False,
    ) -> Plan:
        """Set quota limits for a user, a client id, a user with a client id, or an IP address.

        Returns the plan of `logctl quota set`; its `apply()` makes the change.

        Args:
            limits: The quota limits to set, such as producer_byte_rate=10MiB or request_percentage=200. The value
                'none' removes a limit.
            user: The user that the quota applies to.
            client: The client id that the quota applies to.
            ip: The IP address that the quota applies to.
            user_defaults: Select the default quota for users.
            client_defaults: Select the default quota for client ids.
            ip_defaults: Select the default quota for IP addresses.
        """
        return self._change("quota set", locals())

    def unset(
        self,
        limits: Names = OMITTED,
        *,
        user: str = OMITTED,
        client: str = OMITTED,
        ip: str | None = None,
        user_defaults: bool = False,
        client_defaults: bool = False,
        ip_defaults: bool = False,
    ) -> Plan:
        """Remove quota limits from a user, a client id, a user with a client id, or an IP address.

        Returns the plan of `logctl quota unset`; its `apply()` makes the change.

        Args:
            limits: The quota limits to remove, such as producer_byte_rate. Default: the whole quota.
            user: The user that the quota applies to.
            client: The client id that the quota applies to.
            ip: The IP address that the quota applies to.
            user_defaults: Select the default quota for users.
            client_defaults: Select the default quota for client ids.
            ip_defaults: Select the default quota for IP addresses.
        """
        return self._change("quota unset", locals())

    def import_(
        self,
        file: File,
    ) -> Plan:
        """Set the quotas from a file written by `logctl quota export`. Limits that are not in the file are kept.

        Returns the plan of `logctl quota import`; its `apply()` makes the change.

        Args:
            file: A YAML or JSON file with a `quotas` list; '-' reads stdin.
        """
        return self._change("quota import", locals())
