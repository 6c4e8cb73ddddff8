"""Lines that arrive in pieces: the same ones, wherever the pieces end."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from logctl.common.errors import UsageError
from logctl.common.files.lines import Documents, Payloads


def fed(cutter: Payloads, data: bytes, piece_bytes: int = 1 << 20) -> bytes:
    return b"".join(cutter.feed(data[at : at + piece_bytes]) for at in range(0, len(data), piece_bytes))


def unheard(sentence: str) -> None:
    raise AssertionError(sentence)


@given(st.text("a\r\n", max_size=12).map(str.encode), st.integers(1, 12))
def test_lines_end_with_a_line_feed_or_a_return_or_both(data: bytes, piece_bytes: int) -> None:
    assert fed(Payloads("input", unheard), data, piece_bytes).splitlines() == data.splitlines()


def test_a_byte_order_mark_is_part_of_a_payload_and_warned_about() -> None:
    warnings: list[str] = []
    assert fed(Payloads("a.txt", warnings.append), b"\xef\xbb\xbfa\r\nb") == b"\xef\xbb\xbfa\nb"
    assert warnings == [
        "a.txt begins with a byte order mark, which is sent as part of the first record; to leave the mark out, save "
        "the input as UTF-8 without BOM (in PowerShell 7: Set-Content -Encoding utf8NoBOM)"
    ]


def test_payloads_in_utf_16_become_utf_8_but_bytes_that_look_like_its_mark_stay() -> None:
    warnings = []
    assert fed(Payloads("a.txt", warnings.append), "größe\r\nb\r\n".encode("utf-16"), 7) == "größe\nb\n".encode()
    assert warnings == ["a.txt is text in UTF-16; its lines are sent as UTF-8"]
    assert fed(Payloads("a.txt", unheard), b"\xff\xfeabc\n") == b"\xff\xfeabc\n"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
def test_a_document_comes_in_any_unicode_encoding(encoding: str) -> None:
    text = '{"key": "schlüssel 😀"}\r\n{"key": "b"}\r\n'
    assert fed(Documents("a.jsonl", unheard), text.encode(encoding), 64) == text.replace("\r", "").encode()


def test_a_document_that_ends_in_the_middle_of_a_character_is_refused() -> None:
    with pytest.raises(UsageError, match="not valid UTF-16"):
        fed(Documents("a.jsonl", unheard), "a".encode("utf-16") + b"\x00\xdc\x00\x00")
