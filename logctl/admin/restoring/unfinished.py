"""Records that a restore from a backup is unfinished, where the topic's settings do not show that (`interim.py`).

The entry is kept in two places, because neither reaches every reader. As a declaration, it reaches this machine, or a
team with a shared journal. In the backup store, it reaches the backup jobs and the restores of other machines. Their
credentials may allow no deletion, so a second object ends the entry. Of a topic's entries, the highest serial counts.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.journal.declarations import DeclarationStore
from logctl.admin.journal.shapes import integer, mapping_of, matching, nullable, object_of, one_of, text
from logctl.admin.restoring.interim import RECORD_SETTINGS
from logctl.client.deadline import Deadline, now_ms
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError

if TYPE_CHECKING:
    from logctl.tier.store import ObjectStore

_FOLDER: Final = "restores"
_KEY: Final = re.compile(rf"({_FOLDER}/[0-9a-f]{{32}})/([0-9]{{1,19}})\.(begun|ended)")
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


class _Event(NamedTuple):
    serial: int
    is_end: bool


_DECLARED: Final = DeclarationStore(
    "unfinished-restores", lambda entry: RestoreEntry(**_SHAPE(entry)), outage_name="unfinished restores"
)


def unfinished_restores(cluster: Cluster, deadline: Deadline) -> dict[str, RestoreEntry]:
    """Return the declared entries whose topics still exist, by name. Reads no backup store."""
    entries = _declared(cluster)
    topics = observe_topics(cluster, SnapshotRequest(tuple(entries)), deadline).topics if entries else {}
    return {name: entry for name, entry in entries.items() if name in topics and topics[name].id_text == entry.topic_id}


def topics_with_interim_settings(cluster: Cluster, deadline: Deadline) -> set[str]:
    return {name for name, entry in unfinished_restores(cluster, deadline).items() if entry.final_changes}


def _declared(cluster: Cluster) -> dict[str, RestoreEntry]:
    """Return the entries by name; only the local entries, and no warning, if the shared entries cannot be read."""
    if not _DECLARED.outage(cluster):
        return _DECLARED.read(cluster)
    return _DECLARED.local(cluster)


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
        """Record that the topic is incomplete. A failed write only warns."""
        serial = max([now_ms(), *(event.serial + 1 for event in self._last_events([topic]).values())])
        try:
            _DECLARED.add(self._cluster, [RestoreEntry(topic.name, topic.id_text, serial, final_changes)])
        except LogctlError as error:
            self._cluster.warn_operator(f"health will not report an interruption of this restore: {error.message}")
        try:
            self._put(topic, f"{serial}.begun")
        except LogctlError as error:
            self._cluster.warn_operator(
                f"pause the backups of topic {topic.name} until its restore ends, because the store cannot record "
                f"that the topic is incomplete: {error.message}"
            )

    def end(self, topic: Topic) -> None:
        """End the topic's entry, if there is any. Raises LogctlError if an entry stays."""
        last, stored = self._last_events([topic]).get(topic.name), self._stored(self._folder(topic))
        try:
            if last and not last.is_end:
                self._put(topic, f"{last.serial}.ended")
        except LogctlError:
            if any(not event.is_end for event in stored.values()):
                raise
        finally:
            if topic.name in _declared(self._cluster):
                _DECLARED.remove(self._cluster, [topic.name])

    def _last_events(self, topics: list[Topic]) -> dict[str, _Event]:
        stored = self._stored(self._folder(topics[0]) if len(topics) == 1 else _FOLDER)
        declared, last = _declared(self._cluster), {}
        for topic in topics:
            events = [event] if (event := stored.get(self._folder(topic))) else []
            if (entry := declared.get(topic.name)) and entry.topic_id == topic.id_text:
                events.append(_Event(entry.serial, is_end=False))
            if events:
                last[topic.name] = max(events)
        return last

    def _stored(self, folder: str) -> dict[str, _Event]:
        """Return the last event in each topic's folder."""
        keys = filter(None, (_KEY.fullmatch(entry.key) for entry in self._objects.objects(folder)))
        return dict(sorted((key[1], _Event(int(key[2]), key[3] == "ended")) for key in keys))

    def _identity(self, topic: Topic) -> bytes:
        return f"{self._cluster.cluster_id or ''} {topic.name} {topic.id_text}\n".encode()

    def _folder(self, topic: Topic) -> str:
        return f"{_FOLDER}/{hashlib.sha256(self._identity(topic)).hexdigest()[:32]}"

    def _put(self, topic: Topic, name: str) -> None:
        data = self._identity(topic)
        self._objects.put(f"{self._folder(topic)}/{name}", [data], len(data))
