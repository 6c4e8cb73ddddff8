"""Random sequences of transactional requests, valid or not, get the same responses from logctl and Apache Kafka.

LOGCTL_TRANSACTION_SEEDS=500 runs more sequences.
"""

from __future__ import annotations

import os
from contextlib import ExitStack, closing
from random import Random

import pytest
from support.clients.transaction_requests import NEW, Identity, Outcome, RawProducer, name_of
from support.clusters.apache import apache_node
from support.clusters.engines import started
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest
from logctl.wire.messages.list_transactions import ListTransactionsRequest

pytestmark = pytest.mark.xdist_group("transaction-protocol")

SEEDS = int(os.environ.get("LOGCTL_TRANSACTION_SEEDS", "12"))
STEPS = 40
SETTINGS = {"transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1"}
TEMPORARY = ("CONCURRENT_TRANSACTIONS", "COORDINATOR_LOAD_IN_PROGRESS", "NOT_COORDINATOR", "NOT_ENOUGH_REPLICAS")


@pytest.fixture(scope="module")
def engines(tmp_path_factory):
    """A connection to each engine, whose coordinators are loaded."""
    with ExitStack() as stack:
        ours = stack.enter_context(started("logctl", tmp_path_factory.mktemp("logctl"), SETTINGS))
        apache = stack.enter_context(apache_node(tmp_path_factory.mktemp("apache"), SETTINGS, heap="256m"))
        clients = [stack.enter_context(closing(Client(node.port))) for node in (ours, apache)]
        for client in clients:
            for key_type in (0, 1):
                client.ask(FindCoordinatorRequest(key_type=key_type, coordinator_keys=["first"]), 4)
            producer = RawProducer(client.ask, "first", "first")
            wait_until(lambda producer=producer: producer.init().error == "NONE", "the transaction coordinator")
            wait_until(lambda producer=producer: producer.offset() == -1, "the group coordinator")
        yield clients


class Run:
    """One transactional id on one engine. `identities` are all that the coordinator has given, the newest last."""

    def __init__(self, client, name):
        client.ask(CreateTopicsRequest(topics=[CreatableTopic(name, 2, 1)]), 7)
        self.producer = RawProducer(client.ask, name, name)
        wait_until(lambda: not any(self.producer.fetch(number).error_code for number in (0, 1)), "the topic")
        self.identities = [self.producer.init().identity]

    def take(self, method, age, *arguments, **options):
        """Send a request with the identity of that age (None: without one); the response, and the state after it."""
        identity = NEW if age is None else self.identities[max(-1 - age, -len(self.identities))]
        responses = []

        def is_final():
            responses.append(getattr(self.producer, method)(identity, *arguments, **options))
            return getattr(responses[-1], "error", responses[-1]) not in TEMPORARY

        wait_until(is_final, f"a final response to {method}")
        wait_until(lambda: "Prepare" not in self.producer.describe().transaction_state, "the markers")
        response = responses[-1]
        if isinstance(response, Outcome):
            if response.identity not in (NEW, self.identities[-1]):
                self.identities.append(response.identity)
            response = response.error, response.identity.epoch
        return response, self.state()

    def state(self):
        described = self.producer.describe()
        partitions = sorted((topic.topic, number) for topic in described.topics for number in topic.partitions)
        has_started = described.transaction_start_time_ms >= 0
        fetched = [self.producer.fetch(number) for number in (0, 1)]
        return {
            "transaction": (described.transaction_state, described.producer_epoch, partitions, has_started),
            "offsets": [(partition.high_watermark, partition.last_stable_offset) for partition in fetched],
            "records": [self.producer.committed(number) for number in (0, 1)],
            "group": self.producer.offset(),
        }


def random_step(random, version_2, number, is_ongoing):
    """Mostly with the newest identity, sometimes with that of a zombie."""
    age = random.choices((0, 1, 2), (8, 2, 1))[0]
    partition, protocol = random.randrange(2), {"version_2": version_2}
    steps = [
        (4, "produce", age, (partition, b"%d" % number), {**protocol, "version": random.choice((7, 11))}),
        (2, "commit_offset", age, (number,), {**protocol, "version": random.choice((0, 3, 4))}),
        (3, "end", age, (), {**protocol, "commit": random.random() < 0.6, "version": random.choice((1, 4))}),
        (0.5, "init", None, (), {"version": random.choice((1, 5))}),
        # Apache Kafka aborts the successor's transaction before it refuses a zombie's InitProducerId; logctl does not.
        (0.7, "init", 0 if is_ongoing else age, (), {"version": random.choice((3, 5))}),
        (0 if version_2 else 3, "add", age, (partition,), {"version": random.choice((1, 3))}),
        (0 if version_2 else 1.5, "add_offsets", age, (), {"version": random.choice((1, 4))}),
    ]
    return random.choices(steps, [step[0] for step in steps])[0][1:]


