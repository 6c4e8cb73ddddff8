"""Sets up the C library's allocator for a process whose threads make and free large readings."""

from __future__ import annotations

from contextlib import suppress
from typing import Final

_M_MMAP_THRESHOLD: Final = -3
_M_ARENA_MAX: Final = -8


def use_one_arena() -> None:
    """Keep glibc from holding freed memory in an arena of each thread. Call this before the threads start."""
    with suppress(ImportError, OSError, AttributeError, TypeError):  # another C library, or Windows
        import ctypes

        mallopt = ctypes.CDLL(None).mallopt
        mallopt(_M_ARENA_MAX, 1)
        mallopt(_M_MMAP_THRESHOLD, 4 << 20)
