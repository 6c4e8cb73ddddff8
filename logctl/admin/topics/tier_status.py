"""The state of tiered topics: the local and the remote part of each partition, the upload backlog, and errors.

Theory of operation
-------------------
Nodes of logctl report all of it (DescribeTieredStorage): the figures are the leader's, the errors are those of every
replica and broker. Other brokers report only offsets (ListOffsets) and local sizes (DescribeLogDirs). This is decided
for each leader, so a cluster with two engines or releases works too. A figure that is not reported is None, never 0.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.changes.config_values import as_integer, is_true
from logctl.admin.changes.snapshot import Topic, topics_of
from logctl.client.admin.configs import topic_configs
from logctl.client.admin.log_dirs import leader_sizes
from logctl.client.admin.storage import describe_tiered_storage
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, offsets_request
from logctl.client.routing import Cluster, leaderless, refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, UsageError
from logctl.tier.names import TOPIC_SWITCH, VERIFY_COMMAND, TierTask
from logctl.tier.store_url import parse_url
from logctl.wire import errors
from logctl.wire.api import BY_NAME
from logctl.wire.connection import NotOffered
from logctl.wire.special_timestamps import EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING_UPLOAD, LATEST, LATEST_TIERED

if TYPE_CHECKING:
    from logctl.wire.messages.describe_tiered_storage import (
        DescribeTieredStorageResponse,
        TieredPartitionState,
        TierFailure,
    )

COPY_DISABLE: Final = "remote.log.copy.disable"
_LIMITS: Final = ("local.retention.ms", "local.retention.bytes", "retention.ms", "retention.bytes")
_AS_TOTAL: Final = -2
_TOPICS_PER_PAGE: Final = 2000

_SINCE_VERSION: Final = {EARLIEST: 0, EARLIEST_LOCAL: 8, LATEST_TIERED: 9, EARLIEST_PENDING_UPLOAD: 11, LATEST: 0}
"""The special timestamps of ListOffsets, and the version of the request that each needs."""
_TASKS: Final = {task.value: task.name.lower().replace("_", " ") for task in TierTask}


class TierProblem(NamedTuple):
    """A task whose last attempt has failed. `task`: upload, local retention, read, follower, deletion, metadata,
    settings, continuation or other. `place`: None for a task of the whole broker. `since_ms`: the first failure of the
    series."""

    broker: int
    place: TopicPartition | None
    task: str
    message: str
    hint: str
    since_ms: int | None

    def advises_verify(self) -> bool:
        """Return whether the broker found a missing or damaged object. Its response says so only in the hint."""
        return VERIFY_COMMAND in self.hint


class PartitionTier(NamedTuple):
    """A partition as its leader reports it. `tiered_end_offset`: the first offset that is not uploaded. `remote_bytes`:
    all uploaded segments; `remote_only_bytes`: those below the local start. The backlog is the closed segments that are
    not uploaded. `is_exact`: the leader reports errors too. `problems`: of all replicas, the leader's first.
    `shortest`: the highest local start of all replicas, and the bytes below it; None unless all have reported.
    `local_only_bytes`: the backlog and the active segment."""

    place: TopicPartition
    leader: int | None
    start_offset: int | None = None
    local_start_offset: int | None = None
    tiered_end_offset: int | None = None
    end_offset: int | None = None
    local_bytes: int | None = None
    remote_bytes: int | None = None
    remote_only_bytes: int | None = None
    remote_segments: int | None = None
    backlog_bytes: int | None = None
    backlog_segments: int | None = None
    waiting_since_ms: int | None = None
    is_exact: bool = False
    problems: tuple[TierProblem, ...] = ()
    shortest: tuple[int, int | None] | None = None
    local_only_bytes: int | None = None
    local_only_since_ms: int | None = None

    def on_shortest_replica(self) -> PartitionTier:
        """Return the partition with the local start of the replica that has the least on its disk, where that is
        known."""
        if self.shortest is None:
            return self
        return self._replace(local_start_offset=self.shortest[0], remote_only_bytes=self.shortest[1])

    @property
    def remote_only_records(self) -> int | None:
        """Count the offsets below the local start."""
        if self.start_offset is None or self.local_start_offset is None:
            return None
        return max(0, self.local_start_offset - self.start_offset)


class TopicTier(NamedTuple):
    """A tiered topic. `uploads`: False once they are stopped. The limits are those in effect: -1 for no limit, None
    if not reported."""

    name: str
    uploads: bool
    local_retention_ms: int | None
    local_retention_bytes: int | None
    retention_ms: int | None
    retention_bytes: int | None
    partitions: tuple[PartitionTier, ...] = ()

    def total(self, field: str) -> int | None:
        """Return the sum of a figure of the partitions; None if one of them does not report it."""
        values = [getattr(partition, field) for partition in self.partitions]
        return None if None in values else sum(values)

    @property
    def problems(self) -> list[TierProblem]:
        return [problem for partition in self.partitions for problem in partition.problems]


class BrokerTier(NamedTuple):
    """The state of tiered storage on one broker. `url`: None without a store, or without the right to see it."""

    broker: int
    has_store: bool
    url: str | None
    pending_deletions: int
    problems: tuple[TierProblem, ...]


class TierStatus(NamedTuple):
    """The state of tiered storage in a cluster. `topics`: by name, in order. `brokers`: those that answer
    DescribeTieredStorage. `failures`: why something is missing or unknown, by name."""

    topics: dict[str, TopicTier]
    brokers: list[BrokerTier]
    failures: dict[str, LogctlError]


def tier_status(cluster: Cluster, topics: Collection[str] | None, deadline: Deadline) -> TierStatus:
    """Return the state of the tiered topics among `topics`, or of all tiered topics for None. Topics that do not exist
    are left out."""
    existing, failures = topics_of(cluster, cluster.refresh(deadline, topics))
    responses = described_tiers(cluster, topics, deadline.at_most(deadline.left_s / 2), failures)
    replicas: dict[TopicPartition, dict[int, TieredPartitionState]] = {}
    for node, response in responses.items():
        for topic in response.topics:
            for entry in topic.partitions:
                replicas.setdefault((topic.name, entry.partition_index), {})[node] = entry
    reported = {name for name, _ in replicas}
    possible = [
        name for name, topic in sorted(existing.items()) if name in reported or _led_by_others(topic, responses)
    ]
    tiered = tiered_topics(cluster, possible, deadline, failures)
    tiered |= {name: topic_tier(name, {}) for name in possible if name in reported and name in failures}
    tiered = dict(sorted(tiered.items()))
    leaders = {(name, partition.number): partition.leader for name in tiered for partition in existing[name].partitions}
    others = [place for place, node in leaders.items() if node not in responses and f"broker {node}" not in failures]
    by_protocol = _by_protocol(cluster, [place for place in others if leaders[place] is not None], deadline, failures)
    for name, tier in tiered.items():
        places = sorted((name, partition.number) for partition in existing[name].partitions)
        held = {(name, partition.number): partition.replicas for partition in existing[name].partitions}
        each = (
            by_protocol.get(at) or _reported(at, leaders[at], held[at], replicas.get(at, {}), failures) for at in places
        )
        tiered[name] = tier._replace(partitions=tuple(each))
    return TierStatus(tiered, [_broker(node, response) for node, response in sorted(responses.items())], failures)


def remote_parts(cluster: Cluster, topics: Collection[str], deadline: Deadline) -> dict[TopicPartition, PartitionTier]:
    """Return the partitions of those topics that are tiered."""
    tiered = tier_status(cluster, topics, deadline).topics.values()
    return {partition.place: partition for topic in tiered for partition in topic.partitions}


def _led_by_others(topic: Topic, brokers: Collection[int]) -> bool:
    return not topic.internal and not any(partition.leader in brokers for partition in topic.partitions)


def tiered_topics(
    cluster: Cluster, names: Sequence[str], deadline: Deadline, failures: dict[str, LogctlError]
) -> dict[str, TopicTier]:
    """Return those topics that are tiered, with their settings and without partitions. Adds refusals to `failures`."""
    tiered: dict[str, TopicTier] = {}
    for start in range(0, len(names), _TOPICS_PER_PAGE):
        page = names[start : start + _TOPICS_PER_PAGE]
        described, refused = topic_configs(cluster, page, deadline, [TOPIC_SWITCH, COPY_DISABLE, *_LIMITS])
        failures.update(refused)
        for name in page:
            values = {entry.name: entry.value for entry in described.get(name, ())}
            if is_true(values.get(TOPIC_SWITCH)):
                tiered[name] = topic_tier(name, values)
    return tiered


def topic_tier(name: str, values: Mapping[str, str | None]) -> TopicTier:
    """Build a TopicTier from the values of a topic's settings."""
    local_ms, local_bytes, total_ms, total_bytes = (as_integer(values.get(limit)) for limit in _LIMITS)
    return TopicTier(
        name,
        not is_true(values.get(COPY_DISABLE)),
        total_ms if local_ms == _AS_TOTAL else local_ms,
        total_bytes if local_bytes == _AS_TOTAL else local_bytes,
        total_ms,
        total_bytes,
    )


