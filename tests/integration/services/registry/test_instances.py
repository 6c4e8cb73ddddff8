"""Registry processes on a cluster, with faults."""

from __future__ import annotations

import asyncio
import itertools
import json
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from http.client import HTTPException
from pathlib import Path

import pytest
from support.clusters.engines import Node, started
from support.clusters.node import running_node
from support.clusters.registry import avro_record
from support.clusters.registry_process import NODE_SETTINGS, RegistryProcess
from support.command_runner import run_command
from support.waiting import settles, wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.consuming.group_member import ClassicMembership, GroupMember
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import Range
from logctl.client.producing.producer import ProduceOptions, Producer
from logctl.client.producing.transactions import TransactionalProducer
from logctl.client.routing import Cluster
from logctl.client.topic_table import TableCursor, TableOutdated, TableReader, TableWriter, table_end
from logctl.common.errors import LogctlError, Unreachable
from logctl.services.registry.model.records import Key
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server.topic_store import StoreSettings, TopicStore
from logctl.wire.records import NewRecord

A, AB = avro_record("a"), avro_record("a", "b")


@contextmanager
def connected(node: Node) -> Iterator[Cluster]:
    with Client(parse_addresses(node.address)) as client:
        yield Cluster(client)


def create_topic(node: Node, topic: str, *configs: str, partitions: int = 1) -> None:
    options = [word for config in configs for word in ("--config", config)]
    done = run_command("topic", "create", topic, "--partitions", str(partitions), *options, "-b", node.address, "--yes")
    assert done.code == 0, done


def change_topic(node: Node, *words: str) -> None:
    internal = ("--internal", "--confirm", words[1]) if words[0] == "delete" else ()
    done = run_command("topic", *words, *internal, "-b", node.address, "--yes", "--allow=service-state")
    assert done.code == 0, done


def assert_refuses_writes(node: Node, registry: RegistryProcess, cause: str, hint: str) -> None:
    """In the log, in the response and in `cluster health`."""
    registry.wait_for_log("The schema registry refuses writes")
    wait_until(lambda: cause in registry.client.get("/v1/logctl/status").get("cause", ""), f"the status has {cause!r}")
    refusal = registry.client.send("PUT", "/config", {"compatibility": "FULL"})
    health = run_command("cluster", "health", "registry", "-b", node.address, "--registry", registry.url, "-o", "json")
    assert (refusal.code, health.code, "The schema registry refuses writes" in health.out) == (50001, 1, True), health
    for text in (registry.log, refusal.body["message"], health.out):
        assert (cause in text, hint in text) == (True, True), text


def stored(node: Node, topic: str) -> list[tuple[bytes | None, bytes | None]]:
    with connected(node) as cluster:
        return [(record.key, record.value) for record in TableReader(topic, Deadline(60)).load(cluster)]


def write_as_other_registry(node: Node, topic: str, subject: str, schema_id: int | None) -> None:
    """Write version 1 outside a transaction, as Karapace and Confluent's registry do; without an id, its tombstone."""
    value = None if schema_id is None else json.dumps({"id": schema_id, "schema": avro_record(subject)}).encode()
    with connected(node) as cluster:
        producer = Producer(cluster, topic, ProduceOptions(), now_ms)
        producer.open(Deadline(60))
        producer.add(NewRecord(Key("SCHEMA", subject, 1).encode(), value), 1, 0)
        producer.flush()


@contextmanager
def other_registry(node: Node, group: str) -> Iterator[None]:
    """Keep a member in the group, with the protocol type of Karapace and Confluent's registry."""
    with connected(node) as cluster:
        member = GroupMember(Coordinators(cluster), group, ClassicMembership("sr", "v0", "sr-1", 300_000))
        wait_until(lambda: member.join(Deadline(60)) and member.metadata.member_id, "the other registry has joined")
        try:
            yield
        finally:
            member.leave(Deadline(60))


