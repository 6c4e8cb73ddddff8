"""The ProxyCommand of `~/.ssh/config`: a local process whose standard input and output carry the SSH connection."""

from __future__ import annotations

import os
import re
import shlex
import socket
import subprocess
import tempfile
from contextlib import suppress
from typing import Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.wording import last_lines
from logctl.common.errors import UsageError

_END_S: Final = 1.0
_STDERR_BYTES: Final = 1 << 12


class ProxyProcess:
    """`socket` is this end of the connection."""

    def __init__(self, host: RemoteHost) -> None:
        """Raises OSError, and UsageError for an unknown token."""
        command = [os.environ.get("SHELL") or "/bin/sh", "-c", f"exec {_expanded(host)}"]
        self._stderr = tempfile.TemporaryFile()  # noqa: SIM115
        self.socket, other = socket.socketpair()
        self.error_text = ""
        """The end of the process's stderr, after `close`."""
        with other:
            try:
                self._process = subprocess.Popen(
                    command, stdin=other.fileno(), stdout=other.fileno(), stderr=self._stderr
                )
            except OSError:
                self.socket.close()
                self._stderr.close()
                raise

    def close(self) -> None:
        self.socket.close()
        self._process.terminate()
        with suppress(subprocess.TimeoutExpired):
            self._process.wait(_END_S)
        self._process.kill()
        self._process.wait()
        if not self._stderr.closed:
            with self._stderr as file:
                file.seek(max(0, os.fstat(file.fileno()).st_size - _STDERR_BYTES))
                self.error_text = last_lines(file.read().decode("utf-8", "replace"))


def _expanded(host: RemoteHost) -> str:
    """With the tokens that ssh replaces in this option."""
    options = host.ssh
    values = {"h": host.host, "p": str(host.port), "r": host.login_name, "n": options.proxy_name}
    values["k"] = options.host_key_alias or options.proxy_name

    def value(token: re.Match[str]) -> str:
        if token[1] != "%" and token[1] not in values:
            raise UsageError(f"{host.name}: the ProxyCommand in ~/.ssh/config has the unknown token {token[0]}")
        return "%" if token[1] == "%" else shlex.quote(values[token[1]])

    return re.sub(r"%(.?)", value, options.proxy_command)
