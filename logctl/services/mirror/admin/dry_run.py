"""What `mirror run` would do: topics, records, bytes, settings, groups, ACLs and schemas. Writes nothing."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Annotated, Any, Final, TypedDict

from logctl.admin.acls.rules import rule_of
from logctl.admin.contexts.session import Session
from logctl.admin.listings.columns import USEFUL, count, plain, size
from logctl.admin.listings.listing import Listing, View
from logctl.admin.listings.units import size_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.topics.tier_status import remote_parts
from logctl.client.admin.group_states import has_members, listed_groups
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.admin.partition_offsets import edges
from logctl.client.admin.share_positions import group_obstacles, read_offsets, share_names
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.client.validation import unvalidated_sentence
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed
from logctl.services.mirror.admin.account import source_account
from logctl.services.mirror.admin.account_listing import ListedAccount
from logctl.services.mirror.admin.account_report import account_document, account_lines, undecided_warning
from logctl.services.mirror.admin.schema_ids import next_ids_text
from logctl.services.mirror.admin.schemas import SchemaCopier, mirror_registries, require_import_mode
from logctl.services.mirror.admin.setting_reports import unfollowed_settings
from logctl.services.mirror.model.acls import plan_acls
from logctl.services.mirror.model.control import MirrorControl, read_control
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.failback import first_positions, records_left_out
from logctl.services.mirror.model.group_denials import explain_denials
from logctl.services.mirror.model.group_rules import is_followed
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import CopyPosition
from logctl.services.mirror.model.target_workers import refuse_workers
from logctl.services.mirror.model.topic_plan import PlannedTopic, TopicsPlan
from logctl.services.mirror.model.topic_planner import plan_topics

_SHOWN: Final = 20


class DryRunTopic(TypedDict):
    topic: Annotated[str, "the topic's name on the source cluster"]
    target_topic: str
    action: Annotated[
        str,
        "what the mirror would do with the target topic: create, change (its settings or partition count), keep (as "
        "it is), stop (a problem prevents copying) or skip (the source topic is not mirrored)",
    ]
    partitions: int | None
    replication_factor: Annotated[int | None, "the topic's replication factor on the target cluster"]
    records: Annotated[
        int | None, "upper bound of the records to copy; includes transaction markers, aborted and compacted records"
    ]
    size_bytes: Annotated[int | None, "bytes to copy, estimated from the source's logs, including remote storage"]
    settings: Annotated[dict[str, str], "topic settings that would be set on the target cluster now"]
    held_back: Annotated[dict[str, str], "topic settings that the mirror would not set on the target until a failover"]
    left_out: Annotated[dict[str, str], "the source topic's settings that would not be copied, with the reasons"]
    reason: Annotated[str | None, "why the mirror would stop copying the topic, or skip it"]


class DryRunAcls(TypedDict):
    add: list[str]
    delete: list[str]
    held_back: Annotated[list[str], "ACLs that the mirror would not add on the target cluster until a failover"]
    other_resources: Annotated[int, "number of the source's ACLs not copied: those of the cluster, tokens or users"]


class DryRunSchemas(TypedDict):
    subjects: int
    add: Annotated[list[str], "the schema versions that would be added to the target registry, as SUBJECT:VERSION"]
    reserved_ids: Annotated[
        dict[str, int], "by registry context, the id above which the target registry would assign new schema ids"
    ]


class DryRunFacts(TypedDict):
    mirror: str
    reverses: Annotated[str | None, "for a failback: the failed-over mirror that copied in the opposite direction"]
    groups: Annotated[list[str], "the groups with committed offsets in the selected topics"]
    active_groups: Annotated[
        list[str], "groups whose offsets would not be copied: they have members on the target cluster"
    ]
    adopted_topics: Annotated[list[str], "existing topics of the target cluster that the mirror would take over"]
    warnings: list[str]
    acls: DryRunAcls | None
    schemas: DryRunSchemas | None
    account: Annotated[ListedAccount, "what the mirror would copy of the source cluster, and what it would not"]


DRY_RUN: Final = Listing(
    "topics",
    DryRunTopic,
    (
        plain("TOPIC", "topic"),
        plain("TARGET", "target_topic", spare=USEFUL),
        plain("ACTION", "action"),
        count("PARTITIONS", "partitions"),
        count("REPLICAS", "replication_factor", spare=USEFUL),
        count("RECORDS", "records"),
        size("SIZE", "size_bytes"),
        plain("SETTINGS", "settings", wide=True),
        plain("HELD-BACK", "held_back", wide=True),
        plain("LEFT-OUT", "left_out", wide=True),
        plain("REASON", "reason", wide=True),
    ),
    also=DryRunFacts,
)


def dry_run(reading: Session, writing: Session, definition: MirrorDefinition) -> View:
    """The view's errors are everything that would keep the mirror from copying all that was asked for."""
    source, target, deadline = reading.cluster, writing.cluster, writing.deadline
    control = read_control(target, definition.name, deadline)
    plan = plan_topics(source, target, definition, deadline, control)
    failures: dict[str, LogctlError] = {
        f"topic {topic}": OperationFailed(stop.problem, stop.advice) for topic, stop in plan.stops.items()
    }
    failures.update((problem, OperationFailed(problem)) for problem in plan.problems)
    deadline.renew()
    positions = first_positions(source, target, definition, deadline)
    stored = {} if control.definition is None else read_positions(target, definition.name, deadline)
    for partition, first in positions.items():
        if partition[0] in plan.topics and partition not in stored and (stop := records_left_out(partition, first)):
            failures.setdefault(f"topic {partition[0]}", OperationFailed(stop.problem, stop.advice))
    positions |= stored
    rows = {name: _row(plan, name) for name in sorted({*plan.topics, *plan.stops, *plan.skipped})}
    _add_amounts(source, plan, positions, rows, failures, deadline)
    for topic in plan.topics.values():
        if topic.has_other_records:
            problem = f"topic {topic.target} on the target cluster has records that the mirror did not write"
            rows[topic.source]["reason"] = problem
            hint = (
                f"delete topic {topic.target} on the target cluster, or use --prefix; otherwise the mirror copies to "
                f"that topic only after you accept its existing records with {Command('mirror resume')}"
            )
            failures[f"topic {topic.source}"] = OperationFailed(problem, hint)
    deadline.renew()
    groups, active = _groups(source, target, plan, failures, deadline)
    deadline.renew()
    account = source_account(reading, writing, definition, control, plan=plan)
    warnings = plan.warnings() + ([unvalidated_sentence(target)] if target.skipped_validation else [])
    refuse_workers(target, definition, control, deadline)
    schemas = _schemas(reading, writing, plan, control, failures, warnings) if definition.copies_schemas else None
    facts = DryRunFacts(
        mirror=definition.name,
        reverses=definition.reverses,
        groups=groups,
        active_groups=active,
        adopted_topics=sorted(topic.target for topic in plan.adopted()),
        warnings=warnings,
        acls=_acls(source, target, plan, control, failures, deadline) if definition.copies_acls else None,
        schemas=schemas,
        account=account_document(account, definition.name, has_all_items=True),
    )
    empty = "no source topic is selected for mirroring"
    return DRY_RUN.view(list(rows.values()), failures, **facts)._replace(empty=empty, observed=account)