def dry_run(node: Node, topic: str, *options: str) -> tuple[int, list[tuple[str, str, str]]]:
    """Returns the exit code, and the severity, kind and name of each problem but the default level."""
    done = run_command(
        "service", "registry", "run", "--dry-run", "--topic", topic, "-b", node.address, "-o", "json", *options
    )
    problems = [problem for problem in done.json["problems"] if problem["kind"] != "default-level"]
    return done.code, [(problem["severity"], problem["kind"], problem["name"]) for problem in problems]


class Registrations:
    """Threads that register new schemas at all instances, and keep each answer."""

    def __init__(self, instances: list[RegistryProcess]) -> None:
        self.answered: dict[str, int] = {}
        self._numbers = itertools.count()
        self._stopping = threading.Event()
        self._pool = ThreadPoolExecutor(2 * len(instances))
        self._work = [self._pool.submit(self._register, instance) for instance in 2 * instances]

    def _register(self, instance: RegistryProcess) -> None:
        while not self._stopping.wait(0.01):
            number = next(self._numbers)
            schema = avro_record(f"f{number}")
            with suppress(OSError, HTTPException):
                reply = instance.client.send("POST", f"/subjects/s{number % 5}/versions", {"schema": schema})
                assert reply.status in (200, 500), reply
                if reply.status == 200:
                    self.answered[schema] = reply.body["id"]

    def await_more(self) -> None:
        count = len(self.answered) + 20
        wait_until(lambda: len(self.answered) >= count or any(work.done() for work in self._work), "registrations")

    def __enter__(self) -> Registrations:
        return self

    def __exit__(self, *_: object) -> None:
        self._stopping.set()
        self._pool.shutdown()
        for work in self._work:
            work.result()


def test_kills_and_pauses_lose_no_answered_schema_and_give_no_id_twice(node: Node, topic: str, tmp_path: Path) -> None:
    options = ("--topic", topic, "--session-timeout", "2s")
    with (
        RegistryProcess(tmp_path, node.address, *options) as first,
        RegistryProcess(tmp_path, node.address, *options) as second,
    ):
        with Registrations([first, second]) as registrations:
            for fault, repair in (("pause", "resume"), ("kill", "start"), ("pause", "resume")):
                registrations.await_more()
                writer, other = (first, second) if first.is_writer else (second, first)
                getattr(writer, fault)()
                try:
                    wait_until(lambda other=other: other.is_writer, "the other instance is the writer")
                    registrations.await_more()
                finally:
                    getattr(writer, repair)()
                wait_until(lambda: first.is_writer != second.is_writer, "one instance is the writer")
            registrations.await_more()
        answered = registrations.answered
        assert len(set(answered.values())) == len(answered) >= 140
        for instance in (first, second):
            listed = lambda instance=instance: {(s["schema"], s["id"]) for s in instance.client.get("/schemas")}  # noqa: E731
            settles(lambda listed=listed: answered.items() - listed(), set())
            instance.stop()
    # A tombstone revokes a write that a kill has aborted.
    versions = [json.loads(value) for key, value in stored(node, topic) if b"SCHEMA" in key and value is not None]
    assert len({v["id"] for v in versions}) == len({(v["subject"], v["version"]) for v in versions}) == len(versions)


def test_a_new_writer_fences_the_old_one_without_any_timeout(node: Node, topic: str) -> None:
    create_topic(node, topic, "cleanup.policy=compact")
    with connected(node) as cluster:
        old = TableWriter(cluster, topic, topic, Deadline(60))
        old.write([(b"a", b"1")])
        new = TableWriter(cluster, topic, topic, Deadline(60))
        with pytest.raises(LogctlError, match="fenced"):
            old.write([(b"b", b"old")])
        new.write([(b"b", b"new")])
    settles(lambda: stored(node, topic), [(b"a", b"1"), (b"b", b"new")])


