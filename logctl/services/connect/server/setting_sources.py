"""The operator's worker settings, from --config and -c."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Collection, Sequence
from pathlib import Path

from logctl.common.errors import UsageError
from logctl.common.files.properties import read
from logctl.security.secret_sources import WAYS, Ask, is_reference, others_may_enter, resolve_nonempty
from logctl.services.connect.server.settings import is_secret_setting

FindSecrets = Callable[[str], Collection[str]]
"""Returns the passwords inside a value, such as a URL."""


def read_settings(
    config: str | None, pairs: Sequence[str], ask: Ask, warn: Callable[[str], None], embedded: FindSecrets
) -> dict[str, str]:
    """With secrets in place of env:, file:, keyring: and prompt:. Apache's config providers resolve ${...}."""
    settings = (_of_file(config, warn, embedded) if config else {}) | dict(_of_flag(pair, embedded) for pair in pairs)
    for name, value in settings.items():
        if is_secret_setting(name) and value.startswith(("env:", "file:", "keyring:", "prompt:")):
            settings[name] = resolve_nonempty(value, name, ask).reveal()
    return settings


def _of_file(path: str, warn: Callable[[str], None], embedded: FindSecrets) -> dict[str, str]:
    settings = {name: value for name, value, _ in read(path)}
    if any(_holds_secret(*pair, embedded) for pair in settings.items()) and others_may_enter(Path(path).stat()):
        warn(f"{path} holds a secret, and other users can read the file; run: chmod 600 {shlex.quote(str(path))}")
    return settings


def _of_flag(pair: str, embedded: FindSecrets) -> tuple[str, str]:
    name, equals, value = map(str.strip, pair.partition("="))
    if not (name and equals):
        raise UsageError("-c: a Connect worker setting must have the form name=value")
    if _holds_secret(name, value, embedded):
        source = (
            f"give the secret's source ({WAYS})" if is_secret_setting(name) else "use a config provider for the secret"
        )
        raise UsageError(
            f"-c {name}: a secret on the command line can be seen by every user of this machine",
            f"{source}, or put the setting {name} in a --config file",
        )
    return name, value


def _holds_secret(name: str, value: str, embedded: FindSecrets) -> bool:
    if is_secret_setting(name):
        return bool(value) and not is_reference(value)
    return bool(embedded(value))
