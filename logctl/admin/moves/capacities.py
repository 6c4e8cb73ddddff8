"""The bytes that each broker has for logs, which decide its share of the data in plans, health and the dashboard. Pure.

A capacity is the size of the broker's volumes. Other files on a volume lower the capacity, but only so far that the
broker receives less, never so far that replicas leave. A replica that was just moved away stays on the disk for a
minute and looks like other files, and must not cause further moves.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Collection, Iterable, Mapping
from typing import Final, NamedTuple

from logctl.admin.listings.units import size_text
from logctl.admin.wording import listed
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.routing import ClusterBroker

_SAME_USAGE: Final = 0.02
_NEARLY_EQUAL: Final = 1.05
_NOTABLE_FILES: Final = 0.1
"""The part of a volume that other files must take, beyond the part that they take on every broker."""
_LEVELS: Final = 1 << 50

Brokers = Mapping[int, ClusterBroker]


class Capacities(NamedTuple):
    """`by_broker` is empty if shares are equal. `notes`: sentences for a preview."""

    by_broker: Mapping[int, int]
    notes: tuple[str, ...] = ()

    def shares(self, held: Mapping[int, int]) -> dict[int, float]:
        """Divide the bytes that these brokers hold by their capacities."""
        weights = {broker: self.by_broker.get(broker, 1) for broker in held}
        level = sum(held.values()) / max(1, sum(weights.values()))
        return {broker: level * weight for broker, weight in weights.items()}


class _Volume(NamedTuple):
    """`brokers`: those that put new replicas on the volume."""

    brokers: frozenset[int]
    total_bytes: int
    used_bytes: int
    log_bytes: int


def by_file_system(log_dirs: Iterable[BrokerLogDir], brokers: Brokers) -> list[list[BrokerLogDir]]:
    """Group the directories whose volume is reported by that volume."""
    groups: dict[tuple[str, int | None], list[list[BrokerLogDir]]] = {}
    for directory in log_dirs:
        if directory.used_share is not None and directory.broker in brokers:
            alike = groups.setdefault((brokers[directory.broker].address.host, directory.total_bytes), [])
            shared = next((group for group in alike if _share_a_volume([*group, directory])), None)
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


def _volumes(log_dirs: Collection[BrokerLogDir], brokers: Brokers) -> dict[int, list[_Volume]]:
    """Return each broker's volumes that take replicas; all volumes of a broker that is cordoned as a whole."""
    working = [entry for entry in log_dirs if entry.failure is None]
    uncordoned = {entry.broker for entry in working if not entry.cordoned}
    groups = by_file_system(working, brokers)
    # The empty disks of a new broker look like one volume. Other brokers show which paths are separate volumes.
    separate = {group[0].path for group in groups if len(group) == 1}
    volumes: dict[int, list[_Volume]] = {}
    for group in groups:
        is_split = all(entry.path in separate and entry.broker == group[0].broker for entry in group)
        for entries in [[entry] for entry in group] if is_split else [group]:
            users = frozenset(entry.broker for entry in entries if not (entry.cordoned and entry.broker in uncordoned))
            total, free = entries[0].total_bytes or 0, entries[0].usable_bytes or 0
            volume = _Volume(users, total, total - free, sum(entry.size_bytes for entry in entries))
            for broker in users:
                volumes.setdefault(broker, []).append(volume)
    return volumes


def used_shares(log_dirs: Collection[BrokerLogDir], brokers: Brokers, growth: Mapping[int, int]) -> dict[int, float]:
    """Return the used part of each broker's volumes, once the brokers' logs have grown by these bytes."""
    volumes = _volumes(log_dirs, brokers)
    totals = {broker: sum(volume.total_bytes for volume in own) for broker, own in volumes.items()}

    def used_bytes(volume: _Volume) -> float:
        added = sum(growth.get(broker, 0) / totals[broker] for broker in volume.brokers)
        return max(0, volume.used_bytes + added * volume.total_bytes)

    return {broker: round(sum(map(used_bytes, own)) / totals[broker], 4) for broker, own in volumes.items()}


def capacities_of(log_dirs: Collection[BrokerLogDir], brokers: Brokers, leaving: Collection[int] = ()) -> Capacities:
    """Return the capacities of the running brokers. `leaving`: the brokers whose replicas go to the others."""
    volumes = _volumes(log_dirs, brokers)
    sizes = {broker: sum(entry.total_bytes // len(entry.brokers) for entry in own) for broker, own in volumes.items()}
    staying = _rounded({broker: size for broker, size in sizes.items() if broker not in leaving})
    sizes |= staying
    if not staying:
        return Capacities({}, ("the cluster reports no disk capacities, so all brokers have equal shares",))
    held: Counter[int] = Counter()
    for entry in log_dirs:
        held[entry.broker] += entry.size_bytes if entry.broker in sizes else 0
    lowered = _beside_other_files(staying, volumes, held)
    least, most = min((staying | lowered).values()), max((staying | lowered).values())
    notes = [f"shares follow disk capacity, from {size_text(least)} to {size_text(most)} a broker"] * (least < most)
    if lowered:
        notes.append(f"other files on the volumes lower the share of {_named(lowered)}")
    if silent := brokers.keys() - sizes.keys() - {*leaving}:
        notes.append(f"no disk capacity is reported for {_named(silent)}, so the smallest capacity is assumed")
    return Capacities(dict.fromkeys(brokers, least) | sizes | lowered if least < most else {}, tuple(notes))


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
    return f"broker{'s' * (len(brokers) > 1)} {listed(sorted(brokers))}"
