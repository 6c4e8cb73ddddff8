"""The clusters of the journal: which records belong to a selected cluster, and which context names a cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import Protocol

from logctl.admin.contexts.contexts import load, routed_contexts
from logctl.admin.contexts.target import ClusterTarget, RecordedCluster
from logctl.common.errors import UsageError


class JournalRecord(RecordedCluster, Protocol):
    """A plan or a playbook run."""

    @property
    def cluster_id(self) -> str | None: ...

    @property
    def is_foreign(self) -> bool: ...


def records_of[Record: JournalRecord](
    records: Sequence[Record], target: ClusterTarget, read_id: Callable[[], str | None]
) -> list[Record]:
    """Return the records of the cluster that the target's address or context names.

    The cluster may be down, so its id comes from the context, or from the newest record with that context or address.
    Only otherwise is `read_id` called. A change of a service that names no cluster belongs to every cluster. Foreign
    records were read from the selected cluster, and so have its id.
    """
    context = load().named(target.context) if target.context and not target.bootstrap else None
    addresses = set(filter(None, ((context.bootstrap_servers if context else target.bootstrap) or "").split(",")))
    routed = routed_contexts()

    def is_reached_alike(record: Record) -> bool:
        has_address = not addresses.isdisjoint(record.bootstrap.split(","))
        if context is not None and record.context is not None:
            return record.context == context.name  # two contexts may reach two clusters through one tunnel
        return has_address and routed.isdisjoint((record.context, target.context))

    alike = [record for record in records if is_reached_alike(record)]
    # The recovery of a copied folder is recorded with the copy's id, but with the addresses of its original.
    newest_first = alike[::-1]
    witnesses = sorted(newest_first, key=lambda record: getattr(record, "recovers_quorum", False))
    shared_id = next((record.cluster_id for record in records if record.is_foreign and record.cluster_id), None)
    known_ids = (shared_id, context.cluster_id if context else None, *(record.cluster_id for record in witnesses))
    has_ids = any(record.cluster_id for record in records)
    cluster_id = next(filter(None, known_ids), None) or (read_id() if has_ids and not alike else None)
    is_of_copy = made_on_copy(cluster_id, _endpoints(",".join(addresses)))

    def belongs(record: Record) -> bool:
        if record.cluster_id is not None:
            return record.cluster_id == cluster_id and not is_of_copy(record)
        return is_reached_alike(record) or not (record.context or record.bootstrap)

    return list(filter(belongs, records))


def made_on_copy(cluster_id: str | None, addresses: Iterable[tuple[str, int]]) -> Callable[[JournalRecord], bool]:
    """Return a test for the records that were made on another copy of the local cluster at these addresses. Earlier
    releases let a copy of a data folder keep the cluster id, so only the ports tell such records apart."""
    from logctl.local.folder_copies import ports_of_copies
    from logctl.local.known_folders import loopback_ports

    ports = ports_of_copies(cluster_id, addresses)
    return lambda record: bool(ports and ports & loopback_ports(_endpoints(record.bootstrap)))


def _endpoints(bootstrap: str) -> list[tuple[str, int]]:
    parts = (address.strip().rpartition(":") for address in bootstrap.split(","))
    return [(host.rpartition("/")[2].strip("[]"), int(port)) for host, _, port in parts if port.isdecimal()]


def context_names(records: Iterable[JournalRecord]) -> dict[str, str]:
    """Return an existing context for each cluster id that the contexts or their newest records show."""
    last_ids = {record.context: record.cluster_id for record in records if record.cluster_id}
    names: dict[str, str] = {}
    with suppress(UsageError):
        for name, context in load().contexts.items():
            if cluster_id := context.cluster_id or last_ids.get(name):
                names.setdefault(cluster_id, name)
    return names


def refuse_other_cluster(planned: str | None, connected: str | None, whose: str) -> None:
    """Raise UsageError when a plan was made for another cluster than the one that answers."""
    if planned is None or connected is None or planned == connected:
        return
    from logctl.admin.journal.history import read_history
    from logctl.admin.journal.journal import Journal

    names = context_names(read_history(Journal()).records)
    option = f"-C {names[planned]}" if planned in names else "-b or -C"
    raise UsageError(
        f"{whose} was made for cluster {names.get(planned, planned)}, "
        f"but the connected cluster is {names.get(connected, connected)}",
        f"use {option} to connect to the cluster that the plan was made for",
    )
