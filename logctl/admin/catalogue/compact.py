"""Changes of compaction."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated

from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved

Topics = Annotated[tuple[str, ...], Argument("The names of the topics.", "TOPIC", also=("--topic",))]


@change(risk=Risk.DISRUPTIVE, example={"topics": ["prices"], "wait": True})
def trigger(
    topics: Topics,
    *,
    partition: Annotated[tuple[str, ...], Argument("This partition only.", "NUMBER")] = (),
    wait: Annotated[bool, Argument("Wait until the partitions are clean.")] = False,
) -> Unresolved:
    """Compact topics now, whatever their dirty ratio.

    Nodes of logctl have a request for that. On other clusters min.cleanable.dirty.ratio and segment.ms of the topics
    are changed while the command waits for the log cleaner, and then restored. There the active segment is cleaned only
    if records arrive meanwhile. --timeout is the longest time without progress.
    """
    from logctl.admin.topics.compaction import CompactNow

    try:
        numbers = tuple(int(one) for one in partition)
    except ValueError:
        raise UsageError(f"--partition {' '.join(partition)}: a number was expected") from None
    return CompactNow(tuple(dict.fromkeys(topics)), numbers, wait)


@change(example={"topics": ["prices"]})
def restore(topics: Topics = ()) -> Unresolved:
    """Put back the settings of topics after `compact trigger` was killed on a cluster that is not logctl's.

    What they were is in the journal of this machine. Settings that were changed meanwhile stay as they are.
    """
    from logctl.admin.topics.cleaner_settings import RestoreCleaning

    return RestoreCleaning(tuple(dict.fromkeys(topics)))
