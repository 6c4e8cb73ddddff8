"""Text files as people, Windows and spreadsheets save them: every reader of a user's text begins here.

A byte order mark says how a file is encoded: UTF-8, UTF-16 or UTF-32. Without one it is UTF-8, or UTF-16 where its
first two characters show that. Line ends are '\\n' afterwards, whatever they were. What cannot be decoded is refused
with its line and the way out: a guessed code page would change names and passwords without a word.
"""

from __future__ import annotations

import codecs
import re
import sys
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import DOCUMENT_MAX_BYTES, read_file, read_stream

STDIN: Final = "-"

_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # begins as UTF-16's mark does, so it is looked for first
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_UNMARKED: Final[dict[tuple[bool, ...], str]] = {
    (True, False, True, False): "utf-16-le",
    (False, True, False, True): "utf-16-be",
}
"""By which of the first four bytes are not zero: two letters of ASCII, as every format of ours begins."""

_OF_ANOTHER_ENCODING: Final = re.compile(rb"[\x80-\x9f]|[\xc3-\xdf][\xa0-\xbf]")
"""What no text in ISO 8859-1 has: control characters, and letters followed by signs, as UTF-8 and GBK look in it."""


def read_text(path: str, purpose: str = "", *, legacy: str = "", max_bytes: int = DOCUMENT_MAX_BYTES) -> str:
    """The text of a file; '-' reads standard input. `purpose` begins the message where it cannot be read: the option or
    the property that names the file. `legacy`: see `decoded`. Raises UsageError."""
    lead = f"{purpose}: " if purpose else ""
    return decoded(read_bytes(path, purpose, max_bytes), f"{lead}{source_name(path)}", legacy=legacy)


def read_bytes(path: str, purpose: str = "", max_bytes: int = DOCUMENT_MAX_BYTES) -> bytes:
    """The same before it is decoded."""
    try:
        if path == STDIN:
            return read_stream(sys.stdin.buffer, "stdin", max_bytes) if sys.stdin is not None else b""
        return read_file(path, max_bytes)
    except OSError as error:
        lead = f"{purpose}: " if purpose else ""
        raise UsageError(f"{lead}{source_name(path)} cannot be read: {reason(error)}") from None


def source_name(path: str) -> str:
    """How messages name the source."""
    return "stdin" if path == STDIN else path


def reason(error: OSError) -> str:
    """Why the system refused, in lower case."""
    return (error.strerror or str(error)).lower()


def decoded(data: bytes, source: str, *, legacy: str = "") -> str:
    """The bytes as text with '\\n' at the end of lines. `legacy`: the encoding of what has no mark and is not UTF-8,
    for a format that prescribes one: ISO 8859-1. Raises UsageError that names the source, the line and the cause."""
    mark, encoding = encoding_of(data)
    body = data[len(mark) :]
    try:
        text = body.decode(encoding)
    except UnicodeDecodeError as error:
        if not legacy or mark or encoding != "utf-8" or _OF_ANOTHER_ENCODING.search(body):
            raise _undecodable(source, body, encoding, error) from None
        text = body.decode(legacy)
    if "\0" in text:
        line = text.count("\n", 0, text.index("\0")) + 1
        raise UsageError(f"{source}, line {line}: this is not a text file: it contains a zero byte")
    return text.replace("\r\n", "\n").replace("\r", "\n")


def encoding_of(data: bytes) -> tuple[bytes, str]:
    """The byte order mark that the data begins with, perhaps none, and the encoding."""
    for mark, encoding in _MARKS:
        if data.startswith(mark):
            return mark, encoding
    return b"", _UNMARKED.get(tuple(map(bool, data[:4])), "utf-8")


def _undecodable(source: str, body: bytes, encoding: str, error: UnicodeDecodeError) -> UsageError:
    if encoding != "utf-8":
        return UsageError(f"{source}: the file is not valid {encoding[:6].upper()}", "save the file as UTF-8")
    line = body.count(b"\n", 0, error.start) + 1
    return UsageError(
        f"{source}, line {line}: the byte 0x{body[error.start]:02x} is not valid UTF-8",
        "save the file as UTF-8: in PowerShell with Set-Content -Encoding utf8, or convert an older Windows file with "
        "iconv -f WINDOWS-1252 -t UTF-8 FILE",
    )
