"""Requests to create, alter or delete users, which need a password or a look at the cluster to become operations."""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import NamedTuple

from logctl.admin.changes.operation import Operation
from logctl.admin.contexts.session import Session
from logctl.admin.users.users import (
    DEFAULT_ITERATIONS,
    AlterUser,
    CreateUser,
    Credential,
    DeleteUser,
    check_name,
    observe_users,
    refuse_unreadable,
    typed_password,
)
from logctl.client.connection.link import NotOffered
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.input_clock import waiting_for_input
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.security.secrets import Secret

ASK = "prompt:"
STDIN = "-"
_ABSENT = ("SECURITY_DISABLED", "DELEGATION_TOKEN_AUTH_DISABLED")


class UserRequest(NamedTuple):
    """Create a user (`is_new`) or give it another password. `password`: the place where it is: 'prompt:' to ask for it,
    '-' for a line of stdin, or what a plan can hold (env:NAME, file:PATH, keyring:SERVICE/USER); or the `Secret`."""

    name: str
    password: str | Secret
    mechanism: str | None
    iterations: int = DEFAULT_ITERATIONS
    is_new: bool = False
    if_not_exists: bool = False

    def check(self) -> None:
        """Check all arguments except the password, so that a wrong argument fails before the prompt. Raises
        UsageError."""
        check_name(self.name)
        Credential(ASK if self.password == STDIN else self.password, self.mechanism, self.iterations).check()

    def resolve(self, session: Session) -> CreateUser | AlterUser:
        """Get the password, and return the operation. Raises UsageError for a password that cannot be read, is empty,
        or was typed in two ways."""
        credential = Credential(self._found(session), self.mechanism, self.iterations)
        if self.is_new:
            return CreateUser(self.name, credential, self.if_not_exists)
        return AlterUser(self.name, credential)

    def _found(self, session: Session) -> Secret | str:
        if isinstance(self.password, Secret):
            return self.password
        if self.password == ASK:
            if self.if_not_exists and observe_users(session, (self.name,)).states:
                return ASK  # the plan will have no step that needs the password
            return typed_password(session.front_end.ask_new(f"password of user {self.name}"))
        if self.password == STDIN and sys.stdin.isatty():
            session.front_end.warn("the terminal shows the password as you type; omit --password for a hidden prompt")
            with waiting_for_input():
                return typed_password(sys.stdin.readline().partition("\n")[0])
        if self.password == STDIN:
            return typed_password(read_text(STDIN, max_bytes=SETTINGS_MAX_BYTES).partition("\n")[0])
        refuse_unreadable(self.name, self.password)
        return self.password


class DeleteWithAccess(NamedTuple):
    """Remove a user's allow ACLs, expire its delegation tokens, and delete the user. Deny ACLs and quotas stay, because
    their removal would give the name more than it had."""

    deletion: DeleteUser

    def check(self) -> None:
        """Raise UsageError if the user would keep a password."""
        self.deletion.check()
        if self.deletion.mechanisms:
            raise UsageError("--revoke ends all access of the user, so it cannot be combined with --mechanism")

    def resolve(self, session: Session) -> Operation:
        from logctl.admin.acls.acls import RevokeRules, list_rules
        from logctl.admin.acls.rules import Filter
        from logctl.admin.topics.changes import CombinedOperation
        from logctl.admin.users.tokens import UNSET_MS, ChangeTokenExpiry
        from logctl.client.admin.tokens import list_tokens

        cluster, deadline, principal = session.cluster, session.deadline, f"User:{self.deletion.name}"
        if self.deletion.name == "*":  # its principal stands for all users
            return self.deletion
        rules = unless_absent(lambda: list_rules(cluster, Filter(), deadline))
        allowing = tuple(rule for rule in rules if (rule.principal, rule.permission) == (principal, "allow"))
        operations: list[Operation] = [RevokeRules(allowing)] if allowing else []
        if not cluster.client.is_anonymous:  # brokers refuse token requests without a login
            tokens = unless_absent(lambda: list(list_tokens(cluster, deadline).values()))
            operations += (
                ChangeTokenExpiry("expire", one.token_id, UNSET_MS) for one in tokens if one.owner == principal
            )
        return CombinedOperation(f"delete user {self.deletion.name} with its access", (*operations, self.deletion))


def unless_absent[Item](items: Callable[[], list[Item]]) -> list[Item]:
    """Return the listed ACLs, quotas or tokens, and none on a cluster that does not have such items."""
    try:
        return items()
    except LogctlError as error:
        if error.kafka_name in _ABSENT or isinstance(error, NotOffered):
            return []
        raise
