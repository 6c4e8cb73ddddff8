"""Settings as an operator writes them, made into edits: name=value, kafka-configs's lists of them, .properties files.

A setting with the name of a secret becomes a `Secret` at once. Its value may be plain text only in a file that its
owner alone can read; a command line, which others can read, must have a reference (security/secret_sources).
"""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence

from logctl.admin.changes.arguments import named_values
from logctl.admin.configs.changes import Edit
from logctl.common.amounts import plain_setting
from logctl.common.errors import UsageError
from logctl.common.files.properties import Pair, read
from logctl.security.secret_sources import WAYS, Ask, is_reference, refuse_open_to_others, resolve_nonempty
from logctl.security.secrets import Secret, looks_secret


def parse_settings(texts: Sequence[str], flag: str = "") -> dict[str, str]:
    """['retention.ms=7d'] as a dictionary of plain values. `flag`: the option that they are given with, for messages.
    Raises UsageError."""
    return plain_settings(named_values(texts, flag))


def plain_settings(settings: Mapping[str, str]) -> dict[str, str]:
    """Return the settings with values such as '7d' and '10GiB' as plain numbers. Raises UsageError."""
    return {
        name: value if isinstance(value, Secret) else plain_setting(name, value) for name, value in settings.items()
    }


def apache_pairs(text: str) -> list[str]:
    """Split 'a=1,b=[x,y],c=' into pairs, as kafka-configs does. Brackets keep the commas of a value together."""
    pairs: list[str] = []
    depth, begun = 0, 0
    for place, letter in enumerate(text):
        depth += (letter == "[") - (letter == "]")
        if letter == "," and depth == 0:
            pairs.append(text[begun:place])
            begun = place + 1
    pairs.append(text[begun:])
    found = [pair.partition("=") for pair in pairs if pair.strip()]
    return [f"{name}{equals}{unbracketed(value.strip())}" for name, equals, value in found]


def unbracketed(value: str) -> str:
    return value[1:-1] if value.startswith("[") and value.endswith("]") else value


def entries(value: str) -> tuple[str, ...]:
    """Return the entries of 'x,y' or '[x,y]', each once."""
    return tuple(dict.fromkeys(entry.strip() for entry in unbracketed(value).split(",") if entry.strip()))


def hidden_secrets(settings: Mapping[str, str]) -> dict[str, str | Secret]:
    """Return the settings with plain text that is a secret, going by its name, as a `Secret`: for commands that take it
    from the command line all the same, as Apache's scripts do."""
    return {name: Secret(value) if value and looks_secret(name) else value for name, value in settings.items()}


def refer_secrets(edits: Mapping[str, Edit], ask: Ask) -> dict[str, Edit]:
    """Return the edits with secrets taken from where their values say. Raises UsageError, also for one that is given in
    the open."""
    return {
        name: _referred(name, edit, ask) if isinstance(edit, str) and edit and looks_secret(name) else edit
        for name, edit in edits.items()
    }


def _referred(name: str, value: str, ask: Ask) -> Secret:
    if not is_reference(value):
        raise UsageError(
            f"{name}: a secret on the command line can be read by others",
            f"give the secret as {WAYS}, or in a private file with --add-config-file",
        )
    return resolve_nonempty(value, name, ask)


def from_file(path: str, ask: Ask) -> dict[str, Edit]:
    """Return the edits in a .properties file. Raises UsageError, also for a secret in a file that others may read."""
    edits: dict[str, Edit] = {}
    for pair in read(path):
        if pair.name in edits:
            raise UsageError(f"{path}, line {pair.line}: {pair.name} is given twice")
        if looks_secret(pair.name):
            edits[pair.name] = _kept(path, pair.name, pair.value, ask)
        else:
            edits[pair.name] = _plain(path, pair)
    return edits


def _plain(path: str, pair: Pair) -> str:
    try:
        return plain_setting(pair.name, pair.value)
    except UsageError as error:
        raise UsageError(f"{path}, line {pair.line}: {error.message}", error.hint) from None


def _kept(path: str, name: str, value: str, ask: Ask) -> Secret:
    if is_reference(value):
        return resolve_nonempty(value, name, ask)
    refuse_open_to_others(path, os.stat(path), name)
    return Secret(value)
