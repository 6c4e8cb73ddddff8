"""The log directories that `node install` formats, and the data that the cluster expects in them.

An empty directory may be a disk that is not mounted. Formatted, it makes the node a replica without records, and a
partition that has no other in-sync replica continues empty.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.moves.held import held_by
from logctl.admin.partitions.partitions import place_text
from logctl.admin.remote.node_files import directories_in
from logctl.admin.remote.survey import MachineSurvey
from logctl.common.advice import Command

_NAMED_PARTITIONS: Final = 50
_MOUNT: Final = "if the data disk is only unmounted, mount it instead of formatting"


class Formatting(NamedTuple):
    """`directories`: those that are formatted. `replaces_data`: the node id may have had data that the node will lack.
    `loss`: for the preview."""

    directories: tuple[str, ...] = ()
    replaces_data: bool = False
    risk: Risk = Risk.SAFE
    loss: Consequence | None = None


def formatting_of(machine: MachineSurvey, settings: Mapping[str, str], *, has_cluster: bool) -> Formatting:
    """Return which directories the installation formats. `settings`: after the installation. `has_cluster`: the cluster
    runs, so it may have assigned the node id."""
    planned = directories_in(settings)
    empty = machine.unformatted(planned)
    if machine.settings_text is None:
        return Formatting(empty, bool(empty) and has_cluster)
    before = directories_in(machine.settings)
    return Formatting(empty, bool(empty) and (bool(machine.unformatted(before)) or not set(before) <= set(planned)))


def with_loss(
    formatting: Formatting,
    host: RemoteHost,
    machine: MachineSurvey,
    cluster: Snapshot | None,
    emptied: Collection[int | None],
) -> Formatting:
    """Return the formatting with the warnings of the data that the node has lost. `cluster`: all topics; None if the
    cluster does not answer. `emptied`: all nodes of the plan that lose data."""
    if not formatting.replaces_data:
        return formatting
    lacks = f"node {host.node_id} has no data in {', '.join(formatting.directories)} on {host.name}"
    if cluster is None:
        loss = f"{lacks}. The cluster did not answer, so the node's replicas are unknown: "
        loss += "if the node is formatted, any partition without another in-sync replica loses its records"
        advice = f"{_MOUNT}; if an installation has failed, finish it with {Command('audit resume last')}"
        return formatting._replace(risk=Risk.DESTRUCTIVE, loss=warning("unchecked", loss, advice, node=host.node_id))
    held = held_by(int(host.node_id or 0), cluster)
    only = [item for item in held if not {*item.partition.isr, *(item.partition.elr or ())}.difference(emptied)]
    if only:
        places = [place_text(item.place) for item in only]
        names = join_names(places, _NAMED_PARTITIONS)
        extent = "" if machine.cluster_id is None else ", unless they are in the node's other directories"
        loss = f"{lacks}. {counted(len(only), 'partition')} had no other in-sync replica: {names}"
        loss += f". If the node is formatted, the records of these partitions are lost{extent}"
        lost = warning("records-formatted", loss, _MOUNT, node=host.node_id, partitions=places)
        return formatting._replace(risk=Risk.DESTRUCTIVE, loss=lost)
    if held:
        lacks += f". If formatted, the node copies its {counted(len(held), 'replica')} from other brokers"
    emptied_node = warning("node-emptied", lacks, _MOUNT, node=host.node_id)
    return formatting._replace(risk=Risk.DISRUPTIVE, loss=emptied_node) if held or machine.settings_text else formatting
