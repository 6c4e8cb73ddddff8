"""Settings that should be equal on all brokers: which differences count, and what a joining node inherits."""

import pytest

from logctl.admin.nodes.shared_settings import differing_settings, inherited_settings
from logctl.client.admin.configs import Config, Layer

FILE, MIN_ISR, HOURS, MS = "settings file", "min.insync.replicas", "log.retention.hours", "log.retention.ms"


def config(name, value, source=FILE, kind="long", below=()):
    return Config(name, value, source, source == "broker", False, False, kind, "", (Layer(name, value, source), *below))


def brokers(*configs):
    return {broker: {entry.name: entry} for broker, entry in enumerate(configs, 1)}


@pytest.mark.parametrize(
    ("configs", "sentence"),
    [
        (
            (config(MIN_ISR, "2"), config(MIN_ISR, "1", "default"), config(MIN_ISR, "1", "default")),
            "min.insync.replicas differs between brokers: 2 on broker 1; 1 on brokers 2, 3",
        ),
        ((config(MS, "5", "all brokers"), config(MS, "6", "broker")), "5 on broker 1; 6 on broker 2"),
        ((config(HOURS, "-1"), config(HOURS, "1", "default")), "-1 on broker 1; 3600000 on broker 2"),
    ],
)
def test_a_difference_is_named_with_its_brokers(configs, sentence):
    [difference] = differing_settings(brokers(*configs))
    assert difference.sentence.endswith(sentence)


@pytest.mark.parametrize(
    "configs",
    [
        pytest.param((config(HOURS, "1"), config(MS, "3600000")), id="another unit"),
        pytest.param((config(MS, "5", "all brokers"), config(HOURS, "1")), id="not applied yet"),
        pytest.param((config(MIN_ISR, "1", "default"), config(MIN_ISR, "2", "default")), id="defaults of versions"),
        pytest.param((config(MIN_ISR, "2"), config("num.partitions", "3")), id="unknown to a broker"),
        pytest.param([config("broker.session.timeout.ms", value) for value in "19"], id="timeouts of engines"),
        pytest.param(
            [config("log.cleanup.policy", value, kind="list") for value in ("compact,delete", "delete, compact")],
            id="another order",
        ),
    ],
)
def test_equal_behaviour_is_no_difference(configs):
    assert differing_settings(brokers(*configs)) == ()


def test_a_new_node_inherits_the_most_frequent_value_of_the_files():
    hidden = config(MIN_ISR, "1", "all brokers", below=[Layer(MIN_ISR, "2", FILE)])
    settings = brokers(config(MIN_ISR, "3"), hidden, config(MIN_ISR, "2"), config("num.partitions", "1", "default"))
    assert inherited_settings(settings, ()) == {MIN_ISR: "2"}


def test_a_given_setting_is_not_overridden_in_a_stronger_unit():
    assert inherited_settings(brokers(config(MS, "5")), [HOURS]) == {}
