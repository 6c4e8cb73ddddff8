"""How the page of a topic states retention and settings."""

from __future__ import annotations

import pytest

from logctl.admin.listings.setting_values import readable_value
from logctl.admin.topics.figures import retention_text


@pytest.mark.parametrize(
    ("policy", "age_ms", "size_bytes", "text"),
    [
        ("delete", 604_800_000, -1, "7 d"),
        ("delete", -1, 1 << 30, "1.0 GiB"),
        ("delete", (1 << 63) - 1, -1, "forever"),
        ("compact", 604_800_000, -1, "compact"),
        ("compact,delete", 3_600_000, -1, "compact, 1 h"),
        (None, None, None, None),
    ],
)
def test_retention_names_only_the_limits_that_apply(policy, age_ms, size_bytes, text):
    assert retention_text({"cleanup_policy": policy, "retention_ms": age_ms, "retention_bytes": size_bytes}) == text


@pytest.mark.parametrize(
    ("name", "value", "text"),
    [
        ("retention.ms", "604800000", "7 d"),
        ("log.retention.hours", "168", "7 d"),
        ("retention.bytes", "-1", "unlimited"),
        ("flush.messages", str((1 << 63) - 1), "unlimited"),
        ("local.retention.ms", "-2", None),
        ("leader.replication.throttled.rate", "1048576", "1.0 MiB/s"),
        ("max.connections", "2048", None),
        ("cleanup.policy", "delete", None),
    ],
)
def test_settings_are_given_in_readable_units(name, value, text):
    assert readable_value(name, value) == text
