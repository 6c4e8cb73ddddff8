"""First and last offsets of many partitions at once (`edges`), and their offsets at a time (`spots_at`).

Theory of operation
-------------------
Three offsets matter: the first that still exists, the last stable one (the limit for a read_committed consumer), and
the end of the log. A ListOffsets request returns one of them, so each leader gets three requests, sent together,
whatever the number of partitions. Offsets are kept in flat arrays, one number each: clusters often have a hundred
thousand partitions, and an object for each offset would be the main cost.

Exporters and screens ask for the same partitions again and again. The requests are kept, with their bytes, until the
metadata or the partitions change; the responses never are.

A leader that moved is followed once. A partition that does not exist (any more) has no offsets, and that is no failure.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.client.connection.link import Address
from logctl.client.consuming.read_errors import may_pass, read_refusal
from logctl.client.deadline import Backoff, Deadline
from logctl.client.positions import TopicPartition, by_topic, offsets_request
from logctl.client.read_requests import entries_request
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.errors import LogctlError
from logctl.wire import errors
from logctl.wire.schema import Message
from logctl.wire.special_timestamps import EARLIEST, LATEST

if TYPE_CHECKING:
    from logctl.wire.messages.list_offsets import ListOffsetsRequest, ListOffsetsResponse

_UNKNOWN: Final = -1
_ONE_UNKNOWN: Final = array("q", [_UNKNOWN])
_REMOTE_TIMEOUT_MS: Final = 30_000
"""A field of the request, for searches in remote storage. The edges need no search."""
_KEPT_AS: Final = "requests for edges"

FIRST: Final = "first"
STABLE: Final = "stable"
END: Final = "end"
_ASKED: Final = {FIRST: (EARLIEST, False), END: (LATEST, False), STABLE: (LATEST, True)}
"""In this order: records that arrive between two requests must not look like those of an open transaction."""

Wanted = Mapping[str, Iterable[int]]
"""Topic -> partitions."""
_PATIENCE_S: Final = 5.0


class OffsetsByPartition:
    """One offset for each of many partitions; None where it is not known."""

    __slots__ = ("by_topic",)

    def __init__(self) -> None:
        self.by_topic: dict[str, array[int]] = {}

    def keep(self, topic: str, offsets: Mapping[int, int]) -> None:
        """Store the offsets of a topic, given by partition."""
        held, size = self.by_topic.get(topic), max(offsets) + 1
        if held is None:
            held = self.by_topic[topic] = _ONE_UNKNOWN * size
        elif size > len(held):
            held += _ONE_UNKNOWN * (size - len(held))
        for partition, offset in offsets.items():
            held[partition] = offset

    def limit_to(self, limits: OffsetsByPartition) -> None:
        """Lower each offset to its limit, where that is known."""
        for topic, held in self.by_topic.items():
            if held != (ends := limits.by_topic.get(topic, held)):
                for partition, (offset, end) in enumerate(zip(held, ends, strict=False)):
                    if _UNKNOWN < end < offset:
                        held[partition] = end

    def at(self, topic: str, partition: int) -> int | None:
        try:
            offset = self.by_topic[topic][partition]
        except LookupError:
            return None
        return None if offset == _UNKNOWN else offset

    def of(self, topic: str) -> list[int | None]:
        """Return a topic's offsets in partition order, up to the last partition whose offset is known."""
        offsets: list[int | None] = list(self.by_topic.get(topic, ()))
        return [None if offset == _UNKNOWN else offset for offset in offsets] if _UNKNOWN in offsets else offsets


class Edges(NamedTuple):
    """Log start offsets, last stable offsets and end offsets. `failures` is by `topic-partition` or `broker N`."""

    first: OffsetsByPartition
    stable: OffsetsByPartition
    end: OffsetsByPartition
    failures: dict[str, LogctlError]

    def at(self, topic: str, partition: int) -> tuple[int | None, int | None, int | None]:
        """Return the three offsets of a partition."""
        try:
            offsets = (
                self.first.by_topic[topic][partition],
                self.stable.by_topic[topic][partition],
                self.end.by_topic[topic][partition],
            )
            if _UNKNOWN not in offsets:
                return offsets
        except LookupError:
            pass
        return self.first.at(topic, partition), self.stable.at(topic, partition), self.end.at(topic, partition)

    def spans(self, topic: str) -> dict[int, tuple[int, int]]:
        """Return the start and end offsets of a topic's partitions, by number, where both are known."""
        pairs = enumerate(zip(self.first.of(topic), self.end.of(topic), strict=False))
        return {number: (first, end) for number, (first, end) in pairs if first is not None and end is not None}


