"""A broker for test suites: in a child process or a thread, several at once, with nothing left behind."""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import tempfile
import textwrap
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, ResourceType
from support.ports import free_port
from support.waiting import wait_until

from logctl.common.errors import LogctlError, OperationFailed, Unreachable, UsageError
from logctl.embedded import MODES, Node


@pytest.fixture(autouse=True)
def tmpdir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Path]:
    """A temporary directory of the test's own, and empty at its end."""
    folder = tmp_path / "tmp"
    folder.mkdir()
    monkeypatch.setattr(tempfile, "tempdir", str(folder))
    yield folder
    assert list(folder.iterdir()) == []


@pytest.fixture(params=MODES)
def mode(request: pytest.FixtureRequest) -> str:
    return str(request.param)


def produce(node: Node, topic: str, *values: bytes) -> None:
    producer = Producer({"bootstrap.servers": node.bootstrap_servers})
    for value in values:
        producer.produce(topic, value)
    assert producer.flush(30) == 0


def consumer(node: Node, topic: str, group: str = "readers") -> Consumer:
    settings = {"bootstrap.servers": node.bootstrap_servers, "group.id": group, "auto.offset.reset": "earliest"}
    reader = Consumer(settings)
    reader.subscribe([topic])
    return reader


def read(reader: Consumer, count: int) -> list[bytes]:
    return [message.value() or b"" for message in reader.consume(count, timeout=30)]


def topics(node: Node) -> set[str]:
    return set(AdminClient({"bootstrap.servers": node.bootstrap_servers}).list_topics(timeout=30).topics)


def groups(node: Node) -> list[str]:
    admin = AdminClient({"bootstrap.servers": node.bootstrap_servers})
    return [group.group_id for group in admin.list_consumer_groups(request_timeout=30).result().valid]


# -- normal use ------------------------------------------------------------------------------------------------------


def test_a_consumer_under_test_meets_a_real_broker(mode: str) -> None:
    with Node(mode=mode) as node:
        topic = node.create_topic(partitions=1)
        produce(node, topic, b"one", b"two")
        with closing(consumer(node, topic)) as reader:
            assert read(reader, 2) == [b"one", b"two"]
        assert f"Ready at {node.bootstrap_servers}" in node.node_log
    assert f"Created topic {topic} with 1 partition on this node" in node.node_log


def test_several_nodes_are_independent() -> None:
    with Node() as first, Node(mode="thread") as second, Node(mode="thread") as third:
        nodes = (first, second, third)
        assert len({node.bootstrap_servers for node in nodes}) == 3
        for number, node in enumerate(nodes):
            node.create_topic(f"topic-{number}")
        assert [topics(node) for node in nodes] == [{"topic-0"}, {"topic-1"}, {"topic-2"}]


def test_settings_have_apaches_names(mode: str) -> None:
    settings = {"num.partitions": 3, "auto.create.topics.enable": False}
    with Node(mode=mode, settings=settings) as node:
        topic = node.create_topic(partitions=-1, configs={"retention.ms": 60000})
        found = AdminClient({"bootstrap.servers": node.bootstrap_servers}).list_topics(timeout=30)
        assert len(found.topics[topic].partitions) == 3


def test_a_node_that_is_started_again_is_a_new_one(mode: str) -> None:
    node = Node(mode=mode)
    for _ in range(2):
        node.start()
        assert topics(node) == set()
        node.create_topic("orders")
        node.stop()
    node.stop()
    assert repr(node) == "<logctl.embedded.Node, not running>"


# -- reset -----------------------------------------------------------------------------------------------------------


def test_reset_removes_topics_records_and_offsets(mode: str) -> None:
    with Node(mode=mode) as node:
        for values in ([b"one", b"two"], [b"three"]):
            node.create_topic("orders")
            produce(node, "orders", *values)
            with closing(consumer(node, "orders")) as reader:
                assert read(reader, len(values)) == values
                reader.commit(asynchronous=False)
            node.reset()
            assert topics(node) == set()
            assert groups(node) == []


def test_reset_removes_an_open_transaction_and_new_ones_commit(mode: str) -> None:
    with Node(mode=mode) as node:
        for value in (b"before", b"after"):
            node.create_topic("orders")
            producer = Producer({"bootstrap.servers": node.bootstrap_servers, "transactional.id": "shop"})
            producer.init_transactions(30)
            producer.begin_transaction()
            producer.produce("orders", value)
            producer.commit_transaction(30)
            producer.begin_transaction()
            producer.produce("orders", b"open")
            assert producer.flush(30) == 0
            with closing(consumer(node, "orders")) as reader:
                assert read(reader, 1) == [value]
            del producer  # leaves its transaction open; a running producer would create the coordinator's topic again
            node.reset()
            assert topics(node) == set()