# ---- nodes of logctl ----


def described_tiers(
    cluster: Cluster, topics: Iterable[str] | None, deadline: Deadline, failures: dict[str, LogctlError]
) -> dict[int, DescribeTieredStorageResponse]:
    """Return the responses to DescribeTieredStorage, by broker. Adds the brokers that did not answer to `failures`."""

    if not cluster.offers("DescribeTieredStorage"):
        return {}
    gathered = describe_tiered_storage(cluster, topics, deadline)
    for node, error in gathered.missing.items():
        if not isinstance(error, NotOffered):
            failures[f"broker {node}"] = error
    for node, response in gathered.answers.items():
        if response.error_code != errors.NONE:
            subject = f"cannot describe the tiered storage of broker {node}"
            failures[f"broker {node}"] = refusal(subject, response.error_code)
        _name_store_in_hints(response)
    return {node: response for node, response in gathered.answers.items() if response.error_code == errors.NONE}


def _name_store_in_hints(response: DescribeTieredStorageResponse) -> None:
    """Add the store's URL to the hints that advise `tier verify`. `tier verify` refuses a store whose server only a
    broker names, so the advised command must name that store."""
    try:
        url = parse_url(response.url or "")
    except UsageError:
        return
    if url.names_server:
        command = Command(t"tier verify --tier {url.text}")
        advice = f"{command}, if you trust the server in that URL with your storage credentials"
        for failure in (
            failure for topic in response.topics for entry in topic.partitions for failure in entry.failures
        ):
            failure.hint = failure.hint.replace(VERIFY_COMMAND, advice)


