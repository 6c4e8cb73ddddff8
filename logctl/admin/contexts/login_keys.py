"""The keys for a login, from files and from the agent, in the order in which they are offered.

A key that the agent holds is never read from its file, so it needs no passphrase. As in ssh, a file that cannot be used
is skipped; its error is raised only if no other key is accepted.
"""

from __future__ import annotations

import base64
import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.inventory import RemoteHost
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.sizes import KEYS_MAX_BYTES, read_file
from logctl.common.system.ssh_support import HAS_UNIX_SOCKETS, unix_socket

if TYPE_CHECKING:
    import paramiko

_DEFAULT_KEYS: Final = ("id_ed25519", "id_ecdsa", "id_rsa")
_OPENSSH_KEY: Final = b"openssh-key-v1\0"


class LoginKeys:
    """`unusable`: the errors of the files that were skipped."""

    def __init__(self, host: RemoteHost, ask: Callable[[str], str]) -> None:
        self._host = host
        self._ask = ask
        self.unusable: list[UsageError] = []

    def __iter__(self) -> Iterator[paramiko.PKey]:
        """The key of the inventory, the agent's copies of the identity files, the agent's other keys unless
        IdentitiesOnly is set, and the remaining identity files."""
        host = self._host
        defaults = [] if host.key else [os.path.expanduser(f"~/.ssh/{name}") for name in _DEFAULT_KEYS]
        with _agent_keys(host.ssh.agent) as in_agent:
            held = {key.asbytes(): key for key in in_agent}
            if host.key is not None:
                copy = held.pop(_public_key(host.key), None)
                yield from self._from_file(host.key) if copy is None else (copy,)
            files = []
            for path in host.identities or defaults:
                if (copy := held.pop(_public_key(path), None)) is not None:
                    yield copy
                elif path != host.key and os.path.exists(path):
                    files.append(path)
            if not host.ssh.identities_only:
                yield from held.values()
        for path in files:
            yield from self._from_file(path)

    def _from_file(self, path: str) -> Iterator[paramiko.PKey]:
        try:
            key = _key_in(path, self._ask)
        except UsageError as error:
            self.unusable.append(error)
        else:
            yield key


@contextmanager
def _agent_keys(configured: str) -> Iterator[tuple[paramiko.AgentKey, ...]]:
    """No keys where no agent answers. `configured`: the value of IdentityAgent."""
    from paramiko import Agent, SSHException
    from paramiko.agent import AgentSSH

    agent = AgentSSH()
    with ExitStack() as stack:
        with suppress(OSError, SSHException):
            if configured.lower() == "none":
                pass
            elif configured in ("", "SSH_AUTH_SOCK") or not HAS_UNIX_SOCKETS:
                agent = stack.enter_context(closing(Agent()))  # on Windows, Pageant or the pipe of OpenSSH's agent
            else:
                connection = stack.enter_context(unix_socket())
                connection.connect(configured)
                agent._connect(connection)  # type: ignore[attr-defined]  # paramiko's Agent takes no path
        yield agent.get_keys()


def _public_key(path: str) -> bytes:
    """The public half of a key without its passphrase: from the header of OpenSSH's format, from a file that is a
    public key, or from the `.pub` file beside it. Empty if it is not found."""
    from paramiko import Message

    for candidate in (path, f"{path}.pub"):
        with suppress(OSError, ValueError, IndexError, UsageError):
            text = read_file(candidate, KEYS_MAX_BYTES).decode()
            if not text.startswith("-----"):
                return base64.b64decode(text.split()[1])
            data = base64.b64decode(text.split("-----")[2])
            if data.startswith(_OPENSSH_KEY):
                header = Message(data.removeprefix(_OPENSSH_KEY))
                for _ in ("cipher", "key derivation", "its options"):
                    header.get_binary()
                header.get_int()  # the number of keys
                return header.get_binary()
    return b""


def _key_in(path: str, ask: Callable[[str], str]) -> paramiko.PKey:
    """Raises UsageError for a file that holds no key, and for a wrong passphrase."""
    passphrase = None
    for _ in range(2):
        try:
            return _read_key(path, passphrase)
        except TypeError:  # cryptography raises it for an encrypted key
            passphrase = ask(f"passphrase of {path}")
        except OSError as error:
            raise UsageError(f"the SSH key {path} cannot be read: {(error.strerror or str(error)).lower()}") from None
        except LogctlError:
            raise
        except Exception as error:
            reason = "the SSH key's passphrase is wrong" if passphrase else "the file holds no usable private key"
            raise UsageError(f"{path}: {reason}", "check the SSH key with `ssh-keygen -y -f FILE`") from error
    raise UsageError(f"the SSH key {path} is encrypted, and no passphrase was given")


def _read_key(path: str, passphrase: str | None) -> paramiko.PKey:
    from paramiko import PKey

    read_file(os.path.expanduser(path), KEYS_MAX_BYTES)  # paramiko reads without a limit
    password = None if passphrase is None else passphrase.encode()
    return PKey.from_path(path, password)  # type: ignore[arg-type]  # the stubs say str, cryptography needs bytes