def test_reset_removes_active_members() -> None:
    with Node() as node:
        node.create_topic("orders")
        produce(node, "orders", b"one")
        with closing(consumer(node, "orders")) as reader:
            assert read(reader, 1) == [b"one"]
            reader.commit(asynchronous=False)
            assert groups(node) == ["readers"]
            node.reset()
            node.create_topic("orders")
        committed = {"bootstrap.servers": node.bootstrap_servers, "group.id": "readers"}
        with closing(Consumer(committed)) as reader:
            assert reader.committed([TopicPartition("orders", 0)], timeout=30)[0].offset < 0


def test_reset_restores_changed_settings(mode: str) -> None:
    with Node(mode=mode) as node:
        admin = AdminClient({"bootstrap.servers": node.bootstrap_servers})
        entry = ConfigEntry("message.max.bytes", "4321", incremental_operation=AlterConfigOpType.SET)
        [answer] = admin.incremental_alter_configs(
            [ConfigResource(ResourceType.BROKER, "1", incremental_configs=[entry])]
        ).values()
        answer.result(30)
        assert message_max_bytes(node) == "4321"
        node.reset()
        assert message_max_bytes(node) == "1048588"
        node.reset()


def message_max_bytes(node: Node) -> str | None:
    admin = AdminClient({"bootstrap.servers": node.bootstrap_servers})
    [answer] = admin.describe_configs([ConfigResource(ResourceType.BROKER, "1")]).values()
    value = answer.result(30)["message.max.bytes"].value
    return str(value) if value is not None else None


# -- starts that fail ------------------------------------------------------------------------------------------------


def test_an_unknown_setting_is_reported_with_its_place(mode: str) -> None:
    with pytest.raises(UsageError, match=r"settings\['num.partition'\]: there is no setting 'num.partition'"):
        Node(mode=mode, settings={"num.partition": 3}).start()


def test_a_malformed_listener_host_is_reported(mode: str) -> None:
    with pytest.raises(UsageError, match=r"cannot listen on a\.\.invalid:0") as caught:
        Node(mode=mode, settings={"listeners": "PLAINTEXT://a..invalid:0"}).start()
    assert "that its host is an address of this machine" in caught.value.hint


@pytest.fixture(scope="module")
def port() -> int:
    """Reserved before `tmpdir` replaces the temporary directory, which holds the reservations."""
    return free_port()


def test_two_listeners_with_one_port_are_reported(mode: str, port: int) -> None:
    settings = {
        "listeners": f"PLAINTEXT://127.0.0.1:{port},OTHER://127.0.0.1:{port}",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT",
    }
    with pytest.raises(UsageError) as caught:
        Node(mode=mode, settings=settings).start()
    assert "two listeners of this node have the same port" in caught.value.hint


