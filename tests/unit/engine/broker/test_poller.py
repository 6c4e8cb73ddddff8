"""The loop's last word: a callback behind everything else in each turn that had something ready, and in no other."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import closing
from typing import Any

import pytest

from logctl.engine.network.poller import TickLoop


def test_the_last_word_comes_after_all_that_was_ready_and_only_then() -> None:
    loop = TickLoop()
    pipes = [os.pipe() for _ in range(3)]
    story: list[str] = []

    def hear(fd: int) -> None:
        story.append(os.read(fd, 10).decode())

    for reading, writing in pipes:
        loop.add_reader(reading, hear, reading)
        os.write(writing, b"word")
    loop.at_end_of_turn(lambda: story.append("end"))
    loop.call_later(0.001, lambda: story.append("timer"))
    loop.call_later(0.01, loop.stop)
    loop.run_forever()
    assert story == ["word", "word", "word", "end", "timer"]

    for reading, writing in pipes:
        loop.remove_reader(reading)
        os.close(reading)
        os.close(writing)
    loop.close()


@pytest.fixture
def loop() -> Iterator[TickLoop]:
    with closing(TickLoop()) as loop:
        loop.call_later(600, loop.stop)
        yield loop


@pytest.fixture
def readable() -> Iterator[int]:
    """A descriptor that stays readable."""
    reading, writing = os.pipe()
    os.write(writing, b"word")
    yield reading
    os.close(reading)
    os.close(writing)


def later(loop: TickLoop, callback: Callable[[], None]) -> None:
    loop.call_later(0, callback)


@pytest.mark.parametrize("schedule", [TickLoop.call_soon, TickLoop.call_soon_threadsafe, later])
def test_a_callback_that_a_reader_schedules_runs_by_the_next_turn(loop: TickLoop, readable: int, schedule: Any) -> None:
    story: list[str] = []

    def read() -> None:
        story.append("read")
        if len(story) == 1:
            schedule(loop, lambda: story.append("scheduled"))
        elif len(story) > 10:
            loop.stop()

    loop.add_reader(readable, read)
    loop.at_end_of_turn(lambda: story.append("end"))
    loop.run_forever()
    assert story[:2] == ["read", "end"]
    assert "scheduled" in story[2:5]


def test_a_busy_reader_does_not_hold_back_a_timer(loop: TickLoop, readable: int) -> None:
    story: list[str] = []
    loop.add_reader(readable, lambda: None)
    loop.at_end_of_turn(lambda: None)
    loop.call_later(0.005, story.append, "timer")
    loop.call_later(0.006, loop.stop)
    loop.run_forever()
    assert story == ["timer"]


def test_the_exception_of_a_reader_is_reported_and_the_turn_ends(loop: TickLoop, readable: int) -> None:
    reported: list[type] = []
    loop.set_exception_handler(lambda _, context: reported.append(type(context["exception"])))
    loop.add_reader(readable, lambda: 1 / 0)
    loop.at_end_of_turn(loop.stop)
    loop.run_forever()
    assert reported == [ZeroDivisionError]
