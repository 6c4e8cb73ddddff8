"""The bytes that each broker has for logs, which decide its share of the data in plans, health and the dashboard. Pure.

A capacity is the size of the broker's volumes. Other files on a volume lower the capacity, but only so far that the
broker receives less, never so far that replicas leave. A replica that was just moved away stays on the disk for a
minute and looks like other files, and must not cause further moves.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping
from math import isclose
from typing import Final, NamedTuple

from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import with_noun
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.routing import ClusterBroker

_SAME_USAGE: Final = 0.02
_SAME_FREE: Final = 0.0005
"""The part of a volume that may be written between the responses of two brokers."""
_SAME_RESPONSE_BYTES: Final = 8 << 20
_NEARLY_EQUAL: Final = 1.05
_NOTABLE_FILES: Final = 0.1
"""The part of a volume that other files must take, beyond the part that they take on every broker."""
_LEVELS: Final = 1 << 50

Brokers = Mapping[int, ClusterBroker]


class Capacities(NamedTuple):
    """`by_broker` is empty if shares are equal. `notes`: sentences for a preview. `warnings`: also for a result."""

    by_broker: Mapping[int, int]
    notes: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()

    @property
    def sentences(self) -> tuple[str, ...]:
        return *self.notes, *self.warnings

    def shares(self, held: Mapping[int, int]) -> dict[int, float]:
        """Divide the bytes that these brokers hold by their capacities."""
        weights = {broker: self.by_broker.get(broker, 1) for broker in held}
        level = sum(held.values()) / max(1, sum(weights.values()))
        return {broker: level * weight for broker, weight in weights.items()}


class _Volume(NamedTuple):
    """`brokers`: those that put new replicas on the volume. `is_assumed`: other empty directories look the same."""

    brokers: frozenset[int]
    total_bytes: int
    used_bytes: int
    log_bytes: int
    directories: int
    is_assumed: bool


def by_file_system(log_dirs: Iterable[BrokerLogDir], brokers: Brokers) -> list[list[BrokerLogDir]]:
    """Group the directories whose volume is reported by that volume. In doubt, directories share a volume."""
    return _grouped(log_dirs, brokers, _share_a_volume)


def by_volume(log_dirs: Collection[BrokerLogDir], brokers: Brokers) -> list[list[BrokerLogDir]]:
    """Group the working directories by volume. Unlike in `by_file_system`, a broker's directories share a volume only
    if they report the same free space. A directory whose volume is not reported is a group of its own."""
    working = [entry for entry in log_dirs if entry.failure is None]
    return _by_free_space(working, brokers, _SAME_USAGE) + [[entry] for entry in working if entry.used_share is None]


def _by_free_space(log_dirs: Iterable[BrokerLogDir], brokers: Brokers, drift: float) -> list[list[BrokerLogDir]]:
    return _split_twins(_grouped(log_dirs, brokers, lambda group: _report_same_space(group, drift)))


def _grouped(
    log_dirs: Iterable[BrokerLogDir], brokers: Brokers, belong_together: Callable[[list[BrokerLogDir]], bool]
) -> list[list[BrokerLogDir]]:
    groups: dict[tuple[str, int | None], list[list[BrokerLogDir]]] = {}
    for directory in log_dirs:
        if directory.used_share is not None and directory.broker in brokers:
            alike = groups.setdefault((brokers[directory.broker].address.host, directory.total_bytes), [])
            shared = next((group for group in alike if belong_together([*group, directory])), None)
            if shared is None:
                alike.append([directory])
            else:
                shared.append(directory)
    return [group for alike in groups.values() for group in alike]


def _share_a_volume(directories: list[BrokerLogDir]) -> bool:
    """Return whether directories of one host and size report the same usage, into which their logs fit together. The
    protocol has no volume id."""
    shares = [directory.used_share or 0.0 for directory in directories]
    if max(shares) - min(shares) > _SAME_USAGE:
        return False
    used_bytes = (max(shares) + _SAME_USAGE) * (directories[0].total_bytes or 0)
    return sum(directory.size_bytes for directory in directories) <= used_bytes


def _report_same_space(directories: list[BrokerLogDir], drift: float) -> bool:
    """Return whether the last directory reports the free space of the others, and all logs fit into the used bytes."""
    last = directories[-1]
    total, free = last.total_bytes or 0, last.usable_bytes or 0
    slack = min(total * _SAME_FREE, _SAME_RESPONSE_BYTES)
    for entry in directories:
        if abs((entry.usable_bytes or 0) - free) > (slack if entry.broker == last.broker else total * drift):
            return False
    return sum(entry.size_bytes for entry in directories) <= total - free + total * _SAME_FREE


def _split_twins(groups: list[list[BrokerLogDir]]) -> list[list[BrokerLogDir]]:
    """Divide a broker's directories if each directory's own logs explain the used bytes, judged by a directory that
    is alone on its volume. Preallocated files can take so much that the logs of two volumes would fit into one."""

    def log_part(entry: BrokerLogDir) -> float:
        return entry.size_bytes / max(1, (entry.total_bytes or 0) - (entry.usable_bytes or 0))

    usual = max((log_part(group[0]) for group in groups if len(group) == 1), default=0)
    parts: list[list[BrokerLogDir]] = []
    for group in groups:
        are_twins = usual and all(
            entry.broker == group[0].broker and isclose(log_part(entry), usual, rel_tol=_SAME_USAGE) for entry in group
        )
        parts += [[entry] for entry in group] if are_twins else [group]
    return parts


def _split_empty(group: list[BrokerLogDir], shown: Mapping[str, str]) -> list[list[BrokerLogDir]]:
    """Divide empty directories, which look alike on any volumes. `shown`: each path's volume on brokers with logs."""
    parts: dict[tuple[int, str], list[BrokerLogDir]] = {}
    for entry in group:
        parts.setdefault((entry.broker, shown.get(entry.path, entry.path)), []).append(entry)
    return [*parts.values()]


