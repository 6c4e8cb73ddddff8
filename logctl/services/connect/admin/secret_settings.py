"""Settings of a connector whose value names the source of a secret: env:NAME, file:PATH, keyring:SERVICE/USER, prompt:.

The worker resolves `${...}` itself. Files, state files and `connector set` follow the same rules.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from logctl.admin.contexts.session import Session
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.security.secret_sources import WAYS, is_reference, resolve_nonempty
from logctl.security.secrets import HIDDEN, Secret
from logctl.services.connect.admin.definitions import ConnectorDefinition
from logctl.services.connect.admin.plugins import masking_rules
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.model.masked_texts import REFERENCE, masked_text
from logctl.services.connect.model.masking import MaskingRules, is_harmless

_EVIDENT_SOURCE: Final = re.compile(r"env:[A-Z_][A-Z0-9_]*|keyring:.+/.+")
"""Unlike the tag `env:prod`, or the URL `file:/data`."""


class CommandLineValue(str):
    """A value that other users can read in the list of processes."""


def names_source(value: str | Secret) -> bool:
    return isinstance(value, str) and is_reference(value) and not value.startswith("${")


def settings_to_read(session: Session, name: str, given: Mapping[str, str | Secret], rules: MaskingRules) -> list[str]:
    """The settings whose source is to be read. Warns of other values that look like a source."""
    found = []
    for key, value in given.items():
        if not names_source(value):
            continue
        is_evident = _EVIDENT_SOURCE.fullmatch(str(value)) and not is_harmless(key, str(value), rules)
        if value == "prompt:" or rules.is_secret(key) or is_evident:
            found.append(key)
        elif rules.are_types_unknown or not str(value).startswith("file:"):
            session.cluster.warn_operator(
                f"connector {name}: {key} is not a known secret setting, so its value is sent to the worker as literal "
                "text; to load the value from elsewhere, use a config provider of the worker, such as ${env:NAME}"
            )
    return found


def with_secrets(
    session: Session,
    definition: ConnectorDefinition,
    warnings: list[str] | None = None,
    present: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """The settings with secrets in place of their sources. Raises UsageError; with `warnings`, a secret that cannot be
    read counts as the `present` one instead."""
    config = dict(definition.config)
    if not any(map(names_source, config.values())):
        return config
    rules = masking_rules(ConnectApi(session), config)
    for key in settings_to_read(session, definition.name, config, rules):
        try:
            config[key] = resolve_nonempty(config[key], f"{key} of connector {definition.name}", session.ask).reveal()
        except UsageError as error:
            if warnings is None:
                raise UsageError(f"{definition.where}: {error.message}", error.hint) from None
            warnings.append(
                f"{definition.where}: connector setting {key} was not compared with its current value, because the "
                f"secret that the file refers to cannot be read ({error.message})"
            )
            config[key] = (present or {}).get(key, config[key])
        session.deadline.renew()
    return config


def refuse_clear_secrets(given: Mapping[str, str | Secret], rules: MaskingRules) -> None:
    """Raises UsageError for an evident secret in a value from the command line."""
    for key, value in given.items():
        if not isinstance(value, CommandLineValue) or names_source(value):
            continue
        is_literal = bool(value) and HIDDEN not in value and not REFERENCE.search(value)
        if (is_literal and rules.is_secret(key)) or masked_text(value) != value:
            ways = WAYS if rules.is_secret(key) else "env:NAME or prompt:"
            raise UsageError(
                f"{key}: a secret on the command line can be read by other users of this machine",
                f"give the value as {ways}, or in a file with {Command('connector apply')}",
            )
