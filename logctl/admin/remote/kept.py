"""Output of remote commands: the end of it is kept, and whole lines are passed on as they arrive."""

from __future__ import annotations

import codecs
from collections import deque
from typing import Final

_LONGEST_LINE: Final = 1 << 16


class KeptOutput:
    """The last `limit` bytes of what was added."""

    def __init__(self, limit: int) -> None:
        self._limit = limit
        self._pieces: deque[bytes] = deque()
        self._size = 0
        self.cut = False

    def add(self, data: bytes) -> None:
        self._pieces.append(data)
        self._size += len(data)
        while self._size - len(self._pieces[0]) >= self._limit:
            self._size -= len(self._pieces.popleft())
            self.cut = True

    def data(self) -> bytes:
        whole = b"".join(self._pieces)
        self.cut |= len(whole) > self._limit
        return whole[-self._limit :]


class Lines:
    """Bytes in, whole lines out."""

    def __init__(self) -> None:
        self._decoder = codecs.getincrementaldecoder("utf-8")("surrogateescape")
        self._begun = ""

    def add(self, data: bytes) -> str:
        """Add output, and return the lines that are complete now. A very long line is returned without its end."""
        text = self._begun + self._decoder.decode(data)
        end = text.rfind("\n") + 1
        if len(text) - end > _LONGEST_LINE:
            end = len(text)
        self._begun = text[end:]
        return text[:end]

    def rest(self) -> str:
        """Return the last line if it has no line break."""
        text, self._begun = self._begun + self._decoder.decode(b"", True), ""
        return text
