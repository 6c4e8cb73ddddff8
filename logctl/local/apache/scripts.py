"""Apache's command line tools: the class behind a shell script, run without the shell script."""

from __future__ import annotations

import hashlib
import os
import subprocess
from base64 import b64encode
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from logctl.common.errors import DeadlineExceeded, UsageError
from logctl.local.jvm.jdk import java_command, java_environment, performance_flags
from logctl.local.jvm.kafka_jars import VERSION, artifacts
from logctl.security.secrets import Secret

TOOL_TIMEOUT_S: Final = 60.0
_SCRAM_ITERATIONS: Final = 4096


@dataclass(frozen=True)
class ToolResult:
    """The result of a tool: exit code and output."""

    code: int
    stdout: str
    stderr: str


def scram_options(users: Mapping[str, Secret]) -> list[str]:
    """The arguments of kafka-storage that create these users. Passwords are salted here, because the tool's syntax
    cannot quote them. Raises UsageError."""
    options = []
    for name, password in users.items():
        if not name.isprintable() or set(name) & set(',"'):
            raise UsageError(
                f"Apache Kafka cannot create the SCRAM user {name!r} when it formats a log directory",
                "use a user name without commas, double quotes or unprintable characters",
            )
        for bits in (256, 512):
            salt = os.urandom(24)
            salted = hashlib.pbkdf2_hmac(f"sha{bits}", password.reveal().encode(), salt, _SCRAM_ITERATIONS)
            fields = f'name="{name}",salt="{b64encode(salt).decode()}",saltedpassword="{b64encode(salted).decode()}"'
            options += ["--add-scram", f"SCRAM-SHA-{bits}=[{fields},iterations={_SCRAM_ITERATIONS}]"]
    return options


def run_tool(
    main_class: str,
    *args: str,
    timeout_s: float | None = TOOL_TIMEOUT_S,
    heap: str = "256m",
    stdin: str | None = None,
    extra_classpath: Sequence[Path] = (),
    version: str = VERSION,
    kafka_home: Path | None = None,
    umask: int = -1,
) -> ToolResult:
    """Run the class behind one of Apache's scripts, e.g. `org.apache.kafka.tools.TopicCommand`, to its end.

    The caller checks the exit code. Raises `DeadlineExceeded` after `timeout_s`; the tool is killed.
    """
    jars = [*extra_classpath, *artifacts(version, kafka_home=kafka_home)]
    command = java_command(heap, jars, performance_flags(default=["-XX:TieredStopAtLevel=1"]))
    try:
        done = subprocess.run(
            [*command, main_class, *args], input=stdin, capture_output=True, text=True, timeout=timeout_s, check=False,
            env=java_environment(), umask=umask,
        )  # fmt: skip
    except subprocess.TimeoutExpired as late:
        raise DeadlineExceeded(f"Apache Kafka's tool {main_class} did not end within {timeout_s:.0f} s.") from late
    return ToolResult(done.returncode, done.stdout, done.stderr)
