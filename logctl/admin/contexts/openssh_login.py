"""The login of a tunnel by the installed OpenSSH: the user's running ControlMaster, or else a master of logctl's own.

Theory of operation
-------------------
logctl's master is `ssh -N` with a control socket in a private folder; the socket appears when the login has succeeded.
A shell beside the master waits for the end of a pipe from logctl, and then ends ssh and removes the folder, also after
logctl was killed. ssh ignores Ctrl-C, because an interrupted change needs the tunnel for its clean-up.

ssh passes no options on to a ProxyJump, so each jump host becomes a ProxyCommand with logctl's options.
"""

from __future__ import annotations

import os
import re
import shlex
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Final, NamedTuple

from logctl.admin.contexts import ssh_connection as connection
from logctl.admin.contexts.askpass import Askpass, LoginSecrets
from logctl.admin.contexts.control_socket import master_answers, open_channel
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.known_hosts import HostKeyChanged, HostKeyUnknown
from logctl.admin.contexts.proxy_command import text_at_end
from logctl.admin.contexts.ssh_config import SshHost, openssh_host, other_home, ssh_command
from logctl.admin.listings.wording import last_lines
from logctl.common.errors import AccessDenied, LogctlError, Unreachable
from logctl.common.system.ssh_support import HAS_UNIX_SOCKETS, allows_programs

_GUARD: Final = """
trap '' INT QUIT
folder=$1; shift
exec 3<&0 </dev/null
{
    trap '' HUP TERM
    read -r line <&3
    for turn in 1 2 3 4 5; do kill $$ || break; sleep 0.2; done
    kill -s TERM -- -$$
    rm -rf "$folder"
} 2>/dev/null &
exec "$@" 3<&-
"""
"""ssh must disconnect before its proxy ends, or the user's master on a jump host keeps the channel open. The signal is
repeated, because ssh can overlook a signal that arrives just before it waits for its sockets."""
_OPTIONS: Final = (
    "ClearAllForwardings=yes", "ControlPersist=no", "ForwardAgent=no", "ForwardX11=no", "LogLevel=INFO",
    "PermitLocalCommand=no", "RequestTTY=no", "ServerAliveCountMax=2", "UpdateHostKeys=no", "VisualHostKey=no",
)  # fmt: skip
_KEY_FACTS: Final = re.compile(r"The fingerprint for .*\s+[^\s.]+|Offending .*\d|Host key for \S+ has changed")
LOGIN_TIMEOUT_S: Final = 30.0
"""The default of `--timeout`. A shorter timeout is the caller's choice, which only a question extends."""
_IN_BROWSER_S: Final = 120.0
_SLOW_S: Final = 2.0
_AFTER_QUESTION_S: Final = 60.0
"""The time to confirm a second factor on another device."""
_END_S: Final = 2.0
_SHORT_PATH: Final = re.compile(r"/[\w/.+-]{0,54}", re.ASCII)
"""The path of a socket has at most 103 bytes on macOS, of which ssh needs 17 for a temporary suffix."""


class Hop(NamedTuple):
    """A machine of the tunnel, with the configuration that ssh has for it."""

    host: RemoteHost
    configured: SshHost


class KeyNotOffered(AccessDenied):
    """The login was refused, and ssh may have left out a key: ssh skips a file that other users can read, and offers
    an inventory's key only after all keys of the agent."""


def openssh_hops(hosts: Sequence[RemoteHost]) -> list[Hop]:
    """Return the hops of a tunnel through the hosts; none if OpenSSH cannot carry the tunnel on this machine."""
    if not HAS_UNIX_SOCKETS:
        return []
    hops = [Hop(host, found) for host in hosts if isinstance(found := openssh_host(host.destination), SshHost)]
    return hops if len(hops) == len(hosts) else []


