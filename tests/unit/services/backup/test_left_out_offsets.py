"""What a restore says of SQL queries when it leaves out the offsets of source connectors."""

from unittest.mock import MagicMock

import pytest

from logctl.services.backup.admin import service_topics


@pytest.mark.parametrize("queries", [{}, {"Q1": MagicMock()}])
def test_queries_are_mentioned_only_if_the_cluster_has_some(monkeypatch, queries):
    monkeypatch.setattr(service_topics, "_lacking_role", lambda *_: "offset")
    monkeypatch.setattr(service_topics, "read_definitions", lambda *_: MagicMock(queries=queries))
    (found,) = service_topics.service_topic_warnings(MagicMock(), {"connect-offsets": {"service": ""}}, " ".join)
    assert ("would count them again" in found.message) == bool(queries)
