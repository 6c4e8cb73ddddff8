"""Steps on other machines in a rehearsal. Their services are the nodes that play the cluster; commands are not run, and
files are neither read nor written: these steps succeed without output."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from logctl.admin.contexts.inventory import RemoteHost, inventory, select
from logctl.admin.nodes.start import start_node
from logctl.admin.playbooks.remote_nodes import HostAnswer, RemoteWork
from logctl.admin.playbooks.this_machine import THIS_MACHINE
from logctl.common.errors import UsageError
from logctl.local import local_nodes
from logctl.local.reporter import Reporter

_START_TIMEOUT_S: Final = 120.0


class RehearsedMachines:
    """`hosts`: the inventory of the real cluster. `folder`: the data folder of the nodes that play it."""

    def __init__(self, hosts: Mapping[str, RemoteHost], folder: Path, reporter: Reporter) -> None:
        self._hosts = hosts
        self._folder = folder
        self._reporter = reporter

    def machines(self) -> Mapping[str, RemoteHost]:
        """Raises UsageError where there is no inventory."""
        if not self._hosts:
            raise UsageError(
                "the playbook has steps on other machines, but no machines are listed: either no context "
                "(saved connection) is in use, or the context has no inventory of machines",
                "use -C to name a context whose inventory lists the playbook's machines",
            )
        return self._hosts

    def names(self, hosts: Sequence[str]) -> list[str]:
        """Raises UsageError for a host that the run would not find either."""
        elsewhere = [name for name in hosts if name != THIS_MACHINE or name in self._hosts]
        here = [THIS_MACHINE] if len(elsewhere) < len(hosts) else []
        return here + (select(self.machines(), elsewhere) if elsewhere else [])

    def answers(self, work: RemoteWork) -> Iterator[HostAnswer]:
        for name in work.hosts:
            if work.verb == "service":
                self._service(name, work.arguments["action"])
            else:
                self._reporter.note(
                    f"{name}: skipped the step `{work.verb} {work.description}` "
                    "(`logctl playbook rehearse` changes only its temporary test cluster)"
                )
            yield HostAnswer(name, 0, "")

    def _service(self, name: str, action: str) -> None:
        host = self.machines()[select(self.machines(), [name])[0]]
        if host.node_id is None:
            raise UsageError(
                f"the context's inventory has no node id for machine {host.name}",
                "add node_id to the machine's entry in the inventory",
            )
        node = local_nodes.describe(local_nodes.log_dir_of(self._folder, host.node_id))
        if action != "start" and node.is_running:
            local_nodes.stop(node, _START_TIMEOUT_S)
        if action != "stop":
            start_node(self._folder, host.node_id, _START_TIMEOUT_S)


def known_hosts_of(context: str | None) -> Mapping[str, RemoteHost]:
    """The inventory of the context; empty without one."""
    try:
        return inventory(context)[1] if context is not None else {}
    except UsageError:
        return {}
