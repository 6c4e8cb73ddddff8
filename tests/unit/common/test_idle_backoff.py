"""A watcher reads unchanged data less often, in proportion to the size of the read."""

import pytest

from logctl.common.idle_backoff import IdleBackoff, IdleBudget


@pytest.mark.parametrize(
    ("states", "read_bytes", "pauses_s"),
    [
        ("aaaaa", 500, [0, 0, 0, 0, 0]),
        ("aaaaa", 15_000, [0, 10, 15, 15, 15]),
        ("aaaaa", 10**9, [0, 10, 20, 30, 30]),
        ("aaabb", 10**9, [0, 10, 20, 0, 10]),
        ([None] * 3, 10**9, [0, 0, 0]),
    ],
)
def test_the_pause_grows_with_size_and_idle_time_and_ends_with_a_change(states, read_bytes, pauses_s):
    backoff = IdleBackoff(IdleBudget(bytes_per_s=1000, max_pause_s=30))
    assert [backoff.pause_s(state, read_bytes, 10.0 * index) for index, state in enumerate(states, 1)] == pauses_s
