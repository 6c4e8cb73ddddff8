"""The topics that mirrors have copied to a cluster, for the services that use these topics there."""

from __future__ import annotations

import time
from collections.abc import Collection, Mapping
from typing import Final, NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorPhase, read_control
from logctl.services.mirror.model.names import mirror_names, positions_topic
from logctl.services.mirror.model.positions import (
    OPEN_TRANSACTION_PATIENCE_S,
    StoredPosition,
    decode_position,
    decode_positions,
    position_key,
)
from logctl.services.mirror.model.run_tree import decode_runs
from logctl.services.mirror.model.selection import is_selected
from logctl.services.mirror.model.state_reader import NewestValues
from logctl.services.mirror.model.topic_records import stored_topics
from logctl.wire.primitives import uuid_text

_SWITCH_MS: Final = 15 * 60_000
"""A failover that is not complete after this time was abandoned."""


class TopicCopy(NamedTuple):
    """`source_id`: of the original topic, as `uuid_text` writes it. `ends`: by partition, the offset behind the copied
    records. `has_records`: this mirror has copied at least one record. `kept_records`: the records that only this
    cluster has, which `mirror resume` has kept."""

    source_id: str | None
    ends: Mapping[int, int]
    has_records: bool
    kept_records: int = 0


class LocalCopies(NamedTuple):
    """`topics`: by their names on this cluster. `is_switching`: the failover has begun, and is still moving groups."""

    mirror: str
    phase: MirrorPhase
    topics: Mapping[str, TopicCopy]
    is_switching: bool = False

    @property
    def is_unfinished(self) -> bool:
        """Whether the failover is still to come, or under way."""
        return self.is_switching or not self.phase.is_failed_over


def local_copies(cluster: Cluster, wanted: Collection[str], deadline: Deadline) -> list[LocalCopies]:
    """Return the mirrors that copy, or have copied, to one of the wanted topics of this cluster. A mirror whose state
    the user may not read is left out, and so is a topic that was created again since the copy."""
    ids = {topic.name: topic.topic_id for topic in cluster.refresh(deadline, None).topics}
    wanted_ids = {topic: ids[topic] for topic in wanted if topic in ids}
    found = []
    for name in mirror_names(ids):
        try:
            copies = _copies_of(cluster, name, wanted_ids, deadline)
        except AccessDenied:
            continue
        if copies.topics:
            found.append(copies)
    return found


def _copies_of(cluster: Cluster, name: str, wanted_ids: Mapping[str, bytes], deadline: Deadline) -> LocalCopies:
    control = read_control(cluster, name, deadline)
    definition = control.definition
    if definition is None:
        return LocalCopies(name, control.phase, {})
    originals = {
        topic: record
        for topic, record in stored_topics(control).items()
        if (present_id := wanted_ids.get(definition.target_topic(topic))) is not None
        and record.target_id in (None, present_id)
        and is_selected(definition, topic)
    }
    if not originals:
        return LocalCopies(name, control.phase, {})
    stored = NewestValues(cluster, positions_topic(name))
    stored.catch_up(deadline, OPEN_TRANSACTION_PATIENCE_S)
    positions: dict[str, dict[int, StoredPosition]] = {topic: {} for topic in originals}
    for topic, number in decode_positions(stored):
        if topic in originals:
            key = position_key((topic, number))
            positions[topic][number] = decode_position(stored.topic, key, stored.values[key])
    topics = {
        definition.target_topic(topic): TopicCopy(
            uuid_text(record.source_id) if record.source_id else None,
            {number: entry.position.target_offset for number, entry in positions[topic].items()},
            any(map(_has_records, positions[topic].values())),
            sum(entry.position.target_only.records for entry in positions[topic].values()),
        )
        for topic, record in originals.items()
    }
    began_ms = control.phase.failed_over_ms
    is_recent = began_ms is not None and time.time() * 1000 - began_ms < _SWITCH_MS
    return LocalCopies(name, control.phase, topics, is_recent and COMPLETE_KEY not in control.records)


def _has_records(stored: StoredPosition) -> bool:
    """A failback has positions before it copies anything, so only the offset map shows copied records."""
    return bool(stored.tree.levels) or any(length for _, _, length in decode_runs(stored.tree.tail.encoded))
