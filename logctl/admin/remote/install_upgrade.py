"""`node install --executable NEW` for running nodes: the installation's steps, then those of `node upgrade`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from logctl.admin.changes.operation import Operation, Plan, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.rolling import RollingOptions
from logctl.admin.remote.executable import LogctlExecutable
from logctl.admin.remote.programs import ProgramChoice, ReplacePrograms, replacement
from logctl.admin.remote.services import inventory_nodes
from logctl.common.errors import Cancelled, Declined, LogctlError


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
        try:
            upgrade = self.upgrade.plan(snapshot)
        except Declined as error:
            return InstallWithoutUpgrade(self.installation, error.message).plan(snapshot)
        installation = self.installation.plan(snapshot)
        plan = merge_plans(installation.title, (installation._replace(notes=()), upgrade), installation.cluster_id)
        return plan._replace(wants=SnapshotRequest(resources=(*installation.wants.resources, *upgrade.wants.resources)))


class InstallWithoutUpgrade(NamedTuple):
    """An installation that warns that running nodes keep their build, and gives the `reason`."""

    installation: Operation
    reason: str

    def check(self) -> None:
        self.installation.check()

    def wants(self) -> SnapshotRequest:
        return self.installation.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        plan = self.installation.plan(snapshot)
        warning = f"running nodes keep their executable: {self.reason}; change it with `logctl node upgrade`"
        return plan._replace(warnings=(*plan.warnings, warning))


def with_upgrade(
    session: Session, installation: Operation, names: Sequence[str], executable: LogctlExecutable
) -> Operation:
    """Add the upgrade of the named machines to an installation, or a warning if `node upgrade` would refuse."""
    try:
        nodes = inventory_nodes(session, names, RollingOptions(blocking=False))
        return InstallAndUpgrade(installation, replacement(session, nodes, ProgramChoice(executable)))
    except Cancelled:
        raise
    except LogctlError as error:
        return InstallWithoutUpgrade(installation, error.message)
    finally:
        session.deadline.renew()
