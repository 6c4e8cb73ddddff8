"""Plans `backup restore`: chooses the points and topics, and joins the plans of schemas, topics, quotas and ACLs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from hashlib import sha256
from typing import NamedTuple

from logctl.admin.acls.acls import Grant
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Operation, Plan, ReadyPlan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import INTERRUPTED, UNKNOWN, JournalledPlan, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.units import time_reading
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.quotas.quotas import ImportQuotas, Quota, subject_from
from logctl.admin.topics.changes import CombinedOperation, CreateTopic
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, LogctlError, NotFound, OperationFailed, UsageError
from logctl.common.patterns import checked_patterns, matching, require_matches
from logctl.common.times import parse_time_ms
from logctl.services.backup.admin.gaps import has_used_registry
from logctl.services.backup.admin.location import StoreOptions, open_backups
from logctl.services.backup.admin.refusals import PartialRestore, refusal_sentences
from logctl.services.backup.admin.restore_advice import replace_command, restore_command, with_joint_replica_advice
from logctl.services.backup.admin.restore_room import room_warnings
from logctl.services.backup.admin.restore_run import RESTORE
from logctl.services.backup.admin.restore_target import existing_topic
from logctl.services.backup.admin.restore_topic import TopicOptions, TopicPlanner
from logctl.services.backup.admin.restrictions import reader_warnings, restrictions_plan
from logctl.services.backup.admin.service_topics import service_plans, service_topic_warnings
from logctl.services.backup.admin.successors import ReplaceCommand, namesake_warnings, preferred_source
from logctl.services.backup.model.points import Point, PointIndex, SavedTopic
from logctl.services.backup.model.selection import TopicSource, around, existing_topics, namesakes, source_of
from logctl.services.backup.model.store import BackupStore
from logctl.services.sql.model.status import CHANGELOG_PREFIX
from logctl.tier.store import ObjectDamaged, StoreFault


def _list_hint() -> str:
    return f"{Command('backup list -o wide')} shows the points and their topics"


class RestoreRequest(NamedTuple):
    store: StoreOptions
    topics: Sequence[str]
    until: str | None
    point: str | None
    options: TopicOptions
    schemas: bool
    acls: bool
    quotas: bool
    end_offsets: Mapping[str, str]
    exclude: Sequence[str]
    replace: bool

    def check(self) -> None:
        """Check the arguments without a request to the cluster. Raises UsageError."""
        name = self.options.name
        CreateTopic("restored" if name is None else name, None, self.options.replication_factor).check()
        self._until_ms()
        for number, end in self.end_offsets.items():
            if not (number.isdecimal() and end.isdecimal()):
                message = f"--end-offset {number}={end} is not a partition's number and an offset"
                raise UsageError(message, "write, for example, --end-offset 0=1500")

    def interrupted(self, session: Session) -> JournalledPlan | None:
        """Return the unfinished plan of the same command. A new plan could choose a newer point, or a later time."""
        digest = self._digest(session)
        for record in reversed(read_history(Journal()).records):
            if any(
                step["action"] == RESTORE and step["arguments"]["request"] == digest
                for step in record.document["steps"]
            ):
                return record if record.state in (INTERRUPTED, UNKNOWN) else None
        return None

    def resolve(self, session: Session) -> Operation:
        store, until_ms = open_backups(self.store.locate(session), session), self._until_ms()
        warnings = [warning("points-unreadable", text) for text in store.lost_point_warnings()]
        points = self._points(session, store, warnings)
        names = self._names(points, until_ms, warnings)
        sources = [self._chosen_source(session, store, points, name, until_ms) for name in names]
        if until_ms is not None:
            session.front_end.note(time_reading(until_ms))
        planned, refused = self._topic_plans(session, store, sources, warnings)
        plans, accepted = list(planned.values()), [source for source in sources if source["topic"] in planned]
        for source in accepted:
            kept_id = self._target_id(session, source["topic"]) if self.replace else None
            warnings += _source_warnings(points, source)
            warnings += namesake_warnings(store, points, source, self._replace_command(session), kept_id)
        is_foreign = points[-1]["cluster_id"] != session.cluster.cluster_id
        precautions = service_plans(session, store, plans, warnings, is_foreign=is_foreign)
        title = plans[0].title if len(plans) == 1 else f"restore {counted(len(plans), 'topic')}"
        if refused:
            title = f"restore {len(plans)} of {len(plans) + len(refused)} topics"
        schemas = self._schemas(session, store, points, sources, accepted)
        # A step is left out after a failure of a resource that it is about, so no record comes without its schema.
        needed = tuple(change.resource for change in schemas.changes[:1])
        plans = with_joint_replica_advice([_with_needs(plan, needed, points) for plan in plans])
        # A repeated restore only compares a finished topic, so little time must lie between it and its precaution.
        guarded = {resource for plan in precautions for step in plan.steps for resource in step.about}
        plans.sort(key=lambda plan: any(change.resource in guarded for change in plan.changes))
        access = list(self._access(store, points, until_ms))
        restored = [rule for operation in access if isinstance(operation, Grant) for rule in operation.rules]
        session.deadline.renew()
        if is_foreign and (saved := _index_with("acls", store, points, until_ms)):
            written = {name: self.options.name or name for name in planned}
            precautions.append(restrictions_plan(session, saved, written, restored))
        elif plans and (new_name := self.options.name) and new_name != names[0]:
            warnings += reader_warnings(session, names[0], new_name, restored)
        if any(isinstance(operation, Grant) for operation in access):
            warnings.append(
                warning(
                    "revoked-acls-restored",
                    "--acls also brings back the ACLs that were revoked after the backup; check "
                    f"{Command('acl list')}, or leave out --acls if state files declare your ACLs",
                )
            )
        ready = map(ReadyPlan, (Plan(title).with_consequences(warnings), schemas, *plans, *precautions))
        combined = CombinedOperation(title, (*ready, *access))
        session.deadline.renew()
        return PartialRestore(combined, refused) if refused else combined

    def _topic_plans(
        self, session: Session, store: BackupStore, sources: Sequence[TopicSource], warnings: list[Consequence]
    ) -> tuple[dict[str, Plan], dict[str, LogctlError]]:
        """Return the plans and the refusals, by saved topic. Raises the first refusal if no topic is left to write."""
        location, digest, plans = self.store.locate(session), self._digest(session), {}
        refused: dict[str, LogctlError] = {}
        of_services: dict[str, SavedTopic] = {}
        needed_bytes = 0
        # The SQL service deletes a changelog that arrives before its query's definition.
        for source in sorted(sources, key=lambda one: (one["topic"].startswith(CHANGELOG_PREFIX), one["base"])):
            name = source["topic"]
            try:
                planner = TopicPlanner(session, store, source, self.options, replaces=self.replace)
                if planner.saved["service"] and name not in self.topics:
                    of_services[name] = planner.saved
                else:
                    plans[name] = planner.plan(location, digest)
                    needed_bytes += planner.needed_bytes
            except (Declined, OperationFailed, AccessDenied) as error:
                if isinstance(error, StoreFault) and not isinstance(error, ObjectDamaged):
                    raise
                refused[name] = error
        if refused and not any(plan.steps for plan in plans.values()):
            for sentence in refusal_sentences(refused)[1:]:
                session.front_end.warn(sentence)
            raise next(iter(refused.values()))
        warnings += room_warnings(session, needed_bytes)
        warnings += service_topic_warnings(session, of_services, partial(self._command_for_topics, session))
        return plans, refused

    def _command_for_topics(self, session: Session, topics: Sequence[str]) -> Command:
        """Return the command that restores further topics under their own names, from the same time."""
        options = self.options._replace(name=None).command_arguments()
        arguments = {**options, "topics": topics, "point": self.point, "no_schemas": not self.schemas}
        return restore_command(session, self.store.locate(session), self._until_ms(), arguments)

    def _replace_command(self, session: Session) -> ReplaceCommand:
        location, options = self.store.locate(session), self.options.command_arguments()
        return lambda source: replace_command(session, location, source, **options)

    def _target_id(self, session: Session, name: str) -> str | None:
        target = existing_topic(session, self.options.name or name)
        return target.id_text if target else None

    def _until_ms(self) -> int | None:
        return None if self.until is None else parse_time_ms(self.until, is_for_change=True)

    def _digest(self, session: Session) -> str:
        cluster_id = session.cluster.cluster_id or session.cluster.refresh(session.deadline).cluster_id
        # Options that are not given must not change the digest, which the journals of earlier releases have.
        added = self._fields.index("end_offsets")
        arguments = (*self[1:added], *filter(None, self[added:]))
        return sha256(repr((cluster_id, self.store.locate(session), arguments)).encode()).hexdigest()[:16]

    def _points(self, session: Session, store: BackupStore, warnings: list[Consequence]) -> list[Point]:
        """Return the points of one cluster that the restore may use, oldest first."""
        points, damaged = store.points()
        for point_id, damage in damaged.items():
            if self.point in (None, point_id):
                raise OperationFailed(damage.message, f"name a sound point with --point ID; {_list_hint()}")
            warnings.append(warning("points-unreadable", damage.message, point=point_id))
        if self.point is not None:
            cluster_id = next((point["cluster_id"] for point in points if point["id"] == self.point), None)
            points = [point for point in points if point["cluster_id"] == cluster_id and point["id"] <= self.point]
        if not points:
            raise NotFound(f"{store.url} has no point {self.point or 'to restore'}", _list_hint())
        newest = {point["cluster_id"]: point["id"] for point in points}
        if len(newest) > 1:
            choices = ", or ".join(
                f"--point {point_id} for {'the connected ' * (name == session.cluster.cluster_id)}cluster {name}"
                for name, point_id in newest.items()
            )
            raise UsageError(f"{store.url} has backups of {len(newest)} clusters", f"add {choices}")
        return points

    def _names(self, points: Sequence[Point], until_ms: int | None, warnings: list[Consequence]) -> list[str]:
        saved = {name for point in points for name in point["topics"]}
        ends = [points.index(point) + 1 for point in around(points, until_ms) if point]
        existing = {name for end in ends for name in existing_topics(points[:end])}
        if self.topics:
            doubts = require_matches(self.topics, saved, "saved topic", "--topic", _list_hint())
            warnings += (warning("pattern-suspect", text) for text in doubts)
        elif absent := sorted(saved - existing):
            warnings.append(
                warning(
                    "topics-not-restored",
                    f"restored only with --topic, because they did not exist at the time: {join_names(absent, 10)}",
                    topics=absent,
                )
            )
        if unsaved := matching(sorted(existing - saved), self.topics or ["*"]):
            warnings.append(
                warning(
                    "topics-not-restored",
                    f"these topics of the cluster are in no point: {join_names(unsaved, 10)}",
                    topics=unsaved,
                )
            )
        names = sorted(matching(saved, self.topics) if self.topics else saved & existing)
        findings = checked_patterns(self.exclude, saved, "saved topic", "--exclude")
        warnings += (warning("pattern-suspect", finding.sentence) for finding in findings)
        if excluded := matching(names, self.exclude):
            warnings.append(
                warning("topics-excluded", f"left out by --exclude: {join_names(excluded, 10)}", topics=excluded)
            )
            if not (names := sorted(set(names).difference(excluded))):
                raise NotFound("--exclude leaves no topic to restore", _list_hint())
        if not names:
            raise NotFound("the point has no topic to restore", f"add --topic, --until or --point; {_list_hint()}")
        if (self.options.name is not None or self.end_offsets) and len(names) > 1:
            option = "--end-offset" if self.end_offsets else "--as"
            raise UsageError(f"{option} needs one topic, but {len(names)} are selected", "name the topic with --topic")
        return names

    def _chosen_source(
        self, session: Session, store: BackupStore, points: Sequence[Point], name: str, until_ms: int | None
    ) -> TopicSource:
        source = source_of(points, name, until_ms, store.index, self.point)
        if source["base"] != self.point and len(namesakes(points, name)) > 1:
            source = preferred_source(store, points, source, self._target_id(session, name))
        if self.end_offsets:
            source["end_offsets"] = {number: int(end) for number, end in self.end_offsets.items()}
        return source

    def _schemas(
        self,
        session: Session,
        store: BackupStore,
        points: Sequence[Point],
        sources: Sequence[TopicSource],
        accepted: Sequence[TopicSource],
    ) -> Plan:
        if not (
            self.schemas
            and any("schemas" in point["parts"] or has_used_registry((), point["cluster_topics"]) for point in points)
        ):
            return Plan("no schemas")
        from logctl.services.backup.admin.schemas import schema_plan

        last_used = max(source["following"] or source["base"] for source in sources)
        is_whole = not (self.topics or self.exclude or self.options.name)
        return schema_plan(session, store, points, last_used, accepted, is_whole=is_whole)

    def _access(self, store: BackupStore, points: Sequence[Point], until_ms: int | None) -> Iterator[Operation]:
        """Yield the changes of quotas and ACLs. They come last, because they could slow or lock out the restore."""

        def index_with(part: str) -> PointIndex:
            if (index := _index_with(part, store, points, until_ms)) is None:
                raise NotFound(f"--{part}: no point has saved any", f"leave out --{part}")
            return index

        if self.quotas and (quotas := index_with("quotas")["quotas"]):
            saved = tuple(Quota(subject_from(quota["entity"]), quota["limits"]) for quota in quotas)
            yield ImportQuotas(saved, is_restore=True)
        if self.acls and (acls := index_with("acls")["acls"]):
            yield Grant(tuple(Rule(**acl) for acl in acls))


def _index_with(part: str, store: BackupStore, points: Sequence[Point], until_ms: int | None) -> PointIndex | None:
    """Return the index of the last point until that time which has the part, or else of the first one after it."""
    before, after = around([point for point in points if part in point["parts"]], until_ms)
    return store.index(point["id"]) if (point := before or after) else None


def _with_needs(plan: Plan, needed: tuple[Resource, ...], points: Sequence[Point]) -> Plan:
    """Return a topic's plan, whose step is also about the `needed` resources, and has what the backups lack."""
    steps = (
        step._replace(
            about=step.about + needed,
            arguments={**step.arguments, "lacks": list(_lacks(points, step.arguments["source"]))},
        )
        for step in plan.steps
    )
    return plan._replace(steps=tuple(steps))


