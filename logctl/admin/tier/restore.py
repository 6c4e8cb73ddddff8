"""Plans `tier restore`: finds the topic in the store, selects its segments, and checks the target."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step, merge_plans
from logctl.admin.changes.snapshot import BY_STEP, Resource, Snapshot, SnapshotRequest, observe
from logctl.admin.configs.closing_marker import marked
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.restoring.guard import Protection, choose_protection
from logctl.admin.restoring.interim import KEPT_SETTINGS, REQUEST_BYTES, TIMESTAMP_LIMITS, UNLIMITED, limit_of
from logctl.admin.restoring.target import (
    TargetRecords,
    creation_defaults,
    other_records,
    restored_resource,
)
from logctl.admin.tier.histories import histories_text
from logctl.admin.tier.restore_batches import SEGMENTS_DAMAGED, RestoredBatches
from logctl.admin.tier.restore_run import CopyArguments, check_target, lacking_settings, refuse_faults, restore
from logctl.admin.tier.restore_selection import PartitionSelection, select_records
from logctl.admin.tier.restore_target import RestoreCheckpoint
from logctl.admin.tier.store_access import open_named_store
from logctl.admin.tier.store_contents import replaced_text, segment_name
from logctl.admin.topics.changes import CreateTopic, CreateTopicArguments
from logctl.client.names import check_name, near_names
from logctl.client.positions import ranges
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.tier.location import url_of
from logctl.tier.objects import topic_folder, topic_of_folder
from logctl.tier.store import ObjectStore
from logctl.wire.primitives import uuid_text

_WARNINGS_SHOWN: Final = 20


class RestoreRequest(NamedTuple):
    """`create` has the name of the new topic, and the options that were given for it. `last_segments`: keys of the
    segments with which partitions end."""

    topic: str
    topic_id: str | None
    url: str
    store_settings: Mapping[str, str]
    create: CreateTopic
    skip_damaged: bool
    last_segments: Sequence[str] = ()

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        check_name(self.topic)
        self.create.check()
        self._refuse_settings(())

    def _refuse_settings(self, selections: Sequence[PartitionSelection]) -> None:
        for setting in lacking_settings({**KEPT_SETTINGS, **self.create.configs}, selections):
            raise UsageError(
                f"a restore needs {setting} on its target topic {self.create.name}: "
                "with another value the cluster could delete or change restored records",
                f"change the setting after the restore with {Command('config set')}",
            )

    def resolve(self, session: Session) -> RestoreTopic:
        store = open_named_store(self.url, self.store_settings)
        folder = self._folder(store)
        selections = self._select(session, store, folder)
        session.deadline.renew()
        if not any(selection.ranges for selection in selections):
            if not self.skip_damaged:
                refuse_faults(selections)
            message = f"the folder {folder} in the remote store {store.url} has no complete segment to restore"
            raise OperationFailed(message, "check the remote store's URL and the topic id")
        self._refuse_settings(selections)
        needed = selections[-1].number + 1
        if (self.create.partitions or needed) < needed:
            message = f"--partitions is too low: topic {self.topic} has {needed} or more partitions in the remote store"
            raise UsageError(message, f"give --partitions {needed}")
        topic = observe(session, self.create.wants()).topics.get(self.create.name)
        protection = choose_protection(session.cluster, self.create.name, session.deadline)
        if topic is None:
            return RestoreTopic(self, store.url, folder, selections, protection, self._defaults(session, needed))
        check_target(topic, folder, selections)
        by_number = {selection.number: selection for selection in selections}
        held = ranges(session.cluster, [(topic.name, one.number) for one in topic.partitions], False, session.deadline)
        for place, (_, end) in held.items():
            selection = by_number.get(place[1], PartitionSelection(place[1]))
            if end and not RestoreCheckpoint(topic.topic_id, selection).load().ranges:
                self._compare_start(session, store, selection, end)
        session.deadline.renew()
        return RestoreTopic(self, store.url, folder, selections, protection, {}, sum(end for _, end in held.values()))

    def _defaults(self, session: Session, partitions: int) -> dict[str, str]:
        asked = self.create
        shape = CreateTopicArguments(
            name=asked.name,
            partitions=asked.partitions or partitions,
            replication_factor=asked.replication_factor,
            configs=dict(asked.configs),
            assignment=[],
        )
        return creation_defaults(session.cluster, shape, session.deadline)

    def _select(self, session: Session, store: ObjectStore, folder: str) -> list[PartitionSelection]:
        names = [segment_name(f"{key}.") for key in self.last_segments]
        chosen = {name.partition: name.stem for name in names if name is not None}
        with session.front_end.progress() as show:
            selections = select_records(
                store,
                folder,
                lambda done, of: show(f"read {done:,} of {of:,} manifests of remote segments"),
                chosen=chosen,
            )
        for key, name in zip(self.last_segments, names, strict=True):
            if name is None or all(one.newest != name.stem for one in selections):
                raise UsageError(
                    f"--up-to-segment: {key} is no usable segment in {folder}, or its partition was named twice",
                    "give the key of one segment for a partition, as the warning of a restore names it",
                )
        if unchosen := [one for one in selections if len(one.histories) > 1 and one.number not in chosen]:
            raise OperationFailed(
                "; ".join(histories_text(one.histories) for one in unchosen),
                "restore each log into a topic of its own, with its --up-to-segment and another --as NAME",
            )
        return selections

    def _folder(self, store: ObjectStore) -> str:
        stored = [found for found in map(topic_of_folder, store.folders()) if found is not None]
        ids = {uuid_text(topic_id): topic_id for name, topic_id in stored if name == self.topic}
        hint = f"list the remote store's topics with {Command('tier list --tier URL')}"
        if not ids:
            near = near_names(self.topic, sorted({name for name, _ in stored}))
            hint = f"did you mean the topic {near[0]}?" if near else hint
            raise OperationFailed(f"the remote store {store.url} has no topic {self.topic}", hint)
        if self.topic_id is None and len(ids) > 1:
            message = (
                f"the remote store {store.url} has {len(ids)} topics named {self.topic} (ids {join_names(ids, 10)})"
            )
            raise UsageError(message, f"choose the topic to restore with --topic-id ID; {hint}")
        if self.topic_id is not None and self.topic_id not in ids:
            message = f"the remote store {store.url} has no topic {self.topic} with the id {self.topic_id}"
            raise OperationFailed(message, f"choose from: {join_names(ids, 10)}")
        return topic_folder(self.topic, ids[self.topic_id or next(iter(ids))])

    def _compare_start(self, session: Session, store: ObjectStore, selection: PartitionSelection, end: int) -> None:
        """A quick refusal for the preview. The action compares all records."""
        place = self.create.name, selection.number
        damage: list[str] = []
        source = RestoredBatches(store, selection, damage.append)
        first = next((batch for part in selection.ranges for batch in source.of(part)), None)
        if damage and not self.skip_damaged:
            return  # only the action knows whether damage may be skipped
        if first is None:
            raise other_records(place, "the store has no records for this partition, so the partition must be empty")
        target = TargetRecords(session.cluster, place, (0, end), session.deadline)
        if not target.is_exhausted:  # a stopped run's transaction may be open or aborted
            target.expect(first)


class RestoreTopic(NamedTuple):
    """`shown_url` has no credentials. `defaults`: of a new target. `found_records`: what an existing target holds."""

    request: RestoreRequest
    shown_url: str
    folder: str
    selections: Sequence[PartitionSelection]
    protection: Protection
    defaults: Mapping[str, str]
    found_records: int = 0

    def check(self) -> None:
        self.request.check()

    def wants(self) -> SnapshotRequest:
        return self.request.create.wants()

    def plan(self, snapshot: Snapshot) -> Plan:
        request, name = self.request, self.request.create.name
        creation = self._creation(snapshot)
        resource, used = restored_resource(name), [one for one in self.selections if one.ranges]
        arguments: CopyArguments = {
            "name": name,
            "url": url_of(request.url),
            "store_settings": dict(request.store_settings),
            "folder": self.folder,
            "partitions": {str(one.number): {"newest": one.newest, "offsets": one.extent} for one in used},
            "skip_damaged": request.skip_damaged,
            "lost_offsets": sum(one.lost_offsets for one in self.selections),
            "unknown_ends": sum(one.has_unknown_end for one in self.selections),
            "has_faults": any(one.faults for one in self.selections),
        }
        segments = counted(sum(len(one.ranges) for one in used), "segment")
        size = size_text(sum(one.size_bytes for one in used))
        sentence = f"copy the records of {segments} ({size}) from {self.folder} in {self.shown_url} to topic {name}"
        if self.found_records:
            sentence += f", after the {counted(self.found_records, 'offset')} that an earlier restore wrote"
        about = (resource, Resource("topic", name)) if creation.steps else (resource,)
        copying = Plan(
            f"restore topic {request.topic}" + (f" as {name}" if name != request.topic else ""),
            (Change(resource, None, {BY_STEP: True}),),
            (Step(restore.name, sentence, arguments, about=about),),
            consequences=(warning("restore-protection", self.protection.sentence(name)), *self._warnings()),
            allowed=frozenset([SEGMENTS_DAMAGED] if request.skip_damaged else []),
            wants=self.wants(),
            summary=tuple(map(_partition_line, used)),
        )
        return merge_plans(copying.title, (creation._replace(notes=()), copying))

    def _creation(self, snapshot: Snapshot) -> Plan:
        asked = self.request.create
        if asked.name in snapshot.topics:
            plan = asked._replace(if_not_exists=True).plan(snapshot)
            if differences := plan.warnings:
                hint = "omit options that conflict with the existing topic, or restore to a new topic with --as NAME"
                raise UsageError("; ".join(differences), hint)
            return plan
        # A batch is not larger than its segment; the largest is known only when all bytes are read.
        largest = max(part.size_bytes for one in self.selections for part in one.ranges)
        limits = {**dict.fromkeys(TIMESTAMP_LIMITS, UNLIMITED), "max.message.bytes": min(largest, REQUEST_BYTES)}
        raised = {name: str(value) for name, value in limits.items() if value > limit_of(self.defaults, name)}
        configs = {**KEPT_SETTINGS, **raised, **asked.configs}
        partitions = asked.partitions or self.selections[-1].number + 1
        plan = asked._replace(partitions=partitions, configs=configs).plan(snapshot)
        if not self.protection.by_brokers:
            return plan
        [step] = plan.steps  # the marker is no part of the plan's result
        closed = step._replace(arguments={**step.arguments, "configs": marked(configs, "restore")})
        return plan._replace(steps=(closed,))

    def _warnings(self) -> Iterator[Consequence]:
        yield warning(
            "only-uploaded-records",
            "the restored topic will lack the records that were never uploaded, usually the newest, and may contain "
            "records that had been deleted or had expired",
        )
        if any(one.extent[0] or one.aborted or one.gaps for one in self.selections):
            message = "restored records get new offsets from 0, so committed offsets of the old topic do not apply"
            yield warning("offsets-renumbered", message)
        if self.request.create.partitions is None and not self.found_records:
            yield warning(
                "partition-count-unknown",
                f"the highest partition in the remote store is {self.selections[-1].number}",
                "if the topic had more partitions, give their number with --partitions, so that each key maps to the "
                "same partition as before",
            )
        faults = [fault for one in self.selections for fault in one.faults]
        details = [warning(SEGMENTS_DAMAGED, f"cannot be restored: {fault}") for fault in faults]
        details[:1] = [first._replace(advice="repair the objects in the remote store") for first in details[:1]]
        details += [warning("segments-left-out", line) for one in self.selections for line in _left_out(one)]
        yield from details[:_WARNINGS_SHOWN]
        if len(details) > _WARNINGS_SHOWN:
            more = counted(len(details) - _WARNINGS_SHOWN, "more warning")
            yield warning("segments-left-out", f"not shown: {more} about segments or transactions")


def _left_out(selection: PartitionSelection) -> Iterator[str]:
    """Yield a sentence for each part of the store that is not restored although no record of the log is damaged."""
    if undecided := selection.undecided:
        yield (
            f"partition {selection.number}: the records of {counted(len(undecided), 'transaction')} "
            "are not restored, because the remote store has no commit or abort marker for them; "
            f"first offset of each transaction: {join_names(sorted(one[1] for one in undecided))}"
        )
    if selection.replaced:
        yield f"not restored: {replaced_text(selection.replaced)}"
    if len(selection.histories) > 1:
        yield f"only the log up to {selection.newest} is restored: {histories_text(selection.histories)}"
    yield from selection.warnings


def _partition_line(selection: PartitionSelection) -> str:
    start, end = selection.extent
    transactions = counted(len(set(selection.aborted)), "aborted transaction")
    aborted = f", except the records of {transactions}" if selection.aborted else ""
    return (
        f"partition {selection.number}: the restore copies offsets {start} to {end - 1} "
        f"({size_text(selection.size_bytes)}){aborted}; new offsets in the target topic: "
        f"0 to at most {sum(part.end_offset - part.start_offset for part in selection.ranges) - 1}"
    )
