"""Describes the start of a service without its secrets, and repeats that start."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Sequence
from typing import Final

from logctl.admin.command_nesting import nested, unnested
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.system import shell_words
from logctl.local.service_launches import StoredLaunch, read_launch
from logctl.local.services import LocalService
from logctl.security.secret_sources import is_reference

_STORED_VARIABLES: Final = (
    "XDG_CONFIG_HOME", "XDG_DATA_HOME", "XDG_CACHE_HOME", "JAVA_HOME", "AWS_REGION", "AWS_PROFILE",
    "LOGCTL_DATA", "LOGCTL_CONNECT_PLUGINS", "LOGCTL_CONNECT_URL", "LOGCTL_REGISTRY_URL",
)  # fmt: skip
_SECRET_VARIABLES: Final = ("KAFKA_OPTS",)
_CLUSTER_VARIABLES: Final = ("LOGCTL_BOOTSTRAP_SERVER", "LOGCTL_CONTEXT")
"""A repeated start unsets these, because the stored words name the cluster."""
_EMBEDDED_SECRET: Final = re.compile(r"://[^/@\s]*:\S*@|(passw(or)?d|secret|token)=(?![\"']?\$\{)", re.IGNORECASE)


def launch_of(words: Sequence[str], *, is_detached: bool, data: str | None) -> StoredLaunch:
    """Return the start of this process, without the values that look like secrets."""
    kept, secret_options = [], []
    for option, word in zip(["", *words], words, strict=False):
        if (shown := _without_secret(word)) != word:
            secret_options.append(f"{option} {shown}")
        if word != "--trace":
            kept.append(shown)
    variables = {name: os.environ.get(name) for name in _STORED_VARIABLES}
    needed = [name for name, value in variables.items() if _EMBEDDED_SECRET.search(value or "")]
    needed += [name for name in _SECRET_VARIABLES if os.environ.get(name)]
    stored = {name: value for name, value in variables.items() if name not in needed}
    try:
        folder = os.getcwd()
    except FileNotFoundError:  # no relative path can be in use
        folder = "/"
    return StoredLaunch(kept, folder, stored, needed, secret_options, is_detached, data)


def _without_secret(word: str) -> str:
    from logctl.admin.journal.privacy import is_secret_setting

    if (pair := re.fullmatch(r"([\w.-]+)=(.+)", word, re.DOTALL)) is None:
        return "SECRET" if _EMBEDDED_SECRET.search(word) else word
    name, value = pair.groups()
    is_secret_name = is_secret_setting(name, "") and not name.endswith(".credentials.source")
    is_literal = not is_reference(value) and "${" not in value
    return f"{name}=SECRET" if (is_secret_name and is_literal) or _EMBEDDED_SECRET.search(value) else word


def run_again(name: str, service: LocalService | None, timeout: str) -> int:
    """Run the stored command in the background, and return its exit code. That command first checks its options and
    reads its secrets, and only then stops a running service. Raises OperationFailed and UsageError."""
    launch = _repeatable_launch(name, service)
    noun, verb, *options = unnested(launch.words)
    words = [noun, verb, "--name", name, "--detach", "--again", "--timeout", timeout, *options]
    variables = {**os.environ, **launch.variables, **dict.fromkeys(_CLUSTER_VARIABLES)}
    env = {variable: value for variable, value in variables.items() if value is not None}
    command = [sys.executable, "-P", "-m", "logctl", *words]
    return subprocess.run(command, cwd=launch.folder, env=env, check=False).returncode


def _repeatable_launch(name: str, service: LocalService | None) -> StoredLaunch:
    from logctl.admin.contexts.local_services import manual_start

    launch = read_launch(name) if service is None or service.has_launch else None
    is_running = service is not None and service.is_running
    stop = f"stop the service with `logctl service stop {name}`, then " if is_running else ""
    if launch is None:
        start = manual_start(service) if service and service.kind else "its `run` command"
        raise OperationFailed(
            f"the options of service '{name}' are not stored: logctl 0.7.0 or earlier started the service, or the "
            "service has never started or was a single pass",
            f"{stop}start the service with {start}; `logctl service start {name}` works from then on",
        )
    if is_running and not launch.is_detached:
        raise OperationFailed(
            f"service '{name}' runs in the foreground, for example under systemd",
            f"restart the service where it was started, or {stop}run `logctl service start {name}`",
        )
    if launch.secret_options:
        line = shell_words.join(["logctl", *nested(unnested(launch.words))])
        raise OperationFailed(
            f"service '{name}' was started with a secret, which is not stored: {', '.join(launch.secret_options)}",
            f"{stop}run `{line} --detach` in {launch.folder}, with the value or its source in place of SECRET",
        )
    if missing := [variable for variable in launch.needed_variables if variable not in os.environ]:
        raise UsageError(
            f"service '{name}' was started with variables that are not set now: {', '.join(missing)}",
            "set these variables again; their values are not stored, because they may hold secrets",
        )
    if not os.path.isdir(launch.folder):
        raise OperationFailed(
            f"the working folder of service '{name}' no longer exists: {launch.folder}", "create the folder again"
        )
    return launch
