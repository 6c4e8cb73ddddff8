"""`record consume --share-group` and kafka-console-share-consumer: what they acknowledge, and what they leave."""

from __future__ import annotations

import json
import select
import signal
import socket
import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest
from support.allowances import FIRST_ACL
from support.clusters.engines import started
from support.clusters.share_settings import ONE_STATE_REPLICA, QUICK_SHARES
from support.fixtures.cli import CommandResult, Logctl, command, environment, lines, make_topic, run_in_process

from logctl.cli.record.share_reading import FetchSize

OPEN_UNLESS_DENIED = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
COUNTS = ("--format", r"%s:%d\n")


@pytest.fixture(scope="module")
def bootstrap(engine: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    settings = QUICK_SHARES | ONE_STATE_REPLICA | OPEN_UNLESS_DENIED
    with started(engine, tmp_path_factory.mktemp("shares"), settings) as node:
        yield node.address


class Queue:
    """A topic, and a share group of the same name that starts at the first record."""

    def __init__(self, logctl: Logctl, name: str, *settings: str) -> None:
        self.logctl, self.name = logctl, make_topic(logctl, name)
        done = logctl("config", "set", "--group", name, "share.auto.offset.reset=earliest", *settings, "-y")
        assert done.code == 0, done.err
        self.words = "record", "consume", name, "--share-group", name

    def add(self, values: Any, *flags: str) -> None:
        assert self.logctl("record", "produce", self.name, *flags, stdin=lines(values)).code == 0

    def consume(self, *flags: str) -> CommandResult:
        return self.logctl(*self.words, *flags)

    def take(self, count: int, *flags: str) -> list[str]:
        """Waits for that many records, and returns each as VALUE:DELIVERY-COUNT."""
        done = self.consume("-n", str(count), "--idle", "30s", *COUNTS, *flags)
        assert done.code == 0, done.err
        return sorted(done.out.split())


@pytest.fixture
def queue(logctl: Logctl, name: str) -> Queue:
    return Queue(logctl, name)


Spawn = Callable[..., "subprocess.Popen[bytes]"]


@pytest.fixture
def spawn(bootstrap: str) -> Iterator[Spawn]:
    """Starts a command, by default with a pipe that the test reads without a buffer."""
    with ExitStack() as at_the_end:

        def start(*words: str, stdout: Any = subprocess.PIPE) -> subprocess.Popen[bytes]:
            pipes = {"stdout": stdout, "stderr": subprocess.PIPE, "bufsize": 0}
            process = at_the_end.enter_context(subprocess.Popen(command(*words), env=environment(bootstrap), **pipes))
            at_the_end.callback(process.kill)
            return process

        yield start


def wait_for_output(process: subprocess.Popen[bytes]) -> None:
    assert select.select([process.stdout], [], [], 60)[0]


def test_each_record_is_printed_once_and_a_limit_uses_no_delivery_of_the_others(queue: Queue) -> None:
    queue.add("abcdefgh")
    assert [queue.take(1) for _ in range(6)] == [[f"{value}:1"] for value in "abcdef"]
    assert queue.consume(*COUNTS) == (0, "g:1\nh:1\n", "")
    done = queue.consume("-n", "1")
    assert (done.code, done.out) == (0, "")
    assert "--follow" in done.err


def test_several_topics_and_partitions_are_read_to_their_ends(queue: Queue, logctl: Logctl) -> None:
    other = make_topic(logctl, f"{queue.name}-more", "--partitions", "3")
    queue.add(["first"])
    keyed = lines([f"{number}:{number}" for number in range(1500)])
    assert logctl("record", "produce", other, "--key-separator", ":", stdin=keyed).code == 0
    assert sorted(queue.consume(other).out.split()) == sorted(["first", *map(str, range(1500))])


def test_a_release_uses_one_delivery_and_a_rejected_record_does_not_return(queue: Queue) -> None:
    queue.add("abc")
    assert queue.consume("--release", *COUNTS) == (0, "a:1\nb:1\nc:1\n", "")
    assert queue.take(3, "--reject") == ["a:2", "b:2", "c:2"]
    queue.add("d")
    assert queue.take(5, "--release") == ["d:1", "d:2", "d:3", "d:4", "d:5"]
    queue.add("e")
    assert queue.take(1) == ["e:1"]


def test_the_delivery_count_is_in_json_and_csv_and_the_json_can_be_produced(queue: Queue) -> None:
    queue.add("a")
    line = queue.consume("-n", "1", "--follow", "-o", "json").out
    assert json.loads(line)["delivery_count"] == 1
    queue.add([line.strip()], "--json", "--as-new")
    titles, cells = (row.split(",") for row in queue.consume("-n", "1", "--follow", "-o", "csv").out.splitlines())
    assert dict(zip(titles, cells, strict=True)).items() >= {"value": "a", "delivery_count": "1"}.items()


def test_the_markers_of_transactions_do_not_stay_unfinished(queue: Queue) -> None:
    for value in "ab":
        queue.add(value, "--transactional-id", queue.name)
    queue.add("c")
    assert queue.take(3) == ["a:1", "b:1", "c:1"]
    assert queue.consume() == (0, "", "")


def test_only_undecodable_records_are_rejected(queue: Queue) -> None:
    queue.add(["odd", "AB"])
    done = queue.consume("-n", "2", "--follow", "--value-format", "short", "--reject-message-on-error")
    assert (done.code, done.out) == (4, "16706\n")
    assert queue.consume() == (0, "", "")


def test_a_new_group_starts_at_the_end_and_the_hint_brings_the_older_records(logctl: Logctl, topic: str) -> None:
    assert logctl("record", "produce", topic, stdin="old\n").code == 0
    words = "record", "consume", topic, "--share-group", topic
    done = logctl(*words)
    assert (done.code, done.out) == (0, "")
    assert "share.auto.offset.reset=earliest" in done.err
    assert logctl(*done.err.split("`")[1].split()[1:], "-y").code == 0
    assert logctl(*words, "-n", "1", "--follow") == (0, "old\n", "")


def test_empty_partitions_without_a_start_offset_are_named_and_the_hint_resets_no_other(
    logctl: Logctl, name: str
) -> None:
    topic = make_topic(logctl, name, "--partitions", "3")
    words = "record", "consume", topic, "--share-group", topic
    assert f"--topic {topic} --to-earliest" in logctl(*words).err
    assert logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y").code == 0
    assert logctl("topic", "alter", topic, "--partitions", "5", "-y").code == 0
    assert f"--topic {topic}:3,4 --to-earliest" in logctl(*words).err


# -- outputs that fail or block ----------------------------------------------------------------------------------------


def test_a_reader_that_takes_all_that_the_pipe_holds_gets_one_record_at_a_time(queue: Queue, spawn: Spawn) -> None:
    queue.add("abcdefgh")
    process = spawn(*queue.words, "--follow")
    assert process.stdout is not None
    assert process.stderr is not None
    assert [process.stdout.read(4096) for _ in range(4)] == [b"a\n", b"b\n", b"c\n", b"d\n"]
    wait_for_output(process)
    process.stdout.close()
    assert process.wait(60) == 0
    assert b"4 records accepted" in process.stderr.read()
    assert [entry[0] for entry in queue.take(4)] == list("efgh")


@pytest.mark.parametrize("taken", ["a", "abc"])
def test_a_unix_socket_accepts_only_what_was_read(queue: Queue, spawn: Spawn, taken: str) -> None:
    queue.add("abcdef")
    writer, reader = socket.socketpair()
    with writer, reader:
        process = spawn(*queue.words, "--follow", stdout=writer)
        reader.settimeout(60)
        assert [reader.recv(4096) for _ in taken] == [f"{value}\n".encode() for value in taken]
        assert reader.recv(1, socket.MSG_PEEK)
    notes = process.communicate(timeout=60)[1]
    assert (process.returncode, b"socket" in notes) == (0, False)
    assert taken + "".join(entry[0] for entry in queue.take(6 - len(taken))) == "abcdef"


def test_a_tcp_socket_is_said_to_accept_what_is_written(queue: Queue, spawn: Spawn) -> None:
    queue.add("a")
    with socket.create_server(("127.0.0.1", 0)) as server, socket.create_connection(server.getsockname()) as writer:
        notes = spawn(*queue.words, "-n", "1", "--follow", stdout=writer).communicate(timeout=60)[1]
    assert b"accepted once they are written" in notes


def test_a_fetch_grows_only_while_the_output_is_quick() -> None:
    size, sizes = FetchSize(), []
    for record_s in (0, 0.3, 0.1, 0, 0, 0, 0, 0.05):
        size.note_output(size.records, size.records * record_s)
        sizes.append(size.records)
    assert sizes == [1, 1, 1, 1, 2, 4, 8, 1]


def test_a_record_that_was_unread_at_its_delivery_limit_is_named(logctl: Logctl, name: str, spawn: Spawn) -> None:
    queue = Queue(logctl, name, "share.delivery.count.limit=2")
    queue.add("ab")
    assert queue.take(1, "--release") == ["a:1"]
    process = spawn(*queue.words, "--follow")
    assert process.stdout is not None
    assert process.stderr is not None
    wait_for_output(process)
    process.stdout.close()
    notes = process.stderr.read().decode()
    assert all(words in notes for words in ("1 record at the delivery limit", "archived", f"{name}:0 offset 0"))
    assert "released" not in notes
    assert queue.take(1) == ["b:1"]


def test_a_record_that_was_given_up_shows_in_lag_and_health(logctl: Logctl, name: str, engine: str) -> None:
    for limit in (2, 3):
        preview = logctl("config", "set", "--group", name, f"share.delivery.count.limit={limit}", "--dry-run")
        assert ("even if no worker began them" in " ".join(preview.out.split())) == (limit == 2)
    queue = Queue(logctl, name, "share.delivery.count.limit=2")
    queue.add("a")
    assert queue.take(1, "--release") + queue.take(1, "--release") == ["a:1", "a:2"]
    [group] = json.loads(logctl("group", "lag", name, "-o", "json").out)["groups"]
    is_reported = engine != "apache"
    assert group["share"]["given_up"] == (1 if is_reported else None)
    assert (f"at {name}:0 offset 0" in group["reason"]) == is_reported
    assert (f"Group {name} has given up records" in logctl("cluster", "health", "-o", "json").out) == is_reported


def test_a_pipe_that_is_never_read_reports_the_used_delivery(queue: Queue, spawn: Spawn) -> None:
    queue.add("a")
    process = spawn(*queue.words, "--follow")
    assert process.stdout is not None
    assert process.stderr is not None
    wait_for_output(process)
    process.stdout.close()
    notes = process.stderr.read().decode()
    assert all(words in notes for words in ("0 records accepted", "1 record released", "1 of 5", ":0 offset 0"))
    assert queue.take(1) == ["a:2"]


@pytest.mark.parametrize(
    "words",
    [
        "record consume {name} --share-group {name}",
        "record consume {name} --group {name}-other",
        "apache kafka-console-consumer.sh --bootstrap-server {bootstrap} --topic {name} --group other --timeout-ms 1",
    ],
)
def test_a_member_refuses_a_closed_stdout(queue: Queue, bootstrap: str, words: str) -> None:
    queue.add("a")
    closed = ["bash", "-c", '"$@" >&-', "bash", *command(*words.format(name=queue.name, bootstrap=bootstrap).split())]
    done = subprocess.run(closed, env=environment(bootstrap), capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == (1 if words.startswith("apache") else 2)
    assert "stdout is closed" in done.stderr
    assert queue.take(1) == ["a:1"]


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_releases_a_record_that_blocks_the_output(queue: Queue, spawn: Spawn, number: int) -> None:
    queue.add(["x" * 200_000])
    process = spawn(*queue.words, "--follow")
    wait_for_output(process)
    process.send_signal(number)
    assert process.wait(60) == 130
    assert queue.take(1) == ["x" * 200_000 + ":2"]


def test_a_full_disk_accepts_nothing(queue: Queue, spawn: Spawn) -> None:
    queue.add("ab")
    with open("/dev/full", "wb") as full:
        assert spawn(*queue.words, "--follow", stdout=full).wait(60) == 1
    assert queue.take(2) == ["a:2", "b:1"]


def test_locks_are_renewed_while_the_output_blocks_and_a_lost_lock_is_reported(
    logctl: Logctl, name: str, spawn: Spawn
) -> None:
    """The longer lock, which cannot be renewed, tells when the shorter lock would have expired."""
    renewed = Queue(logctl, f"{name}-a", "share.record.lock.duration.ms=4500")
    expiring = Queue(logctl, f"{name}-b", "share.record.lock.duration.ms=5000", "share.renew.acknowledge.enable=false")
    processes = []
    for queue in (renewed, expiring):
        queue.add("a")
        processes.append(spawn(*queue.words, "-n", "1", "--follow"))
        wait_for_output(processes[-1])
    assert expiring.take(1, "--release") == ["a:2"]

    assert (processes[0].communicate(timeout=60), processes[0].returncode) == ((b"a\n", b""), 0)
    out, err = processes[1].communicate(timeout=60)
    assert (out, processes[1].returncode) == (b"a\n", 1)
    assert b"offset 0: written, but not acknowledged" in err
    assert b"INVALID_RECORD_STATE" in err


# -- refusals ----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("flags", "advice"),
    [
        ("--from beginning", "share.auto.offset.reset"),
        ("--from-beginning", "group reset"),
        ("--offsets 0:1-2", "group reset"),
        ("--to 5", "-n"),
        ("--partition 0", "leave out"),
        ("--isolation read_uncommitted", "share.isolation.level"),
        ("--group other", "either"),
        ("--count", "group lag"),
        *((flags, "leave out") for flags in ("--key a", "--key-regex a", "--grep a", "--header a", "--search a")),
        ("--tombstones", "leave out"),
        ("--release --reject", "--reject"),
        ("--reject-undecodable", "--decode"),
    ],
)
def test_an_option_that_cannot_work_is_refused_with_advice(logctl: Logctl, flags: str, advice: str) -> None:
    done = logctl("record", "consume", "jobs", "--share-group", "workers", *flags.split())
    assert done.code == 2
    assert flags.split()[0] in done.err
    assert advice in done.err


@pytest.mark.parametrize("flags", ["--release", "--reject", "--reject-undecodable", "--format %d"])
def test_an_option_for_share_groups_needs_a_share_group(logctl: Logctl, flags: str) -> None:
    done = logctl("record", "consume", "jobs", *flags.split())
    assert done.code == 2
    assert "--share-group" in done.err


def test_a_member_needs_only_the_right_to_read_and_a_denied_acknowledgement_is_reported(
    logctl: Logctl, topic: str, spawn: Spawn
) -> None:
    def allow_reading(principal: str, *resource: str) -> None:
        done = logctl("acl", "grant", FIRST_ACL, "--allow-principal", principal, "--operation", "read", *resource, "-y")
        assert done.code == 0, done.err

    words = "record", "consume", topic, "--share-group", topic
    assert logctl("record", "produce", topic, stdin="old\n").code == 0
    allow_reading("User:ANONYMOUS", "--group", topic)
    assert "unless its share.auto.offset.reset" in logctl(*words).err
    assert logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y").code == 0
    process = spawn(*words, "-n", "1", "--follow")
    wait_for_output(process)
    allow_reading("User:other", "--topic", topic)
    assert (process.communicate(timeout=60)[0], process.returncode) == (b"old\n", 8)


def test_a_consumer_group_cannot_be_joined(logctl: Logctl, topic: str) -> None:
    assert logctl("group", "reset", topic, "--topic", topic, "--to-earliest", "-y").code == 0
    done = logctl("record", "consume", topic, "--share-group", topic)
    assert done.code == 1
    assert "GROUP_ID_NOT_FOUND" in done.err


def test_a_cluster_without_share_groups_names_the_remedy(engine: str, tmp_path: Path) -> None:
    with started(engine, tmp_path) as node:
        disabled = run_in_process("cluster", "feature-disable", "share.version", "-y", bootstrap=node.address)
        assert disabled.code == 0, disabled.err
        done = run_in_process("record", "consume", "jobs", "--share-group", "workers", bootstrap=node.address)
    assert done.code == 1
    assert "feature-upgrade share.version=2" in done.err


# -- Apache Kafka's script ---------------------------------------------------------------------------------------------


def test_the_script_prints_deliveries_and_stops_at_or_rejects_what_it_cannot_read(queue: Queue, bootstrap: str) -> None:
    queue.add(["AB", "odd", "CD"])

    def script(*flags: str) -> CommandResult:
        return queue.logctl(
            *("apache", "kafka-console-share-consumer.sh", "--bootstrap-server", bootstrap),
            *("--topic", queue.name, "--group", queue.name, "--timeout-ms", "30000"),
            *("--value-deserializer", "org.apache.kafka.common.serialization.ShortDeserializer", *flags),
        )

    done = script("--formatter-property", "print.delivery=true")
    assert (done.code, done.out) == (1, "Delivery:1\t16706\n")
    done = script("--reject-message-on-error", "--max-messages", "2")
    assert (done.code, done.out) == (0, "17220\n")
    assert done.err.endswith("Processed a total of 2 messages\n")
    assert queue.consume() == (0, "", "")
    assert script("--command-property", "auto.offset.reset=earliest").code == 1
