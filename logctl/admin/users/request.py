"""Requests to create or alter users; the password is typed, or read from the place that the operator names."""

from __future__ import annotations

import sys
from typing import NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.users.users import (
    DEFAULT_ITERATIONS,
    AlterUser,
    CreateUser,
    Credential,
    check_name,
    observe_users,
    refuse_unreadable,
    typed_password,
)
from logctl.common.files.input_clock import waiting_for_input
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.security.secrets import Secret

ASK = "prompt:"
STDIN = "-"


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
