"""Lists and verifies the points of a store."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import duration_text, size_text
from logctl.admin.wording import counted, listed
from logctl.client.deadline import now_ms
from logctl.common.patterns import matching, refuse_regexes
from logctl.services.backup.admin.listing import FAULTS, POINTS, BackupFault, ListedPoint
from logctl.services.backup.model.points import Point, extents_of, point_time_ms
from logctl.services.backup.model.selection import indispensable, overdue_topics
from logctl.services.backup.model.store import DATA_THREADS, BackupDamaged, BackupStore


def list_points(store: BackupStore, patterns: Sequence[str]) -> View:
    points, damaged = store.points()
    refuse_regexes(patterns, "--topic", {name for point in points for name in point["topics"]})
    rows = [_listed(point) for point in points if not patterns or matching(point["topics"], patterns)]
    return POINTS.view(rows, damaged, url=store.url)


def _listed(point: Point) -> ListedPoint:
    time_ms = point_time_ms(point["id"])
    return ListedPoint(
        name=point["id"],
        time_ms=time_ms,
        age_ms=max(0, now_ms() - time_ms),
        cluster_id=point["cluster_id"],
        state="incomplete" if point["failures"] else "deletion" if point["deletion"] else "complete",
        topic_count=len(point["topics"]),
        topics=sorted(point["topics"]),
        records=point["records"],
        size_bytes=point["size_bytes"],
        added_bytes=point["added_bytes"],
        problems=point["failures"] + point["warnings"],
    )


class PointChecker:
    """Reads the records of points. An extent that several points share is read once."""

    def __init__(self, session: Session, store: BackupStore) -> None:
        self._session, self._store = session, store
        self._results: dict[tuple[str, int], BackupDamaged | None] = {}
        self.read_bytes = 0

    def damage(self, point_id: str) -> Iterator[BackupDamaged]:
        try:
            topics = self._store.index(point_id)["topics"]
        except BackupDamaged as damage:
            yield damage
            return
        extents = {(extent["object"], extent["position"]): extent for extent in extents_of(topics.values())}
        unread = {place: extent for place, extent in extents.items() if place not in self._results}
        with self._session.front_end.progress() as show:
            for place, result in zip(
                unread, self._store.in_parallel(self._store.damage_of, unread.values(), DATA_THREADS), strict=True
            ):
                self._results[place] = result
                self.read_bytes += unread[place]["size_bytes"]
                show(f"verifying point {point_id}: {size_text(self.read_bytes)} read")
        yield from filter(None, map(self._results.get, extents))


def verify_store(session: Session, store: BackupStore, max_age_ms: float | None) -> View:
    points, damaged = store.points()
    last = next((row for row in map(_listed, reversed(points)) if row["state"] == "complete"), None)
    checker = PointChecker(session, store)
    findings = [*damaged.items(), *((point["id"], entry) for point in points for entry in checker.damage(point["id"]))]
    unpruned = store.point_ids()
    by_key: dict[str, BackupFault] = {}
    for point_id, damage in findings:
        if point_id in unpruned:
            fault = by_key.setdefault(damage.key, BackupFault(name=damage.key, problem=damage.problem, points=[]))
            if point_id not in fault["points"]:
                fault["points"].append(point_id)
    faults = list(by_key.values())
    if not points or (max_age_ms is not None and (last is None or last["age_ms"] > max_age_ms)):
        problem = f"the last complete point is {duration_text(last['age_ms'])} old" if last else "no complete point"
        faults.append(BackupFault(name=store.url, problem=problem, points=[]))
    elif max_age_ms is not None and (overdue := overdue_topics(points, now_ms() - max_age_ms)):
        problem = f"the last point of these topics is older than --max-age: {listed(overdue, 20)}"
        faults.append(BackupFault(name=store.url, problem=problem, points=[]))
    for sentence in store.lost_point_warnings():
        session.front_end.warn(sentence)
    last_ms = last["time_ms"] if last else None
    view = FAULTS.view(
        faults, url=store.url, points=len(points), read_bytes=checker.read_bytes, last_complete_ms=last_ms
    )
    return view._replace(
        outcome="failed" if faults else "ok",
        plain=None
        if faults
        else f"verified {counted(len(points), 'point')} with {size_text(checker.read_bytes)} of records",
        footnotes=[_damage_advice(points, faults)] if by_key else [],
    )


def _damage_advice(points: Sequence[Point], faults: Sequence[BackupFault]) -> str:
    damaged = {point_id for fault in faults for point_id in fault["points"]}
    pruning = (
        "remove the listed points with `logctl backup prune --point ID` when you no longer need their other records"
    )
    if not points or max(damaged) > points[-1]["id"] or damaged & indispensable(points):
        return f"make a sound point with `logctl backup create --full`; then {pruning}"
    return f"the existing topics' last points are sound; {pruning}"
