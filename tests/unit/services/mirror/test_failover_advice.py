"""The commands that a failover prints for connectors, for SQL queries and for kept records."""

import json
from unittest.mock import MagicMock

from logctl.admin.contexts.target import ClusterTarget
from logctl.common.advice import advising
from logctl.services.mirror.admin import connector_effects, copy_effects, kept_records
from logctl.services.mirror.model.progress import UnmatchedRecords


def test_connector_set_names_the_target_cluster(monkeypatch):
    stored = {b"connector-out": json.dumps({"properties": {"value.converter.schema.registry.url": "old"}}).encode()}
    recognised = MagicMock(format=MagicMock(role="config"))
    monkeypatch.setattr(connector_effects, "recognise_topics", lambda *_: {"configs": recognised})
    monkeypatch.setattr(connector_effects, "NewestValues", lambda *_: MagicMock(values=stored))
    monkeypatch.setattr(connector_effects, "find_service", lambda *_: None)
    found = connector_effects.connector_consequences(MagicMock(), None, MagicMock(has_prefix=False), ["configs"])
    with advising(ClusterTarget(context="standby")):
        assert "registry.url=URL -C standby`" in next(entry.advice for entry in found if "registry" in entry.kind)


def test_the_group_of_a_query_gets_advice_that_a_query_can_follow():
    advice = kept_records._passed_warning("logctl-sql-Q1", "sessions", {0: UnmatchedRecords(3, 4, 1)}, "moves").advice
    assert ("application" in advice, "sql query restart Q1" in advice) == (False, True)


def test_kept_records_are_saved_before_a_trim_and_written_again():
    kept = {0: UnmatchedRecords(3, 4, 1)}
    advice = copy_effects._trim_consequence("lines", {0: range(7)}, kept, is_size_limited=False).advice
    assert advice.index("consume lines --offsets 0:3-4") < advice.index("topic trim") < advice.index("produce lines")


def test_a_lost_source_is_to_return_without_its_worker(monkeypatch):
    stored = {b"connector-out": json.dumps({"properties": {"topics": "orders"}}).encode()}
    recognised = MagicMock(format=MagicMock(role="config"))
    monkeypatch.setattr(connector_effects, "recognise_topics", lambda *_: {"configs": recognised})
    monkeypatch.setattr(connector_effects, "NewestValues", lambda *_: MagicMock(values=stored))
    monkeypatch.setattr(connector_effects, "find_service", lambda *_: None)
    session, definition = MagicMock(target=ClusterTarget(context="standby")), MagicMock(has_prefix=False)
    for source in (None, MagicMock()):
        found = connector_effects.connector_consequences(session, source, definition, ["configs"])
        assert any("`logctl up --detach --data DIR --with none`" in entry.advice for entry in found) == (source is None)
