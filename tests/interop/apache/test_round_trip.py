"""One directory, two engines: what one of them wrote, the other serves, adds to, and hands back.

Apache Kafka 4.3.1 as one combined node with static voters, under the node id that our node has. Whoever takes over
must show its clients exactly what the other one showed (`support.clients.inventory`), and after an orderly stop it
must find nothing to recover or to complain of.
"""

from __future__ import annotations

import shutil
from contextlib import closing
from pathlib import Path
from time import time

from confluent_kafka import Consumer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialUpsertion,
)
from interop.clients.test_kill import PARTITIONS, assert_all_took_part, final_read, make_progress
from support.clients import PATIENCE_S, Message, produce
from support.clients.dump_log import DECODERS, dump_directory
from support.clients.inventory import Inventory, take
from support.clients.librdkafka import SILENCE, Librdkafka
from support.clients.tools import shared_tools
from support.clients.transaction_requests import produce_error
from support.clients.watermarks import watermarks
from support.clusters.two_engines import Shared
from support.fakes.live_server import Client
from support.fixtures.clients import create_topic
from support.generators.sample_workload import (
    CLASSIC,
    GROUPS,
    MODERN,
    NOW_MS,
    admin_of,
    commit,
    create,
    fill,
    live_through,
    run_transactions,
    set_topic_config,
)
from support.history import check

from logctl.engine.broker.metadata.loader import DIRECTORY, load
from logctl.engine.broker.metadata.snapshots import list_snapshots
from logctl.engine.broker.partitions.replica_manager import MANY_OPEN_LOGS
from logctl.engine.controller.image import Image
from logctl.engine.log.disk import RealDisk
from logctl.local.apache import ApacheNode
from logctl.wire.errors import NOT_LEADER_OR_FOLLOWER
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch


def test_a_directory_goes_from_our_node_to_apache_kafka_and_back_and_back_again(tmp_path: Path) -> None:
    shared = Shared(tmp_path)
    with shared.ours() as ours:
        live_through(ours.address, "first")
        before = take(ours.address, GROUPS)
    assert len(before.records["read_uncommitted", ("first.orders", 0)]) == 1000

    with shared.apache() as peer:
        same(take(peer.address, GROUPS), before)
        live_through(peer.address, "second")
        run_transactions(peer.address, "second.orders", "first.orders")
        set_topic_config(peer.address, "first.orders", "retention.bytes", None)
        fill(peer.address, "first.orders", 0, count=30)
        after = take(peer.address, GROUPS)
    nothing_was_recovered(shared)
    assert len(after.records["read_uncommitted", ("first.orders", 0)]) == 1150
    assert len(after.records["read_committed", ("second.orders", 0)]) == 1020

    with shared.ours() as ours:
        same(take(ours.address, GROUPS), after)
        assert "recovery" not in ours.diary, ours.diary
        fill(ours.address, "first.orders", 0, count=10)
        fill(ours.address, "second.orders", 0, count=10)
        commit(ours.address, MODERN, "second.orders", 99, "consumer")
        last = take(ours.address, GROUPS)

    with shared.apache() as peer:
        same(take(peer.address, GROUPS), last)
        run_transactions(peer.address, "second.orders", "first.orders")
    nothing_was_recovered(shared)


# What Apache Kafka serves and our node only keeps.

ALL_OF_APACHE = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
SHARERS = "sharers"
ANY_ACL = AclBindingFilter(
    ResourceType.ANY, None, ResourcePatternType.ANY, None, None, AclOperation.ANY, AclPermissionType.ANY
)


def tool(peer: ApacheNode, name: str, *args: str) -> str:
    done = shared_tools().run(name, "--bootstrap-server", peer.address, *args)
    assert done.code == 0, done.stdout + done.stderr
    return done.stdout


def configure(peer: ApacheNode, kind: str, name: str, value: str) -> None:
    what = "--entity-type", kind, "--entity-name", name
    tool(peer, "org.apache.kafka.tools.ConfigCommand", "--alter", *what, "--add-config", value)


def read_shared(peer: ApacheNode, count: int) -> list[str]:
    what = "--topic", "shared", "--group", SHARERS, "--max-messages", str(count), "--timeout-ms", "30000"
    return tool(peer, "org.apache.kafka.tools.consumer.ConsoleShareConsumer", *what).split()


