"""`cluster health --max-silence` reports stopped producers."""

import json

import pytest

from logctl.admin.health.causes.evidence import Silence
from logctl.admin.health.causes.silent_topics import TopicProgress, silence_of
from logctl.admin.records.last_write import LastWrite

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]


@pytest.fixture
def logctl(new_colleague):
    """Return an operator on a node of this module, whose health no other test has spoilt."""
    return new_colleague()


def silent(result):
    [item] = json.loads(result.out)["clusters"]
    return [(cause["title"], cause["severity"]) for cause in item["causes"] if cause["kind"] == "topic-silent"]


def test_a_topic_is_reported_after_its_shortest_limit(logctl):
    logctl.write("a")  # an hour ago
    assert silent(logctl("cluster health --max-silence @=2h -o json")) == []
    result = logctl("cluster health --max-silence @=2h --max-silence @*=30m --fail-on warning -o json", 1)
    assert (f"Topic {logctl.topic} gets no records", "warning") in silent(result)


def test_a_limit_without_a_topic_is_a_problem(logctl):
    assert silent(logctl("cluster health --max-silence ordres=1h -o json")) == [("Topic ordres is missing", "warning")]


def test_a_single_run_cannot_judge_a_topic_without_records(logctl):
    assert "the topic was never written" in logctl("cluster health --max-silence @=1h", 4).out


@pytest.mark.parametrize("text", ["orders", "orders=10", "=10m", "orders=0s", "a,b=10m", "orders=10m controller"])
def test_a_wrong_limit_is_refused(logctl, text):
    assert "--max-silence" in logctl(f"cluster health --max-silence {text}", 2).err


@pytest.mark.parametrize(
    ("progress", "write", "expected"),
    [
        (TopicProgress(5, 900), LastWrite(100), Silence(100)),
        (TopicProgress(5, 900, before_ms=800), LastWrite(100), Silence(900)),
        (TopicProgress(5, 900), LastWrite(doubt="all records were deleted"), Silence(900, is_minimum=True)),
    ],
)
def test_growth_outweighs_old_timestamps(progress, write, expected):
    assert silence_of(progress, write) == expected
