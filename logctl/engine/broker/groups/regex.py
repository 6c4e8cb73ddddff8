"""Patterns of clients, matched against whole names with RE2; Apache Kafka uses its port RE2/J.

RE2 does not backtrack, but it runs on the broker's thread, and its time still grows with the pattern. The limits below
keep the compilation, each name, and all names together to about a second each.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection
from typing import Any, Final

_MAX_LENGTH: Final = 32_767
_MAX_MEMORY_BYTES: Final = 1 << 20
"""Room for about 20,000 instructions."""
_EXPANDED: Final = ("\\p", "\\P", "{")
"""Unicode classes and counted repetitions, which RE2 expands before it applies its memory limit."""
_MAX_EXPANDED: Final = 1_000
_NEEDS_UTF8: Final = re.compile(r"[^\x00-\x7f]|\\x\{|\(\?[msU-]*i")
"""Characters that may not be ASCII, and the flag `i`: in Latin-1, RE2 takes 14 ms to fold the case of one `\\PL`."""
_MAX_STEPS: Final = 100_000_000
"""Instructions times bytes of the names: the worst case. Most patterns need far fewer steps, so a pattern that may need
more for all names is refused only when it has also used up `_MAX_DURATION_MS`."""
_MAX_DURATION_MS: Final = 1_000


class InvalidPattern(ValueError):
    """The text is no pattern, or exceeds a limit; the message says why."""


def matching(text: str, names: Collection[str], clock: Callable[[], int]) -> frozenset[str]:
    """Return the names that the pattern matches as a whole. Raises InvalidPattern."""
    pattern = _compile(text, as_latin1=not _NEEDS_UTF8.search(text) and all(map(str.isascii, names)))
    max_bytes, deadline_ms = _MAX_STEPS // pattern.programsize, clock() + _MAX_DURATION_MS
    matched, total_bytes = [], 0
    for name in names:
        encoded = name.encode()
        total_bytes += len(encoded)
        if len(encoded) > max_bytes or (total_bytes > max_bytes and clock() > deadline_ms):
            raise InvalidPattern("the regular expression is too expensive to match against the topics of this cluster")
        if pattern.fullmatch(encoded):
            matched.append(name)
    return frozenset(matched)


def _compile(text: str, *, as_latin1: bool) -> Any:
    """Return RE2's program. In Latin-1, `\\pL` takes a few instructions in place of 1,200. Raises InvalidPattern."""
    try:
        import re2
    except ModuleNotFoundError:  # left out where it has no wheel
        raise InvalidPattern("this broker lacks the Python package google-re2, which matches patterns") from None

    if len(text) > _MAX_LENGTH or sum(map(text.count, _EXPANDED)) > _MAX_EXPANDED:
        raise InvalidPattern("the pattern is too large")
    options = re2.Options()
    options.encoding = options.Encoding.LATIN1 if as_latin1 else options.Encoding.UTF8
    options.max_mem = _MAX_MEMORY_BYTES
    options.log_errors = False
    options.never_capture = True
    options.dot_nl = True
    try:
        return re2.compile(text.encode(), options)
    except re2.error as error:
        raise InvalidPattern(error.args[0].decode(errors="replace")) from None
    finally:
        re2.purge()  # the module would keep 128 programs