def _lacks(points: Sequence[Point], source: TopicSource) -> Iterator[str]:
    """Yield a sentence for the records which the topic had at the restore's time, and which no point has."""
    name, by_id = source["topic"], {point["id"]: point for point in points}
    if following := by_id.get(source["following"]):
        gaps = following.get("gaps", ()) if source["base"] else ()
        yield from (gap["text"] for gap in gaps if gap["topic"] == name)
    elif source["until_ms"] is None and "end_offsets" not in source and source["base"] in by_id:
        for held in by_id[source["base"]].get("held_back", ()):
            if held["topic"] == name:
                yield f"an open transaction kept partition {held['partition']} from offset {held['offset']} on unsaved"
        later = (point for point in points if point["id"] > source["base"])
        failures = [text for point in later for text in point["failures"] if text.startswith(f"topic {name} ")]
        yield from (f"the restore ends at point {source['base']}, because later {text}" for text in failures[-1:])


def _may_concern(sentence: str, topic: str) -> bool:
    """Whether a stored sentence is not about another topic."""
    return not sentence.startswith("topic ") or sentence.split()[1].rstrip(":,;") == topic


def _source_warnings(points: Sequence[Point], source: TopicSource) -> Iterator[Consequence]:
    name, used = source["topic"], [point for point in points if point["id"] in (source["base"], source["following"])]
    for point in used:
        if problems := [text for text in point["failures"] + point["warnings"] if _may_concern(text, name)]:
            yield warning(
                "backup-gap",
                f"when point {point['id']} was made: {join_names(problems, 5)}",
                topic=name,
                point=point["id"],
            )
    later = [point for point in points if point["id"] > used[-1]["id"]]
    successor = next((point["id"] for point in later if name in point["topics"]), None)
    if source["until_ms"] is None:
        yield from (warning("restore-ends-early", text, topic=name) for text in _lacks(points, source))
    elif successor and not source["following"]:
        yield warning(
            "namesake-not-restored",
            f"topic {name} was created again after point {source['base']}; for the new topic, add --point {successor}",
            topic=name,
            point=successor,
        )
    elif not source["following"]:
        yield warning(
            "restore-ends-early",
            f"records after point {source['base']} are in no backup of its topics, so the restore ends there",
            topic=name,
        )
    if not source["base"]:
        yield warning(
            "until-inexact",
            f"point {source['following']} is later than --until, and lacks what was compacted or deleted in between",
            topic=name,
        )
