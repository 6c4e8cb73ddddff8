"""Adds a point to a store.

A point holds each topic as it is now. It takes over the extents of the topic's last point that the log still covers,
and fetches the rest. Whenever the earlier extents are in doubt, the partition is fetched in full.
"""

from __future__ import annotations

from collections.abc import Collection, Generator, Mapping, Sequence
from functools import cached_property, partial
from operator import itemgetter
from typing import Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.aims import unmet_remains
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Event, Outcomes, Remains, RunningAction, explained
from logctl.admin.changes.operation import Change, Plan, ReadyPlan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, Resource, SnapshotRequest, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.client.admin.groups import may_describe
from logctl.client.deadline import now_ms
from logctl.client.names import TEAM_TOPICS, is_internal, no_match
from logctl.client.positions import Range, TopicPartition
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, NotFound, OperationFailed
from logctl.common.patterns import checked_patterns, matching
from logctl.services.backup.admin.copying import RecordCopy, Spans, cleaned_logs, keep_going, replaced_logs
from logctl.services.backup.admin.gaps import deleted_topics, has_used_registry, held_partitions, replaced_topics
from logctl.services.backup.admin.location import StoreLocation, StoreOptions, open_backups
from logctl.services.backup.admin.needed_schemas import uses_schemas
from logctl.services.backup.admin.restore_advice import replace_command
from logctl.services.backup.admin.source import BackupSource, savable
from logctl.services.backup.model.points import (
    Point,
    PointGap,
    PointIndex,
    SavedPartition,
    SavedTopic,
    extents_from,
    extents_of,
    inherit_newest_time,
    is_compacted,
    new_point_id,
    point_time_ms,
    total_bytes,
)
from logctl.services.backup.model.selection import existing_topics
from logctl.services.backup.model.store import BackupDamaged

_RESOURCE: Final = Resource("backup-point", "new")
_TRANSACTION_WAIT_S: Final = 2.0
_ALWAYS_COMPARED_BYTES: Final = 4 << 20
_COMPARISON_INTERVAL_MS: Final = 86_400_000
"""A larger compacted partition is compared with its log only this often, because that takes a download."""
_NEVER_SAVED: Final = "internal topics, users, delegation tokens, and the settings of brokers and groups"


class CreateArguments(TypedDict):
    store: StoreLocation
    topics: list[str]  # names or patterns; empty for all topics
    full: bool
    schemas: bool
    exclude: NotRequired[list[str]]
    fail_on_gaps: NotRequired[bool]


class CreateRequest(NamedTuple):
    store: StoreOptions
    topics: Sequence[str]
    full: bool
    schemas: bool
    exclude: Sequence[str]
    fail_on_gaps: bool

    def check(self) -> None: ...

    def resolve(self, session: Session) -> ReadyPlan:
        location = self.store.locate(session)
        store = open_backups(location, session)
        topics = session.cluster.refresh(session.deadline, None).topics
        names = savable(
            session.cluster, {topic.name: is_internal(topic) for topic in topics}, self.topics, session.deadline
        )
        findings = checked_patterns(self.topics, names, "topic", "--topic")
        chosen = sorted(matching(names, self.topics or ["*"]))
        if self.topics and not chosen:
            raise no_match(findings)
        findings += checked_patterns(self.exclude, names, "topic", "--exclude")
        excluded = matching(chosen, self.exclude)
        chosen = sorted(set(chosen).difference(excluded))
        if excluded and not chosen:
            raise NotFound("--exclude leaves no topic to save", f"{Command('topic list')} shows the topics")
        arguments = CreateArguments(
            store=location,
            topics=list(self.topics),
            full=self.full,
            schemas=self.schemas,
            exclude=list(self.exclude),
            fail_on_gaps=self.fail_on_gaps,
        )
        sentence = f"save {'all' if self.full else 'the new'} records of {counted(len(chosen), 'topic')}"
        step = Step(create.name, f"{sentence}: {join_names(chosen, 10)}" if chosen else sentence, arguments)
        changes = (Change(_RESOURCE, None, {BY_STEP: True}),)
        doubts = tuple(warning("pattern-suspect", entry.sentence) for entry in findings)
        return ReadyPlan(Plan(f"add a backup point to {store.url}", changes, (step,), consequences=doubts))


