"""`node install --executable NEW` for running nodes: the installation's steps, then those of `node upgrade`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import NamedTuple

from logctl.admin.changes.operation import Operation, Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.rolling import RollingOptions
from logctl.admin.remote.executable import LogctlExecutable
from logctl.admin.remote.programs import ProgramChoice, ReplacePrograms, replacement
from logctl.admin.remote.services import inventory_nodes
from logctl.common.errors import Declined, Unreachable


class InstallAndUpgrade(NamedTuple):
    """An installation followed by an upgrade, whose restarts also put the changed settings into effect."""

    installation: Operation
    upgrade: ReplacePrograms

    def check(self) -> None:
        self.installation.check()
        self.upgrade.check()

    def wants(self) -> SnapshotRequest:
        return self.upgrade.wants()._replace(resources=self.installation.wants().resources)

    def plan(self, snapshot: Snapshot) -> Plan:
        installation = self.installation.plan(snapshot)
        with _upgrade_hint():
            upgrade = self.upgrade.plan(snapshot)
        return installation._replace(
            changes=(*installation.changes, *upgrade.changes),
            steps=(*installation.steps, *upgrade.steps),
            notes=upgrade.notes,
            warnings=(*installation.warnings, *upgrade.warnings),
            wants=SnapshotRequest(resources=(*installation.wants.resources, *upgrade.wants.resources)),
        )


def with_upgrade(
    session: Session, installation: Operation, names: Sequence[str], executable: LogctlExecutable
) -> InstallAndUpgrade:
    """Add the upgrade of the named machines to an installation. Raises the refusals of `node upgrade`."""
    with _upgrade_hint():
        nodes = inventory_nodes(session, names, RollingOptions(blocking=False))
    upgrade = replacement(session, nodes, ProgramChoice(executable))
    session.deadline.renew()
    return InstallAndUpgrade(installation, upgrade)


@contextmanager
def _upgrade_hint() -> Iterator[None]:
    """Extend the hint of a refused restart, which may name options that only `node upgrade` has."""
    try:
        yield
    except (Declined, Unreachable) as error:
        hint = "--executable would restart running nodes: install without it, and then use `logctl node upgrade`"
        error.hint = f"{hint}; for that command, {error.hint}" if error.hint else hint
        raise
