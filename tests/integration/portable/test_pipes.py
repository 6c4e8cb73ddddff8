"""What the writer of a pipe sees of its reader, on this system and on a model of macOS."""

import os
import stat
import sys
from types import SimpleNamespace

import pytest
from support.waiting import wait_until

from logctl.common.system import pipes


@pytest.fixture
def ends():
    reading, writing = os.pipe()
    with open(writing, "wb", buffering=0) as writer, open(reading, "rb", buffering=0) as reader:
        yield reader, writer


def imitate_macos(monkeypatch, reader):
    """As in xnu, FIONREAD gives the writer 0, and the size is that of the content until the reader closes."""
    queue_size = pipes._queue_size

    def fstat(descriptor):
        size = 0 if reader.closed else queue_size(descriptor, pipes.termios.FIONREAD)
        return SimpleNamespace(st_mode=stat.S_IFIFO, st_dev=0, st_size=size)

    monkeypatch.setattr(pipes, "_queue_size", lambda *_: 0)
    monkeypatch.setattr(pipes, "os", SimpleNamespace(fstat=fstat))
    monkeypatch.setattr(pipes, "sys", SimpleNamespace(platform="darwin", byteorder=sys.byteorder))


@pytest.fixture(params=["real", "model"] if sys.platform == "linux" else ["real"])
def filled(request, monkeypatch, ends):
    reader, writer = ends
    if request.param == "model":
        imitate_macos(monkeypatch, reader)
    destination = pipes.destination_of(writer.fileno())
    writer.write(b"job\n")
    destination.note_write()
    return reader, destination


def test_data_is_unread_until_its_last_byte_is_taken(filled):
    reader, destination = filled
    reader.read(3)
    assert destination.has_unread_data()
    reader.read(1)
    wait_until(lambda: not destination.has_unread_data(), "the pipe is empty")
    assert not destination.is_abandoned()
    reader.close()
    assert destination.is_abandoned()


def test_data_stays_unread_when_the_reader_closes(filled):
    reader, destination = filled
    reader.close()
    wait_until(destination.is_abandoned, "the reader has gone")
    assert destination.has_unread_data()
