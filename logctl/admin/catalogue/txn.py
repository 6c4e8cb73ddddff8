"""Changes of transactions."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation


@change(risk=Risk.DESTRUCTIVE, example={"topic": "orders", "partition": 0, "start_offset": 42})
def abort(
    topic: Annotated[str, Argument("Where the transaction hangs.", "TOPIC", also=("--topic",))],
    *,
    partition: Annotated[
        int,
        Argument("In which partition.", "N", also=("-p",), missing="no partition was named: add --partition"),
    ],
    start_offset: Annotated[
        int,
        Argument(
            "Where it begins, as find-hanging shows it.",
            "OFFSET",
            missing="the place where the transaction begins was not named: add --start-offset",
        ),
    ],
    force: Annotated[bool, Argument("Even though its coordinator still knows it.")] = False,
) -> Operation:
    """Abort a transaction that hangs in a partition: its records are dropped, and readers get past it.

    Replaces kafka-transactions abort.
    """
    from logctl.admin.transactions.transactions import AbortHanging

    return AbortHanging(topic, partition, start_offset, force)


@change(risk=Risk.DESTRUCTIVE, example={"transactional_id": "payments-1"})
def terminate(
    transactional_id: Annotated[
        str,
        Argument("The transactional id.", "TXN", also=("--transactional-id",), missing="no transactional id was named"),
    ],
) -> Operation:
    """End the open transaction of a transactional id: its producer is fenced, what it wrote is aborted.

    Replaces kafka-transactions force-terminate.
    """
    from logctl.admin.transactions.transactions import Terminate

    return Terminate(transactional_id)
