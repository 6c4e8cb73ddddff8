"""One command on one channel: its line for the remote shell, its input, its output and its end.

Theory of operation
-------------------
SSH hands one line to the login shell of the user, which must be a POSIX shell. Arguments are quoted one by one, so that
blanks, quotes, dollar signs and line breaks arrive as they are.

    plain      sh -c GUARD sh COMMAND...          the guard ends the command when the connection ends
    sudo       sudo -S -p PROMPT -- COMMAND...    exactly the command: rules in sudoers may allow nothing else
    with data  [sudo ... --] sh -c SCRIPT sh ...  the script writes READY to stderr before it reads its input

PROMPT and READY are random words. They are taken out of stderr: after PROMPT the password is sent, after READY the
data. A second PROMPT means that the password was wrong.
"""

from __future__ import annotations

import secrets
import selectors
import shlex
import time
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.ssh_connection import SshConnection, loaded_paramiko
from logctl.admin.remote.events import StreamName
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, DeadlineExceeded, UsageError

if TYPE_CHECKING:
    import paramiko

_GUARD: Final = (
    'exec 3<&0; "$@" </dev/null 3<&- & child=$!; '
    '{ cat <&3; kill "$child"; } >/dev/null 2>&1 & watcher=$!; '
    'exec 3<&-; wait "$child"; code=$?; kill "$watcher" 2>/dev/null; exit "$code"'
)
_LONGEST_LABEL: Final = 80
_PIECE: Final = 1 << 15
_TURN_S: Final = 0.2
"""How long a cancellation may go unnoticed."""
_OPEN_AFTER_END_S: Final = 2.0
"""A background process may keep the output open; after the command's end it is not waited for any longer."""


class RemoteCommand(NamedTuple):
    """`arguments`: the program and its arguments, or with `data` a script for sh and its arguments. `data` is the
    input of the script. `label`: what messages call it, where that is not the command itself."""

    arguments: tuple[str, ...]
    sudo: bool = False
    data: bytes | None = None
    label: str = ""

    def check(self) -> None:
        """Raises UsageError for what no process can get as an argument."""
        if not self.arguments or not self.arguments[0]:
            raise UsageError(
                "no command to run on the nodes was given",
                f"write the command after --: {Command('node exec NODE -- uptime').line}",
            )
        if any("\0" in argument for argument in self.arguments):
            raise UsageError("a command argument cannot contain a NUL byte")

    def line(self, prompt: str, ready: str) -> str:
        """Return the command line for the remote shell."""
        words = list(self.arguments)
        if self.data is not None:
            words = ["sh", "-c", f"printf %s {ready} >&2; {words[0]}", "sh", *words[1:]]
        elif not self.sudo:
            words = ["sh", "-c", _GUARD, "sh", *words]
        if self.sudo:
            words = ["sudo", "-S", "-p", prompt, "--", *words]
        return shlex.join(words)

    def __str__(self) -> str:
        said = self.label or " ".join(shlex.join(self.arguments).split())
        return said if len(said) <= _LONGEST_LABEL else f"{said[:_LONGEST_LABEL]}..."


class CommandIo(NamedTuple):
    """What a running command needs: where its output goes, its password for sudo, and how long it may take."""

    output: Callable[[StreamName, bytes], None]
    password: Callable[[], str]
    sent: Callable[[int], None]
    deadline: Deadline


def carry_out_command(connection: SshConnection, command: RemoteCommand, io: CommandIo) -> int:
    """Run the command to its end; returns its exit code, 255 where a signal ended it.

    Raises DeadlineExceeded when the time is over or the connection breaks, with an unknown outcome, AccessDenied for a
    wrong password of sudo, and Cancelled.
    """
    return _Conversation(connection, command, io).code()


