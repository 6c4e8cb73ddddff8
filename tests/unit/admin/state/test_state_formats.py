"""State files with parameters, and the topic files of Strimzi and topicctl."""

from __future__ import annotations

import json
import random

import pytest
import yaml
from unit.admin.changes.test_plans import topic
from unit.admin.state.test_state_plans import seen, sentences

from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.files import load_state
from logctl.admin.state.plan import ApplyState
from logctl.common.errors import UsageError

WITH_PARAMETERS = """\
parameters:
  env: {type: text, description: The environment.}
  partitions: {type: integer, description: Per topic., default: null, check: value < 9}
owner: shop
topics:
  - name: ${env}.orders
    partitions: ${partitions}
    configs: {retention.ms: "${env == 'prod' ? '2d' : '1h'}", a: "$${env} ${env:KEY}"}
"""
STRIMZI = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata:
  name: orders
  labels: {strimzi.io/cluster: main}
spec:
  topicName: Orders
  partitions: 3
  replicas: 2
  config: {retention.ms: 6.0e+05, cleanup.policy: [compact, delete]}
status: {observedGeneration: 1}
"""
TOPICCTL = """\
meta: {name: Orders, cluster: main, environment: prod, region: eu, description: Costs $5.}
spec:
  partitions: ${ORDER_PARTITIONS}
  replicationFactor: 2
  retentionMinutes: 10
  settings: {cleanup.policy: [compact, delete]}
  placement: {strategy: in-rack}
  migration: {throttleMB: 5, partitionBatchSize: 2}
