"""Commands, files, services and logs on several machines at once: what front ends and playbooks call.

    with RemoteNodes(hosts, ask) as nodes:
        for event in nodes.run(["kafka-1", "kafka-2"], ["df", "-h", "/var/lib/kafka"]):
            ...                                     # RemoteOutput as it arrives, then RemoteDone or RemoteFailed

Theory of operation
-------------------
`hosts` are names or ids of the inventory; None means all of them, and an empty list none.

Each call starts up to `at_once` threads, which take one host after the other and put events into a queue of limited
length: a reader that is slow slows down the commands, and memory stays small. Questions (passwords of sudo and of keys)
go through the same queue, because only the caller's thread may ask the operator. Each host ends with one RemoteDone or
RemoteFailed (RemoteKey for `host_keys`); a failure on one host does not hold up the others.

Connections are kept for the next call. A generator that is closed early, and `cancel` from any thread, close those that
are busy, which ends their commands.
"""

from __future__ import annotations

import queue
import threading
from collections import deque
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import suppress
from contextvars import copy_context
from functools import cache, partial
from pathlib import Path
from types import MappingProxyType
from typing import Final, NamedTuple, Self

from logctl.admin.contexts.inventory import RemoteHost, jump_hosts, select
from logctl.admin.contexts.known_hosts import HostKey, KnownHosts
from logctl.admin.contexts.ssh_connection import AskSecret, SshConnection
from logctl.admin.remote.command import CommandIo, RemoteCommand, carry_out_command, joined
from logctl.admin.remote.events import (
    RemoteDone,
    RemoteEvent,
    RemoteFailed,
    RemoteKey,
    RemoteOutput,
    RemoteProgress,
    StreamName,
    refuse_failure,
)
from logctl.admin.remote.kept import KeptOutput, Lines
from logctl.client.deadline import Deadline
from logctl.common.errors import Cancelled, LogctlError, OperationFailed, UsageError
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES, read_file

AT_ONCE: Final = 10
CONNECT_TIMEOUT_S: Final = 10.0
COMMAND_TIMEOUT_S: Final = 60.0
FOREVER_S: Final = 10.0 * 365 * 86400
ACTIONS: Final = ("start", "stop", "restart", "reload", "status", "enable", "disable")
"""What `service` can do."""
_QUEUED: Final = 256
_TURN_S: Final = 0.2
_LARGEST_FILE: Final = 16 << 20
_WRITE: Final = (
    'set -e; umask 077; if [ -L "$1" ]; then [ -n "$(find "$1" -prune -user 0 -o -prune -user "$(id -u)")" ] || '
    '{ echo "the path is a symbolic link that another user owns: give the link target instead" >&2; exit 1; }; '
    'target=$(readlink -f "$1"); shift; set -- "$target" "$@"; fi; '
    '[ ! -d "$1" ] || { echo "the path is a folder" >&2; exit 1; }; new="$1.logctl-new"; '
    'trap "" PIPE; trap "exit 1" HUP INT TERM; trap \'rm -f "$new"\' EXIT; rm -f "$new"; set -C; cat >"$new"; '
    'mode=$5 owner=; if [ -e "$1" ]; then '
    'old=$(stat -L -c "%a %u:%g" "$1" 2>/dev/null || stat -L -f "%Lp %u:%g" "$1"); mode=${old% *} owner=${old#* }; fi; '
    'owner=${4:-$owner}; [ -z "$owner" ] || chown -- "$owner" "$new" || '
    '{ echo "cannot make $owner the owner of the file: the user must exist, and sudo may be needed" >&2; exit 1; }; '
    '[ -n "$2" ] || cp --attributes-only --preserve=mode,xattr "$1" "$new" 2>/dev/null || true; '
    '[ "$(wc -c <"$new")" -eq "$3" ] || { echo "the file arrived incomplete" >&2; exit 1; }; '
    'chmod "${2:-$mode}" "$new"; mv -f "$new" "$1"'
)
"""$1: the path, $2: the mode or nothing, $3: the size, $4: the owner or nothing, $5: the mode of a new file. GNU's cp
also carries over access control lists. The file is replaced only once all of it is there. When the connection has
gone, SIGPIPE must not end the script before it has removed the incomplete file."""


class _Question(NamedTuple):
    """From a thread to the caller's: `answers` gets the text, or the error."""

    purpose: str
    answers: queue.Queue[str | LogctlError]


class _Task(NamedTuple):
    """What is to be done on one host: a command, or without one a look at its host key. `check` raises if the
    command has failed."""

    command: RemoteCommand | None = None
    tell_output: bool = True
    keep_bytes: int = 1 << 20
    check: Callable[[RemoteDone], None] = lambda done: None


