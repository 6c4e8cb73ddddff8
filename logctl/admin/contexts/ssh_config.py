"""The SSH configuration of a machine, as `ssh -G` resolves it.

ssh takes `~` from the account, and logctl from $HOME. Where the two differ, ssh is given the files under $HOME.
"""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from functools import lru_cache
from typing import Final, NamedTuple

from logctl.common.errors import UsageError

SshSettings = Mapping[str, Sequence[str]]
"""The values of each option, by its name in lower case."""

SSH_PORT: Final = 22
_FILE: Final = "~/.ssh/config"
_ONLY_IN_OPENSSH: Final = (
    "AddressFamily", "BindAddress", "BindInterface", "CertificateFile", "ControlPath", "DynamicForward", "ForwardAgent",
    "KnownHostsCommand", "LocalForward", "PKCS11Provider", "RemoteCommand", "RemoteForward", "RevokedHostKeys",
    "SetEnv",
)  # fmt: skip


class SshDestination(NamedTuple):
    """A machine as a command line of ssh names it. None leaves a value to the configuration."""

    name: str
    user: str | None = None
    port: int | None = None

    @property
    def options(self) -> list[str]:
        return [*(["-p", str(self.port)] if self.port else []), *(["-l", self.user] if self.user else [])]

    def __str__(self) -> str:
        name = f"[{self.name}]" if ":" in self.name else self.name
        return (f"{self.user}@" if self.user else "") + name + (f":{self.port}" if self.port else "")


class SshOptions(NamedTuple):
    """`agent`: the value of IdentityAgent. `ignored`: the machine's options that a login by paramiko leaves out."""

    identities_only: bool = False
    agent: str = ""
    proxy_command: str = ""
    control_path: str = ""
    host_key_alias: str = ""
    ignored: tuple[str, ...] = ()


class SshHost(NamedTuple):
    """`host`: where to connect to. `identities`: files with private keys. `user` None: the local user."""

    host: str
    port: int
    user: str | None
    identities: tuple[str, ...] = ()
    jump: str | None = None
    options: SshOptions = SshOptions()
    known_hosts_files: tuple[str, ...] = ()
    """Those of UserKnownHostsFile, which only a tunnel reads."""
    checks_strictly: bool = True
    forks: bool = False
    connect_timeout_s: int = 0


def ssh_host(destination: SshDestination) -> SshHost:
    """Return the machine that ssh would reach. Without `~/.ssh/config`, ssh is not needed. Raises UsageError if ssh
    cannot resolve that file, which may name another address or a jump host."""
    if not os.path.exists(os.path.expanduser(_FILE)):
        return SshHost(destination.name, destination.port or SSH_PORT, destination.user)
    found = openssh_host(destination)
    if isinstance(found, SshHost):
        return found
    raise UsageError(
        f"{_FILE} cannot be applied to host {destination.name}: {found}",
        f"make `ssh -G {destination.name}` work: install OpenSSH's client, or correct the file",
    )


def openssh_host(destination: SshDestination) -> SshHost | str:
    """Return the machine as the installed ssh resolves it, or the reason why ssh cannot."""
    if not (command := ssh_command()):
        return "ssh is not installed"
    path = os.path.expanduser(_FILE)
    return _resolved(command, destination, (path, os.stat(path).st_mtime_ns if os.path.exists(path) else 0))


def ssh_command() -> tuple[str, ...]:
    """Return the first words of each call of ssh; none where ssh is not installed."""
    from shutil import which

    if (program := which("ssh")) is None:
        return ()
    path = os.path.expanduser(_FILE)
    return (program, "-F", path if os.path.exists(path) else os.devnull) if other_home() else (program,)


def other_home() -> str | None:
    """Return the home folder that ssh would use, if that is not $HOME."""
    from logctl.common.system.ssh_support import account_home

    home = account_home()
    return home if home and os.path.realpath(home) != os.path.realpath(os.path.expanduser("~")) else None


