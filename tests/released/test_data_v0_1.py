"""The current code opens the data of release 0.1; `v0.1/write_data.py` lists it."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

import pytest
from confluent_kafka import Consumer, TopicPartition
from released.archives import Opened, opened

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.wire import errors
from logctl.wire.messages.produce import PartitionProduceData, ProduceRequest, TopicProduceData
from logctl.wire.records import NewRecord, build_batch

RELEASE = "v0.1"
ONE, THREE = "127.0.0.1:9590", "127.0.0.1:9591"
"""Where the clusters were made: their ports are in nodes.json, in the metadata log, in contexts and in the journal."""

PATTERN: Final = "names are taken literally; a pattern needs --matching, so that nothing is deleted by mistake"
ASKED: Final = "what cannot be taken back is asked about wherever it is done; -y goes ahead"
UNKNOWN: Final = "a name that does not exist is reported, where nothing was found and nothing was said"
GUARDED: Final = "a context's guard also applies with -b, and asks before the cluster can refuse"
CORRECTED: Final = {
    "config set --topic gzip no.such.setting=1": (5, GUARDED),
    "topic create new --replication-factor 3": (5, GUARDED),
    "topic create new --exit-code": (2, "without --dry-run it made the change that it was to look for"),
    "topic delete gz* --dry-run": (2, PATTERN),
    "group delete mov* --dry-run": (1, PATTERN),
    "topic add-partitions zstd 4": (5, ASKED),
    "config set --topic snappy retention.ms=1000": (5, ASKED),
    "config append --topic lz4 cleanup.policy=compact": (5, ASKED),
    "config unset --topic gzip no.such.setting": (1, UNKNOWN),
    "group list --state lost": (2, UNKNOWN),
}
"""Lines that end otherwise than they did, on purpose: the exit code, and why."""


@pytest.fixture(scope="module")
def one(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Opened]:
    with opened(RELEASE, tmp_path_factory.mktemp("one"), "one", ONE, "--port", "9590") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def three(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Opened]:
    with opened(RELEASE, tmp_path_factory.mktemp("three"), "three", THREE) as cluster:
        yield cluster


pytestmark = [pytest.mark.integration, pytest.mark.xdist_group("released-data")]


@pytest.fixture(params=["one", "three"])
def either(request: pytest.FixtureRequest) -> Opened:
    cluster: Opened = request.getfixturevalue(request.param)
    return cluster


# -- what is there -----------------------------------------------------------------------------------------------------


def test_records_and_listings_are_those_of_the_release(either: Opened) -> None:
    assert sum(len(answer.get("records", ())) for answer in either.released().values()) >= 1000
    assert not either.changed_answers()


def test_commands_end_with_the_exit_codes_they_had(one: Opened) -> None:
    released = json.loads((one.folder / "exit_codes.json").read_bytes())
    today = {line: one.run(*line.split()).code for line in released}
    assert today == {**released, **{line: code for line, (code, _) in CORRECTED.items()}}
    assert all(released[line] != code for line, (code, _) in CORRECTED.items()), "nothing was corrected there"


def test_a_deleted_topic_stays_deleted(one: Opened) -> None:
    assert "deleted" not in one("topic", "list", "-o", "name").splitlines()


# -- going on ----------------------------------------------------------------------------------------------------------


def test_an_idempotent_producer_goes_on_where_it_was(one: Opened) -> None:
    """Its last batch again is recognised, a gap is refused, and what comes next is taken."""
    [producer] = one.before["producers"]["producers"]
    identity = {"producer_id": producer["producer_id"], "producer_epoch": producer["producer_epoch"]}
    assert producer["last_sequence"] == 2
    sent = [_produce(one, "idempotent", base_sequence=sequence, **identity) for sequence in (0, 9, 3)]
    assert sent == [(errors.NONE, 0), (errors.OUT_OF_ORDER_SEQUENCE_NUMBER, -1), (errors.NONE, 3)]


def _produce(cluster: Opened, topic: str, **identity: int) -> tuple[int, int]:
    """Three records as one batch; answers error code and base offset."""
    records = build_batch([NewRecord(None, text, (), 0) for text in (b"one", b"two", b"three")], **identity)
    deadline = Deadline(10)
    with Client(parse_addresses(cluster.address), "test") as client:
        told = Cluster(client)
        told.refresh(deadline, (topic,))
        data = TopicProduceData(
            name=topic,
            topic_id=told.topic_ids[topic],
            partition_data=[PartitionProduceData(index=0, records=records)],
        )
        request = ProduceRequest(acks=-1, timeout_ms=5000, topic_data=[data])
        response = client.ask(parse_addresses(cluster.address)[0], request, deadline)
    [found] = response.responses[0].partition_responses
    return found.error_code, found.base_offset


def test_records_are_added_behind_those_that_are_there(either: Opened) -> None:
    for codec in ("gzip", "snappy", "lz4", "zstd"):
        before = _ends(either)[f"{codec}-0"]
        either("record", "produce", codec, "-p", "0", "-z", codec, stdin=b"new\n")
        assert _ends(either)[f"{codec}-0"] == before + 1
        assert either("record", "consume", codec, "-p", "0", "--from", "-1") == "new\n"


def _ends(cluster: Opened) -> dict[str, int]:
    return {item["name"]: item["latest"] for item in cluster.json("record", "offsets")["partitions"]}


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_a_group_goes_on_at_its_offset_and_commits(either: Opened, protocol: str) -> None:
    settings = {"bootstrap.servers": either.address, "group.id": protocol, "group.protocol": protocol}
    consumer = Consumer({**settings, "enable.auto.commit": False, "auto.offset.reset": "error"})
    place = TopicPartition("none", 0)
    try:
        [committed] = consumer.committed([place], timeout=10)
        assert (committed.offset, committed.metadata) == (7, "seven")
        consumer.subscribe(["none"])
        offsets = {}
        while 0 not in offsets:
            message = consumer.poll(30)
            assert message is not None, "no record within 30 s"
            if message.error() is None:
                offsets.setdefault(message.partition(), message.offset())
        assert offsets[0] == 7
        consumer.commit(offsets=[TopicPartition("none", 0, 8)], asynchronous=False)
        assert consumer.committed([place], timeout=10)[0].offset == 8
    finally:
        consumer.close()


# -- what an operator keeps --------------------------------------------------------------------------------------------


def _plan(cluster: Opened, command: str, about: str) -> str:
    plans = cluster.before["journal"]["plans"]
    [name] = [plan["name"] for plan in plans if plan["command"] == command and about in plan["title"]]
    return str(name)


def test_an_interrupted_change_is_resumed(one: Opened) -> None:
    one("audit", "resume", _plan(one, "logctl topic create", "interrupted"), "-y")
    assert "interrupted" in one("topic", "list", "-o", "name").splitlines()


def test_a_change_is_undone(one: Opened) -> None:
    assert _settings(one, "gzip") == {"retention.ms": "-1", "segment.ms": "3600000"}
    one("audit", "undo", _plan(one, "logctl config set", "gzip"), "-y")
    assert _settings(one, "gzip") == {"retention.ms": "-1"}


def _settings(cluster: Opened, topic: str) -> Any:
    return cluster.json("topic", "describe", topic)["topics"][0]["configs"]


def test_a_plan_is_carried_out(one: Opened) -> None:
    one("topic", "create", "--plan", str(one.folder / "plan.json"), "-y")
    [topic] = one.json("topic", "describe", "planned")["topics"]
    assert (len(topic["partitions"]), topic["configs"]) == (3, {"retention.ms": "-1"})


def test_a_state_file_is_applied_and_changes_only_what_is_new(one: Opened) -> None:
    report = one.json("state", "apply", str(one.folder / "state.yaml"), "-y")
    assert [change["name"] for change in report["changes"]] == ["declared"]


def test_a_context_leads_to_its_cluster(one: Opened) -> None:
    assert "shapes" in one("topic", "list", "-C", "one", "-o", "name", bootstrap=False).splitlines()
    assert "shapes" in one("topic", "list", "-o", "name", bootstrap=False).splitlines(), "it is the current one"


# -- three nodes -------------------------------------------------------------------------------------------------------


def test_all_three_nodes_are_back_with_their_replicas(three: Opened) -> None:
    """One of them was killed."""
    three("cluster", "health", "--wait", "--timeout", "60s")
    [topic] = three.json("topic", "describe", "zstd")["topics"]
    assert [sorted(partition["isr"]) for partition in topic["partitions"]] == [[1, 2, 3]] * 2
