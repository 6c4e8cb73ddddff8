"""Steps of playbooks on the machines of the context's inventory: each answers once for each host.

`localhost` is this machine, unless the inventory has a node of that name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from logctl.admin.contexts.inventory import RemoteHost, inventory, select
from logctl.admin.contexts.session import Session
from logctl.admin.playbooks.model import Playbook
from logctl.admin.playbooks.remote_nodes import HostAnswer, NodeAccess, RemoteWork, needs_nodes
from logctl.admin.playbooks.this_machine import THIS_MACHINE, carried_out_here
from logctl.admin.remote.events import RemoteDone, RemoteEvent, RemoteFailed, RemoteOutput
from logctl.admin.remote.nodes import RemoteNodes
from logctl.common.errors import AccessDenied, DeadlineExceeded, Unreachable, UsageError


def machines(session: Session, playbook: Playbook) -> NodeAccess | None:
    """What the playbook's steps on other machines use; None where it has no such step."""
    if not needs_nodes(playbook.steps):
        return None
    return InventoryAccess(session, Path(playbook.source).absolute().parent)


class InventoryAccess:
    """The machines of the session's context. `folder`: of the playbook, where the files lie that are uploaded."""

    def __init__(self, session: Session, folder: Path) -> None:
        self._context = session.context
        self._ask = session.ask
        self._warn = session.cluster.warn_operator
        self._folder = folder
        self._nodes: RemoteNodes | None = None

    def machines(self) -> Mapping[str, RemoteHost]:
        """Raises UsageError where there is no inventory."""
        return self._opened().hosts

    def names(self, hosts: Sequence[str]) -> list[str]:
        """Raises UsageError for a host that is neither in the inventory nor this machine."""
        elsewhere = self._elsewhere(hosts)
        here = [THIS_MACHINE] if len(elsewhere) < len(hosts) else []
        return here + (select(self.machines(), elsewhere) if elsewhere else [])

    def answers(self, work: RemoteWork) -> Iterator[RemoteOutput | HostAnswer]:
        """Raises LogctlError when it cannot begin."""
        elsewhere = self._elsewhere(work.hosts)
        events = self._events(work._replace(hosts=elsewhere)) if elsewhere else ()
        if len(elsewhere) < len(work.hosts):
            yield from carried_out_here(work)
        yield from _answers(events, work.verb)

    def _elsewhere(self, host_names: Sequence[str]) -> tuple[str, ...]:
        """The hosts that are reached over SSH."""
        return tuple(name for name in host_names if name != THIS_MACHINE or self._lists_this_machine())

    def _lists_this_machine(self) -> bool:
        try:
            return THIS_MACHINE in self._opened().hosts
        except UsageError:
            return False  # there is no inventory

    def _opened(self) -> RemoteNodes:
        """Raises UsageError where there is no inventory."""
        if self._nodes is None:
            if self._context is None:
                raise UsageError(
                    "playbook steps on other machines need a context's inventory of machines, and no context is in use",
                    "use -C to name a context that has an inventory of machines (see docs/guides/remote.md)",
                )
            self._nodes = RemoteNodes(inventory(self._context)[1], self._ask, warn=self._warn)
        return self._nodes

    def _events(self, work: RemoteWork) -> Iterator[RemoteEvent]:
        nodes, given, timeout_s = self._opened(), work.arguments, work.timeout_s
        if work.verb == "run":
            return nodes.run(work.hosts, given["command"], sudo=work.sudo, timeout_s=timeout_s, label=work.description)
        if work.verb == "upload":
            source, target, owner = self._folder / given["source"], given["target"], given.get("owner")
            mode = int(given["mode"], 8) if "mode" in given else None
            owner = None if owner is None else str(owner)
            return nodes.upload(work.hosts, source, target, mode=mode, owner=owner, sudo=work.sudo, timeout_s=timeout_s)
        if work.verb == "service":
            return nodes.service(work.hosts, given["action"], timeout_s=timeout_s)
        return nodes.read_file(work.hosts, given["path"], sudo=work.sudo, timeout_s=timeout_s)


def _answers(events: Iterable[RemoteEvent], verb: str) -> Iterator[RemoteOutput | HostAnswer]:
    """A host that could not be reached, or whose outcome is unknown, has failed."""
    for event in events:
        if isinstance(event, RemoteOutput):
            yield event
        elif isinstance(event, RemoteDone):
            output = event.text or event.error_text.strip().rpartition("\n")[2]
            yield HostAnswer(event.host, event.code, output, stderr=event.error_text)
        elif isinstance(event, RemoteFailed):
            error = event.error
            may_be_running = isinstance(error, DeadlineExceeded) and verb != "read"
            yield HostAnswer(
                event.host,
                1,
                started=not isinstance(error, Unreachable | AccessDenied),
                error=error.message.removeprefix(f"{event.host}: "),
                hint=error.hint.replace("--timeout", "the step's `deadline`"),
                is_final=may_be_running or isinstance(error, AccessDenied | UsageError),
            )
