"""Setting the throttles of a plan on brokers that show settings late, or get an operator's rate."""

import itertools

import pytest
from support.sessions import session_of

from logctl.admin.changes.state_check import agrees
from logctl.admin.moves import owned_throttles
from logctl.admin.moves.owned_throttles import ThrottleClaim, WaveThrottle, set_throttles
from logctl.admin.moves.throttles import RATES
from logctl.client.admin.configs import Entity
from logctl.client.deadline import Deadline
from logctl.common.errors import OperationFailed


def replace_rate(monkeypatch, reported_rates, timeout_s):
    """Sets the rate 900 on a broker that reports the next of `reported_rates` at each request."""
    reports = ({Entity("broker", "1"): dict.fromkeys(RATES, rate)} for rate in reported_rates)
    monkeypatch.setattr(ThrottleClaim, "settings", lambda *_: next(reports))
    monkeypatch.setattr(owned_throttles, "apply_edits", lambda *_: None)
    claim = ThrottleClaim(900, {}, {"1": dict.fromkeys(RATES)}, {})
    set_throttles(session_of(None, Deadline(timeout_s)), {"claim": claim._asdict(), "replaces": True}, False)


def test_the_step_ends_only_when_the_rate_of_a_killed_run_is_gone(monkeypatch):
    reported = iter(["20", "20", "20", "900"])
    replace_rate(monkeypatch, reported, 30)
    assert list(reported) == []


def test_a_rate_that_stays_fails_the_step(monkeypatch):
    with pytest.raises(OperationFailed, match="still reports the throttle of an earlier reassignment"):
        replace_rate(monkeypatch, itertools.repeat("20"), 0.1)


MIB = 1 << 20


@pytest.fixture
def brokers(monkeypatch):
    """The throttle settings of two brokers, which the waves read and write."""
    settings = {Entity("broker", name): dict.fromkeys(RATES) for name in "12"}

    def write(cluster, edits, deadline):
        for entity, values in edits.items():
            settings[entity].update(values)

    monkeypatch.setattr(owned_throttles, "throttle_settings", lambda *_: settings)
    monkeypatch.setattr(owned_throttles, "apply_edits", write)
    return list(settings.values())


def begin_wave(adapts, before=None):
    wave = WaveThrottle(None, [], {"bytes_per_s": 10 * MIB, "adapts": adapts, "rates": dict.fromkeys("12", before)})
    wave.begin(Deadline(30))
    return wave


def rates_mib(brokers):
    return [int(rate) // MIB for settings in brokers for rate in settings.values()]


def test_an_automatic_rate_is_adjusted_further_in_the_next_wave(brokers):
    begin_wave(True).adapt(15 * MIB, Deadline(30))
    wave = begin_wave(True)
    assert (wave.operator_rate, rates_mib(brokers)) == (None, [15] * 4)
    wave.adapt(22 * MIB, Deadline(30))
    assert rates_mib(brokers) == [22] * 4


@pytest.mark.parametrize("chosen", [2, 10, 50])
def test_an_operators_rate_ends_the_adjustment_also_in_later_waves(brokers, chosen):
    wave = begin_wave(True)
    brokers[1][RATES[1]] = str(chosen * MIB)
    wave.adapt(15 * MIB, Deadline(30))
    assert rates_mib(brokers) == [10, 10, 10, chosen]
    begin_wave(True).adapt(15 * MIB, Deadline(30))
    assert rates_mib(brokers) == [chosen] * 4


@pytest.mark.parametrize(("before", "found", "kept"), [(1, 2, 2), (1, 50, 50), (2, 2, 2), (50, 50, 10)])
def test_a_changed_rate_replaces_a_fixed_throttle_unless_a_higher_rate_was_restored(brokers, before, found, kept):
    brokers[0].update(dict.fromkeys(RATES, str(found * MIB)))
    begin_wave(False, str(before * MIB))
    assert rates_mib(brokers) == [kept] * 4


@pytest.mark.parametrize(("now", "is_unchanged"), [("15728641", True), ("15728640", False), (None, False)])
def test_only_an_automatic_adjustment_leaves_a_previewed_change_valid(now, is_unchanged):
    assert agrees({"configs": {RATES[0]: now}}, {"configs": {RATES[0]: "10485761"}}) == is_unchanged
