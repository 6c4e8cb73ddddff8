"""A reading: the requests for one result that an operator waits for, sent in few round trips.

Within `one_reading`, `connect_ahead` opens connections early, `Cluster.lookup` reuses metadata, and `together`
overlaps independent reads. Elsewhere the same code sends its requests one after another. That suits watchers, which
measure the cost of each read and keep their connections.

A broker answers in order, so a request that hangs delays the requests behind it. Health therefore reads its parts
together only after every broker has answered, and after a timeout reads them again one by one.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final, overload

from logctl.client.deadline import Deadline
from logctl.client.routing import METADATA_MAX_AGE_S, Cluster

if TYPE_CHECKING:
    from logctl.wire.messages.metadata import MetadataResponse, MetadataResponseTopic

_FEW_BROKERS: Final = 12
"""In a larger cluster, most connections that are opened ahead would stay unused."""


class Reading:
    """The metadata of a reading. It is reused for a few seconds, and only until a request times out."""

    def __init__(self, cluster: Cluster) -> None:
        self._client = cluster.client
        self._timeouts = self._client.timeouts
        self._lifetime = Deadline(METADATA_MAX_AGE_S)
        self._latest: MetadataResponse | None = None
        self._whole: MetadataResponse | None = None
        self._topics: dict[str | None, MetadataResponseTopic] = {}

    @property
    def has_timeouts(self) -> bool:
        """Whether a request of this reading was not answered in time."""
        return self._client.timeouts != self._timeouts

    def add(self, response: MetadataResponse, *, is_whole: bool) -> None:
        self._latest, self._whole = response, response if is_whole else None
        self._topics.update((topic.name, topic) for topic in response.topics)

    def metadata_of(self, topics: Iterable[str] | None) -> MetadataResponse | None:
        """Return a response about these topics, or about all, from earlier responses; None if there is none."""
        if (latest := self._latest) is None or self.has_timeouts or self._lifetime.expired:
            return None
        if topics is None:
            return self._whole
        if not (names := dict.fromkeys(topics)).keys() <= self._topics.keys():
            return None
        return type(latest)(
            brokers=latest.brokers,
            cluster_id=latest.cluster_id,
            controller_id=latest.controller_id,
            topics=[self._topics[name] for name in names],
        )


@contextmanager
def one_reading(cluster: Cluster, *, unless: bool = False) -> Iterator[None]:
    """Make the block a reading, or a part of the reading that is under way. The block must not change the cluster."""
    if unless or cluster.reading is not None:
        yield
        return
    cluster.reading = Reading(cluster)
    try:
        yield
    finally:
        cluster.reading = None
        cluster.client.close_spare()


def connect_ahead(cluster: Cluster) -> None:
    """In a reading, begin to connect to the brokers of the last metadata, without waiting."""
    if cluster.reading is not None and len(cluster.brokers) <= _FEW_BROKERS:
        for broker in cluster.brokers.values():
            cluster.client.open_spare(broker.address)


def all_together[A](cluster: Cluster, reads: Iterable[Callable[[], A]]) -> list[A]:
    """Return the results of reads that do not depend on each other. Raises the error of the first read that fails."""
    functions = list(reads)
    if cluster.reading is None or len(functions) < 2:
        return [read() for read in functions]
    from logctl.client.connection.turns import run_in_turns

    return run_in_turns(functions)


@overload
def together[A, B](cluster: Cluster, a: Callable[[], A], b: Callable[[], B], /) -> tuple[A, B]: ...
@overload
def together[A, B, C](
    cluster: Cluster, a: Callable[[], A], b: Callable[[], B], c: Callable[[], C], /
) -> tuple[A, B, C]: ...
def together(cluster: Cluster, /, *reads: Callable[[], Any]) -> tuple[Any, ...]:
    """Do the same as `all_together`, for reads with results of different types."""
    return tuple(all_together(cluster, reads))