class RemoteNodes:
    """The machines of an inventory. `ask` prompts for passwords; `at_once`: so many hosts work at a time.
    `warn` gets the options of `~/.ssh/config` that are ignored."""

    def __init__(
        self,
        hosts: Mapping[str, RemoteHost],
        ask: AskSecret,
        *,
        at_once: int = AT_ONCE,
        connect_timeout_s: float = CONNECT_TIMEOUT_S,
        known_hosts: KnownHosts | None = None,
        warn: Callable[[str], None] = lambda message: None,
    ) -> None:
        if at_once < 1:
            raise UsageError(
                f"{at_once} is not a valid number of parallel hosts", "set the number of parallel hosts to 1 or more"
            )
        self.hosts = MappingProxyType(dict(hosts))
        self.known_hosts = known_hosts or KnownHosts()
        self._ask = cache(ask)
        self._warn = warn
        self._warned: set[str] = set()
        self._at_once = at_once
        self._connect_timeout_s = connect_timeout_s
        self._connections: dict[str, SshConnection] = {}
        self._locks: dict[str, threading.Lock] = {}
        self._lock = threading.Lock()
        self._cancelled = threading.Event()
        self._running: set[_Work] = set()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close every connection."""
        with self._lock:
            connections = list(self._connections.values())
            self._connections.clear()
        for connection in reversed(connections):  # a jump host was connected first
            connection.close()

    def cancel(self) -> None:
        """End what is running, for good. From any thread; the generators raise Cancelled."""
        self._cancelled.set()
        for work in self._running.copy():  # a generator notices the event only while it is read
            work.stop()

    # -- what can be done --------------------------------------------------------------------------------------------

    def host_keys(self, hosts: Iterable[str] | None) -> Generator[RemoteEvent]:
        """Yield the key that each host shows, as RemoteKey. No login takes place; jump hosts must be known."""
        return self._all(hosts, lambda host: _Task(), self._connect_timeout_s)

    def run(
        self,
        hosts: Iterable[str] | None,
        command: Sequence[str],
        *,
        sudo: bool = False,
        timeout_s: float = COMMAND_TIMEOUT_S,
        label: str = "",
    ) -> Generator[RemoteEvent]:
        """Run a command, given as a list of arguments, on each host. An exit code other than 0 is no failure here.
        `label` stands for the command in messages."""
        task = _Task(RemoteCommand(joined(command), sudo, None, label))
        return self._all(hosts, lambda host: task, timeout_s)

    def upload(
        self,
        hosts: Iterable[str] | None,
        source: Path | bytes,
        target: str,
        *,
        mode: int | None = None,
        owner: str | None = None,
        sudo: bool = False,
        timeout_s: float = COMMAND_TIMEOUT_S,
    ) -> Generator[RemoteEvent]:
        """Write a file on each host. It is replaced at once, and only when all of it has arrived.

        Without `mode` and `owner` (USER or USER:GROUP) an existing file keeps its own. A new file gets the mode of the
        source, writable by its owner only; 0644 for bytes.
        """
        data = source if isinstance(source, bytes) else _content(source)
        new_mode = 0o644 if isinstance(source, bytes) else source.stat().st_mode & 0o755
        given_mode = "" if mode is None else f"{mode:o}"
        words = _WRITE, _absolute(target), given_mode, str(len(data)), owner or "", f"{new_mode:o}"
        script = RemoteCommand(words, sudo, data, f"write {target}")
        task = _Task(script, False, check=partial(refuse_failure, what=f"cannot write {target}"))
        return self._all(hosts, lambda host: task, timeout_s)

    def service(
        self, hosts: Iterable[str] | None, action: str, *, timeout_s: float = COMMAND_TIMEOUT_S
    ) -> Generator[RemoteEvent]:
        """Start, stop or restart the systemd unit of each host, and the like (ACTIONS)."""
        if action not in ACTIONS:
            raise UsageError(f"unknown systemd service action {action!r}", f"valid actions: {', '.join(ACTIONS)}")

        def task(host: RemoteHost) -> _Task:
            words = "systemctl", action, host.service
            if action == "status":
                return _Task(RemoteCommand(words))
            failure = f"cannot {action} {host.service}"
            return _Task(RemoteCommand(words, host.sudo), check=partial(refuse_failure, what=failure))

        return self._all(hosts, task, timeout_s)

    def read_file(
        self,
        hosts: Iterable[str] | None,
        path: str,
        *,
        sudo: bool = False,
        timeout_s: float = COMMAND_TIMEOUT_S,
        max_bytes: int = _LARGEST_FILE,
    ) -> Generator[RemoteEvent]:
        """Yield the content of a file on each host, by default up to 16 MiB, as `stdout` of RemoteDone."""

        def check(done: RemoteDone) -> None:
            if done.cut:
                raise OperationFailed(
                    f"{done.host}: {path} is larger than {max_bytes >> 20} MiB, the limit for reading a remote file"
                )
            refuse_failure(done._replace(stdout=b""), f"cannot read {path}")

        task = _Task(RemoteCommand(("cat", "--", _absolute(path)), sudo), False, max_bytes, check)
        return self._all(hosts, lambda host: task, timeout_s)

    def read_log(
        self,
        hosts: Iterable[str] | None,
        *,
        lines: int = 100,
        since_s: float | None = None,
        follow: bool = False,
        timeout_s: float = COMMAND_TIMEOUT_S,
    ) -> Generator[RemoteEvent]:
        """Yield the log of the node on each host: from the journal of systemd, or from the file of the inventory.

        `since_s`: only what is younger, by the host's clock; only the journal can do that. `follow`: until cancelled.
        """
        names = self._chosen(hosts)
        for name in names:
            if since_s is not None and self.hosts[name].log is not None:
                raise UsageError(
                    f"{name} logs to a file, but --since works only with the systemd journal", "leave out --since"
                )

        def task(host: RemoteHost) -> _Task:
            command = RemoteCommand(_log_command(host, lines, since_s, follow), host.sudo)
            failure = f"cannot read the log of service {host.service} with `{command.arguments[0]}`"
            return _Task(command, check=partial(refuse_failure, what=failure), keep_bytes=1 << 12)

        return self._all(names, task, FOREVER_S if follow else timeout_s)

    def _chosen(self, hosts: Iterable[str] | None) -> list[str]:
        if hosts is None:
            return list(self.hosts)
        names = list(hosts)
        return select(self.hosts, names) if names else []

    # -- threads -----------------------------------------------------------------------------------------------------

    def _all(
        self, hosts: Iterable[str] | None, task: Callable[[RemoteHost], _Task], timeout_s: float
    ) -> Generator[RemoteEvent]:
        tasks = deque((name, task(self.hosts[name])) for name in self._chosen(hosts))
        for _, one in tasks:
            if one.command is not None:
                one.command.check()
        self._warn_of_ignored_options(name for name, _ in tasks)
        return self._events(tasks, timeout_s)

    def _events(self, tasks: deque[tuple[str, _Task]], timeout_s: float) -> Generator[RemoteEvent]:
        work = _Work(self, tasks, timeout_s)
        left = len(tasks)
        self._running.add(work)
        for _ in range(min(self._at_once, left)):
            threading.Thread(target=work.loop, name="logctl-remote", daemon=True, context=copy_context()).start()
        try:
            while left:
                if self._cancelled.is_set():
                    raise Cancelled(
                        "the SSH operation on the hosts was cancelled",
                        "the commands running on the hosts were signalled to stop",
                    )
                try:
                    event = work.events.get(timeout=_TURN_S)
                except queue.Empty:
                    continue
                if isinstance(event, _Question):
                    event.answers.put(self._answer(event.purpose))
                    continue
                left -= isinstance(event, RemoteDone | RemoteKey | RemoteFailed)
                yield event
        finally:
            work.stop()
            self._running.discard(work)

    def _answer(self, purpose: str) -> str | LogctlError:
        """Return the operator's answer, or the error that prevented the question. Each question is asked once; its
        answer holds for all hosts."""
        try:
            return self._ask(purpose)
        except LogctlError as error:
            return error

    # -- connections -------------------------------------------------------------------------------------------------

    def connection(self, host: RemoteHost, ask: AskSecret) -> SshConnection:
        """Return an open connection, for the threads of this module. Raises what `SshConnection.login` raises."""
        with self._lock:
            lock = self._locks.setdefault(host.name, threading.Lock())
        with lock:
            found = self._connections.get(host.name)
            if found is None or not found.is_open:
                if found is not None:
                    found.close()  # ends its ProxyCommand
                found = SshConnection(host, self._connect_timeout_s, self.way_to(host, ask))
                found.login(self.known_hosts, ask)
                with self._lock:
                    self._connections[host.name] = found
            return found

    def shown_key(self, host: RemoteHost, ask: AskSecret) -> HostKey:
        """Return the key of the host, over a connection that is closed again."""
        connection = SshConnection(host, self._connect_timeout_s, self.way_to(host, ask))
        try:
            return connection.negotiate(self.known_hosts)
        finally:
            connection.close()

    def way_to(self, host: RemoteHost, ask: AskSecret) -> SshConnection | None:
        """Return the connection to the jump host. Raises UsageError for jump hosts that lead in a circle."""
        way = jump_hosts(host, self.hosts)
        return self.connection(way[-1], ask) if way else None

    def _warn_of_ignored_options(self, names: Iterable[str]) -> None:
        """Warn once of each ignored option, and name the first machine or jump host that has the option."""
        for name in names:
            hosts = [self.hosts[name]]
            with suppress(UsageError):  # the connection reports a wrong jump host
                hosts += jump_hosts(hosts[0], self.hosts)
            for host in hosts:
                if new := [option for option in host.ssh.ignored if option not in self._warned]:
                    self._warned.update(new)
                    self._warn(f"logctl ignores these options of ~/.ssh/config for {host.name}: {', '.join(new)}")


class _Work:
    """The threads of one call. Each takes hosts from `tasks` until none is left."""

    def __init__(self, nodes: RemoteNodes, tasks: deque[tuple[str, _Task]], timeout_s: float) -> None:
        self.events: queue.Queue[RemoteEvent | _Question] = queue.Queue(_QUEUED)
        self._nodes = nodes
        self._tasks = tasks
        self._timeout_s = timeout_s
        self._whole = Deadline(FOREVER_S)

    def stop(self) -> None:
        """Let the threads end; the commands that are running are told to."""
        self._tasks.clear()
        self._whole.cancel()

    def loop(self) -> None:
        while not self._whole.cancelled:
            try:
                name, task = self._tasks.popleft()
            except IndexError:
                return
            outcome = self._outcome(name, task)
            try:
                self._tell(outcome)
            except Cancelled:
                return

    def _outcome(self, name: str, task: _Task) -> RemoteEvent:
        try:
            host = self._nodes.hosts[name]
            if task.command is None:
                return RemoteKey(name, self._nodes.shown_key(host, self._ask))
            return self._carried_out(host, task.command, task)
        except LogctlError as error:
            return RemoteFailed(name, error)
        except Exception as error:  # a host without a last event would be waited for
            return RemoteFailed(name, OperationFailed(f"{name}: {type(error).__name__}: {error}"))

    def _carried_out(self, host: RemoteHost, command: RemoteCommand, task: _Task) -> RemoteEvent:
        connection = self._nodes.connection(host, self._ask)
        deadline = Deadline(self._timeout_s, whole=self._whole)
        kept = {"stdout": KeptOutput(task.keep_bytes), "stderr": KeptOutput(task.keep_bytes)}
        lines = {name: Lines() for name in kept}

        def output(stream: StreamName, data: bytes) -> None:
            kept[stream].add(data)
            if task.tell_output and (text := lines[stream].add(data)):
                self._tell(RemoteOutput(host.name, stream, text))

        def password() -> str:
            answer = self._ask(f"sudo password of user {host.login_name}")
            deadline.renew()
            return answer

        def sent(size: int) -> None:
            self._tell(RemoteProgress(host.name, size, len(command.data or b"")))

        code = carry_out_command(connection, command, CommandIo(output, password, sent, deadline))
        for stream, rest in (("stdout", lines["stdout"].rest()), ("stderr", lines["stderr"].rest())):
            if task.tell_output and rest:
                self._tell(RemoteOutput(host.name, "stdout" if stream == "stdout" else "stderr", rest))
        out, errors = kept["stdout"], kept["stderr"]
        done = RemoteDone(host.name, code, out.data(), errors.data(), out.cut or errors.cut)
        task.check(done)
        return done

    def _ask(self, purpose: str) -> str:
        question = _Question(purpose, queue.Queue())
        self._tell(question)
        while True:
            self._refuse_when_stopped()
            try:
                answer = question.answers.get(timeout=_TURN_S)
            except queue.Empty:
                continue
            if isinstance(answer, LogctlError):
                raise answer
            return answer

    def _tell(self, event: RemoteEvent | _Question) -> None:
        """Waits while the reader is behind. Raises Cancelled when it has gone."""
        while True:
            self._refuse_when_stopped()
            try:
                return self.events.put(event, timeout=_TURN_S)
            except queue.Full:
                continue

    def _refuse_when_stopped(self) -> None:
        if self._whole.cancelled:
            raise Cancelled("cancelled")


# -- small parts -------------------------------------------------------------------------------------------------------


def _log_command(host: RemoteHost, lines: int, since_s: float | None, follow: bool) -> tuple[str, ...]:
    if host.log is not None:
        return ("tail", "-n", str(lines), *(("-F",) if follow else ()), "--", host.log)
    command = ["journalctl", f"--unit={host.service}", "--no-pager", "--quiet", "--output=short-iso"]
    command.append(f"--lines={lines}" if since_s is None else f"--since=-{max(1, round(since_s))}s")
    return (*command, *(("--follow",) if follow else ()))


def _absolute(path: str) -> str:
    if not path.startswith("/"):
        raise UsageError(f"{path!r} is not an absolute path", "a path on a remote machine must begin with /")
    return path


def _content(source: Path) -> bytes:
    try:
        return read_file(source, ARTIFACT_MAX_BYTES)
    except OSError as error:
        raise UsageError(f"the local file {source} cannot be read: {(error.strerror or str(error)).lower()}") from None
