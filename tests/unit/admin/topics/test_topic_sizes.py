"""Sums over the log directories that brokers describe."""

from __future__ import annotations

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.topics.sizes import sum_up
from logctl.client.admin.log_dirs import BrokerLogDir, Directories, LogDirReplica
from logctl.common.errors import LogctlError, OperationFailed


def topic(name: str, *led: tuple[int | None, tuple[int, ...]]) -> Topic:
    """A topic with a partition for each (leader, replicas)."""
    rows = [Partition(number, leader, 0, replicas, replicas, ()) for number, (leader, replicas) in enumerate(led)]
    return Topic(name, bytes(16), False, tuple(rows))


def directory(
    broker: int, *held: LogDirReplica, path: str = "/data", failure: LogctlError | None = None
) -> BrokerLogDir:
    return BrokerLogDir(broker, path, None, None, False, held, failure)


def test_sizes_are_summed_for_leaders_and_for_all_replicas() -> None:
    reports = Directories(
        [
            directory(
                1,
                LogDirReplica("a", 0, 100, 0, False),
                LogDirReplica("a", 1, 7, 3, False),
                LogDirReplica("b", 0, 9, 0, False),
            ),
            directory(2, LogDirReplica("a", 0, 90, 0, False), LogDirReplica("a", 1, 8, 0, False)),
        ],
        {},
        "c",
        (1, 2),
    )
    [size] = sum_up([topic("a", (1, (1, 2)), (2, (2, 1)))], reports)
    assert (size.leader_bytes, size.all_bytes, size.complete) == (108, 205, True)
    assert size.brokers == [
        {"broker": 1, "replicas": 2, "size_bytes": 107},
        {"broker": 2, "replicas": 2, "size_bytes": 98},
    ]


def test_a_future_replica_counts_for_disk_space_only() -> None:
    reports = Directories(
        [
            directory(1, LogDirReplica("a", 0, 100, 0, False)),
            directory(1, LogDirReplica("a", 0, 40, 60, True), path="/other"),
        ],
        {},
        "c",
        (1,),
    )
    [size] = sum_up([topic("a", (1, (1,)))], reports)
    assert (size.leader_bytes, size.all_bytes) == (100, 140)


def test_a_missing_size_is_unknown() -> None:
    failed = directory(2, path="/lost", failure=OperationFailed("KAFKA_STORAGE_ERROR"))
    reports = Directories([directory(1, LogDirReplica("a", 0, 5, 0, False)), failed], {}, "c", (1, 2))
    led_there, without_leader, elsewhere = sum_up(
        [topic("a", (1, (1,)), (2, (2,))), topic("n", (None, (1,))), topic("e", (1, (1, 3)))], reports
    )
    assert (led_there.leader_bytes, led_there.all_bytes, led_there.complete) == (None, 5, False)
    assert led_there.brokers == [
        {"broker": 1, "replicas": 1, "size_bytes": 5},
        {"broker": 2, "replicas": 1, "size_bytes": None},
    ]
    assert (without_leader.leader_bytes, without_leader.complete) == (None, False)
    assert elsewhere.complete is False, "broker 3 was not asked"