def test_an_id_is_not_given_again_after_deletion_compaction_and_restart(node: Node, topic: str, tmp_path: Path) -> None:
    create_topic(node, topic, "cleanup.policy=compact", "segment.ms=50", "min.cleanable.dirty.ratio=0")
    with RegistryProcess(tmp_path, node.address, "--topic", topic, "--session-timeout", "60s") as registry:
        client = registry.client
        assert [client.register("kept", A), client.register("gone", AB)] == [1, 2]
        client.call("DELETE", "/subjects/gone")
        client.call("DELETE", "/subjects/gone?permanent=true")

        def is_compacted() -> bool:
            client.call("PUT", "/config", {"compatibility": "FULL"})  # a write rolls the segment
            return not any(b"gone" in (value or b"") for _, value in stored(node, topic))

        wait_until(is_compacted, "compaction removes the deleted schema", timeout_s=120)
        registry.kill()
        registry.start()
        assert client.register("new", avro_record("c")) == 3


def test_another_registry_can_take_the_topic_after_a_kill(node: Node, topic: str, tmp_path: Path) -> None:
    """Karapace waits for a record at the last offset, and Confluent's registry applies aborted records."""
    with RegistryProcess(tmp_path, node.address, "--topic", topic) as registry, connected(node) as cluster:
        registry.client.register("s", A)
        registry.kill()
        *_, last = TableReader(topic, Deadline(60)).load(cluster)
        assert (last.offset + 1, last.value) == (table_end(cluster, topic, Deadline(60)), b"{}")
        transactions = TransactionalProducer(cluster, f"logctl-registry-{topic}", ProduceOptions(), now_ms, 60_000)
        transactions.init(Deadline(60))
        producer = transactions.topic(topic, Deadline(60))
        transactions.begin()
        producer.add(NewRecord(Key("SCHEMA", "s", 1).encode(), None), 1, 0)
        producer.add(NewRecord(Key("SCHEMA", "t", 1).encode(), json.dumps({"id": 2, "schema": AB}).encode()), 2, 0)
        transactions.flush()
        registry.start()
        assert registry.client.register("u", avro_record("c")) == 3
        cursor, held = TableCursor(topic, committed=False), Range(0, table_end(cluster, topic, Deadline(60)))
        uncommitted = RegistryState()
        for records in cursor.read(cluster, held, held.end, 60, lambda: None):
            for record in records or ():
                uncommitted.apply(record.key, record.value)
    assert {schema_id: holders[0].subject for schema_id, holders in uncommitted.by_id.items()} == {1: "s", 3: "u"}


def test_damaged_records_do_not_stop_the_start(node: Node, topic: str, tmp_path: Path) -> None:
    create_topic(node, topic, "cleanup.policy=compact")
    key = b'{"subject": "s", "version": 1, "magic": 1, "keytype": "SCHEMA"}'
    value = json.dumps({"subject": "s", "version": 1, "id": 7, "schema": json.dumps(json.loads(A))}).encode()
    with connected(node) as cluster:
        TableWriter(cluster, topic, topic, Deadline(60)).write([(b"\xff", b"{"), (key, value), (b"{}", b'{"id":9}')])
    wait_until(lambda: stored(node, topic), "the records can be read")
    with RegistryProcess(tmp_path, node.address, "--topic", topic) as registry:
        assert f"Loaded topic {topic} (schemas: 1, subjects: 1, skipped records: 2)" in registry.log
        assert [registry.client.register("s", A), registry.client.register("s", AB)] == [7, 10]


@pytest.mark.parametrize(
    ("partitions", "policy", "message"),
    [(2, "compact", "has 2 partitions"), (1, "compact,delete", "retention would delete its records")],
)
def test_an_unsuitable_topic_is_refused(
    node: Node, topic: str, tmp_path: Path, partitions: int, policy: str, message: str
) -> None:
    create_topic(node, topic, f"cleanup.policy={policy}", partitions=partitions)
    registry = RegistryProcess(tmp_path, node.address, "--topic", topic)
    with pytest.raises(AssertionError, match=message):
        registry.start()
    assert " is ready" not in registry.log


