"""How many replicas a topic has, and what is left of a reassignment that was throttled."""

from __future__ import annotations

import json
from collections.abc import Callable
from pathlib import Path

from support.clusters.engine_matrix import BESIDE_OTHER_TESTS, ReferenceClients, only
from support.command_runner import CommandResult, run_command
from support.waiting import settles, wait_until

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]
pytestmark = only("ours3", "apache3")


def brokers(reference: ReferenceClients, topic: str) -> list[list[int]]:
    """Those that hold each partition."""
    [seen] = reference.admin.describe_topics([topic])
    return [one["replica_nodes"] for one in sorted(seen["partitions"], key=lambda one: one["partition_index"])]


def replicas(reference: ReferenceClients, topic: str) -> list[int]:
    return [len(one) for one in brokers(reference, topic)]


def test_a_topic_gets_more_replicas_and_fewer(logctl: Logctl, fresh: Fresh, reference: ReferenceClients) -> None:
    name = fresh("copies")
    logctl("topic", "create", name, "--partitions", "2", "--replication-factor", "1")
    logctl("topic", "alter", name, "--replication-factor", "3", *BESIDE_OTHER_TESTS, "-y")
    assert replicas(reference, name) == [3, 3]
    assert "no replica has to move" in logctl("topic", "alter", name, "--replication-factor", "3", "-y").err
    logctl("topic", "alter", name, "--replication-factor", "2", *BESIDE_OTHER_TESTS, "-y")
    assert replicas(reference, name) == [2, 2]
    assert "without a throttle" not in logctl("audit", "undo", "last", "--dry-run").out
    logctl("audit", "undo", "last", "-y")
    settles(lambda: replicas(reference, name), [3, 3])
    refused = logctl("topic", "alter", name, "--replication-factor", "4", "-y", code=5)
    assert "4 replicas per partition: the number of running brokers is 3" in refused.err


def test_a_throttle_that_nobody_removed_is_found_and_the_commands_remove_it(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients, tmp_path: Path
) -> None:
    name = fresh("slow")
    logctl("topic", "create", name, "--replica-assignment", "1:2")
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": name, "partition": 0, "replicas": [2, 3]}]}))
    reassign = "--reassignment-json-file", str(plan), "--execute", "--throttle", "50000000"
    reference.script("kafka-reassign-partitions", *reassign)

    wait_until(lambda: brokers(reference, name) == [[2, 3]], "the move to end")
    [reported] = logctl("cluster", "health", "forgotten-throttles", "-o", "json", code=1).json["clusters"]
    assert [one["severity"] for one in reported["findings"]] == ["warning", "warning"]
    assert name in reported["findings"][0]["sentence"]
    for found in reported["findings"]:
        _, command, _ = found["hint"].split("`")
        logctl(*command.split()[1:], "-y")
    logctl("cluster", "health", "forgotten-throttles")


def test_unequal_partitions_are_drift_and_a_health_finding(logctl, fresh, cluster, reference, tmp_path) -> None:
    name, state = fresh("stock"), tmp_path / "state.yaml"
    logctl("topic", "create", name, "--replica-assignment", "1:2,2:3")
    logctl("reassign", "move", f"{name}:1", "--to", "2", *BESIDE_OTHER_TESTS, "--allow", "min-isr,fewer-replicas", "-y")
    assert logctl("topic", "list", name, "-o", "json").json["topics"][0]["replication_factor"] == 1
    state.write_text(f"owner: shop\nscope: {{topics: [{name}]}}\ntopics: [{{name: {name}, replication_factor: 2}}]\n")
    assert f"{name}:1" in logctl("state", "plan", str(state), *BESIDE_OTHER_TESTS, "--exit-code", code=3).out
    health = run_command("cluster", "health", "unequal-replicas", "-o", "json", "-b", cluster.bootstrap)
    [reported] = health.json["clusters"]  # the exit code depends on the moves of other tests
    [hint] = [finding["hint"] for finding in reported["findings"] if finding["subject"] == f"topic {name}"]
    logctl(*hint.split("`")[1].split()[1:], *BESIDE_OTHER_TESTS, "-y")
    assert replicas(reference, name) == [2, 2]
    logctl("state", "plan", str(state), "--exit-code")


def test_a_state_file_changes_the_factor_with_the_minimum_and_the_partitions(
    logctl, fresh, reference, tmp_path
) -> None:
    name, state = fresh("declared"), tmp_path / "state.yaml"
    state.write_text(f"""
parameters: {{factor: {{type: integer, description: Replicas.}}}}
owner: shop
topics:
  - name: {name}
    partitions: 2
    replication_factor: ${{factor}}
    configs: {{min.insync.replicas: "${{(factor + 1) / 2}}"}}
""")
    logctl("topic", "create", name, "--replica-assignment", "1", "--config", "min.insync.replicas=1")
    given = str(state), *BESIDE_OTHER_TESTS, "-p"
    plan = logctl("state", "plan", *given, "factor=3", "-o", "json").json
    [move] = [step for step in plan["steps"] if step["action"] == "replicas.move"]
    assert move["arguments"]["throttle"]
    assert [step["action"] for step in plan["steps"][-2:]] == ["topic.add_partitions", "config.change"]
    assert "replication factor 1 and min.insync.replicas=2" not in json.dumps(plan)
    for factor in (3, 1):
        logctl("state", "apply", *given, f"factor={factor}", "--take-over", "shop", "-y")
        settles(lambda: replicas(reference, name), [factor, factor])