def _row(plan: TopicsPlan, name: str) -> DryRunTopic:
    topic = plan.topics.get(name)
    return DryRunTopic(
        topic=name,
        target_topic=plan.definition.target_topic(name),
        action=_action(topic) if topic else "stop" if name in plan.stops else "skip",
        partitions=plan.partitions.get(name),
        replication_factor=topic.replication_factor if topic else None,
        records=None,
        size_bytes=None,
        settings=topic.settings.changes if topic else {},
        held_back=topic.settings.held_back if topic else {},
        left_out={**unfollowed_settings(topic.memory), **topic.settings.left_out} if topic else {},
        reason=plan.stops[name].problem if name in plan.stops else plan.skipped.get(name),
    )


def _action(topic: PlannedTopic) -> str:
    if topic.is_new or topic.has_other_records:
        return "create" if topic.is_new else "stop"
    return "change" if topic.settings.changes or topic.target_partitions < topic.partitions else "keep"


def _add_amounts(
    source: Cluster,
    plan: TopicsPlan,
    positions: Mapping[TopicPartition, CopyPosition],
    rows: Mapping[str, DryRunTopic],
    failures: dict[str, LogctlError],
    deadline: Deadline,
) -> None:
    """An amount stays unknown if any of its partitions is."""
    wanted = {name: range(topic.partitions) for name, topic in plan.topics.items()}
    found = edges(source, wanted, deadline)
    failures.update(found.failures)
    sizes = _log_sizes(source, wanted, deadline) if wanted else {}
    _add_remote_sizes(source, {name for name, topic in plan.topics.items() if topic.is_tiered}, sizes, deadline)
    for name, topic in plan.topics.items():
        firsts, ends = found.first.of(name), found.stable.of(name)
        records, size_bytes, known, topic_ids = 0, 0.0, 0, (topic.source_id, topic.target_id)
        for number, (first, end) in enumerate(zip(firsts, ends, strict=False)):
            if first is not None and end is not None:
                position = positions.get((name, number))
                copied = position.source_offset if position and position[:2] == topic_ids else 0
                remaining = max(0, end - max(first, copied))
                records, known = records + remaining, known + 1
                size_bytes += sizes.get((name, number), 0) * remaining / max(1, end - first)
        if known == topic.partitions:
            rows[name]["records"] = records
            if all((name, number) in sizes for number in wanted[name]):
                rows[name]["size_bytes"] = round(size_bytes)


