"""Distinguishes the rates that `--throttle auto` sets from an operator's rates.

The brokers' settings are all that machines, tools and resumed runs share, so the rate itself shows its origin: an
automatic rate is one byte more than a whole number of KiB.
"""

from __future__ import annotations

from typing import Final

LEAST_BYTES_PER_S: Final = 1 << 20


def as_automatic(bytes_per_s: int) -> int:
    """Round a rate up to the next rate that is recognised as automatic."""
    return bytes_per_s + (1 - bytes_per_s) % 1024


def is_automatic(bytes_per_s: int) -> bool:
    return bytes_per_s > LEAST_BYTES_PER_S and bytes_per_s == as_automatic(bytes_per_s)


def is_automatic_setting(name: str, value: object) -> bool:
    """Return whether a broker's setting is a replication throttle with an automatic rate."""
    return name.endswith(".replication.throttled.rate") and str(value).isdecimal() and is_automatic(int(str(value)))
