"""A copier in the test's thread, whose requests to the target can be lost, delayed or answered with errors."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from support.clusters.mirrors import PATIENCE_S, ClusterPair

from logctl.client.connection.call import Call
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import Address
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.errors import Unreachable
from logctl.services.mirror.model.control import create_state_topics
from logctl.services.mirror.model.definition import MirroredTopic
from logctl.services.mirror.model.names import transactional_id
from logctl.services.mirror.model.offset_map import OffsetTranslator
from logctl.services.mirror.model.progress import PartitionStop
from logctl.services.mirror.server.copier import Copier
from logctl.services.mirror.server.copier_types import CopierLimits, CopierLost
from logctl.wire.messages.produce import PartitionProduceResponse, ProduceResponse, TopicProduceResponse

QUICK_LIMITS = CopierLimits(commit_interval_s=0.02, check_interval_s=0.1, request_timeout_s=30.0)
_numbers = itertools.count()


class FaultyClient(Client):
    """`intercept(address, call)` may finish a call in place of the broker, and returns whether it did."""

    def __init__(self, address: str) -> None:
        super().__init__(parse_addresses(address), "copier")
        self.intercept: Callable[[Address, Call], bool] = lambda address, call: False
        self.calls: list[Call] = []

    @property
    def names(self) -> list[str]:
        return [call.name for call in self.calls]

    def submit(self, address: Address, request: Any, max_version: int | None = None) -> Call:
        call = Call(request, max_version)
        call.link = self.connection(address)
        if not self.intercept(address, call):
            call = super().submit(address, request, max_version)
        self.calls.append(call)
        return call

    def deliver(self, address: Address, call: Call) -> Any:
        """The broker's response to a request."""
        real = super().submit(address, call.request, call.max_version)
        self.wait([real], Deadline(PATIENCE_S))
        return real.result()


def lose(call: Call) -> bool:
    """End a call as a broken connection does."""
    call.sent, call.error = True, Unreachable("the test closed the connection")
    return True


def answer_with(call: Call, code: int) -> bool:
    """End a Produce call with this error for each partition."""
    topics = [
        TopicProduceResponse(
            topic.name, topic.topic_id, [PartitionProduceResponse(one.index, code, -1) for one in topic.partition_data]
        )
        for topic in call.request.topic_data
    ]
    call.sent, call.response = True, ProduceResponse(topics)
    return True


def writes_to(call: Call, topic: str) -> bool:
    return call.name == "Produce" and any(entry.name == topic for entry in call.request.topic_data)


def new_name() -> str:
    return f"copy{next(_numbers)}"


class DrivenCopier:
    """Copies the topic `name` as the mirror `name`, and repeats the fencing sequence as the service does."""

    def __init__(self, pair: ClusterPair, name: str, limits: CopierLimits, source: Cluster, target: Cluster) -> None:
        self.pair, self.name, self._source, self._target = pair, name, source, target
        self.client: FaultyClient = target.client
        self.copier = Copier(source, target, name, transactional_id(name, 0), limits)
        self.max_batch_bytes = 1 << 20
        self.losses: list[CopierLost] = []
        self._needs_start = True

    def topic(self) -> MirroredTopic:
        with self.pair.source.cluster() as source, self.pair.target.cluster() as target:
            original, copy = (side.refresh(Deadline(PATIENCE_S), [self.name]).topics[0] for side in (source, target))
        count = len(original.partitions)
        return MirroredTopic(self.name, self.name, original.topic_id, copy.topic_id, count, self.max_batch_bytes)

    def step(self) -> None:
        try:
            if self._needs_start:
                self.copier.fence()
                topic = self.topic()
                self.copier.start({(self.name, number): topic for number in range(topic.partitions)})
                self._needs_start = False
            self.copier.run_once(0.01)
        except CopierLost as lost:
            self.losses.append(lost)
            self._needs_start = True

    def run_until(self, condition: Callable[[], Any]) -> Any:
        end_s = time.monotonic() + PATIENCE_S
        while not (found := condition()):
            assert time.monotonic() < end_s, (self.copier.progress(), self.losses[-3:])
            self.step()
        return found

    def run_checks(self, count: int) -> None:
        """Until the target's offsets were checked so many more times."""
        wanted = self.client.names.count("ListOffsets") + 3 * count
        self.run_until(lambda: self.client.names.count("ListOffsets") >= wanted)

    def catch_up(self, *numbers: int) -> None:
        """Until these partitions, by default all, are committed up to the source's present end."""
        partitions = [(self.name, number) for number in numbers or range(self.topic().partitions)]
        with self.pair.source.cluster() as source:
            source.refresh(Deadline(PATIENCE_S), [self.name])
            ends = ranges(source, partitions, False, Deadline(PATIENCE_S))
        self.run_until(lambda: all(self.source_offset(place) >= held.end for place, held in ends.items()))

    def source_offset(self, partition: TopicPartition) -> int:
        progress = self.copier.progress().partitions.get(partition)
        return -1 if progress is None or progress.position is None else progress.position.source_offset

    def stop(self, number: int = 0) -> PartitionStop | None:
        progress = self.copier.progress().partitions.get((self.name, number))
        return None if progress is None else progress.stop

    def await_stop(self, number: int = 0) -> PartitionStop:
        return self.run_until(lambda: self.stop(number))

    def assert_exact(self) -> None:
        """The topics are equal, and the offset map leads from each source record to its copy."""
        self.pair.wait_until_equal(self.name)
        originals, copies = (side.records(self.name) for side in self.pair)
        with self.pair.target.cluster() as cluster:
            translator = OffsetTranslator(cluster, self.name)
            translator.refresh(Deadline(PATIENCE_S))
            for number, records in originals.items():
                found = [translator.translate((self.name, number), one.offset) for one in records]
                assert [one.offset for one in found] == [copy.offset for copy in copies[number]]


@contextmanager
def driven_copier(pair: ClusterPair, name: str, limits: CopierLimits = QUICK_LIMITS) -> Iterator[DrivenCopier]:
    with pair.source.cluster() as source, FaultyClient(pair.target.address) as client:
        target = Cluster(client)
        create_state_topics(target, name, Deadline(PATIENCE_S))
        driven = DrivenCopier(pair, name, limits, source, target)
        try:
            yield driven
        finally:
            driven.copier.close()
