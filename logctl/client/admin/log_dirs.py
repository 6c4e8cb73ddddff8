"""Log directories of the brokers: how full they are, and what lies in them (DescribeLogDirs, KIP-113).

Each broker answers for itself, so all are asked at once; one that is down, or a directory that has failed, leaves the
rest standing and is named.

Redpanda reports the bucket of tiered storage as a further directory. A bucket is no disk, so it is left out here.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from itertools import chain
from operator import attrgetter
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.client.admin.refusals import classified_refusal, has_right
from logctl.client.capabilities import need
from logctl.client.connection.client import Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.positions import TopicPartition, by_topic
from logctl.client.reading import together
from logctl.client.routing import Cluster, refusal
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, Unreachable
from logctl.wire import errors

if TYPE_CHECKING:
    from logctl.wire.messages.describe_log_dirs import DescribeLogDirsResult

_BUCKET: Final = "remote://"


class LogDirReplica(NamedTuple):
    """A replica in a log directory.

    `offset_lag` counts the records behind the high watermark or, for a future replica, behind the current replica.
    """

    topic: str
    partition: int
    size_bytes: int
    offset_lag: int
    is_future: bool


class BrokerLogDir(NamedTuple):
    """A directory of a broker. `total_bytes` and `usable_bytes` are those of its volume, None if not reported (before
    Apache Kafka 3.3); `failure` is why it cannot be used, and then nothing is known of its replicas."""

    broker: int
    path: str
    total_bytes: int | None
    usable_bytes: int | None
    cordoned: bool
    replicas: tuple[LogDirReplica, ...]
    failure: LogctlError | None = None

    @property
    def size_bytes(self) -> int:
        """The total size of the directory's replicas, without their indexes."""
        return sum(map(attrgetter("size_bytes"), self.replicas))

    @property
    def replica_count(self) -> int:
        """The number of replicas in the directory, without future replicas."""
        return sum(not replica.is_future for replica in self.replicas)

    @property
    def used_share(self) -> float | None:
        """The used fraction of the volume, from 0 to 1; None if the volume's size is not reported."""
        if self.total_bytes is None or self.usable_bytes is None or self.total_bytes <= 0:
            return None
        return 1 - self.usable_bytes / self.total_bytes

    @property
    def error(self) -> str | None:
        """Kafka's name of the directory's error, or None."""
        return None if self.failure is None else self.failure.kafka_name


class Directories(NamedTuple):
    """The reported directories, by broker and path, and why others are missing, by broker."""

    found: list[BrokerLogDir]
    failures: dict[str, LogctlError]
    cluster_id: str | None
    brokers: tuple[int, ...] = ()

    def silent(self) -> set[int]:
        """Return the brokers that did not answer, or that reported a failed directory."""
        reported = {log_dir.broker for log_dir in self.found if log_dir.failure is None}
        return {broker for broker in self.brokers if broker not in reported} | {
            log_dir.broker for log_dir in self.found if log_dir.failure is not None
        }

    def replicas(self) -> Iterator[tuple[BrokerLogDir, LogDirReplica]]:
        for log_dir in self.found:
            for replica in log_dir.replicas:
                yield log_dir, replica


def describe_log_dirs(
    cluster: Cluster,
    deadline: Deadline,
    brokers: Collection[int] = (),
    topics: Mapping[str, Iterable[int]] | None = None,
) -> Directories:
    """Describe the log directories of these brokers, or of all brokers if none is named.

    `topics` limits the replicas to these partitions. Raises OperationFailed if a named broker is not in the cluster,
    and a broker's failure if no broker answered.
    """
    cluster.lookup(deadline)
    wanted = sorted(set(brokers)) or sorted(cluster.brokers)
    for broker in wanted:
        if broker not in cluster.brokers:
            known = ", ".join(str(node) for node in sorted(cluster.brokers))
            raise OperationFailed(f"broker {broker} is not running or does not exist", f"running brokers: {known}")
    need(cluster, "DescribeLogDirs", deadline)
    gathered, not_serving = together(
        cluster,
        lambda: log_dirs_by_broker(cluster, dict.fromkeys(wanted, topics), deadline),
        lambda: {} if brokers else _not_serving(cluster, deadline),
    )
    log_dirs, failures = _log_dirs_and_failures(gathered)
    failures.update(not_serving)
    if not log_dirs and failures:
        raise next(iter(failures.values()))
    return Directories(log_dirs, failures, cluster.cluster_id, tuple(wanted))


def _not_serving(cluster: Cluster, deadline: Deadline) -> dict[str, LogctlError]:
    """Return a failure for each fenced broker, if the cluster reports fenced brokers."""
    from logctl.client.admin.cluster import fenced_brokers

    try:
        fenced = fenced_brokers(cluster, deadline)
    except LogctlError:
        return {}
    return {
        f"broker {node}": Unreachable(
            f"broker {node} is fenced (registered but not serving)",
            f"start the fenced broker, or remove it permanently with {Command(t'node decommission {node}')}",
        )
        for node in fenced
    }


