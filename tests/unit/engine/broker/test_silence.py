"""When a follower counts as silent: after one session without a question, and never for this node's own pauses."""

from __future__ import annotations

import pytest

from logctl.engine.broker.replication.silent_followers import Silence

SESSION_MS = 1500
PERIOD_MS = SESSION_MS // 4


@pytest.fixture
def silence() -> Silence:
    return Silence(SESSION_MS)


def silent(silence: Silence, now_ms: int) -> set[int]:
    return {one for one in silence.overdue(now_ms) if silence.is_silent(one, now_ms)}


def watched(silence: Silence, from_ms: int, to_ms: int) -> int | None:
    """The moment at which a follower is found to be silent, where this node looks as often as it should."""
    return next((now_ms for now_ms in range(from_ms, to_ms, PERIOD_MS) if silent(silence, now_ms)), None)


def test_who_asks_no_more_is_silent_after_one_session(silence: Silence) -> None:
    silence.heard(2, 10_000, 500)
    found_ms = watched(silence, 10_000, 20_000)
    assert found_ms is not None
    assert SESSION_MS <= found_ms - 10_000 <= SESSION_MS + PERIOD_MS


def test_who_never_asked_has_one_session_to_begin(silence: Silence) -> None:
    silence.expect([2, 3], 10_000)
    silence.heard(3, 11_000, 500)
    found_ms = watched(silence, 10_000, 20_000)
    assert found_ms is not None
    assert silent(silence, found_ms) == {2}


def test_a_question_that_may_wait_for_long_is_given_that_time(silence: Silence) -> None:
    silence.heard(2, 10_000, 5_000)
    assert watched(silence, 10_000, 15_000) is None


def test_while_this_node_was_held_up_nobody_was_silent(silence: Silence) -> None:
    silence.heard(2, 10_000, 500)
    assert silent(silence, 10_100) == set()
    assert silent(silence, 20_000) == set()
    assert watched(silence, 20_000, 25_000) is not None


def test_who_is_forgotten_is_silent_no_more(silence: Silence) -> None:
    silence.heard(2, 10_000, 500)
    assert watched(silence, 10_000, 15_000) is not None
    silence.forget([2])
    assert watched(silence, 15_000, 20_000) is None


def test_an_overdue_follower_is_silent_early_only_when_its_machine_does_not_answer() -> None:
    silence = Silence(9000)
    silence.note_unreachable(2)
    for follower in (2, 3):
        silence.heard(follower, 10_000, 500)
    assert watched(silence, 10_000, 13_000) is None
    silence.note_unreachable(3)
    assert silent(silence, 13_000) == {3}
