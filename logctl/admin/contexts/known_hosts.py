"""Host keys in the format of OpenSSH's known_hosts: looked up here, and added only by `record`.

The files are those of ssh: the user's ~/.ssh/known_hosts, where new keys are written, and /etc/ssh/ssh_known_hosts.
Hashed names, patterns, negated patterns and @revoked are understood. Certificate authorities are not: their lines are
passed over.
"""

from __future__ import annotations

import base64
import binascii
import hashlib
import hmac
import os
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final, NamedTuple

from logctl.common.errors import AccessDenied, OperationFailed, UsageError
from logctl.common.files.sizes import KEYS_MAX_BYTES, read_file
from logctl.common.patterns import matches
from logctl.common.system import shell_words
from logctl.common.system.private_folders import make_private_folder, open_private

_SSH_PORT: Final = 22
SYSTEM_FILE: Final = Path("/etc/ssh/ssh_known_hosts")


class HostKey(NamedTuple):
    """A public key: its type as SSH names it ('ssh-ed25519'), and its bytes."""

    kind: str
    data: bytes

    @property
    def fingerprint(self) -> str:
        """As ssh and ssh-keygen show it: 'SHA256:...'."""
        digest = base64.b64encode(hashlib.sha256(self.data).digest()).decode().rstrip("=")
        return f"SHA256:{digest}"

    def __str__(self) -> str:
        return f"{self.kind} {self.fingerprint}"


class KnownHostKey(NamedTuple):
    """A line of a file that is about the host."""

    key: HostKey
    path: Path
    line: int
    revoked: bool = False

    @property
    def place(self) -> str:
        return f"{self.path}, line {self.line}"


class HostKeyUnknown(AccessDenied):
    """The key of the host is in no file, so nothing was sent to it."""


class HostKeyChanged(AccessDenied):
    """The host showed another key than the recorded one, or a revoked one."""


class KnownHosts:
    """The keys in the user's file and in that of the machine. Hints name `record_command` as the way to add a key."""

    def __init__(
        self,
        own: Path | None = None,
        others: Sequence[Path] = (SYSTEM_FILE,),
        record_command: str = "logctl node ssh-check",
    ) -> None:
        self._record_command = record_command
        self.own = own or Path(os.path.expanduser("~/.ssh/known_hosts"))
        self._files = (self.own, *others)

    def keys_of(self, host: str, port: int = _SSH_PORT) -> list[KnownHostKey]:
        """What the files have about the host. Raises UsageError for a file that cannot be read."""
        name = _name(host, port)
        return [entry for path in self._files for entry in _entries(path, name)]

    def check(self, label: str, host: str, port: int, shown: HostKey) -> None:
        """Raises HostKeyUnknown or HostKeyChanged unless `shown` is recorded. `label`: the host's name in messages."""
        known = self.keys_of(host, port)
        for entry in known:
            if entry.revoked and entry.key == shown:
                raise HostKeyChanged(
                    f"{label}: the SSH host key {shown} is revoked in {entry.place}",
                    "replace the machine's revoked SSH host key",
                )
        valid = [entry for entry in known if not entry.revoked]
        if any(entry.key == shown for entry in valid):
            return
        if not valid:
            raise HostKeyUnknown(
                f"{label}: the SSH host key is not known: {shown}",
                f"run `{self._record_command}` to verify and record the host key",
            )
        raise _changed(label, _name(host, port), shown, valid, self._record_command)

    def record(self, host: str, port: int, key: HostKey) -> None:
        """Add a line to the user's file. Raises OperationFailed."""
        line = f"{_name(host, port)} {key.kind} {base64.b64encode(key.data).decode()}\n".encode()
        try:
            make_private_folder(self.own.parent)
            with open(self.own, "a+b", opener=open_private) as file:
                file.seek(max(0, file.tell() - 1))
                file.write(line if file.read() in (b"", b"\n") else b"\n" + line)
        except OSError as error:
            sentence = f"the SSH host key was not recorded: {self.own} cannot be written: {error.strerror}"
            raise OperationFailed(sentence) from None


def _changed(
    label: str, name: str, shown: HostKey, valid: Sequence[KnownHostKey], record_command: str
) -> HostKeyChanged:
    alike = [entry for entry in valid if entry.key.kind == shown.kind] or valid
    recorded = ", ".join(f"{entry.key} ({entry.place})" for entry in alike)
    return HostKeyChanged(
        f"{label}: the SSH host key has changed: the machine presents {shown}, but the recorded key is {recorded}; "
        "no credentials or commands were sent to the machine",
        "an attacker may be intercepting the connection. If the machine was reinstalled, compare the fingerprint at "
        f"its console (ssh-keygen -lf /etc/ssh/ssh_host_*_key.pub), remove the old key with `ssh-keygen -R '{name}' "
        f"-f {shell_words.quote(str(alike[0].path))}`, and record the new one with `{record_command}`",
    )


def _name(host: str, port: int) -> str:
    """As the file writes it: the port only where it is not 22."""
    return host.lower() if port == _SSH_PORT else f"[{host.lower()}]:{port}"


def _entries(path: Path, name: str) -> Iterator[KnownHostKey]:
    try:
        lines = read_file(path, KEYS_MAX_BYTES).decode("utf-8", "replace").splitlines()
    except FileNotFoundError:
        return
    except OSError as error:
        raise UsageError(f"the SSH known-hosts file {path} cannot be read: {error.strerror}") from None
    for number, line in enumerate(lines, 1):
        fields = line.split()
        marker = fields.pop(0) if fields and fields[0].startswith("@") else ""
        if len(fields) < 3 or fields[0].startswith("#") or marker not in ("", "@revoked"):
            continue
        if not _matches(fields[0], name):
            continue
        try:
            key = HostKey(fields[1], base64.b64decode(fields[2], validate=True))
        except binascii.Error:
            raise UsageError(f"{path}, line {number}: not a valid SSH host key", "remove the line") from None
        yield KnownHostKey(key, path, number, marker == "@revoked")


def _matches(patterns: str, name: str) -> bool:
    if patterns.startswith("|1|"):
        return _matches_hash(patterns, name)
    found = False
    for pattern in patterns.lower().split(","):
        negated = pattern.startswith("!")
        # Brackets surround a host with a port here: they are no sets of characters.
        if matches(name, [pattern.removeprefix("!").replace("[", "[[]")]):
            if negated:
                return False
            found = True
    return found


def _matches_hash(text: str, name: str) -> bool:
    try:
        salt, digest = (base64.b64decode(part) for part in text.split("|")[2:4])
    except ValueError:
        return False
    return hmac.compare_digest(hmac.new(salt, name.encode(), hashlib.sha1).digest(), digest)
