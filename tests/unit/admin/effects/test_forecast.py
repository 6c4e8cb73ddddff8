"""The forecast follows settings through steps, brokers and hidden topics."""

import pytest
from support.fakes.assessed import SnapshotReader, assessed
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.operation import Change, Plan, Risk, Step, merge_plans
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.changes.topic_transition import OTHER_TOPICS, TopicState, net_transitions
from logctl.admin.configs.file_defaults import FILE_DEFAULTS
from logctl.admin.effects.forecast import TopicForecast
from logctl.admin.effects.retention import _new_limits
from logctl.admin.effects.topic_reader import FACTOR, PARTITIONS
from logctl.admin.rules.published import parsed_rules
from logctl.admin.rules.rules_file import broken_protections
from logctl.client.admin.configs import Config, Entity, Layer
from logctl.common.errors import UsageError

MS, LOG_MS = "retention.ms", "log.retention.ms"
INHERITED = {MS: "100", "retention.bytes": "-1", "cleanup.policy": "delete"}
TOPICS = [
    TopicState("on1", 1, 1, {0: (1,)}, {}, INHERITED),
    TopicState("on2", 1, 1, {0: (2,)}, {}, INHERITED),
    TopicState("stopped", 1, 1, {0: (3,)}, {}, INHERITED),
    TopicState("own", 1, 1, {0: (1,)}, {MS: "70"}, INHERITED),
]


def edit(kind, name, changes):
    return Step("config.change", "", {"kind": kind, "name": name, "changes": changes})


def forecast(*steps, topics=TOPICS):
    """Assess the steps on two brokers with a retention of 100 ms, which broker 2 overrides with 500 ms."""
    static = Layer(LOG_MS, "100", "settings file")
    settings = {
        Entity("broker", broker): [Config(*layers[0], False, False, False, "long", None, layers)]
        for broker, layers in (("1", (static,)), ("2", (Layer(LOG_MS, "500", "broker"), static)))
    }
    return assessed(Plan("", steps=steps), Snapshot(settings=settings), topics=topics, running=(1, 2))


@pytest.mark.parametrize(
    ("steps", "losing"),
    [
        ([edit("all", "brokers", {LOG_MS: "50"})], {"on1", "stopped"}),
        ([edit("all", "brokers", {LOG_MS: "200"})], set()),
        ([edit("broker", "2", {LOG_MS: "200"})], {"on2"}),
        ([edit("broker", "2", {LOG_MS: None})], {"on2"}),
        ([edit("broker", "1", {"log.cleaner.threads": "2"})], set()),
        ([edit("all", "brokers", {LOG_MS: "600"}), edit("broker", "2", {LOG_MS: None})], set()),
        ([edit("topic", "own", {MS: None})], set()),
        ([edit("broker", "1", {LOG_MS: "50"}), edit("topic", "own", {MS: None})], {"on1", "own"}),
        ([edit("topic", "own", {MS: "1"}), edit("topic", "own", {MS: "70"})], {"own"}),
        ([edit("topic", "on1", {MS: "100"}), edit("broker", "1", {LOG_MS: "50"})], set()),
    ],
)
def test_a_topic_loses_records_by_the_value_in_effect_at_each_step(steps, losing):
    assert forecast(*steps).topics_losing_records == losing


def test_a_default_that_cannot_be_read_counts_as_lower():
    plan = forecast(edit("topic", "a", {"cleanup.policy": "delete"}), topics=[TopicState("a")])
    assert plan.risk is Risk.DESTRUCTIVE


@pytest.mark.parametrize(("protected", "broken"), [("[{topics: 'pay*', message: m}]", True), ("[]", False)])
def test_topics_that_cannot_be_listed_may_be_any_protected_topic(protected, broken):
    plan = forecast(edit("all", "brokers", {LOG_MS: "50"}), topics=[TopicState(OTHER_TOPICS, is_hidden=True)])
    assert any(broken_protections(parsed_rules(f"protected: {protected}"), plan.effects)) == broken


def test_a_net_transition_leads_from_the_first_state_to_the_last():
    plan = forecast(edit("topic", "own", {MS: "1"}), edit("topic", "own", {"segment.ms": "2"}))
    [(before, after, _, edited)] = net_transitions(plan.transitions)
    assert (before.own, after.own, edited) == ({MS: "70"}, {MS: "1", "segment.ms": "2"}, {MS, "segment.ms"})


def test_malformed_arguments_name_their_step():
    with pytest.raises(UsageError, match=r"steps\[1\]"):
        forecast(edit("topic", "own", {MS: "1"}), Step("config.change", "", {}))


def test_merged_plans_have_one_change_for_a_resource_and_keep_their_aims():
    topic = Resource("topic", "a")
    plans = [
        Plan(
            "", (Change(topic, before, after),), (Step("x.y", "", {}),), wants=wants, aims={"quota": {"quotas": [aim]}}
        )
        for before, after, wants, aim in (
            (
                {"partitions": 1, "configs": {"a": "1"}},
                {"partitions": 2, "configs": {"a": "2"}},
                SnapshotRequest(("a",)),
                1,
            ),
            (
                {"configs": {"a": "2", "b": "1"}},
                {"configs": {"a": "3", "b": None}},
                SnapshotRequest(settings=(topic,)),
                2,
            ),
        )
    ]
    merged = merge_plans("", plans)
    [(_, before, after)] = merged.changes
    assert before == {"partitions": 1, "configs": {"a": "1", "b": "1"}}
    assert after == {"partitions": 2, "configs": {"a": "3", "b": None}}
    assert (merged.wants, merged.aims) == (SnapshotRequest(("a",), configs=True), {"quota": {"quotas": [1, 2]}})
    assert [step.about for step in merged.steps] == [(topic,), (topic,)]


