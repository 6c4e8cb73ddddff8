"""The retention of a restored topic stays finite."""

from __future__ import annotations

import pytest

from logctl.services.backup.model.retention import raised_limits

DAY, MIB = 86_400_000, 1 << 20


@pytest.mark.parametrize(
    ("settings", "raised"),
    [
        ({"retention.ms": 8 * DAY}, {"retention.ms": 12 * DAY}),
        ({"retention.ms": 1000}, {"retention.ms": 11 * DAY}),
        ({"retention.ms": -1, "retention.bytes": 8 * MIB}, {"retention.bytes": 12 * MIB}),
        ({"retention.ms": 20 * DAY, "retention.bytes": 10 * MIB}, {}),
        ({"retention.ms": 1000, "cleanup.policy": "compact"}, {}),
    ],
)
def test_an_exceeded_limit_gets_what_the_records_need_and_a_margin(settings, raised):
    topic = {
        "partitions": [{"extents": [{"oldest_ms": oldest_ms, "size_bytes": 10 * MIB - 1}]} for oldest_ms in (5, -1)]
    }
    assert raised_limits(topic, {name: str(value) for name, value in settings.items()}, 10 * DAY) == raised
