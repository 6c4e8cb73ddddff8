"""The status that each instance of a mirror writes to the control topic.

`instance/ID` is written at every interval. The partitions are in the records `partitions/ID/N`, which are written only
when they change, so an idle mirror writes one small record. Positions are not here: see positions.py.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from itertools import count
from types import MappingProxyType
from typing import Any, Final, NamedTuple

from logctl import __version__
from logctl.client.positions import TopicPartition
from logctl.common.releases import UNKNOWN_OLD_RELEASE, refuse_old_peers
from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.control_json import decode, encode, from_fields, stop_from_json, stop_to_json
from logctl.services.mirror.model.progress import PartitionStop

_CHUNK_PARTITIONS: Final = 200
_MAX_PROBLEMS: Final = 200
_MAX_TEXT: Final = 600
"""With these limits a record stays below 1 MB."""
_RECENT_MS: Final = 10_000
_MIN_SILENCE_MS: Final = 15_000
DENIED_EXTRA: Final = "schema-extras"
"""The area of a denied write that no copied record needs: a subject of another topic, or a setting other than a
subject's level. Such a problem is only a warning, so the status has `has_denied_extras` in its place."""


class PartitionStatus(NamedTuple):
    """`source_end`: the last stable offset, as seen at `seen_ms`; both None while unknown. `oldest_uncopied_ms`: the
    timestamp of the oldest record that is not copied; None if there is none, or if it is unknown."""

    source_end: int | None = None
    seen_ms: int | None = None
    oldest_uncopied_ms: int | None = None
    stop: PartitionStop | None = None


class MirrorProblem(NamedTuple):
    """`area`: topics, acls, schemas, groups or instance."""

    area: str
    problem: str
    advice: str = ""


_PROBLEM: Final = StoredFields(MirrorProblem, "area problem advice")


class InstanceStatus(NamedTuple):
    """`state`: running or stopped. `interval_ms`: between two statuses. `away`: source or target, if that cluster does
    not answer. `records` and `size_bytes` count from the start of the instance."""

    instance: str
    updated_ms: int
    state: str = "running"
    interval_ms: int = 2_000
    is_leader: bool = False
    slot: int | None = None
    records: int = 0
    size_bytes: int = 0
    records_per_s: float = 0.0
    bytes_per_s: float = 0.0
    away: str | None = None
    problems: tuple[MirrorProblem, ...] = ()
    partitions: Mapping[TopicPartition, PartitionStatus] = MappingProxyType({})
    schemas_checked_ms: int | None = None
    """When the instance began its last complete comparison of the schema registries."""
    copies_whole_registry: bool = True
    """False up to release 0.4.0."""
    has_denied_extras: bool = False
    release: str = __version__

    def is_running(self, now_ms: int) -> bool:
        """By the clock. `running_instances` in control.py asks the group instead."""
        return self.state == "running" and now_ms - self.updated_ms < max(_MIN_SILENCE_MS, 3 * self.interval_ms)


def refuse_old_instances(instances: Iterable[InstanceStatus], now_ms: int) -> None:
    """Raise OldPeer if a running instance is older than the previous release."""
    refuse_old_peers({f"mirror instance {one.instance}": one.release for one in instances if one.is_running(now_ms)})


def copies_as_0_4(instances: Collection[InstanceStatus], now_ms: int) -> bool:
    """Whether the mirror ran last as release 0.4.0 or earlier. Such a mirror copies no ACLs of transactional
    ids, no subjects of other topics, and of the registry's settings only the subjects' levels."""
    return not all(status.copies_whole_registry for status in _running_or_latest(instances, now_ms))


def has_denied_extras(instances: Collection[InstanceStatus], now_ms: int) -> bool:
    """Return whether the target's registry has denied the mirror a write that no copied record needs."""
    return any(status.has_denied_extras for status in _running_or_latest(instances, now_ms))


def _running_or_latest(instances: Collection[InstanceStatus], now_ms: int) -> list[InstanceStatus]:
    running = [status for status in instances if status.is_running(now_ms)]
    return running or sorted(instances, key=lambda status: status.updated_ms)[-1:]


def status_records(status: InstanceStatus) -> dict[str, bytes]:
    """By key, with `instance/ID` last. Partitions that were seen recently share the earliest of their times."""
    times = [one.seen_ms for one in status.partitions.values() if one.seen_ms is not None]
    recent_ms = max(times, default=0) - _RECENT_MS
    rows = [_row(partition, status.partitions[partition], recent_ms) for partition in sorted(status.partitions)]
    records = {
        f"partitions/{status.instance}/{number}": encode({"partitions": rows[start : start + _CHUNK_PARTITIONS]})
        for number, start in zip(count(), range(0, len(rows), _CHUNK_PARTITIONS))
    }
    problems = [[text[:_MAX_TEXT] for text in _PROBLEM.values(problem)] for problem in status.problems[:_MAX_PROBLEMS]]
    if (more := len(status.problems) - _MAX_PROBLEMS) > 0:
        omitted = f"the mirror's status omits {more} of this instance's {len(status.problems)} problems"
        problems.append(["instance", omitted, "find all of the mirror's problems in the log of `logctl mirror run`"])
    seen_ms = min((time_ms for time_ms in times if time_ms >= recent_ms), default=None)
    head = status._asdict() | {"problems": problems, "partitions": len(records), "seen_ms": seen_ms}
    head["keeps_account"] = True  # release 0.8.0 takes an instance without this field for outdated
    return records | {f"instance/{status.instance}": encode(head)}


def _row(partition: TopicPartition, status: PartitionStatus, recent_ms: int) -> list[Any]:
    seen_ms = None if status.seen_ms is None or status.seen_ms >= recent_ms else status.seen_ms
    stop = None if status.stop is None else stop_to_json(status.stop)
    return [*partition, status.source_end, seen_ms, status.oldest_uncopied_ms, stop]


def instance_of_key(key: str) -> str | None:
    """The instance whose status a key of the control topic belongs to."""
    kind, _, rest = key.partition("/")
    return rest.partition("/")[0] if kind in ("instance", "partitions") else None


def parse_instances(records: Mapping[str, bytes]) -> dict[str, InstanceStatus]:
    heads = [decode(value) for key, value in records.items() if key.startswith("instance/")]
    return {head["instance"]: _parse_instance(head, records) for head in heads}


def _parse_instance(head: dict[str, Any], records: Mapping[str, bytes]) -> InstanceStatus:
    partitions = {}
    for number in range(head["partitions"]):
        value = records.get(f"partitions/{head['instance']}/{number}")
        for topic, index, end, seen_ms, oldest_ms, stop, *_ in decode(value)["partitions"] if value else ():
            seen_ms = None if end is None else seen_ms or head["seen_ms"]
            partitions[topic, index] = PartitionStatus(
                source_end=end, seen_ms=seen_ms, oldest_uncopied_ms=oldest_ms, stop=stop and stop_from_json(stop)
            )
    problems = tuple(map(_PROBLEM.read, head["problems"]))
    # A status without a release is the same from 0.5.0 to 0.8.0.
    release = "0.8.0" if "copies_whole_registry" in head else UNKNOWN_OLD_RELEASE
    earlier = {"release": release, "copies_whole_registry": False}
    return from_fields(InstanceStatus, earlier | head | {"problems": problems, "partitions": partitions})
