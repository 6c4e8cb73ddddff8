"""Removes points, and then the objects that no remaining point needs. `model/store.py` explains the order."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from itertools import chain
from typing import Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Risk, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.client.deadline import now_ms
from logctl.common.advice import Command
from logctl.common.errors import NotFound, OperationFailed, StalePlan, UsageError
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups
from logctl.services.backup.model.points import Point, point_time_ms
from logctl.services.backup.model.selection import before_empty_successors, indispensable
from logctl.services.backup.model.store import BackupDamaged, BackupStore, point_key, run_of
from logctl.services.backup.model.usage import Usage
from logctl.tier.store import StoredObject

_ABANDONED_MS: Final = 24 * 3_600_000
"""A run without a point counts as ended when it has written nothing for this long."""
_RESOURCE: Final = Resource("backup-store", "points")


class PruneArguments(TypedDict):
    store: StoreLocation
    points: list[str]
    last_copies: list[str]  # the topics that no remaining point has


class PruneRequest(NamedTuple):
    store: StoreOptions
    age_ms: float | None
    points: Sequence[str]

    def check(self) -> None:
        if self.age_ms is None and not self.points:
            raise UsageError("no points were selected", "add --older-than DURATION or --point ID")

    def resolve(self, session: Session) -> ReadyPlan:
        location = self.store.locate(session)
        store = open_backups(location, session)
        points, damaged = store.points()
        ids, removed = {*damaged, *(point["id"] for point in points)}, set(self.points)
        if unknown := sorted(removed - ids):
            raise NotFound(
                f"{store.url} has no point {join_names(unknown)}", f"{Command('backup list')} shows the points"
            )
        try:
            if self.age_ms is not None:
                remaining = [point for point in points if point["id"] not in removed]
                kept = indispensable(remaining).union(before_empty_successors(remaining, store.index))
                _require_objects(store, kept)
                removed |= {point_id for point_id in ids - kept if now_ms() - point_time_ms(point_id) > self.age_ms}
            unneeded = _unneeded(store, _runs_used_by(store, removed), removed)
        except BackupDamaged as damage:
            hint = (
                f"make a sound point with {Command('backup create --full')}, and remove damaged points with --point ID"
            )
            raise OperationFailed(f"cannot prune, because {damage.message}", hint) from None
        session.deadline.renew()
        wants = SnapshotRequest(resources=(_RESOURCE,))
        plan = Plan(f"prune the backups in {store.url}", cluster_id=session.expected_cluster_id, wants=wants)
        if not unneeded:
            return ReadyPlan(plan._replace(notes=(f"{store.url} has nothing to prune",)))
        lost, size = _last_copies(points, removed), size_text(sum(entry.size_bytes for entry in unneeded))
        sentence = f"remove {len(removed):,} of {counted(len(ids), 'point')}, and {size} that no other point needs"
        arguments = PruneArguments(store=location, points=sorted(removed), last_copies=lost)
        return ReadyPlan(
            plan._replace(
                changes=(Change(_RESOURCE, None, {BY_STEP: True}),),
                steps=(Step(prune.name, sentence, arguments, Risk.DESTRUCTIVE),),
                consequences=tuple(_loss_warnings(points, removed, lost)),
            )
        )


def _require_objects(store: BackupStore, point_ids: Collection[str]) -> None:
    usage = Usage(store, point_ids)
    absent = store.absent(chain.from_iterable(usage.extents()))
    for damage in (*usage.unreadable, *absent.values()):
        raise damage


def _last_copies(points: Sequence[Point], removed: Collection[str]) -> list[str]:
    kept = {topic for point in points if point["id"] not in removed for topic in point["topics"].items()}
    return sorted({topic[0] for point in points for topic in point["topics"].items() if topic not in kept})


def _loss_warnings(points: Sequence[Point], removed: Collection[str], lost: Sequence[str]) -> Iterator[Consequence]:
    newest = {
        name: topic_id
        for point in points
        for name, topic_id in point["topics"].items()
        if name not in point["unfinished"]
    }
    kept = {topic for point in points if point["id"] not in removed for topic in point["topics"].items()}
    earlier = [name for name in lost if (name, newest.get(name)) in kept]
    if latest := [name for name in lost if name not in earlier]:
        yield warning(
            "last-backup-pruned", f"the last backup of these topics is removed: {join_names(latest, 20)}", topics=latest
        )
    if earlier:
        yield (
            warning(
                "namesake-backup-pruned",
                f"these topics stay saved, but deleted topics of the same names lose their backups: "
                f"{join_names(earlier, 20)}",
                topics=earlier,
            )
        )


def _runs_used_by(store: BackupStore, point_ids: Collection[str]) -> set[str]:
    return set(map(run_of, Usage(store, point_ids).needed_keys()))


def _unneeded(store: BackupStore, ended_runs: set[str], removed: Collection[str]) -> list[StoredObject]:
    """Return the objects that neither a remaining point nor a running backup needs. Raises BackupDamaged if the needs
    of a remaining point are unknown."""
    objects = store.listing("points", "indexes", "extents", "data")
    running = {run_of(entry.key) for entry in objects if now_ms() - entry.modified_ms < _ABANDONED_MS} - ended_runs
    usage = Usage(store, store.point_ids().difference(removed))
    needed = usage.needed_keys()
    if usage.unreadable:
        raise usage.unreadable[0]
    return [entry for entry in objects if entry.key not in needed and run_of(entry.key) not in running]


def remove_points(store: BackupStore, removed: set[str]) -> int:
    """Remove points and all unneeded objects, and return the size of those objects."""
    ended_runs = _runs_used_by(store, removed)
    store.objects.delete([point_key(point_id) for point_id in removed & store.point_ids()])
    unneeded = _unneeded(store, ended_runs, ())
    store.objects.delete([entry.key for entry in unneeded])
    if left := sorted(removed & store.point_ids()):
        raise OperationFailed(
            f"{store.url} still has the points {join_names(left)}", "check the store's write protection"
        )
    return sum(entry.size_bytes for entry in unneeded)


def _removal_sentence(url: str, points: int, size_bytes: int) -> str:
    """Describe a finished prune. Whether a bucket keeps deleted objects is unknown."""
    removed, size = f"removed {counted(points, 'point')}", size_text(size_bytes)
    if url.startswith("file:"):
        return f"{removed} and {size} from {url}"
    return (
        f"{removed} from {url}; the deleted objects have {size}, which a bucket with versioning or Object Lock keeps "
        "until a lifecycle rule expires its noncurrent versions"
    )


def observe_stores(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Report no state: only the step has the credentials of the store."""
    return ObservedStates({}, {})


@action("backup-store.prune")
def prune(session: Session, arguments: PruneArguments, dry: bool) -> Outcomes:
    store, removed = open_backups(arguments["store"], session), set(arguments["points"])
    if dry:
        return {}
    if not set(_last_copies(store.points().points, removed)) <= set(arguments["last_copies"]):
        raise StalePlan("other points have been removed since the preview", "repeat the command")
    size_bytes = remove_points(store, removed)
    session.deadline.renew()
    sentence = _removal_sentence(store.url, len(removed), size_bytes)
    return explained(_RESOURCE, sentence, {"removed_points": len(removed), "removed_bytes": size_bytes})


BACKUP_STORE_KIND: Final = ResourceKind(
    "backup-store",
    actions=(prune,),
    observe=observe_stores,
    shown_by="backup list",
    needs_broker=False,
    previews_states=False,
)
