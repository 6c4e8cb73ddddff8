"""The remedies for lost records and for a volume that receives replicas."""

from types import SimpleNamespace

import pytest

from logctl.admin.health.causes.disk_remedies import is_receiving_replicas
from logctl.admin.health.causes.emergency_limits import longer_retention
from logctl.admin.health.causes.evidence import RetentionRules


@pytest.mark.parametrize(
    ("adding", "directory", "expected"), [(1, "/full", True), (1, None, True), (1, "/other", False), (2, None, False)]
)
def test_a_volume_receives_a_moved_replica_unless_another_directory_has_it(adding, directory, expected):
    log_dirs = {1: [SimpleNamespace(path=directory, replicas=[SimpleNamespace(topic="t", partition=0)])]}
    view = SimpleNamespace(moves={("t", 0): SimpleNamespace(adding=[adding])}, log_dirs=log_dirs if directory else {})
    volume = SimpleNamespace(brokers=[1], directories=[SimpleNamespace(broker=1, path="/full")])
    assert is_receiving_replicas(SimpleNamespace(view=view), volume) is expected


@pytest.mark.parametrize(
    ("rules", "raised"),
    [
        ({"retention_ms": 60_000, "retention_bytes": -1}, ["retention.ms"]),
        ({"retention_ms": -1, "retention_bytes": 1 << 20}, ["retention.bytes"]),
        ({"retention_ms": -1, "retention_bytes": -1}, []),
        ({"retention_ms": 60_000, "retention_bytes": 1 << 20, "deletes": False}, []),
    ],
)
def test_a_longer_retention_never_sets_a_limit_that_the_topic_lacks(rules, raised):
    evidence = SimpleNamespace(emergency_limits={}, retention={"t": RetentionRules(**{"deletes": True} | rules)})
    remedies = str(longer_retention(evidence, "t"))
    assert [name for name in ("retention.ms", "retention.bytes") if name in remedies] == raised
