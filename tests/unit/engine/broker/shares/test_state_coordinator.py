"""The share coordinator and its client on one node: requests, durability, trimming and deleted topics."""

from __future__ import annotations

import pytest
from support.fakes import configs
from support.fakes.share_state_node import ACKNOWLEDGED, AVAILABLE, STATE_TOPIC, ShareStateNode

from logctl.engine.broker.partitions.replica import Replica
from logctl.engine.broker.shares.state import client, coordinator
from logctl.engine.broker.shares.state.messages import answers_in, request_message
from logctl.engine.broker.shares.state.model import StateAnswer, StateApi, StateRequest, StateWrite
from logctl.engine.log.disk import DiskFault
from logctl.engine.monitoring.share_state_metrics import of_share_state
from logctl.wire import errors
from logctl.wire.messages.delete_topics import DeleteTopicsRequest
from logctl.wire.messages.find_coordinator import FindCoordinatorRequest

INTERVAL_MS = 300_000


def initialized(folder, **settings):
    node = ShareStateNode(folder, **settings)
    assert node.call("initialize", 1, 0) == StateAnswer()
    return node


@pytest.fixture
def node(tmp_path):
    return initialized(tmp_path)


def pass_interval(node):
    node.pass_time(INTERVAL_MS)
    for _ in range(3):
        node.pass_time(100)


def test_the_first_call_creates_the_topic_and_the_coordinator(tmp_path):
    node = ShareStateNode(tmp_path)
    assert node.broker.share_coordinator is None
    assert node.call("summarize") == StateAnswer(start_offset=-1)
    configs = node.broker.image.topic_configs(STATE_TOPIC)
    assert (configs["cleanup.policy"], configs["retention.ms"], configs["min.insync.replicas"]) == ("delete", "-1", "1")


def test_a_call_times_out_with_the_reason_why_the_topic_cannot_be_created(tmp_path):
    node = ShareStateNode(tmp_path, share_coordinator_state_topic_replication_factor="3")
    called_ms = node.now_ms
    answer = node.call("initialize", 1, 0)
    assert answer.code == errors.COORDINATOR_NOT_AVAILABLE
    assert "share.coordinator.state.topic.replication.factor" in answer.message
    assert node.now_ms - called_ms == client.TIMEOUT_MS


def test_find_coordinator_checks_each_key(tmp_path):
    node = ShareStateNode(tmp_path)
    keys = [str(node.key), "jobs:orders:0", f" {str(node.key)[4:]}", f"{node.key}x", "jobs"]
    coordinators = node.say(FindCoordinatorRequest(key_type=2, coordinator_keys=keys), 6).coordinators
    assert [(each.error_code, each.node_id) for each in coordinators] == [(0, 1)] + [(errors.INVALID_REQUEST, -1)] * 4
    [old] = node.say(FindCoordinatorRequest(key_type=2, coordinator_keys=keys[:1]), 5).coordinators
    assert old.error_code == errors.INVALID_REQUEST


def test_the_five_requests_answer_each_partition(node):
    unknown = node.key._replace(partition=9)

    def ask(api, *arguments, version=0):
        message = request_message([StateRequest(api, key, arguments) for key in (node.key, unknown)])
        answers = answers_in(node.say(message, version), "jobs")
        assert answers[unknown].code
        return answers[node.key]

    ranges = ((7, 9, ACKNOWLEDGED, 1),)
    assert ask(StateApi.INITIALIZE, 2, 3) == StateAnswer()
    assert ask(StateApi.WRITE, 2, 4, 5, 3, ranges, version=1) == StateAnswer()
    assert ask(StateApi.READ, 4) == StateAnswer(state_epoch=2, start_offset=5, ranges=ranges)
    assert ask(StateApi.SUMMARIZE, version=1) == StateAnswer(0, None, 2, 5, 4, 3)
    assert ask(StateApi.DELETE) == StateAnswer()
    assert ask(StateApi.SUMMARIZE, version=1) == StateAnswer()
    nameless = StateRequest(StateApi.DELETE, node.key._replace(group_id=""))
    assert node.say(request_message([nameless]), 0).results == []


