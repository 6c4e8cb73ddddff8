"""`state lint`, which needs no cluster."""

import json
from pathlib import Path

import pytest
from support.fixtures.cli import run_in_process


@pytest.fixture
def lint(tmp_path, monkeypatch):
    """Return a function that checks a text, and returns the exit code and each finding's place and kind."""
    monkeypatch.chdir(tmp_path)

    def run(text, *words):
        Path("a.yaml").write_text(text)
        done = run_in_process("state", "lint", "a.yaml", *words, "-o", "json")
        return done.code, [(finding["name"], finding["kind"]) for finding in json.loads(done.out)["findings"]]

    return run


def test_all_errors_are_reported_with_their_lines(lint):
    text = """owner: shop
topcis: []  # error
scope: {connectors: 'a.+'}  # error
topics:
  - name: __consumer_offsets  # warning
  - name: a b  # error
  - name: a.b
    configs:
      retention.mss: 1  # error
      cleanup.policy: compacted  # error
      confluent.placement.constraints: x  # warning
      segment.bytes: 1024  # warning
  - name: a.b  # error
  - name: a_b  # error
acls:
  - {principal: alice, operation: read, resource_type: topic, resource_name: a}  # error
  - {principal: 'user:a', operation: [read, write], resource_type: topic, resource_name: a}  # warning
  - {preset: consumer, principal: 'User:a', group: a}  # error
  - {preset: producer, principal: 'User:a', topic: a, host: []}  # error
  - {preset: producer, principal: 'User:a', topic: a, host: }  # error
  - {preset: producer, principal: 'User:a', topic: a, remove: true}  # error
quotas:
  - {user: a, limits: {producer_byte_rate: fast}}  # error
users:
  - {name: a, password: 'env:IS_NOT_SET'}
"""
    Path("b.yaml").write_text("owner: a: b")
    marked = [(f"a.yaml:{at}", line.split("# ")[1]) for at, line in enumerate(text.splitlines(), 1) if "#" in line]
    assert lint(text, "b.yaml") == (2, [*marked, ("b.yaml:1", "error")])


ALLOWED, BROKEN, UNDECIDED = (0, []), (5, [("a.yaml:2", "broken-rule")]), (0, [("rules.yaml:1", "undecided")])


@pytest.mark.parametrize(
    ("require", "when", "expected"),
    [
        ("topic.partitions == 3", "true", ALLOWED),
        ("topic.retention_ms <= to_ms('30d')", "true", BROKEN),
        ("topic.replication_factor >= 3", "true", UNDECIDED),
        ("topic.replication_factor >= 3", "topic.name == 'other'", ALLOWED),
        ("topic.replication_factor >= 3 && topic.partitions > 3", "true", BROKEN),
        ("topic.partitions == 3 || topic.replication_factor >= 3", "true", ALLOWED),
        ("topic.partitions == 3", "topic.cleanup_policy == 'delete'", ALLOWED),
        ("topic.partitions == 4", "topic.cleanup_policy == 'delete'", UNDECIDED),
        ("'segment.ms' in topic.configs", "true", UNDECIDED),
        ("has(topic.min_insync_replicas)", "true", UNDECIDED),
        ("topic.size > 1", "true", (2, [("rules.yaml:1", "error")])),
    ],
)
def test_a_rule_is_decided_only_by_declared_values(lint, require, when, expected):
    Path("rules.yaml").write_text(json.dumps({"topics": [{"require": require, "when": when, "message": "No."}]}))
    text = "owner: a\ntopics: [{name: a, partitions: 3, configs: {retention.ms: 90d}}]"
    assert lint(text, "--rules", "rules.yaml") == expected


def test_a_protection_is_undecided(lint):
    Path("rules.yaml").write_text("protected: [{topics: a, message: No.}]")
    assert lint("owner: a", "--rules", "rules.yaml") == UNDECIDED