class _Conversation:
    def __init__(self, connection: SshConnection, command: RemoteCommand, io: CommandIo) -> None:
        self._connection = connection
        self._command = command
        self._io = io
        self._host = connection.host
        self._prompt, self._ready = (f"[logctl-{secrets.token_hex(12)}]" for _ in range(2))
        self._was_asked = False
        self._held = b""
        """The end of stderr, which may be the beginning of a prompt."""

    def code(self) -> int:
        paramiko = loaded_paramiko()
        channel = self._connection.channel()
        try:
            channel.exec_command(self._command.line(self._prompt, shlex.quote(self._ready)))
            self._listen(channel)
            if channel.exit_status == -1 and not self._connection.is_open:
                raise self._broken()
            return channel.exit_status if channel.exit_status >= 0 else 255
        except paramiko.SSHException, EOFError, OSError:
            self._refuse_when_over()
            raise self._broken() from None
        finally:
            try:
                channel.close()
            except paramiko.SSHException, EOFError, OSError:
                pass  # the connection has gone, and why is told already

    def _listen(self, channel: paramiko.Channel) -> None:
        """Read the output until the server has closed the channel."""
        ended_s = None
        with selectors.DefaultSelector() as selector:
            selector.register(channel.fileno(), selectors.EVENT_READ)
            while True:
                selector.select(min(_TURN_S, self._io.deadline.left_s))
                heard = self._hear(channel)
                if channel.closed and not heard:
                    break
                self._refuse_when_over()
                if channel.exit_status_ready():
                    now_s = time.monotonic()
                    ended_s = now_s if heard or ended_s is None else ended_s
                    if now_s - ended_s > _OPEN_AFTER_END_S:
                        break
        if self._held:
            self._io.output("stderr", self._held)

    def _hear(self, channel: paramiko.Channel) -> bool:
        """Pass on what has arrived."""
        heard = False
        if channel.recv_ready():
            self._io.output("stdout", channel.recv(_PIECE))
            heard = True
        if channel.recv_stderr_ready():
            self._hear_errors(channel, channel.recv_stderr(_PIECE))
            heard = True
        return heard

    def _hear_errors(self, channel: paramiko.Channel, data: bytes) -> None:
        data = self._held + data
        for word, answer in ((self._prompt, self._send_password), (self._ready, self._send_data)):
            before, found, after = data.partition(word.encode())
            if found:
                data = before + after
                answer(channel)
        kept = max(_overlap(data, word.encode()) for word in (self._prompt, self._ready))
        self._held = data[len(data) - kept :]
        if len(data) > kept:
            self._io.output("stderr", data[: len(data) - kept])

    # -- input -------------------------------------------------------------------------------------------------------

    def _send_password(self, channel: paramiko.Channel) -> None:
        if self._was_asked:
            raise AccessDenied(
                f"{self._host.name}: sudo refused the password of {self._host.login_name}",
                "repeat the command with the correct sudo password",
            )
        self._was_asked = True
        channel.sendall(f"{self._io.password()}\n".encode())

    def _send_data(self, channel: paramiko.Channel) -> None:
        """Write the data to the command's input. A script that ends early closes its input; its exit code and its last
        words say why."""
        try:
            self._send_pieces(channel)
        except OSError:
            if not (channel.closed and self._connection.is_open):
                raise

    def _send_pieces(self, channel: paramiko.Channel) -> None:
        data = self._command.data or b""
        for start in range(0, len(data), _PIECE):
            channel.settimeout(max(0.001, self._io.deadline.left_s))
            channel.sendall(data[start : start + _PIECE])
            self._io.sent(min(start + _PIECE, len(data)))
            self._refuse_when_over()
        channel.shutdown_write()

    # -- the end -----------------------------------------------------------------------------------------------------

    def _refuse_when_over(self) -> None:
        deadline = self._io.deadline
        if deadline.cancelled:
            raise Cancelled(f"{self._host.name}: the operation was cancelled while `{self._command}` was running")
        if deadline.expired:
            raise DeadlineExceeded(
                f"{self._host.name}: `{self._command}` has not ended {deadline.limit}",
                f"the remote command may still be running on {self._host.name}; raise --timeout to wait longer",
            )

    def _broken(self) -> DeadlineExceeded:
        return DeadlineExceeded(
            f"{self._host.name}: the SSH connection broke while `{self._command}` was running, "
            "and its outcome is unknown",
            f"check on {self._host.name} whether `{self._command}` took effect before you repeat it",
        )


def _overlap(data: bytes, word: bytes) -> int:
    """Return how many bytes at the end of the data are the beginning of the word."""
    return next((size for size in range(min(len(word) - 1, len(data)), 0, -1) if data.endswith(word[:size])), 0)


def joined(arguments: Sequence[str]) -> tuple[str, ...]:
    """Return the command that was given as a list. Raises UsageError for one text, which would need a shell to take
    apart."""
    if isinstance(arguments, str):
        raise UsageError(
            "a command to run on the inventory's machines must be a list of arguments, not a string",
            "to run a shell command, write ['sh', '-c', TEXT]",
        )
    return tuple(arguments)
