"""Setting the throttles of a plan on a broker that shows changed settings late."""

import itertools

import pytest
from support.sessions import session_of

from logctl.admin.moves import owned_throttles
from logctl.admin.moves.owned_throttles import ThrottleClaim, set_throttles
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
