"""From Apache Kafka to three secured logctl nodes and back, under load, with the mirror and brokers killed.
A Kafka Streams application moves with the topics and groups.

The seed chooses the records, the order of the faults and their moments. MIRROR_SEED=N repeats a printed seed.
"""

from __future__ import annotations

import json
import os
import random
import time
from collections.abc import Callable, Mapping, Sequence
from itertools import pairwise
from pathlib import Path
from typing import NamedTuple

import pytest
from support.clients.migration import (
    ABORTED,
    ALL_PARTITIONS,
    PARTITIONS,
    PATIENCE_S,
    ClientSettings,
    MigratedApplication,
    MigratedGroup,
    Writers,
    contents,
    end_offsets,
    offsets_for_time,
    read_topics,
    writing,
)
from support.clients.shop import ShopJvm
from support.clusters.apache import apache_node
from support.clusters.data_folder import DataFolder, data_folder
from support.clusters.mirrors import MirrorProcess
from support.command_runner import run_command
from support.waiting import wait_until

BOTH_ENGINES = {
    # The controller would move leaders after five minutes, and librdkafka's search by time fails on a move.
    "auto.leader.rebalance.enable": "false",
    "offsets.topic.num.partitions": "3",
    "transaction.state.log.num.partitions": "3",
    "group.initial.rebalance.delay.ms": "0",
    "log.cleaner.backoff.ms": "200",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "1000",
}
COMPACTED_SOON = (
    "--config=cleanup.policy=compact", "--config=segment.ms=500", "--config=min.cleanable.dirty.ratio=0.01"
)  # fmt: skip
RIGHTS = {
    "source": {
        "--topic=*": ("read", "describe-configs", "alter-configs"),
        "--group=*": ("describe",),
    },
    "target": {
        "--topic=orders --topic=customers --topic=clicks": ("create", "read", "write", "alter", "alter-configs"),
        "--topic=sales --pattern=prefixed": ("create", "read", "write", "delete", "alter", "alter-configs"),
        "--topic=__mirror.apache. --pattern=prefixed": ("create", "read", "write", "describe-configs"),
        "--topic=heartbeats --topic=apache.heartbeats --topic=apache.checkpoints.internal": ("create", "write"),
        "--group=logctl-mirror.apache --group=behind --group=close --group=current --group=sales": ("read",),
        "--transactional-id=logctl-mirror.apache. --pattern=prefixed": ("write",),
    },
}
"""As docs/reference/rights.md lists them."""


class MigratedCluster(NamedTuple):
    """`context` logs in as the administrator. `as_source` and `as_target` are the contexts of the mirror."""

    context: str
    as_source: str
    as_target: str
    clients: ClientSettings
    crash_broker: Callable[[], None]
    """Kills a broker with SIGKILL, and starts it again."""


class Groups(NamedTuple):
    """`behind` stays among the oldest records, `close` stops under load, and `current` reads to the end."""

    behind: MigratedGroup
    close: MigratedGroup
    current: MigratedGroup


def logctl(*words: object) -> str:
    done = run_command(*map(str, words), "--timeout", f"{PATIENCE_S}s")
    assert done.code == 0, done.out + done.err
    return done.out


@pytest.fixture
def seed() -> int:
    chosen = int(os.environ.get("MIRROR_SEED") or random.randrange(10**9))
    print(f"MIRROR_SEED={chosen}")
    return chosen


@pytest.fixture
def apache(tmp_path):
    with apache_node(tmp_path / "apache", BOTH_ENGINES) as node:

        def crash() -> None:
            node.kill()
            node.start(PATIENCE_S)

        assert run_command("context", "add", "apache", "-b", node.address).code == 0
        yield MigratedCluster("apache", "apache", "apache", {"bootstrap.servers": node.address}, crash)