def log_dirs_by_broker(
    cluster: Cluster, topics_by_broker: Mapping[int, Mapping[str, Iterable[int]] | None], deadline: Deadline
) -> Gathered[int, tuple[BrokerLogDir, ...]]:
    """Return each broker's log directories, with the replicas of the given partitions, or of all with None.

    Raises NotOffered if the cluster refuses the request to every user.
    """
    from logctl.wire.messages.describe_log_dirs import DescribableLogDirTopic, DescribeLogDirsRequest

    requests = {
        node: DescribeLogDirsRequest(
            None if topics is None else [DescribableLogDirTopic(name, list(topics[name])) for name in topics]
        )
        for node, topics in topics_by_broker.items()
    }
    responses, missing = cluster.scatter(requests, deadline)
    answers = {}
    for node, response in responses.items():
        is_denied = not response.error_code and _is_denial(cluster, response.results, deadline)
        if code := errors.CLUSTER_AUTHORIZATION_FAILED if is_denied else response.error_code:
            error = refusal(f"cannot describe the log directories of broker {node}", code)
            missing[node] = classified_refusal(cluster, Trait.LOG_DIRS, error, deadline)
            if isinstance(missing[node], NotOffered):
                raise missing[node]
        else:
            local = (result for result in response.results if not result.log_dir.startswith(_BUCKET))
            answers[node] = tuple(_log_dir(node, result) for result in local)
    return Gathered(answers, missing)


def _is_denial(cluster: Cluster, results: Collection[DescribeLogDirsResult], deadline: Deadline) -> bool:
    """Return whether a response without an error code denies the request.

    Before version 3, Apache Kafka denies with no directory. Redpanda denies with empty directories, and only then
    lists an empty bucket. If a vendor lists no bucket, the user's rights distinguish a denial from an empty broker.
    """
    if any(result.topics or result.error_code for result in results):
        return False
    if not results or any(result.log_dir.startswith(_BUCKET) for result in results):
        return True
    return not description_of(cluster, deadline).is_standard and has_right(cluster, Trait.LOG_DIRS, deadline) is False


def _log_dirs_and_failures(
    gathered: Gathered[int, tuple[BrokerLogDir, ...]],
) -> tuple[list[BrokerLogDir], dict[str, LogctlError]]:
    log_dirs = sorted(chain(*gathered.answers.values()), key=lambda log_dir: (log_dir.broker, log_dir.path))
    failures: dict[str, LogctlError] = {f"broker {node}": error for node, error in gathered.missing.items()}
    failures.update(
        (f"broker {log_dir.broker} {log_dir.path}", log_dir.failure) for log_dir in log_dirs if log_dir.failure
    )
    return log_dirs, failures


def _log_dir(broker: int, result: DescribeLogDirsResult) -> BrokerLogDir:

    failure = None
    if result.error_code != errors.NONE:
        failure = refusal(f"broker {broker}, log directory {result.log_dir}", result.error_code)
    return BrokerLogDir(
        broker,
        result.log_dir,
        _known(result.total_bytes) if result.total_bytes >= result.usable_bytes else None,
        _known(result.usable_bytes),
        result.is_cordoned,
        tuple(
            LogDirReplica(
                topic.name, entry.partition_index, entry.partition_size, entry.offset_lag, entry.is_future_key
            )
            for topic in result.topics
            for entry in topic.partitions
        ),
        failure,
    )


def _known(size_bytes: int) -> int | None:
    """Return None for a size that is not reported, or that overflowed, which Apache Kafka reports as 8 EiB."""
    return size_bytes if 0 <= size_bytes < 2**63 - 1 else None


def leader_sizes(cluster: Cluster, places: Iterable[TopicPartition], deadline: Deadline) -> dict[TopicPartition, int]:
    """Return the size in bytes of each partition's log at its leader, for estimates. Unknown sizes are left out."""
    led = {node: by_topic(own) for node, own in cluster.by_leader(places).items() if node in cluster.brokers}
    try:
        log_dirs, _ = _log_dirs_and_failures(log_dirs_by_broker(cluster, led, deadline))
    except NotOffered:
        return {}
    return {
        (replica.topic, replica.partition): replica.size_bytes
        for log_dir in log_dirs
        for replica in log_dir.replicas
        if not replica.is_future
    }


def move_replicas(
    cluster: Cluster, broker: int, paths: Mapping[TopicPartition, str], deadline: Deadline
) -> dict[TopicPartition, LogctlError]:
    """Start to move replicas of a broker to these directories; returns the refusals."""
    from logctl.wire.messages import alter_replica_log_dirs as wire

    request = wire.AlterReplicaLogDirsRequest(dirs=[])
    for path in sorted(set(paths.values())):
        topics = by_topic(partition for partition in paths if paths[partition] == path).items()
        request.dirs.append(wire.AlterReplicaLogDir(path, [wire.AlterReplicaLogDirTopic(*topic) for topic in topics]))
    return {
        (topic.topic_name, entry.partition_index): refusal(
            f"cannot move {topic.topic_name}:{entry.partition_index}", entry.error_code
        )
        for topic in cluster.client.ask(cluster.address(broker), request, deadline).results
        for entry in topic.partitions
        if entry.error_code
    }