def test_a_write_is_answered_after_the_flush_and_read_after_a_crash(node):
    answers = node.start("write", StateWrite(1, 0, 5, 1, [(7, 7, ACKNOWLEDGED, 1)]))
    node.broker.waiting.settle(node.now_ms)
    assert not node.broker.appends.write(node.now_ms)
    node.broker.waiting.settle(node.now_ms)
    assert answers == []
    node.settle()
    assert answers == [StateAnswer()]
    node.crash()
    assert node.call("read", 0) == StateAnswer(state_epoch=1, start_offset=5, ranges=((7, 7, ACKNOWLEDGED, 1),))


def test_waiting_writes_share_a_record_and_keep_their_order_with_other_calls(node):
    state, end_offset, answers = node.broker.share_state, node.state_log.end_offset, []
    state.write(node.key, StateWrite(1, 0, 4, 2, [(5, 6, ACKNOWLEDGED, 1)]), answers.append)
    state.write(node.key, StateWrite(1, 0, -1, 9, [(6, 7, AVAILABLE, 1)]), answers.append)
    state.write(node.key, StateWrite(0, 0, 99, 0, []), answers.append)
    state.summarize(node.key, answers.append)
    state.read(node.key, 0, answers.append)
    node.settle()
    assert [answer.code for answer in answers] == [0, 0, errors.FENCED_STATE_EPOCH, 0, 0]
    assert (answers[3].start_offset, answers[3].delivery_complete_count) == (4, 2)
    assert answers[4].ranges == ((5, 6, ACKNOWLEDGED, 1), (7, 7, AVAILABLE, 1))
    assert node.state_log.end_offset == end_offset + 1


def test_a_write_that_a_full_disk_loses_is_repeated(node, monkeypatch):
    def refuse(appender):
        raise DiskFault("Writing to", appender.log.path, 28)

    answers = node.start("write", StateWrite(1, 0, 5, 0, []))
    node.broker.waiting.settle(node.now_ms)
    with monkeypatch.context() as full:
        full.setattr("logctl.engine.log.appender.Appender.write", refuse)
        assert node.broker.appends.write(node.now_ms)
    node.wait_for(answers)
    node.crash()
    assert (answers, node.call("summarize").start_offset) == ([StateAnswer()], 5)


def test_a_failing_callback_does_not_keep_others_from_their_answer(node):
    node.broker.share_state.write(node.key, StateWrite(1, 0, 1, 0, []), lambda answer: 1 / 0)
    node.write(2)
    assert [type(error) for _, error in node.broker.waiting.faults] == [ZeroDivisionError]


def test_an_idle_log_is_trimmed_to_its_snapshots(node):
    other = node.key._replace(partition=1)
    node.call("initialize", 1, 0, key=other)
    for offset in range(5):
        node.write(offset, (9, 9, AVAILABLE, offset))
    pass_interval(node)
    assert (node.state_log.start_offset, node.state_log.end_offset) == (7, 9)
    node.crash()
    assert node.call("read", 0) == StateAnswer(state_epoch=1, start_offset=4, ranges=((9, 9, AVAILABLE, 4),))
    assert node.call("summarize", key=other).start_offset == 0


def test_a_busy_log_is_trimmed_without_waiting_for_the_interval(node, monkeypatch):
    monkeypatch.setattr(coordinator, "REWRITE_AFTER_RECORDS", 10)
    node.call("initialize", 1, 0, key=node.key._replace(partition=1))
    for offset in range(60):
        node.write(offset)
        node.pass_time(100)
        assert node.state_log.end_offset - node.state_log.start_offset <= 21
    assert node.state_log.end_offset < 75


