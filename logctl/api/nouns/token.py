"""The methods of `Connection.token`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, File, Names

if TYPE_CHECKING:
    from logctl.api import rows


class TokenCommands(Commands):
    """List, create, renew and expire delegation tokens."""

    def list(
        self,
        *,
        owner: str | None = None,
    ) -> Rows[rows.ListedToken]:
        """List the delegation tokens that you may see, ordered by expiry time. Secrets are not shown.

        Returns the rows of `logctl token list`.

        Args:
            owner: List only the delegation tokens of this owner.
        """
        return self._read("token list", locals())

    def create(
        self,
        file: File,
        *,
        owner: str | None = None,
        renewer: Names = OMITTED,
        lifetime: Duration | None = None,
        mechanism: Literal["SCRAM-SHA-256", "SCRAM-SHA-512"] = "SCRAM-SHA-512",
        if_not_exists: bool = False,
    ) -> Plan:
        """Create a delegation token: temporary credentials, for example for a batch job.

        Returns the plan of `logctl token create`; its `apply()` makes the change.

        Args:
            file: A new file for the token's client properties, readable only by you.
            owner: The principal that owns the delegation token. Default: your own principal.
            renewer: A principal besides the owner that may renew and expire the token.
            lifetime: Maximum lifetime of the delegation token, including renewals, such as 12h. Default and limit: the
                brokers' delegation.token.max.lifetime.ms.
            mechanism: SASL mechanism for logging in with the delegation token; the listener must enable it.
            if_not_exists: Do not fail if FILE already exists; no token is created then.
        """
        return self._change("token create", locals())

    def renew(
        self,
        token: str,
        *,
        period: Duration | None = None,
    ) -> Plan:
        """Extend the expiry time of a delegation token, up to its maximum lifetime.

        Returns the plan of `logctl token renew`; its `apply()` makes the change.

        Args:
            token: The delegation token id, from `logctl token list`.
            period: Keep the delegation token valid for this long from now. Default and limit: the brokers'
                delegation.token.expiry.time.ms.
        """
        return self._change("token renew", locals())

    def expire(
        self,
        token: str,
        *,
        after: Duration | None = None,
        if_exists: bool = False,
    ) -> Plan:
        """Expire a delegation token. Only logctl's nodes close the connections that have logged in with it.

        Returns the plan of `logctl token expire`; its `apply()` makes the change.

        Args:
            token: The delegation token id, from `logctl token list`.
            after: Expire the delegation token after this duration, even if that is later than its present expiry.
                Default: immediately.
            if_exists: Do not fail if the delegation token does not exist.
        """
        return self._change("token expire", locals())