def _broker(node: int, response: DescribeTieredStorageResponse) -> BrokerTier:
    problems = tuple(_problem(node, None, failure) for failure in response.failures)
    return BrokerTier(node, response.is_enabled, response.url, response.pending_deletions, problems)


def _problem(node: int, place: TopicPartition | None, failure: TierFailure) -> TierProblem:
    task = _TASKS.get(failure.task, "other")
    return TierProblem(node, place, task, failure.message, failure.hint, _known(failure.since_ms))


def _reported(
    place: TopicPartition,
    leader: int | None,
    assigned: Sequence[int],
    replicas: Mapping[int, TieredPartitionState],
    failures: dict[str, LogctlError],
) -> PartitionTier:
    name = f"{place[0]}:{place[1]}"
    nodes = sorted(replicas, key=lambda node: (node != leader, node))
    problems = tuple(_problem(node, place, failure) for node in nodes for failure in replicas[node].failures)
    for node in nodes:
        if replicas[node].error_code != errors.NONE:
            subject = f"cannot describe the tiered storage of partition {name} on broker {node}"
            failures[f"{name} on broker {node}"] = refusal(subject, replicas[node].error_code)
    if leader is None:
        failures[name] = leaderless([place])
    entry = None if leader is None else replicas.get(leader)
    if entry is None or entry.error_code != errors.NONE:
        return PartitionTier(place, leader, problems=problems)
    shortest = None
    if all(node in replicas and replicas[node].error_code == errors.NONE for node in assigned):
        least = max(replicas.values(), key=lambda replica: replica.local_start_offset)
        shortest = least.local_start_offset, _known(least.remote_only_bytes)
    return PartitionTier(
        place=place,
        leader=leader,
        start_offset=_known(entry.start_offset),
        local_start_offset=_known(entry.local_start_offset),
        tiered_end_offset=_known(entry.tiered_end_offset),
        end_offset=_known(entry.end_offset),
        local_bytes=_known(entry.local_bytes),
        remote_bytes=_known(entry.remote_bytes),
        remote_only_bytes=_known(entry.remote_only_bytes),
        remote_segments=_known(entry.remote_segments),
        backlog_bytes=_known(entry.backlog_bytes),
        backlog_segments=_known(entry.backlog_segments),
        waiting_since_ms=_known(entry.waiting_since_ms),
        is_exact=True,
        problems=problems,
        shortest=shortest,
        local_only_bytes=_known(entry.local_only_bytes),
        local_only_since_ms=_known(entry.local_only_since_ms),
    )