class _RepeatedRequest:
    """Stands in for a request, which it encodes once for each version."""

    def __init__(self, request: Message) -> None:
        self.api_key = request.api_key
        self._request = request
        self._encoded: dict[int, bytes] = {}

    def encode_parts(self, version: int) -> Sequence[bytes]:
        if version not in self._encoded:
            self._encoded[version] = self._request.encode(version)
        return [self._encoded[version]]


class _EdgeRequests(NamedTuple):
    """The cached ListOffsets requests for some partitions.

    `by_leader` is keyed by broker and kind of offset. `without_leader` has the partitions that no request names.
    """

    partitions: Mapping[str, list[int]]
    by_leader: dict[tuple[int, str], tuple[Address, Any]]
    without_leader: list[tuple[str, int]]


def edges(cluster: Cluster, wanted: Wanted, deadline: Deadline, *, first: bool = True) -> Edges:
    """Fetch the last stable offset and the end offset of each partition, and with `first` its log start offset.

    The topics must be in the cluster's metadata.
    """
    offsets = Edges(OffsetsByPartition(), OffsetsByPartition(), OffsetsByPartition(), {})
    pending = {topic: sorted(numbers) for topic, numbers in wanted.items()}
    for last in (False, True):
        again = _round(cluster, pending, offsets, first, deadline)
        if not again or last or deadline.expired:
            offsets.failures.update((f"{topic}-{number}", error) for (topic, number), error in again.items())
            break
        pending = by_topic(again)
        cluster.refresh(deadline, sorted(pending))
    offsets.stable.limit_to(offsets.end)
    return offsets


def _round(
    cluster: Cluster, pending: Mapping[str, list[int]], offsets: Edges, first: bool, deadline: Deadline
) -> dict[tuple[str, int], LogctlError]:
    """Ask each leader; return the partitions that may have another leader in a moment."""
    kept: _EdgeRequests | None = cluster.derived.get(_KEPT_AS)
    if kept is None or kept.partitions != pending:
        kept = cluster.derived[_KEPT_AS] = _requests(cluster, pending)
    again: dict[tuple[str, int], LogctlError] = {place: leaderless([place]) for place in kept.without_leader}
    requests = {(node, what): request for (node, what), request in kept.by_leader.items() if first or what != FIRST}
    keep = {FIRST: offsets.first, STABLE: offsets.stable, END: offsets.end}
    for (node, what), answer in _answers(cluster, requests, deadline.at_most(deadline.left_s / 2)):
        if isinstance(answer, LogctlError):
            offsets.failures[f"broker {node}"] = type(answer)(
                f"cannot read the partition offsets on broker {node}: {answer.message}", answer.hint
            )
        else:
            _take(answer, keep[what], again, offsets.failures)
    return again


def _answers(
    cluster: Cluster, requests: Mapping[tuple[int, str], tuple[Address, ListOffsetsRequest]], deadline: Deadline
) -> Iterator[tuple[tuple[int, str], ListOffsetsResponse | LogctlError]]:
    """Send the requests, and yield each response or error as it arrives, so that responses do not pile up in memory."""
    client = cluster.client
    calls = {name: client.submit(address, request) for name, (address, request) in requests.items()}
    while calls:
        client.wait(calls.values(), deadline, any_one=True)
        for name in [name for name, call in calls.items() if call.done or deadline.expired]:
            call = calls.pop(name)
            try:
                answer: ListOffsetsResponse | LogctlError = client.finish(call, deadline)
            except LogctlError as error:
                answer = error
            del call
            yield name, answer
            del answer


def _requests(cluster: Cluster, partitions: Mapping[str, list[int]]) -> _EdgeRequests:
    """Build the ListOffsets requests for each leader. Partitions that the metadata does not list are left out."""
    requests = _EdgeRequests(partitions, {}, [])
    led: dict[int, dict[str, list[int]]] = defaultdict(lambda: defaultdict(list))
    for topic, numbers in partitions.items():
        for number in numbers:
            if (leader := cluster.leaders.get((topic, number))) is None:
                continue
            if leader.node_id in cluster.brokers:
                led[leader.node_id][topic].append(number)
            else:
                requests.without_leader.append((topic, number))
    for node, topics in led.items():
        for what in _ASKED:
            requests.by_leader[node, what] = cluster.address(node), _RepeatedRequest(_request(topics, what))
    return requests


