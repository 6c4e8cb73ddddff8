"""A real sshd for the current user, with keys of its own and programs that stand for those of systemd."""

from __future__ import annotations

import os
import shutil
import signal
import subprocess
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import pytest
from support.ports import free_port
from support.waiting import wait_until

SSHD = shutil.which("sshd", path=f"{os.environ.get('PATH', '')}:/usr/sbin")

_CONFIG = """\
ListenAddress {host}
Port {port}
HostKey {folder}/host_key
AuthorizedKeysFile {folder}/authorized_keys
PidFile none
StrictModes no
UsePAM no
PasswordAuthentication no
KbdInteractiveAuthentication no
PermitRootLogin yes
MaxStartups 100
SetEnv PATH={folder}/bin:{path} SHLVL=9
"""
"""bash reads no ~/.bashrc below the first level: it may be slow, and change the PATH."""


SUDO = """
[ "$1 $2 $4" = "-S -p --" ] || exit 9
prompt=$3; shift 4
for try in 1 2 3; do
    printf %s "$prompt" >&2
    read -r password || exit 1
    if [ "$password" = "open sesame" ]; then IS_ROOT=1 exec "$@"; fi
    echo "Sorry, try again." >&2
done
"""
"""A program `sudo` that asks for the password 'open sesame', and sets IS_ROOT for the command."""


def make_key(path: Path, *options: str) -> Path:
    """A new ed25519 key pair without a passphrase, unless `options` of ssh-keygen say otherwise."""
    path.unlink(missing_ok=True)
    subprocess.run(
        ["ssh-keygen", "-q", "-t", "ed25519", "-f", str(path), *(options or ("-N", ""))],
        check=True,
        capture_output=True,
    )
    return path


class SshServer:
    """`key` may log in. Programs that `program` writes come first in the PATH of its sessions. `launcher`: the
    command that starts sshd, such as `ip netns exec NAME`."""

    def __init__(self, folder: Path, host: str = "127.0.0.1", launcher: Sequence[str] = ()) -> None:
        if SSHD is None:
            pytest.skip("there is no sshd (Debian package openssh-server)")
        self.folder = folder
        self.host, self._launcher = host, launcher
        self.port = free_port()
        self.key = make_key(folder / "key")
        self.host_key = make_key(folder / "host_key")
        self.known_hosts = folder / "known_hosts"
        (folder / "bin").mkdir()
        shutil.copy(folder / "key.pub", folder / "authorized_keys")
        if os.getuid() == 0:
            Path("/run/sshd").mkdir(mode=0o755, exist_ok=True)
        self._process: subprocess.Popen[bytes] | None = None
        self.start()

    def start(self, *options: str) -> None:
        """Start sshd with further options, each as NAME=VALUE."""
        config = self.folder / "sshd_config"
        config.write_text(_CONFIG.format(host=self.host, port=self.port, folder=self.folder, path=os.environ["PATH"]))
        (self.folder / "sshd.log").unlink(missing_ok=True)
        with (self.folder / "sshd.log").open("ab") as log:
            command = [str(SSHD), "-D", "-e", "-f", str(config), *(f"-o{option}" for option in options)]
            self._process = subprocess.Popen([*self._launcher, *command], stderr=log)
        wait_until(lambda: b"Server listening" in (self.folder / "sshd.log").read_bytes(), "sshd", 10)

    def stop(self) -> None:
        if self._process is not None:
            self._process.terminate()
            self._process.wait()

    def break_connections(self, how: signal.Signals = signal.SIGKILL) -> None:
        """Kill the process of each connection, as a crash of the machine would end them, or send another signal."""
        assert self._process is not None
        pid = self._process.pid
        for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split():
            with suppress(ProcessLookupError):  # a connection through a jump host ends with the outer connection
                os.kill(int(child), how)

    def crash(self) -> None:
        """End the server and its connections."""
        assert self._process is not None
        self._process.send_signal(signal.SIGSTOP)
        self.break_connections()
        self._process.kill()
        self._process.wait()

    @property
    def login_count(self) -> int:
        """The logins since the last start."""
        return (self.folder / "sshd.log").read_text().count("Accepted publickey")

    def change_host_key(self) -> None:
        self.stop()
        make_key(self.host_key)
        self.start()

    def trust(self) -> None:
        """Write the host key into `known_hosts`, as ssh-keyscan would."""
        kind, data = self.host_key.with_suffix(".pub").read_text().split()[:2]
        self.known_hosts.write_text(f"[{self.host}]:{self.port} {kind} {data}\n")

    def program(self, name: str, script: str) -> None:
        """A shell script that the sessions find under that name."""
        path = self.folder / "bin" / name
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
