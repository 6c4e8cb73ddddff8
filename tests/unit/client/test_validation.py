"""Which clusters get a changing request with `validate_only`."""

from __future__ import annotations

import json
from contextlib import suppress

import pytest
from support.fakes.scripted import ScriptedCluster

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.cli.main import main
from logctl.client.admin.cluster import update_feature_levels
from logctl.client.admin.configs import ALL_BROKERS, SET, Entity, alter_configs, set_topic_configs
from logctl.client.admin.quotas import alter_quota
from logctl.client.admin.topics import TopicCreation, create_partitions, create_topics
from logctl.wire import errors
from logctl.wire.api import BY_NAME
from logctl.wire.messages.create_topics import CreatableTopicResult, CreateTopicsResponse

APIS = "IncrementalAlterConfigs", "CreateTopics", "CreatePartitions", "AlterClientQuotas", "UpdateFeatures"
VALIDATIONS = {
    "brokers": (alter_configs, {ALL_BROKERS: {"log_retention_ms": (SET, "1")}}),
    "topic": (alter_configs, {Entity("topic", "t"): {"retention.ms": (SET, "1")}}),
    "topics": (set_topic_configs, {"t": {"retention.ms": "1"}}, "{}"),
    "creation": (create_topics, [TopicCreation("t", 1, 1, {})]),
    "growth": (create_partitions, {"t": 2}),
    "quota": (alter_quota, [("user", "ann")], {"producer_byte_rate": 1.0}, "ann"),
    "feature": (update_feature_levels, {"share.version": 1}, 1),
}


@pytest.fixture
def scripted():
    with ScriptedCluster() as cluster:
        for name in APIS:
            cluster.answer(name, lambda request, version, name=name: BY_NAME[name].response())
        yield cluster


def sent_validations(scripted):
    broker, sent = scripted.brokers[1], []
    with open_session(ClusterTarget(scripted.bootstrap), 30) as session:
        for name, (validate, *arguments) in VALIDATIONS.items():
            broker.asked.clear()
            with suppress(StopIteration):  # the scripted responses have no results
                validate(session.cluster, *arguments, session.deadline, validate_only=True)
            sent += [name] * sum(map(broker.count, APIS))
    return sent


def test_apache_kafka_validates_everything_also_in_read_only_mode(scripted, monkeypatch):
    scripted.pose_as_apache_kafka()
    assert sent_validations(scripted) == list(VALIDATIONS)
    monkeypatch.setenv("LOGCTL_READ_ONLY", "1")
    assert sent_validations(scripted) == list(VALIDATIONS)


def test_redpanda_validates_only_topic_settings_whichever_apis_it_offers(scripted):
    scripted.pose_as_apache_kafka()
    scripted.cluster_id = "redpanda.1234"
    assert sent_validations(scripted) == ["topic", "topics"]


def assert_unvalidated(printed):
    plan = json.loads(printed.out)
    (doubt,) = (entry for entry in plan["consequences"] if entry["kind"] == "not-validated")
    assert doubt["message"] in plan["warnings"]
    assert printed.err.count(doubt["message"]) == 1


def test_an_unknown_broker_validates_nothing_and_the_preview_says_so(scripted, capsys):
    assert sent_validations(scripted) == []
    assert main(["topic", "create", "t", "--dry-run", "-o", "json", "-b", scripted.bootstrap]) == 0
    assert_unvalidated(capsys.readouterr())
    assert not scripted.brokers[1].count("CreateTopics")


def preview_refused_with(scripted, error_code):
    scripted.pose_as_apache_kafka()
    response = CreateTopicsResponse(topics=[CreatableTopicResult(name="t", error_code=error_code)])
    scripted.answer("CreateTopics", lambda request, version: response)
    return main(["topic", "create", "t", "--dry-run", "-o", "json", "-b", scripted.bootstrap])


def test_a_read_only_preview_refuses_an_invalid_change(scripted, monkeypatch):
    monkeypatch.setenv("LOGCTL_READ_ONLY", "1")
    assert preview_refused_with(scripted, errors.INVALID_CONFIG) == 1


def test_only_a_read_only_preview_needs_no_right_to_make_the_change(scripted, monkeypatch, capsys):
    assert preview_refused_with(scripted, errors.TOPIC_AUTHORIZATION_FAILED) == 8
    monkeypatch.setenv("LOGCTL_READ_ONLY", "1")
    assert preview_refused_with(scripted, errors.TOPIC_AUTHORIZATION_FAILED) == 0
    assert_unvalidated(capsys.readouterr())
