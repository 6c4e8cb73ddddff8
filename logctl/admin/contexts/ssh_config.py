"""The SSH configuration of a machine, as `ssh -G` resolves it. Without a working ssh, paramiko reads `~/.ssh/config`.

ssh takes `~` from the account, and logctl from $HOME. Where the two differ, ssh is given the files under $HOME.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterable, Mapping, Sequence
from functools import lru_cache
from itertools import takewhile
from typing import Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SCRIPT_MAX_BYTES, read_file

SshSettings = Mapping[str, Sequence[str]]
"""The values of each option, by its name in lower case."""

SSH_PORT: Final = 22
_FILE: Final = "~/.ssh/config"
_ONLY_IN_OPENSSH: Final = (
    "AddressFamily", "BindAddress", "BindInterface", "CertificateFile", "ControlPath", "DynamicForward", "ForwardAgent",
    "KnownHostsCommand", "LocalForward", "PKCS11Provider", "RemoteCommand", "RemoteForward", "RevokedHostKeys",
    "SetEnv",
)  # fmt: skip
_MAX_INCLUDE_DEPTH: Final = 16
_NO_HOST: Final = "Host !*"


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
    """Return the machine that ssh would reach. Raises UsageError for a configuration that cannot be read."""
    path = os.path.expanduser(_FILE)
    if not os.path.exists(path):
        return SshHost(destination.name, destination.port or SSH_PORT, destination.user)
    found = openssh_host(destination)
    if isinstance(found, SshHost):
        return found
    try:
        config = _PlainConfig(path, destination)
        return _host(destination, config.settings(), config.skipped)
    except (OSError, ValueError) as error:
        raise UsageError(
            f"{_FILE} cannot be applied to host {destination.name}: {error}; {found}",
            f"make `ssh -G {destination.name}` work: install OpenSSH's client, or correct the file",
        ) from None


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


class _PlainConfig:
    """The configuration as paramiko reads it. `Include` and `Match exec` are resolved here, because paramiko ignores
    the former and gives logctl's stdin to the latter. `skipped` names the criteria that only OpenSSH can decide, such
    as `Match tagged`; their sections do not apply."""

    def __init__(self, path: str, destination: SshDestination) -> None:
        """Read the file. Raises OSError and ValueError."""
        self._destination = destination
        self.skipped: set[str] = set()
        self._folder = os.path.dirname(path)
        given = {"User": destination.user, "Port": destination.port}
        self._lines = [f"{name} {value}" for name, value in given.items() if value]
        self._read(path, "Host *", 0)

    def settings(self, *more_lines: str) -> SshSettings:
        """Return the machine's settings from the lines read so far. Raises ValueError."""
        from paramiko import SSHConfig, SSHException

        try:
            found = SSHConfig.from_text("\n".join([*self._lines, *more_lines])).lookup(self._destination.name)
        except (SSHException, KeyError) as error:
            raise ValueError(f"an option is missing or wrong: {error}") from None
        return {name: value if isinstance(value, list) else [value or "none"] for name, value in found.items()}

    def _read(self, path: str, section: str, depth: int) -> None:
        if depth > _MAX_INCLUDE_DEPTH:
            return
        text = read_file(path, SCRIPT_MAX_BYTES).decode("utf-8-sig")
        for keyword, written in re.findall(r"(?m)^[ \t]*(\w+)[ \t=]*([^\r\n]*)", text):
            name = keyword.lower()
            value = written if name == "proxycommand" or '"' in written else re.sub(r"\s+(#.*)?$", "", written)
            if name in ("host", "match"):
                section = self._match_line(value) if name == "match" else f"Host {value}"
                self._lines.append(section)
            elif name != "include":
                self._lines.append(f"{name} {value}")
            elif self._applies(section):
                for included in self._files(value):
                    self._read(included, section, depth + 1)
                    self._lines.append(section)

    def _files(self, patterns: str) -> list[str]:
        from glob import glob

        found = (sorted(glob(os.path.expanduser(pattern), root_dir=self._folder)) for pattern in _words(patterns))
        return [os.path.join(self._folder, name) for names in found for name in names]

    def _applies(self, section: str) -> bool:
        return "applies" in self.settings(section, "Applies yes")

    def _match_line(self, criteria: str) -> str:
        """Return the `Match` line with its `exec` criteria decided."""
        line, words = "Match host *", iter(_words(criteria))
        for word in map(str.lower, words):
            criterion = word.removeprefix("!")
            if criterion in ("canonical", "final"):
                line += f" {word}"
            elif word == "all":
                continue
            elif criterion not in ("host", "originalhost", "user", "localuser", "exec"):
                self.skipped.add(f"Match {criterion}")
                return _NO_HOST
            elif not (argument := next(words, "")):
                raise ValueError(f"the line `Match {criteria}` lacks a value after `{word}`")
            elif criterion != "exec":
                line += f" {word} {shlex.quote(argument)}"
            elif not self._applies(line) or self._succeeds(argument) == word.startswith("!"):
                return _NO_HOST
        return line

    def _succeeds(self, command: str) -> bool:
        from logctl.common.system.ssh_support import condition_holds, proxy_word

        tokens = _tokens(self._destination, {name: found[0] for name, found in self.settings().items()})
        return condition_holds(_expanded(command, {token: proxy_word(value) for token, value in tokens.items()}))


def _words(text: str) -> list[str]:
    """Split a value up to its comment. As in ssh, a backslash before a letter stays, as in a path of Windows."""
    words = shlex.split(re.sub(r"""(\\[\\"' ])|\\""", lambda escape: escape[1] or r"\\", text))
    return list(takewhile(lambda word: not word.startswith("#"), words))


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


def _host(destination: SshDestination, settings: SshSettings, skipped: Iterable[str] = ()) -> SshHost:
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
        (*ignored, *sorted(skipped)),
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
