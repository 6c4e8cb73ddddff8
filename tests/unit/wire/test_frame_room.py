"""Frames are cut from the memory into which they were received, which is used again once no view refers to it."""

from __future__ import annotations

import struct
from itertools import accumulate
from random import Random

import pytest

from logctl.common.errors import Unreachable
from logctl.wire.connection import FrameRoom


def put(room: FrameRoom, data: bytes) -> list[memoryview]:
    """As much of `data` as there is room for comes in, and the rest after it."""
    frames = []
    while data:
        view = room.room()
        count = min(len(view), len(data))
        view[:count] = data[:count]
        view.release()
        frames += room.arrived(count)
        data = data[count:]
    return frames


def framed(*bodies: bytes) -> bytes:
    return b"".join(struct.pack(">i", len(body)) + body for body in bodies)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
def test_frames_do_not_depend_on_how_the_stream_is_split(seed: int) -> None:
    chance = Random(seed)
    sizes = [chance.choice((0, 3, 100, 300_000, 5_000_000)) + chance.randrange(9) for _ in range(12)]
    bodies = [chance.randbytes(size) for size in sizes]
    ends = list(accumulate(4 + size for size in sizes))
    stream = framed(*bodies)
    room = FrameRoom(1 << 24, "the peer")
    kept: list[memoryview] = []
    position = first = 0
    while position < len(stream):
        piece = stream[position : position + chance.choice((1, 2, 7, 1000, 200_000, 1 << 20))]
        position += len(piece)
        kept += put(room, piece)
        complete = sum(end <= position for end in ends)
        assert [bytes(frame) for frame in kept] == bodies[first:complete]
        if chance.random() < 0.3:
            kept, first = [], complete


def test_memory_is_reused_only_when_no_view_refers_to_it() -> None:
    room = FrameRoom(1 << 24, "the peer")
    [first] = put(room, framed(b"first"))
    memory = first.obj
    [second] = put(room, framed(b"second"))
    assert second.obj is not memory, "the first frame is still referred to"
    assert bytes(first) == b"first"
    memory = second.obj
    del second
    [third] = put(room, framed(b"third"))
    assert third.obj is memory


def test_a_length_above_the_limit_is_refused_and_no_memory_is_reserved_for_bytes_not_received() -> None:
    with pytest.raises(Unreachable, match="does not speak the Kafka protocol"):
        put(FrameRoom(3, "the peer"), b"\0\0\0\4")
    room = FrameRoom(1 << 30, "the peer")
    put(room, struct.pack(">i", 1 << 29))
    assert len(room.room()) < 5 << 20


def test_a_large_frame_that_arrives_in_pieces_is_moved_a_few_times_only() -> None:
    room, size = FrameRoom(1 << 27, "the peer"), 20 << 20
    memories: list[object] = []
    stream = memoryview(framed(bytes(size)))
    for start in range(0, len(stream), 1 << 16):
        view = room.room()
        if not memories or view.obj is not memories[-1]:
            memories.append(view.obj)
        view.release()
        frames = put(room, stream[start : start + (1 << 16)])
    assert [len(frame) for frame in frames] == [size]
    assert len(memories) <= 4
