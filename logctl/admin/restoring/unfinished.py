"""Declares the unfinished restores beside the journal."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.admin.journal.declarations import DeclarationStore
from logctl.admin.journal.shapes import integer, mapping_of, matching, nullable, object_of, one_of, text
from logctl.admin.restoring.interim import RECORD_SETTINGS
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster

_SHAPE: Final = object_of(
    {
        "name": matching(r"[\w.-]{1,249}"),
        "topic_id": text,
        "serial": integer(),
        "final_changes": mapping_of(one_of(*RECORD_SETTINGS), nullable(text)),
    }
)


class RestoreEntry(NamedTuple):
    """`name`: of the topic. `final_changes` end the interim settings; a shared entry may be forged, so they are only
    shown."""

    name: str
    topic_id: str
    serial: int
    final_changes: Mapping[str, str | None]


class RestoreEnds(NamedTuple):
    """How a service finds out that another machine has ended a restore which this machine's entry still declares."""

    has_ended: Callable[[Mapping[str, Any], RestoreEntry, Deadline], bool]
    """Takes the document of this machine's plan that began the restore. Returns False if the answer is unknown."""


RESTORE_ENTRIES: Final = DeclarationStore(
    "unfinished-restores", lambda entry: RestoreEntry(**_SHAPE(entry)), outage_name="unfinished restores"
)


def unfinished_restores(cluster: Cluster, deadline: Deadline) -> dict[str, RestoreEntry]:
    """Return the declared entries whose topics still exist, by name, without the final changes that have been made.
    Reads no backup store."""
    entries = RESTORE_ENTRIES.readable(cluster)
    topics = observe_topics(cluster, SnapshotRequest(tuple(entries), configs=True), deadline).topics if entries else {}
    return {
        name: _with_pending_changes(entry, topics[name].configs)
        for name, entry in entries.items()
        if name in topics and topics[name].id_text == entry.topic_id
    }


def _with_pending_changes(entry: RestoreEntry, configs: Mapping[str, str] | None) -> RestoreEntry:
    pending = {
        name: value for name, value in entry.final_changes.items() if configs is None or configs.get(name) != value
    }
    return entry._replace(final_changes=pending)


def topics_with_interim_settings(cluster: Cluster, deadline: Deadline) -> set[str]:
    return {name for name, entry in unfinished_restores(cluster, deadline).items() if entry.final_changes}
