"""Finds the records whose schema ids the target's registry cannot resolve.

A record can have the id of a subject that is not copied, or that conflicts with the target's registry. Besides, a
record reaches the target before its schema does. `mirror verify` checks every copied record, and the failover the
newest records of each partition.

A key or value that starts with a zero byte is taken for Confluent's wire format. A 64-bit integer starts like that too,
so data of 8 bytes needs further evidence. An id header takes the place of the prefix; a guid there is not checked.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Container, Iterable, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import duration_text
from logctl.admin.listings.wording import join_names
from logctl.admin.records.schemas import compile_codec
from logctl.client.consuming.span_reader import Portion, SpanReader, fetch_options
from logctl.client.deadline import Deadline, now_ms
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.advice import AdvisedCluster, Command
from logctl.common.errors import Cancelled, DeadlineExceeded, LogctlError
from logctl.common.system import shell_words
from logctl.schemas.codecs.id_headers import id_header
from logctl.schemas.formats import InvalidSchema, MissingLibrary
from logctl.schemas.registry_client import RegisteredVersion, SchemaRegistryClient, context_of
from logctl.schemas.registry_loader import MissingReference, SchemaLoader
from logctl.services.mirror.admin.catch_up import FailoverRefused
from logctl.services.mirror.admin.finding import FoundMirror
from logctl.services.mirror.admin.schema_ids import all_versions, reservation_warnings, shared_ids_warnings
from logctl.services.mirror.admin.schemas import mirror_registries, wanted_subjects
from logctl.services.mirror.model.positions import read_positions
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.plugin import REGISTRY

_HEADER_BYTES: Final = 5
_LONG_BYTES: Final = 8
_SAMPLE_OFFSETS: Final = 300_000
"""Of all partitions together, within the two limits for one partition."""
_FEWEST_OFFSETS: Final = 20
_MOST_OFFSETS: Final = 10_000
_LONG_EXAMPLES: Final = 10
_SHOWN: Final = 10


class SchemaIdUse(NamedTuple):
    """`part`: key or value."""

    topic: str
    part: str
    id: int


_Uses = dict[SchemaIdUse, list[bytes] | None]
"""Examples of the data while all of it has the size of a 64-bit integer; otherwise None."""


def _read_uses(
    cluster: Cluster,
    spans: Mapping[TopicPartition, tuple[int, int]],
    wanted: Container[int] | None,
    timeout_s: float,
    on_turn: Callable[[], None],
    uses: _Uses,
) -> None:
    """Add the `wanted` ids, or all, of the committed records to `uses`. `on_turn` may raise to end the reading."""
    reader = SpanReader(cluster, fetch_options(committed=True), timeout_s)
    reader.on_turn = on_turn
    reader.add({partition: span for partition, span in spans.items() if span[0] < span[1]})
    for portion in (event for event in reader.events() if isinstance(event, Portion)):
        for record in (record for records, _ in reader.records(portion) for record in records):
            for part, data in (("key", record.key), ("value", record.value)):
                if data is not None and record.headers and (header := id_header(record.headers, part)) is not None:
                    data = header + data  # a guid does not begin with a zero byte
                if not data or data[0] or len(data) < _HEADER_BYTES:
                    continue
                schema_id = int.from_bytes(data[1:_HEADER_BYTES])
                if wanted is None or schema_id in wanted:
                    use = SchemaIdUse(portion.partition[0], part, schema_id)
                    if len(data) != _LONG_BYTES:
                        uses[use] = None
                    elif (examples := uses.setdefault(use, [])) is not None and len(examples) < _LONG_EXAMPLES:
                        examples.append(bytes(data))


class UnresolvedIds(NamedTuple):
    """`missing`: the ids that the target's registry lacks, each with a subject that has it on the source. `different`:
    the ids of another schema on the target. `source`: the cluster from which to export the missing schemas."""

    missing: dict[int, str]
    different: set[int]
    source: AdvisedCluster | None = None

    def sentences(self) -> list[str]:
        """Return what is wrong, with the remedy; the worst first."""
        sentences = []
        if self.different:
            sentences.append(
                f"the target's registry has another schema than the source's for {_ids_text(self.different)}; the "
                "consumers of these records must keep the source's registry"
            )
        if self.missing:
            subjects = sorted(set(self.missing.values()))
            export = Command(t"schema export DIR {subjects}", on=self.source)
            sentences.append(
                f"the target's registry lacks {_ids_text(self.missing)}; run {export} on the source, then "
                f"{Command('schema import DIR')} on the target"
            )
        return sentences


def _ids_text(ids: Collection[int]) -> str:
    return f"schema id{'s' * (len(ids) > 1)} {join_names(map(str, sorted(ids)), _SHOWN)}"


class _RegistryIds:
    """The schemas of a registry's default context by id, as they were when the object was made."""

    def __init__(self, registry: SchemaRegistryClient) -> None:
        self.registry, self.versions = registry, all_versions(registry)
        self.by_id = {entry.id: entry for entry in reversed(self.versions) if not context_of(entry.subject)}
        self._ids = {(entry.subject, entry.version): entry.id for entry in self.versions}
        self._loader = SchemaLoader(registry)

    def meaning(self, entry: RegisteredVersion, *, is_normalized: bool = False) -> object:
        """Return what decides how data is decoded. A reference counts by its id, as its subject may be renamed."""
        schema, text = entry.source, entry.source.text
        if is_normalized:
            with suppress(InvalidSchema, MissingLibrary, MissingReference):
                text = self._loader.parse(schema).normalized_text
        return schema.schema_type, text, {ref.name: self._ids.get(ref[1:]) for ref in schema.references}


