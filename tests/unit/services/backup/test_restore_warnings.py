"""A whole restore states its refusals first, and names the topics of services together."""

from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results

from logctl.admin.changes.consequence import note
from logctl.admin.changes.operation import Plan, ReadyPlan
from logctl.admin.contexts.target import ClusterTarget
from logctl.common.advice import advising
from logctl.common.errors import Declined
from logctl.services.backup.admin import application_warnings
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
    monkeypatch.setattr(application_warnings, "existing_topic", lambda _, name: existing.get(name))
    monkeypatch.setattr(application_warnings, "read_definitions", lambda *_: Mock(queries={}))
    pipeline, others = application_warnings.service_topic_warnings(Mock(), topics, " ".join)
    assert pipeline.sentence.endswith(f"run {' '.join(names[1:10])} connect-configs positions")
    assert all(word in others.sentence for word in ("_schemas", "connect-status", "kept-connect-configs", "--topic"))


def test_the_changelog_of_an_ended_query_is_no_lost_topic():
    names = ["orders", f"{CHANGELOG_PREFIX}Q1"]
    [warning] = deleted_topics([{"id": "p", "topics": names, "deletion": "", "warnings": []}], names)
    assert "topic orders was deleted" in warning


def test_a_restored_connector_that_names_another_registry_gets_the_command(monkeypatch):
    value = b'{"properties": {"value.converter.schema.registry.url": "http://old"}}'
    monkeypatch.setattr(application_warnings, "saved_records", lambda *_: [Mock(key=b"connector-out", value=value)])
    monkeypatch.setattr(application_warnings, "registry_urls", lambda _: ["http://new"])
    with advising(ClusterTarget(context="new")):
        _, warning = application_warnings._connector_warnings(Mock(), Mock(), {"partitions": []})
    assert "`logctl connector set out value.converter.schema.registry.url=http://new -C new`" in warning.sentence


def test_a_restore_names_the_connectors_that_start_with_the_first_worker(monkeypatch):
    records = [Mock(key=key, value=b'{"properties": {}}') for key in (b"connector-out", b"connector-idle")]
    records.append(Mock(key=b"target-state-idle", value=b'{"state": "PAUSED"}'))
    monkeypatch.setattr(application_warnings, "saved_records", lambda *_: records)
    monkeypatch.setattr(application_warnings, "registry_urls", lambda _: [])
    [warning] = application_warnings._connector_warnings(Mock(), Mock(), {"partitions": []})
    assert warning.sentence.startswith("the first Connect worker starts connector out at once, with the saved settings")


def test_restored_source_offsets_get_the_commands_for_a_new_snapshot(monkeypatch):
    pairs = [(b'["in",{"a":1}]', b"{}"), (b'["in",{"a":2}]', b"{}"), (b'["reset",{}]', b"{}"), (b'["reset",{}]', None)]
    records = [Mock(key=key, value=value) for key, value in (*pairs, (b"\xff", b"{}"))]
    saved = {"partitions": [], "service": "the topic holds Kafka Connect's source offsets"}
    monkeypatch.setattr(application_warnings, "saved_records", lambda *_: records)
    monkeypatch.setattr(application_warnings, "select_topic", lambda *_: Mock(saved=saved))
    monkeypatch.setattr(application_warnings, "_query_warnings", lambda *_: ())
    step = Mock(arguments={"topic": {"name": "positions"}, "source": "", "groups": []})
    with advising(ClusterTarget(context="new")):
        [warning] = application_warnings.application_warnings(Mock(), Mock(), [step])
    assert warning.sentence.startswith("connector in: the restored offsets may be stale")
    assert all(
        f"`logctl connector {verb} in -C new`" in warning.sentence for verb in ("stop", "reset-offsets", "resume")
    )


@pytest.mark.parametrize(
    ("names", "is_counted"),
    [(["connect-offsets", DEFINITIONS_TOPIC], True), (["connect-offsets"], False), ([DEFINITIONS_TOPIC], False)],
)
def test_queries_count_twice_only_if_source_offsets_are_left_out(monkeypatch, names, is_counted):
    topics = {name: {"service": "state", "partitions": [{"extents": [{"records": 1}]}]} for name in names}
    topics["connect-configs"] = {"service": "state", "partitions": [{"extents": []}]}
    fix_results(monkeypatch, application_warnings, existing_topic=None, read_definitions=Mock(queries={}))
    pipeline, _ = application_warnings.service_topic_warnings(Mock(), topics, " ".join)
    assert pipeline.sentence.endswith(f"run {' '.join(names)}")
    assert ("count them again" in pipeline.sentence) == is_counted
