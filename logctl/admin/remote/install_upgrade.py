"""`node install --executable NEW` for running nodes: the installation's steps, then those of `node upgrade`."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.guard import harm_sentences, unallowed
from logctl.admin.changes.operation import Operation, Plan, SimpleOperation, merge_plans
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.rolling import RollingOptions
from logctl.admin.remote.executable import LogctlExecutable
from logctl.admin.remote.programs import ProgramChoice, replacement
from logctl.admin.remote.services import inventory_nodes
from logctl.common.advice import Command
from logctl.common.errors import Cancelled, Declined, LogctlError


def _combined_plan(installation: Operation, upgrade: Operation, snapshot: Snapshot) -> Plan:
    """Plan an installation followed by an upgrade, whose restarts also put the changed settings into effect."""
    try:
        restarts = upgrade.plan(snapshot)
    except Declined as error:
        return without_upgrade(installation, error.message).plan(snapshot)
    if harms := unallowed(restarts, ()):
        return without_upgrade(installation, "; ".join(harm_sentences(harms))).plan(snapshot)
    files = installation.plan(snapshot)
    plan = merge_plans(files.title, (files._replace(notes=()), restarts), files.cluster_id)
    return plan._replace(wants=SnapshotRequest(resources=(*files.wants.resources, *restarts.wants.resources)))


def without_upgrade(installation: Operation, reason: str) -> Operation:
    """Return the installation with a warning that running nodes keep their build, which gives the `reason`."""

    kept = warning(
        "not-upgraded", f"running nodes keep their executable: {reason}", f"change it with {Command('node upgrade')}"
    )
    return SimpleOperation(installation.wants(), lambda snapshot: installation.plan(snapshot).with_consequences([kept]))


def with_upgrade(
    session: Session, installation: Operation, names: Sequence[str], executable: LogctlExecutable
) -> Operation:
    """Add the upgrade of the named machines to an installation, or a warning if `node upgrade` would refuse."""
    try:
        nodes = inventory_nodes(session, names, RollingOptions(blocking=False))
        upgrade = replacement(session, nodes, ProgramChoice(executable))
        wants = upgrade.wants()._replace(resources=installation.wants().resources)
        return SimpleOperation(wants, partial(_combined_plan, installation, upgrade))
    except Cancelled:
        raise
    except LogctlError as error:
        return without_upgrade(installation, error.message)
    finally:
        session.deadline.renew()
