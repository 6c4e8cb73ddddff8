"""Lists and verifies the points of a store."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from operator import itemgetter

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.client.deadline import now_ms
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.common.patterns import matching, refuse_regexes
from logctl.services.backup.admin.listing import FAULTS, POINTS, BackupFault, ListedPoint
from logctl.services.backup.model.points import Extent, Point, point_time_ms
from logctl.services.backup.model.selection import indispensable, overdue_partitions, overdue_topics
from logctl.services.backup.model.store import BackupDamaged, BackupStore
from logctl.services.backup.model.usage import Usage


def list_points(store: BackupStore, patterns: Sequence[str]) -> View:
    points, damaged = store.points()
    refuse_regexes(patterns, "--topic", {name for point in points for name in point["topics"]})
    rows = [_listed(point) for point in points if not patterns or matching(point["topics"], patterns)]
    return POINTS.view(rows, damaged, url=store.url)


def _state(point: Point) -> str:
    if point["failures"]:
        return "incomplete"
    return "deletion" if point["deletion"] else "gap" if point.get("gaps") else "complete"


def _lacks_of_newest(points: Sequence[Point]) -> dict[str, LogctlError]:
    """Return what the newest regular point lacks, by the point's id."""
    newest = next((point for point in reversed(points) if not point["deletion"]), None)
    if newest is None or not (lacks := newest["failures"] + [gap["text"] for gap in newest.get("gaps", ())]):
        return {}
    message = f"the newest point, {newest['id']}, lacks something: {join_names(lacks, 5)}"
    return {newest["id"]: OperationFailed(message, "remove the cause; the next whole point ends this finding")}


def _listed(point: Point) -> ListedPoint:
    time_ms = point_time_ms(point["id"])
    return ListedPoint(
        name=point["id"],
        time_ms=time_ms,
        age_ms=max(0, now_ms() - time_ms),
        cluster_id=point["cluster_id"],
        state=_state(point),
        topic_count=len(point["topics"]),
        topics=sorted(point["topics"]),
        records=point["records"],
        size_bytes=point["size_bytes"],
        added_bytes=point["added_bytes"],
        problems=point["failures"] + point["warnings"],
    )


class PointChecker:
    """Checks the objects of points. An extent that several points share is read once. Of the data objects that were
    written before `read_since_ms`, only the size is checked."""

    def __init__(self, store: BackupStore, read_since_ms: float | None = None) -> None:
        self._store = store
        self._old_sizes: dict[str, int] = {}
        if read_since_ms is not None:
            self._old_sizes = {key: size for key, size, time_ms in store.listing("data") if time_ms < read_since_ms}
        self.read_bytes = self.unread_bytes = 0

    def damage(self, point_ids: Collection[str], show: Callable[[str], None]) -> Iterator[tuple[str, BackupDamaged]]:
        """Yield each point's id with each damaged object that the point needs. `show` gets the progress."""
        usage, damaged = Usage(self._store, point_ids), {}
        for extent, damage in self._store.check(self._extents_to_read(usage)):
            if damage:
                damaged[extent["object"], extent["position"]] = damage
            self.read_bytes += extent["size_bytes"]
            show(f"verifying: {size_text(self.read_bytes)} read")
        yield from usage.affected_points(damaged)

    def _extents_to_read(self, usage: Usage) -> Iterator[Extent]:
        positions: defaultdict[str, set[int]] = defaultdict(set)
        for extents in usage.extents():
            unseen = [extent for extent in extents if extent["position"] not in positions[extent["object"]]]
            for extent in sorted(unseen, key=itemgetter("object")):
                positions[extent["object"]].add(extent["position"])
                if extent["position"] + extent["size_bytes"] <= self._old_sizes.get(extent["object"], 0):
                    self.unread_bytes += extent["size_bytes"]
                else:
                    yield extent


def verify_store(session: Session, store: BackupStore, max_age_ms: float | None, read_last_ms: float | None) -> View:
    points, damaged = store.points()
    last = next((row for row in map(_listed, reversed(points)) if row["state"] in ("complete", "gap")), None)
    checker = PointChecker(store, None if read_last_ms is None else now_ms() - read_last_ms)
    with session.front_end.progress() as show:
        findings = [*damaged.items(), *checker.damage([point["id"] for point in points], show)]
    unpruned = store.point_ids()
    by_key: dict[str, BackupFault] = {}
    for point_id, damage in findings:
        if point_id in unpruned:
            fault = by_key.setdefault(damage.key, BackupFault(name=damage.key, problem=damage.problem, points=[]))
            fault["points"].append(point_id)
    faults = list(by_key.values())
    if not points or (max_age_ms is not None and (last is None or last["age_ms"] > max_age_ms)):
        problem = f"the last complete point is {duration_text(last['age_ms'])} old" if last else "no complete point"
        faults.append(BackupFault(name=store.url, problem=problem, points=[]))
    elif max_age_ms is not None and (overdue := overdue_topics(points, now_ms() - max_age_ms)):
        problem = f"the last point of these topics is older than --max-age: {join_names(overdue, 20)}"
        faults.append(BackupFault(name=store.url, problem=problem, points=[]))
    if max_age_ms is not None and (held := overdue_partitions(points, now_ms() - max_age_ms)):
        problem = (
            f"open transactions have kept records of {join_names(held, 20)} unsaved for longer than --max-age; find "
            f"them with {Command('txn list')}"
        )
        faults.append(BackupFault(name=store.url, problem=problem, points=[]))
    for sentence in store.lost_point_warnings():
        session.front_end.warn(sentence)
    last_ms = last["time_ms"] if last else None
    view = FAULTS.view(
        faults,
        {} if faults else _lacks_of_newest(points),
        url=store.url,
        points=len(points),
        read_bytes=checker.read_bytes,
        last_complete_ms=last_ms,
        unread_bytes=checker.unread_bytes,
    )
    summary = f"verified {counted(len(points), 'point')} with {size_text(checker.read_bytes)} of records"
    if checker.unread_bytes:
        summary += f"; {size_text(checker.unread_bytes)} of older records are present, but were not read"
    return view._replace(
        outcome="failed" if faults else "ok",
        plain=None if faults else summary,
        footnotes=[_damage_advice(points, faults)] if by_key else [],
    )


def _damage_advice(points: Sequence[Point], faults: Sequence[BackupFault]) -> str:
    damaged = {point_id for fault in faults for point_id in fault["points"]}
    pruning = (
        f"remove the listed points with {Command('backup prune --point ID')} when you no longer need their other "
        "records"
    )
    if not points or max(damaged) > points[-1]["id"] or damaged & indispensable(points):
        return f"make a sound point with {Command('backup create --full')}; then {pruning}"
    return f"the existing topics' last points are sound; {pruning}"
