"""The offsets and runs over which a partition is compared. In a failback they include the reversed mirror's."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from itertools import chain
from typing import NamedTuple

from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.services.mirror.admin.verify.comparison import MappedSpan
from logctl.services.mirror.model.control import read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import is_reversal
from logctl.services.mirror.model.offset_map import OffsetTranslator
from logctl.services.mirror.model.progress import CopyPosition, OffsetRun


class MappedCopy(NamedTuple):
    position: CopyPosition
    span: MappedSpan
    runs: Callable[[], Iterable[OffsetRun]]


class CopyMaps:
    """The offset maps of a mirror at one moment."""

    def __init__(self, source: Cluster, target: Cluster, definition: MirrorDefinition, deadline: Deadline) -> None:
        self._own = OffsetTranslator(target, definition.name)
        self._own.refresh(deadline)
        self._is_failback = definition.reverses is not None
        self._forward: OffsetTranslator | None = None
        self._is_forward_a_failback = False
        if definition.reverses is not None:
            control = read_control(source, definition.reverses, deadline)
            is_reversed = is_reversal(read_control(target, definition.name, deadline), control)
            forward = control.definition if is_reversed else None
            if forward is not None and forward.source_cluster_id == target.cluster_id:
                self._forward = OffsetTranslator(source, definition.reverses)
                self._forward.refresh(deadline)
                self._is_forward_a_failback = forward.reverses is not None

    def refresh(self, deadline: Deadline) -> None:
        self._own.refresh(deadline)

    def position(self, partition: TopicPartition) -> CopyPosition | None:
        """Where the copy ends, also in a failback that has copied nothing yet."""
        copy = self.of(partition)
        return None if copy is None else copy.position

    def positions(self) -> dict[TopicPartition, CopyPosition]:
        return self._own.positions()

    def of(self, partition: TopicPartition) -> MappedCopy | None:
        """None if nothing has been copied."""
        own = _mapped_copy(self._own, partition, self._is_failback)
        if self._forward is None or self._own.generation(partition):
            return own
        forward = _mapped_copy(self._forward, partition, self._is_forward_a_failback)
        if forward is None:
            return own
        earlier = _inverted(forward)
        if own is None:
            return earlier
        has_same_topics = own.position[:2] == earlier.position[:2]
        if not has_same_topics or self._own.has_dropped_runs(partition):
            return own
        span = MappedSpan(*earlier.span[:2], own.span.source_end, own.span.target_end)
        return MappedCopy(own.position, span, lambda: chain(earlier.runs(), own.runs()))


def _mapped_copy(translator: OffsetTranslator, partition: TopicPartition, is_failback: bool) -> MappedCopy | None:
    """The first map of a first copy must account for every record, whatever begin it claims."""
    position = translator.position(partition)
    if position is None:
        return None
    begin = (0, 0)
    if is_failback or translator.generation(partition) or translator.has_dropped_runs(partition):
        begin = translator.map_begin(partition)
    span = MappedSpan(*begin, position.source_offset, position.target_offset)
    return MappedCopy(position, span, lambda: translator.runs(partition))


def _inverted(copy: MappedCopy) -> MappedCopy:
    position, (source_begin, target_begin, source_end, target_end), runs = copy
    return MappedCopy(
        CopyPosition(position.target_topic_id, position.source_topic_id, target_end, source_end),
        MappedSpan(target_begin, source_begin, target_end, source_end),
        lambda: (OffsetRun(run.target_offset, run.source_offset, run.length) for run in runs()),
    )