class OpenSshLogin:
    """A login on the last hop, through the hops before."""

    def __init__(self, hops: Sequence[Hop], secrets: LoginSecrets, timeout_s: float) -> None:
        """Raises Unreachable, AccessDenied, and UsageError for a key that stays locked."""
        self._hops = hops
        self._host = hops[-1].host
        self._control_path = hops[-1].configured.options.control_path
        self._log_path = Path(os.devnull)
        self._resources = ExitStack()
        if self._control_path and self.is_open:
            return
        try:
            with ExitStack() as resources:
                self._start_master(resources, secrets, timeout_s)
                self._resources = resources.pop_all()
        except OSError as error:
            raise Unreachable(f"{self._host.name}: ssh cannot be started: {error}") from None

    @property
    def is_open(self) -> bool:
        return master_answers(self._control_path)

    def connect(self, host: str, port: int, timeout_s: float) -> socket.socket:
        try:
            channel = open_channel(self._control_path, host, port, timeout_s)
        except TimeoutError:
            raise TimeoutError(connection.NO_ANSWER) from None
        if channel is not None:
            return channel
        if "administratively prohibited" in last_lines(self._log(), 1):
            raise connection.forwarding_forbidden(self._host, host, port)
        if self._log_path == Path(os.devnull):  # the user's master gives the reason only in its own log
            raise ConnectionError(f"either the SSH host forbids forwarding, or {connection.REFUSED_THERE}")
        raise ConnectionError(connection.REFUSED_THERE)

    def close(self) -> None:
        self._resources.close()

    def _start_master(self, resources: ExitStack, secrets: LoginSecrets, timeout_s: float) -> None:
        folder = _private_folder()
        resources.callback(shutil.rmtree, folder, ignore_errors=True)
        self._control_path, self._log_path = str(folder / "control"), folder / "log"
        askpass = resources.enter_context(closing(Askpass(folder, self._host.name, secrets)))
        command = _command(self._hops, "-N", "-oControlMaster=yes", "-S", self._control_path)
        proxy_may_prompt = bool(self._hops[0].configured.options.proxy_command) and os.isatty(2)
        with self._log_path.open("ab") as log:
            process = subprocess.Popen(
                ["/bin/sh", "-c", _GUARD, "sh", folder, *command],
                stdin=subprocess.PIPE,
                stdout=subprocess.DEVNULL,
                stderr=log,
                env=askpass.environment,
                start_new_session=not proxy_may_prompt,
            )
        resources.callback(_end, process)
        self._wait_for_login(process, askpass, timeout_s)
        askpass.close()

    def _wait_for_login(self, process: subprocess.Popen[bytes], askpass: Askpass, timeout_s: float) -> None:
        """Answer the questions of ssh until its socket appears, and show the output of a slow login."""
        may_extend = timeout_s >= LOGIN_TIMEOUT_S
        if may_extend:
            timeout_s = max(timeout_s, *(hop.configured.connect_timeout_s for hop in self._hops))
        started_s = time.monotonic()
        with self._log_path.open(encoding="utf-8", errors="replace") as log:
            while not os.path.exists(self._control_path):
                waited_s = time.monotonic() - started_s
                if askpass.serve():
                    started_s, timeout_s = time.monotonic(), max(timeout_s, _AFTER_QUESTION_S)
                elif process.poll() is not None:
                    raise self._failure(self._log(), askpass.key_error)
                elif waited_s > timeout_s:
                    raise self._failure(f"{self._log()}\nno answer within {timeout_s:g} s", None)
                elif waited_s > _SLOW_S and (output := log.read()):
                    for line in output.expandtabs().splitlines():
                        print("".join(filter(str.isprintable, line)), file=sys.stderr)
                    if may_extend and os.isatty(2):
                        timeout_s = max(timeout_s, _IN_BROWSER_S)

    def _log(self) -> str:
        with self._log_path.open("rb") as file:
            return text_at_end(file)

    def _failure(self, log: str, key_error: LogctlError | None) -> LogctlError:
        """Return the error for a login that ended with this output of ssh."""
        host, command = self._host, connection.login_command([hop.host for hop in self._hops])
        reason = last_lines(re.sub(r"(?m)^.*UNKNOWN port 65535\s*$", "", log)) or "the connection was closed"
        if re.search("host key verification failed", log, re.IGNORECASE):
            if re.search("HAS CHANGED|REVOKED|revoked", log):
                facts = "; ".join(_KEY_FACTS.findall(log)) or reason
                return HostKeyChanged(
                    f"{host.name}: the SSH host key has changed or is revoked: {' '.join(facts.split())}",
                    "an attacker may be intercepting the connection. If the machine was reinstalled, compare the "
                    f"fingerprint at its console; `{command}` shows how to remove the old key",
                )
            return HostKeyUnknown(
                f"{host.name}: the SSH host key is not known: {reason}",
                f"run `{command}` to verify and record the host key",
            )
        hint = f"check that `{command}` logs in"
        if re.search(r"Permission denied \(|Too many authentication failures", log):
            has_other_key = "bad permissions" in log or any(hop.host.key for hop in self._hops)
            kind = KeyNotOffered if has_other_key else AccessDenied
            return key_error or kind(f"{host.name}: cannot log in at {host.host}: {reason}", hint)
        return Unreachable(f"{host.name}: no SSH connection to {host.host}:{host.port}: {reason}", hint)


