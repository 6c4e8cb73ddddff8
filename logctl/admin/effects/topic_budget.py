"""Estimates topic after topic within the time of a preview, and names the topics that are left out."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence

from logctl.admin.changes.consequence import Consequence, unknown
from logctl.client.deadline import Deadline
from logctl.common.errors import LogctlError


def estimated_in_time(
    effect: str,
    topics: Sequence[str],
    estimate: Callable[[Sequence[str]], Iterable[Consequence]],
    deadline: Deadline,
    batch_size: int = 1,
) -> Iterator[Consequence]:
    """Yield the estimates of each batch of topics. `effect`: what is estimated, such as 'the deletion'."""
    for start in range(0, len(topics), batch_size):
        if start and deadline.expired:
            rest = list(topics[start:])
            yield unknown(f"no time was left to estimate {effect} of {', '.join(rest)}", topics=rest)
            return
        batch = list(topics[start : start + batch_size])
        try:
            yield from estimate(batch)
        except LogctlError as error:
            yield unknown(f"cannot estimate {effect} of {', '.join(batch)} ({error.message})", topics=batch)
