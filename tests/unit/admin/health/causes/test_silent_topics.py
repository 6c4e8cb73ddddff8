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

HOUR_MS = 3_600_000


def silences(monkeypatch, ends, write=None, *, answering=3, is_watcher=True, patterns=("orders",), step_ms=1):
    """Read a round for each end offset of the three partitions of `orders`, at 1, 2 and more steps."""
    reader = silent_topics.SilenceReader(patterns)
    for number, end in enumerate(ends, 1):
        offsets = SimpleNamespace(end=SimpleNamespace(of={"orders": [end] * answering}.get), failures={})
        fix_results(monkeypatch, silent_topics, edges=offsets, last_writes={"orders": write})
        view = SOUND._replace(topics={"orders": SOUND.topics["orders"]})
        reader.read(None, view, number * step_ms, None, is_watcher=is_watcher)
    return reader.silences


@pytest.mark.parametrize(
    ("ends", "at_ms", "expected"),
    [([5, 5], 0, Silence(0)), ([5, 6, 6], -9, Silence(2)), ([5, 5], None, Silence(1, is_minimum=True))],
)
def test_a_silence_begins_at_the_newest_timestamp_or_when_the_topic_last_grew(monkeypatch, ends, at_ms, expected):
    assert silences(monkeypatch, ends, LastWrite(at_ms=at_ms)) == {"orders": expected}


@pytest.mark.parametrize(("at_ms", "expected"), [(HOUR_MS + 9, Silence(HOUR_MS + 9)), (9, Silence(2 * HOUR_MS, True))])
def test_a_timestamp_dates_a_write_between_two_rounds_that_are_far_apart(monkeypatch, at_ms, expected):
    assert silences(monkeypatch, [5, 6], LastWrite(at_ms=at_ms), step_ms=HOUR_MS) == {"orders": expected}


@pytest.mark.parametrize(
    ("ends", "is_silent"),
    [
        ([1, 2, 3, *[4] * 7], True),
        ([1, 2, 3, *[4] * 6], False),
        ([1, 2, *[3] * 9], False),
        ([1, *[2] * 4, 3, *[4] * 10], False),
        ([1, *[2] * 4, 3, *[4] * 11], True),
        ([1, 2, 3, *[4] * 1441], False),
    ],
)
def test_a_topic_without_a_limit_is_a_note_when_steady_writes_have_lately_ended(monkeypatch, ends, is_silent):
    found = silences(monkeypatch, ends, patterns=(), step_ms=60_000)
    causes = silent_topics.silent_topic_causes(Evidence(SOUND, [], len(ends) * 60_000, silences=found))
    assert [(cause["name"], cause["severity"]) for cause in causes] == [
        ("topic-silent topic orders", "info")
    ] * is_silent


def test_a_topic_is_judged_only_if_all_its_partitions_answer(monkeypatch):
    assert silences(monkeypatch, [5], LastWrite(at_ms=1), is_watcher=False) == {"orders": Silence(1)}
    assert silences(monkeypatch, [5], LastWrite(at_ms=1), answering=2) == {}


@pytest.mark.parametrize(("error", "raised"), [(AccessDenied("no"), AccessDenied), (None, OperationFailed)])
def test_a_single_run_fails_without_the_time_of_the_last_write(monkeypatch, error, raised):
    with pytest.raises(raised):
        silences(monkeypatch, [5], LastWrite(error=error), is_watcher=False)


@pytest.mark.parametrize(("silent_ms", "subjects"), [(10, ["topic typo"]), (11, ["topic typo", "topic orders"])])
def test_the_shortest_matching_limit_counts_and_a_limit_without_a_topic_is_a_problem(silent_ms, subjects):
    limits = HealthThresholds(max_silence_ms=(("ord*", 10), ("orders", 50), ("typo", 1)))
    evidence = Evidence(SOUND, [], NOW_MS, limits, silences={"orders": Silence(NOW_MS - silent_ms)})
    assert [cause["subject"] for cause in silent_topics.silent_topic_causes(evidence)] == subjects


@pytest.mark.parametrize("text", ["=10m", "orders=soon"])
def test_a_limit_needs_a_topic_and_a_duration(text):
    with pytest.raises(UsageError):
        silent_topics.silence_limits([text])
