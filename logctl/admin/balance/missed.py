"""The goals that a plan does not reach, and what prevents each of them."""

from __future__ import annotations

from typing import Literal, NamedTuple

from logctl.admin.balance.layout import Measure


class MissedGoal(NamedTuple):
    """`broker` is the furthest from its `share`. `load` and `share` are bytes, bytes per second or a count, as the
    measure says. `obstacle` says what prevents the goal, in lower case and without a full stop."""

    measure: Measure | Literal["leaders", "led traffic"]
    broker: int
    load: int
    share: int
    obstacle: str
