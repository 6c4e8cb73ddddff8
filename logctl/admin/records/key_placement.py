"""Where the keys of a topic lie: which partitioner a sample fits, and which partitions hold given keys."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from itertools import islice
from typing import Final

from logctl.admin.listings.wording import counted
from logctl.client.admin.configs import topic_configs
from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered
from logctl.client.deadline import Deadline
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.producing.partitioner import KEY_HASHES, key_hashes
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied, Cancelled, LogctlError

NAMED_MAX: Final = 10
"""A message names at most so many keys or partitions."""
_SAMPLED_PARTITIONS: Final = 8
_SAMPLED_OFFSETS: Final = 25
_SAMPLE_S: Final = 2.0
_FITTING_SHARE: Final = 0.9
_CHANCE_ODDS: Final = 100
"""A partitioner is named only if a fit by chance is less likely than one in so many."""

KeySample = Collection[tuple[bytes, int]]
"""Keys, each with a partition that holds the key."""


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
) -> dict[bytes, set[int]]:
    """Read the ranges, and return the partitions that have a value of each key; a key without any is left out.

    A value behind which a tombstone lies counts too, because that tombstone's transaction may be aborted.
    `on_progress` gets the records read and the offsets in all, and may raise. Raises the errors of reading."""
    options = ConsumeOptions(
        timeout_s=deadline.timeout_s, keep=lambda record: record.key in keys and record.value is not None
    )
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


def placement_warning(cluster: Cluster, topic: str, partitioner: str, option: str) -> str:
    """Return a warning if the topic's newest keys lie elsewhere than the partitioner puts them, and otherwise ''.

    A topic that cannot be read in two seconds, or by this user, gives no warning. `option`: the words before the name
    of a partitioner that choose it."""
    count = partition_count(cluster, topic)
    sample = newest_keys(cluster, topic) if count > 1 else set()
    return judged_placement(topic, sample, count, partitioner, option)


def newest_keys(cluster: Cluster, topic: str) -> set[tuple[bytes, int]]:
    """Return some of the newest keys, each with its partition; no key if the topic cannot be read."""
    deadline, sample = Deadline(_SAMPLE_S), set[tuple[bytes, int]]()

    def turn() -> None:
        if deadline.expired:
            raise Cancelled("the sample of keys took too long")

    try:
        filled = [
            (place, held) for place, held in held_ranges(cluster, topic, deadline).items() if held.end > held.first
        ]
        chosen = filled[:: len(filled) // (_SAMPLED_PARTITIONS + 1) + 1]
        spans = {place: Range(max(first, end - _SAMPLED_OFFSETS), end) for place, (first, end) in chosen}
        if not spans:
            return sample
        options = ConsumeOptions(at_most=len(spans) * _SAMPLED_OFFSETS, timeout_s=_SAMPLE_S)
        consumer = _consumer(cluster, spans, options, deadline)
        consumer.on_turn = turn
        for event in consumer.read():
            if isinstance(event, Delivered):
                sample |= {(record.key, event.partition) for record in event.records if record.key and record.value}
    except LogctlError:
        pass  # the write does not depend on the sample
    return sample


def judged_placement(topic: str, sample: KeySample, count: int, partitioner: str, option: str) -> str:
    """Return the warning for a sample of a topic with `count` partitions; '' if every key is in its place."""
    misplaced = _misplaced(sample, count, partitioner)
    if not misplaced:
        return ""
    fault = (
        f"topic {topic} has {len(misplaced):,} of {counted(len(sample), 'sampled key')} in other partitions than the "
        f"partitioner {partitioner} chooses, so a key's new records may be separated from its old records"
    )
    if count ** len(sample) < _CHANCE_ODDS:
        return f"{fault}; the topic has too few keys to tell its partitioner"
    errors = {name: len(_misplaced(sample, count, name)) for name in KEY_HASHES}
    best = min(errors, key=errors.__getitem__)
    if best != partitioner and errors[best] <= len(sample) * (1 - _FITTING_SHARE):
        return f"{fault}; the keys fit {best} ({KEY_HASHES[best].clients}): use {option}{best}"
    hashed = list(zip(key_hashes([key for key, _ in misplaced], partitioner), misplaced, strict=True))
    for earlier in range(count - 1, 1, -1):
        fits = all((number or 0) % earlier == partition for number, (_, partition) in hashed)
        if fits and earlier ** len(hashed) >= _CHANCE_ODDS:
            return f"{fault}; those keys fit {earlier} partitions, so partitions were probably added since"
    return f"{fault}; no single known partitioner fits all keys"


def fitting_partitioners(sample: KeySample, count: int) -> list[str]:
    """Return the partitioners that put every key of the sample where the key lies."""
    return [name for name in KEY_HASHES if not _misplaced(sample, count, name)]


def _misplaced(sample: KeySample, count: int, partitioner: str) -> list[tuple[bytes, int]]:
    hashes = key_hashes([key for key, _ in sample], partitioner)
    return [entry for entry, number in zip(sample, hashes, strict=True) if (number or 0) % count != entry[1]]
