"""Makes an existing topic ready for a restore: saves its records, trims the topic, and adds partitions."""

from __future__ import annotations

from collections.abc import Generator
from typing import Final

from logctl.admin.changes.events import Event
from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.admin.restoring.guard import Protection
from logctl.admin.restoring.other_producers import refuse_new_records
from logctl.admin.topics.changes import DeleteTopicArguments, delete
from logctl.client.admin.partitions import delete_records
from logctl.client.admin.topics import create_partitions
from logctl.client.deadline import wait_for
from logctl.client.positions import TopicPartition, ranges
from logctl.common.errors import Declined
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.create import CreateArguments, PointRun
from logctl.services.backup.admin.joining import RestoreContent
from logctl.services.backup.admin.location import StoreLocation
from logctl.services.backup.admin.restore_target import partition_ranges, raise_first
from logctl.services.backup.model.points import Point

_WATCH_S: Final = 2.0
_LABEL: Final = "replacement"


def refuse_producers(session: Session, topic: Topic, partition_count: int, protection: Protection) -> None:
    """Watch a topic whose producers must not run during its restore. Raises Declined if a producer writes."""
    if len(topic.partitions) != partition_count:
        reason = (
            f"they would go on spreading their keys over {counted(len(topic.partitions), 'partition')}, "
            f"but the restored topic has {partition_count}"
        )
    elif protection.by_brokers or protection.denied:
        return
    else:
        reason = f"{protection.obstacle} during the restore"
    before = partition_ranges(session, topic)
    session.deadline.at_least(_WATCH_S).pause(_WATCH_S)
    if [end for _, end in partition_ranges(session, topic)] != [end for _, end in before]:
        raise Declined(
            f"producers are writing to topic {topic.name}: {reason}",
            "stop the producers and repeat the command; start them again when the restore has ended",
        )


def save_successor(session: Session, store: StoreLocation, name: str) -> Generator[Event, None, Point]:
    """Save a sealed topic. The topic counts as unfinished in its point, so that no restore prefers that point."""
    run = PointRun(
        session, CreateArguments(store=store, topics=[name], full=False, schemas=False), _LABEL, rereads=True
    )
    run.source.unfinished[:] = [name]
    return (yield from run.events())


def pending_cuts(session: Session, topic: Topic, content: RestoreContent) -> dict[TopicPartition, int]:
    """Return the start offset of each partition that still has records of the joined point."""
    starts = {(topic.name, number): start for number, start in content.start_offsets.items()}
    held = ranges(session.cluster, starts, False, session.deadline) if starts else {}
    return {place: start for place, start in starts.items() if held[place].first < start}


def make_room(session: Session, topic: Topic, content: RestoreContent) -> None:
    """Delete the records that a joined point has, and add the missing partitions. The topic must allow deletion."""
    cluster, deadline, name = session.cluster, session.deadline, topic.name

    def is_trimmed() -> bool:
        cuts = pending_cuts(session, topic, content)
        for error in filter(None, delete_records(cluster, cuts, deadline).values()):
            if error.kafka_name != "POLICY_VIOLATION":  # the leader has not yet learnt of the cleanup policy
                raise error
        return not cuts

    keep_going(session)
    wait_for(is_trimmed, f"topic {name} was not trimmed", deadline)
    if len(topic.partitions) < content.partition_count:
        raise_first(create_partitions(cluster, {name: content.partition_count}, deadline))


def delete_successor(session: Session, topic: Topic, content: RestoreContent) -> None:
    """Delete a saved topic that has too many partitions, and wait until the topic is gone. Raises OtherProducer if
    records have arrived since the save, because the cluster has refused the seal."""
    cluster, deadline = session.cluster, session.deadline

    def is_gone() -> bool:
        return all(entry.topic_id != topic.topic_id for entry in cluster.refresh(deadline, [topic.name]).topics)

    keep_going(session)
    refuse_new_records(cluster, {(topic.name, number): end for number, end in content.start_offsets.items()}, deadline)
    raise_first(delete(session, DeleteTopicArguments(name=topic.name, id=topic.id_text), False))
    wait_for(is_gone, f"topic {topic.name} was not deleted", deadline)
