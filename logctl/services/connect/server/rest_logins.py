"""Logins for a worker's REST API, through Apache's BasicAuthSecurityRestExtension."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.properties import escaped
from logctl.local.jvm import kafka_jars
from logctl.local.jvm.jar_folder import fill_jar_folder
from logctl.local.jvm.maven import Coordinates, MavenRequest
from logctl.local.local_nodes import write_private
from logctl.security.secrets import Secret
from logctl.services.connect.server.settings import BASIC_AUTH, escaped_name, listeners_in, requires_passwords

PASSWORDS_FILE: Final = "logins.properties"
"""In the service's folder, while the JVM runs."""
_ARTIFACT: Final = "connect-basic-auth-extension"
_LOGIN_MODULE: Final = "org.apache.kafka.connect.rest.basic.auth.extension.PropertyFileLoginModule"
_JAAS_PROPERTY: Final = "java.security.auth.login.config"


def with_basic_auth(settings: Mapping[str, str], java_options: str) -> dict[str, str]:
    """Return the settings with the extension. Raises UsageError for a setting that would leave requests without a
    login. `java_options`: the operator's flags for the JVM."""
    if listeners_in(settings, "admin.listeners"):
        raise UsageError(
            "--login cannot be combined with the setting admin.listeners: Connect requires no login on these listeners",
            "remove admin.listeners, so that the worker serves /admin on its other listeners",
        )
    if (protocol := settings.get("connect.protocol", "sessioned")).lower() != "sessioned":
        raise UsageError(
            f"--login cannot be combined with connect.protocol={protocol}: the requests between workers have no login, "
            "and only the protocol 'sessioned' signs them",
            "remove the setting connect.protocol",
        )
    if _JAAS_PROPERTY in java_options:
        raise UsageError(
            f"--login cannot be combined with {_JAAS_PROPERTY} in KAFKA_OPTS, which would replace the logins",
            f"remove {_JAAS_PROPERTY} from KAFKA_OPTS",
        )
    if requires_passwords(settings):
        return dict(settings)
    classes = ",".join(filter(None, [BASIC_AUTH, settings.get("rest.extension.classes")]))
    return {**settings, "rest.extension.classes": classes}


def with_extension(jars: Sequence[Path], version: str) -> list[Path]:
    """Return the jars with that of the extension, which a distribution has, and Maven otherwise fetches once. Raises
    LogctlError."""
    if any(re.fullmatch(rf"{_ARTIFACT}-.+\.jar", jar.name) for jar in jars):
        return list(jars)
    lib = kafka_jars.data_home() / version / _ARTIFACT / "lib"
    wanted = [Coordinates("org.apache.kafka", _ARTIFACT, version)]
    alternative = "run the worker from an unpacked Apache Kafka distribution with --kafka-home"
    try:
        fill_jar_folder(MavenRequest("Connect's extension for logins", wanted, alternative, ["*:*"]), lib, None)
    except OSError as error:
        raise OperationFailed(f"cannot store Connect's extension for logins in {lib}: {error.strerror}") from None
    return [*jars, *sorted(lib.glob("*.jar"))]


def write_logins(folder: Path, passwords: Mapping[str, Secret]) -> str:
    """Write the extension's files into the service's folder, and return the JVM flag that names them."""
    lines = (f"{escaped_name(user)}={escaped(password.reveal())}\n" for user, password in passwords.items())
    write_private(folder / PASSWORDS_FILE, "".join(lines))
    quoted = re.sub(r'["\\]', r"\\\g<0>", str(folder / PASSWORDS_FILE))
    write_private(folder / "jaas.conf", f'KafkaConnect {{ {_LOGIN_MODULE} required file="{quoted}"; }};\n')
    return f"-D{_JAAS_PROPERTY}={folder / 'jaas.conf'}"
