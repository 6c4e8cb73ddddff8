"""Where the keys of a topic lie: samples for the rule of `placement_rule.py`, and which partitions hold given keys."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from itertools import islice
from typing import TYPE_CHECKING, Final

from logctl.admin.contexts.record_settings import configured_partitioner
from logctl.admin.listings.wording import counted
from logctl.admin.records.placement_rule import KeyLayout, Placement, choose_placement, placement_doubt
from logctl.admin.records.placement_rule import PartitionerChoice as PartitionerChoice
from logctl.client.admin.configs import topic_configs
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.producing.partitioner import KEY_HASHES, partitioner_named
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, UsageError

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.wire.records import Record

NAMED_MAX: Final = 10
"""A message names at most so many keys or partitions."""
_SAMPLED_PARTITIONS: Final = 8
_SAMPLED_OFFSETS: Final = 25
_SAMPLE_S: Final = 2.0


def held_ranges(cluster: Cluster, topic: str, deadline: Deadline) -> dict[TopicPartition, Range]:
    """Return the offsets that each partition of the topic holds."""
    return ranges(cluster, Consumer(cluster, [topic], ConsumeOptions()).partitions(deadline), False, deadline)


def partition_count(cluster: Cluster, topic: str) -> int:
    """Return the number of partitions by the metadata that was read last."""
    return sum(name == topic for name, _ in cluster.leaders)


def unsearched_warning(topic: str, error: LogctlError) -> str:
    """Return the warning for tombstones that are written although the search for their keys failed."""
    reason = "finding keys needs the read permission" if isinstance(error, AccessDenied) else error.message
    return f"topic {topic} was not searched, so tombstones may miss keys that lie in other partitions: {reason}"


def unreached_warning(topic: str, unreached: Mapping[bytes, Collection[int]], key_text: Callable[[bytes], str]) -> str:
    """Return the warning for keys with values in partitions that get no tombstone; '' if there is no such key."""
    places = [
        f"{key_text(key)} in partition{'s' * (len(numbers) > 1)} {', '.join(map(str, sorted(numbers)))}"
        for key, numbers in islice(unreached.items(), NAMED_MAX)
    ]
    if not places:
        return ""
    more = f"; and {len(unreached) - NAMED_MAX:,} more" if len(unreached) > NAMED_MAX else ""
    return (
        f"topic {topic} has values of {counted(len(unreached), 'key')} in partitions that get no tombstone: "
        f"{'; '.join(places)}{more}; give no partition to delete a key in every partition"
    )


def quoted_key(key: bytes) -> str:
    """Return the beginning of a key for a message."""
    return repr(key[:80].decode(errors="backslashreplace"))


def tombstones_need_search(cluster: Cluster, topic: str, deadline: Deadline) -> bool:
    """Return whether the topic has several partitions and is compacted, or the user may not read its settings."""
    if partition_count(cluster, topic) < 2:
        return False
    described, _ = topic_configs(cluster, [topic], deadline, ["cleanup.policy"])
    return all("compact" in (config.value or "") for config in described.get(topic, ()))


def partitions_with_keys(
    cluster: Cluster,
    held: Mapping[TopicPartition, Range],
    keys: Collection[bytes],
    deadline: Deadline,
    on_progress: Callable[[int, int], None] = lambda read, total: None,
    spelling: Callable[[bytes], bytes] | None = None,
) -> dict[bytes, set[int]]:
    """Read the ranges, and return the partitions that have a value of each key; a key without any is left out.

    A value behind which a tombstone lies counts too, because that tombstone's transaction may be aborted.
    `on_progress` gets the records read and the offsets in all, and may raise. With `spelling`, the stored keys count
    that it maps to the same result as one of `keys`. Raises the errors of reading."""
    spelt = {*map(spelling, keys)} if spelling else keys

    def is_wanted(record: Record) -> bool:
        if record.key is None or record.value is None:
            return False
        return (spelling(record.key) if spelling else record.key) in spelt

    options = ConsumeOptions(timeout_s=deadline.timeout_s, keep=is_wanted)
    consumer = _consumer(cluster, held, options, deadline)
    total = sum(end - first for first, end in held.values())

    def turn() -> None:
        if deadline.cancelled:
            raise Cancelled("the search for the keys was cancelled")
        on_progress(consumer.scanned, total)

    consumer.on_turn = turn
    holders: dict[bytes, set[int]] = {}
    for event in consumer.read():
        if isinstance(event, Delivered):
            for record in event.records:
                holders.setdefault(record.key or b"", set()).add(event.partition)
    deadline.renew()
    return holders


def _consumer(
    cluster: Cluster, spans: Mapping[TopicPartition, Range], options: ConsumeOptions, deadline: Deadline
) -> Consumer:
    consumer = Consumer(cluster, [topic for topic, _ in spans], options)
    firsts, ends = ({place: span[side] for place, span in spans.items()} for side in (0, 1))
    consumer.take(list(spans), firsts, deadline, ends)
    return consumer


def partitioner_choice(session: Session, name: str | None) -> PartitionerChoice:
    """Return what --partitioner and the property `partitioner` choose. Raises UsageError."""
    if name is not None:
        return PartitionerChoice(partitioner_named(name))
    return PartitionerChoice(None, configured_partitioner(session.target, session.connection_settings))


def topic_layout(cluster: Cluster, topic: str, count: int | None = None) -> KeyLayout:
    """Return where the topic's newest keys lie. A topic that cannot be read in two seconds, or by this user, has an
    empty sample."""
    sample = newest_keys(cluster, topic)  # also reads the topic's metadata
    return KeyLayout(sample, count or partition_count(cluster, topic) or 1)


def copy_placement(
    session: Session, source: Session, topic: str | None, counts: Mapping[str, int], name: str | None
) -> Placement:
    """Return how a copy of `topic` places keys. `counts`: the partitions of each target. `topic` is None for dead
    letters, which keep the partitions that their headers name. Raises UsageError."""
    choice = partitioner_choice(session, name)
    if (chosen := choice.named or choice.configured) and chosen not in KEY_HASHES:
        hint = "choose a hash with --partitioner"
        raise UsageError(f"the partitioner {chosen} would not keep the order of a key", hint)
    if choice.named:
        return Placement(choice.named)
    of_source = None if topic is None else topic_layout(source.cluster, topic)
    target = KeyLayout((), 1)
    for target_name, count in counts.items():
        if (target := topic_layout(session.cluster, target_name, count)).evident:
            break
    session.deadline.renew()
    source.deadline.renew()
    placement = choose_placement(choice, target, of_source)
    return placement._replace(keeps_partitions=True) if topic is None else placement


def placement_warning(cluster: Cluster, topic: str, partitioner: str, option: str) -> str:
    """Return a warning if the topic's newest keys lie elsewhere than a fixed partitioner puts them, or else ''."""
    choice, target = PartitionerChoice(partitioner), topic_layout(cluster, topic)
    return placement_doubt(topic, Placement(partitioner), choice, target, None, option)


