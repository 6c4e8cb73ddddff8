"""A controller that is killed while it has a change: the command learns the outcome from the new controller."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from support.fakes.scripted import ScriptedCluster, topic_id
from support.sessions import session_of

from logctl.admin.changes.events import Verified
from logctl.admin.changes.executor import execute
from logctl.admin.changes.snapshot import observe
from logctl.admin.runner import run_health_checks
from logctl.admin.topics.changes import CreateTopic, DeleteTopics, delete
from logctl.admin.topics.growth import AddPartitions
from logctl.admin.users import tokens
from logctl.client.admin.tokens import set_token_expiry
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import DESTINATION, Cluster, Destination
from logctl.common.errors import DeadlineExceeded, OperationFailed, StalePlan
from logctl.wire import errors
from logctl.wire.api import BY_NAME
from logctl.wire.messages.create_partitions import CreatePartitionsResponse, CreatePartitionsTopicResult
from logctl.wire.messages.create_topics import CreatableTopicResult, CreateTopicsResponse
from logctl.wire.messages.delete_topics import DeletableTopicResult, DeleteTopicsResponse
from logctl.wire.messages.describe_configs import (
    DescribeConfigsResourceResult,
    DescribeConfigsResponse,
    DescribeConfigsResult,
)

OTHER_ID = b"another topic id"
SET_ON_TOPIC = 1


class Failover(ScriptedCluster):
    """Two brokers that share their topics. Broker 1 is the controller until `kill_at` ends it."""

    def __init__(self) -> None:
        super().__init__(1, 2)
        self.pose_as_apache_kafka()
        self.ids: dict[str, bytes] = {}
        self.settings: dict[str, str] = {}
        self.reports_defaults = True
        self.now_s = 0.0
        self.handlers = {"CreateTopics": self.create, "DeleteTopics": self.delete, "CreatePartitions": self.grow}
        for api, handler in (self.handlers | {"DescribeConfigs": self.describe}).items():
            self.answer(api, handler)
        self.cluster = Cluster(Client(parse_addresses(self.bootstrap)))

    def kill_at(self, api: str, *, is_applied: bool = False, then: Callable[[], None] = lambda: None) -> None:
        def kill(request: Any, version: int) -> None:
            if is_applied:
                self.handlers[api](request, version)
            then()
            self.controller_id = 2
            self.brokers.pop(1).close()

        self.brokers[1].answer(api, kill)

    def create_other(self, partitions: int = 1, **settings: str) -> None:
        self.topics["t"], self.ids["t"], self.settings = [2] * partitions, OTHER_ID, settings

    def run(self, operation: Any, *allowed: str) -> Verified:
        session = session_of(self.cluster, Deadline(20.0, lambda: self.now_s))._replace(allowed=frozenset(allowed))
        plan = operation.plan(observe(session, operation.wants()))
        [event] = [event for event in execute(plan, session, run_health_checks) if isinstance(event, Verified)]
        return event

    def _topic(self, name: str) -> Any:
        topic = super()._topic(name)
        topic.topic_id = self.ids.get(name, topic.topic_id)
        return topic

    def create(self, request: Any, version: int) -> Any:
        [topic] = request.topics
        result = CreatableTopicResult(name=topic.name)
        if topic.name in self.topics:
            result.error_code = errors.TOPIC_ALREADY_EXISTS
        elif not request.validate_only:
            self.topics[topic.name] = [2] * max(1, topic.num_partitions)
            self.settings = {config.name: config.value for config in topic.configs}
        elif self.reports_defaults:
            result.num_partitions, result.replication_factor = max(1, topic.num_partitions), 1
        return CreateTopicsResponse(topics=[result])

    def delete(self, request: Any, version: int) -> Any:
        names = {self.ids.get(name, topic_id(name)): name for name in self.topics}
        name = (
            request.topic_names[0] if version < 6 else request.topics[0].name or names.get(request.topics[0].topic_id)
        )
        code = errors.NONE if self.topics.pop(name, None) else errors.UNKNOWN_TOPIC_ID
        return DeleteTopicsResponse(responses=[DeletableTopicResult(name=name, error_code=code)])

    def grow(self, request: Any, version: int) -> Any:
        [topic] = request.topics
        code = errors.INVALID_PARTITIONS if len(self.topics[topic.name]) >= topic.count else errors.NONE
        self.topics[topic.name] = [2] * max(topic.count, len(self.topics[topic.name]))
        return CreatePartitionsResponse(results=[CreatePartitionsTopicResult(topic.name, code)])

    def describe(self, request: Any, version: int) -> Any:
        configs = [
            DescribeConfigsResourceResult(name=name, value=value, config_source=SET_ON_TOPIC)
            for name, value in self.settings.items()
        ]
        return DescribeConfigsResponse(results=[DescribeConfigsResult(resource_name="t", configs=configs)])


@pytest.fixture
def failover() -> Iterator[Failover]:
    with Failover() as scripted:
        assert isinstance(scripted, Failover)
        with scripted.cluster.client:
            yield scripted


@pytest.mark.parametrize("is_applied", [False, True])
@pytest.mark.parametrize("creation", [CreateTopic("t"), CreateTopic("t", 3, 1, {"retention.ms": "5"})])
def test_a_creation_is_completed(failover: Failover, creation: CreateTopic, is_applied: bool) -> None:
    failover.kill_at("CreateTopics", is_applied=is_applied)
    failover.run(creation)
    assert (len(failover.topics["t"]), failover.settings) == (creation.partitions or 1, creation.configs)


@pytest.mark.parametrize(
    ("creation", "partitions", "settings"),
    [
        (CreateTopic("t", 3), 2, {}),
        (CreateTopic("t"), 2, {}),
        (CreateTopic("t", 1, 2), 1, {}),
        (CreateTopic("t", 1), 1, {"retention.ms": "5"}),
        (CreateTopic("t", 1, 1, {"retention.ms": "6"}), 1, {"retention.ms": "5"}),
        (CreateTopic("t", assignment=((2,),)), 1, {}),
    ],
)
def test_another_users_different_topic_is_not_reported_as_created(
    failover: Failover, creation: CreateTopic, partitions: int, settings: dict[str, str]
) -> None:
    failover.kill_at("CreateTopics", then=lambda: failover.create_other(partitions, **settings))
    with pytest.raises(OperationFailed) as caught:
        failover.run(creation)
    assert caught.value.kafka_name == "TOPIC_ALREADY_EXISTS"


def test_without_the_clusters_defaults_the_creator_is_unknown(failover: Failover) -> None:
    failover.reports_defaults = False
    failover.kill_at("CreateTopics", is_applied=True)
    with pytest.raises(DeadlineExceeded, match="topic t exists"):
        failover.run(CreateTopic("t"))


@pytest.mark.parametrize("delay_s", [0.0, 2.0])
def test_only_a_late_refusal_can_be_of_a_creation_that_a_broker_has_repeated(
    failover: Failover, delay_s: float
) -> None:
    def create_twice(request: Any, version: int) -> Any:
        failover.create(request, version)
        failover.now_s += delay_s
        return failover.create(request, version)

    failover.answer("CreateTopics", create_twice)
    if delay_s:
        failover.run(CreateTopic("t", 1, 1))
    else:
        with pytest.raises(OperationFailed, match="TOPIC_ALREADY_EXISTS"):
            failover.run(CreateTopic("t", 1, 1))


@pytest.mark.parametrize("is_applied", [False, True])
def test_a_deletion_is_completed(failover: Failover, is_applied: bool) -> None:
    failover.topics["t"] = [2]
    failover.kill_at("DeleteTopics", is_applied=is_applied)
    failover.run(DeleteTopics(("t",)))
    assert failover.topics == {}


@pytest.mark.parametrize(("version", "repeats"), [(6, 1), (5, 0)])
def test_a_topic_that_was_created_again_is_kept(failover: Failover, version: int, repeats: int) -> None:
    failover.topics["t"] = [2]
    for broker in failover.brokers.values():
        broker.versions["DeleteTopics"] = (1, version)
    failover.kill_at("DeleteTopics", is_applied=True, then=failover.create_other)
    assert "another client" in failover.run(DeleteTopics(("t",)), "deleted-topic-exists").sentence
    assert ("t" in failover.topics, failover.brokers[2].count("DeleteTopics")) == (True, repeats)


def test_a_step_does_not_delete_a_topic_with_another_id(failover: Failover) -> None:
    failover.topics["t"] = [2]
    session, deletion = session_of(failover.cluster, Deadline(20)), DeleteTopics(("t",))
    [step] = deletion.plan(observe(session, deletion.wants())).steps
    failover.create_other()
    observe(session, deletion.wants())
    with pytest.raises(StalePlan):
        delete(session, step.arguments, False)
    assert "t" in failover.topics


@pytest.mark.parametrize("is_applied", [False, True])
def test_added_partitions_are_completed(failover: Failover, is_applied: bool) -> None:
    failover.topics["t"] = [2]
    failover.kill_at("CreatePartitions", is_applied=is_applied)
    failover.run(AddPartitions("t", 3))
    assert len(failover.topics["t"]) == 3


def test_another_users_partition_count_is_not_reported_as_own(failover: Failover) -> None:
    failover.topics["t"] = [2]
    failover.kill_at("CreatePartitions", then=lambda: failover.topics.update(t=[2] * 5))
    with pytest.raises(OperationFailed, match="INVALID_PARTITIONS"):
        failover.run(AddPartitions("t", 3))


OF_CONTROLLER = [api for api, destination in DESTINATION.items() if destination is Destination.CONTROLLER]


@pytest.mark.parametrize("api", sorted({*OF_CONTROLLER, "IncrementalAlterConfigs"} - {"CreateDelegationToken"}))
def test_each_change_is_repeated_at_the_new_controller(failover: Failover, api: str) -> None:
    failover.answer(api, lambda request, version: BY_NAME[api].response())
    failover.kill_at(api)
    failover.cluster.refresh(Deadline(20))
    failover.cluster.ask(BY_NAME[api].request(), Deadline(20))
    assert failover.brokers[2].count(api) == 1


def test_a_denied_repeat_leaves_the_outcome_unknown(failover: Failover) -> None:
    api = BY_NAME["UnregisterBroker"]
    failover.answer(api.name, lambda request, version: api.response(error_code=errors.CLUSTER_AUTHORIZATION_FAILED))
    failover.kill_at(api.name)
    with pytest.raises(DeadlineExceeded):
        failover.cluster.ask(api.request(), Deadline(20))


def test_a_token_that_the_first_request_has_expired_is_no_error(failover: Failover) -> None:
    api = BY_NAME["ExpireDelegationToken"]
    failover.answer(api.name, lambda request, version: api.response(error_code=errors.DELEGATION_TOKEN_NOT_FOUND))
    failover.kill_at(api.name)
    set_token_expiry(failover.cluster, b"secret", -1, Deadline(20), renew=False)


def test_a_second_token_is_not_created(failover: Failover, tmp_path: Path) -> None:
    failover.answer("CreateDelegationToken", lambda request, version: None)
    failover.answer("DescribeDelegationToken", lambda request, version: BY_NAME["DescribeDelegationToken"].response())
    failover.kill_at("CreateDelegationToken")
    with pytest.raises(DeadlineExceeded) as caught:
        failover.run(tokens.CreateToken(str(tmp_path / "token"), None, (), -1, "SCRAM-SHA-256"))
    assert "logctl token list" in caught.value.hint
    assert failover.brokers[2].count("CreateDelegationToken") == 0
