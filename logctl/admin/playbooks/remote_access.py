"""Steps of playbooks on the machines of the context's inventory: each answers once for each host.

`localhost` is this machine, unless the inventory has a node of that name.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

from logctl.admin.contexts.inventory import inventory, select
from logctl.admin.contexts.session import Session
from logctl.admin.playbooks.model import Playbook
from logctl.admin.playbooks.remote_nodes import HostAnswer, NodeAccess, RemoteWork, needs_nodes
from logctl.admin.playbooks.this_machine import THIS_MACHINE, carried_out_here
from logctl.admin.remote.connection import AskSecret
from logctl.admin.remote.events import RemoteDone, RemoteEvent, RemoteFailed
from logctl.admin.remote.nodes import RemoteNodes
from logctl.errors import AccessDenied, Unreachable, UsageError


def machines(session: Session, playbook: Playbook) -> NodeAccess | None:
    """What the playbook's steps on other machines use; None where it has no such step."""
    if not needs_nodes(playbook.steps):
        return None
    return InventoryAccess(session.context, session.ask, Path(playbook.source).absolute().parent)


class InventoryAccess:
    """`context`: whose machines these are. `folder`: of the playbook, where the files lie that are uploaded."""

    def __init__(self, context: str | None, ask: AskSecret, folder: Path) -> None:
        self._context = context
        self._ask = ask
        self._folder = folder
        self._nodes: RemoteNodes | None = None

    def check(self, host_names: Sequence[str]) -> None:
        """Raises UsageError for a host that is neither in the inventory nor this machine."""
        if elsewhere := self._elsewhere(host_names):
            select(self._opened().hosts, elsewhere)

    def answers(self, work: RemoteWork) -> Iterator[HostAnswer]:
        """Raises LogctlError when it cannot begin."""
        elsewhere = self._elsewhere(work.hosts)
        events = self._events(work._replace(hosts=elsewhere)) if elsewhere else ()
        if len(elsewhere) < len(work.hosts):
            yield carried_out_here(work)
        yield from _answers(events)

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
                    "steps on other machines need the inventory of a context, and no context is in use",
                    "name the context with -C; docs/remote.md describes inventories",
                )
            self._nodes = RemoteNodes(inventory(self._context)[1], self._ask)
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


def _answers(events: Iterable[RemoteEvent]) -> Iterator[HostAnswer]:
    """The end of the work on each host. A host that could not be reached, or whose outcome is unknown, has failed."""
    for event in events:
        if isinstance(event, RemoteDone):
            yield HostAnswer(event.host, event.code, event.text or event.complaint)
        elif isinstance(event, RemoteFailed):
            started = not isinstance(event.error, Unreachable | AccessDenied)
            yield HostAnswer(event.host, 1, event.error.message.removeprefix(f"{event.host}: "), started)
