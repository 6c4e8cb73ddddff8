"""`tier repair`: verifies the store, and has the replicas upload missing and damaged objects again.

The brokers decide what they can replace (`engine/broker/tiering/segment_check.py`). A segment counts as repaired only
when this command has read all of its objects afterwards, and found them sound.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Progressed, RunningAction, explained
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, Resource, SnapshotRequest, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.tier.store_access import open_named_store, reported_url
from logctl.admin.tier.verify import TierVerifier
from logctl.admin.tier.verify_segment import ObjectFaults, check_segment
from logctl.admin.topics.tier_status import described_tiers
from logctl.client.admin.storage import repair_segment
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed, PartialFailure
from logctl.tier.location import url_of
from logctl.tier.segment import RemotePartition, RemoteSegment
from logctl.tier.store import ObjectStore
from logctl.wire.primitives import uuid_from_text, uuid_text

_RESOURCE: Final = Resource("objects", "in remote storage")
_LINES_SHOWN: Final = 20
_NO_COPY_HINT: Final = (
    "start any stopped broker that has the partition, and repeat the command; otherwise restore the objects from a "
    "backup, or give up their records with `topic trim`"
)
_FAILED_HINT: Final = "remove the causes named above, such as a full store or a stopped broker, and repeat the command"


class UploadArguments(TypedDict):
    url: str
    store_settings: dict[str, str]
    segments: list[dict[str, Any]]
    left: list[str]


class _FaultySegment(NamedTuple):
    """`holders`: the brokers whose local log begins early enough."""

    segment: RemoteSegment
    faults: ObjectFaults
    holders: Sequence[int]


class RepairRequest(NamedTuple):
    patterns: Sequence[str]
    url: str | None
    store_settings: Mapping[str, str]
    read_all: bool

    def check(self) -> None:
        """The store's URL and settings are checked when it is opened."""

    def resolve(self, session: Session) -> ReadyPlan:
        session.cluster.refresh(session.deadline)
        if not session.cluster.offers("RepairRemoteSegment"):
            hint = "only nodes of logctl can; upgrade them, or restore the objects from a backup"
            raise OperationFailed("the brokers of this cluster cannot upload a remote segment again", hint)
        url = self.url or reported_url(session)
        store, local_logs = open_named_store(url, self.store_settings), _LocalLogs(session)
        with session.front_end.progress() as show:
            verifier = TierVerifier(session, store, show, lambda one: self.read_all or bool(local_logs.holders(one)))
            rows = verifier.verify(self.patterns)
        session.deadline.renew()
        faulty = [_FaultySegment(segment, faults, local_logs.holders(segment)) for segment, faults in verifier.faulty]
        others = [one for row in rows for one in row["findings"] if one["kind"] not in ("missing", "damaged")]
        left = [one["problem"] for one in others]
        left += [f"{name} was not checked: {error.message}" for name, error in verifier.failures.items()]
        if not any(one.holders for one in faulty) and (faulty or left):
            lines = [*map(_line, faulty), *left]
            hint = _NO_COPY_HINT if faulty else f"{Command('tier verify')} lists all findings"
            raise OperationFailed(f"nothing can be repaired: {'; '.join(_shown(lines))}", hint)
        checked = sum(row["segments"] for row in rows)
        return ReadyPlan(_plan(self._replace(url=url_of(url)), store.url, checked, faulty, left))


class _LocalLogs:
    """Where the local logs of the replicas begin. A trimmed log may still have the records below its start."""

    def __init__(self, session: Session) -> None:
        self._starts: dict[tuple[str, int], dict[int, int]] = {}
        for node, response in sorted(described_tiers(session.cluster, None, session.deadline, {}).items()):
            for topic in response.topics:
                for one in (one for one in topic.partitions if not one.error_code):
                    start = one.local_start_offset if one.local_start_offset > one.start_offset else 0
                    self._starts.setdefault((topic.name, one.partition_index), {})[node] = start

    def holders(self, segment: RemoteSegment) -> list[int]:
        starts = self._starts.get((segment.partition.topic, segment.partition.partition), {})
        return [node for node, start in starts.items() if start <= segment.start_offset]


def _plan(
    request: RepairRequest, shown_url: str, checked_count: int, faulty: Sequence[_FaultySegment], others: Sequence[str]
) -> Plan:
    """`shown_url` has no parameters. `others`: sentences about findings that an upload cannot repair."""
    title = "repair remote segments"
    unread = "the content of segments that no broker has any more was not checked; --read-all reads them too"
    warnings = () if request.read_all else (warning("segments-unread", unread),)
    if not faulty:
        note = f"no missing or damaged object in {counted(checked_count, 'remote segment')}"
        return Plan(title, notes=(note,), consequences=warnings)
    held = [one.segment for one in faulty if one.holders]
    left = [*(_line(one) for one in faulty if not one.holders), *others]
    arguments: UploadArguments = {
        "url": request.url or "",
        "store_settings": dict(request.store_settings),
        "segments": list(map(_document, held)),
        "left": left,
    }
    size = size_text(sum(segment.size_bytes for segment in held))
    sentence = f"replace the faulty objects of {counted(len(held), 'segment')} ({size}) in {shown_url}"
    return Plan(
        title,
        (Change(_RESOURCE, None, {BY_STEP: True}),),
        (Step(_upload.name, sentence, arguments, about=(_RESOURCE,)),),
        consequences=(
            *(warning("segments-unrepaired", f"cannot be repaired: {line}") for line in _shown(left)),
            *warnings,
        ),
        summary=tuple(_shown([_line(one) for one in faulty if one.holders])),
    )


