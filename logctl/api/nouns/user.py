"""The methods of `Connection.user`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Names
from logctl.security.secrets import Secret

if TYPE_CHECKING:
    from logctl.api import rows


class UserCommands(Commands):
    """List, create, alter and delete users with a password (SCRAM)."""

    def list(
        self,
        names: Names = OMITTED,
    ) -> Rows[rows.ListedUser]:
        """List SCRAM users with their mechanisms and iteration counts.

        Returns the rows of `logctl user list`.

        Args:
            names: User names or shell patterns ('app-*'). Default: all users.
        """
        return self._read("user list", locals())

    def create(
        self,
        name: str,
        *,
        password: Secret | str,
        mechanism: str = OMITTED,
        iterations: int | None = None,
        if_not_exists: bool = False,
    ) -> Plan:
        """Create a user that can log in with a password.

        Returns the plan of `logctl user create`; its `apply()` makes the change.

        Args:
            name: The user name.
            password: The password as a `Secret`, or its source: env:NAME, file:PATH or keyring:SERVICE/USER.
            mechanism: Set the password for this SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512. Default: each mechanism
                enabled in the cluster, or else SCRAM-SHA-256.
            iterations: SCRAM iteration count, from 4096 to 16384. Default: 8192.
            if_not_exists: Do not fail if the user already exists; its password is kept.
        """
        return self._change("user create", locals())

    def alter(
        self,
        name: str,
        *,
        password: Secret | str,
        mechanism: str = OMITTED,
        iterations: int | None = None,
    ) -> Plan:
        """Change a user's password, or add a password for another SCRAM mechanism.

        Returns the plan of `logctl user alter`; its `apply()` makes the change.

        Args:
            name: The user name.
            password: The password as a `Secret`, or its source: env:NAME, file:PATH or keyring:SERVICE/USER.
            mechanism: Set the password for this SASL mechanism: SCRAM-SHA-256 or SCRAM-SHA-512. Default: each mechanism
                that the user has a password for.
            iterations: SCRAM iteration count, from 4096 to 16384. Default: 8192.
        """
        return self._change("user alter", locals())

    def delete(
        self,
        name: str,
        *,
        mechanism: Names = OMITTED,
        if_exists: bool = False,
        revoke: bool = False,
    ) -> Plan:
        """Delete a user, or its password for one mechanism. A user with ACLs or delegation tokens needs --revoke.

        Returns the plan of `logctl user delete`; its `apply()` makes the change.

        Args:
            name: The user name.
            mechanism: Delete only the password for this SCRAM mechanism.
            if_exists: Do not fail if the user does not exist.
            revoke: Also remove the user's allow ACLs, and expire its delegation tokens.
        """
        return self._change("user delete", locals())
