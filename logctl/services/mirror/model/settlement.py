"""Advances the positions of a fenced mirror over the records that its instances wrote after their last commits."""

from __future__ import annotations

from collections.abc import Mapping

from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition
from logctl.client.producing.exact_writer import LEASE_S
from logctl.client.producing.intents import WrittenRecords, await_written
from logctl.client.routing import Cluster
from logctl.client.topic_table import TableWriter
from logctl.common.errors import Cancelled
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.names import positions_topic, transactional_id
from logctl.services.mirror.model.positions import StoredPosition, position_key, read_stored
from logctl.wire.primitives import ZERO_UUID


def settle_positions(target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> None:
    """Call it after `fence_slots`. Needs no source. If announced records are missing, a frozen instance may still send
    them, so the end of its lease is awaited."""
    name, lease = definition.name, Deadline(LEASE_S, whole=deadline.at_least(LEASE_S))
    stored = read_stored(target, name, deadline, settled=True)
    found = written_behind(target, definition, stored, deadline)
    if not all(written.is_complete for written in found.values()):
        lease.pause(lease.left_s)
        if deadline.cancelled:
            raise Cancelled("the failover was cancelled while it waited for the mirror's last writes")
        deadline.renew()
        found = written_behind(target, definition, stored, deadline)
    entries = []
    for partition, written in found.items():
        position, tree, levels, intent = stored[partition]
        if intent and written.count:
            position, runs, intent = intent.settled(position._replace(updated_ms=now_ms()), written)
            settled = StoredPosition(position, tree._replace(tail=tree.tail.extended(runs)), levels, intent)
            entries.append((position_key(partition), settled.encode()))
    if entries:
        TableWriter(target, positions_topic(name), transactional_id(name, 0), deadline).write(entries)


def written_behind(
    target: Cluster, definition: MirrorDefinition, stored: Mapping[TopicPartition, StoredPosition], deadline: Deadline
) -> dict[TopicPartition, WrittenRecords]:
    """Return what the target has of each intent with records, by source partition. Copies that were deleted or created
    again are left out."""
    copies = {
        (definition.target_topic(topic), number): ((topic, number), entry.position.target_topic_id, entry.intent)
        for (topic, number), entry in stored.items()
        if entry.intent and entry.intent.batches
    }
    topics = target.refresh(deadline, sorted({topic for topic, _ in copies})).topics if copies else []
    ids = {topic.name: topic.topic_id for topic in topics if topic.partitions}
    intents = {
        place: intent.to_search()
        for place, (_, topic_id, intent) in copies.items()
        if ids.get(place[0]) in (topic_id, ZERO_UUID)
    }
    return {copies[place][0]: written for place, written in await_written(target, intents, deadline).items()}
