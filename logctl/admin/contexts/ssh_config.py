"""The settings of a machine in `~/.ssh/config`, as `ssh HOST` applies them, and the options that logctl ignores.

paramiko reads the file, after some lines are rewritten here: it does not support `Include` or comments behind a value,
applies a `Match` whose criterion it does not know, and keeps both ProxyJump and ProxyCommand where ssh takes the first.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator
from functools import lru_cache
from glob import glob
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.files.sizes import SCRIPT_MAX_BYTES, read_file

if TYPE_CHECKING:
    import paramiko

_FILE: Final = "~/.ssh/config"
_DEEPEST: Final = 16
"""As in OpenSSH: a file that includes itself ends there."""
_CARRIED_OUT: Final = {
    "hostname", "user", "port", "identityfile", "identitiesonly", "identityagent", "hostkeyalias", "proxy",
    "canonicalizehostname", "canonicaldomains", "canonicalizemaxdots", "canonicalizefallbacklocal",
}  # fmt: skip
_WITHOUT_BEARING: Final = {
    "addkeystoagent", "batchmode", "compression", "controlmaster", "controlpersist", "escapechar", "fingerprinthash",
    "forwardx11", "forwardx11timeout", "forwardx11trusted", "hashknownhosts", "ignoreunknown", "ipqos", "loglevel",
    "logverbose", "numberofpasswordprompts", "serveralivecountmax", "serveraliveinterval", "syslogfacility",
    "tcpkeepalive", "updatehostkeys", "usekeychain", "visualhostkey", "xauthlocation",
}  # fmt: skip
"""Options that change neither where nor how a command's connection is made."""
_OFF: Final = ("no", "none", "false")
_AS_LOGCTL: Final = {
    "addressfamily": ("any",),
    "preferredauthentications": ("publickey",),
    "pubkeyauthentication": ("yes", "true"),
    "stricthostkeychecking": ("yes", "true", "ask"),
    "userknownhostsfile": ("~/.ssh/known_hosts",),
    "globalknownhostsfile": ("/etc/ssh/ssh_known_hosts",),
}
"""Option -> the values that describe what logctl does anyway; for all other options, those that switch them off."""
_CRITERIA: Final = ("all", "canonical", "final", "exec", "host", "originalhost", "user", "localuser")
_LINE: Final = re.compile(r"\s*(\w*)[\s=]*(.*)")


class SshOptions(NamedTuple):
    """`proxy_name`: the name that was looked up, for the token %n of `proxy_command`. `agent`: the value of
    IdentityAgent. `ignored`: the options that apply to the machine and are not carried out."""

    identities_only: bool = False
    agent: str = ""
    proxy_command: str = ""
    proxy_name: str = ""
    host_key_alias: str = ""
    ignored: tuple[str, ...] = ()


class SshHost(NamedTuple):
    """`host`: where to connect to. `identities`: files with private keys. None: not in the file."""

    host: str
    port: int | None = None
    user: str | None = None
    identities: tuple[str, ...] = ()
    jump: str | None = None
    options: SshOptions = SshOptions()
    known_hosts_files: tuple[str, ...] = ()
    """Those of UserKnownHostsFile, which only a tunnel reads."""


def ssh_host(name: str, user: str | None = None) -> SshHost:
    """The machine that `ssh [-l USER] NAME` would reach. Raises UsageError for a file that cannot be read."""
    path = Path(_FILE).expanduser()
    try:
        stamp = path.stat().st_mtime_ns
    except OSError:
        return SshHost(name)
    from paramiko.ssh_exception import CouldNotCanonicalize

    config, spellings = _parsed(path, stamp, user)
    try:
        found = config.lookup(name)
        port = int(found["port"]) if "port" in found else None
    except (ValueError, KeyError, OSError, CouldNotCanonicalize) as error:
        raise UsageError(f"{_FILE} cannot be applied to host {name}: {error or type(error).__name__}") from None
    kind, _, proxy = found.get("proxy", "").partition(" ")
    proxy = "" if proxy.lower() == "none" else proxy
    command = proxy if kind == "proxycommand" else ""
    options = SshOptions(
        found.get("identitiesonly", "").lower() in ("yes", "true"),
        found.get("identityagent", "").replace("%d", "~"),
        command,
        name if command else "",
        found.get("hostkeyalias", ""),
        tuple(spellings[key] for key, value in found.items() if _is_ignored(key, value)),
    )
    identities = tuple(os.path.expanduser(one) for one in found.get("identityfile", ()))
    jump = proxy.removeprefix("ssh://") if kind == "proxyjump" else ""
    known_hosts = tuple(map(os.path.expanduser, found.get("userknownhostsfile", "").replace("%d", "~").split()))
    return SshHost(found["hostname"], port, found.get("user"), identities, jump or None, options, known_hosts)


def _is_ignored(key: str, value: object) -> bool:
    return key not in _CARRIED_OUT | _WITHOUT_BEARING and str(value).lower() not in _AS_LOGCTL.get(key, _OFF)


@lru_cache(maxsize=16)
def _parsed(path: Path, stamp: int, user: str | None) -> tuple[paramiko.SSHConfig, dict[str, str]]:
    """The file, and the names of its options as they are written. `stamp`: when it was changed, so that a changed file
    is read again."""
    from paramiko.ssh_exception import ConfigParseError

    from logctl.admin.contexts.ssh.config_parser import SshConfigParser

    try:
        lines = [*([f"User {user}"] if user else []), *_lines(path, "Host *", _DEEPEST)]
        lines = [new for line in lines for new in _rewritten(line)]
        names = [line.split()[0] for line in lines]
        return SshConfigParser.from_text("\n".join(lines)), {name.lower(): name.replace("_", " ") for name in names}
    except (OSError, ValueError, ConfigParseError) as error:
        raise UsageError(
            f"{_FILE} cannot be read: {error}", "run `ssh -G HOST` to check the SSH configuration"
        ) from None


def _rewritten(line: str) -> list[str]:
    """The lines that paramiko reads as ssh reads this one."""
    if not line.strip() or line.lstrip().startswith("#"):
        return []
    name, value = _LINE.findall(line)[0]
    if name.lower() != "proxycommand" and '"' not in value:
        value = re.sub(r"\s+#.*", "", value)
    if name.lower() in ("proxycommand", "proxyjump"):
        return [f"Proxy {name.lower()} {value.strip()}"]
    if name.lower() == "match" and (criterion := _unknown_criterion(value)):
        return ["Host *", f"Match_{criterion} yes", "Host !*"]  # reported as an option; its section is not applied
    return [f"{name} {value}"]


def _unknown_criterion(text: str) -> str:
    words = iter(shlex.split(text))
    for word in words:
        criterion = word.lstrip("!")
        if criterion not in _CRITERIA:
            return re.sub(r"\W.*", "", criterion) or "criterion"
        if criterion not in _CRITERIA[:3]:
            next(words, None)
    return ""


def _lines(path: Path, section: str, depth: int) -> Iterator[str]:
    """Of the file and those that it includes. `section`: the line `Host` or `Match` that it begins in."""
    for line in read_file(path, SCRIPT_MAX_BYTES).decode().splitlines():
        word, *patterns = line.replace("=", " ", 1).split() or [""]
        if word.lower() in ("host", "match"):
            section = line
        if word.lower() != "include":
            yield line
            continue
        for pattern in patterns if depth else ():
            place = Path(_FILE).expanduser().parent / Path(pattern.strip('"')).expanduser()
            for included in sorted(glob(str(place))):
                yield from _lines(Path(included), section, depth - 1)
                yield section