def _volumes(log_dirs: Collection[BrokerLogDir], brokers: Brokers, drift: float) -> dict[int, list[_Volume]]:
    """Return each broker's volumes that take replicas; all volumes of a broker that is cordoned as a whole.
    `drift`: the part of a shared volume by which the reports of two brokers may differ."""
    working = [entry for entry in log_dirs if entry.failure is None]
    uncordoned = {entry.broker for entry in working if not entry.cordoned}
    groups = _by_free_space(working, brokers, drift)
    sized = [(group, any(entry.size_bytes for entry in group)) for group in groups]
    shown = {entry.path: group[0].path for group, has_logs in sized if has_logs for entry in group}
    volumes: dict[int, list[_Volume]] = {}
    for group, has_logs in sized:
        for entries in [group] if has_logs else _split_empty(group, shown):
            users = frozenset(entry.broker for entry in entries if not (entry.cordoned and entry.broker in uncordoned))
            total, free = entries[0].total_bytes or 0, entries[0].usable_bytes or 0
            is_assumed = len(entries) < len(group) and entries[0].path not in shown
            log_bytes = sum(entry.size_bytes for entry in entries)
            volume = _Volume(users, total, total - free, log_bytes, len(entries), is_assumed)
            for broker in users:
                volumes.setdefault(broker, []).append(volume)
    return volumes


def used_shares(log_dirs: Collection[BrokerLogDir], brokers: Brokers, growth: Mapping[int, int]) -> dict[int, float]:
    """Return the used part of each broker's volumes, once the brokers' logs have grown by these bytes."""
    volumes = _volumes(log_dirs, brokers, _SAME_USAGE)
    totals = {broker: sum(volume.total_bytes for volume in own) for broker, own in volumes.items()}

    def used_bytes(volume: _Volume) -> float:
        added = sum(growth.get(broker, 0) / totals[broker] for broker in volume.brokers)
        return max(0, volume.used_bytes + added * volume.total_bytes)

    return {broker: round(sum(map(used_bytes, own)) / totals[broker], 4) for broker, own in volumes.items()}