def add_mirror_user(folder: DataFolder, side: str, rights: Mapping[str, Sequence[str]]) -> str:
    """Returns the name of the user's context."""
    name, password = f"secured-{side}", folder.path / "password"
    password.touch(0o600)
    password.write_text("secret")
    login = folder.add_user(name, "secret") | {"sasl.password": f"file:{password}"}
    for resources, operations in rights.items():
        flags = [f"--operation={operation}" for operation in operations]
        folder.admin("acl", "grant", "--principal", f"User:{name}", *flags, *resources.split(), "-y")
    properties = [f"-X{setting}={value}" for setting, value in login.items()]
    assert run_command("context", "add", name, "-b", folder.address, *properties).code == 0
    return name


@pytest.fixture
def secured(tmp_path, seed):
    choice = random.Random(seed).choice
    with data_folder(tmp_path / "secured") as folder:

        def crash() -> None:
            folder.wait_in_sync()
            folder.kill(node_id := choice((1, 2, 3)))
            under_replicated = "partition", "list", "--under-replicated", "-o", "name"
            wait_until(lambda: folder.admin(*under_replicated).out.strip(), "other brokers to lead", PATIENCE_S)
            folder.manage("node", "start", node_id, "--detach")

        folder.up("--nodes", 3, "--secure", *(f"-c{name}={value}" for name, value in BOTH_ENGINES.items()))
        login = folder.add_user("shop", "secret", "--topic", "*", "--group", "*", "--transactional-id", "*")
        contexts = (add_mirror_user(folder, side, rights) for side, rights in RIGHTS.items())
        yield MigratedCluster("secured", *contexts, {"bootstrap.servers": folder.address, **login}, crash)


def fill(cluster: MigratedCluster, seed: int) -> None:
    """Leaves aborted transactions, and gaps from compaction."""
    for topic, count in PARTITIONS.items():
        settings = COMPACTED_SOON if topic == "customers" else ()
        logctl("topic", "create", topic, "--partitions", count, *settings, "-C", cluster.context)

    def has_gaps_and_aborts() -> bool:
        stored = read_topics(cluster.clients, "read_uncommitted")
        has_gaps = any(after.offset() > before.offset() + 1 for before, after in pairwise(stored["customers", 0]))
        has_aborts = any(message.value() == ABORTED for message in stored["orders", 0])
        return has_gaps and has_aborts and all(len(stored[partition]) > 70 for partition in ALL_PARTITIONS)

    with writing(Writers(cluster.clients, seed).write_round):
        wait_until(has_gaps_and_aborts, "compaction on the source", PATIENCE_S)
    # The two sides would compact at different times. These settings follow to the target, and keep all later records.
    keep_records = "min.compaction.lag.ms=1d", "segment.ms=1d"
    logctl("config", "set", "--topic", "customers", *keep_records, "-y", "-C", cluster.context)


def wait_for_copies(target: MigratedCluster) -> None:
    """The markers of one transaction do not count."""
    least = end_offsets(target.clients, "orders") + PARTITIONS["orders"]
    wait_until(lambda: end_offsets(target.clients, "orders") > least, "the mirror to copy", PATIENCE_S)


def has_problems(target: MigratedCluster) -> bool:
    [mirror] = json.loads(logctl("mirror", "list", "--to", target.context, "-o", "json"))["mirrors"]
    return bool(mirror["problems"] or mirror["stopped"])


