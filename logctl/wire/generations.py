"""Generations of a quorum: each recovery continues the metadata in a range of epochs that no election reaches.

An old voter therefore never has a later epoch than the recovered quorum, and sees from any message of that quorum that
its own log is superseded. Kafka's messages and files need no further field.
"""

from __future__ import annotations

from typing import Final

GENERATION_EPOCHS: Final = 10_000_000


def next_generation_epoch(epoch: int) -> int:
    """Return the first epoch of the generation after that of `epoch`."""
    return (epoch // GENERATION_EPOCHS + 1) * GENERATION_EPOCHS


def was_recovered_between(earlier_epoch: int, later_epoch: int) -> bool:
    """Return whether a recovery lies between two epochs of the quorum, or two leader epochs of a partition."""
    return later_epoch >= next_generation_epoch(max(earlier_epoch, 0))


def is_recovery_epoch(epoch: int) -> bool:
    """Return whether a recovery has set this epoch, so that no leader has been elected since."""
    return epoch > 0 and epoch % GENERATION_EPOCHS == 0
