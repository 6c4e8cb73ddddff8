"""logctl node ssh-check, exec and logs: the machines of a context's inventory, over SSH. No broker is asked."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, TypedDict

import typer

from logctl.admin.listings.columns import USEFUL, plain
from logctl.admin.listings.listing import Listing, View
from logctl.cli.shell import output
from logctl.cli.shell.command import local_listing
from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.cli.shell.options import ContextName, Yes
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import Declined, LogctlError, OperationFailed, UsageError
from logctl.common.times import parse_age_s

if TYPE_CHECKING:
    from logctl.admin.contexts.contexts import Context
    from logctl.admin.contexts.inventory import RemoteHost
    from logctl.admin.contexts.known_hosts import HostKey
    from logctl.admin.remote.events import RemoteDone, RemoteEvent, RemoteOutput
    from logctl.admin.remote.nodes import RemoteNodes

Nodes = Annotated[
    list[str] | None,
    typer.Argument(metavar="[NODE]...", help="Names or ids of nodes listed in the context. Default: all nodes."),
]
AtOnce = Annotated[
    int, typer.Option("--at-once", metavar="N", min=1, help="Maximum number of machines to work on in parallel.")
]
ConnectTimeout = Annotated[
    str, typer.Option("--connect-timeout", metavar="DURATION", help="Timeout for the SSH connection to each machine.")
]
LocalBootstrap = Annotated[
    str | None,
    typer.Option("-b", "--bootstrap-server", metavar="HOST:PORT,...", help="Select the local nodes at this address."),
]
_AT_ONCE: Final = 10


def _opened(context: str | None, at_once: int, connect_timeout: str) -> tuple[Context, RemoteNodes]:
    from logctl.admin.contexts.inventory import inventory

    found, hosts = inventory(context)
    return found, _machines(hosts, at_once, connect_timeout)


def _machines(hosts: Mapping[str, RemoteHost], at_once: int, connect_timeout: str) -> RemoteNodes:
    from logctl.admin.remote.nodes import RemoteNodes
    from logctl.cli.shell.prompts import ask_unseen

    timeout_s = parse_timeout_s(connect_timeout)
    return RemoteNodes(hosts, ask_unseen, at_once=at_once, connect_timeout_s=timeout_s, warn=output.warn)


# -- ssh-check ---------------------------------------------------------------------------------------------------------


class CheckedMachine(TypedDict):
    name: str
    address: Annotated[str, "address of the machine's SSH server, as host:port"]
    key_type: str | None
    fingerprint: Annotated[str | None, "fingerprint of the host key; null if the machine did not answer"]
    host_key: Annotated[
        str | None,
        "state of the SSH host key: known (already in known_hosts), recorded (added now), refused (new and not "
        "confirmed) or changed (differs from the key in known_hosts)",
    ]
    login: Annotated[str | None, "the user name with which the SSH login succeeded"]


CHECKED: Final = Listing(
    "machines",
    CheckedMachine,
    (
        plain("NODE", "name"),
        plain("ADDRESS", "address", spare=USEFUL),
        plain("KEY-TYPE", "key_type", spare=USEFUL),
        plain("FINGERPRINT", "fingerprint"),
        plain("HOST-KEY", "host_key"),
        plain("LOGIN", "login"),
    ),
)


@local_listing(CHECKED)
def ssh_check_command(
    _: None,
    nodes: Nodes = None,
    context: ContextName = None,
    accept: Annotated[
        list[str] | None,
        typer.Option(
            "--accept",
            metavar="SHA256:...",
            help="Record a new SSH host key with this fingerprint without asking. May be repeated.",
        ),
    ] = None,
    at_once: AtOnce = _AT_ONCE,
    connect_timeout: ConnectTimeout = "10s",
) -> View:
    """Show the SSH host keys of machines, record new keys after confirmation, and try to log in.

    Compare a new fingerprint with what `ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub` prints on the machine. Keys
    are kept in ~/.ssh/known_hosts. A changed key is refused. Jump hosts are checked first, and are listed unless their
    key was known.

    \b
    Example:
      logctl node ssh-check
    """
    from logctl.admin.contexts.inventory import inventory, jump_hosts, select

    hosts = inventory(context)[1]
    ways = {name: jump_hosts(hosts[name], hosts) for name in select(hosts, nodes or [])}
    jumps = {jump.name: jump for way in ways.values() for jump in way}
    with _machines({**hosts, **jumps}, at_once, connect_timeout) as remote:
        check = _Check(remote, frozenset(accept or ()))
        items = check.items({name: [jump.name for jump in way] for name, way in ways.items()})
    return CHECKED.view(items)._replace(code=_report(check.failures, len(ways.keys() | check.failures.keys())))


class _Check:
    def __init__(self, remote: RemoteNodes, accepted: frozenset[str]) -> None:
        self._remote = remote
        self._accepted = accepted
        self.failures: dict[str, LogctlError] = {}

    def items(self, ways: Mapping[str, list[str]]) -> list[dict[str, Any]]:
        """`ways`: the machines to check, each with its jump hosts. No command is run on a mere jump host."""
        from logctl.admin.remote.events import RemoteDone, RemoteFailed

        behind = {jump: way[:depth] for way in ways.values() for depth, jump in enumerate(way)} | dict(ways)
        found: dict[str, dict[str, Any]] = {name: self._item(name) for name in behind}
        for depth in sorted(set(map(len, behind.values()))):
            self._check_keys({name: way for name, way in behind.items() if len(way) == depth}, found)
        trusted = [name for name in ways if name not in self.failures]
        for event in self._remote.run(trusted, ["true"]) if trusted else ():
            if isinstance(event, RemoteDone):
                found[event.host]["login"] = self._remote.hosts[event.host].login_name
            elif isinstance(event, RemoteFailed):
                self.failures[event.host] = event.error
        new_jumps = [name for name in found if name not in ways and found[name]["host_key"] != "known"]
        return [found[name] for name in (*new_jumps, *ways)]

    def _check_keys(self, ways: Mapping[str, list[str]], found: dict[str, dict[str, Any]]) -> None:
        from logctl.admin.remote.events import RemoteFailed, RemoteKey

        for name, way in ways.items():
            if jump := next((jump for jump in way if jump in self.failures), None):
                message = f"{name}: not checked, because the check of its jump host {jump} failed"
                self.failures[name] = type(self.failures[jump])(message)
        for event in self._remote.host_keys([name for name in ways if name not in self.failures]):
            if isinstance(event, RemoteKey):
                state = self._judged(event.host, event.key)
                found[event.host].update(key_type=event.key.kind, fingerprint=event.key.fingerprint, host_key=state)
            elif isinstance(event, RemoteFailed):
                self.failures[event.host] = event.error

    def _item(self, name: str) -> dict[str, Any]:
        host = self._remote.hosts[name]
        at = f"[{host.host}]" if ":" in host.host else host.host
        unknown = dict.fromkeys(("key_type", "fingerprint", "host_key", "login"))
        return {"name": name, "address": f"{at}:{host.port}", **unknown}

    def _judged(self, name: str, key: HostKey) -> str:
        """What becomes of the key that the host shows."""
        from logctl.admin.contexts.known_hosts import HostKeyChanged, HostKeyUnknown
        from logctl.admin.contexts.ssh_connection import key_address

        host, known = self._remote.hosts[name], self._remote.known_hosts
        try:
            known.check(name, *key_address(host), key)
        except HostKeyChanged as changed:
            self.failures[name] = changed
            return "changed"
        except HostKeyUnknown:
            if self._is_accepted(name, key):
                known.record(*key_address(host), key)
                output.note(f"{name}: recorded {key} in {known.own}")
                return "recorded"
            return "refused"
        return "known"

    def _is_accepted(self, name: str, key: HostKey) -> bool:
        from logctl.cli.shell.confirm import agreed

        if key.fingerprint in self._accepted:
            return True
        host = self._remote.hosts[name]
        try:
            if agreed(f"{name} ({host.host}, port {host.port}) has the unknown SSH host key {key}. Record the key"):
                return True
            self.failures[name] = Declined(f"{name}: the SSH host key was not confirmed, so it was not recorded")
        except UsageError:
            self.failures[name] = Declined(
                f"{name}: the SSH host key is new, and there is no terminal to confirm the key",
                f"verify the SSH host key's fingerprint on the machine, and add --accept {key.fingerprint}",
            )
        return False


# -- exec --------------------------------------------------------------------------------------------------------------


def exec_command(
    nodes: Annotated[
        str,
        typer.Argument(metavar="NODE,...|all", help="Comma-separated names or ids of the context's nodes, or 'all'."),
    ],
    command: Annotated[list[str], typer.Argument(metavar="-- COMMAND...", help="Program to run, and its arguments.")],
    context: ContextName = None,
    sudo: Annotated[bool, typer.Option("--sudo", help="Run the command as root.")] = False,
    yes: Yes = False,
    at_once: AtOnce = _AT_ONCE,
    timeout: Annotated[
        str, typer.Option(metavar="DURATION", help="Time limit for the command on each machine.")
    ] = "60s",
    connect_timeout: ConnectTimeout = "10s",
) -> int:
    """Run a command over SSH on machines listed in the context, without a shell: the arguments are passed unchanged.

    With several machines each line starts with the machine's name. Exit code 1 when the command fails, 4 when it fails
    on some machines only. The command gets SIGTERM when the SSH connection ends; with --sudo it may keep running.

    \b
    Examples:
      logctl node exec all -- df -h /var/lib/logctl
      logctl node exec kafka-1,kafka-2 -- sh -c 'ls /var/log | wc -l'
    """
    from logctl.admin.contexts.inventory import select
    from logctl.admin.contexts.target import refuse_empty_variables
    from logctl.admin.listings.wording import last_lines
    from logctl.admin.remote.events import RemoteFailed
    from logctl.cli.shell.confirm import confirm_command

    if not context:
        refuse_empty_variables("run a command on the machines of the current context")
    found, remote = _opened(context, at_once, connect_timeout)
    with remote:
        names = select(remote.hosts, [] if nodes == "all" else nodes.split(","))
        events = remote.run(names, command, sudo=sudo, timeout_s=parse_timeout_s(timeout))
        confirm_command(found, f"run {command[0]} on {', '.join(names)}", yes=yes)

        def judged(done: RemoteDone) -> RemoteEvent:
            cause = f": {last_lines(done.error_text)}" if last_lines(done.error_text) else ""
            failed = OperationFailed(f"{done.host}: `{command[0]}` ended with exit code {done.code}{cause}")
            return RemoteFailed(done.host, failed) if done.code else done

        return _shown(events, names, judged)


# -- logs --------------------------------------------------------------------------------------------------------------


def logs_command(
    nodes: Annotated[
        list[str] | None,
        typer.Argument(metavar="[NODE]...", help="Names or ids of the nodes whose logs to show. Default: all nodes."),
    ] = None,
    bootstrap: LocalBootstrap = None,
    context: ContextName = None,
    data: Annotated[
        Path | None, typer.Option("--data", metavar="DIR", help="Show the logs of the local nodes in this data folder.")
    ] = None,
    follow: Annotated[bool, typer.Option("-f", "--follow", help="Keep printing new log lines until Ctrl-C.")] = False,
    since: Annotated[
        str | None,
        typer.Option(
            "--since",
            metavar="TIME",
            help="Show only log lines since this time or age, such as 10m.",
        ),
    ] = None,
    lines: Annotated[
        int, typer.Option("-n", "--lines", metavar="N", min=0, help="Show the last N lines of each log.")
    ] = 100,
    at_once: AtOnce = _AT_ONCE,
    connect_timeout: ConnectTimeout = "10s",
) -> int:
    """Show the logs of local nodes, or over SSH those of the machines that the context lists.

    A machine's log is the systemd journal, or the log file set in the context's inventory. Without a context, the
    nodes of the default data folder are shown. With several nodes each line starts with the node's name.

    \b
    Examples:
      logctl node logs kafka-1 --since 10m
      logctl node logs --follow
      logctl node logs 2 --data ~/three
    """
    from logctl.admin.contexts.inventory import select
    from logctl.cli.node.local_logs import local_nodes_for, log_events, named_folder

    if bootstrap is not None:
        data = named_folder(bootstrap, None, data)
    since_s = None if since is None else parse_age_s(since)
    if local := local_nodes_for(context, data, nodes or []):
        return _show_logs(log_events(local, lines, since_s, follow), list(local), follow)
    _, remote = _opened(context, at_once, connect_timeout)
    with remote:
        names = select(remote.hosts, nodes or [])
        if follow and len(names) > at_once:
            hint = f"name fewer nodes, or add --at-once {len(names)} to follow the logs of all of them"
            raise UsageError(f"cannot follow the logs of {len(names)} nodes: --at-once allows only {at_once}", hint)
        return _show_logs(remote.read_log(names, lines=lines, since_s=since_s, follow=follow), names, follow)


def _show_logs(events: Iterable[RemoteEvent], names: Sequence[str], follow: bool) -> int:
    try:
        return _shown(events, names)
    except KeyboardInterrupt:
        if follow:
            return Exit.DONE
        raise


# -- what both print ---------------------------------------------------------------------------------------------------


def _shown(events: Iterable[RemoteEvent], names: Sequence[str], judged: Any = lambda done: done) -> int:
    """Print output as it arrives, then the failures; returns the exit code. `judged` may make a failure of an end."""
    from logctl.admin.remote.events import RemoteDone, RemoteFailed, RemoteOutput

    width = max(map(len, names)) if len(names) > 1 else 0
    failures: dict[str, LogctlError] = {}
    for event in events:
        if isinstance(event, RemoteOutput):
            _print(event, width)
        elif isinstance(event, RemoteDone):
            event = judged(event)
        if isinstance(event, RemoteFailed):
            failures[event.host] = event.error
    output.flush()
    return _report(failures, len(names))


def _print(event: RemoteOutput, width: int) -> None:
    """Lines with the name before them, or without a name as they are. Only a terminal gets control characters spelt
    out."""
    text = event.text
    if width:
        whole = text if text.endswith("\n") else f"{text}\n"
        text = "".join(f"{event.host:<{width}} | {line}\n" for line in whole[:-1].split("\n"))
    output.write_remote(text, to_stderr=event.stream == "stderr")


def _report(failures: Mapping[str, LogctlError], total: int) -> int:
    """Say what failed, a hint once; returns the exit code: that of the failures when all failed alike."""
    hints = set()
    for error in failures.values():
        error.hint = "" if error.hint in hints else error.hint
        output.fail(error)
        hints.add(error.hint)
    codes = {exit_code_for(error) for error in failures.values()}
    if len(failures) < total and failures:
        return Exit.PARTIAL
    return codes.pop() if len(codes) == 1 else Exit.REFUSED if codes else Exit.DONE
