"""Settings by what they mean: texts that are the same value, and amounts with a unit."""

from __future__ import annotations

import pytest

from logctl.admin.changes.config_values import same_value
from logctl.common.amounts import plain_setting
from logctl.common.errors import UsageError


@pytest.mark.parametrize(
    ("name", "kind", "one", "other", "same"),
    [
        ("min.cleanable.dirty.ratio", "double", "0.10", "0.1", True),
        ("min.cleanable.dirty.ratio", "double", "0.10", "0.11", False),
        ("log.cleaner.io.max.bytes.per.second", "double", "100", "100.0", True),
        ("preallocate", "boolean", "False", "false", True),
        ("preallocate", "boolean", "False", "true", False),
        ("retention.ms", "long", " +60000", "60000", True),
        ("retention.ms", "long", "soon", "60000", False),
        ("cleanup.policy", "list", "delete, compact", "compact,delete", True),
        ("cleanup.policy", "list", "delete", "compact,delete", False),
        ("ssl.enabled.protocols", "list", "TLSv1.3 , TLSv1.2", "TLSv1.3,TLSv1.2", True),
        ("ssl.enabled.protocols", "list", "TLSv1.2,TLSv1.3", "TLSv1.3,TLSv1.2", False),
        ("compression.type", "string", "zstd", "ZSTD", False),
        ("some.text", "string", "0.10", "0.1", False),
        ("retention.ms", "long", None, "60000", False),
    ],
)
def test_values_are_compared_by_their_type(name: str, kind: str, one: str | None, other: str, same: bool) -> None:
    assert same_value(name, kind, one, other) is same
    assert same_value(name, kind, other, one) is same


@pytest.mark.parametrize(
    ("name", "text", "plain"),
    [
        ("retention.ms", "7d", "604800000"),
        ("retention.ms", "1d 12h", "129600000"),
        ("retention.ms", "1d12h", "129600000"),
        ("retention.ms", "1.5h", "5400000"),
        ("retention.ms", "30 days", "2592000000"),
        ("segment.ms", "90min", "5400000"),
        ("retention.ms", "-1", "-1"),
        ("retention.ms", "soon", "soon"),  # the cluster reports what is wrong with it
        ("log.retention.hours", "7d", "168"),
        ("offsets.retention.minutes", "2h", "120"),
        ("retention.bytes", "10GiB", "10737418240"),
        ("segment.bytes", "512m", "536870912"),
        ("leader.replication.throttled.rate", "10MiB/s", "10485760"),
        ("log.cleaner.io.max.bytes.per.second", "1MB", "1000000"),
        ("compression.type", "10GiB", "10GiB"),
        ("min.insync.replicas", "2", "2"),
    ],
)
def test_a_time_or_a_size_may_have_a_unit(name: str, text: str, plain: str) -> None:
    assert plain_setting(name, text) == plain


@pytest.mark.parametrize(
    ("name", "text", "sentence"),
    [
        ("retention.ms", "10GiB", "retention.ms: '10GiB' is not a duration"),
        ("retention.bytes", "7d", "retention.bytes: '7d' is not a size"),
        (
            "log.retention.hours",
            "90m",
            "log.retention.hours: '90m' is 1.5 hours, but must be a whole number of hours",
        ),
        (
            "retention.bytes",
            "1.3MiB",
            "retention.bytes: '1.3MiB' is 1363148.8 bytes, but must be a whole number of bytes",
        ),
    ],
)
def test_a_unit_that_does_not_fit_is_refused(name: str, text: str, sentence: str) -> None:
    with pytest.raises(UsageError) as refused:
        plain_setting(name, text)
    assert refused.value.message == sentence
    assert refused.value.hint.startswith("write ")
