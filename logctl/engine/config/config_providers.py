"""Values that settings take from elsewhere, as in Apache Kafka: `${env:DATA}/logs` (KIP-297, KIP-887).

    config.providers=env,file
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
    config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
    log.dirs=${env:DATA}/logs
    broker.rack=${file:/etc/kafka/place.properties:rack}

The three providers that come with Apache Kafka are known, under the names that the settings give them. Apache leaves a
reference as it stands when there is nothing to put in its place; here that is refused, because a directory of that name
would be made and filled.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterable, Mapping
from functools import partial
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.engine.config.config_file import ConfigFileEntry

_REFERENCE: Final = re.compile(r"\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}")
_PROVIDERS: Final = "config.providers"
_PACKAGE: Final = "org.apache.kafka.common.config.provider."

Parameters = Mapping[str, str]


class _NothingThereError(Exception):
    """Why a provider has no value to give."""


def is_provider(name: str) -> bool:
    """Whether a setting is about providers."""
    return name.startswith(_PROVIDERS)


def resolved(entries: Iterable[ConfigFileEntry]) -> list[ConfigFileEntry]:
    """The entries with every reference replaced by what it stands for. Raises UsageError."""
    found = list(entries)
    if not any("${" in entry.text for entry in found):
        return found
    known = {entry.name: entry.text.strip() for entry in found if is_provider(entry.name)}
    return [entry if entry.name in known else _replaced(entry, known) for entry in found]


def _replaced(entry: ConfigFileEntry, known: Mapping[str, str]) -> ConfigFileEntry:
    def value(reference: re.Match[str]) -> str:
        name, path, key = reference.groups(default="")
        try:
            return _provider(name, known)(path, key)
        except (_NothingThereError, UsageError) as reason:
            hint = f"write the value of {entry.name} directly, or correct its config provider reference or {_PROVIDERS}"
            raise UsageError(f"{entry.place}: {entry.name} refers to {reference[0]}, but {reason}", hint) from None

    text, references = _REFERENCE.subn(value, entry.text)
    return entry._replace(text=text, is_provided=references > 0)


def _provider(name: str, known: Mapping[str, str]) -> Callable[[str, str], str]:
    names = [one.strip() for one in known.get(_PROVIDERS, "").split(",")]
    if name not in names:
        raise _NothingThereError(f"{_PROVIDERS} does not list the provider {name!r}")
    prefix = f"{_PROVIDERS}.{name}."
    class_name = known.get(f"{prefix}class")
    if class_name is None:
        raise _NothingThereError(f"{prefix}class is not set")
    read = _CLASSES.get(class_name.removeprefix(_PACKAGE))
    if read is None:
        raise _NothingThereError(
            f"this node has no provider {class_name} (set in {prefix}class), only {_PACKAGE}{{{','.join(_CLASSES)}}}"
        )
    start = f"{prefix}param."
    return partial(read, {one.removeprefix(start): text for one, text in known.items() if one.startswith(start)})


def _from_environment(parameters: Parameters, path: str, key: str) -> str:
    if path:
        raise _NothingThereError("the environment provider does not accept a path")
    if not re.fullmatch(parameters.get("allowlist.pattern", ".*"), key):
        raise _NothingThereError("allowlist.pattern does not allow the environment variable")
    if key not in os.environ:
        raise _NothingThereError(f"the environment variable {key} is not set")
    return os.environ[key]


def _from_file(parameters: Parameters, path: str, key: str) -> str:
    from logctl.common.files.properties import read

    _check_allowed(parameters, path)
    values = {pair.name: pair.value for pair in read(path)}
    if key not in values:
        raise _NothingThereError(f"{path} has no property named {key}")
    return values[key]


def _from_directory(parameters: Parameters, path: str, key: str) -> str:
    """The content of a file, as secrets are mounted into containers."""
    from logctl.common.files.text import read_text

    _check_allowed(parameters, path)
    return read_text(str(Path(path, key)), max_bytes=SETTINGS_MAX_BYTES)


def _check_allowed(parameters: Parameters, path: str) -> None:
    allowed = [os.path.abspath(one.strip()) for one in parameters.get("allowed.paths", "").split(",") if one.strip()]
    wanted = Path(os.path.abspath(path))
    if not path or (allowed and not any(wanted.is_relative_to(one) for one in allowed)):
        raise _NothingThereError("allowed.paths does not allow the path" if path else "no path is given")


_CLASSES: Final = {
    "EnvVarConfigProvider": _from_environment,
    "FileConfigProvider": _from_file,
    "DirectoryConfigProvider": _from_directory,
}