def newest_keys(cluster: Cluster, topic: str) -> set[tuple[bytes, int]]:
    """Return some of the newest keys, each with its partition; no key if the topic cannot be read."""
    sample = newest_records(cluster, topic, Deadline(_SAMPLE_S), _SAMPLED_OFFSETS) or ()
    return {(record.key, partition) for partition, record in sample if record.key and record.value}


def newest_records(cluster: Cluster, topic: str, deadline: Deadline, offsets: int) -> list[tuple[int, Record]] | None:
    """Return the records at the last `offsets` offsets of some partitions, each after its partition. Return None if
    reading fails before the first record."""
    sample: list[tuple[int, Record]] = []

    def turn() -> None:
        if deadline.expired:
            raise Cancelled("the sample of records took too long")

    try:
        filled = [
            (place, held) for place, held in held_ranges(cluster, topic, deadline).items() if held.end > held.first
        ]
        chosen = filled[:: len(filled) // (_SAMPLED_PARTITIONS + 1) + 1]
        spans = {place: Range(max(first, end - offsets), end) for place, (first, end) in chosen}
        if not spans:
            return sample
        options = ConsumeOptions(at_most=len(spans) * offsets, timeout_s=deadline.timeout_s)
        consumer = _consumer(cluster, spans, options, deadline)
        consumer.on_turn = turn
        for event in consumer.read():
            if isinstance(event, Delivered):
                sample += [(event.partition, record) for record in event.records]
    except LogctlError:
        return sample or None  # the write does not depend on the sample
    return sample