def test_reads_go_on_while_the_cluster_is_away_and_a_write_waits_for_it(tmp_path: Path) -> None:
    with running_node(tmp_path, NODE_SETTINGS) as node, RegistryProcess(tmp_path, node.address) as registry:
        client = registry.client
        client.register("s", A)
        node.kill()
        assert (client.get("/subjects"), client.get("/schemas/ids/1")["schema"]) == (["s"], A)
        assert client.register("s", f" {A}") == 1
        assert client.send("GET", "/schemas/ids/2").code == 50001
        with ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(client.register, "s", AB)
            node.start()
            assert waiting.result() == 2
        change_topic(node, "delete", "_schemas")
        assert_refuses_writes(node, registry, "topic _schemas was deleted", "logctl schema export")
        create_topic(node, "_schemas", "cleanup.policy=compact")
        assert_refuses_writes(node, registry, "was deleted and created again", "logctl schema export")
        assert client.get("/subjects/s/versions") == [1, 2]
        registry.stop()
        assert stored(node, "_schemas") == []
        registry.start()
        assert "Schema ids start at 1 again" in registry.log


def test_a_changed_or_trimmed_topic_refuses_writes_and_the_next_start(node: Node, topic: str, tmp_path: Path) -> None:
    with RegistryProcess(tmp_path, node.address, "--topic", topic) as registry:
        registry.client.register("s", A)
        change_topic(node, "alter", topic, "--config", "cleanup.policy=delete")
        assert_refuses_writes(node, registry, "has cleanup.policy=delete", "cleanup.policy=compact")
        change_topic(node, "trim", topic, "--to-latest")
        change_topic(node, "alter", topic, "--config", "cleanup.policy=compact")
        assert_refuses_writes(node, registry, "was trimmed", "logctl schema export")
        assert registry.client.get("/subjects") == ["s"]
        registry.stop()
        with pytest.raises(AssertionError, match="would reuse these ids for different schemas"):
            registry.start()


def test_a_topic_with_only_foreign_records_is_not_written(node: Node, topic: str, tmp_path: Path) -> None:
    create_topic(node, topic, "cleanup.policy=compact")
    with connected(node) as cluster:
        TableWriter(cluster, topic, topic, Deadline(60)).write([(b"k", b"v")])
    wait_until(lambda: stored(node, topic), "the record can be read")
    with pytest.raises(AssertionError, match="but none of them is a schema registry record"):
        RegistryProcess(tmp_path, node.address, "--topic", topic).__enter__().kill()
    assert stored(node, topic) == [(b"k", b"v")]


def test_instances_apply_the_writers_level_and_share_its_status(node: Node, topic: str, tmp_path: Path) -> None:
    options = ("--topic", topic, "--session-timeout", "60s")
    with (
        RegistryProcess(tmp_path, node.address, *options) as writer,
        RegistryProcess(tmp_path, node.address, *options, "--compatibility", "NONE") as other,
    ):
        assert other.client.get("/config") == {"compatibilityLevel": "BACKWARD"}
        assert "--compatibility BACKWARD, which applies instead of this instance's NONE" in other.log
        settles(lambda: other.client.get("/v1/logctl/status"), {"writable": True})
        writer.kill()
        assert f"{writer.url} did not report its status" in other.client.get("/v1/logctl/status")["cause"]
        change_topic(node, "alter", topic, "--partitions", "2", "--allow=keys-split")
        assert_refuses_writes(node, other, "has 2 partitions", "logctl schema export")