def capacities_of(log_dirs: Collection[BrokerLogDir], brokers: Brokers, leaving: Collection[int] = ()) -> Capacities:
    """Return the capacities of the running brokers. `leaving`: the brokers whose replicas go to the others."""
    sizes, counting_notes = _sizes(log_dirs, brokers)
    staying = _rounded({broker: size for broker, size in sizes.items() if broker not in leaving})
    sizes |= staying
    if not staying:
        return Capacities({}, ("the cluster reports no disk capacities, so all brokers have equal shares",))
    held: Counter[int] = Counter()
    for entry in log_dirs:
        held[entry.broker] += entry.size_bytes if entry.broker in sizes else 0
    # In doubt, brokers share a volume here, so that one broker's logs are not another broker's other files.
    lowered = _beside_other_files(staying, _volumes(log_dirs, brokers, _SAME_USAGE), held)
    least, most = min((staying | lowered).values()), max((staying | lowered).values())
    notes = [f"shares follow disk capacity, from {size_text(least)} to {size_text(most)} a broker"] * (least < most)
    notes += counting_notes
    warnings = []
    if lowered:
        warnings.append(
            f"other files on the volumes lower the share of {_named(lowered)}; replicas that were just moved away "
            "count as such files until they are deleted, so in that case repeat the command after a minute"
        )
    if silent := brokers.keys() - sizes.keys() - {*leaving}:
        notes.append(f"no disk capacity is reported for {_named(silent)}, so the smallest capacity is assumed")
    by_broker = dict.fromkeys(brokers, least) | sizes | lowered if least < most else {}
    return Capacities(by_broker, tuple(notes), tuple(warnings))


def _sizes(log_dirs: Collection[BrokerLogDir], brokers: Brokers) -> tuple[dict[int, int], list[str]]:
    """Return the size of each broker's volumes, and notes on how directories were counted. Brokers with the same
    number and sizes of volumes are equal, whether or not they share the volumes."""
    volumes = _volumes(log_dirs, brokers, _SAME_FREE)
    are_alike = len({tuple(sorted(volume.total_bytes for volume in own)) for own in volumes.values()}) == 1
    sizes, merged, assumed = Counter[int](), set[int](), set[int]()
    for broker, own in volumes.items():
        for volume in own:
            sizes[broker] += volume.total_bytes // (1 if are_alike else len(volume.brokers))
            if volume.directories > (len(volume.brokers) if are_alike else 1):
                merged.add(broker)
            if volume.is_assumed and not are_alike:
                assumed.add(broker)
    notes = []
    if merged:
        notes.append(f"log directories of {_named(merged)} that report the same free space count once, as one volume")
    if assumed:
        notes.append(f"the empty log directories of {_named(assumed)} are assumed to be separate volumes")
    return dict(sizes), notes


def _rounded(sizes: Mapping[int, int]) -> dict[int, int]:
    """Give all brokers the smallest size if all sizes are nearly equal."""
    least, most = min(sizes.values(), default=0), max(sizes.values(), default=0)
    return dict.fromkeys(sizes, least) if most <= least * _NEARLY_EQUAL else dict(sizes)


def _beside_other_files(
    sizes: Mapping[int, int], volumes: Mapping[int, list[_Volume]], held: Counter[int]
) -> dict[int, int]:
    """Return the capacities that other files lower. Each lies between the space that the files leave and the whole
    size, as near as possible to the capacity for which the broker's logs are its share."""
    taken = {
        broker: sum(max(0, volume.used_bytes - volume.log_bytes) for volume in volumes[broker])
        / sum(volume.total_bytes for volume in volumes[broker])
        for broker in sizes
    }
    usual = min(taken.values())
    left = {
        broker: sizes[broker] * (1 - part) / (1 - usual)
        for broker, part in taken.items()
        if part - usual > _NOTABLE_FILES
    }

    def capacities(level: int) -> dict[int, float]:
        fitting = {broker: max(1, least, held[broker] * _LEVELS / level) for broker, least in left.items()}
        return {broker: min(size, fitting.get(broker, size)) for broker, size in sizes.items()}

    level = bisect_left(
        range(_LEVELS), float(held.total() * _LEVELS), lo=1, key=lambda level: level * sum(capacities(level).values())
    )
    return {broker: round(size) for broker, size in capacities(level).items() if size * _NEARLY_EQUAL < sizes[broker]}


def _named(brokers: Collection[int]) -> str:
    return with_noun("broker", sorted(brokers))
