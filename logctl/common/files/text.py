"""Reads users' text files. Each format is decoded in one way, and what cannot be decoded is refused with its line.

Text is UTF-8, with or without a byte order mark. YAML and JSON may also be UTF-16 or UTF-32, which their specifications
tell by the first bytes. Line ends are '\\n' afterwards, whatever they were.
"""

from __future__ import annotations

import codecs
import json
import sys
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.files.sizes import DOCUMENT_MAX_BYTES, read_file, read_stream

STDIN: Final = "-"
CODE_PAGE: Final = "the text is not UTF-8; it probably has a code page such as Windows-1252"
ZERO_BYTE: Final = "a zero byte shows that this is binary data or UTF-16"
SAVE_AS_UTF_8: Final = (
    "save the file as UTF-8, in PowerShell with Set-Content -Encoding utf8, or convert it with "
    "iconv -f ENCODING -t UTF-8 FILE"
)


def read_text(path: str, purpose: str = "", *, max_bytes: int = DOCUMENT_MAX_BYTES) -> str:
    """Return the text of a file in UTF-8; '-' reads standard input. `purpose` begins each message: the option or the
    property that names the file. Raises UsageError."""
    return decoded(read_bytes(path, purpose, max_bytes), _subject(path, purpose))


def read_document_text(path: str, purpose: str = "", *, max_bytes: int = DOCUMENT_MAX_BYTES) -> str:
    """Return the text of a YAML or JSON file; otherwise as `read_text`."""
    return decoded_document(read_bytes(path, purpose, max_bytes), _subject(path, purpose))


def read_bytes(path: str, purpose: str = "", max_bytes: int = DOCUMENT_MAX_BYTES) -> bytes:
    """Return the bytes of a file; otherwise as `read_text`."""
    try:
        if path == STDIN:
            return read_stream(sys.stdin.buffer, "stdin", max_bytes) if sys.stdin is not None else b""
        return read_file(path, max_bytes)
    except OSError as error:
        raise UsageError(f"{_subject(path, purpose)} cannot be read: {reason(error)}") from None


def _subject(path: str, purpose: str) -> str:
    return f"{purpose}: {source_name(path)}" if purpose else source_name(path)


def source_name(path: str) -> str:
    """How messages name the source."""
    return "stdin" if path == STDIN else path


def reason(error: OSError) -> str:
    """Why the system refused, in lower case."""
    return (error.strerror or str(error)).lower()


def decoded(data: bytes, source: str, encoding: str = "utf-8-sig", errors: str = "strict") -> str:
    """Return the bytes as text with '\\n' at the end of lines. Raises UsageError that names the source, the line and
    the likely cause, but no byte, which may be a secret's."""
    if encoding.startswith("utf-8"):
        refuse_utf_16(data, f"{source}, line 1")
    try:
        text = _with_line_feeds(data.decode(encoding, errors))
    except UnicodeDecodeError as error:
        line = _with_line_feeds(error.object[: error.start].decode(error.encoding)).count("\n") + 1
        cause = CODE_PAGE if error.encoding == "utf-8" else f"the text is not valid {error.encoding.upper()}"
        raise UsageError(f"{source}, line {line}: {cause}", SAVE_AS_UTF_8) from None
    if "\0" in text:
        line = text.count("\n", 0, text.index("\0")) + 1
        raise UsageError(f"{source}, line {line}: {ZERO_BYTE}", SAVE_AS_UTF_8)
    return text


def decoded_document(data: bytes, source: str) -> str:
    """Return YAML or JSON as text, decoded as `json.loads` decodes bytes. YAML 1.2 has the same rule in section 5.2.

    The parsers' own decoding would not do: their limits are checked on the text, and journals store it."""
    return decoded(data, source, json.detect_encoding(data))


def ascii_of(data: bytes) -> str:
    """Return the ASCII characters of a text in any encoding, by which a file without a suffix shows its format."""
    return _with_line_feeds(data.decode("ascii", "ignore").replace("\0", ""))


def refuse_utf_16(data: bytes, where: str, hint: str = SAVE_AS_UTF_8) -> None:
    """Raise UsageError if the data begins like text in UTF-16 with a byte order mark."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) and b"\0" in data:
        raise UsageError(f"{where}: the text is UTF-16, as `>` in Windows PowerShell writes it", hint)


def _with_line_feeds(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")
