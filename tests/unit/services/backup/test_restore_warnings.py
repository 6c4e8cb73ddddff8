"""A whole restore states its refusals first, and names the topics of services together."""

from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.consequence import note
from logctl.admin.changes.operation import Plan, ReadyPlan
from logctl.common.errors import Declined
from logctl.services.backup.admin import service_topics
from logctl.services.backup.admin.gaps import deleted_topics
from logctl.services.backup.admin.refusals import PartialRestore
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC
from logctl.services.sql.model.status import CHANGELOG_PREFIX, STATUS_TOPIC


def test_a_refusal_is_the_first_warning():
    accepted = ReadyPlan(Plan("restore", consequences=(note("unknown", "other"),)))
    found = PartialRestore(accepted, {"orders": Declined("no store")}).plan(None).consequences
    assert [entry.message for entry in found] == ["topic orders is not restored: no store", "other"]


def test_the_topics_of_services_share_their_warnings(monkeypatch):
    names = [STATUS_TOPIC, *(f"{CHANGELOG_PREFIX}{number}" for number in range(9)), "_schemas", "connect-status"]
    reasons = dict.fromkeys([*names, "connect-configs", "kept-connect-configs"], "it holds state")
    reasons["positions"] = "the topic holds Kafka Connect's source offsets"
    partitions = [{"extents": [{"records": 1}]}]
    topics = {name: {"id": name, "service": reason, "partitions": partitions} for name, reason in reasons.items()}
    existing = {"kept-connect-configs": Mock(id_text="kept-connect-configs"), "positions": Mock(id_text="new")}
    monkeypatch.setattr(service_topics, "existing_topic", lambda _, name: existing.get(name))
    monkeypatch.setattr(service_topics, "read_definitions", lambda *_: Mock(queries={}))
    pipeline, others = service_topics.service_topic_warnings(Mock(), topics, " ".join)
    assert pipeline.sentence.endswith(f"run {' '.join(names[1:10])} connect-configs positions")
    assert all(word in others.sentence for word in ("_schemas", "connect-status", "kept-connect-configs", "--topic"))


def test_the_changelog_of_an_ended_query_is_no_lost_topic():
    names = ["orders", f"{CHANGELOG_PREFIX}Q1"]
    [warning] = deleted_topics([{"id": "p", "topics": names, "deletion": "", "warnings": []}], names)
    assert "topic orders was deleted" in warning


@pytest.mark.parametrize(
    ("names", "is_counted"),
    [(["connect-offsets", DEFINITIONS_TOPIC], True), (["connect-offsets"], False), ([DEFINITIONS_TOPIC], False)],
)
def test_queries_count_twice_only_if_source_offsets_are_left_out(monkeypatch, names, is_counted):
    topics = {name: {"service": "state", "partitions": [{"extents": [{"records": 1}]}]} for name in names}
    topics["connect-configs"] = {"service": "state", "partitions": [{"extents": []}]}
    fix_results(monkeypatch, service_topics, existing_topic=None, read_definitions=Mock(queries={}))
    pipeline, _ = service_topics.service_topic_warnings(Mock(), topics, " ".join)
    assert pipeline.sentence.endswith(f"run {' '.join(names)}")
    assert ("count them again" in pipeline.sentence) == is_counted
