"""Reading with a timeout gives the same results with `select` and with the thread that Windows needs."""

import os

import pytest

from logctl.common.system.timed_input import ThreadedReader, timed_reader


@pytest.mark.parametrize("reader", [timed_reader, lambda descriptor: ThreadedReader(descriptor).read])
def test_a_silent_pipe_is_not_an_ended_pipe(reader):
    reading, writing = os.pipe()
    read = reader(reading)
    assert read(0) is None
    os.write(writing, b"a\r\n\x1a")
    os.close(writing)
    assert [read(60), read(60)] == [b"a\r\n\x1a", b""]
    os.close(reading)