def migrate(
    source: MigratedCluster,
    target: MigratedCluster,
    groups: Groups,
    application: MigratedApplication,
    seed: int,
    folder: Path,
) -> None:
    """The application runs on the source before, and on the target afterwards."""
    chance = random.Random(seed)
    ends = source.as_source, target.as_target
    with MirrorProcess(folder / f"mirror-to-{target.context}", *ends, "--no-acls") as mirror:  # one cluster has none

        def crash_mirror() -> None:
            mirror.kill()
            starts = mirror.log.count("is ready")
            if starts == 1:
                application.wait_for_purge(source.clients)
            mirror.launch()
            mirror.wait_for_log("is ready", starts + 1)

        faults = [crash_mirror, crash_mirror, source.crash_broker, target.crash_broker]
        chance.shuffle(faults)
        with writing(Writers(source.clients, seed).write_round, lambda: application.shop.order(1)):
            groups.behind.read(source.clients, chance.randint(1, 15))
            mirror.wait_for_log("is ready")
            for number, fault in enumerate(faults):
                wait_for_copies(target)
                if number == 2:
                    groups.close.read(source.clients)
                time.sleep(chance.random() * 0.6)  # the random point, within a transaction of the mirror or between two
                fault()
            # Apache Kafka saves log start offsets once a minute, so a killed broker serves purged records again.
            application.wait_for_purge(source.clients)
        application.stop_with_work_left()
        groups.behind.read(source.clients, chance.randint(1, 15))
        groups.current.read(source.clients)
        wait_until(lambda: not has_problems(target), "the mirror to report no problem", PATIENCE_S)
        failover = run_command("mirror", "failover", "--to", target.context, "-y", "--timeout", f"{PATIENCE_S}s")
        assert failover.code == 0, failover.out + failover.err
        assert f"Kafka Streams application {application.NAME}" in failover.err
        assert mirror.wait() == 0
    logctl("mirror", "verify", "--to", target.context)
    application.start(target.clients)


def assert_searches_by_time_agree(clusters: Sequence[MigratedCluster], application: MigratedApplication) -> None:
    """logctl finds the same orders on both clusters. A client may be sent to an earlier offset, never to a later."""
    orders, topic = application.shop.orders, application.ORDERS
    for index in (1, len(orders) // 3, len(orders) * 2 // 3, len(orders) - 40):
        time_ms, keys = orders[index][-1], sorted(order[0] for order in orders[index:])
        for cluster in clusters:
            options = "--isolation", "read_committed", "--format", r"%p %o %k\n", "-C", cluster.context
            lines = logctl("record", "consume", topic, "--from", f"@{time_ms}", *options).splitlines()
            records = [(int(number), int(offset), key) for number, offset, key in map(str.split, lines)]
            assert sorted(key for _, _, key in records) == keys, (cluster.context, index)
            firsts = {number: offset for number, offset, _ in reversed(records)}
            listing = json.loads(logctl("record", "offsets", topic, "--time", time_ms, "-o", "json", *options[-2:]))
            assert {row["partition"]: row["offset"] for row in listing["partitions"]} == firsts, cluster.context
            answers = offsets_for_time(cluster.clients, topic, len(firsts), time_ms)
            assert all(0 <= answers[number] <= first for number, first in firsts.items()), (cluster.context, answers)


def assert_equal(found, expected) -> None:
    assert {partition: len(records) for partition, records in found.items()} == {
        partition: len(records) for partition, records in expected.items()
    }
    for partition, records in expected.items():
        for index, (copy, original) in enumerate(zip(found[partition], records, strict=True)):
            assert copy == original, f"record {index} of {partition}"


@pytest.fixture
def application(apache, tmp_path):
    with ShopJvm(tmp_path / "application") as jvm:
        yield MigratedApplication(jvm, apache.clients["bootstrap.servers"])


def test_topics_are_equal_and_groups_read_each_record_once(seed, apache, secured, application, tmp_path):
    application.start(apache.clients)
    fill(apache, seed)
    groups = Groups(*map(MigratedGroup, Groups._fields))

    migrate(apache, secured, groups, application, seed + 1, tmp_path)
    assert_searches_by_time_agree((apache, secured), application)
    migrated = contents(apache.clients)
    assert_equal(contents(secured.clients), migrated)
    assert all(0 < len(groups.behind.seen[partition]) < len(records) for partition, records in migrated.items())

    migrate(secured, apache, groups, application, seed + 2, tmp_path)
    assert_searches_by_time_agree((apache, secured), application)
    returned = contents(secured.clients)
    assert_equal(contents(apache.clients), returned)
    assert all(len(returned[partition]) > len(records) for partition, records in migrated.items())

    for group in groups:
        group.read(apache.clients)
        assert_equal(group.seen, returned)
    application.shop.check_output(application.check)