"""
ORDERS = DeclaredTopic("Orders", 3, 2, {"retention.ms": "600000", "cleanup.policy": "compact,delete"})


@pytest.fixture
def load(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("ORDER_PARTITIONS", "3")

    def loaded(*texts, deletes=False, **parameters):
        for number, text in enumerate(texts):
            (tmp_path / f"{number}.yaml").write_text(text)
        return load_state(["."], deletes=deletes, parameters=parameters)

    return loaded


def wanted(declared):
    return [item.wanted for item in declared.items]


def test_only_a_file_with_parameters_has_expressions(load):
    plain = "owner: b\ntopics: [{name: b, configs: {a: '${env} $${env} ${'}}]"
    assert wanted(load(WITH_PARAMETERS, plain, env="prod")) == [
        DeclaredTopic("prod.orders", configs={"retention.ms": "172800000", "a": "${env} ${env:KEY}"}),
        DeclaredTopic("b", configs={"a": "${env} $${env} ${"}),
    ]


def test_a_value_never_becomes_syntax(load):
    text = "parameters: {v: {type: text, description: A.}}\n---\nowner: ${v}\n"
    choices = random.Random(1).choices
    for _ in range(50):
        value = "".join(choices(["${v}", "null", ": ", "\n", "'", "#", "[", "$", "- "], k=3))
        assert load(text, v=value).owners[0].name == value


def test_strimzi_resources_are_read_alone_and_in_lists(load):
    listing = {"apiVersion": "v1", "kind": "List", "items": [yaml.safe_load(STRIMZI)], "metadata": {}}
    assert wanted(load(json.dumps(listing))) == [ORDERS]
    internal, user = STRIMZI.replace("Orders", "__consumer_offsets"), STRIMZI.replace("KafkaTopic", "KafkaUser")
    declared = load("---\n".join(["", STRIMZI, internal, user, ""]))
    assert wanted(declared) == [ORDERS, ORDERS._replace(name="__consumer_offsets", is_skipped=True)]
    assert "__consumer_offsets is skipped" in declared.warnings[0]
    assert "KafkaUser" in declared.warnings[1]


def test_an_unmanaged_topic_is_neither_created_nor_deleted(load):
    unmanaged = STRIMZI.replace("  labels", "  annotations: {strimzi.io/managed: 'false'}\n  labels")
    state = ApplyState(load(unmanaged, "owner: strimzi\nscope: {topics: ['*']}", deletes=True))
    assert sentences(state.plan(seen())) == sentences(state.plan(seen(topic("Orders", 1, {"a": "b"})))) == []
    assert "strimzi.io/managed" in state.plan(seen()).warnings[0]


def test_a_topicctl_file_is_read_and_its_placement_is_named(load):
    declared = load(TOPICCTL)
    assert wanted(declared) == [ORDERS._replace(throttle_bytes_per_s=5_000_000, batch=2)]
    assert declared.warnings[0].startswith("0.yaml:7: spec.placement.strategy is not applied")
    assert not load(TOPICCTL.replace("in-rack", "any")).warnings


@pytest.mark.parametrize(
    ("text", "parameters", "complaint"),
    [
        (WITH_PARAMETERS, {}, "state file 0.yaml needs the parameter env"),
        (WITH_PARAMETERS, {"env": ""}, "is empty"),
        (WITH_PARAMETERS, {"env": "a", "partitions": "9"}, "does not meet"),
        (WITH_PARAMETERS.replace("${env}.", "${stage}."), {"env": "a"}, "0.yaml:6:11: .* no parameter `stage`"),
        (WITH_PARAMETERS.replace("${env}.", "${partitions}."), {"env": "a"}, "is null"),
        (WITH_PARAMETERS.replace("text", "secret"), {"env": "a"}, "secret parameter"),
        (STRIMZI, {"env": "a"}, "no state file has the parameter env"),
        (STRIMZI.replace("KafkaTopic", "kafkatopics"), {}, "there is no kind"),
        (STRIMZI.replace("replicas", "replica"), {}, "spec.replica: there is no such field"),
        (STRIMZI.replace("kafka.strimzi", "platform.confluent"), {}, "no topics"),
        (f"{STRIMZI}---\n{STRIMZI.replace('main', 'other')}", {}, "different clusters"),
        (TOPICCTL.replace("ORDER_", "UNSET_"), {}, "UNSET_PARTITIONS has no value"),
        (TOPICCTL.replace("settings: {", "settings: {retention.ms: 5, "), {}, "also has retention.ms"),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_mistake_is_refused(load, text, parameters, complaint):
    with pytest.raises(UsageError, match=complaint):
        load(text, **parameters)


def test_a_kustomization_needs_no_kind(load, tmp_path):
    (tmp_path / "kustomization.yaml").write_text("resources: [0.yaml]")
    declared = load(STRIMZI)
    assert wanted(declared) == [ORDERS]
    assert "Kustomization is not applied" in declared.warnings[0]


def test_what_a_subfolder_declares_is_not_deleted(load, tmp_path):
    (tmp_path / "team").mkdir()
    (tmp_path / "team/orders.yaml").write_text(STRIMZI)
    (tmp_path / "team/schema.json").write_text('{"type": "string"}')
    declared = load("owner: strimzi\nscope: {topics: ['*']}\ntopics: []")
    assert "not read: team/orders.yaml;" in ApplyState(declared).plan(seen(topic("Orders"))).warnings[0]
    assert not ApplyState(load_state(["."], deletes=True)).plan(seen(topic("Orders"))).steps
    assert not load_state([".", "team/orders.yaml"]).warnings
    (tmp_path / "team/typo.yaml").write_text("kind: KafkaTopic\nspec: [")
    with pytest.raises(UsageError, match="typo"):
        load_state(["."], deletes=True)


def test_a_state_file_in_a_subfolder_keeps_its_topics(load, tmp_path):
    (tmp_path / "team").mkdir()
    (tmp_path / "team/old.yaml").write_text("owner: b\ntopics: [{name: old}]")
    load("owner: a\nscope: {topics: ['*']}\ntopics: []")
    assert not ApplyState(load_state(["."], deletes=True)).plan(seen(topic("old"))).steps


@pytest.mark.parametrize(
    ("name", "text", "tool"),
    [
        ("main.tf", 'resource "kafka_topic" "a" {\n  name = "a"\n}\n', "Terraform"),
        ("a.yaml", "{apiVersion: kafka.jikkou.io/v1beta2, kind: KafkaTopic, metadata: {name: a}}", "jikkou"),
        ("a.yaml", "settings: {}\ntopics: {a: {partitions: 1}}", "kafka-gitops"),
    ],
)
@pytest.mark.parametrize("is_folder", [False, True])
def test_the_file_of_an_unread_tool_is_answered_with_an_export(tmp_path, name, text, tool, is_folder):
    (tmp_path / name).write_text(text)
    with pytest.raises(UsageError) as refused:
        load_state([str(tmp_path if is_folder else tmp_path / name)])
    said = refused.value.with_hint()
    assert (tool in said, "logctl state export --owner" in said) == (True, True)
