"""Recognises a group name that is another name with a typing mistake."""

from __future__ import annotations


def is_misspelling(name: str, other: str) -> bool:
    """Return whether the names differ only in case, by one missing letter, or by two swapped letters. A replaced letter
    or a digit does not count, because related groups have such names: app-a and app-b, billing and billing2."""
    if name == other:
        return False
    short, long = sorted((name.lower(), other.lower()), key=len)
    at = next((at for at, pair in enumerate(zip(short, long, strict=False)) if pair[0] != pair[1]), len(short))
    if len(short) < len(long):
        return long[at].isalpha() and short == long[:at] + long[at + 1 :]
    pair = long[at : at + 2]
    return short == long or (pair.isalpha() and short == long[:at] + pair[::-1] + long[at + 2 :])