class SchemaIdCheck:
    """Compares the ids of both registries, and looks for those that differ in records. Raises the registries' errors.
    `suspects` is empty if the target has every id of the source, and then no record is read."""

    def __init__(
        self, source: SchemaRegistryClient, target: SchemaRegistryClient, source_cluster: AdvisedCluster | None = None
    ) -> None:
        self._source, self._target, self._source_cluster = _RegistryIds(source), _RegistryIds(target), source_cluster
        self.suspects = {schema_id for schema_id in self._source.by_id if not self._is_resolved(schema_id)}
        self._in_other_contexts = {
            entry.subject[len(context) :] for entry in self._source.versions if (context := context_of(entry.subject))
        }

    def _is_resolved(self, schema_id: int) -> bool:
        original, copy = self._source.by_id[schema_id], self._target.by_id.get(schema_id)
        self._source.registry.deadline.renew()
        self._target.registry.deadline.renew()
        return copy is not None and any(
            self._source.meaning(original, is_normalized=is_normalized)
            == self._target.meaning(copy, is_normalized=is_normalized)
            for is_normalized in (False, True)
        )

    def of_partition(
        self,
        cluster: Cluster,
        partition: TopicPartition,
        span: tuple[int, int],
        source_topic: str,
        timeout_s: float,
        on_turn: Callable[[], None],
    ) -> UnresolvedIds:
        """Check the records of a partition of the target between two offsets."""
        uses: _Uses = {}
        if self.suspects:
            _read_uses(cluster, {partition: span}, self.suspects, timeout_s, on_turn, uses)
        return self.unresolved({use._replace(topic=source_topic): examples for use, examples in uses.items()})

    def unresolved(self, uses: _Uses) -> UnresolvedIds:
        """`uses`: of suspects, with the source's names of the topics."""
        ids = {
            use.id
            for use, examples in uses.items()
            if f"{use.topic}-{use.part}" not in self._in_other_contexts
            and (examples is None or self._fit(use.id, examples))
        }
        missing = {schema_id: self._source.by_id[schema_id].subject for schema_id in ids - self._target.by_id.keys()}
        return UnresolvedIds(missing, ids - missing.keys(), self._source_cluster)

    def _fit(self, schema_id: int, examples: Iterable[bytes]) -> bool:
        """Whether the schema decodes all examples; also True for a schema that cannot be used here."""
        self._source.registry.deadline.renew()
        try:
            codec = compile_codec(self._source.registry, schema_id, self._source.by_id[schema_id].source).codec
        except LogctlError:
            return True
        try:
            for data in examples:
                codec.decode(data[_HEADER_BYTES:])
        except ValueError:
            return False
        return True


