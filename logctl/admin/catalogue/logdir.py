"""Changes of log directories."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.move_arguments import Allow, Places
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation


@change(risk=Risk.DISRUPTIVE, example={"partitions": ["orders:0"], "broker": 1, "to": "/data/2", "throttle": "50MiB"})
def move(
    partitions: Places = (),
    *,
    broker: Annotated[int, Argument("Id of the broker.", "BROKER")],
    to: Annotated[str | None, Argument("One of its log directories.", "PATH")] = None,
    throttle: Annotated[str | None, Argument("What it may copy: 50MiB (a second).", "RATE")] = None,
    allow: Allow = (),
) -> Operation:
    """Move replicas to another log directory of their broker, or level its directories.

    Without partitions, all directories get about the same bytes, and cordoned ones are emptied.
    """
    from logctl.admin.moves.limits import parse_rate
    from logctl.admin.moves.log_dir_moves import MoveBetweenLogDirs
    from logctl.admin.topics.partitions import parse_places

    rate = None if throttle is None else parse_rate(throttle)
    return MoveBetweenLogDirs(broker, parse_places(partitions), to and os.path.normpath(to), rate, allow)
