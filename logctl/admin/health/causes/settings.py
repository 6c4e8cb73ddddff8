"""Round values for the settings that remedies propose, with the units that `config set` takes."""

from __future__ import annotations

from typing import Final

_DURATIONS_MS: Final = ((86_400_000, "d"), (3_600_000, "h"), (60_000, "m"), (1000, "s"))
_SIZES: Final = ((1 << 30, "GiB"), (1 << 20, "MiB"), (1 << 10, "KiB"))


def duration_setting(duration_ms: float) -> str:
    """Rounded down to the largest unit: 90_000_000 -> '1d'."""
    return _rounded_down(duration_ms, _DURATIONS_MS)


def size_setting(size_bytes: float) -> str:
    """Rounded down to the largest unit: 5_500_000 -> '5MiB'."""
    return _rounded_down(size_bytes, _SIZES)


def limit_setting(size_bytes: float) -> str:
    """Rounded down to three digits of MiB, because a coarser limit deletes more: 2_000_000_000 -> '1900MiB'."""
    mebibytes = max(1, int(size_bytes) >> 20)
    return f"{mebibytes - mebibytes % 10 ** max(0, len(str(mebibytes)) - 3)}MiB"


def _rounded_down(value: float, units: tuple[tuple[int, str], ...]) -> str:
    step, unit = next((pair for pair in units if value >= pair[0]), units[-1])
    return f"{max(1, int(value // step))}{unit}"
