"""Keys go where the topic has them; numbers and internal topics are read as text."""

from __future__ import annotations

import json
import struct
from pathlib import Path

import pytest
from confluent_kafka import Producer
from support.allowances import FIRST_ACL
from support.clusters.node import running_node
from support.command_runner import run_command
from support.fixtures.cli import Logctl, lines, make_topic

from logctl.admin.records.placement_rule import PartitionerChoice
from logctl.admin.records.single_write import place_record
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire.records import Record

KEYS = [f"user{number}" for number in range(20)]


def write(bootstrap: str, topic: str, keys: list, **settings: str) -> None:
    producer = Producer({"bootstrap.servers": bootstrap, **settings})
    for key in keys:
        producer.produce(topic, b"personal", key)
    assert producer.flush(30) == 0


def places(logctl: Logctl, topic: str, *filters: str) -> set[str]:
    return set(logctl("record", "consume", topic, "--format", "%k %p\\n", *filters).out.splitlines())


@pytest.mark.parametrize(
    ("theirs", "ours"), [("consistent_random", "crc32"), ("fnv1a_random", "fnv1a"), ("murmur2_random", "murmur2")]
)
def test_the_partitioner_of_librdkafka_is_named_and_followed(
    logctl: Logctl, name: str, bootstrap: str, theirs: str, ours: str
) -> None:
    make_topic(logctl, name, "--partitions", "7")
    write(bootstrap, name, KEYS, partitioner=theirs)
    before, records = places(logctl, name), lines(f"{key}=x" for key in KEYS)
    for choice in ((), ("--partitioner", ours), ("-X", f"partitioner={theirs}")):
        done = logctl("record", "produce", name, "-K", "=", *choice, stdin=records)
        assert (done.code, "warning" in done.err) == (0, False), done.err
    assert places(logctl, name) == before
    done = logctl("record", "produce", name, "-K", "=", "--partitioner", "kafkajs-legacy", stdin=records)
    assert done.code == 0
    assert f"use --partitioner {ours}" in done.err


@pytest.mark.parametrize(
    "options", [("--tombstones",), ("-K", "=", "-Z", ""), ("--tombstones", "--transactional-id=t")]
)
def test_tombstones_reach_every_partition_that_holds_the_key(
    logctl: Logctl, name: str, bootstrap: str, options: tuple[str, ...]
) -> None:
    make_topic(logctl, name, "--partitions", "3", "--config", "cleanup.policy=compact")
    write(bootstrap, name, [*KEYS, "kept"])
    assert logctl("topic", "alter", name, "--partitions", "7", "-y", "--allow", "keys-split").code == 0
    write(bootstrap, name, KEYS)
    values = places(logctl, name, "--key", "user*")
    assert len(values) > len(KEYS)
    typed = lines(key + "=" * ("-K" in options) for key in [*KEYS, "absent"])
    done = logctl("record", "produce", name, *options, stdin=typed)
    assert done.code == 0, done.err
    assert places(logctl, name, "--tombstones", "--key", "user*") == values
    assert "no value for 1 key: 'absent'" in done.err
    assert "to partition 6" in done.err


def test_a_single_record_follows_the_target_or_else_its_source(logctl: Logctl, name: str, bootstrap: str) -> None:
    for topic in (name, f"{name}-empty"):
        make_topic(logctl, topic, "--partitions", "7")
    write(bootstrap, name, KEYS)
    record = Record(0, 0, b"user1", b"v", ())
    with Client(parse_addresses(bootstrap)) as client:
        for topic, source in ((name, None), (f"{name}-empty", name)):
            placed = place_record(Cluster(client), record, topic, None, PartitionerChoice(), Deadline(30), source)
            assert ({f"user1 {placed.partitions[0]}"}, placed.warning) == (places(logctl, name, "--key", "user1"), "")


def test_a_given_partition_is_obeyed_and_the_other_partitions_of_a_key_are_named(
    logctl: Logctl, name: str, bootstrap: str
) -> None:
    make_topic(logctl, name, "--partitions", "3", "--config", "cleanup.policy=compact")
    produce = "record", "produce", name
    logctl(*produce, "-K", "=", "-p", "2", stdin="a=1\nb=1\n")
    first, second = (json.dumps({"key": "a", "value": None, "partition": number}) + "\n" for number in (0, 2))
    for options, typed in ((("--tombstones", "-p", "0"), "a\nabsent\n"), (("--json",), first)):
        done = logctl(*produce, *options, stdin=typed)
        assert (done.code, "of 1 key" in done.err, "'a' in partition 2" in done.err) == (0, True, True), done.err
    assert places(logctl, name, "--tombstones") == {"a 0", "absent 0"}
    for typed in (first + second, second + first):
        assert "warning" not in logctl(*produce, "--json", stdin=typed).err
    assert "warning" not in logctl(*produce, "--tombstones", "-p", "0", "--no-find-keys", stdin="b\n").err
    with Client(parse_addresses(bootstrap)) as client:
        placement = place_record(
            Cluster(client), Record(0, 0, b"b", None, ()), name, 0, PartitionerChoice(), Deadline(30)
        )
    assert (placement.partitions, "'b' in partition 2" in placement.warning) == ((0,), True)


def test_held_tombstones_keep_their_place_among_values(logctl: Logctl, name: str, bootstrap: str) -> None:
    make_topic(logctl, name, "--partitions", "7", "--config", "cleanup.policy=compact")
    done = logctl("record", "produce", name, "-K", "=", "-Z", "", stdin="a=1\na=\na=2\na=\ninvalid\n")
    assert done.code == 4
    assert logctl("record", "consume", name, "-Z", "-", "--format", "%p%s ").out == "51 5- 52 5- "


