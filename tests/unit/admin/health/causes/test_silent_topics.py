"""Since when a topic has had no write, and when that is a problem."""

from types import SimpleNamespace

import pytest
from support.fakes.cluster_views import NOW_MS, SOUND
from support.fakes.fixed_results import fix_results

from logctl.admin.health.causes import silent_topics
from logctl.admin.health.causes.evidence import Evidence, Silence
from logctl.admin.health.findings import HealthThresholds
from logctl.admin.records.last_write import LastWrite
from logctl.common.errors import AccessDenied, OperationFailed, UsageError


def silences(monkeypatch, ends, write, *, answering=3, **evidence):
    """Read a round for each end offset of the three partitions of `orders`, at the times 1, 2 and so on."""
    reader = silent_topics.SilenceReader(["orders"])
    for now_ms, end in enumerate(ends, 1):
        offsets = SimpleNamespace(spans={"orders": dict.fromkeys(range(answering), (0, end))}.get, failures={})
        fix_results(monkeypatch, silent_topics, edges=offsets, last_writes={"orders": write})
        reader.read(None, Evidence(SOUND, [], now_ms, **evidence), None)
    return reader.silences


@pytest.mark.parametrize(
    ("ends", "at_ms", "expected"),
    [([5, 5], -9, Silence(-9)), ([5, 6, 6], -9, Silence(2)), ([5, 5], None, Silence(1, is_minimum=True))],
)
def test_a_silence_begins_at_the_newest_timestamp_or_when_the_topic_last_grew(monkeypatch, ends, at_ms, expected):
    assert silences(monkeypatch, ends, LastWrite(at_ms=at_ms)) == {"orders": expected}


def test_a_topic_is_judged_only_if_all_its_partitions_answer(monkeypatch):
    assert silences(monkeypatch, [5], LastWrite(at_ms=1), is_single_run=True) == {"orders": Silence(1)}
    assert silences(monkeypatch, [5], LastWrite(at_ms=1), answering=2) == {}


@pytest.mark.parametrize(("error", "raised"), [(AccessDenied("no"), AccessDenied), (None, OperationFailed)])
def test_a_single_run_fails_without_the_time_of_the_last_write(monkeypatch, error, raised):
    with pytest.raises(raised):
        silences(monkeypatch, [5], LastWrite(error=error), is_single_run=True)


@pytest.mark.parametrize(("silent_ms", "subjects"), [(10, ["topic typo"]), (11, ["topic typo", "topic orders"])])
def test_the_shortest_matching_limit_counts_and_a_limit_without_a_topic_is_a_problem(silent_ms, subjects):
    limits = HealthThresholds(max_silence_ms=(("ord*", 10), ("orders", 50), ("typo", 1)))
    evidence = Evidence(SOUND, [], NOW_MS, limits, silences={"orders": Silence(NOW_MS - silent_ms)})
    assert [cause["subject"] for cause in silent_topics.silent_topic_causes(evidence)] == subjects


@pytest.mark.parametrize("text", ["=10m", "orders=soon"])
def test_a_limit_needs_a_topic_and_a_duration(text):
    with pytest.raises(UsageError):
        silent_topics.silence_limits([text])