def test_a_port_in_use_is_reported_with_the_log(mode: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(UsageError) as caught:
            Node(mode=mode, port=port).start()
    message = str(caught.value)
    reason = f"cannot listen on 127.0.0.1:{port}: Address already in use"
    assert f"the logctl.embedded node did not start: {reason}" in message
    assert "\nthe last lines of the node's log:\n" in message
    assert "Node 1 of cluster" in message


def test_a_mode_that_does_not_exist_is_refused() -> None:
    with pytest.raises(UsageError, match="must be 'process' or 'thread', not 'container'"):
        Node(mode="container")


def test_a_refused_topic_is_reported(mode: str) -> None:
    with Node(mode=mode) as node:
        node.create_topic("orders")
        with pytest.raises(OperationFailed, match="topic orders: TOPIC_ALREADY_EXISTS"):
            node.create_topic("orders")
        with pytest.raises(LogctlError, match="topic oders: UNKNOWN_TOPIC_OR_PARTITION"):
            node.delete_topic("oders")


def test_a_killed_node_is_reported_with_its_log() -> None:
    with Node() as node:
        os.kill(pid_of(node), signal.SIGKILL)
        with pytest.raises(Unreachable, match=r"the logctl\.embedded node does not answer: [\s\S]+ Ready at 127"):
            wait_until(lambda: node.create_topic() and False, "the node to be gone")


def pid_of(node: Node) -> int:
    [line] = [line for line in node.node_log.splitlines() if " is starting as process " in line]
    return int(line.rpartition(" ")[2])


# -- nothing is left behind ------------------------------------------------------------------------------------------


def test_a_failing_test_leaves_nothing(mode: str, tmpdir: Path) -> None:
    seen = []

    def failing() -> None:
        with Node(mode=mode) as node:
            seen.append(pid_of(node))
            print(1 / 0)

    with pytest.raises(ZeroDivisionError):
        failing()
    assert list(tmpdir.iterdir()) == []
    assert mode == "thread" or not alive(seen[0])


def test_a_node_that_is_dropped_ends(mode: str, tmpdir: Path) -> None:
    node = Node(mode=mode).start()
    pid = pid_of(node)
    del node
    assert list(tmpdir.iterdir()) == []
    assert mode == "thread" or not alive(pid)


def test_a_copy_of_the_process_leaves_the_node_alone(mode: str, tmpdir: Path) -> None:
    code = """
        import os, sys
        node = Node(mode=mode).start()
        if os.fork() == 0:
            sys.exit(0)
        os.wait()
        node.create_topic()
    """
    assert ending(in_another_interpreter(code, mode, tmpdir)) == 0


@pytest.mark.parametrize("last_words", ["sys.exit(3)", "1 / 0", "pass", "os.kill(os.getpid(), signal.SIGINT)"])
def test_a_node_ends_with_the_interpreter(mode: str, tmpdir: Path, last_words: str) -> None:
    done = in_another_interpreter(f"node = Node(mode=mode).start(); report(node)\n{last_words}", mode, tmpdir)
    pid = int(reported(done))
    done.wait(60)
    assert not alive(pid)
    assert list(tmpdir.iterdir()) == []


def test_a_child_ends_when_its_parent_is_killed(tmpdir: Path) -> None:
    parent = in_another_interpreter("node = Node().start(); report(node); signal.pause()", "process", tmpdir)
    pid = int(reported(parent))
    parent.kill()
    parent.wait()
    wait_until(lambda: not alive(pid), "the node to notice")
    wait_until(lambda: list(tmpdir.iterdir()) == [], "its data to go")


def test_data_of_a_killed_thread_node_is_removed_at_the_next_start(tmpdir: Path) -> None:
    parent = in_another_interpreter("node = Node(mode=mode).start(); report(node); signal.pause()", "thread", tmpdir)
    reported(parent)
    parent.kill()
    parent.wait()
    assert len(list(tmpdir.iterdir())) == 1
    Node().start().stop()
    assert list(tmpdir.iterdir()) == []


def test_a_node_in_a_thread_leaves_the_process_as_it_was(tmpdir: Path) -> None:
    code = """
        import gc, resource
        before = gc.get_threshold(), gc.get_freeze_count(), resource.getrlimit(resource.RLIMIT_NOFILE)
        handlers = [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)]
        with Node(mode=mode):
            import asyncio.sslproto
            assert asyncio.sslproto.ssl is not None
        assert before == (gc.get_threshold(), gc.get_freeze_count(), resource.getrlimit(resource.RLIMIT_NOFILE))
        assert handlers == [signal.getsignal(number) for number in (signal.SIGINT, signal.SIGTERM)]
    """
    assert ending(in_another_interpreter(code, "thread", tmpdir)) == 0


def in_another_interpreter(code: str, mode: str, tmpdir: Path) -> subprocess.Popen[str]:
    before = f"""
        import os, signal, sys
        from logctl.embedded import Node
        mode = {mode!r}
        def report(node):
            line = next(line for line in node.node_log.splitlines() if " is starting as process " in line)
            print(line.rpartition(" ")[2], flush=True)
    """
    program = textwrap.dedent(before) + textwrap.dedent(code)
    environment = {**os.environ, "TMPDIR": str(tmpdir)}
    return subprocess.Popen([sys.executable, "-c", program], stdout=subprocess.PIPE, text=True, env=environment)


def ending(process: subprocess.Popen[str]) -> int:
    """Its exit code."""
    process.communicate(timeout=60)
    return process.returncode


def reported(process: subprocess.Popen[str]) -> str:
    with process.stdout as out:  # type: ignore[union-attr]
        return out.readline()


def alive(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return False
    return True


@pytest.mark.parametrize("mode", MODES)
def test_a_node_starts_in_a_program_with_more_than_1024_open_files(mode: str) -> None:
    """select() refuses a descriptor above 1023."""
    program = f"""
        import os, resource
        from logctl.embedded import Node
        resource.setrlimit(resource.RLIMIT_NOFILE, (2048, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))
        descriptors = [os.open(os.devnull, os.O_RDONLY) for _ in range(1024)]
        with Node(mode={mode!r}) as node:
            node.reset()
    """
    ended = subprocess.run([sys.executable, "-c", textwrap.dedent(program)], capture_output=True, text=True)
    assert ended.returncode == 0, ended.stderr
