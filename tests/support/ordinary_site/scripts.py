"""What happens in the stories. A script's waits are the schedule of its application."""

from __future__ import annotations

import shutil
from contextlib import suppress
from typing import Final

from confluent_kafka import OFFSET_END, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import NewPartitions
from support.ordinary_site.hosts import running_sink
from support.ordinary_site.player import Player

BATCH_INTERVAL_S: Final = 150
RETENTION_S: Final = 86_400
_THROTTLE_BYTES_PER_S: Final = 128 * 1024
_TRANSACTION_TIMEOUT_S: Final = 900


def replay(player: Player) -> None:
    player.commit_start()
    start_service(player)


def replay_quiet_topics(player: Player) -> None:
    """Make the partitions of all quiet topics lag, once the phase `crowd` has begun."""
    while not player.site.is_crowded:
        player.wait(1)
    player.commit_start()
    player.start_member()


def run_batches(player: Player) -> None:
    while True:
        player.stop_oldest_member()
        player.wait(BATCH_INTERVAL_S - 20)
        player.start_member()
        player.wait(20)


def deploy(player: Player) -> None:
    """Replace the members one after the other, and repeat that after four minutes."""
    while True:
        for _ in range(player.story.members):
            player.stop_oldest_member()
            player.wait(8)
            player.start_member()
            player.wait(12)
        player.wait(240)


def start_service(player: Player) -> None:
    player.records_per_s = 2
    player.start_member()


def write_bursts(player: Player, count: int, pause_s: float) -> None:
    while True:
        player.write(count)
        player.wait(pause_s)


def run_sink(player: Player) -> None:
    path = player.site.folder / "sink.txt"
    path.touch()
    with running_sink(player.site.folder, player.site.bootstrap, player.story.name, path), path.open() as output:
        rest = ""
        while True:
            *lines, rest = (rest + output.read()).split("\n")
            for line in lines:
                player.note("processed", int(line.split()[0]))
            player.wait(1)


def read_compacted(player: Player) -> None:
    """Start a reader after the cleaner has had time to leave gaps."""
    player.wait(60)
    player.start_member()


def add_partitions(player: Player) -> None:
    """Add two partitions. The producer refreshes its metadata after a minute, and so before the consumer."""
    name, count = player.story.name, player.partitions + 2
    player.site.admin.create_partitions([NewPartitions(name, count)])[name].result()
    player.wait(60)
    for client in (player.producer, player.site.admin):
        client.list_topics(name, 60)
    player.partitions = count


def move(player: Player, target: int) -> None:
    """Move the partition under a throttle, and remove the throttle afterwards."""
    name, source = player.story.name, player.story.broker
    throttles = []
    for side, broker in (("leader", source), ("follower", target)):
        throttles.append(("broker", broker, f"{side}.replication.throttled.rate", _THROTTLE_BYTES_PER_S))
        throttles.append(("topic", name, f"{side}.replication.throttled.replicas", f"0:{broker}"))
    for throttle in throttles:
        player.configure(*throttle)
    player.run_in_java("move", source=source, target=target)
    replicas = [source]
    while replicas != [target]:
        player.wait(5)
        with suppress(KafkaException):  # the request can go to the broker that does not answer
            replicas = player.site.admin.list_topics(name, 5).topics[name].partitions[0].replicas
    for *setting, _ in throttles:
        player.configure(*setting, None)


def set_default_quota(player: Player) -> None:
    player.run_in_java("quota", client=None, limit="producer_byte_rate", value=50 << 20)


def set_low_quota(player: Player) -> None:
    player.run_in_java("quota", client=player.story.name, limit="consumer_byte_rate", value=1024)


def poison(player: Player, partitions: tuple[int, ...] = ()) -> None:
    player.write(1, partitions, kind="poison")


def poison_first_record(player: Player, partitions: tuple[int, ...] = ()) -> None:
    poison(player, partitions)
    start_service(player)


def poison_jobs(player: Player) -> None:
    while True:
        poison(player, (0,))
        player.wait(30)


def overload(player: Player) -> None:
    player.records_per_s = 2 / player.story.member.work_s
    player.note("overloaded")


def read_expiring_records(player: Player) -> None:
    """Start the consumer on a backlog that is close to the retention limit."""
    player.note("expires-in", int(RETENTION_S - player.story.backlog_age_s))
    replay(player)


def delete_unread_records(player: Player) -> None:
    """Advance the log's start as retention does, which brokers check only every five minutes."""
    player.stop_oldest_member()
    player.wait(15)
    (deletion,) = player.site.admin.delete_records([TopicPartition(player.story.name, 0, OFFSET_END)]).values()
    player.note("deleted-before", deletion.result().low_watermark)


def kill_members(player: Player) -> None:
    with player.site.new_host("librdkafka") as host:
        player.start_member(host)
        player.start_member(host)
        player.records_per_s = 2
        player.wait(25)
    player.note("stopped")


def kill_joining_members(player: Player) -> None:
    """Kill and replace an instance again and again. Each rebalance waits for the session of a dead member to end."""
    player.note("disturbed")
    while True:
        with player.site.new_host("librdkafka") as host:
            player.start_member(host)
            player.wait(12)


def leave_transaction_open(player: Player) -> None:
    """Leave a transaction open for the longest timeout that brokers allow by default."""
    name = player.story.name
    settings = {"transactional.id": name, "transaction.timeout.ms": _TRANSACTION_TIMEOUT_S * 1000, "log_level": 0}
    producer = Producer({"bootstrap.servers": player.site.bootstrap, **settings})
    producer.init_transactions(120)
    producer.begin_transaction()
    producer.produce(name, "-1 good ", partition=0)
    assert producer.flush(60) == 0
    player.note("opened-for", _TRANSACTION_TIMEOUT_S)
    player.wait(None)


def fill_disk(player: Player) -> None:
    """Write until the volume is 90% full, which takes about half an hour."""
    while True:
        usage = shutil.disk_usage(player.site.small_volume)
        player.note("free", usage.free)
        player.records_per_s = 4 if usage.free > usage.total / 10 else 0
        player.wait(5)
