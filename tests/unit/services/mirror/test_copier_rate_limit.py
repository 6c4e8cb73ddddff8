"""The rate limit, with a clock that the test moves."""

from __future__ import annotations

import random

import pytest

from logctl.client.producing.rate_limit import RateLimit


@pytest.mark.parametrize("seed", range(5))
def test_a_sender_that_waits_as_asked_sends_at_the_rate(seed):
    rng, now_s, sent_bytes = random.Random(seed), 0.0, 0
    limit = RateLimit(1000, lambda: now_s)
    for _ in range(200):
        limit.charge(size_bytes := rng.randint(1, 5000))
        sent_bytes += size_bytes
        now_s += limit.wait_s
    assert now_s == pytest.approx(sent_bytes / 1000)


def test_idle_time_is_saved_for_a_tenth_of_a_second_only():
    now_s = 0.0
    limit = RateLimit(1000, lambda: now_s)
    now_s = 3600.0
    limit.charge(1100)
    assert limit.wait_s == pytest.approx(1.0)
