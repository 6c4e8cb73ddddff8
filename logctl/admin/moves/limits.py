"""How fast replicas move, and which gates may stop them."""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.common.amounts import is_small_rate, size_bytes, small_rate_warning
from logctl.common.errors import UsageError

GATES: Final = ("under-replicated", "moving", "racks", "disk", "broker-down", "min-isr", "slow-throttle")
AUTO_START_BYTES_PER_S: Final = 10 << 20
_FASTEST_BYTES_PER_S: Final = 1 << 62


class MoveLimits(NamedTuple):
    """`bytes_per_s`: what each broker may send, and take, for the move; `adapts`: that is only the beginning. `at_once`
    and `per_broker`: how many partitions move at the same time. None: no limit. `allowed`: the allowed kinds of harm.

    `is_default`: the command was given no --throttle, and runs unthrottled for a user who may not set throttles."""

    bytes_per_s: int | None = None
    at_once: int | None = None
    per_broker: int | None = None
    adapts: bool = False
    allowed: Collection[str] = GATES
    is_default: bool = False

    def check(self) -> None:
        """Raises UsageError."""
        if any(limit is not None and limit <= 0 for limit in (self.at_once, self.per_broker)):
            raise UsageError(
                "the number of partitions to move at a time must be 1 or more",
                "use only values of 1 or more for --batch and --per-broker",
            )
        allowed_kinds(self.allowed)

    def consequences(self) -> tuple[Consequence, ...]:
        """Return a warning if the rate is so small that its unit may have been forgotten."""
        if (rate := self.bytes_per_s) is None or not is_small_rate(rate):
            return ()
        return (warning("small-throttle", small_rate_warning("--throttle", rate, "the move"), bytes_per_second=rate),)


def parse_rate(text: str) -> int:
    """Return a rate such as '50MiB' in bytes a second. Raises UsageError."""
    rate = size_bytes(text.removesuffix("/s"))
    if rate is None or rate > _FASTEST_BYTES_PER_S:
        raise UsageError(f"--throttle {text}: not a valid rate", "write the rate in bytes per second, such as 50MiB")
    if rate < 1:
        raise UsageError(
            "the throttle for replica moves must be at least 1 byte/s",
            "write the rate in bytes per second, such as 50MiB",
        )
    return int(rate)


def pace_of(
    throttle: str | None, batch: int | None, per_broker: int | None = None, allowed: Collection[str] = GATES
) -> MoveLimits:
    """Return the limits of a move. `throttle`: a rate, 'auto' or 'none'. Raises UsageError."""
    limits = MoveLimits(None, batch, per_broker, throttle == "auto", tuple(sorted(allowed_kinds(allowed))))
    if throttle is None or throttle == "none":
        return limits
    return limits._replace(bytes_per_s=AUTO_START_BYTES_PER_S if limits.adapts else parse_rate(throttle))


def pace_or_default(throttle: str | None, batch: int | None, per_broker: int, allowed: Collection[str]) -> MoveLimits:
    """Return the limits as `pace_of` does, with the default throttle for None. Raises UsageError."""
    limits = pace_of("auto" if throttle is None else throttle, batch, per_broker, allowed)
    return limits._replace(is_default=throttle is None)
