"""The passwords of a service's --login USER=SOURCE. All functions raise UsageError."""

from __future__ import annotations

from collections.abc import Callable

from logctl.common.errors import UsageError
from logctl.security.secret_sources import WAYS, is_reference, resolve
from logctl.security.secrets import Secret


def read_passwords(logins: list[str], ask: Callable[[str], str]) -> dict[str, Secret]:
    passwords = {}
    for login in logins:
        user, equals, source = login.partition("=")
        if not (user and equals) or ":" in user:
            raise UsageError(
                "--login must have the form USER=SOURCE, such as ann=env:PASSWORD, without a colon in the user's name",
                f"in --login USER=SOURCE, SOURCE says where to read the password: {WAYS}",
            )
        if user in passwords:
            raise UsageError(f"--login names the user {user} twice")
        passwords[user] = secret_of_option(source, f"--login {user}", ask)
    return passwords


def secret_of_option(source: str, purpose: str, ask: Callable[[str], str]) -> Secret:
    if not is_reference(source):
        raise UsageError(
            f"{purpose} was given a literal password, not a source such as env:NAME; "
            "other users can see a password on the command line",
            f"use {WAYS} instead",
        )
    if not (secret := resolve(source, purpose, ask)):
        raise UsageError(f"{purpose}: the password is empty")
    return secret