def _log_sizes(source: Cluster, wanted: Mapping[str, range], deadline: Deadline) -> dict[TopicPartition, int]:
    """The largest replica of each partition. Sizes need Describe on the cluster, which the mirror itself does not."""
    sizes: dict[TopicPartition, int] = {}
    try:
        directories = describe_log_dirs(source, deadline.at_most(deadline.left_s / 2), (), wanted)
    except LogctlError:
        return sizes
    for _, replica in directories.replicas():
        partition = replica.topic, replica.partition
        sizes[partition] = max(sizes.get(partition, 0), replica.size_bytes)
    return sizes


def _add_remote_sizes(source: Cluster, tiered: set[str], sizes: dict[TopicPartition, int], deadline: Deadline) -> None:
    """Replace the local sizes of tiered topics by their totals, or remove them. Apache Kafka reports no remote sizes,
    so its remote records count with the mean size of the local ones."""
    parts = remote_parts(source, tiered, deadline) if tiered else {}
    for partition in [partition for partition in sizes if partition[0] in tiered]:
        del sizes[partition]
    for partition, part in parts.items():
        if part.local_bytes is None or part.remote_only_records is None:
            continue
        local_records = (part.end_offset or 0) - (part.local_start_offset or 0)
        if part.remote_only_bytes is not None:
            sizes[partition] = part.local_bytes + part.remote_only_bytes
        elif local_records > 0:
            sizes[partition] = part.local_bytes + part.local_bytes * part.remote_only_records // local_records


def _groups(
    source: Cluster, target: Cluster, plan: TopicsPlan, failures: dict[str, LogctlError], deadline: Deadline
) -> tuple[list[str], list[str]]:
    followed = listed_groups(source, lambda group: is_followed(plan.definition, group), failures, deadline)
    offsets = read_offsets(source, followed, share_names(followed.values()), failures, deadline)
    explain_denials(failures, "source")
    kinds = {name: followed[name].kind for name in offsets if any(topic in plan.topics for topic, _ in offsets[name])}
    on_target = listed_groups(target, kinds.__contains__, failures, deadline) if kinds else {}
    groups = sorted(kinds.keys() - group_obstacles(target, kinds, on_target, deadline).keys())
    return groups, [name for name in groups if name in on_target and has_members(on_target[name].state)]


def _acls(
    source: Cluster,
    target: Cluster,
    topics: TopicsPlan,
    control: MirrorControl,
    failures: dict[str, LogctlError],
    deadline: Deadline,
) -> DryRunAcls | None:
    try:
        plan = plan_acls(source, target, topics, control, deadline)
    except (OperationFailed, AccessDenied) as error:
        failures["acls"] = error
        return None
    failures.update((found.problem, OperationFailed(found.problem, found.advice)) for found in plan.problems)
    add, delete, held_back = (
        [str(rule_of(acl)) for acl in acls] for acls in (plan.to_add, plan.to_delete, plan.held_back)
    )
    return DryRunAcls(add=add, delete=delete, held_back=held_back, other_resources=plan.other_resources)


