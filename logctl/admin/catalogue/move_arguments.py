"""Arguments that all changes share which move replicas."""

from __future__ import annotations

from typing import Annotated

from logctl.admin.changes.arguments import Argument

Places = Annotated[
    tuple[str, ...],
    Argument("Topics, each with optional partition numbers, such as orders or orders:0,1.", "TOPIC[:PARTITION,...]"),
]
ReplicaList = Annotated[
    str | None, Argument("Broker ids of the new replicas, preferred leader first, such as 2,3,1.", "BROKER,...")
]
Throttle = Annotated[
    str | None,
    Argument("Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.", "RATE"),
]
ThrottleOrDefault = Annotated[
    str | None,
    Argument(
        "Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none. Default: auto, "
        "or none if the user may not set throttles.",
        "RATE",
    ),
]
Batch = Annotated[int | None, Argument("Move at most N partitions at a time.", "N")]
PerBroker = Annotated[int, Argument("Let each broker send or receive at most N partitions at a time.", "N")]
Tolerance = Annotated[
    int,
    Argument(
        "Percentage by which a broker's bytes, replicas, write rate or leaders may differ from its share.",
        "PERCENT",
    ),
]
Pinned = Annotated[tuple[str, ...], Argument("Do not move replicas of this topic: a name or a shell pattern.", "TOPIC")]
Allow = Annotated[
    tuple[str, ...], Argument("Proceed despite this kind of harm, such as disk, racks or min-isr.", "KIND")
]
PER_BROKER = 20