def use_all_of(peer: ApacheNode) -> None:
    admin = admin_of(peer.address)
    allowed = AclOperation.READ, AclPermissionType.ALLOW
    acl = AclBinding(ResourceType.TOPIC, "shared", ResourcePatternType.LITERAL, "User:alice", "*", *allowed)
    [granted] = admin.create_acls([acl]).values()
    granted.result()
    scram = ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 4096)
    [known] = admin.alter_user_scram_credentials([UserScramCredentialUpsertion("alice", scram, b"secret")]).values()
    known.result()
    configure(peer, "users", "alice", "producer_byte_rate=1048576,request_percentage=12.5")
    configure(peer, "client-metrics", "watched", "interval.ms=60000,metrics=org.apache.kafka.producer.")
    configure(peer, "groups", SHARERS, "share.auto.offset.reset=earliest")
    create(peer.address, "shared", 1)
    produce(Librdkafka(), peer.address, "shared", [Message(b"%d" % number) for number in range(10)])
    assert read_shared(peer, 3) == ["0", "1", "2"]


def kept_for(peer: ApacheNode) -> list[str]:
    """What Apache Kafka says of all that, in its own words."""
    admin = admin_of(peer.address)
    scram = admin.describe_user_scram_credentials(["alice"])["alice"].result().scram_credential_infos
    return [
        *sorted(map(str, admin.describe_acls(ANY_ACL).result())),
        *(f"{one.mechanism} {one.iterations}" for one in scram),
        tool(peer, "org.apache.kafka.tools.ConfigCommand", "--describe", "--entity-type", "users"),
        tool(peer, "org.apache.kafka.tools.FeatureCommand", "describe").partition("Epoch")[0],
    ]


def image_of(data: Path, scratch: Path) -> Image:
    """What the metadata log of a stopped node amounts to, read from a copy."""
    shutil.copytree(data / DIRECTORY, scratch / DIRECTORY)
    return load(RealDisk(), str(scratch), 1 << 30, now_ms=NOW_MS, clean=True).image


def test_a_directory_with_every_feature_returns_to_apache_kafka_unchanged(tmp_path: Path) -> None:
    """A directory as Apache Kafka 4.3.1 formats it for one node that stands alone: with every feature, and its voter
    named in the metadata log. Our node even rewrites that log to a snapshot.
    """
    often = {"metadata.log.max.record.bytes.between.snapshots": "2000", "metadata.max.retention.bytes": "1"}
    shared = Shared(tmp_path, often, ALL_OF_APACHE, voters_in_log=True)
    with shared.apache() as peer:
        use_all_of(peer)
        live_through(peer.address, "first")
        run_transactions(peer.address, "first.orders", "first.orders")
        before, kept = take(peer.address, GROUPS), kept_for(peer)
    image = image_of(shared.data, tmp_path / "before")
    assert image.features.keys() >= {"share.version", "transaction.version", "eligible.leader.replicas.version"}
    assert {kind for kind, *_ in image.kept} == {11}, "a SCRAM credential"
    assert image.quotas
    assert image.acls

    with shared.ours() as ours:
        same(take(ours.address, GROUPS), before)
        live_through(ours.address, "second")
        after = take(ours.address, GROUPS)
    rewritten = image_of(shared.data, tmp_path / "after")
    newest = list_snapshots(RealDisk(), str(shared.data / DIRECTORY))[0]
    assert newest.epoch == 2, "the next start begins with a snapshot that our node made"
    assert b"currentVoters" not in (shared.data / DIRECTORY / "quorum-state").read_bytes()
    assert rewritten.features == image.features
    assert (rewritten.kept, rewritten.quotas, rewritten.acls) == (image.kept, image.quotas, image.acls)
    assert rewritten.configs.items() >= image.configs.items()
    assert dump_directory(shared.data).keys() >= DECODERS.keys()

    with shared.apache() as peer:
        same(take(peer.address, GROUPS), after)
        assert kept_for(peer) == kept
        run_transactions(peer.address, "first.orders", "first.orders")
        assert read_shared(peer, 4) == ["3", "4", "5", "6"]
    nothing_was_recovered(shared)


def note_offset(address: str, offset: int) -> None:
    """Commit without being a member."""
    keeper = Consumer({"bootstrap.servers": address, "group.id": CLASSIC, "logger": SILENCE})
    try:
        keeper.commit(offsets=[TopicPartition("orders", 0, offset)], asynchronous=False)
    finally:
        keeper.close()


def noted_offset(address: str) -> int:
    keeper = Consumer({"bootstrap.servers": address, "group.id": CLASSIC, "logger": SILENCE})
    try:
        [place] = keeper.committed([TopicPartition("orders", 0)], timeout=PATIENCE_S)
    finally:
        keeper.close()
    offset: int = place.offset
    return offset


