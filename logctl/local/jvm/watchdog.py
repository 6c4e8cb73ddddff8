"""Starts a JVM that ends with its supervisor.

The JVM leads a process group of its own. A shell in that group reads a pipe from the supervisor, and kills the group
when the pipe ends. So the JVM never outlives the supervisor, however that ends.
"""

from __future__ import annotations

import subprocess
from collections.abc import Sequence
from typing import Final

from logctl.local.jvm.jdk import java_environment

_WITH_WATCHDOG: Final = 'exec 3<&0; (read _ <&3; kill -KILL 0) >/dev/null 2>&1 & exec "$@" </dev/null 3<&-'


def start_watched(command: Sequence[str]) -> subprocess.Popen[bytes]:
    """Closing the process's `stdin` kills it. Its `stdout` also has its errors."""
    return subprocess.Popen(
        ["/bin/sh", "-c", _WITH_WATCHDOG, "sh", *command],
        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=java_environment(),
        start_new_session=True,
    )  # fmt: skip
