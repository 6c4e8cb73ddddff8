"""Which handovers of a partition to another broker delete records."""

from types import SimpleNamespace

import pytest

from logctl.admin.changes.topic_transition import TopicState
from logctl.admin.effects.receiving_brokers import handover_warnings

USUAL = {"retention.ms": "9000", "retention.bytes": "-1", "cleanup.policy": "delete"}


@pytest.mark.parametrize(
    ("of_receiver", "own", "expected"),
    [
        ({}, {}, []),
        ({"retention.ms": "7000"}, {}, ["log.retention.ms"]),
        ({"retention.ms": "-1"}, {}, []),
        ({"retention.ms": "7000"}, {"retention.ms": "9000"}, []),
        ({"retention.ms": "7000"}, {"cleanup.policy": "compact"}, []),
        ({"retention.bytes": "5"}, {}, ["log.retention.bytes"]),
        ({"cleanup.policy": "compact"}, {}, ["log.cleanup.policy"]),
    ],
)
def test_only_a_lower_inherited_limit_warns(of_receiver, own, expected):
    defaults = {
        broker: {name: {"static": value} for name, value in values.items()}
        for broker, values in {1: USUAL, 2: USUAL | of_receiver, 3: {}}.items()
    }
    topics = {"t": TopicState("t", own=own)}
    reader = SimpleNamespace(running=[1, 2, 3], defaults=lambda _: defaults, load=lambda *_: None, topics=topics)
    warnings = handover_warnings({("t", 1, 1), ("t", 1, 2), ("t", 1, 3)}, reader)
    assert [warning.fields["setting"] for warning in warnings] == expected
