"""Which topics a reset of a source connector's offsets reports to the other services."""

from unittest.mock import MagicMock

import pytest

from logctl.services.connect.admin import consequences
from logctl.services.connect.admin.kinds import CONNECTOR_KIND
from logctl.services.connect.admin.repeated_records import configured_topics

DEBEZIUM = {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "topic.prefix": "park"}


@pytest.mark.parametrize(
    ("settings", "topics"),
    [
        (DEBEZIUM, ["park.public.pay"]),
        ({**DEBEZIUM, "transforms.a.type": "org.apache.kafka.connect.transforms.RegexRouter"}, []),
        ({**DEBEZIUM, "transforms.a.type": "io.confluent.connect.transforms.ExtractTopic$Value"}, []),
        ({**DEBEZIUM, "transforms.a.field": "Topic", "predicates.a.type": "TopicNameMatches"}, ["park.public.pay"]),
        ({"connector.class": "JdbcSourceConnector", "topic.prefix": "park"}, []),
        ({"topic": "parking"}, ["parking"]),
        ({}, []),
    ],
)
def test_the_topics_that_settings_name(settings, topics):
    assert configured_topics(settings, ["park.public.pay", "parking"]) == topics


@pytest.mark.parametrize(("kind", "reported"), [("source", [["pay"]]), ("sink", [])])
def test_only_the_reset_of_a_source_is_reported(monkeypatch, kind, reported):
    monkeypatch.setattr(consequences, "ConnectApi", MagicMock())
    monkeypatch.setattr(consequences, "check_same_cluster", MagicMock())
    monkeypatch.setattr(consequences, "read_connectors", lambda *_: {"feed": MagicMock(type=kind)})
    monkeypatch.setattr(consequences, "active_topics", lambda *_: ["pay"])
    monkeypatch.setattr(consequences, "repeat_consequences", lambda *arguments: [arguments[-1]])
    plan = MagicMock(steps=[MagicMock(action="connector.reset_offsets", arguments={"name": "feed"})])
    assert consequences.reset_consequences in CONNECTOR_KIND.consequences
    assert list(consequences.reset_consequences(plan, MagicMock())) == reported
