"""The check of a schemas topic before the registry takes it over. It only reads."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Final

from logctl.client.admin.cluster import topic_operations
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, has_trait
from logctl.client.positions import ranges
from logctl.client.routing import Cluster, refusal
from logctl.client.topic_table import TableCursor, UnsuitableTopic, partitions_error, policy_error, table_end
from logctl.common.errors import AccessDenied, LogctlError
from logctl.services.registry.model.decisions import MAX_RECORD_BYTES
from logctl.services.registry.model.records import UnusableRecord, Version, decode
from logctl.services.registry.model.state import RegistryState
from logctl.services.registry.server.content_check import ERROR, WARNING, TopicProblem, content_problems
from logctl.services.registry.server.other_registries import COVER, is_own_topic, running_registries, stop_hint
from logctl.services.registry.server.topic_problems import check_content
from logctl.services.registry.server.topic_store import StoreSettings
from logctl.wire import errors
from logctl.wire.records import Record

_REPLICATION_FACTORS: Final = {
    "__transaction_state": "transaction.state.log.replication.factor",
    "__consumer_offsets": "offsets.topic.replication.factor",
}
"""The internal topics of the writes and of the election, and the settings that brokers create them with."""
_WRITE_BIT: Final = 1 << 4


class TopicCheck:
    """`timeout_s`: the longest time without progress. `errors`: what could not be checked, by name."""

    def __init__(
        self, cluster: Cluster, settings: StoreSettings, timeout_s: float, report: Callable[[str], None]
    ) -> None:
        self._cluster = cluster
        self._settings = settings
        self._topic = settings.topic
        self._timeout_s = timeout_s
        self._report = report
        self.state = RegistryState(settings.default_level)
        self.errors: dict[str, LogctlError] = {}
        self._cursor = TableCursor(settings.topic, notes_aborted=True, cover=COVER)
        self._has_topic = False
        self._deleted: dict[int, Version] = {}
        """The versions that another registry has deleted permanently, by id."""

    def problems(self) -> list[TopicProblem]:
        """Loads `state`, and returns the problems, errors first. Raises the error of a topic that cannot be read."""
        problems = [
            *self._of_topic(),
            *self._of_groups(),
            *self._of_brokers(),
            *content_problems(self.state, self._report),
        ]
        return sorted(problems, key=lambda problem: problem.severity != ERROR)

    def _deadline(self) -> Deadline:
        return Deadline(self._timeout_s)

    def _of_topic(self) -> Iterator[TopicProblem]:
        topic = self._topic
        metadata = self._cluster.refresh(self._deadline(), (topic,))
        [described] = metadata.topics
        if described.error_code == errors.UNKNOWN_TOPIC_OR_PARTITION:
            message = f"topic {topic} does not exist; the registry would create it, and start without schemas"
            yield TopicProblem(topic, WARNING, "topic-missing", message, "name another registry's topic with --topic")
            return
        if described.error_code:
            raise refusal(f"topic {topic}", described.error_code, name=topic)
        self._has_topic = True
        if error := partitions_error(topic, len(described.partitions)):
            yield TopicProblem(topic, ERROR, "partitions", f"{error.message}; only partition 0 was checked", error.hint)
        if len(described.partitions[0].replica_nodes) == 1 < len(metadata.brokers):
            message = f"topic {topic} has one replica, so the loss of one broker loses all schemas"
            yield TopicProblem(topic, WARNING, "replicas", message, "add replicas with `logctl reassign`")
        operations = topic_operations(self._cluster, [topic], self._deadline())[topic]
        if operations > 0 and not operations & _WRITE_BIT:
            message = f"this login may not write to topic {topic}"
            yield TopicProblem(topic, ERROR, "rights", message, "grant the right write with `logctl acl grant`")
        yield from self._of_settings()
        yield from self._of_records()
        yield from self._of_deleted_ids()

    def _of_settings(self) -> Iterator[TopicProblem]:
        topic, names = self._topic, ("cleanup.policy", "unclean.leader.election.enable", "max.message.bytes")
        try:
            settings = describe_settings(self._cluster, Entity("topic", topic), self._deadline(), names)
        except LogctlError as error:
            self.errors["settings"] = error
            return
        values = {setting.name: setting.value for setting in settings}
        policy, unclean, max_bytes = map(values.get, names)
        if unsuitable := policy_error(topic, policy):
            yield TopicProblem(topic, ERROR, "topic-setting", unsuitable.message, unsuitable.hint)
        alter = f"run `logctl topic alter {topic} --config"
        if unclean == "true":
            message = f"topic {topic} allows unclean leader elections, which can lose schemas and reuse their ids"
            yield TopicProblem(topic, WARNING, "topic-setting", message, f"{alter} {names[1]}=false`")
        if max_bytes is not None and int(max_bytes) < MAX_RECORD_BYTES:
            message = f"topic {topic} has max.message.bytes={max_bytes}, so larger schemas cannot be registered"
            yield TopicProblem(topic, WARNING, "topic-setting", message, f"{alter} {names[2]}=1048588`")

    def _of_records(self) -> Iterator[TopicProblem]:
        """Loads the state."""
        topic, state, skipped = self._topic, self.state, list[TopicProblem]()
        held = ranges(self._cluster, [(topic, 0)], False, self._deadline())[topic, 0]
        end, cursor = table_end(self._cluster, topic, self._deadline()), self._cursor
        for records in cursor.read(self._cluster, held, end, self._timeout_s, lambda: None):
            for record in records or ():
                if not record.value and record.offset <= cursor.foreign_offset:
                    self._note_deletion(record)
                try:
                    state.apply(record.key, record.value)
                except UnusableRecord as error:
                    if b'"CONTEXT"' not in (record.key or b""):  # it only names a context, whose subjects are reported
                        skipped.append(_skipped(record, error))
            self._report(f"{cursor.offset - held.first:,} of {end - held.first:,} offsets read")
        try:
            if warning := check_content(state, topic, held.first, len(skipped)):
                yield TopicProblem(topic, WARNING, "trimmed", warning)
        except UnsuitableTopic as error:
            yield TopicProblem(topic, ERROR, "unusable-topic", error.message, error.hint)
        if state.has_records:
            yield from {problem.name: problem for problem in skipped}.values()
        yield from filter(None, map(self._of_aborted, cursor.aborted))
        if end < held.end:
            message = f"a transaction is open at offset {end}, so the records from there on were not checked"
            yield TopicProblem(topic, WARNING, "open-transaction", message, "repeat the check in a minute")
        if state.has_records and not state.has_origin and not state.configs.get(None, {}).get("compatibilityLevel"):
            message = f"the topic stores no global compatibility level, so {state.default_level} would apply"
            hint = "if the other registry was configured with another level, give that level as --compatibility"
            yield TopicProblem(topic, WARNING, "default-level", message, hint)

    def _note_deletion(self, tombstone: Record) -> None:
        with suppress(UnusableRecord):
            key = decode(tombstone.key, None).key
            if key.version is not None and (version := self.state.subjects.get(key.subject or "", {}).get(key.version)):
                self._deleted[version.id] = version

    def _of_deleted_ids(self) -> Iterator[TopicProblem]:
        effect = "Karapace still serves such an id, but logctl would answer 404, so its records could not be decoded"
        for schema_id, version in sorted(self._deleted.items()):
            if schema_id not in self.state.by_id:
                message = f"{version.subject}:{version.version} was deleted permanently; {effect}"
                hint = "the id would not be given again; to keep it, register its schema with this id in mode IMPORT"
                yield TopicProblem(f"id {schema_id}", WARNING, "deleted-id", message, hint)
        if count := self.state.unknown_removals:
            message = f"compaction has removed the ids of permanently deleted versions ({count:,}); {effect}"
            hint = f"new ids would start above {self.state.highest_possible_id}, to leave room for these ids"
            yield TopicProblem(self._topic, WARNING, "deleted-id", message, hint)

    def _of_aborted(self, record: Record) -> TopicProblem | None:
        try:
            key = decode(record.key, record.value).key
        except UnusableRecord:
            return None
        message = f"the change of subject {key.subject} at this offset was aborted; Confluent's registry would apply it"
        problem = TopicProblem(
            f"offset {record.offset}", WARNING, "aborted", message, "the registry's start revokes it"
        )
        return problem if key.keytype == "SCHEMA" else None

    def _of_groups(self) -> Iterator[TopicProblem]:
        """An error is a group that would keep the registry from writing."""
        own_group, unrelated = self._settings.group, self._settings.unrelated_groups
        groups = running_registries(self._cluster, unrelated, self._deadline())
        severity = WARNING if is_own_topic(self.state, self._cursor.foreign_offset) else ERROR
        for group in groups.names:
            message = f"another schema registry is running in group {group}"
            if group == own_group:
                hint = "until that registry stops, logctl's registry serves only reads"
                yield TopicProblem(group, ERROR, "other-registry", message, hint)
            elif self._has_topic:
                message += ", so logctl's registry would serve only reads" if severity == ERROR else ""
                yield TopicProblem(group, severity, "other-registry", message, stop_hint(self._topic, group))
        self.errors |= {f"groups of broker {node}": error for node, error in groups.failures.items()}

    def _of_brokers(self) -> Iterator[TopicProblem]:
        """Yields the settings with which the brokers cannot create an internal topic that is still missing."""
        metadata = self._cluster.refresh(self._deadline(), tuple(_REPLICATION_FACTORS))
        brokers = len(metadata.brokers)
        for topic in metadata.topics:
            if not topic.error_code:
                continue
            name = _REPLICATION_FACTORS[topic.name]
            try:
                if topic.error_code != errors.UNKNOWN_TOPIC_OR_PARTITION:
                    raise refusal(f"topic {topic.name}", topic.error_code, name=topic.name)
                broker = Entity("broker", str(min(self._cluster.brokers)))
                settings = describe_settings(self._cluster, broker, self._deadline(), [name])
            except AccessDenied as error:  # the registry itself needs neither right
                yield TopicProblem(name, WARNING, "broker-setting", f"the setting was not checked: {error.message}")
                continue
            except LogctlError as error:
                self.errors[name] = error
                continue
            fits_defaults = has_trait(self._cluster, Trait.FITTED_INTERNAL_FACTORS)
            for setting in settings:
                is_lowered = fits_defaults and setting.source == "default"  # to the size of the cluster
                if not is_lowered and int(setting.value or 0) > brokers:
                    message = (
                        f"topic {topic.name} needs {setting.value} brokers to be created, and the cluster has "
                        f"{brokers}, so the registry would serve only reads"
                    )
                    hint = (
                        f"add brokers, or restart them with {name}={brokers} and a minimum of in-sync replicas to match"
                    )
                    yield TopicProblem(name, ERROR, "broker-setting", message, hint)


def _skipped(record: Record, error: UnusableRecord) -> TopicProblem:
    """All records of a subject in a context give one problem."""
    if error.context_subject:
        message = "the subject is in a schema context, so its schemas and settings would not be served"
        hint = "keep the other registry for the clients of that context, on a copy of the topic"
        return TopicProblem(error.context_subject, ERROR, "context", message, hint)
    message = f"the record would be skipped, because {error}"
    if not error.schema_id:
        return TopicProblem(f"offset {record.offset}", WARNING, "skipped-record", message)
    message += f"; its schema id {error.schema_id} would not be served, and not be given again"
    return TopicProblem(f"offset {record.offset}", ERROR, "skipped-record", message)
