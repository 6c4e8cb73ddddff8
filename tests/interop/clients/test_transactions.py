"""Transactions of six client libraries. The expected results and errors are Apache Kafka's, and hold on both engines.

Java and logctl's client use transaction.version 2 where it is finalized, so they run a second time at level 1.
"""

from __future__ import annotations

import functools
import itertools
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager
from typing import Any, NamedTuple

import pytest
from confluent_kafka import Consumer
from support.allowances import FIRST_ACL
from support.clients.transactional import LAST, LIBRARIES
from support.clients.watermarks import watermarks
from support.clusters.engines import started
from support.command_runner import run_command
from support.fixtures.clients import AT_ONCE
from support.waiting import wait_until

pytestmark = [pytest.mark.on_both, pytest.mark.xdist_group("clients-java")]

MAX_TIMEOUT_MS = 120_000
SHORT_TIMEOUT_MS = 3000
SETTINGS = AT_ONCE | {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "2",
    "transaction.max.timeout.ms": str(MAX_TIMEOUT_MS),
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
}
CASES = ("fenced at send", "fenced at commit", "timed out", "timeout above the maximum", "no ACL")
_JAVA = ("timeout is larger than the maximum", "TransactionalIdAuthorizationException")
_LOGCTL = (
    "fenced (INVALID_PRODUCER_EPOCH)", "fenced (PRODUCER_FENCED)", "TransactionTimedOut", "InvalidTransactionTimeout",
    "TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
)  # fmt: skip
ERRORS = {
    "java": ("InvalidProducerEpochException", "ProducerFencedException", "InvalidTxnStateException", *_JAVA),
    "librdkafka": (
        "with an old epoch", "code=_FENCED", "code=_FENCED", "code=INVALID_TRANSACTION_TIMEOUT",
        "code=TRANSACTIONAL_ID_AUTHORIZATION_FAILED",
    ),
    "kafka-python": (
        "InvalidProducerEpochError", "ProducerFencedError", "ProducerFencedError", "InvalidTransactionTimeoutError",
        "TransactionalIdAuthorizationFailedError",
    ),
    "aiokafka": (*["ProducerFenced"] * 3, "InvalidTransactionTimeout", "TransactionalIdAuthorizationFailed"),
    "sarama": ("code 47:", "code 90:", "code 90:", "code 50:", "code 53:"),
    "logctl": _LOGCTL,
    "java-v1": ("InvalidProducerEpochException", "ProducerFencedException", "ProducerFencedException", *_JAVA),
    "logctl-v1": _LOGCTL,
}  # fmt: skip
"""A part of the library's error in each of the CASES."""

_numbers = itertools.count(1)


class Node(NamedTuple):
    address: str

    def logctl(self, *words: str, stdin: str = "") -> Any:
        done = run_command(*words, "-b", self.address, stdin=stdin.encode())
        assert done.code == 0, done.err
        return done

    def new_topic(self) -> str:
        name = f"topic-{next(_numbers)}"
        self.logctl("topic", "create", name, "--partitions", "2")
        with closing(Consumer({"bootstrap.servers": self.address, "group.id": "unused"})) as consumer:
            for partition in range(2):  # Apache Kafka lists a leader before that broker has opened the log
                watermarks(consumer, name, partition)
        return name

    def state(self, transactional_id: str) -> str:
        return self.logctl("txn", "describe", transactional_id, "-o", "json").json["transactions"][0]["state"]

    def await_state(self, transactional_id: str, state: str) -> None:
        wait_until(lambda: self.state(transactional_id) == state, f"{transactional_id} to be {state}")

    def committed(self, topic: str) -> list[str]:
        return sorted(self.logctl("record", "consume", topic, "--isolation", "read_committed").out.split())

    def offsets(self, group: str) -> list[int]:
        groups = run_command("group", "lag", group, "-o", "json", "-b", self.address)
        rows = [] if groups.code else groups.json["groups"][0]["partitions"]
        return [row["committed"] for row in rows]

    def finalize(self, level: int) -> None:
        def current() -> int:
            return self.logctl("cluster", "info", "-o", "json").json["clusters"][0]["features"]["transaction.version"]

        if current() != level:
            verb = "feature-upgrade" if level > current() else "feature-downgrade"
            self.logctl("cluster", verb, f"transaction.version={level}", "-y")


class Library(NamedTuple):
    """A library and its node. `idle`: a producer, its id and its topic, with a transaction that has a short timeout."""

    name: str
    client: Any
    node: Node
    idle: tuple[Any, str, str]

    def read(self, topic: str, isolation: str) -> list[str]:
        return self.client.read(self.node.address, topic, isolation)

    @contextmanager
    def failing(self, case: str) -> Iterator[None]:
        with pytest.raises(Exception) as caught:  # each library has its own classes
            yield
        assert ERRORS[self.name][CASES.index(case)] in repr(caught.value)


