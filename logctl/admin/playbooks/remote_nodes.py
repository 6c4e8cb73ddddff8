"""What steps on other machines need of the part that reaches these machines."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, Protocol

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.playbooks.model import MACHINE, LoopStep, PlaybookStep, RemoteStep
from logctl.admin.remote.events import RemoteOutput
from logctl.common.errors import UsageError

TIMEOUT_S: Final = 60.0
"""Of the work on a host, where the step states no deadline."""


class RemoteWork(NamedTuple):
    """A remote step whose expressions are replaced. `verb`: run, upload, service or read. `sudo`: as root.
    `description`: the arguments without secrets, for messages."""

    verb: str
    hosts: tuple[str, ...]
    arguments: Mapping[str, Any]
    sudo: bool = False
    timeout_s: float = TIMEOUT_S
    description: str = ""


class HostAnswer(NamedTuple):
    """The end of the work on one host. `error` and `hint`: why the work failed, unless a command ended with an exit
    code. `started` is False where the host was not reached or refused the login. `is_final`: the work must not be
    tried again, because it may still be running or a password was refused."""

    host: str
    exit_code: int
    output: str = ""
    started: bool = True
    stderr: str = ""
    error: str = ""
    hint: str = ""
    is_final: bool = False


class NodeAccess(Protocol):
    def machines(self) -> Mapping[str, RemoteHost]:
        """The inventory. Raises UsageError where there is none."""

    def names(self, hosts: Sequence[str]) -> list[str]:
        """The names of the hosts, which steps can also give by node id. Raises UsageError for an unknown host."""

    def answers(self, work: RemoteWork) -> Iterator[RemoteOutput | HostAnswer]:
        """Do the work on all hosts, and yield the output as it arrives and an answer for each host. Raises LogctlError
        when the work cannot begin."""


def needs_nodes(steps: Sequence[PlaybookStep]) -> bool:
    """Does one of these steps work on other machines, or loop over them?"""
    return any(
        isinstance(one.kind, RemoteStep)
        or (isinstance(one.kind, LoopStep) and (one.kind.noun == MACHINE or needs_nodes(one.kind.steps)))
        or bool(one.undo and needs_nodes(one.undo))
        for one in steps
    )


def host_names(hosts: Any) -> tuple[str, ...]:
    """Those of a step whose expressions are replaced: a list, or one by itself."""
    return tuple(map(str, hosts)) if isinstance(hosts, list | tuple) else (str(hosts),)


def work_of(kind: RemoteStep, hosts: Any, arguments: Mapping[str, Any], description: str) -> RemoteWork:
    """`hosts` and `arguments`: of the step, with their expressions replaced. Raises UsageError."""
    if kind.verb == "run":
        command = arguments["command"]
        if not isinstance(command, list | tuple) or not command:
            raise UsageError(
                f"the field `run` of a playbook step must be a list of a program and its arguments, not {description!r}"
            )
        arguments = {"command": [str(word) for word in command]}
    return RemoteWork(kind.verb, host_names(hosts), arguments, kind.sudo, kind.deadline_s or TIMEOUT_S, description)
