"""Records that a restore is unfinished. A topic's settings are not enough, because other tools revert them.

The record is kept in two places, because neither reaches every reader. A declaration reaches this machine, or a team
with a shared journal. An event in the store reaches the backup jobs and the restores of other machines. The highest
serial counts.
"""

from __future__ import annotations

import threading
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any, Final

from logctl.admin.changes.snapshot import Topic
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.restoring.unfinished import RESTORE_ENTRIES, RestoreEnds, RestoreEntry
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.services.backup.admin.location import open_backups
from logctl.services.backup.model.restore_events import RESTORES, RestoreEvent, events_folder, read_events, write_event
from logctl.tier.store import ObjectStore

_STORE_WAIT_S: Final = 3.0


class RestoreLedger:
    """The entries of a cluster's restores, as declarations and in a backup store."""

    def __init__(self, cluster: Cluster, objects: ObjectStore) -> None:
        self._cluster, self._objects = cluster, objects

    def unfinished_among(self, topics: Iterable[Topic]) -> list[str]:
        """Return the names of the topics whose restore has begun and not ended."""
        return [name for name, event in self._last_events(list(topics)).items() if not event.is_end]

    def has_ended(self, topic: Topic) -> bool:
        """Return whether the store shows that a restore into this very topic was finished or given up."""
        return any(topic.topic_id) and any(event.is_end for event in self._last_events([topic]).values())

    def begin(self, topic: Topic, final_changes: Mapping[str, str | None]) -> None:
        """Record that the topic is incomplete. A failed write only warns, unless the settings show the restore."""
        warnings = []
        serial = max([now_ms(), *(event.serial + 1 for event in self._last_events([topic]).values())])
        try:
            RESTORE_ENTRIES.add(self._cluster, [RestoreEntry(topic.name, topic.id_text, serial, final_changes)])
        except LogctlError as error:
            warnings.append(f"health will not report an interruption of this restore: {error.message}")
        try:
            write_event(self._objects, self._folder(topic), topic.name, RestoreEvent(serial, is_end=False))
        except LogctlError as error:
            warnings.append(
                f"pause the backups of topic {topic.name} until its restore ends, because the store cannot record "
                f"that the topic is incomplete: {error.message}"
            )
        for warning in () if has_interim_settings(topic.configs or {}) else warnings:
            self._cluster.warn_operator(warning)

    def end(self, topic: Topic) -> None:
        """End the topic's entry, if there is any. Raises LogctlError if an entry stays."""
        last, folder = self._last_events([topic]).get(topic.name), self._folder(topic)
        try:
            if last and not last.is_end:
                write_event(self._objects, folder, topic.name, RestoreEvent(max(last.serial, now_ms()), is_end=True))
        except LogctlError:
            if any(not max(events).is_end for events in read_events(self._objects, folder).values()):
                raise
        finally:
            if topic.name in RESTORE_ENTRIES.readable(self._cluster):
                RESTORE_ENTRIES.remove(self._cluster, [topic.name])

    def _last_events(self, topics: list[Topic]) -> dict[str, RestoreEvent]:
        stored = read_events(self._objects, self._folder(topics[0]) if len(topics) == 1 else RESTORES)
        declared, last = RESTORE_ENTRIES.readable(self._cluster), {}
        for topic in topics:
            events = stored.get(self._folder(topic), [])
            if (entry := declared.get(topic.name)) and entry.topic_id == topic.id_text:
                events.append(RestoreEvent(entry.serial, is_end=False))
            if events:
                last[topic.name] = max(events)
        return last

    def _folder(self, topic: Topic) -> str:
        return events_folder(self._cluster.cluster_id or "", topic.name, topic.id_text)


def has_ended_in_store(plan: Mapping[str, Any], entry: RestoreEntry, deadline: Deadline) -> bool:
    """Return whether the store of this plan's restore shows the end of the entry. A store's requests have no deadline,
    and must not hold up health, so a thread makes them."""
    folder = events_folder(plan["cluster_id"] or "", entry.name, entry.topic_id)
    events = [RestoreEvent(entry.serial, is_end=False)]
    store = next((step["arguments"]["store"] for step in plan["steps"] if "interim_configs" in step["arguments"]), None)
    if store is None:
        return False

    def read() -> None:
        with suppress(LogctlError):
            events.extend(read_events(open_backups(store, None).objects, folder).get(folder, ()))

    reader = threading.Thread(target=read, name="backup store", daemon=True)
    reader.start()
    reader.join(min(_STORE_WAIT_S, deadline.left_s / 2))
    return max(events).is_end


RESTORE_ENDS: Final = RestoreEnds(has_ended_in_store)
