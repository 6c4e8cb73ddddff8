"""The stores and passwords in /etc/kafka/secrets, which the variables *_FILENAME and *_CREDENTIALS name.

Apache's image reads these variables only if an advertised listener's name ends in SSL, and those of the truststore only
if clients are asked for certificates. In these cases they override other settings. In other cases, such as a TLS
listener named EXTERNAL, they supply the settings that are missing.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SETTINGS_MAX_BYTES
from logctl.common.files.text import read_text
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.local.container.variables import entries_of

SECRET_VARIABLES: Final = {
    "KAFKA_SSL_KEYSTORE_FILENAME": "ssl.keystore.location",
    "KAFKA_SSL_KEYSTORE_CREDENTIALS": "ssl.keystore.password",
    "KAFKA_SSL_KEY_CREDENTIALS": "ssl.key.password",
    "KAFKA_SSL_TRUSTSTORE_FILENAME": "ssl.truststore.location",
    "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "ssl.truststore.password",
}


def secret_entries(
    variables: Mapping[str, str], folder: Path, given: Collection[str]
) -> tuple[list[ConfigFileEntry], list[str]]:
    """Return the settings, and remarks about unused variables. `given`: the names of all other settings. Raises
    UsageError, which does not show the variable's value: a password is often put there by mistake."""
    entries, remarks = [], []
    for variable, setting in SECRET_VARIABLES.items():
        if not variables.get(variable):
            continue
        path, is_required = Path(f"{folder}/{variables[variable]}"), _is_read_by_apache(variable, variables)
        if setting in given and not is_required:
            remarks.append(f"{variable}: no effect, because {setting} is set")
        elif problem := _why_unreadable(path):
            message = f"{variable}: the file that this variable names in {folder} cannot be read: {problem}"
            if is_required:
                raise UsageError(message, f"mount the file in {folder}, readable by this user, and give only its name")
            remarks.append(message)
        elif setting.endswith(".location"):
            entries.append(ConfigFileEntry(setting, str(path), variable))
        else:
            entries += entries_of(setting, read_text(str(path), variable, max_bytes=SETTINGS_MAX_BYTES), variable)
    return entries, remarks


def _is_read_by_apache(variable: str, variables: Mapping[str, str]) -> bool:
    client_auth = variables.get("KAFKA_SSL_CLIENT_AUTH", "")
    asks_clients = "required" in client_auth or "requested" in client_auth
    return "SSL://" in variables.get("KAFKA_ADVERTISED_LISTENERS", "") and (asks_clients or "TRUST" not in variable)


def _why_unreadable(path: Path) -> str:
    try:
        path.open("rb").close()
    except OSError as error:
        return (error.strerror or "").lower()
    return ""
