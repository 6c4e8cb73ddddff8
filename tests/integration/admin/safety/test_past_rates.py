"""The rates of a reassignment come from the timestamps of records, and from the groups that keep up."""

from unittest.mock import Mock

import pytest

from logctl.admin.changes.snapshot import observe
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.moves import facts
from logctl.admin.moves import past_traffic as traffic
from logctl.admin.moves.goals import MoveGoal
from logctl.admin.moves.reassign import Reassign
from logctl.client.deadline import now_ms

pytestmark = [pytest.mark.smoke, pytest.mark.xdist_group("safety rules")]
HOUR_MS = 3_600_000


@pytest.fixture
def measure(logctl, monkeypatch):
    """Return a function that gives the writes, reads and notes for ten hourly records, each counted as 360 kB."""
    logctl.write("abcdefghij")
    place, past_traffic, present_ms = (logctl.topic, 0), traffic.past_traffic, now_ms()

    def measured(hours, present=0, clock_hours=0):
        def of_topic(cluster, sizes, rates, period_ms, deadline):
            found.append(past_traffic(cluster, {place: 3_600_000}, {place: present}, int(hours * HOUR_MS), deadline))
            return found[0]

        found = []
        monkeypatch.setattr(traffic, "past_traffic", of_topic)
        monkeypatch.setattr(traffic, "now_ms", lambda: present_ms + clock_hours * HOUR_MS)
        logctl("reassign plan --leaders --throttle none")
        return found[0].writes[place], found[0].reads[place], " ".join(found[0].notes)

    return measured


def test_writes_are_the_mean_of_the_time_that_the_records_cover(logctl, measure):
    assert measure(2.5)[0] == 80
    assert measure(100)[0] == 100  # a young topic
    assert measure(100, clock_hours=50)[0] == 10  # its writes have ended
    assert measure(0.5)[0] == 0


@pytest.mark.parametrize("clock_hours", [50, -50])
def test_wrong_timestamps_give_the_present_rate_and_a_note(logctl, measure, clock_hours):
    writes, _, notes = measure(1, 7, clock_hours)
    assert writes == 7
    assert f"topic {logctl.topic}: the timestamps" in notes


def test_a_job_counts_as_a_reader_and_a_retired_group_does_not(logctl, measure):
    logctl("group reset @-job --topic @:0 --to-offset 10 -y")
    logctl("group reset @-retired --topic @:0 --to-offset 5 -y")
    assert measure(2.5)[:2] == (80, 80)


@pytest.mark.parametrize("options", ["bytes --rates-over 1h", "rate --rates-over 1s", "rate --rates-over 0"])
def test_a_period_without_effect_is_refused(logctl, options):
    assert "--rates-over" in logctl(f"reassign plan --balance {options}", 2).err


def test_a_preview_reuses_the_rates_of_its_plan(logctl, monkeypatch):
    measured = Mock(wraps=traffic.past_traffic)
    monkeypatch.setattr(traffic, "past_traffic", measured)
    monkeypatch.setattr(facts, "_SAMPLE_S", 0.01)
    wants = Reassign(MoveGoal("rate")).wants()
    with open_session(ClusterTarget(bootstrap=logctl.bootstrap), 30) as session:
        facts.with_past_rates(session, observe(session, wants))
        assert measured.call_count == 1
        facts.with_past_rates(session, observe(session, wants), 2 * HOUR_MS)
        assert measured.call_count == 3  # a new plan, and another period