@pytest.mark.parametrize("policy", ["acks", "os"])
def test_a_trim_waits_until_the_new_snapshot_is_flushed(tmp_path, policy):
    node = initialized(tmp_path, log_flush_policy=policy)
    node.write(5)
    node.now_ms += INTERVAL_MS
    for _ in range(3):
        node.now_ms += 100
        node.broker.share_coordinator.tick(node.now_ms)
        assert not node.broker.appends.write(node.now_ms)
    assert (node.state_log.start_offset, node.state_log.end_offset) == (0, 3)
    node.settle()
    node.now_ms += 100
    node.broker.share_coordinator.tick(node.now_ms)
    assert (node.state_log.start_offset, node.state_log.flushed_end) == (2, 3)


@pytest.mark.parametrize("crashes", [False, True])
def test_the_state_of_a_deleted_topic_is_deleted(node, crashes):
    node.ask(DeleteTopicsRequest(topic_names=["orders"]), 5)
    if crashes:
        node.crash()
        node.load()
        pass_interval(node)
    node.pass_time(1)
    assert node.broker.share_coordinator.coordinator_at(0).shard.states == {}
    assert node.state_log.end_offset == 2
    assert node.call("read", 0).code == errors.UNKNOWN_TOPIC_OR_PARTITION


def test_the_metrics_count_states_records_and_writes(node):
    node.write(1)
    node.write(2)
    values = {family.name: list(family.rows) for family in of_share_state(node.broker, node.broker.share_coordinator)}
    assert values["logctl_share_coordinator_partitions"] == [((), 1)]
    assert (
        values["logctl_share_coordinator_log_records"] == values["logctl_share_coordinator_records_total"] == [((), 3)]
    )
    assert values["logctl_share_state_writes_total"] == [((), 2)]


@pytest.mark.parametrize("config", ["cleanup.policy=compact", "retention.ms=1000", "retention.bytes=1"])
def test_a_config_that_would_delete_state_is_refused(node, config):
    name, value = config.split("=")
    code, message = configs.change(node, configs.TOPIC, STATE_TOPIC, (name, configs.SET, value))
    assert (code, name in message) == (errors.INVALID_CONFIG, True)


def test_the_default_retention_of_the_brokers_deletes_no_state(tmp_path):
    node = initialized(tmp_path, log_retention_bytes="1", log_retention_check_interval_ms="1000")
    configs.put(node, configs.TOPIC, STATE_TOPIC, internal_segment_bytes="1024")
    for offset in range(30):
        node.write(0, (offset, offset, ACKNOWLEDGED, 1))
    node.pass_time(60_000)
    node.crash()
    assert node.call("read", 0).ranges == ((0, 29, ACKNOWLEDGED, 1),)


def test_the_segments_of_a_trimmed_log_are_deleted(node):
    configs.put(node, configs.TOPIC, STATE_TOPIC, internal_segment_bytes="1024")
    for offset in range(30):
        node.write(offset)
    assert len(node.state_log.segments) > 2
    pass_interval(node)
    pass_interval(node)
    assert len(node.state_log.segments) == 1


def test_a_trim_waits_until_the_followers_have_the_new_snapshot(node, monkeypatch):
    node.write(5)
    with monkeypatch.context() as lagging:
        lagging.setattr(Replica, "_advance", lambda replica: None)
        pass_interval(node)
        assert (node.state_log.start_offset, node.state_log.flushed_end) == (0, 3)
    node.broker.replicas.get(STATE_TOPIC, 0).watermark_may_move()
    node.pass_time(100)
    assert node.state_log.start_offset == 2


def test_too_few_replicas_in_sync_delay_a_write_without_a_reload(node):
    replica, shard = node.broker.replicas.get(STATE_TOPIC, 0), node.broker.share_coordinator.coordinator_at(0).shard
    replica.short_of_isr = True
    answers = node.start("write", StateWrite(1, 0, 5, 0, []))
    node.pass_time(1000)
    assert (answers, node.state_log.end_offset) == ([], 1)
    replica.short_of_isr = False
    node.wait_for(answers)
    assert (answers, node.broker.share_coordinator.coordinator_at(0).shard) == ([StateAnswer()], shard)
