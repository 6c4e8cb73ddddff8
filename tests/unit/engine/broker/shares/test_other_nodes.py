"""What a broker sends when the share coordinator or the dead-letter topic is on another node, whose answers the tests
script."""

from __future__ import annotations

import pytest
from support.fakes.in_memory_broker import InMemoryBroker
from support.fakes.share_state_node import ACKNOWLEDGED, STATE_TOPIC

from logctl.engine.broker.shares import dead_letters
from logctl.engine.broker.shares.state import client
from logctl.engine.broker.shares.state.messages import requests_in, response_message
from logctl.engine.broker.shares.state.model import SharePartitionKey, StateAnswer, StateApi, StateWrite
from logctl.engine.controller.image import ResourceType
from logctl.wire import errors
from logctl.wire.messages.produce import PartitionProduceResponse, ProduceResponse, TopicProduceResponse
from logctl.wire.records import iter_records


class Sender(InMemoryBroker):
    """Node 2 leads the state topic and dlq.jobs. `sent` has the node, the message and the callback of each request."""

    def __post_init__(self):
        super().__post_init__()
        self.sent, self.outcomes = [], []
        self.metadata.clock = lambda: self.now_ms
        self.broker.send_to_node = lambda node_id, lane, message, done, _: self.sent.append((node_id, message, done))
        self.key = SharePartitionKey("jobs", self.create("orders", 2).topic_id, 0)
        self.create(STATE_TOPIC, leader=2)
        self.create("dlq.jobs", leader=2, errors_deadletterqueue_group_enable="true")
        group = {(ResourceType.GROUP, "jobs"): {"errors.deadletterqueue.topic.name": "dlq.jobs"}}
        self.metadata.image = self.metadata.image._replace(configs={**self.metadata.image.configs, **group})
        self.broker.groups.start(self.metadata.image, 1, self.now_ms)

    def take(self, after_ms=0):
        """The one request that is sent by then."""
        self.wait(after_ms)
        [request], self.sent = self.sent, []
        return request

    def wait(self, duration_ms):
        self.now_ms += duration_ms
        self.broker.share_state.tick(self.now_ms)
        self.broker.dead_letters.tick(self.now_ms)
        self.waiting.settle(self.now_ms)

    def store(self, offset, key=None):
        change = StateWrite(1, 0, -1, 0, [(offset, offset, ACKNOWLEDGED, 1)])
        self.broker.share_state.write(
            key or self.key, change, lambda answer: self.outcomes.append((offset, answer.code))
        )

    def reject(self, offset):
        cause = dead_letters.DeadLetterCause.REJECTED
        self.broker.dead_letters.write(self.key, offset, offset, 1, cause, lambda: self.outcomes.append(offset))


@pytest.fixture
def node(tmp_path):
    return Sender(tmp_path)


def respond(request, code=errors.NONE):
    _, message, done = request
    answers = {state_request.key: StateAnswer(code) for state_request in requests_in(message)}
    done(response_message(StateApi(message.api_key), answers))


def respond_to_produce(request, code=errors.NONE):
    _, message, done = request
    [topic] = message.topic_data
    done(ProduceResponse([TopicProduceResponse("", topic.topic_id, [PartitionProduceResponse(0, code)])]))


def stored_offsets(request):
    return [[first for first, *_ in each.arguments[4]] for each in requests_in(request[1])]


def test_a_request_gathers_the_partitions_of_a_group_and_the_writes_that_have_waited(node):
    node.store(1)
    node.store(2, node.key._replace(partition=1))
    first = node.take()
    node.store(3)
    node.store(5)
    node.wait(0)
    assert (stored_offsets(first), node.sent) == ([[1], [2]], [])
    respond(first)
    second = node.take()
    respond(second)
    assert (stored_offsets(second), node.outcomes) == ([[3, 5]], [(1, 0), (2, 0), (3, 0), (5, 0)])


def test_groups_and_apis_do_not_share_a_request(node):
    for number in range(9):
        node.store(number, node.key._replace(group_id=f"group-{number}"))
    node.broker.share_state.delete(SharePartitionKey("group-0", node.key.topic_id, 1), lambda answer: None)
    messages = []
    node.wait(0)
    while node.sent:
        messages.append(node.sent[0][1])
        respond(node.sent.pop(0))
        node.wait(0)
    assert ([len(requests_in(message)) for message in messages], len(node.outcomes)) == ([1] * 10, 9)


@pytest.mark.parametrize(
    "code", [None, errors.NOT_COORDINATOR, errors.COORDINATOR_LOAD_IN_PROGRESS, errors.UNKNOWN_TOPIC_OR_PARTITION]
)
def test_a_retriable_error_repeats_the_write_before_later_writes(node, code):
    node.store(1)
    first = node.take()
    node.store(3)
    first[2](None) if code is None else respond(first, code)
    second = node.take(100)
    respond(second, errors.FENCED_LEADER_EPOCH)
    assert stored_offsets(second) == [[1, 3]]
    assert node.outcomes == [(1, errors.FENCED_LEADER_EPOCH), (3, errors.FENCED_LEADER_EPOCH)]


def test_a_write_follows_the_coordinator_without_waiting_for_the_hung_node(node):
    node.store(1)
    hung = node.take()
    node.change(STATE_TOPIC, leader=3, leader_epoch=1)
    moved = node.take(100)
    respond(hung, errors.FENCED_STATE_EPOCH)
    respond(moved)
    assert (hung[0], moved[0], node.outcomes) == (2, 3, [(1, 0)])


def test_each_call_has_its_own_deadline(node):
    node.store(1)
    hung = node.take()
    node.wait(1000)
    node.store(3)
    node.wait(client.TIMEOUT_MS - 1000)
    assert node.outcomes == [(1, errors.COORDINATOR_NOT_AVAILABLE)]
    respond(hung)
    assert stored_offsets(node.take()) == [[3]]


def test_letters_follow_the_leader_of_the_dead_letter_topic(node):
    node.reject(4)
    first = node.take()
    node.reject(6)
    node.change("dlq.jobs", leader=3, leader_epoch=1)
    respond_to_produce(first, errors.NOT_LEADER_OR_FOLLOWER)
    node.wait(0)
    second = node.take(100)
    assert (second[0], second[1].acks, node.outcomes) == (3, -1, [])
    assert len(list(iter_records(second[1].topic_data[0].partition_data[0].records))) == 2
    respond_to_produce(second)
    node.wait(0)
    assert node.outcomes == [4, 6]


@pytest.mark.parametrize(
    ("code", "wait_ms"), [(errors.TOPIC_AUTHORIZATION_FAILED, 0), (errors.NOT_ENOUGH_REPLICAS, dead_letters.TIMEOUT_MS)]
)
def test_letters_that_stay_refused_are_dropped_and_logged(node, code, wait_ms):
    node.reject(4)
    start_ms = node.now_ms
    node.wait(0)
    while not node.outcomes:
        if node.sent:
            respond_to_produce(node.sent.pop(), code)
        node.wait(0 if node.waiting.is_stirred else 500)
    assert (node.now_ms - start_ms, node.broker.dead_letters.totals["jobs"].dropped) == (wait_ms, 1)
    assert ["dlq.jobs-0" in line for kind, line in node.diary if kind == "shares"] == [True]
