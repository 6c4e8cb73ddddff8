"""A change of a broker's settings file is judged like the same change by `config set`."""

import pytest
from support.fakes.assessed import SnapshotReader, warnings_of

from logctl.admin.changes.operation import Plan, Risk, Step
from logctl.admin.changes.snapshot import Snapshot
from logctl.admin.changes.topic_transition import OTHER_TOPICS, TopicState
from logctl.admin.configs.file_defaults import FILE_DEFAULTS, file_defaults_change
from logctl.admin.effects.assessment import with_effects
from logctl.admin.effects.forecast import TopicForecast
from logctl.client.admin.configs import Config, Entity

HOURS, MS = "log.retention.hours", "log.retention.ms"
TOPICS = (
    TopicState("heir", 1, 1, {0: (1,)}),
    TopicState("own", 1, 1, {0: (1,)}, {"retention.ms": "-1", "retention.bytes": "-1"}),
    TopicState("elsewhere", 1, 1, {0: (2,)}),
)


def assess(step, *, running=(1, 2), seen=None):
    reader = SnapshotReader(seen, TOPICS, running)
    reader.is_answering = bool(running)
    return with_effects(Plan("", steps=(step,)), lambda wants: Snapshot(), TopicForecast(reader))


def installation(before, after, risk=Risk.SAFE):
    return Step("machine.install", "", {FILE_DEFAULTS: file_defaults_change(1, before, after)}, risk)


@pytest.mark.parametrize("edit", [{MS: "3600000"}, {"log.retention.bytes": "5000"}])
def test_a_lower_limit_has_the_risk_and_the_warnings_of_config_set(edit):
    by_file = assess(installation({}, edit))
    by_command = assess(Step("config.change", "", {"kind": "broker", "name": "1", "changes": edit}, Risk.SAFE))
    assert (by_file.steps[0].risk, by_file.topics_losing_records) == (Risk.DESTRUCTIVE, {"heir"})
    assert warnings_of(by_file) == warnings_of(by_command)


def test_a_higher_limit_keeps_the_risk_of_the_planner():
    assert assess(installation({}, {HOURS: "2160"}, Risk.DISRUPTIVE)).steps[0].risk is Risk.DISRUPTIVE


@pytest.mark.parametrize("after", [{}, {HOURS: "720"}, {HOURS: "${env:HOURS}"}])
@pytest.mark.parametrize(("running", "losing"), [((2,), "heir"), ((), OTHER_TOPICS)])
def test_the_file_decides_for_a_stopped_broker_or_cluster(after, running, losing):
    assert assess(installation({HOURS: "2160"}, after), running=running).topics_losing_records == {losing}


def test_a_cluster_wide_value_keeps_the_records():
    config = Config(MS, "-1", "all brokers", False, False, False, "long", "", ())
    seen = Snapshot(settings={Entity("broker", "1"): (config,)})
    assert assess(installation({}, {HOURS: "1"}), seen=seen).steps[0].risk is Risk.SAFE


def test_only_the_strongest_unit_counts():
    assert file_defaults_change(1, {MS: "5"}, {MS: "5", HOURS: "1"}) is None
