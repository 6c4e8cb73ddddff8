"""List, describe, create, alter and delete topics."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.history_arguments import Since, Step, Until
from logctl.admin.catalogue.move_arguments import PER_BROKER, Allow, PerBroker, Places, ThrottleOrDefault
from logctl.admin.catalogue.read_registry import Poll, Repeat, read
from logctl.admin.catalogue.topic_arguments import (
    DataFormat,
    ExcludeInternal,
    MatchingTopics,
    NewPartitions,
    StartGroups,
    TopicPatterns,
    TopicRegex,
)
from logctl.admin.catalogue.topic_facts import (
    ACTIVITY_FACT,
    GROWTH_FACT,
    TOPICS_FACT,
    USAGE_FACT,
)
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.columns import Column
from logctl.admin.listings.listing import Nested, View
from logctl.admin.timeline.listing import TOPIC_HISTORY
from logctl.admin.topics.listing import (
    BY_BROKER,
    BYTES_IN,
    DESCRIBED,
    LISTED,
    OF_TOPIC,
    REMOTE_SIZES,
    SIZED,
    listed_topics,
    size_headline,
    sized,
)
from logctl.admin.topics.stats_listing import STATS, hidden_partitions_note
from logctl.admin.topics.usage_listing import FEW_TOPICS
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session
    from logctl.admin.topics.topics import TopicSelection

Topics = Annotated[tuple[str, ...], Argument("The names of the topics.", "TOPIC", also=("--topic",))]
Config = Annotated[Mapping[str, str] | None, Argument("A topic setting, such as retention.ms=7d.", "NAME=VALUE")]
IfExists = Annotated[bool, Argument("Do not fail if a topic does not exist.")]
IfNotExists = Annotated[bool, Argument("Do not fail if the topic already exists.")]
WithOverrides = Annotated[
    bool, Argument("Show only topics that override a default setting.", option="--topics-with-overrides")
]
Idle = Annotated[
    str | None, Argument("Show only topics without a write, a commit or a running reader for this long.", "DURATION")
]
IdleWatch = Annotated[
    str | None, Argument("With --idle: how long to watch the topics for writes. Default: 10s.", "DURATION", "--for")
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(LISTED, example="'order*' -o json\n--idle 30d", fact=[TOPICS_FACT, USAGE_FACT, ACTIVITY_FACT])
def list_(
    session: Session,
    topics: TopicPatterns = (),
    *,
    regex: TopicRegex = None,
    exclude_internal: ExcludeInternal = False,
    with_overrides: WithOverrides = False,
    if_exists: Annotated[bool, Argument("Ignore topics that do not exist.", hidden=True)] = False,
    usage: Annotated[
        bool, Argument("Also show each topic's size, records, last write, retention and readers.")
    ] = False,
    idle: Idle = None,
    window: IdleWatch = None,
) -> View:
    """List topics.

    Replaces kafka-topics --list.

    Details:
    The last write is the newest record timestamp, which producers set unless the topic has
    message.timestamp.type=LogAppendTime. Readers are groups: a consumer that commits no offsets is not seen.

    --idle does not list the topics that it cannot judge, such as topics that were never written, and names them with
    the reason. It cannot notice records that were written with old timestamps, unless they arrive during --for,
    contradict the retention, or reached a logctl node in the last five minutes.
    """
    from logctl.admin.changes.snapshot import moves_if_lagging
    from logctl.admin.topics.topics import describe_topics, list_topics

    if window is not None and idle is None:
        raise UsageError("--for needs --idle", "add --idle 30d, or leave out --for")
    idle_s, watch_s = None if idle is None else parse_duration_s(idle), parse_duration_s(window or "10s")
    meant = _selection(topics, regex, exclude_internal, missing_ok=if_exists)._replace(empty_ok=True)
    look = describe_topics if with_overrides else list_topics
    found = look(session.cluster, meant, session.deadline)
    partitions = (partition for topic in found.topics for partition in topic.partitions)
    moving = found.moving if with_overrides else moves_if_lagging(session.cluster, partitions, session.deadline)
    found = found._replace(topics=[topic for topic in found.topics if topic.configs or not with_overrides])
    view = LISTED.view(listed_topics(found.topics, moving), found.failures, cluster_id=found.cluster_id)
    view = view._replace(related=_usage_columns)
    if not usage and idle_s is None:
        return view
    from logctl.admin.catalogue.topic_views import with_usage

    return with_usage(session, view, found, idle_s, watch_s)


@read(DESCRIBED, example="orders", watch=Repeat())
def describe(
    session: Session,
    topics: TopicPatterns = (),
    *,
    regex: TopicRegex = None,
    topic_id: Annotated[str | None, Argument("Show only the topic with this topic id.", "ID")] = None,
    exclude_internal: ExcludeInternal = False,
    with_overrides: WithOverrides = False,
    under_replicated_partitions: Annotated[
        bool, Argument("Show only partitions with a replica that is out of sync.")
    ] = False,
    unavailable_partitions: Annotated[bool, Argument("Show only partitions without a running leader.")] = False,
    under_min_isr_partitions: Annotated[
        bool, Argument("Show only partitions with fewer in-sync replicas than min.insync.replicas.")
    ] = False,
    at_min_isr_partitions: Annotated[
        bool, Argument("Show only partitions with exactly min.insync.replicas in-sync replicas.")
    ] = False,
    if_exists: IfExists = False,
    usage: Annotated[
        bool | None,
        Argument(
            "Show each topic's size, records, last write, retention, readers, writers, and who may read and write. "
            f"Default: for up to {FEW_TOPICS} topics, unless partitions are selected; "
            "in a table, only on a terminal and with headers.",
            option="--usage/--no-usage",
        ),
    ] = None,
) -> View:
    """Show topics with their owner, size, readers, writers, access, settings, and each partition's leader and replicas.

    Replaces kafka-topics --describe, and selects partitions by the same rules.

    Details:
    Readers are groups. Writers are the idempotent and transactional producers that the leaders remember, by default
    for a day; logctl's nodes also name the user, client id and host of each writer of the last five minutes. Who may
    read and write follows from the topic's ACLs, as in `logctl acl explain`. A member of a group also needs a right on
    the group, and a transactional producer on its id.
    """
    from logctl.admin.catalogue.topic_views import descriptions
    from logctl.admin.partitions import partitions

    meant = _selection(topics, regex, exclude_internal, topic_id, if_exists)
    flags = {
        partitions.UNDER_REPLICATED: under_replicated_partitions,
        partitions.OFFLINE: unavailable_partitions,
        partitions.UNDER_MIN_ISR: under_min_isr_partitions,
        partitions.AT_MIN_ISR: at_min_isr_partitions,
    }
    return descriptions(session, meant, {name for name, wanted in flags.items() if wanted}, with_overrides, usage)


@read(SIZED, example="--sort -size\n--by prefix", watch=Repeat(), fact=GROWTH_FACT)
def size(
    session: Session,
    topics: TopicPatterns = (),
    *,
    regex: TopicRegex = None,
    exclude_internal: ExcludeInternal = False,
    by_broker: Annotated[bool, Argument("Show the size of each topic on each broker.")] = False,
    by: Annotated[
        Literal["prefix", "owner"] | None,
        Argument("Add up topics, partitions, sizes and write rates by the prefix of the name, or by the owner."),
    ] = None,
    prefixes: Annotated[
        tuple[str, ...], Argument("Add up the topics by these prefixes; the longest match counts.", "NAME,...")
    ] = (),
    depth: Annotated[
        int | None, Argument("The number of parts of a name that make its prefix. Default: 1.", "N")
    ] = None,
    since: Annotated[
        str | None, Argument("Show the mean write rates since this time. Default with --by: 1d.", "TIME")
    ] = None,
) -> Poll:
    """Show the size of topics, and the disk space that all their replicas use.

    A total that lacks the replicas of an unreachable broker is marked with `+`. Replaces adding up the output of
    kafka-log-dirs --describe.

    Details:
    For tiered topics, SIZE and ON-DISK are the local part, REMOTE is in remote storage, and TOTAL counts each record
    once. With --watch, IN has the bytes written a second, from the second round on. With --since or --by, IN is a mean
    that comes from the records' timestamps.

    A prefix is the name up to its first dot, or in a name without dots up to its first hyphen or underscore. An owner
    is that of the applied state file which declares the topic. The last row has the topics without a prefix or owner.
    """
    from logctl.admin.catalogue.topic_traffic import period_ms_since, sums_view, topic_rates
    from logctl.admin.topics.byte_rates import WriteMeter, local_starts
    from logctl.admin.topics.size_sums import Grouping
    from logctl.admin.topics.sizes import topic_sizes

    selection, meter = _selection(topics, regex, exclude_internal), WriteMeter()
    grouping = Grouping.of(by, prefixes, depth)
    if by_broker and (grouping or since):
        raise UsageError("--by-broker cannot be combined with --by, --prefixes, --depth or --since")
    period_ms = period_ms_since(since or "1d") if since or grouping else None

    def look(now: Session) -> View:
        found = topic_sizes(now.cluster, selection, now.deadline)
        has_tiers = any(topic.tier for topic in found.topics)
        if period_ms:
            rates, _, notes = topic_rates(now, found, period_ms)
        else:
            notes = []
            rates = meter.add(found.sample, partial(local_starts, now.cluster, now.deadline, has_tiers)).by_topic
        items = [sized(topic, rates.get(topic.name)) for topic in found.topics]
        view = SIZED.view(items, found.failures, cluster_id=found.cluster_id)._replace(related=_usage_columns)
        if by_broker:
            return view._replace(columns=BY_BROKER, nested=Nested("brokers", "TOPIC", size_headline, OF_TOPIC))
        added = (*(REMOTE_SIZES if has_tiers else ()), *((BYTES_IN,) if rates or period_ms else ()))
        view = view._replace(columns=(*SIZED.columns, *added)) if added else view
        view = view._replace(extra={**view.extra, "notes": notes}, footnotes=notes) if notes else view
        return sums_view(now, view, grouping, rates) if grouping else view

    return look


@read(STATS, example="orders\norders --since 7d --decode-key")
def stats(
    session: Session,
    topic: Annotated[str, Argument("The topic's name.", "TOPIC")],
    *,
    since: Annotated[
        str | None,
        Argument("Examine the records since this time. Default: 1h, or all records if none is so recent.", "TIME"),
    ] = None,
    max_messages: Annotated[int, Argument("Sample at most this number of records.", "N", aliases=("-n",))] = 10_000,
    max_bytes: Annotated[str, Argument("End the sample at this size, fetched or uncompressed.", "SIZE")] = "32MiB",
    decode_key: Annotated[bool, Argument("Decode keys by their schema ids, as `record consume` does.")] = False,
    key_schema_file: Annotated[str | None, Argument("Decode keys with this schema.", "FILE[:MESSAGE]")] = None,
    key_format: Annotated[DataFormat | None, Argument("The format in which keys are read.")] = None,
) -> View:
    """Show a topic's skew across partitions, its hottest keys, its share of tombstones and its record sizes.

    The skew comes from offsets. The other figures are estimates from a sample of committed records, which needs the
    right to read the topic. The masks and formats of the context apply to the keys.

    Details:
    The sample consists of about 40 slices of consecutive records, spread over the partitions in proportion to their
    records. A key that occurs in few slices may be a short burst. A record's size is that of its key, value and headers
    without compression. Brokers send whole batches, so the last request can exceed --max-bytes by a batch per leader.
    """
    from logctl.admin.catalogue.topic_traffic import period_ms_since
    from logctl.admin.copying.arguments import copy_decoding
    from logctl.admin.records.reading import DecodingChoice
    from logctl.admin.topics.stats import sample_limits, topic_stats

    decoding = copy_decoding({"key": (key_format, decode_key, key_schema_file)})
    choice = DecodingChoice(**decoding) if decoding else DecodingChoice()
    period_ms = None if since is None else period_ms_since(since)
    item, failures, denial = topic_stats(session, topic, period_ms, sample_limits(max_messages, max_bytes), choice)
    return STATS.view([item], failures, cluster_id=session.cluster.cluster_id)._replace(
        footnotes=[*item["notes"], *hidden_partitions_note(item)], reported_errors={topic: denial} if denial else {}
    )


@read(TOPIC_HISTORY, example="orders\norders --since 7d --step 1h -o csv")
def history(
    session: Session,
    topic: Annotated[str, Argument("The topic's name.", "TOPIC")],
    *,
    since: Since = None,
    until: Until = None,
    step: Step = None,
) -> View:
    """Show how many records a second were written to a topic over time, with the changes of the topic.

    A terminal gets a chart; a pipe and -o wide get a table. The figures come from the records' timestamps, so nothing
    has to run beforehand. What the cluster no longer knows is a gap with its reason. Times are in UTC.
    """
    from logctl.admin.groups.group_history import commits_in_topics
    from logctl.admin.listings.period import parse_period
    from logctl.admin.past_changes.history_events import with_changes
    from logctl.admin.timeline.changes import resource_filter
    from logctl.admin.timeline.history import topic_history
    from logctl.admin.timeline.views import history_view

    period = parse_period(since, until, step)
    past = topic_history(session.cluster, [topic], period, session.deadline, commits_in_topics)
    past = with_changes(session, past, resource_filter({f"topic {topic}"}))
    return history_view(past, session.cluster.cluster_id)


def _selection(
    names: Sequence[str],
    regex: str | None,
    exclude_internal: bool,
    topic_id: str | None = None,
    missing_ok: bool = False,
) -> TopicSelection:
    from logctl.admin.topics.topics import selection_of

    return selection_of(names, regex, internal=not exclude_internal, topic_id=topic_id, missing_ok=missing_ok)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(actions="topic.create", example={"topics": ["orders"], "partitions": 6, "config": {"retention.ms": "7d"}})
def create(
    topics: Topics,
    *,
    partitions: Annotated[int | None, Argument("Number of partitions. Default: the broker's num.partitions.")] = None,
    replication_factor: Annotated[
        int | None, Argument("Replicas per partition. Default: the broker's default.replication.factor.")
    ] = None,
    config: Config = None,
    replica_assignment: Annotated[
        str | None, Argument("Broker ids for each partition: ':' between replicas, ',' between partitions.", "1:2,2:3")
    ] = None,
    if_not_exists: IfNotExists = False,
) -> Operation:
    """Create topics, and wait until they appear in the cluster's metadata.

    Replaces kafka-topics --create.
    """
    from logctl.admin.configs.input import plain_settings
    from logctl.admin.partitions.partitions import parse_assignment
    from logctl.admin.topics.changes import CreateTopic, combined

    brokers = parse_assignment(replica_assignment)
    settings = plain_settings(config or {})
    each = [
        CreateTopic(name, partitions, replication_factor, settings, brokers, if_not_exists)
        for name in dict.fromkeys(topics)
    ]
    return combined("create", each)


@change(
    actions="topic.add_partitions config.change replicas.move",
    risk=Risk.DESTRUCTIVE,
    example={"topic": "orders", "partitions": 12, "config": {"retention.ms": "7d"}},
)
def alter(
    topic: Annotated[tuple[str, ...], Argument("Names of the topics.", "TOPIC", also=("--topic",))] = (),
    *,
    matching: MatchingTopics = (),
    partitions: Annotated[int | None, Argument("The new total number of partitions.", "TOTAL")] = None,
    replica_assignment: NewPartitions = None,
    start_groups: StartGroups = None,
    config: Config = None,
    delete_config: Annotated[tuple[str, ...], Argument("Reset this topic setting to its default.", "NAME")] = (),
    replication_factor: Annotated[int | None, Argument("The new number of replicas per partition.")] = None,
    throttle: ThrottleOrDefault = None,
    per_broker: PerBroker = PER_BROKER,
    allow: Allow = (),
) -> Operation | Unresolved:
    """Add partitions to topics, or change their settings or replication factor.

    After partitions are added, a key may map to another partition. --replication-factor cannot be combined with other
    changes. It copies replicas with the throttle and safety checks of `logctl reassign execute`, and waits until they
    are in sync. Replaces kafka-topics --alter.
    """
    from logctl.admin.configs.input import plain_settings
    from logctl.admin.partitions.partitions import parse_assignment
    from logctl.admin.topics.alter import AlterTopic
    from logctl.admin.topics.changes import combined
    from logctl.admin.topics.matching import for_topics

    named = tuple(filter(None, topic))
    settings: dict[str, str | None] = {**plain_settings(config or {})}
    for name in delete_config:
        if name in settings:
            raise UsageError(f"setting {name} is given with both --config and --delete-config")
        settings[name] = None
    brokers = parse_assignment(replica_assignment)
    if replication_factor is not None:
        if partitions is not None or brokers or settings or start_groups:
            raise UsageError(
                "--replication-factor cannot be combined with other changes to the topic",
                f"run {Command('topic alter')} twice: once with --replication-factor, and once without",
            )
        return for_topics(
            named,
            matching,
            lambda names: _change_replication_factor(names, replication_factor, throttle, per_broker, allow),
        )
    if (throttle, per_broker) != (None, PER_BROKER):
        raise UsageError(
            "--throttle and --per-broker apply only with --replication-factor",
            "add --replication-factor, or omit --throttle and --per-broker",
        )

    def build(names: tuple[str, ...]) -> Operation:
        return combined(
            "alter", [AlterTopic(name, partitions, brokers, settings, start_groups, allow) for name in names]
        )

    return for_topics(named, matching, build)


def _change_replication_factor(
    topics: tuple[str, ...], factor: int, throttle: str | None, per_broker: int, allow: tuple[str, ...]
) -> Operation:
    from logctl.admin.moves.continuation import ContinuableMoves
    from logctl.admin.moves.goals import MoveGoal
    from logctl.admin.moves.limits import pace_or_default
    from logctl.admin.moves.reassign import Reassign

    pace = pace_or_default(throttle, None, per_broker, allow)
    return ContinuableMoves(Reassign(MoveGoal(factors=dict.fromkeys(topics, factor)), pace))


@change(actions="topic.create", example={"source": "orders", "target": "orders-v2"})
def clone(
    source: Annotated[str, Argument("The topic to clone.", "SOURCE", missing="no topic was named")],
    target: Annotated[
        str | None, Argument("Name of the new topic; optional when cloning from another cluster.", "NEW")
    ] = None,
    *,
    from_bootstrap: Annotated[
        str | None, Argument("Read the source topic from the cluster at this address.", "HOST:PORT,...")
    ] = None,
    from_context: Annotated[
        str | None, Argument("Read the source topic from the cluster of this context.", "NAME")
    ] = None,
    partitions: Annotated[int | None, Argument("Number of partitions. Default: as in the source topic.")] = None,
    replication_factor: Annotated[
        int | None, Argument("Replicas per partition. Default: as in the source topic.")
    ] = None,
    config: Annotated[
        Mapping[str, str] | None, Argument("Add or override a setting in the new topic.", "NAME=VALUE")
    ] = None,
    if_not_exists: IfNotExists = False,
) -> Unresolved:
    """Create a topic with the partitions, replication factor and settings of another; records are not copied."""
    from logctl.admin.configs.input import plain_settings
    from logctl.admin.contexts.target import ClusterTarget
    from logctl.admin.team.temporary_settings import lasting_settings
    from logctl.admin.topics.clone import CloneTopic

    elsewhere = None if from_bootstrap is None and from_context is None else ClusterTarget(from_bootstrap, from_context)
    if target is None and elsewhere is None:
        raise UsageError(
            f"cannot clone topic {source}: the new topic was not named",
            "give the new topic's name after the source topic's name",
        )
    settings = plain_settings(config or {})
    clone = CloneTopic(source, target or source, elsewhere, partitions, replication_factor, settings, if_not_exists)
    return clone._replace(settings_of=lasting_settings)


@change(
    actions="log.trim log.restore_policy",
    risk=Risk.DESTRUCTIVE,
    example={"topics": ["orders"], "before": "2026-01-31T12:00:00Z"},
)
def trim(
    topics: Places = (),
    *,
    matching: MatchingTopics = (),
    before_offset: Annotated[int | None, Argument("Delete the records before this offset.", "OFFSET")] = None,
    before: Annotated[
        str | None,
        Argument("Delete records older than this time or age, such as 2026-01-31T12:00:00Z, @EPOCH_MS or 2h.", "TIME"),
    ] = None,
    to_latest: Annotated[bool, Argument("Delete all records up to the latest offset.")] = False,
    offset_json_file: Annotated[
        str | None, Argument("Delete the records before the offsets in this kafka-delete-records JSON file.", "FILE")
    ] = None,
) -> Operation | Unresolved:
    """Delete the oldest records of topics: before an offset, before a time, or all records.

    The preview shows the number of records and their approximate size. Deletion cannot be undone, so it needs
    confirmation or -y. In a compacted topic, keys whose newest record is deleted lose their only value.
    Replaces kafka-delete-records.

    Details:
    A compacted topic gets the policy `delete`, without retention limits, for the time of the deletion.
    """
    from logctl.admin.partitions.partitions import parse_places
    from logctl.admin.topics.delete_records import TrimAsListed, TrimBefore, cut_of, read_cuts
    from logctl.admin.topics.matching import for_topic_partitions
    from logctl.common.files.text import read_document_text, source_name

    if (before_offset is not None, before is not None, to_latest, offset_json_file is not None).count(True) != 1:
        raise UsageError(
            "select the records to delete with exactly one of --before-offset, --before, --to-latest, "
            "--offset-json-file"
        )
    if offset_json_file is not None:
        if topics or matching:
            raise UsageError("--offset-json-file cannot be combined with topic names or --matching")
        text = read_document_text(offset_json_file, "--offset-json-file")
        return TrimAsListed(read_cuts(text, source_name(offset_json_file)))
    cut = cut_of(before_offset, before)
    return for_topic_partitions(topics, matching, lambda words: TrimBefore(parse_places(words), cut), is_strict=True)


@change(actions="topic.delete", risk=Risk.DESTRUCTIVE, example={"topics": ["orders"]})
def delete(
    topics: Annotated[tuple[str, ...], Argument("The names of the topics.", "TOPIC")] = (),
    *,
    regex: Annotated[
        str | None,
        Argument(
            "Delete the topics that match this regular expression, as in kafka-topics.", "REGEX", option="--topic"
        ),
    ] = None,
    matching: Annotated[tuple[str, ...], Argument("Delete the topics that match this shell pattern.", "PATTERN")] = (),
    if_exists: IfExists = False,
    internal: Annotated[bool, Argument("Allow deleting internal topics, such as __consumer_offsets.")] = False,
) -> Operation:
    """Delete topics with all their records, and wait until the topics are gone.

    Needs confirmation or -y. --dry-run shows which topics a pattern matches. Replaces kafka-topics --delete.
    If the context has a backup store, the topics are saved first, and `logctl audit undo` restores them.
    """
    from logctl.admin.topics.changes import DeleteTopics
    from logctl.admin.topics.topics import selection_of
    from logctl.client.names import refuse_partitions

    if not (topics or regex or matching):
        raise UsageError("no topic was named", f"name the topics to delete; {Command('topic list')} lists the topics")
    refuse_partitions(topics)
    meant = selection_of(dict.fromkeys(topics), regex)
    return DeleteTopics(tuple(dict.fromkeys(meant.names)), if_exists, meant.regex, internal, matching)


def _usage_columns() -> tuple[str, Sequence[Column]]:
    from logctl.admin.topics.usage_listing import USAGE_COLUMNS

    return Command("topic list --usage").line, USAGE_COLUMNS
