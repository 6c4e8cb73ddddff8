"""paramiko's reader of `~/.ssh/config`, with `Match exec` as OpenSSH runs it."""

from __future__ import annotations

import os
import subprocess
from typing import Any

from paramiko.config import SSHConfig


class SshConfigParser(SSHConfig):
    """Runs the command of `Match exec` without input. paramiko would pass all of logctl's stdin to that command."""

    def _does_match(
        self, criteria: list[dict[str, Any]], host: str, canonical: bool, final: bool, options: dict[str, Any]
    ) -> bool:
        if not criteria:  # a `Host` section
            return False
        base: Any = super()  # paramiko's stubs lack its private methods
        return all(
            _succeeds(base._tokenize(options, host, "match-exec", criterion["param"])) != criterion["negate"]
            if criterion["type"] == "exec"
            else base._does_match([criterion], host, canonical, final, options)
            for criterion in criteria
        )


def _succeeds(command: str) -> bool:
    shell = os.environ.get("SHELL") or "/bin/sh"
    return subprocess.call([shell, "-c", command], stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL) == 0