class PointRun:
    """One run. `deletion`: the label of the deletion that follows. `rereads`: earlier extents are read and checked
    before the point relies on them; otherwise only their presence is checked."""

    def __init__(
        self, session: Session, arguments: CreateArguments, deletion: str = "", *, rereads: bool = False
    ) -> None:
        self._session, self._arguments, self._deletion, self._rereads = session, arguments, deletion, rereads
        self._store = open_backups(arguments["store"], session, checks_copies=True)
        self._earlier: dict[str, tuple[str, SavedTopic]] = {}
        """By name, the topic's last point and the topic in that point."""
        self.source = BackupSource(session, self._store, arguments["topics"], arguments.get("exclude", ()))
        self.ranges: dict[TopicPartition, Range] = {}
        self._points: list[Point] = []
        self._gaps: list[PointGap] = []
        self.advice: dict[str, str] = {}
        """By warning, the advice for this run's operator. The point does not store it."""

    def events(self) -> Generator[Event, None, Point]:
        session, source = self._session, self.source
        self._read_earlier_points()  # before the ranges, so that a concurrent run's point never ends behind them
        source.read_groups()
        is_patient = self._deletion or self._arguments.get("fail_on_gaps")
        self.ranges, held_back = source.read_ranges(session.timeout_s if is_patient else _TRANSACTION_WAIT_S)
        for (name, number), end in held_back.items():
            text = f"an open transaction holds back {name}:{number}: the records from offset {end} on are not saved"
            if self._deletion:
                source.failures.append(text)
            else:
                self._gaps.append(PointGap(topic=name, text=text))
        self._earlier = {name: earlier for name, earlier in self._earlier.items() if name in source.topics}
        index = PointIndex(id=new_point_id(now_ms()), topics=source.topics)
        copy = RecordCopy(session, self._store, source, index["id"])
        hint = f"find the transaction with {Command('txn list')}, and repeat the command when it has ended"
        self._refuse_failures(hint if held_back else "")
        yield from copy.run(self._take_over(index["id"]))
        self._refuse_failures()
        self._gaps += source.unsaved_records()
        held_back = {place: end for place, end in held_back.items() if place[0] in source.topics}
        hidden = self._hidden_topics()
        if not self._deletion:
            self._warn_of_lost_topics(hidden)
            source.note_hidden()
            source.add_parts(index, with_schemas=self._arguments["schemas"])
            self._warn_of_unsaved_schemas()
        extents = list(extents_of(source.topics.values()))
        for damage in self._store.absent(extents).values():
            raise OperationFailed(f"no point was added, because {damage.message}", "repeat the command")
        point = Point(
            id=index["id"],
            cluster_id=source.cluster_id,
            topics={name: topic["id"] for name, topic in source.topics.items()},
            cluster_topics=sorted({*source.names, *hidden}),
            hidden=hidden,
            parts=sorted(index.keys() - {"id", "topics"}),
            deletion=self._deletion,
            unfinished=source.unfinished,
            excluded=source.excluded,
            held_back=list(held_partitions(session, self._points, held_back)),
            records=sum(extent["records"] for extent in extents),
            size_bytes=total_bytes(extents),
            added_bytes=copy.added_bytes,
            gaps=self._gaps,
            warnings=source.warnings + [gap["text"] for gap in self._gaps],
            failures=source.failures,
        )
        self._store.commit(point, index, {name: point_id for name, (point_id, _) in self._earlier.items()})
        keep_going(session)
        return point

    def _warn_of_unsaved_schemas(self) -> None:
        source = self.source
        if not (source.lacks_registry and has_used_registry(self._points, source.names)):
            return
        if has_used_registry((), source.topics) or any(
            uses_schemas(self._store, one) for one in source.topics.values()
        ):
            (source.failures if self._arguments.get("fail_on_gaps") else source.warnings).append(
                "the schemas are not saved: this cluster has used a schema registry, but none is known here; give "
                "--registry URL, or --no-schemas if no saved record needs a schema"
            )

    def _hidden_topics(self) -> list[str]:
        """Return the topics of earlier points that the cluster refuses to describe, and the team's topics that this
        user does not manage. The source omits them as it omits deleted topics, so they are asked for by name."""
        session, names = self._session, tuple(sorted(existing_topics(self._points).difference(self.source.names)))
        if not names:
            return []
        session.deadline.renew()
        snapshot = observe_topics(session.cluster, SnapshotRequest(names), session.deadline)
        return sorted({*snapshot.failures, *(name for name in snapshot.topics if name in TEAM_TOPICS)})

    def _warn_of_lost_topics(self, hidden: Collection[str]) -> None:
        source, command = self.source, partial(replace_command, self._session, self._arguments["store"])
        whole = {name: topic for name, topic in source.topics.items() if name not in source.unfinished}
        for name, sentence, is_gap, earlier in replaced_topics(self._store, self._points, whole):
            if earlier:
                self.advice[sentence] = f"{command(earlier)} brings that topic back"
            if is_gap:
                self._gaps.append(PointGap(topic=name, text=sentence))
            else:
                source.warnings.append(sentence)
        saved = {name for point in self._points for name in point["topics"]}.difference(TEAM_TOPICS)
        for name in sorted(self._selected(saved.intersection(hidden)).difference(self._arguments["topics"])):
            sentence = f"topic {name} is not saved: an earlier point has the topic, but this user may not describe it"
            self.advice[sentence] = "grant that right, or leave the topic out with --exclude"
            self._gaps.append(PointGap(topic=name, text=sentence))
        absent = saved.difference(source.names, hidden)
        source.warnings += deleted_topics(self._points, self._selected(absent))

    def _selected(self, names: Collection[str]) -> set[str]:
        """Return the names that this run's --topic and --exclude select."""
        excluded = matching(names, self._arguments.get("exclude", ()))
        return set(matching(names, self._arguments["topics"] or ["*"])).difference(excluded)

    def _refuse_failures(self, hint: str = "") -> None:
        if self.source.failures and (self._deletion or not self.source.topics):
            raise OperationFailed(join_names(self.source.failures), hint)

    def _read_earlier_points(self) -> None:
        source, (points, damaged) = self.source, self._store.points()
        wanted = {name: topic["id"] for name, topic in source.topics.items()}
        self._points = [point for point in points if point["cluster_id"] == source.cluster_id]
        if points and not self._points:
            others = join_names(sorted({str(point["cluster_id"]) for point in points}))
            self._session.front_end.warn(
                f"{self._store.url} has points of other clusters ({others}), but none of this cluster "
                f"({source.cluster_id}); check that this is the cluster that you mean to save, and give a new cluster "
                "a store of its own"
            )
        for point in reversed(self._points):
            try:
                for name, _ in wanted.items() & point["topics"].items():
                    self._earlier[name] = point["id"], self._store.index(point["id"])["topics"][name]
                    source.complete_settings(name, self._earlier[name][1])
                    del wanted[name]
            except BackupDamaged as damage:
                damaged[point["id"]] = damage
        for message in sorted({error.message for error in (*damaged.values(), *self._store.damaged_lists())}):
            self._session.front_end.warn(message)

    def _take_over(self, point_id: str) -> Spans:
        """Fill the partitions with what earlier points have, and return the offsets that are left to fetch."""
        source, spans = self.source, {}
        continued = self._continued_partitions()
        refetched = set(continued) if self._arguments["full"] else self._damaged(continued) | self._outdated(continued)
        compared = self._due_for_comparison({place: one for place, one in continued.items() if place not in refetched})
        refetched |= cleaned_logs(self._session, compared)
        for place, (start, end) in self.ranges.items():
            partition, earlier = source.topics[place[0]]["partitions"][place[1]], continued.get(place)
            partition["history"], partition["end_offset"] = earlier["history"] if earlier else point_id, end
            if (due := earlier["end_offset"] if earlier else 0) < start and (earlier or self._is_new(place)):
                gap = f"offsets {due} to {start - 1} of {place[0]}:{place[1]}"
                source.gaps.append((place, start, f"{gap} were deleted before they were saved"))
            elif earlier and place not in refetched:
                partition["extents"], start = earlier["extents"], earlier["end_offset"]
                partition["last_crc"] = earlier["last_crc"] if start == end else -1
                inherit_newest_time(source.topics[place[0]], self._earlier[place[0]][1])
            if is_compacted(source.topics[place[0]]):
                is_current = place in refetched or place in compared
                partition["compared_ms"] = earlier.get("compared_ms", 0) if earlier and not is_current else now_ms()
            if start < end:
                spans[place] = start, end
        self._keep_unread_groups()
        return spans

    def _keep_unread_groups(self) -> None:
        """Take over the earlier offsets of the groups that could not be read, or that this user may not see. Without
        offsets, a restored group would skip its records."""
        source, cluster = self.source, self._session.cluster
        earlier = {name: topic["groups"] for name, (_, topic) in self._earlier.items()}
        absent = sorted({group for name in earlier for group in earlier[name].keys() - source.topics[name]["groups"]})
        if absent and not source.lacks_groups:
            is_visible = may_describe(cluster, {min(cluster.brokers): absent}, self._session.deadline)
            absent = [group for group in absent if not is_visible.get(group)]
            if absent:
                source.warnings.append(f"this user may not see {join_names(absent)}, whose earlier offsets are kept")
        for name, groups in earlier.items():
            kept = {group: groups[group] for group in absent if group in groups}
            source.topics[name]["groups"] = kept | source.topics[name]["groups"]

    def _is_new(self, place: TopicPartition) -> bool:
        """Return whether the partition was created since the last run that would have saved it."""
        name, number = place
        if name in self._earlier:
            return number >= len(self._earlier[name][1]["partitions"])
        last = self._last_alike_point
        return last is not None and name not in last["cluster_topics"] and name not in self._arguments["topics"]

    @cached_property
    def _last_alike_point(self) -> Point | None:
        """The last regular point that has exactly the topics that this run would have selected then."""
        regular = (point for point in reversed(self._points) if not point["deletion"])
        return next(
            (
                point
                for point in regular
                if self._selected({*point["cluster_topics"]}.difference(point.get("hidden", ())))
                == set(point["topics"])
            ),
            None,
        )

    def _continued_partitions(self) -> dict[TopicPartition, SavedPartition]:
        """Return the saved partitions whose log is still the same, without the records that the log has dropped."""
        saved: dict[TopicPartition, SavedPartition] = {
            (name, number): {
                **partition,
                "extents": extents_from(partition["extents"], self.ranges[name, number].first),
            }
            for name, (_, topic) in self._earlier.items()
            for number, partition in enumerate(topic["partitions"])
            if (name, number) in self.ranges
        }
        replaced, compared, is_thorough = set(), {}, self._rereads or self._arguments["full"]
        for place, partition in saved.items():
            (first, end), saved_end = self.ranges[place], partition["end_offset"]
            if end < saved_end:
                replaced.add(place)
            elif first < saved_end and partition["last_crc"] >= 0 and (end > saved_end or is_thorough):
                compared[place] = partition
        for name, number in sorted(replaced | replaced_logs(self._session, compared)):
            del saved[name, number]
            text = (
                f"the log of {name}:{number} was truncated or replaced, and is saved anew; "
                f"point {self._earlier[name][0]} has the earlier records"
            )
            self._gaps.append(PointGap(topic=name, text=text))
        return saved

    def _damaged(self, saved: Mapping[TopicPartition, SavedPartition]) -> set[TopicPartition]:
        extents = [extent for partition in saved.values() for extent in partition["extents"]]
        faults = self._store.absent(extents)
        for _, damage in self._store.check(sorted(extents, key=itemgetter("object")) if self._rereads else ()):
            keep_going(self._session)
            faults |= {damage.key: damage} if damage else {}
        for damage in faults.values():
            self._session.front_end.warn(f"{damage.message}; its partitions are saved anew")
        return {place for place in saved if any(extent["object"] in faults for extent in saved[place]["extents"])}

    def _is_compacted(self, name: str) -> bool:
        return is_compacted(self._earlier[name][1]) or is_compacted(self.source.topics[name])

    def _outdated(self, saved: Mapping[TopicPartition, SavedPartition]) -> set[TopicPartition]:
        """Return the compacted partitions that may have lost an unsaved tombstone. Half of the tombstones' lifetime is
        left for this run."""
        outdated = set()
        for place, partition in saved.items():
            point_id, earlier = self._earlier[place[0]]
            if self._is_compacted(place[0]) and self.ranges[place].end > partition["end_offset"]:
                topics = earlier, self.source.topics[place[0]]
                lifetime_ms = min(int(topic["effective"].get("delete.retention.ms", 0)) for topic in topics)
                if now_ms() - point_time_ms(point_id) > lifetime_ms / 2:
                    outdated.add(place)
        return outdated

    def _due_for_comparison(
        self, saved: Mapping[TopicPartition, SavedPartition]
    ) -> dict[TopicPartition, SavedPartition]:
        """Return the compacted partitions whose saved records this run compares with the log, so that a value which
        compaction has removed does not pass from point to point."""
        return {
            place: partition
            for place, partition in saved.items()
            if partition["extents"] and self._is_compacted(place[0])
            if total_bytes(partition["extents"]) <= _ALWAYS_COMPARED_BYTES
            or now_ms() - partition.get("compared_ms", 0) >= _COMPARISON_INTERVAL_MS
        }


