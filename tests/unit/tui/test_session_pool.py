"""The dashboard's reads share two sessions, and get more only while those are in use."""

from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest

from logctl.tui.data.session_pool import SessionPool


@pytest.fixture
def scene():
    @contextmanager
    def connect():
        identity = object()
        scene.open.add(identity)
        yield SimpleNamespace(renewed=lambda: identity)
        scene.open.remove(identity)

    scene = SimpleNamespace(open=set(), now_s=0.0, pool=SessionPool(connect, lambda: scene.now_s))
    return scene


def test_spare_sessions_are_closed_once_they_are_idle(scene):
    with ExitStack() as stack:
        sessions = [stack.enter_context(scene.pool.borrow()) for _ in range(5)]
    assert len(scene.open) == len(set(sessions)) == 5
    scene.now_s = 60.0
    with scene.pool.borrow() as session:
        assert session is sessions[0]
    assert scene.open == set(sessions[:2])


def test_a_session_is_not_used_after_a_failure(scene):
    with pytest.raises(TimeoutError), scene.pool.borrow():
        raise TimeoutError
    assert not scene.open


def test_a_lent_session_is_closed_when_it_returns_to_a_closed_pool(scene):
    with scene.pool.borrow() as session:
        with scene.pool.borrow():
            pass
        scene.pool.close()
        assert scene.open == {session}
    assert not scene.open
