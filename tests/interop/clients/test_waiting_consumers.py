"""Consumers that start before a restore ends continue at their saved offsets."""

from contextlib import ExitStack, closing

import pytest
from support.change_laws.operator import Operator
from support.clients.committed import Committed
from support.clients.members import READ, Joining
from support.clients.members.kinds import kind, names
from support.clusters.node import running_node
from support.fakes.live_server import Client
from support.waiting import wait_until

from logctl.services.backup.admin import restore_run
from logctl.wire.messages.consumer_group_describe import ConsumerGroupDescribeRequest

pytestmark = pytest.mark.xdist_group("clients-java")

SETTINGS = {
    "auto.create.topics.enable": "false",
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.consumer.heartbeat.interval.ms": "200",
    "group.consumer.assignment.interval.ms": "0",
    "offsets.topic.num.partitions": "1",
}
JOIN_WITHOUT_TOPIC = ("java eager", "java consumer", "librdkafka consumer")


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS) as node:
        yield node.address


@pytest.mark.parametrize("name", names(told=True))
def test_members_wait_through_a_rebalance_and_continue(name, address, cast, tmp_path, monkeypatch):
    topic, operator, members = name.replace(" ", "-"), Operator(tmp_path, address), []
    move_groups = restore_run.move_groups

    def run(line, stdin=b""):
        result = operator.run(line, stdin=stdin)
        assert result.code == 0, result.err
        return result.out + result.err

    def join():
        members.append(kind(name, lambda: cast("java")).join(Joining(address, topic, topic, session_timeout_ms=60_000)))
        stack.callback(members[-1].leave)

    def described():
        with closing(Client(int(address.rpartition(":")[2]))) as client:
            return client.ask(ConsumerGroupDescribeRequest([topic]), 0).groups[0]

    def move_after_a_rebalance(*arguments, **options):
        if not members:
            join()
        if name.endswith("consumer"):
            join()
            wait_until(lambda: len(described().members) == 2 and described().group_state == "Stable", "both members")
            assert not any(member.target_assignment.topic_partitions for member in described().members)
        else:
            wait_until(members[0].assignment, "the first assignment")
            join()
            # librdkafka begins the second round of a cooperative rebalance only when it has its offsets.
            settled = members[:1] if name == "librdkafka cooperative" else members
            wait_until(lambda: all(len(member.assignment()) == 1 for member in settled), "the rebalance")
        return move_groups(*arguments, **options)

    def values():
        return sorted(event.value for member in members for event in member.events if event.what == READ)

    (store := tmp_path / "store").mkdir()
    run(f"topic create {topic} --partitions 2")
    for number in 0, 1:
        run(f"record produce {topic} --partition {number}", b"read\nunread\n")
    Committed(address, topic).put(topic, {0: 1, 1: 1})
    run(f"backup create --store {store} --topic {topic}")
    run(f"topic delete {topic} -y")
    monkeypatch.setattr(restore_run, "move_groups", move_after_a_rebalance)
    with ExitStack() as stack:
        if name in JOIN_WITHOUT_TOPIC:
            join()
            wait_until(lambda: "stable" in run(f"group list {topic}* -o json").lower(), "the waiting member")
        assert "cannot be seen" not in run(f"backup restore --store {store} --topic {topic}")
        wait_until(lambda: values().count("unread") >= 2, "the unread records")
        assert values() == ["unread", "unread"]
