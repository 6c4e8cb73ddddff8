"""Prepares input that comes in pieces for being cut into lines. An empty piece ends the input, and None is a pause."""

from __future__ import annotations

import codecs
from collections.abc import Iterable, Iterator
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.text import refuse_utf_16

ENCODING_HINT: Final = (
    "save the file as UTF-8, or name its encoding with `record produce --encoding`, such as windows-1252 "
    "(Western Europe), windows-1250 (Central Europe), mac-roman or utf-16; --dry-run shows the result"
)
_MARK_STARTS: Final = (b"\xef", b"\xfe", b"\xff")


def recoded(pieces: Iterable[bytes | None], encoding: str) -> Iterator[bytes | None]:
    """Yield text of this encoding in UTF-8. Raises UsageError with the line, after the text before the invalid byte."""
    decoder, line, last = codecs.getincrementaldecoder(encoding)(), 1, ""
    for piece in pieces:
        if piece is None:
            yield None
            continue
        if not last and piece.startswith(codecs.BOM_UTF8) and not codecs.lookup(encoding).name.startswith("utf-8"):
            raise UsageError(f"line 1: a byte order mark shows that this is UTF-8, not {encoding}", "omit --encoding")
        state, reason = decoder.getstate(), ""
        try:
            text = decoder.decode(piece, final=not piece)
        except UnicodeDecodeError as error:
            decoder.setstate(state)
            text, reason = decoder.decode(piece[: error.start - len(error.object)]), error.reason
        if text:
            line += text.count("\n") + text.count("\r") - (last + text).count("\r\n")
            last = text[-1]
            yield text.encode(errors="surrogatepass")
        if reason:
            raise UsageError(f"line {line}: the text is not valid {encoding}: {reason}", ENCODING_HINT)
        if not piece:
            yield b""


def without_mark(pieces: Iterable[bytes | None]) -> Iterator[bytes | None]:
    """Yield the pieces without UTF-8's byte order mark. Raises UsageError for text in UTF-16."""
    start, pieces = b"", iter(pieces)
    for piece in pieces:
        start += piece or b""
        if piece is None:
            yield None
        elif not piece or len(start) >= 4 or not start.startswith(_MARK_STARTS):
            refuse_utf_16(start, "line 1", ENCODING_HINT)
            yield from filter(None, [start.removeprefix(codecs.BOM_UTF8)])
            yield from pieces if piece else [b""]


def with_line_feeds(pieces: Iterable[bytes | None]) -> Iterator[bytes | None]:
    """Yield the pieces with '\\n' wherever kafka-console-producer ends a line: for '\\r\\n', and for '\\r' alone."""
    is_after_return = False
    for piece in pieces:
        if not piece:
            yield piece
            continue
        piece = piece.removeprefix(b"\n") if is_after_return else piece
        is_after_return = piece.endswith(b"\r")
        if piece:
            yield piece.replace(b"\r\n", b"\n").replace(b"\r", b"\n") if b"\r" in piece else piece