@lru_cache(maxsize=1024)
def _resolved(command: tuple[str, ...], destination: SshDestination, stamp: tuple[str, int]) -> SshHost | str:
    """Run `ssh -G`. `stamp` is the file's path and time, so that a changed file is read again."""
    from subprocess import DEVNULL, PIPE, run
    from tempfile import TemporaryFile

    from logctl.admin.listings.wording import last_lines
    from logctl.common.system.ssh_support import ssh_environment

    words = [*command, "-G", "-T", *destination.options, "--", destination.name]
    try:
        with TemporaryFile() as errors:  # a daemon that `Match exec` starts would keep a pipe open
            done = run(words, stdin=DEVNULL, stdout=PIPE, stderr=errors, env=ssh_environment(), check=False)
            errors.seek(0)
            if done.returncode:
                return f"ssh says: {last_lines(errors.read().decode(errors='replace'))}"
    except OSError as error:
        return f"ssh cannot be run: {error.strerror}"
    settings: dict[str, list[str]] = {}
    for line in done.stdout.decode(errors="surrogateescape").splitlines():
        name, _, value = line.partition(" ")
        settings.setdefault(name, []).append(value)
    return _host(destination, settings)


def _tokens(destination: SshDestination, values: Mapping[str, str]) -> dict[str, str]:
    """Return the values of %h and the other tokens."""
    from socket import gethostname

    name = destination.name
    host = values.get("hostname", name)
    return {
        "h": name if host == name.lower() else host,  # listeners keep the inventory's spelling
        "p": values.get("port", str(SSH_PORT)),
        "n": name,
        "k": values.get("hostkeyalias") or name,
        "r": values.get("user") or _local_user(),
        "u": _local_user(),
        "d": os.path.expanduser("~"),
        "l": gethostname(),
        "L": gethostname().partition(".")[0],
    }


def _host(destination: SshDestination, settings: SshSettings) -> SshHost:
    """Interpret the settings. `ssh -G` leaves the tokens of keys and proxies unexpanded."""
    from logctl.common.system.ssh_support import proxy_word

    values = {name: found[0] for name, found in settings.items() if found[0].lower() != "none"}
    tokens = _tokens(destination, values)
    host, port, user, alias = tokens["h"], int(tokens["p"]), values.get("user"), values.get("hostkeyalias", "")

    def path(text: str) -> str:
        return os.path.expanduser(os.path.expandvars(_expanded(text, tokens)))

    def under_home(text: str) -> str:
        return path(re.sub(f"^{re.escape(home)}/(?=\\.ssh/)", "~/", text) if (home := other_home()) else text)

    proxy = next((name for name in settings if name in ("proxycommand", "proxyjump")), "")  # the first wins
    jump, command = (values.get(name, "") if name == proxy else "" for name in ("proxyjump", "proxycommand"))
    files = re.split(r" +(?=[/~%]|\w:)", values.get("userknownhostsfile", ""))  # a path may contain blanks
    known_hosts = tuple(under_home(file) for file in files if file)
    is_strict = values.get("stricthostkeychecking", "ask").lower() in ("ask", "yes", "true")
    ignored = [name for name in _ONLY_IN_OPENSSH if values.get(name.lower(), "no").lower() not in ("no", "any")]
    if not is_strict:
        ignored.append("StrictHostKeyChecking")
    if any(os.path.normpath(file.rstrip("2")) != os.path.normpath(path("~/.ssh/known_hosts")) for file in known_hosts):
        ignored.append("UserKnownHostsFile")
    options = SshOptions(
        values.get("identitiesonly", "").lower() in ("yes", "true"),
        under_home(settings.get("identityagent", [""])[0]),
        _expanded(command, {token: proxy_word(value) for token, value in tokens.items()}),
        under_home(values.get("controlpath", "")),
        alias,
        tuple(ignored),
    )
    forks = values.get("forkafterauthentication") == "yes"
    identities = tuple(map(path, settings.get("identityfile", ())))
    jump = _expanded(jump, tokens).replace("ssh://", "")
    timeout_s = int(seconds) if (seconds := values.get("connecttimeout", "")).isdecimal() else 0
    return SshHost(host, port, user, identities, jump or None, options, known_hosts, is_strict, forks, timeout_s)


def _expanded(text: str, tokens: Mapping[str, str]) -> str:
    return re.sub(r"%(.)", lambda token: "%" if token[1] == "%" else tokens.get(token[1], token[0]), text)


def _local_user() -> str:
    from getpass import getuser

    try:
        return getuser()
    except KeyError, OSError:  # a container's user may have no name
        return ""