@pytest.mark.parametrize(
    ("action", "arguments", "partitions", "factor"),
    [
        ("replicas.move", {"partitions": [["a", 0, [1]]]}, 2, 1),
        ("replicas.move", {"partitions": [["a", 0, [1, 2, 3]]]}, 2, 2),
        ("replicas.move", {"partitions": [["a", 0, [1, 2, 3]], ["a", 1, [1, 2, 3]]]}, 2, 3),
        ("topic.add_partitions", {"name": "a", "total": 3}, 3, 2),
        ("topic.add_partitions", {"name": "a", "total": 3, "assignment": [[1]]}, 3, 1),
        ("topic.create", {"name": "b", "assignment": [[1, 2], [1]]}, 2, 1),
    ],
)
def test_the_partition_with_the_fewest_replicas_gives_the_factor(action, arguments, partitions, factor):
    topics = TopicForecast(SnapshotReader(topics=[TopicState("a", 2, 2, {0: (1, 2), 1: (1, 2)})]))
    [(_, after, _, _)] = topics.advance(Step(action, "", arguments))
    assert (after.partitions, after.replication_factor) == (partitions, factor)


@pytest.mark.parametrize(
    ("own", "change", "policy"),
    [
        ({}, {"append": ["compact"]}, "delete,compact"),
        ({"cleanup.policy": "compact"}, {"append": ["compact"]}, "compact"),
        ({"cleanup.policy": "compact,delete"}, {"subtract": ["compact"]}, "delete"),
    ],
)
def test_a_list_is_edited_from_the_own_value_or_from_kafkas_default(own, change, policy):
    topic = TopicState("a", own=own, inherited={"cleanup.policy": "compact"})
    [transition] = forecast(edit("topic", "a", {"cleanup.policy": change}), topics=[topic]).transitions
    assert transition.after.setting("cleanup.policy") == policy


def test_a_deleted_topic_is_gone_only_from_its_branch_of_the_forecast():
    trunk, shorten = TopicForecast(SnapshotReader(topics=TOPICS)), edit("topic", "own", {MS: "1"})
    (branch := trunk.branch()).advance(Step("topic.delete", "", {"name": "own"}))
    assert [len(topics.advance(shorten)) for topics in (branch, trunk)] == [0, 1]


@pytest.mark.parametrize(
    ("broker", "before", "after", "losing"),
    [(1, "10", "50", {"on1"}), (2, "100", "50", set()), (3, "100", "50", {"stopped"}), (3, "10", "50", set())],
)
def test_a_settings_file_lowers_the_value_in_force_unless_a_dynamic_value_hides_it(
    monkeypatch, broker, before, after, losing
):
    monkeypatch.setattr(SnapshotReader, "is_answering", True)
    change = {"broker": broker, "before": {MS: before}, "after": {MS: after}}
    assert forecast(Step("machine.install", "", {FILE_DEFAULTS: change})).topics_losing_records == losing


@pytest.mark.parametrize(
    ("step", "created"),
    [
        (Step("record.produce", "", {"topic": "new"}), ["new"]),
        (Step("record.produce", "", {"topic": "own"}), []),
        (Step("record.produce", "", {}), []),
        (Step("topic.create", "", {"name": "own", "partitions": 1, "replication_factor": 1}), ["own"]),
    ],
)
def test_a_write_creates_only_a_missing_topic(step, created):
    transitions = TopicForecast(SnapshotReader(topics=TOPICS)).advance(step)
    assert [transition.after.name for transition in transitions if transition.before is None] == created


@pytest.mark.parametrize(
    ("name", "change", "value"),
    [
        ("preallocate", " TRUE", "true"),
        ("message.timestamp.type", "CreateTime", "CreateTime"),
    ],
)
def test_an_edited_value_is_forecast_as_brokers_read_it(name, change, value):
    [transition] = TopicForecast(SnapshotReader(topics=TOPICS)).advance(edit("topic", "on1", {name: change}))
    assert transition.after.own == {name: value}


@pytest.mark.parametrize(("counts", "expected"), [({"partitions": 2}, (2, 3)), ({"replication_factor": 2}, (6, 2))])
def test_the_controller_decides_the_missing_count_of_a_topic_that_is_created_again(monkeypatch, counts, expected):
    fix_results(monkeypatch, SnapshotReader, validated_defaults={PARTITIONS: "6", FACTOR: "3"})
    [transition] = TopicForecast(SnapshotReader(topics=TOPICS)).advance(
        Step("topic.create", "", {"name": "own", **counts})
    )
    assert (transition.after.partitions, transition.after.replication_factor) == expected


@pytest.mark.parametrize(
    ("own", "changes", "limits"),
    [
        ({}, {MS: "0"}, {"t": {MS: 0}}),
        ({"cleanup.policy": "compact"}, {"cleanup.policy": "delete"}, {"t": {MS: 100}}),
        ({}, {"cleanup.policy": "compact,delete"}, {}),
    ],
)
def test_a_limit_takes_effect_with_a_new_value_or_when_the_topic_begins_to_delete(own, changes, limits):
    reader = SnapshotReader(topics=[TopicState("t", 1, 1, {0: (1,)}, own, INHERITED)])
    assert _new_limits(TopicForecast(reader).advance(edit("topic", "t", changes)), "") == limits