def _events(session: Session, arguments: CreateArguments) -> RunningAction:
    try:
        run = PointRun(session, arguments)
        point = yield from run.events()
    except DeadlineExceeded as error:  # the outcome is known, unlike that of other steps
        raise OperationFailed(f"no point was added: {error.message}", error.hint) from error
    failing = {gap["text"] for gap in point["gaps"]} if arguments.get("fail_on_gaps") else set()
    for sentence in point["warnings"]:
        if sentence in failing:
            yield unmet_remains(warning("records-unsaved", sentence, run.advice.get(sentence, "")), session)
        else:
            yield Remains(warning("backup-gap", sentence, run.advice.get(sentence, "")), fails=False)
    for sentence in point["failures"]:
        yield unmet_remains(warning("backup-incomplete", sentence), session)
    sentence = (
        f"saved point {point['id']} with {counted(len(point['topics']), 'topic')} and "
        f"{counted(point['records'], 'record')} ({size_text(point['added_bytes'])} new); "
        f"left out: {', '.join([*run.source.left_out, _NEVER_SAVED])}"
    )
    seen = {"point": point["id"], "records": point["records"], "added_bytes": point["added_bytes"]}
    return explained(_RESOURCE, sentence, seen)


@action("backup-point.create")
def create(session: Session, arguments: CreateArguments, dry: bool) -> Outcomes | RunningAction:
    return {} if dry else _events(session, arguments)


BACKUP_POINT_KIND: Final = ResourceKind(
    "backup-point", actions=(create,), shown_by="backup list", previews_states=False
)
