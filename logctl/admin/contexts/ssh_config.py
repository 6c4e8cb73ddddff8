"""The settings of a machine in `~/.ssh/config`: HostName, User, Port, IdentityFile and ProxyJump, as `ssh HOST` applies
them.

paramiko reads the file. It does not support `Include`, so the text of included files takes the place of that line here.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from functools import lru_cache
from glob import glob
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.errors import UsageError
from logctl.files.sizes import DOCUMENT_MAX_BYTES, read_file

if TYPE_CHECKING:
    import paramiko

_FILE: Final = "~/.ssh/config"
_DEEPEST: Final = 16
"""As in OpenSSH: a file that includes itself ends there."""


class SshHost(NamedTuple):
    """`host`: where to connect to. `identities`: files with private keys. None: not in the file."""

    host: str
    port: int | None = None
    user: str | None = None
    identities: tuple[str, ...] = ()
    jump: str | None = None


def ssh_host(name: str) -> SshHost:
    """The machine that `ssh NAME` would reach. Raises UsageError for a file that cannot be read."""
    path = Path(_FILE).expanduser()
    try:
        stamp = path.stat().st_mtime_ns
    except OSError:
        return SshHost(name)
    from paramiko.ssh_exception import CouldNotCanonicalize

    try:
        found = _parsed(path, stamp).lookup(name)
        port = int(found["port"]) if "port" in found else None
    except (ValueError, ImportError, CouldNotCanonicalize) as error:  # `Match exec` needs a library that is not here
        raise UsageError(f"{_FILE} cannot be applied to {name}: {error or type(error).__name__}") from None
    jump = found.get("proxyjump", "none").removeprefix("ssh://")
    identities = tuple(os.path.expanduser(one) for one in found.get("identityfile", ()))
    return SshHost(found["hostname"], port, found.get("user"), identities, None if jump == "none" else jump)


@lru_cache(maxsize=4)
def _parsed(path: Path, stamp: int) -> paramiko.SSHConfig:
    """`stamp`: when it was changed, so that a changed file is read again."""
    from paramiko.config import SSHConfig
    from paramiko.ssh_exception import ConfigParseError

    try:
        return SSHConfig.from_text("\n".join(_lines(path, "Host *", _DEEPEST)))
    except (OSError, UnicodeDecodeError, ConfigParseError) as error:
        raise UsageError(
            f"{_FILE} cannot be read: {error}", "run `ssh -G HOST` to check the SSH configuration"
        ) from None


def _lines(path: Path, section: str, depth: int) -> Iterator[str]:
    """Of the file and those that it includes. `section`: the line `Host` or `Match` that it begins in."""
    for line in read_file(path, DOCUMENT_MAX_BYTES).decode().splitlines():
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
