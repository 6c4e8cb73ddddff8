"""What SSH needs from the system: the account's home folder, Unix sockets, and a shell for a ProxyCommand."""

from __future__ import annotations

import os
import shlex
import shutil
import socket
import subprocess
import sys
from typing import Final

HAS_UNIX_SOCKETS: Final = sys.platform != "win32"
"""Without Unix sockets, OpenSSH has no ControlMaster, and its agent listens on a named pipe."""


def usable_shell() -> str:
    """Return $SHELL, or /bin/sh if $SHELL runs no commands, as for a service account."""
    shell = os.environ.get("SHELL", "")
    return (os.path.basename(shell) not in ("nologin", "false", "true") and shutil.which(shell)) or "/bin/sh"


def ssh_environment() -> dict[str, str]:
    """Return the environment for ssh, which runs proxies and conditions with $SHELL."""
    return dict(os.environ) if sys.platform == "win32" else {**os.environ, "SHELL": usable_shell()}


if sys.platform == "win32":

    def account_home() -> str | None:
        return os.path.expanduser("~")

    def unix_socket() -> socket.socket:
        raise OSError("Windows has no Unix sockets")

    def send_descriptor(connection: socket.socket, descriptor: int) -> None:
        raise OSError("Windows has no Unix sockets")

    def allows_programs(folder: str) -> bool:
        return True

    def proxy_word(word: str) -> str:
        return subprocess.list2cmdline([word])

    def proxy_arguments(line: str) -> str | list[str]:
        return line

else:

    def account_home() -> str | None:
        """Return the home folder that ssh uses whatever $HOME is; None for a user id without an account."""
        import pwd

        try:
            return pwd.getpwuid(os.getuid()).pw_dir
        except KeyError:
            return None

    def unix_socket() -> socket.socket:
        """Return a new stream socket for a path."""
        return socket.socket(socket.AF_UNIX)

    def send_descriptor(connection: socket.socket, descriptor: int) -> None:
        """Pass a copy of the descriptor to the process at the other end of a Unix socket."""
        socket.send_fds(connection, [b"\0"], [descriptor])

    def allows_programs(folder: str) -> bool:
        """Return whether the folder's volume is mounted without `noexec`."""
        return not os.statvfs(folder).f_flag & getattr(os, "ST_NOEXEC", 0)

    def proxy_word(word: str) -> str:
        """Quote a word of a ProxyCommand."""
        return shlex.quote(word)

    def proxy_arguments(line: str) -> str | list[str]:
        """Return the argument of `Popen` that starts a ProxyCommand as ssh does."""
        return [usable_shell(), "-c", f"exec {line}"]
