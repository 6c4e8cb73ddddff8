"""Arguments that all changes share which move replicas."""

from __future__ import annotations

from typing import Annotated

from logctl.admin.changes.arguments import Argument

Places = Annotated[tuple[str, ...], Argument("Topics, or some of their partitions.", "TOPIC[:PARTITION,...]")]
Throttle = Annotated[
    str | None, Argument("What each broker may send and take for it: 50MiB (a second), auto or none.", "RATE")
]
Batch = Annotated[int | None, Argument("Move at most N partitions at a time.", "N")]
PerBroker = Annotated[int, Argument("A broker sends or takes at most N partitions at a time.", "N")]
Tolerance = Annotated[int, Argument("How far from its share a broker may stay, in percent.", "PERCENT")]
Pinned = Annotated[tuple[str, ...], Argument("Topics that stay where they are: names or shell patterns.", "TOPIC")]
Allow = Annotated[tuple[str, ...], Argument("Go ahead although this gate is closed; a refusal names it.", "GATE")]
PER_BROKER = 20