def test_nothing_is_written_while_another_kind_of_registry_has_the_group(
    node: Node, topic: str, tmp_path: Path
) -> None:
    with ExitStack() as other:
        other.enter_context(other_registry(node, topic))
        with RegistryProcess(tmp_path, node.address, "--topic", topic, "--group", topic) as registry:
            refusal = registry.client.send("POST", "/subjects/s/versions", {"schema": A})
            assert (refusal.code, "not a logctl registry" in refusal.body["message"]) == (50004, True)
            assert (registry.client.get("/subjects"), stored(node, topic)) == ([], [])
            other.close()
            registry.wait_for_log("This instance is elected to handle the registry's writes")
            assert registry.client.register("s", A) == 1


def test_a_registry_in_another_group_stops_all_writes_while_it_runs(node: Node, topic: str, tmp_path: Path) -> None:
    create_topic(node, topic, "cleanup.policy=compact")
    write_as_other_registry(node, topic, "a", 1)
    with ExitStack() as other:
        other.enter_context(other_registry(node, "karapace"))
        assert dry_run(node, topic) == (1, [("error", "other-registry", "karapace")])
        with RegistryProcess(tmp_path, node.address, "--topic", topic) as registry:
            assert_refuses_writes(node, registry, "group karapace", "--unrelated-group karapace")
            write_as_other_registry(node, topic, "b", 2)
            assert (registry.client.get("/subjects"), len(stored(node, topic))) == (["a", "b"], 2)
            other.close()
            assert registry.client.register("c", AB) == 3
            with other_registry(node, "returned"):
                refusal = registry.client.send("POST", "/subjects/e/versions", {"schema": avro_record("e")})
                assert (refusal.code, "group returned" in str(refusal.body)) == (50001, True)
                write_as_other_registry(node, topic, "d", 4)
                assert_refuses_writes(node, registry, "another program wrote", "--dry-run")
            assert registry.client.register("e", avro_record("e")) == 5
            assert registry.client.get("/v1/logctl/status") == {"writable": True}
            write_as_other_registry(node, topic, "f", 5)
            registry.wait_for_log("id 5 was given to different schemas: e:1, f:1")
            health = run_command("cluster", "health", "registry", "-b", node.address, "--registry", registry.url)
            assert (health.code, "e:1" in health.out, "f:1" in health.out) == (1, True, True), health


def test_an_unrelated_registry_stops_no_write_but_a_foreign_record_does(node: Node, topic: str, tmp_path: Path) -> None:
    options = ("--topic", topic, "--unrelated-group", "team")
    with other_registry(node, "team"):
        assert dry_run(node, topic) == (0, [("warning", "topic-missing", topic)])
        with RegistryProcess(tmp_path, node.address, "--topic", topic) as registry:
            registry.wait_for_log("--unrelated-group team")
            assert registry.client.register("a", A) == 1
        assert dry_run(node, topic) == (0, [("warning", "other-registry", "team")])
        write_as_other_registry(node, topic, "b", 2)
        assert (dry_run(node, topic)[0], dry_run(node, topic, *options[2:])) == (1, (0, []))
        with RegistryProcess(tmp_path, node.address, *options) as registry:
            assert registry.client.register("c", AB) == 3
            write_as_other_registry(node, topic, "d", 4)
            assert_refuses_writes(node, registry, "another program wrote", "restart")


def test_writes_go_on_when_the_groups_cannot_be_listed(node: Node, topic: str, monkeypatch: pytest.MonkeyPatch) -> None:
    create_topic(node, topic, "cleanup.policy=compact")
    write_as_other_registry(node, topic, "a", 1)
    listings = []

    def fail(*arguments: object) -> None:
        listings.append(arguments)
        raise Unreachable("no broker answers")

    async def write_twice() -> None:
        store = TopicStore(
            StoreSettings(topic, topic, 10), "http://a", lambda: Client(parse_addresses(node.address)), print
        )
        store.start()
        try:
            assert await store.until(lambda: store.is_writer, 60)
            await store.begin()
            monkeypatch.setattr("logctl.services.registry.server.topic_store.running_registries", fail)
            for subject in "bc":
                await store.begin()
                await store.append([(Key("MODE", subject).encode(), b'{"mode":"READONLY"}')])
            assert (list(store.state.modes), len(listings) <= 1) == (["b", "c"], True)
        finally:
            await store.close()

    asyncio.run(write_twice())


