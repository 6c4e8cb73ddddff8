"""Reads what a point holds besides records: topics, groups, end offsets, ACLs, quotas and schemas."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cached_property
from typing import Final

from logctl.admin.acls.acls import list_rules
from logctl.admin.acls.rules import Filter
from logctl.admin.changes.hidden_topics import PROBE
from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe
from logctl.admin.configs.closing_marker import unmarked
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.groups.hidden import describes_all_groups
from logctl.admin.listings.wording import join_names
from logctl.admin.quotas.quotas import list_quotas
from logctl.admin.restoring.denials import temporary_rules
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.team.temporary_settings import TemporarySettings, read_temporary_settings
from logctl.admin.topics.seals import closing_of
from logctl.admin.topics.service_topics import service_topics
from logctl.client.admin.cluster import denied_topics, unmanaged_team_topics
from logctl.client.admin.configs import OF_A_MOVE, TopicSettings, topic_settings
from logctl.client.admin.group_kinds import SHARE
from logctl.client.admin.group_states import listed_groups
from logctl.client.admin.offsets import Failures, OffsetAndMetadata, fetch_offsets
from logctl.client.admin.repartitions import purged_partitions
from logctl.client.admin.share_positions import read_share_positions, share_names
from logctl.client.connection.link import NotOffered
from logctl.client.coordinators import Coordinators
from logctl.client.deadline import Backoff, Deadline
from logctl.client.names import TEAM_TOPICS
from logctl.client.positions import Range, TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.client.service_records import is_query_outbox
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed, Unreachable, UsageError
from logctl.common.patterns import is_pattern, matches, matching
from logctl.services.backup.admin.mirror_copies import MirrorCopies
from logctl.services.backup.admin.restore_ledger import RestoreLedger
from logctl.services.backup.model.points import PointGap, PointIndex, SavedGroup, SavedPartition, SavedTopic
from logctl.services.backup.model.store import BackupStore
from logctl.services.mirror.model.acl_safeguards import denies_without_acl
from logctl.services.registry.plugin import REGISTRY
from logctl.services.sql.model.status import CHANGELOG_PREFIX
from logctl.wire.closed_topics import SEAL_SETTINGS
from logctl.wire.primitives import uuid_text

_EFFECTIVE: Final = ("cleanup.policy", "retention.ms", "retention.bytes", "delete.retention.ms")


class BackupSource:
    """The selected topics of a cluster. `failures` make the point incomplete, `warnings` name records that it lacks,
    and `left_out` names what this cluster or user does not offer."""

    def __init__(
        self, session: Session, store: BackupStore, patterns: Sequence[str], exclude: Sequence[str] = ()
    ) -> None:
        self._session, self._cluster, self._deadline = session, session.cluster, session.deadline
        self._names_all_topics = bool(patterns) and not any(map(is_pattern, patterns))
        self.topics: dict[str, SavedTopic] = {}
        self.failures: list[str] = []
        self.warnings: list[str] = []
        self.left_out: list[str] = []
        self._sealed_elsewhere: set[str] = set()
        self.lacks_groups = self.lacks_registry = False
        self.unfinished: list[str] = []
        self.gaps: list[tuple[TopicPartition, int, str]] = []
        """For records that were deleted unsaved: the partition, the offset after the records, and the warning."""
        self._deadline.renew()
        snapshot = observe(session, SnapshotRequest(None))
        self.cluster_id = snapshot.cluster_id or ""
        is_internal = {name: topic.internal for name, topic in snapshot.topics.items()}
        allowed = savable(self._cluster, is_internal, patterns, self._deadline)
        self.names = sorted(name for name in {*snapshot.failures, *allowed} if not is_query_outbox(name))
        chosen = [name for name in self.names if not patterns or matches(name, patterns)]
        for name in (name for name in patterns if not is_pattern(name) and name not in chosen):
            self.give_up(name, "the topic does not exist, is internal, or is hidden from this user")
        self.excluded = matching(chosen, exclude)
        if self.excluded:
            chosen = sorted(set(chosen).difference(self.excluded))
            self.left_out.append(f"{join_names(self.excluded, 10)} (--exclude)")
        settings = topic_settings(self._cluster, chosen, self._deadline)
        present = (snapshot.topics[name] for name in chosen if name in snapshot.topics)
        self._begun = RestoreLedger(self._cluster, store.objects).unfinished_among(present)
        copies = MirrorCopies(session, [*snapshot.topics, *snapshot.failures], self.warnings)
        for name in chosen:
            described = snapshot.failures.get(name) or settings.get(name)
            if isinstance(described, TopicSettings):
                self._add(snapshot.topics[name], copies.real_settings(snapshot.topics[name], described))
            elif described is None or described.kafka_name == "UNKNOWN_TOPIC_OR_PARTITION":
                self.give_up_deleted(name)
            else:
                self.give_up(name, described.message)
        for name, service in service_topics(self._cluster, self.topics, self._deadline).items():
            self.topics[name]["service"] = service.reason

    @cached_property
    def _temporary(self) -> TemporarySettings:
        """The values that moves and compaction triggers have replaced; none if the journal cannot be read."""
        try:
            return read_temporary_settings(self._cluster)
        except AccessDenied, OperationFailed, UsageError:
            return TemporarySettings()

    def _add(self, topic: Topic, settings: TopicSettings) -> None:
        if any(partition.leader is None for partition in topic.partitions):
            self.give_up(topic.name, "a partition has no leader")
            return
        marker = closing_of(self._cluster, topic._replace(configs=dict(settings.values)))
        if marker and not marker.purpose:
            self._sealed_elsewhere.add(topic.name)
        values = unmarked(settings.values, marker)
        own = {name: value for name, value in values.items() if name in settings.overrides}
        for replaced in self._temporary.of(topic._replace(configs=own)):
            if not replaced.is_trim:  # a trim saves the topic before it changes the policy
                values = {name: value for name, value in {**values, **replaced.own}.items() if value is not None}
        if has_interim_settings(values) or topic.name in self._begun:
            advice = "`cluster health` shows how to finish that restore or give it up"
            if topic.name in self._begun:
                advice = f"repeat that restore, or end it with `backup restore --topic {topic.name} --give-up`"
            self.unfinished.append(topic.name)
            self.warnings.append(
                f"topic {topic.name} is an unfinished restore, so restores prefer its earlier points; {advice}"
            )
        self.topics[topic.name] = SavedTopic(
            id=topic.id_text,
            replication_factor=topic.replication_factor,
            configs={name: values[name] for name in values if name in settings.overrides and name not in OF_A_MOVE},
            effective={name: values[name] for name in _EFFECTIVE if name in values},
            service="",
            partitions=[SavedPartition(history="", end_offset=0, last_crc=-1, extents=[]) for _ in topic.partitions],
            groups={},
            newest_ms=-1,
        )

    def complete_settings(self, name: str, earlier: SavedTopic) -> None:
        """Take the values that another machine's seal has replaced from the topic's last point."""
        if name in self._sealed_elsewhere:
            own = {key: value for key, value in unmarked(earlier["configs"]).items() if key in SEAL_SETTINGS}
            self.topics[name]["configs"] = own | self.topics[name]["configs"]

    def give_up(self, topic: str, reason: str) -> None:
        """Leave a topic out of the point, so that a restore takes the topic from its last sound point."""
        self.topics.pop(topic, None)
        self.failures.append(f"topic {topic} is not saved: {reason}")

    def give_up_deleted(self, topic: str) -> None:
        """Leave out a topic that was deleted during the run. The changelog of a SQL query does not make the point
        incomplete, because the SQL service deletes a changelog when no query needs it."""
        if topic.startswith(CHANGELOG_PREFIX):
            self.topics.pop(topic, None)
            self.warnings.append(f"topic {topic} is not saved: this changelog of a SQL query was deleted meanwhile")
        else:
            self.give_up(topic, "the topic was deleted meanwhile")

    def read_groups(self) -> None:
        """Add the groups' offsets to the topics. Call this before `read_ranges`: the point then has what a group wrote
        before its commit."""
        cluster, deadline, coordinators = self._cluster, self._deadline, Coordinators(self._cluster)
        failures: Failures = {}
        deadline.renew()
        groups = listed_groups(cluster, lambda name: True, failures, deadline, coordinators)
        shares = share_names(groups.values())
        offsets = fetch_offsets(cluster, sorted(groups.keys() - shares), failures, deadline, coordinators)
        for group, positions in read_share_positions(coordinators, shares, failures, deadline).items():
            offsets[group] = {place: OffsetAndMetadata(position.offset) for place, position in positions.items()}
        for group, committed in offsets.items():
            for (name, number), (offset, metadata) in sorted(committed.items()):
                if name in self.topics and offset >= 0 and number < len(self.topics[name]["partitions"]):
                    saved = self.topics[name]["groups"].setdefault(
                        group, SavedGroup(type=groups[group].kind, offsets=[])
                    )
                    saved["offsets"].append((number, offset, metadata))
        denied = [name for name, error in failures.items() if error.kafka_name == "GROUP_AUTHORIZATION_FAILED"]
        if denied and denied_topics(cluster, [PROBE], deadline):  # the owner of a prefix, beside other teams' groups
            self.warnings.append(f"this user may not describe {join_names(denied)}, whose offsets are not saved")
            failures = {name: failures[name] for name in sorted(failures.keys() - denied)}
        self.lacks_groups = bool(failures)
        self.failures += [f"the offsets of {name} are not saved: {error.message}" for name, error in failures.items()]

    def moved_groups(self, name: str) -> list[str]:
        """Return the saved groups of a topic that have committed other offsets since `read_groups`."""
        groups = {group: saved for group, saved in self.topics[name]["groups"].items() if saved["type"] != SHARE}
        self._deadline.renew()
        present = fetch_offsets(self._cluster, sorted(groups), {}, self._deadline) if groups else {}
        return [
            group
            for group, offsets in sorted(present.items())
            if any(
                (now := offsets.get((name, number))) and now.offset != offset
                for number, offset, _ in groups[group]["offsets"]
            )
        ]

    def read_ranges(self, patience_s: float) -> tuple[dict[TopicPartition, Range], dict[TopicPartition, int]]:
        """Return the committed range of each partition, after a wait for the transactions that are open now, and the
        end of each partition that such a transaction still holds back."""
        self._drop_deleted()
        while True:
            try:
                return self._stable_ranges(patience_s)
            except LogctlError as error:
                if isinstance(error, Cancelled | Unreachable) or not self._drop_deleted():
                    raise

    def _drop_deleted(self) -> bool:
        """Give up the topics that were deleted since the run began, and return whether there were any."""
        self._deadline.renew()
        described = self._cluster.refresh(self._deadline, list(self.topics)).topics
        ids = {topic.name: uuid_text(topic.topic_id) for topic in described if not topic.error_code}
        deleted = [name for name, topic in self.topics.items() if ids.get(name) != topic["id"]]
        for name in deleted:
            self.give_up_deleted(name)
        return bool(deleted)

    def _stable_ranges(self, patience_s: float) -> tuple[dict[TopicPartition, Range], dict[TopicPartition, int]]:
        cluster, deadline = self._cluster, self._deadline
        places = [(name, number) for name, topic in self.topics.items() for number in range(len(topic["partitions"]))]
        written = ranges(cluster, places, False, deadline)
        patience, backoff = deadline.at_most(patience_s), Backoff()
        while True:
            deadline.renew()
            stable = ranges(cluster, places, True, deadline)
            held_back = {place: end for place, (_, end) in stable.items() if end < written[place].end}
            if not held_back or patience.expired:
                return stable, held_back
            backoff.pause(patience)

    def unsaved_records(self) -> list[PointGap]:
        """Return the gaps, except where Kafka Streams has purged records that it had consumed."""
        firsts, purged = {place: first for place, first, _ in self.gaps}, set()
        self._deadline.renew()
        with suppress(LogctlError):  # a gap of unknown cause is reported
            purged = purged_partitions(self._cluster, firsts, self._deadline) if firsts else set()
        return [PointGap(topic=place[0], text=sentence) for place, _, sentence in self.gaps if place not in purged]

    def note_hidden(self) -> None:
        """Add hidden topics and groups to `left_out` if this user may not describe every name. Brokers omit those from
        their listings without an error."""
        cluster, deadline = self._cluster, self._deadline
        deadline.renew()
        if not self._names_all_topics and denied_topics(cluster, [PROBE], deadline):
            self.left_out.append("topics that are hidden from this user")
        if not describes_all_groups(cluster, deadline):
            has_offsets = any(topic["groups"] for topic in self.topics.values())
            remark = "" if has_offsets else " (the point has no group's offsets)"
            self.left_out.append(f"the offsets of groups that are hidden from this user{remark}")

    def add_parts(self, index: PointIndex, *, with_schemas: bool) -> None:
        """Add ACLs, quotas and schemas. Call this after `read_ranges`, so that each record's schema is included."""
        with self._optional("ACLs"):
            rules = list_rules(self._cluster, Filter(), self._deadline)
            temporary = temporary_rules(rules)
            index["acls"] = [rule._asdict() for rule in rules if rule not in temporary]
            if denies_without_acl(self._cluster, self._deadline):
                index["denies_without_acl"] = True
        with self._optional("quotas"):
            quotas = list_quotas(self._cluster, self._deadline)
            index["quotas"] = [{"entity": subject.entity(), "limits": limits} for subject, limits in quotas]
        try:
            if with_schemas and find_service(self._session, REGISTRY) is not None:
                from logctl.services.backup.admin.schemas import saved_schemas

                self._deadline.renew()
                index["schemas"] = saved_schemas(self._session, self.warnings.append)
            else:
                self.lacks_registry = with_schemas
                self.left_out.append("schemas (no registry is known)" if with_schemas else "schemas")
        except LogctlError as error:
            self.failures.append(f"schemas are not saved: {error.message}")

    @contextmanager
    def _optional(self, part: str) -> Iterator[None]:
        self._deadline.renew()
        try:
            yield
        except AccessDenied:
            self.left_out.append(f"{part} (this user may not read them)")
        except LogctlError as error:
            if isinstance(error, NotOffered) or error.kafka_name == "SECURITY_DISABLED":
                self.left_out.append(f"{part} (the cluster offers none)")
            else:
                self.failures.append(f"{part} are not saved: {error.message}")


def savable(
    cluster: Cluster, is_internal: Mapping[str, bool], patterns: Sequence[str], deadline: Deadline
) -> list[str]:
    """Return the topics that a backup may select: no internal topics, except the team's topics for their managers."""
    team = {*TEAM_TOPICS} - unmanaged_team_topics(cluster, is_internal, patterns, deadline)
    return [name for name in is_internal if name in team or not is_internal[name]]
