"""Lines that come in pieces, cut where java.io.BufferedReader and so kafka-console-producer cuts them: '\\n', '\\r\\n'
and '\\r' alone each end one.
"""

from __future__ import annotations

import codecs
from collections.abc import Callable

from logctl.common.errors import UsageError
from logctl.common.files.text import encoding_of


class Payloads:
    """Lines whose bytes are the user's. UTF-8's byte order mark stays in the first line, as with
    kafka-console-producer. Text with the mark of UTF-16, as Windows PowerShell writes it, becomes UTF-8. `warn` is
    called in both cases."""

    def __init__(self, source: str, warn: Callable[[str], None]) -> None:
        self._source = source
        self._warn = warn
        self._begun = False
        self._after_return = False
        self._decoder: codecs.IncrementalDecoder | None = None

    def feed(self, piece: bytes) -> bytes:
        """The next piece of the input with '\\n' at the end of each line. Raises UsageError for invalid UTF-16."""
        if not self._begun:
            self._begun = True
            piece = self._first(piece)
        if self._decoder is not None:
            try:
                piece = self._decoder.decode(piece).encode()
            except UnicodeError:
                raise UsageError(f"{self._source} is not valid UTF-16", "save the file as UTF-8") from None
        if self._after_return:
            piece = piece.removeprefix(b"\n")
        self._after_return = piece.endswith(b"\r")
        return piece.replace(b"\r\n", b"\n").replace(b"\r", b"\n") if b"\r" in piece else piece

    def _first(self, piece: bytes) -> bytes:
        mark, encoding = encoding_of(piece)
        if mark and encoding == "utf-8":
            self._warn(
                f"{self._source} begins with a byte order mark, which is sent as part of the first record; to leave "
                "the mark out, save the input as UTF-8 without BOM (in PowerShell 7: Set-Content -Encoding utf8NoBOM)"
            )
        elif mark and b"\0" in piece:
            self._warn(f"{self._source} is text in {encoding[:6].upper()}; its lines are sent as UTF-8")
            return self._begin_text(piece)
        return piece

    def _begin_text(self, piece: bytes) -> bytes:
        """Choose the decoder by the first piece, and return the piece without its byte order mark."""
        mark, encoding = encoding_of(piece)
        if encoding != "utf-8":
            self._decoder = codecs.getincrementaldecoder(encoding)()
        return piece[len(mark) :]


class Documents(Payloads):
    """Lines that are understood as text, whatever Unicode encoding they come in: UTF-8 without a byte order mark."""

    def _first(self, piece: bytes) -> bytes:
        return self._begin_text(piece)
