"""When a query that writes results looks for a mirror that brings the same results."""

from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed
from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.model.local_copies import LocalCopies, TopicCopy
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC, QueryDefinition
from logctl.services.sql.server import commits
from logctl.services.sql.server.checkpoint import PartitionProgress, QueryCheckpoint
from logctl.services.sql.server.problems import QueryFailed
from logctl.wire.records import NewRecord

SALES, BILLED = (SqlRelation(name, "STREAM", name, (), "KAFKA", "JSON") for name in ("sales", "billed"))
QUERY = QueryDefinition("Q", "", (SALES,), BILLED, {}, {}, created_ms=100)
CHECKPOINT = QueryCheckpoint({("sales", 0): PartitionProgress(1)}, "sink", "token")
MIRROR = LocalCopies("back", MirrorPhase(None), dict.fromkeys(("sales", "billed"), TopicCopy("id", {0: 10}, True)))


@pytest.fixture
def site(monkeypatch):
    """A query in virtual time that has written results at second 0, just before a competing mirror began."""
    site, mirrors = SimpleNamespace(now_s=0.0, transactions=MagicMock()), []
    monkeypatch.setattr(commits, "Deadline", lambda timeout_s, **more: Deadline(timeout_s, lambda: site.now_s, **more))
    monkeypatch.setattr(commits, "TransactionalProducer", lambda *_: site.transactions)
    monkeypatch.setattr(commits, "local_copies", lambda *_: mirrors)
    monkeypatch.setattr(commits.QueryCommitter, "check_sink", lambda *_: 1)
    committer = commits.QueryCommitter(None, QUERY, Deadline(60))

    def write_at(now_s):
        site.now_s = now_s
        committer.commit(CHECKPOINT, [NewRecord(key=b"k", value=b"v")])

    site.write_at = write_at
    write_at(0.0)
    mirrors.append(MIRROR)
    return site


def test_the_first_results_after_a_pause_are_checked(site):
    with pytest.raises(OperationFailed):
        site.write_at(2.0)
    assert site.transactions.begin.call_count == 1


def test_results_without_a_pause_are_checked_every_30_seconds(site):
    for half_seconds in range(1, 60):
        site.write_at(half_seconds / 2)
    with pytest.raises(OperationFailed):
        site.write_at(30.0)
    assert site.transactions.begin.call_count == 60


@pytest.mark.parametrize(("failed_over_ms", "is_final"), [(None, False), (200, True)])
def test_a_query_waits_for_the_failover_and_fails_after_it(site, monkeypatch, failed_over_ms, is_final):
    monkeypatch.setattr(commits, "local_copies", lambda *_: [MIRROR._replace(phase=MirrorPhase(failed_over_ms))])
    with pytest.raises((OperationFailed, QueryFailed)) as raised:
        site.write_at(2.0)
    assert isinstance(raised.value, QueryFailed) == is_final


@pytest.mark.parametrize(("copied", "is_copy"), [("sales", True), (DEFINITIONS_TOPIC, True), ("other", False)])
def test_an_input_with_another_id_is_blamed_on_the_mirror_that_brought_it(monkeypatch, copied, is_copy):
    monkeypatch.setattr(commits, "local_copies", lambda *_: [MIRROR._replace(topics={copied: MIRROR.topics["sales"]})])
    failure = commits._other_input(None, QUERY._replace(topic_ids={"sales": "id"}), "sales", None)
    assert ("mirror back" in str(failure)) == is_copy
