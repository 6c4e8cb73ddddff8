"""Past rates, from given answers of a cluster."""

from collections import Counter
from unittest.mock import Mock

import pytest

from logctl.admin.changes.consequence import BROKER_CHART, note
from logctl.admin.changes.preview import consequence_lines, lines_text
from logctl.admin.moves import past_traffic as traffic
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.deadline import Deadline

PLACE = "short", 0


@pytest.fixture
def measure(monkeypatch):
    """Return a function that measures a partition with 9 kB on its leader and 12 kB on its follower."""
    log_dirs = [
        BrokerLogDir(broker, "/a", None, None, False, (LogDirReplica(*PLACE, size, 0, False),))
        for broker, size in ((1, 9000), (2, 12_000))
    ]
    cluster = Mock(topic_ids={"short": None}, brokers=(1, 2), by_leader=lambda places: {1: [*places]})
    monkeypatch.setattr(
        "logctl.client.admin.log_dirs.log_dirs_by_broker",
        lambda _, asked, __: Mock(answers={broker: [log_dirs[broker - 1]] for broker in asked}, missing={}),
    )
    monkeypatch.setattr(traffic, "spots_at", lambda *_: Mock(found={}))
    monkeypatch.setattr(traffic, "_storage", lambda *_: (set(), set(), set()))
    monkeypatch.setattr(traffic, "_shorter_spans_ms", lambda *_: {})
    monkeypatch.setattr(traffic, "_readers", lambda *_: (Counter(), True))

    def measured(logs):
        monkeypatch.setattr(traffic, "written_logs", lambda *_: (logs, {}))
        return traffic.past_traffic(cluster, {PLACE: 12_000}, {PLACE: 7}, 90_000, Deadline(30))

    return measured


def test_a_segment_that_only_the_leader_has_deleted_does_not_raise_the_rate(measure):
    assert measure({PLACE: traffic.WrittenLog(30, 30, 120, 90_000)}).writes == {PLACE: 100}


def test_sampled_rates_are_not_called_means(measure):
    assert "means" not in measure({}).notes[0]


@pytest.mark.parametrize("rates_ms", [None, 3_600_000])
def test_a_piped_preview_explains_rates_only_if_the_plan_rests_on_them(rates_ms):
    lines = consequence_lines([note(BROKER_CHART, "rates are means", brokers=[], rates_ms=rates_ms)])
    assert ("rates" in lines_text(lines)) == bool(rates_ms)


def test_a_young_topic_stays_young_while_retention_has_trimmed_only_some_partitions(monkeypatch):
    monkeypatch.setattr(traffic, "search_times", lambda cluster, places, *_: {at: [Mock(offset=1)] for at in places})
    logs = {PLACE: traffic.WrittenLog(30, 30, 120, 90_000), ("short", 1): traffic.WrittenLog(0, 0, 120, 120_000)}
    assert traffic._shorter_spans_ms(None, logs, (), 3_600_000, None) == {PLACE: 90_000, ("short", 1): 120_000}
