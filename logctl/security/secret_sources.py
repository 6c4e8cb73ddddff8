"""Where a secret comes from, when it is not written down where it is needed.

    env:NAME              the environment variable
    file:PATH             the file, without line breaks at its end; nobody but its owner may read it
    keyring:SERVICE/USER  the keyring of the desktop or of the system, through the optional package `keyring`
    prompt:               asked for at the terminal, unseen

Inside other text the notation of Apache's config providers stands for the same: ${env:NAME}, ${file:PATH:KEY} (a key of
a .properties file) and ${directory:DIR:FILE}. As in Apache Kafka these files may have any mode: containers often get
their secrets mounted with 0644.
"""

from __future__ import annotations

import os
import re
import stat
from collections.abc import Callable
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.extras import install_command
from logctl.common.files.properties import parse_settings
from logctl.common.files.sizes import SETTINGS_MAX_BYTES, read_stream
from logctl.common.files.text import decoded
from logctl.common.system import shell_words
from logctl.common.system.files import mode_for_others
from logctl.security.secrets import Secret

Ask = Callable[[str], str]
"""Prompts a human with the text given and answers what was typed; raises UsageError where there is nobody to ask."""

WAYS: Final = "env:NAME, file:PATH, keyring:SERVICE/USER or prompt:"
_PROVIDED: Final = re.compile(r"\$\{(env|file|directory):(?:((?:[A-Za-z]:[\\/])?[^{}:]*):)?([^{}:]+)\}")


def is_reference(text: str) -> bool:
    """Does the text say where a secret is, instead of being one?"""
    return text.startswith(("env:", "file:", "keyring:")) or text == "prompt:" or _PROVIDED.fullmatch(text) is not None


def resolve(text: str, purpose: str, ask: Ask) -> Secret:
    """The secret that `text` refers to, or is. `purpose`: the property it is for, named in what goes wrong: UsageError.
    The secret itself is never named."""
    kind, _, rest = text.partition(":")
    if kind == "env":
        return Secret(_from_environment(rest, purpose))
    if kind == "file":
        return Secret(from_file(rest, purpose))
    if kind == "keyring":
        return Secret(_from_keyring(rest, purpose))
    if text == "prompt:":
        return Secret(ask(purpose))
    return Secret(expanded(text, purpose))


def resolve_nonempty(text: str, purpose: str, ask: Ask) -> Secret:
    """Resolve the source of a secret that is to be stored. An empty value is refused: a script or a CI system leaves a
    variable or a file empty when it lacks the secret. Raises UsageError."""
    if not (secret := resolve(text, purpose, ask)):
        raise UsageError(f"{purpose}: the value read from {text} is empty", f"{text} must yield the secret")
    return secret


def expanded(text: str, purpose: str) -> str:
    """The text with what `${env:NAME}` and the like stand for in their place."""
    return _PROVIDED.sub(lambda found: _provided(found[1], found[2] or "", found[3], purpose), text)


def anchored(text: str) -> str:
    """The same reference or text, with absolute paths in place of those that are relative to the current folder."""
    if text.startswith("file:"):
        return f"file:{absolute(text.removeprefix('file:'))}"
    return _PROVIDED.sub(_anchored, text)


def _anchored(found: re.Match[str]) -> str:
    provider, place, key = found[1], found[2], found[3]
    if provider == "env":
        return found[0]
    return f"${{{provider}:{absolute(place)}:{key}}}" if place else f"${{{provider}:{absolute(key)}}}"


def absolute(path: str) -> str:
    return os.path.abspath(os.path.expanduser(path))


def _provided(provider: str, place: str, key: str, purpose: str) -> str:
    if provider == "env":
        return _from_environment(key, purpose)
    if provider == "directory":
        return from_file(os.path.join(place, key), purpose, private=False)
    text = from_file(place or key, purpose, private=False)
    held = {pair.name: pair.value for pair in parse_settings(text, place or key)}
    if key not in held:
        raise UsageError(f"{purpose}: there is no property {key} in {place}")
    return held[key]


def _from_environment(name: str, purpose: str) -> str:
    if name not in os.environ:
        raise UsageError(f"{purpose}: the environment variable {name} is not set")
    return os.environ[name]


def from_file(path: str, purpose: str, *, private: bool = True) -> str:
    """The text of a file, without line breaks at its end. `private`: only its owner may read it. Raises UsageError."""
    path = os.path.expanduser(path)
    try:
        with open(path, "rb") as file:
            if private:
                refuse_open_to_others(path, os.fstat(file.fileno()), purpose)
            data = read_stream(file, f"the secret's file {path}", SETTINGS_MAX_BYTES)
    except OSError as error:
        raise UsageError(f"{purpose}: {path} cannot be read: {(error.strerror or str(error)).lower()}") from None
    return decoded(data, f"{purpose}: {path}").rstrip("\n")


def password_in(path: str, purpose: str) -> Secret:
    """The password in a file that only its owner may read. Raises UsageError, also for an empty file."""
    if not (text := from_file(path, purpose)):
        raise UsageError(f"{purpose}: {path} is empty", f"write a password into {path}")
    return Secret(text)


def refuse_open_to_others(path: str, status: os.stat_result, purpose: str) -> None:
    """Raises UsageError for a file whose mode lets other users read or write it."""
    if others_may_enter(status):
        raise UsageError(
            f"{purpose}: users other than the owner may read or write {path}",
            f"run: chmod 600 {shell_words.quote(str(path))}",
        )


def others_may_enter(status: os.stat_result) -> bool:
    """Is it a file that users other than its owner may read or write?"""
    return stat.S_ISREG(status.st_mode) and bool(mode_for_others(status) & 0o066)


def _from_keyring(place: str, purpose: str) -> str:
    service, slash, user = place.rpartition("/")
    if not slash or not service or not user:
        raise UsageError(
            f"{purpose}: keyring:{place} does not have the form keyring:SERVICE/USER",
            "write the secret's source as keyring:SERVICE/USER",
        )
    try:
        import keyring
    except ImportError:
        raise UsageError(
            f"{purpose}: keyring:{place} needs the Python package 'keyring', which is not installed",
            f"run: {install_command('keyring')}",
        ) from None
    try:
        found = keyring.get_password(service, user)
    except Exception as error:  # each backend of the keyring fails in its own way
        raise UsageError(f"{purpose}: the keyring cannot be read ({type(error).__name__})") from None
    if found is None:
        raise UsageError(
            f"{purpose}: the keyring has no entry for user {user} of service {service}",
            f"run: keyring set {service} {user}",
        )
    return found
