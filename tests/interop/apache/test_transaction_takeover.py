"""logctl and Apache Kafka take turns on one directory, and each finishes the transactions that the other has begun."""

from __future__ import annotations

from contextlib import closing, contextmanager

from support.clients.transaction_requests import RawProducer
from support.clusters.two_engines import Shared
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest

CASES = [(ending, version_2) for ending in ("commit", "abort", "fence") for version_2 in (False, True)]


class Case:
    """A transactional id with its own topic and group."""

    def __init__(self, ending, version_2):
        name = f"{ending}-{version_2}"
        self.producer = RawProducer(None, name, name)
        self.ending, self.protocol = ending, {"version_2": version_2}
        self.identity = None
        self.values, self.offset = [], -1

    def connect(self, client):
        producer = self.producer
        producer.ask = client.ask
        client.ask(CreateTopicsRequest(topics=[CreatableTopic(producer.topic, 1, 1)]), 7)
        wait_until(lambda: not producer.fetch(0).error_code, "the topic")
        wait_until(lambda: producer.offset() not in ("NOT_COORDINATOR", "COORDINATOR_LOAD_IN_PROGRESS"), "the group")
        wait_until(lambda: producer.describe().error_code in (0, 105), "the transaction coordinator")

    def init(self):
        outcomes = []
        wait_until(lambda: outcomes.append(self.producer.init()) or outcomes[-1].error == "NONE", "a producer id")
        self.identity = outcomes[-1].identity

    def begin(self, number):
        producer = self.producer
        if not self.protocol["version_2"]:
            assert producer.add(self.identity, 0) == producer.add_offsets(self.identity) == "NONE"
        assert producer.produce(self.identity, 0, b"%d" % number, **self.protocol) == "NONE"
        assert producer.commit_offset(self.identity, number, **self.protocol) == "NONE"

    def finish(self, number):
        producer = self.producer
        assert (producer.describe().transaction_state, producer.committed(0)) == ("Ongoing", self.values)
        assert producer.offset() == "UNSTABLE_OFFSET_COMMIT"
        assert producer.produce(self.identity, 0, b"later", **self.protocol) == "NONE"
        if self.ending == "fence":
            self.init()
        else:
            outcome = producer.end(self.identity, commit=self.ending == "commit", **self.protocol)
            assert outcome.error == "NONE"
            self.identity = outcome.identity if self.protocol["version_2"] else self.identity
        if self.ending == "commit":
            self.values, self.offset = [*self.values, b"%d" % number, b"later"], number
        wait_until(lambda: "Prepare" not in producer.describe().transaction_state, "the markers")
        fetched = producer.fetch(0)
        assert fetched.last_stable_offset == fetched.high_watermark
        assert (producer.committed(0), producer.offset()) == (self.values, self.offset)


@contextmanager
def connected(engine, cases):
    with engine as node, closing(Client(node.port)) as client:
        for key_type in (0, 1):
            client.ask(FindCoordinatorRequest(key_type=key_type, coordinator_keys=["any"]), 4)
        for case in cases:
            case.connect(client)
        yield


def test_open_transactions_go_from_logctl_to_apache_kafka_and_back(tmp_path):
    shared = Shared(tmp_path, {"transaction.state.log.num.partitions": "2"})
    cases = [Case(*case) for case in CASES]
    with connected(shared.ours(), cases):
        for case in cases:
            case.init()
            case.begin(1)
    with connected(shared.apache(), cases):
        for case in cases:
            case.finish(1)
            case.begin(2)
    assert not shared.apache_complaints()
    with connected(shared.ours(), cases):
        for case in cases:
            case.finish(2)