@pytest.mark.parametrize("version_2", [False, True], ids=["older protocol", "version 2"])
def test_random_requests_get_the_responses_of_apache_kafka(engines, version_2):
    for seed in range(SEEDS):
        ours, apache = (Run(client, f"random-{version_2}-{seed}") for client in engines)
        random, history = Random(seed), []
        for number in range(STEPS):
            is_ongoing = ours.producer.describe().transaction_state == "Ongoing"
            method, age, arguments, options = step = random_step(random, version_2, number, is_ongoing)
            expected = apache.take(method, age, *arguments, **options)
            history.append(f"{step}: {expected[0]} {expected[1]['transaction']}")
            assert ours.take(method, age, *arguments, **options) == expected, f"seed {seed}:\n" + "\n".join(history)


def test_invalid_requests_get_the_errors_of_apache_kafka(engines):
    def errors_of(client):
        run = Run(client, "invalid")
        producer, identity = run.producer, run.identities[0]
        stranger, missing = Identity(identity.producer_id + 1, 0), RawProducer(client.ask, "invalid", "missing")
        unknown, empty = RawProducer(client.ask, "unknown", "invalid"), RawProducer(client.ask, "", "invalid")
        anonymous = RawProducer(client.ask, None, "invalid")
        return {
            "timeouts": [producer.init(timeout_ms=timeout_ms) for timeout_ms in (0, -1, 900_001)],
            "half an identity": producer.init(Identity(identity.producer_id, -1)),
            "empty id": (empty.init(), empty.add(identity, 0), empty.end(identity, commit=True), empty.describe()),
            "unknown id": (unknown.add(identity, 0), unknown.produce(identity, 0), unknown.describe()),
            "no id": anonymous.produce(identity, 0),
            "other producer": (producer.init(stranger), producer.add(stranger, 0), producer.end(stranger, commit=True)),
            "other producer writes": (producer.produce(stranger, 0), producer.commit_offset(stranger, 1)),
            "missing": (missing.add(identity, 0), producer.add(identity, 9), missing.commit_offset(identity, 1)),
            "internal": RawProducer(client.ask, "invalid", "__consumer_offsets").add(identity, 0),
            "first sequence": producer.produce(identity, 0, version_2=True, sequence=3),
            "unknown member": producer.commit_offset(identity, 1, version_2=True, member=(3, "member")),
            "write": producer.produce(identity, 1, version_2=True),
            "late marker": producer.write_marker(identity, 1, commit=True, transaction_version=2),
            "marker": producer.write_marker(identity, 1, commit=False, coordinator_epoch=5),
            "old coordinator": producer.write_marker(identity, 1, commit=False, coordinator_epoch=4),
            "marker of nothing": missing.write_marker(identity, 0, commit=False),
        }

    ours, apache = map(errors_of, engines)
    assert ours == apache


@pytest.mark.parametrize(
    "filters",
    [
        {"transactional_id_pattern": r"list\W.*"},
        {"transactional_id_pattern": r"list[ :]\pL+", "state_filters": ["Ongoing", "ongoing", "Dead"]},
        {"transactional_id_pattern": "list.*", "duration_filter": 3_600_000},
        {"transactional_id_pattern": "list.*", "producer_id_filters": [-5]},
        {"transactional_id_pattern": "list("},
    ],
    ids=str,
)
def test_transactions_are_listed_as_by_apache_kafka(engines, filters):
    def listed(client):
        for name in ("list:größe", "list one", "list-2"):
            producer = RawProducer(client.ask, name, "first")
            wait_until(lambda producer=producer: producer.init().error == "NONE", "the earlier transaction to end")
        producer = RawProducer(client.ask, "list:größe", "first")
        assert producer.add_offsets(producer.init().identity) == "NONE"
        response = client.ask(ListTransactionsRequest(**filters), 2)
        states = sorted((state.transactional_id, state.transaction_state) for state in response.transaction_states)
        return name_of(response.error_code), response.unknown_state_filters, states

    ours, apache = map(listed, engines)
    assert ours == apache
