"""Output in pieces: its end is kept, and lines are made of it."""

from __future__ import annotations

import pytest
from support.memory import peak_bytes

from logctl.admin.remote.kept import KeptOutput, Lines


def test_only_the_end_stays_in_memory() -> None:
    def filled() -> KeptOutput:
        kept = KeptOutput(10_000)
        for number in range(2_000):
            kept.add(b"%04d" % number * 250)
        return kept

    assert peak_bytes(filled) < 50_000
    kept = filled()
    assert kept.data() == b"".join(b"%04d" % number * 250 for number in range(1_990, 2_000))
    assert kept.cut


@pytest.mark.parametrize(
    ("pieces", "lines", "rest"),
    [
        ([b"a\nb", b"c\n"], ["a\n", "bc\n"], ""),
        ([b"\xc3", b"\xbc\n"], ["", "ü\n"], ""),
        ([b"\xff\n\xc3"], ["\udcff\n"], "\udcc3"),
        ([b"a\r\nb"], ["a\r\n"], "b"),
        ([b"x" * 70_000], ["x" * 70_000], ""),
    ],
)
def test_lines_are_passed_on_when_they_are_whole(pieces: list[bytes], lines: list[str], rest: str) -> None:
    made = Lines()
    assert [made.add(piece) for piece in pieces] == lines
    assert made.rest() == rest