def _name(segment: RemoteSegment) -> str:
    topic, _, number = segment.partition
    return f"{topic}:{number}, offsets {segment.start_offset} to {segment.end_offset - 1}"


def _line(faulty: _FaultySegment) -> str:
    nodes = join_names(list(map(str, faulty.holders)))
    source = f"the segment is on broker{'s' * (len(faulty.holders) > 1)} {nodes}"
    fault = next(iter(faulty.faults.values())).message
    return f"{_name(faulty.segment)}: {fault}; {source if faulty.holders else 'no running broker has the segment'}"


def _shown(lines: Sequence[str]) -> list[str]:
    hidden = len(lines) - _LINES_SHOWN
    return [*lines[:_LINES_SHOWN], *[f"and {hidden} more"] * (hidden > 0)]


def _document(segment: RemoteSegment) -> dict[str, Any]:
    place = segment.partition
    named = {
        "partition": [place.topic, uuid_text(place.topic_id), place.partition],
        "segment_id": uuid_text(segment.segment_id),
    }
    return segment._asdict() | named


def _segment(document: Mapping[str, Any]) -> RemoteSegment:
    topic, topic_id, number = document["partition"]
    return RemoteSegment(**document)._replace(
        partition=RemotePartition(topic=str(topic), topic_id=uuid_from_text(topic_id), partition=int(number)),
        segment_id=uuid_from_text(document["segment_id"]),
        epochs=tuple((int(epoch), int(first)) for epoch, first in document["epochs"]),
    )


# -- the action --------------------------------------------------------------------------------------------------------


class _RepairRun:
    def __init__(self, cluster: Cluster, arguments: UploadArguments, deadline: Deadline) -> None:
        self._cluster = cluster
        self._deadline = deadline
        self._segments = list(map(_segment, arguments["segments"]))
        self._left = list(map(str, arguments["left"]))
        self._store: ObjectStore = open_named_store(arguments["url"], arguments["store_settings"])

    def events(self) -> RunningAction:
        failures: list[str] = []
        try:
            for count, segment in enumerate(self._segments):
                yield Progressed("segment", count, len(self._segments), is_local=True)
                refusals = list(self._ask_replicas(segment))
                if faults := check_segment(self._store, segment, {}, self._stop_if_cancelled):
                    reasons = refusals or [next(iter(faults.values())).message]
                    failures.append(f"{_name(segment)}: {'; '.join(reasons)}")
        except LogctlError as error:
            return {_RESOURCE: error}
        finally:
            self._deadline.renew()
        repaired = len(self._segments) - len(failures)
        sentence = f"repaired {counted(repaired, 'remote segment')}, and read the objects back"
        left = _shown([*failures, *self._left])
        hint = _FAILED_HINT if failures else _NO_COPY_HINT
        if left and repaired:
            return {_RESOURCE: PartialFailure(f"{sentence}; other faults remain", left, hint)}
        if left:
            return {_RESOURCE: OperationFailed(f"no segment was repaired: {'; '.join(left)}", hint)}
        return explained(_RESOURCE, sentence, {BY_STEP: True})

    def _stop_if_cancelled(self, size_bytes: int = 0) -> None:
        if self._deadline.cancelled:
            raise Cancelled("the repair of remote segments was cancelled", "repeat the command")

    def _ask_replicas(self, segment: RemoteSegment) -> Iterator[str]:
        """Yields why brokers have failed. The leader comes last, so that it sees a follower's repair and stops
        reporting the object. Raises AccessDenied."""
        name, _, number = segment.partition
        self._deadline.renew()
        topic = observe_topics(self._cluster, SnapshotRequest((name,)), self._deadline).topics.get(name)
        for partition in (one for one in (topic.partitions if topic else ()) if one.number == number):
            for node in sorted(partition.replicas, key=lambda node: node == partition.leader):
                try:
                    self._ask(node, segment)
                except AccessDenied, Cancelled:
                    raise
                except LogctlError as error:
                    yield error.message

    def _ask(self, node: int, segment: RemoteSegment) -> None:
        """Returns when the broker has seen sound objects."""
        name, _, number = segment.partition
        attempt, backoff = int.from_bytes(os.urandom(7)), Backoff()
        while True:
            self._stop_if_cancelled()
            self._deadline.renew()
            if not repair_segment(self._cluster, node, (name, number), segment.segment_id, attempt, self._deadline):
                return
            backoff.pause(self._deadline)


@action("repair.upload")
def _upload(session: Session, arguments: UploadArguments, dry: bool) -> RunningAction:
    return _RepairRun(session.cluster, arguments, session.deadline).events()


REPAIR_KIND: Final = ResourceKind("repair", actions=(_upload,))