def errors_of_batches(shared: Shared, *sequences: int) -> list[str]:
    """Send a batch of the same idempotent producer with each sequence number, once the partition has its leader."""

    def error_of(sequence: int) -> str:
        records = [NewRecord(None, b"", (), int(time() * 1000))]
        batch = build_batch(records, producer_id=77, producer_epoch=0, base_sequence=sequence)
        data = TopicProduceData("retries", bytes(16), [PartitionProduceData(0, batch)])
        return produce_error(connection.ask(ProduceRequest(None, -1, 30_000, [data]), 11))

    with closing(Consumer({"bootstrap.servers": shared.address, "group.id": "unused", "logger": SILENCE})) as consumer:
        watermarks(consumer, "retries", 0)
    with closing(Client(shared.peer.port)) as connection:
        return [error_of(sequence) for sequence in sequences]


def test_apache_kafka_rebuilds_what_a_stop_with_many_small_logs_leaves_out(tmp_path: Path) -> None:
    shared = Shared(tmp_path)
    count = MANY_OPEN_LOGS + 1
    record = NewRecord(None, b"v", (), int(time() * 1000))  # producer state expires by this timestamp
    batch = build_batch([record], producer_id=77, producer_epoch=0, base_sequence=0)
    data = TopicProduceData("wide", bytes(16), [PartitionProduceData(number, batch) for number in range(count)])

    def produce_to_each() -> set[tuple[int, int]]:
        with closing(Client(shared.peer.port)) as connection:
            [topic] = connection.ask(ProduceRequest(None, -1, 30_000, [data]), 11).responses
        return {(one.error_code, one.base_offset) for one in topic.partition_responses}

    with shared.ours():
        create_topic(shared.address, "wide", count)
        assert produce_to_each() == {(0, 0)}
    assert not list(shared.data.glob("wide-*/*.index"))
    with shared.apache():
        deadline_s = time() + PATIENCE_S
        while (NOT_LEADER_OR_FOLLOWER, -1) in (results := produce_to_each()):
            assert time() < deadline_s, "Apache Kafka does not lead all partitions"
        assert results == {(0, 0)}, "each batch is known as a duplicate"


def test_kill_9_under_load_and_the_other_engine_goes_on(tmp_path: Path) -> None:
    """Idempotent producers with acks=all never learn that there are two engines. Nothing acknowledged is lost, nothing
    is doubled, and a committed offset stays committed.

    After any restart Apache Kafka recognises only a producer's last batch, so the producers have one request in flight.
    """
    shared = Shared(tmp_path, apache_settings={"broker.session.timeout.ms": "2000"})
    client = Librdkafka(max_in_flight=1)
    with shared.ours():
        create_topic(shared.address, "orders", PARTITIONS)
        create_topic(shared.address, "retries", 1)
        streams = [client.stream(shared.address, name, "orders", PARTITIONS) for name in ("one", "two")]
        try:
            make_progress(streams)
            note_offset(shared.address, 1)
            assert errors_of_batches(shared, 0, 1) == ["NONE", "NONE"]
            shared.node.kill()
            with shared.apache():
                make_progress(streams)
                assert errors_of_batches(shared, 1, 0, 2, 3) == ["NONE", "OUT_OF_ORDER_SEQUENCE_NUMBER", "NONE", "NONE"]
                assert noted_offset(shared.address) == 1
                note_offset(shared.address, 2)
                shared.peer.kill()
            shared.node.start()
            make_progress(streams)
            assert errors_of_batches(shared, 3, 2) == ["NONE", "NONE"]
            assert noted_offset(shared.address) == 2
        finally:
            sends = [send for stream in streams for send in stream.stop()]
        polls = [final_read(shared.node, client, partition) for partition in range(PARTITIONS)]
    assert check(sends, polls) == []
    assert not list(shared.data.rglob("*.damaged*")), "what a kill leaves is no damage"
    assert_all_took_part(sends, 2)


def same(found: Inventory, expected: Inventory) -> None:
    assert found.topics == expected.topics
    assert found.bounds == expected.bounds
    assert found.committed == expected.committed
    for where, records in expected.records.items():
        assert found.records[where] == records, where


def nothing_was_recovered(shared: Shared) -> None:
    assert not shared.apache_complaints()
    assert any("since clean shutdown file was found" in line for line in shared.apache_said())