def _schemas(
    source: Session,
    target: Session,
    topics: TopicsPlan,
    control: MirrorControl,
    failures: dict[str, LogctlError],
    warnings: list[str],
) -> DryRunSchemas | None:
    try:
        if control.definition is None or not control.definition.copies_schemas:
            require_import_mode(mirror_registries(source, target, target.deadline)[1])
        copier = SchemaCopier(source, target)
        plan = copier.plan(topics.definition, topics.partitions, target.deadline)
        reserved = copier.placeholders(plan, target.deadline)
    except LogctlError as error:
        failures["schemas"] = error
        return None
    failures.update((found.problem, OperationFailed(found.problem, found.advice)) for found in plan.problems)
    warnings += plan.warnings
    warnings += [
        f"the mirror would change the global {name} of the target's registry from {settings.target[name]} to {value}"
        for settings in plan.settings
        for name, value in settings.wanted.items()
        if settings.subject is None and value != settings.target[name]
    ]
    added = [f"{entry.subject}:{entry.version}" for entry in plan.missing]
    return DryRunSchemas(subjects=plan.subjects, add=added, reserved_ids=reserved)


def dry_run_lines(view: View) -> Iterator[str]:
    """The text below the table of `dry_run`. It contains the clusters' names and values unescaped."""
    rows, facts = list(view.items), view.extra
    yield from _shared_lines(rows, "set", lambda row: [f"{name}={value}" for name, value in row["settings"].items()])
    yield from _shared_lines(rows, "set at failover", lambda row: [f"{n}={v}" for n, v in row["held_back"].items()])
    yield from _shared_lines(rows, "not set", lambda row: [f"{n}, {reason}" for n, reason in row["left_out"].items()])
    if facts["adopted_topics"]:
        yield f"existing target topics that the mirror takes over: {join_names(facts['adopted_topics'], _SHOWN)}"
    yield f"groups: {join_names(facts['groups'], _SHOWN) or 'none'}"
    if facts["active_groups"]:
        active = join_names(facts["active_groups"], _SHOWN)
        yield f"groups whose offsets are not copied, because they have members on the target cluster: {active}"
    if acls := facts["acls"]:
        for label, key in (("add ACL", "add"), ("delete ACL", "delete"), ("add ACL at failover", "held_back")):
            yield from (f"{label}: {text}" for text in acls[key])
        deferred = f"{len(acls['held_back'])} to add at failover"
        yield f"ACLs: {len(acls['add'])} to add, {len(acls['delete'])} to delete, {deferred}"
    if schemas := facts["schemas"]:
        missing = join_names(schemas["add"], _SHOWN) or "none"
        subjects = counted(schemas["subjects"], "subject")
        yield f"schemas: {subjects}; versions to add to the target registry: {missing}"
        if reserved := schemas["reserved_ids"]:
            yield f"schema ids: the target registry would assign new ids from {next_ids_text(reserved)}"
    if facts["reverses"]:
        yield f"this mirror copies back the topics of mirror {facts['reverses']}, starting where that mirror ended"
    yield from account_lines(view.observed, "-o json")
    yield from filter(None, [undecided_warning(view.observed)])
    yield _total([row for row in rows if row["action"] not in ("skip", "stop")], facts["mirror"])


def _shared_lines(
    rows: Sequence[Mapping[str, Any]], label: str, texts: Callable[[Mapping[str, Any]], list[str]]
) -> Iterator[str]:
    """A line for each text, with the topics that have it."""
    topics: dict[str, list[str]] = {}
    for row in rows:
        for text in texts(row):
            topics.setdefault(text, []).append(row["topic"])
    return (f"{label}: {text} ({join_names(names)})" for text, names in sorted(topics.items()))


def _total(rows: Sequence[Mapping[str, Any]], mirror: str) -> str:
    parts = [counted(len(rows), "topic")]
    if all(row["records"] is not None for row in rows):
        parts.append(f"at most {sum(row['records'] for row in rows):,} records")
    if all(row["size_bytes"] is not None for row in rows):
        parts.append(f"about {size_text(sum(row['size_bytes'] for row in rows))}")
    return f"mirror {mirror} would copy {', '.join(parts)}; nothing was changed"