def _command(hops: Sequence[Hop], *role: str) -> list[str]:
    """Return the call of ssh for the last hop."""
    host, configured = hops[-1]
    options = [*_OPTIONS, f"ServerAliveInterval={connection.SILENCE_S // 2}"]
    known_hosts = list(configured.known_hosts_files)
    if configured.checks_strictly:
        options.append("StrictHostKeyChecking=yes")
        known_hosts.append(os.path.expanduser("~/.ssh/known_hosts"))  # where `logctl node ssh-check` records keys
    else:  # with `no`, a master would log in and open channels although the key has changed
        options.append("StrictHostKeyChecking=accept-new")
    if known_hosts:
        options.append(f"UserKnownHostsFile={' '.join(map(_quoted, dict.fromkeys(known_hosts)))}")
    if configured.forks:  # ssh before 8.7 refuses the option
        options.append("ForkAfterAuthentication=no")
    if host.key:
        options.append(f"IdentityFile={_quoted(host.key)}")
    if other_home():
        options += [f"IdentityFile={_quoted(path)}" for path in configured.identities]
        options += [f"IdentityAgent={_quoted(agent)}"] if (agent := configured.options.agent) else []
    if hops[:-1]:
        jump = _command(hops[:-1], "-oControlMaster=no", "-W", f"[{configured.host}]:{configured.port}")
        options.append(f"ProxyCommand={shlex.join(jump).replace('%', '%%')}")
    words = [f"-o{option}" for option in options]
    return [*ssh_command(), *role, *words, *host.destination.options, "--", host.destination.name]


def _quoted(path: str) -> str:
    return '"' + re.sub(r'(["\\])', r"\\\1", path).replace("%", "%%") + '"'


def _private_folder() -> Path:
    """Make a folder whose path is short enough for sockets, if possible on a volume that can run the askpass script."""
    places = [tempfile.gettempdir(), "/tmp", os.environ.get("XDG_RUNTIME_DIR", ""), os.path.expanduser("~")]
    usable = [place for place in places if _SHORT_PATH.fullmatch(place) and os.access(place, os.W_OK)]
    return Path(tempfile.mkdtemp(prefix="logctl-ssh-", dir=max(usable, key=allows_programs, default=None)))


def _end(process: subprocess.Popen[bytes]) -> None:
    """Close the guard's pipe, and wait for the end of ssh."""
    with process:
        with suppress(subprocess.TimeoutExpired):
            process.communicate(timeout=_END_S)
        process.kill()