def compares_registries(session: Session, reading: Session | None, mirror: FoundMirror) -> bool:
    """Return whether the records' ids are checked: with --schemas, or if the target has a registry that is not the
    source's. `reading` is None if the source is lost."""
    if mirror.definition.copies_schemas:
        return True
    target = find_service(session, REGISTRY)
    if target is None or reading is None:
        return target is not None
    source = find_service(reading, REGISTRY)
    return source is not None and set(source.urls).isdisjoint(target.urls)


# -- the failover ------------------------------------------------------------------------------------------------------


def schema_warnings(
    session: Session, reading: Session | None, mirror: FoundMirror, topics: set[str]
) -> list[Consequence]:
    """Return a failover's warnings about the schemas. `reading` is None if the source is lost. `topics`: the
    mirrored topics that the account names. Raises FailoverRefused if a mirror without --schemas has copied records
    whose ids are other schemas on the target. With --schemas only an excluded subject has such ids, by the operator's
    choice."""
    copies_schemas = mirror.definition.copies_schemas
    warnings = [warning("schemas-in-doubt", _last_check_sentence(mirror))] if reading is None and copies_schemas else []
    try:
        if not compares_registries(session, reading, mirror):
            return []
        session.deadline.renew()
        topics = topics | {topic for topic, _ in read_positions(session.cluster, mirror.name, session.deadline)}
        if reading is None:
            copies = {mirror.definition.target_topic(topic) for topic in topics}
            warnings += _without_source(session, copies) if copies_schemas else _uncompared(session, copies)
        else:
            source, target = mirror_registries(reading, session, session.deadline)
            if copies_schemas:
                shared = shared_ids_warnings(source, target, session.cluster.cluster_id or "")
                warnings += (warning("schema-ids-unreserved", text) for text in shared)
                differences = wanted_subjects(source, target, mirror.definition, topics).warnings
                warnings += (warning("subjects-differ", text) for text in differences)
            warnings += _with_source(reading, SchemaIdCheck(source, target, reading.target), topics, mirror)
    except Cancelled, FailoverRefused:
        raise
    except LogctlError as error:
        warnings.append(
            warning(
                "unknown", f"it is unknown whether the target's registry has the records' schema ids: {error.message}"
            )
        )
    session.deadline.renew()
    return warnings


def _last_check_sentence(mirror: FoundMirror) -> str:
    checked_ms = max((status.schemas_checked_ms or 0 for status in mirror.control.instances.values()), default=0)
    when = f"{duration_text(max(0, now_ms() - checked_ms))} ago" if checked_ms else "at an unknown time"
    return f"the mirror last compared the schema registries {when}; schemas that are newer are not copied"


def _with_source(
    reading: Session, check: SchemaIdCheck, topics: Collection[str], mirror: FoundMirror
) -> list[Consequence]:
    """The sample is the source's, because the newest records may not be copied yet."""
    if not check.suspects:
        return []
    uses, warnings = _sample(reading, topics, check.suspects)
    unresolved = check.unresolved(uses)
    if unresolved.different and not mirror.definition.copies_schemas:
        misread = {use.topic for use in uses if use.id in unresolved.different}
        raise FailoverRefused(
            f"cannot fail over mirror {mirror.name}: {_newest_records(misread)} would be decoded wrongly, because the "
            f"target's registry has another schema than the source's for {_ids_text(unresolved.different)}",
            "let the applications keep the source's registry, and fail over with "
            f"-X schema.registry.url={shell_words.quote(','.join(registry_of(reading).service.urls))}; or set an empty "
            "registry in the target's context, and first run the mirror with --schemas",
        )
    affected = {use.topic for use in uses if use.id in unresolved.missing or use.id in unresolved.different}
    problem = f"{_newest_records(affected)} cannot be decoded on the target"
    for remedy in unresolved.sentences():
        if mirror.definition.copies_schemas:  # the mirror has yet to copy the schemas, or the operator excludes them
            warnings.append(warning("schemas-in-doubt", f"{problem}: {remedy}", topics=sorted(affected)))
        else:
            warnings.append(warning("schemas-left-behind", problem, remedy, topics=sorted(affected)))
    return warnings