def test_latest_says_that_keys_lie_in_several_partitions(logctl: Logctl, name: str) -> None:
    make_topic(logctl, name, "--partitions", "2")
    query = "sql", f'SELECT count(*) FROM latest("{name}")'
    logctl("record", "produce", name, "-K", "=", "-p", "0", stdin="ab=1\nab=2\nc=1\n")
    logctl("record", "produce", name, "-K", "=", "-p", "1", stdin="ba=1\n")
    assert "several partitions" not in logctl(*query).err
    logctl("record", "produce", name, "-K", "=", "-p", "1", stdin="ab=3\n")
    assert "1 key in several partitions" in logctl(*query).err


def test_numbers_are_written_filtered_and_read_back(logctl: Logctl, topic: str) -> None:
    formats = "--key-format", "long", "--value-format", "double"
    assert logctl("record", "produce", topic, "-K", "=", *formats, stdin="42=1.5\n-7=1e10\n").code == 0
    read = "record", "consume", topic, "--format", "%k %s\\n"
    stored = logctl(*read, "--key-format", "hex", "--value-format", "hex").out
    assert stored.split()[:2] == [struct.pack(">q", 42).hex(), struct.pack(">d", 1.5).hex()]
    assert logctl(*read, *formats, "--key", "-7").out == "-7 1.0E10\n"
    rules = "-X", f"logctl.format={topic}:key=long {topic[:2]}*:value=double other:key=int"
    assert logctl(*read, *rules).out == "42 1.5\n-7 1.0E10\n"
    assert logctl(*read, *rules, "-n", "1", "--key-format", "string").out == "\0\0\0\0\0\0\0* 1.5\n"
    assert logctl(*read, *rules, "-X", "logctl.mask=key", "-n", "1").out == "*** 1.5\n"
    exported = logctl("record", "consume", topic, *formats, "-o", "json").out
    assert logctl("record", "produce", topic, "--json", "--as-new", *rules, stdin=exported).code == 0
    assert logctl(*read, "--key-format", "hex", "--value-format", "hex").out == stored * 2
    wrong = logctl(*read, "--key-format", "int", "--value-format", "hex", "-n", "1")
    assert (wrong.code, "needs 4 bytes" in wrong.err) == (4, True)
    wrong = logctl("record", "produce", topic, "--value-format", "int", stdin="2147483648\n")
    assert (wrong.code, "line 1" in wrong.err) == (2, True)


def test_committed_offsets_are_decoded_and_masked(logctl: Logctl, topic: str) -> None:
    logctl("record", "produce", topic, stdin="a\nb\n")
    logctl("record", "consume", topic, "--group", f"of-{topic}")
    read = "record", "consume", "__consumer_offsets", "--decode", "-o", "json", "--search", f"key:$.topic={topic}"
    record = json.loads(logctl(*read).out.splitlines()[-1])
    assert record["key"] == {"type": "OffsetCommit", "group": f"of-{topic}", "topic": topic, "partition": 0}
    assert record["value"]["offset"] == 2
    masked = json.loads(logctl(*read, "-X", "logctl.mask=key:$.group").out.splitlines()[-1])
    assert masked["key"] == record["key"] | {"group": "***"}


def test_a_search_without_a_match_says_what_was_searched(logctl: Logctl, topic: str) -> None:
    logctl("record", "produce", topic, stdin='{"name":"c7"}\n')
    searched = f"""1 record of topic {topic}, from the beginning to the end; searched for the text '"name": "c7"'"""
    assert logctl("record", "consume", topic, "-c", "--search", '"name": "c7"') == (
        0,
        "1\n",
        f"1 match in {searched}\n",
    )
    done = logctl("record", "consume", topic, "--search", "c8 $.id>1")
    assert (done.code, done.out) == (0, "")
    assert "the text 'c8' and $.id > 1" in done.err


def test_keys_and_tombstones_are_written_without_the_right_to_read(tmp_path: Path) -> None:
    authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
    with running_node(
        tmp_path, {"authorizer.class.name": authorizer, "allow.everyone.if.no.acl.found": "true"}
    ) as node:
        at = "-b", node.address
        assert run_command("topic", "create", "t", "--partitions", "6", *at).code == 0
        write(node.address, "t", KEYS)
        grant = "acl", "grant", FIRST_ACL, "--principal", "User:ANONYMOUS", "--operation", "write", "--topic", "t", "-y"
        assert run_command(*grant, *at).code == 0
        (tmp_path / "keys").write_text("user1\n")
        done = run_command("record", "produce", "t", str(tmp_path / "keys"), "-k", "user1", *at)
        assert (done.code, "warning" in done.err) == (0, False), done.err
        done = run_command("record", "produce", "t", str(tmp_path / "keys"), "--tombstones", *at)
        assert (done.code, "needs the read permission" in done.err, "1 record" in done.err) == (0, True, True), done.err


def test_the_console_consumer_takes_the_formatter_of_offsets(logctl: Logctl, topic: str, bootstrap: str) -> None:
    logctl("record", "produce", topic, stdin="a\n")
    logctl("record", "consume", topic, "--group", f"of-{topic}")
    count = logctl("record", "consume", "__consumer_offsets", "--count").out.strip()
    done = run_command(
        *("apache", "kafka-console-consumer", "--topic", "__consumer_offsets", "--from-beginning"),
        *("--formatter", "org.apache.kafka.tools.consumer.OffsetsMessageFormatter", "--max-messages", count),
        *("--command-property", "logctl.mask=key:$.group", "--bootstrap-server", bootstrap),
    )
    assert f'{{"key":{{"type":1,"data":{{"group":"***","topic":"{topic}","partition":0}}}},"value":' in done.out, (
        done.err
    )