def _known(number: int) -> int | None:
    return number if number >= 0 else None


# ---- other brokers ----


def _by_protocol(
    cluster: Cluster, places: Sequence[TopicPartition], deadline: Deadline, failures: dict[str, LogctlError]
) -> dict[TopicPartition, PartitionTier]:
    if not places:
        return {}
    led = {node: some for node, some in cluster.by_leader(places).items() if node in cluster.brokers}
    offsets: dict[int, dict[TopicPartition, int]] = {}
    for timestamp in _SINCE_VERSION:
        offsets[timestamp] = _offsets(cluster, led, timestamp, deadline.at_most(deadline.left_s / 2), failures)
        led = {node: some for node, some in led.items() if f"broker {node}" not in failures}
    sizes = leader_sizes(cluster, [place for some in led.values() for place in some], deadline)
    tiers = {}
    for node, some in led.items():
        for place in some:
            start, local_start, last_tiered, pending, end = (each.get(place) for each in offsets.values())
            tiered_end = pending if last_tiered is None else last_tiered + 1
            tier = PartitionTier(place, node, start, local_start, tiered_end, end, sizes.get(place))
            tiers[place] = tier._replace(remote_only_bytes=0) if tier.remote_only_records == 0 else tier
    return tiers


def _offsets(
    cluster: Cluster,
    led: Mapping[int, list[TopicPartition]],
    timestamp: int,
    deadline: Deadline,
    failures: dict[str, LogctlError],
) -> dict[TopicPartition, int]:
    """Return the offsets that the leaders have for a special timestamp. A leader that is too old for it is not
    asked."""
    key = BY_NAME["ListOffsets"].key
    requests = {
        node: offsets_request(places, dict.fromkeys(places, timestamp), False, deadline)
        for node, places in led.items()
        if not _SINCE_VERSION[timestamp]
        or cluster.client.versions(cluster.address(node)).get(key, (0, 0))[1] >= _SINCE_VERSION[timestamp]
    }
    gathered = cluster.scatter(requests, deadline)
    failures.update({f"broker {node}": error for node, error in gathered.missing.items()})
    offsets = {}
    for topic in (topic for response in gathered.answers.values() for topic in response.topics):
        for entry in topic.partitions:
            name = f"{topic.name}:{entry.partition_index}"
            if entry.error_code not in (errors.NONE, errors.UNSUPPORTED_VERSION):
                failures[name] = refusal(f"cannot list the offsets of partition {name}", entry.error_code)
            elif entry.error_code == errors.NONE and entry.offset >= 0:
                offsets[topic.name, entry.partition_index] = entry.offset
    return offsets
