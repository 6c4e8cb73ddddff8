"""The size of a copy's chunks and queue, against a model of a broker's quota and on a simulated clock."""

import pytest

from logctl.admin.copying.pace import CopyPace
from logctl.client.producing.transactions import DEFAULT_TIMEOUT_MS


class Target:
    """Acknowledges `burst_s` seconds' worth of bytes at once, as a quota does, and then `rate` bytes a second."""

    def __init__(self, rate, burst_s):
        self.now_s, self.rate, self.credit = 0.0, rate, rate * burst_s
        self.pace = CopyPace(lambda: self.now_s)

    def send_window(self):
        """Return the time that a full queue and a chunk would take at the rate."""
        size = self.pace.window_bytes
        self.now_s += 0.001 + max(0, size - self.credit) / self.rate
        self.credit = max(0, self.credit - size)
        self.pace.acknowledge(size)
        return 2 * size / self.rate


@pytest.mark.parametrize("burst_s", [0, 11])
@pytest.mark.parametrize("rate", [2 << 10, 100 << 10, 1 << 20, 100 << 20])
def test_a_commit_waits_far_less_than_the_transaction_timeout(rate, burst_s):
    target = Target(rate, burst_s)
    assert max(target.send_window() for _ in range(300)) < DEFAULT_TIMEOUT_MS / 1000 / 6


def test_the_window_grows_for_a_fast_target_and_shrinks_when_the_target_slows():
    target = Target(1 << 30, 0)
    for _ in range(100):
        target.send_window()
    assert target.pace.window_bytes == 6 << 20
    target.rate = 500 << 10
    waits_s = [target.send_window() for _ in range(40)]
    assert waits_s[-1] < 3