def test_a_dry_run_names_the_ids_that_another_registry_deleted(node: Node, topic: str) -> None:
    create_topic(node, topic, "cleanup.policy=compact")
    for subject, schema_id in (("a", 1), ("b", 2), ("b", None), ("compacted", None)):
        write_as_other_registry(node, topic, subject, schema_id)
    assert dry_run(node, topic) == (0, [("warning", "deleted-id", "id 2"), ("warning", "deleted-id", topic)])


def test_a_cluster_without_transactions_fails_the_dry_run_and_is_not_writable(tmp_path: Path) -> None:
    setting = "transaction.state.log.replication.factor"
    with started("logctl", tmp_path, {**NODE_SETTINGS, setting: "3"}) as node:
        assert dry_run(node, "t") == (1, [("error", "broker-setting", setting), ("warning", "topic-missing", "t")])

        async def problem_of_new_leader() -> LogctlError | None:
            store = TopicStore(
                StoreSettings("t", "g", 10), "http://a", lambda: Client(parse_addresses(node.address)), print
            )
            store.start()
            try:
                assert await store.until(lambda: store.is_writer, 60)
                return store.problem
            finally:
                await store.close()

        assert asyncio.run(problem_of_new_leader()) is not None


def test_a_dry_run_names_the_problems_of_a_topic_and_writes_nothing(node: Node, topic: str) -> None:
    words = ("service", "registry", "run", "--dry-run", "--topic", topic, "--group", topic, "-b", node.address)
    missing = run_command(*words, "-o", "json")
    assert (missing.code, [problem["kind"] for problem in missing.json["problems"]]) == (0, ["topic-missing"])
    create_topic(node, topic, "cleanup.policy=delete", partitions=2)
    values = {"broken": b'{"id":1,"schema":"{"}', ":.team:orders": b'{"id":5,"schema":"{}"}', "cut": b'{"id":7,"sch'}
    entries = [(Key("SCHEMA", subject, 1).encode(), value) for subject, value in values.items()]
    with connected(node) as cluster:
        writer = TableWriter(cluster, topic, topic, Deadline(60))
        writer.cover_marker(writer.write(entries), NewRecord(Key("NOOP").encode(), b"{}"))
        with other_registry(node, topic):
            end, checked = table_end(cluster, topic, Deadline(60)), run_command(*words, "-o", "json")
        assert (checked.code, checked.json["next_id"], table_end(cluster, topic, Deadline(60))) == (1, 8, end)
    assert [(problem["severity"], problem["kind"], problem["name"]) for problem in checked.json["problems"]] == [
        ("error", "partitions", topic),
        ("error", "topic-setting", topic),
        ("error", "context", ":.team:orders"),
        ("error", "skipped-record", "offset 2"),
        ("error", "other-registry", topic),
        ("error", "unparsable", "broken:1"),
        ("warning", "default-level", topic),
    ]
    assert run_command(*words, "--detach").code == run_command("service", "registry", "run", "-o", "json").code == 2


def test_a_reader_that_may_have_missed_tombstones_must_load_again(node: Node, topic: str) -> None:
    create_topic(node, topic, "cleanup.policy=compact", "delete.retention.ms=3600000")
    now_s = [0.0]
    reader = TableReader(topic, Deadline(60), clock=lambda: now_s[0])
    with connected(node) as cluster:
        assert list(reader.load(cluster)) == []
        now_s[0] = 3601.0
        with pytest.raises(TableOutdated, match=r"delete\.retention\.ms"):
            reader.follow(cluster, lambda records, position: pytest.fail("the reader went on"))