def _request(topics: Mapping[str, list[int]], what: str) -> ListOffsetsRequest:
    from logctl.wire.messages.list_offsets import ListOffsetsPartition

    timestamp, committed = _ASKED[what]
    # The same question is put to partition N of every topic, so its entry is made once.
    entry = {
        number: ListOffsetsPartition(partition_index=number, timestamp=timestamp)
        for number in set().union(*topics.values())
    }
    entries = {name: [entry[number] for number in numbers] for name, numbers in topics.items()}
    return entries_request(entries, committed, _REMOTE_TIMEOUT_MS)


def _take(
    response: ListOffsetsResponse,
    kept: OffsetsByPartition,
    again: dict[tuple[str, int], LogctlError],
    failures: dict[str, LogctlError],
) -> None:
    for topic in response.topics:
        offsets = {entry.partition_index: entry.offset for entry in topic.partitions if not entry.error_code}
        if offsets:
            kept.keep(topic.name, offsets)
        if len(offsets) == len(topic.partitions):
            continue
        for entry in topic.partitions:
            if entry.error_code not in (errors.NONE, errors.UNKNOWN_TOPIC_OR_PARTITION):
                subject = f"cannot read the offsets of partition {entry.partition_index} of topic {topic.name}"
                error = refusal(subject, entry.error_code, name=topic.name)
                if errors.describe(entry.error_code).retriable:
                    again[topic.name, entry.partition_index] = error
                else:
                    failures[f"{topic.name}-{entry.partition_index}"] = error


class OffsetAndTimestamp(NamedTuple):
    """An offset, and the timestamp (ms) and leader epoch of the record there; -1 where there is none."""

    offset: int
    timestamp_ms: int
    leader_epoch: int


class OffsetsAndTimestamps(NamedTuple):
    found: dict[TopicPartition, OffsetAndTimestamp]
    failures: dict[TopicPartition, LogctlError]


def spots_at(
    cluster: Cluster,
    places: Iterable[TopicPartition],
    timestamp: int | Mapping[TopicPartition, int],
    committed: bool,
    deadline: Deadline,
    *,
    may_be_slow: bool = False,
) -> OffsetsAndTimestamps:
    """Look up each partition's offset at a common or its own timestamp, which may be a special one such as LATEST.

    A partition whose leader has moved is retried for a few seconds. A broker has as long to answer, or with
    `may_be_slow` until the deadline, as searches in remote storage need.
    """
    spots = OffsetsAndTimestamps({}, {})
    left = list(places)
    patience, backoff = deadline.at_most(_PATIENCE_S), Backoff()
    while left:
        retriable: dict[TopicPartition, LogctlError] = {}
        grouped = cluster.by_leader(left)
        retriable.update({place: leaderless([place]) for place in grouped.pop(-1, [])})
        asked = timestamp if isinstance(timestamp, Mapping) else dict.fromkeys(left, timestamp)
        requests = {node: offsets_request(led, asked, committed, deadline) for node, led in grouped.items()}
        gathered = cluster.scatter(requests, deadline if may_be_slow else patience)
        for node, error in gathered.missing.items():
            retriable.update(dict.fromkeys(grouped[node], error))
        for response in gathered.answers.values():
            _take_spots(response, spots, retriable)
        left = [place for place in left if place in retriable]
        if left:
            backoff.pause(patience)
        if left and (patience.expired or cluster.is_cut_off(retriable[left[0]])):
            spots.failures.update(retriable)
            break
        if left:
            cluster.refresh(deadline, {topic for topic, _ in left})
    return spots


def _take_spots(
    response: ListOffsetsResponse, spots: OffsetsAndTimestamps, retriable: dict[TopicPartition, LogctlError]
) -> None:
    for topic in response.topics:
        for entry in topic.partitions:
            place = topic.name, entry.partition_index
            if entry.error_code == errors.NONE:
                spots.found[place] = OffsetAndTimestamp(entry.offset, entry.timestamp, entry.leader_epoch)
                continue
            (retriable if may_pass(entry.error_code) else spots.failures)[place] = read_refusal(place, entry.error_code)