def _without_source(session: Session, topics: Collection[str]) -> list[Consequence]:
    versions = all_versions(registry_of(session))
    ids, subjects = {entry.id for entry in versions}, {entry.subject for entry in versions}
    uses, warnings = _sample(session, topics, None)
    lacking = [
        use
        for use, examples in uses.items()
        if use.id and use.id not in ids and (examples is None or f"{use.topic}-{use.part}" in subjects)
    ]
    if lacking:
        warnings.append(
            warning(
                "schemas-in-doubt",
                f"{_newest_records({use.topic for use in lacking})} may not be decodable on the target: they start "
                "like data with a schema id, as other binary data can, and the target's registry lacks "
                f"{_ids_text({use.id for use in lacking})}; if the source's registry or a backup of it can be read, "
                f"copy the schemas with `schema export` and {Command('schema import')}",
                topics=sorted({use.topic for use in lacking}),
            )
        )
    return warnings + [warning("schema-ids-unreserved", text) for text in reservation_warnings(versions)]


def _uncompared(session: Session, topics: Collection[str]) -> list[Consequence]:
    """Return a warning for the records with schema ids, if the source is lost and no schemas were copied."""
    uses, warnings = _sample(session, topics, None)
    if affected := {use.topic for use, examples in uses.items() if use.id and examples is None}:
        warnings.append(
            warning(
                "schemas-in-doubt",
                f"{_newest_records(affected)} start like data with a schema id, and the mirror has not copied the "
                "schemas, so the target's registry may lack these ids or have other schemas for them; if the source's "
                f"registry or a backup of it can be read, copy the schemas with `schema export` and "
                f"{Command('schema import')}",
                topics=sorted(affected),
            )
        )
    return warnings


def _newest_records(topics: Collection[str]) -> str:
    names = f"topic{'s' * (len(topics) > 1)} {join_names(sorted(topics), _SHOWN)}"
    return f"some of the newest records of {names}"


def _sample(
    session: Session, topics: Collection[str], wanted: Container[int] | None
) -> tuple[_Uses, list[Consequence]]:
    """Return the ids in the newest records of each partition, and a warning if --timeout has cut the reading short."""
    cluster, deadline = session.cluster, Deadline(session.timeout_s, whole=session.deadline)
    described = [topic for topic in cluster.refresh(deadline, sorted(topics)).topics if not topic.error_code]
    partitions = [(topic.name, number) for topic in described for number in range(len(topic.partitions))]
    count = min(max(_SAMPLE_OFFSETS // max(len(partitions), 1), _FEWEST_OFFSETS), _MOST_OFFSETS)
    held = ranges(cluster, partitions, True, deadline)
    spans = {partition: (max(first, end - count), end) for partition, (first, end) in held.items()}

    def check_time() -> None:
        if deadline.cancelled:
            raise Cancelled("the check of the records' schema ids was stopped")
        if deadline.expired:
            raise DeadlineExceeded("--timeout has passed")

    uses: _Uses = {}
    try:
        _read_uses(cluster, spans, wanted, session.timeout_s, check_time, uses)
    except DeadlineExceeded as error:
        message = f"the schema ids of only some partitions' newest records were checked: {error.message}"
        return uses, [warning("unknown", message)]
    return uses, []
