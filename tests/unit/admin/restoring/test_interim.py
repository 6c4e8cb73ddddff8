"""A restore changes only the settings that its records need."""

import pytest

from logctl.admin.restoring.interim import UNLIMITED, RecordFacts, margin_settings, needed_settings

HOUR, DAY = 3_600_000, 86_400_000
FACTS = RecordFacts(age_ms=DAY, ahead_ms=0, partition_bytes=5000, batch_bytes=1000, codecs=["none"])
BEFORE, AFTER = "message.timestamp.before.max.ms", "message.timestamp.after.max.ms"
VALUES = {"message.timestamp.type": "CreateTime", "retention.ms": str(7 * DAY), "retention.bytes": "-1", AFTER: "1000"}
COMPACT = {"cleanup.policy": "compact"}


@pytest.mark.parametrize(
    ("facts", "values", "needed", "margins"),
    [
        ({}, {}, {}, {}),
        ({"age_ms": 900 * DAY}, COMPACT, {}, {}),
        ({"age_ms": 7 * DAY}, {}, {}, {"retention.ms": 8 * DAY - HOUR}),
        ({}, {"retention.bytes": "6000"}, {}, {"retention.bytes": 10_000}),
        ({}, {"max.message.bytes": "1000"}, {}, {"max.message.bytes": 2000}),
        ({}, {"max.message.bytes": "999"}, {"max.message.bytes": 1000}, {"max.message.bytes": 2000}),
        ({}, {"message.timestamp.type": "LogAppendTime"}, {"message.timestamp.type": "CreateTime"}, {}),
        ({"batch_bytes": 0, "age_ms": 0}, {"message.timestamp.type": "LogAppendTime", "retention.ms": "1"}, {}, {}),
        ({}, {BEFORE: "1000"}, {BEFORE: UNLIMITED}, {BEFORE: UNLIMITED}),
        ({"ahead_ms": HOUR}, {}, {AFTER: UNLIMITED}, {AFTER: UNLIMITED}),
        ({"ahead_ms": None}, {}, {}, {AFTER: UNLIMITED}),
        ({}, {"compression.type": "uncompressed"}, {}, {}),
        ({}, {"compression.type": "lz4"}, {}, {"compression.type": "producer"}),
        (
            {"age_ms": 9 * DAY, "needs_deletion": True},
            COMPACT,
            {"cleanup.policy": "delete", "retention.ms": 10 * DAY - HOUR},
            {},
        ),
    ],
)
def test_interim_settings(facts, values, needed, margins):
    for choose, expected in (needed_settings, needed), (margin_settings, margins):
        assert choose(FACTS._replace(**facts), VALUES | values) == {name: str(expected[name]) for name in expected}