@pytest.fixture(scope="module")
def node(engine: str, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with pytest.MonkeyPatch.context() as patch, started(engine, tmp_path_factory.mktemp(engine), SETTINGS) as running:
        patch.setenv("XDG_STATE_HOME", str(tmp_path_factory.mktemp("state")))
        node = Node(running.address)
        grant = ["--principal", "User:other", "--operation", "all", "--transactional-id", "foreign", "-y"]
        node.logctl("acl", "grant", FIRST_ACL, *grant)
        _create_internal_topics(node)
        yield node


def _create_internal_topics(node: Node) -> None:
    """No case then depends on how long its library waits for a new coordinator."""
    with closing(LIBRARIES["logctl"].producer(node.address, "first", 60_000)) as producer:
        producer.init()
        producer.begin()
        producer.send_offset("first", node.new_topic(), 0)
        producer.commit()


@pytest.fixture(scope="module")
def clients() -> Iterator[Callable[[str], Any]]:
    made: dict[str, Any] = {}
    with ExitStack() as stack:
        yield lambda name: made.get(name) or made.setdefault(name, stack.enter_context(closing(LIBRARIES[name]())))


@pytest.fixture(scope="module")
def idle(node: Node, clients: Callable[[str], Any]) -> Iterator[Callable[[str], tuple[Any, str, str]]]:
    """By library: a producer, its id and its topic, with a transaction that times out while the other cases run."""
    with ExitStack() as stack:

        def open_transaction(variant: str) -> tuple[Any, str, str]:
            name, topic = f"idle-{variant}", node.new_topic()
            client = clients(variant.removesuffix("-v1"))
            producer = stack.enter_context(closing(client.producer(node.address, name, SHORT_TIMEOUT_MS)))
            producer.init()
            write(producer, topic, "expired")
            return producer, name, topic

        yield functools.cache(open_transaction)


@pytest.fixture(scope="module", params=list(ERRORS))
def library(request: pytest.FixtureRequest, node: Node, clients: Callable[[str], Any], idle: Any) -> Library:
    """The idle transactions of all libraries of a level begin together, so that they share one wait."""
    level = _level(request.param)
    node.finalize(level)
    opened = {variant: idle(variant) for variant in ERRORS if _level(variant) == level}
    return Library(request.param, clients(request.param.removesuffix("-v1")), node, opened[request.param])


def _level(variant: str) -> int:
    return 1 if variant.endswith("-v1") else 2


@pytest.fixture
def name() -> str:
    return f"id-{next(_numbers)}"


@pytest.fixture
def topic(node: Node) -> str:
    return node.new_topic()


@pytest.fixture
def start(library: Library, name: str) -> Iterator[Callable[..., Any]]:
    """Makes an initialised producer, by default with the id `name`."""
    with ExitStack() as stack:

        def call(transactional_id: str = name, timeout_ms: int = 60_000) -> Any:
            producer = library.client.producer(library.node.address, transactional_id, timeout_ms)
            stack.enter_context(closing(producer)).init()
            return producer

        yield call


def write(producer: Any, topic: str, *values: str) -> None:
    producer.begin()
    for value in values:
        producer.send(topic, 0, value)


def test_a_commit_covers_all_topics_and_partitions(node: Node, start: Any, name: str, topic: str) -> None:
    producer, second = start(), node.new_topic()
    write(producer, topic, "a")
    producer.send(topic, 1, "b")
    producer.send(second, 1, "c")
    assert (node.state(name), node.committed(topic), node.committed(second)) == ("Ongoing", [], [])
    producer.commit()
    node.await_state(name, "CompleteCommit")
    assert (node.committed(topic), node.committed(second)) == (["a", "b"], ["c"])


def test_only_read_uncommitted_gets_aborted_records(library: Library, start: Any, topic: str) -> None:
    producer = start()
    for value, end in (("first", producer.commit), ("aborted", producer.abort), ("third", producer.commit)):
        write(producer, topic, value)
        end()
    library.node.logctl("record", "produce", topic, "-p", "0", stdin=LAST)
    assert library.read(topic, "read_committed") == ["first", "third"]
    assert library.read(topic, "read_uncommitted") == ["first", "aborted", "third"]


def test_offsets_count_only_with_the_commit(node: Node, start: Any, name: str, topic: str) -> None:
    producer, group = start(), f"group-of-{name}"
    for offset, end, state in ((1, producer.commit, "CompleteCommit"), (2, producer.abort, "CompleteAbort")):
        before = node.offsets(group)
        write(producer, topic, "output")
        producer.send_offset(group, topic, offset)
        assert node.offsets(group) == before
        end()
        node.await_state(name, state)
        assert node.offsets(group) == [1]


@pytest.mark.parametrize("step", ["send", "commit"])
def test_a_second_instance_fences_the_first(library: Library, start: Any, name: str, topic: str, step: str) -> None:
    first = start()
    write(first, topic, "fenced")
    second = start()
    with library.failing(f"fenced at {step}"):
        first.send(topic, 0, "late") if step == "send" else first.commit()
    write(second, topic, "successor")
    second.commit()
    library.node.await_state(name, "CompleteCommit")
    assert library.node.committed(topic) == ["successor"]


def test_a_terminated_producer_cannot_go_on(library: Library, start: Any, name: str, topic: str) -> None:
    """With transaction.version 2 an abort by the coordinator alone would let the producer abort and continue."""
    producer = start()
    write(producer, topic, "terminated")
    library.node.logctl("txn", "terminate", name, "-y")
    with library.failing("fenced at commit"):
        producer.abort()


def test_a_timeout_above_the_maximum_is_refused(library: Library, start: Any) -> None:
    with library.failing("timeout above the maximum"):
        start(timeout_ms=MAX_TIMEOUT_MS + 1)
    start(timeout_ms=MAX_TIMEOUT_MS)


def test_an_id_without_an_acl_is_refused(library: Library, start: Any) -> None:
    with library.failing("no ACL"):
        start("foreign")


def test_a_transaction_is_aborted_at_its_timeout(library: Library) -> None:
    producer, name, topic = library.idle
    library.node.logctl("record", "produce", topic, "-p", "0", stdin="behind")
    library.node.await_state(name, "CompleteAbort")
    with library.failing("timed out"):
        producer.commit()
    assert library.node.committed(topic) == ["behind"]
