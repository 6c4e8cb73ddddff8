"""Keep the older records of topics in remote storage, such as a bucket."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.catalogue.topic_arguments import MatchingTopics
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.admin.tier.listing import TIERS, ListedTier
from logctl.admin.tier.restore_listing import STORED_TOPICS
from logctl.admin.tier.verify_listing import VERIFIED_TIERS
from logctl.common.errors import UsageError
from logctl.security.secrets import looks_secret

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Topics = Annotated[tuple[str, ...], Argument("The names of the topics.", "TOPIC")]
TieredTopics = Annotated[
    tuple[str, ...], Argument("Topic names or shell patterns. Default: all tiered topics.", "TOPIC")
]
_STORE_HELP = "The remote storage: a folder, or a URL such as s3://BUCKET/PREFIX."
_Store = Annotated[
    str, Argument(_STORE_HELP, "URL", missing="no remote storage was named", missing_hint="add --tier URL")
]
_ReportedStore = Annotated[
    str | None, Argument("URL or folder of the remote storage. Default: the location that the brokers report.", "URL")
]
_ReadAll = Annotated[
    bool, Argument("Also read the remote segments in full, and check their checksums, offsets and indexes.")
]
_StoreSettings = Annotated[
    Mapping[str, str] | None,
    Argument(
        "A broker setting with credentials for the remote storage; give a secret as env:NAME or file:PATH.",
        "NAME=VALUE",
        is_secret_name=looks_secret,
    ),
]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(TIERS, example="\norders --partitions", watch=Repeat(), fact=RowsFact("tiers", ListedTier))
def status(
    session: Session,
    topics: TieredTopics = (),
    *,
    partitions: Annotated[bool, Argument("List each partition with its local and remote offsets.")] = False,
) -> View:
    """Show the local and remote bytes of tiered topics, their upload backlog, and errors with their remedies.

    The figures are those of the leaders; the errors are those of all replicas and brokers. The exit code is 1 if a
    task of tiered storage is failing. Apache Kafka reports only offsets and local bytes; `-` marks an unknown figure.
    """
    from logctl.admin.tier.status_view import status_view

    return status_view(session, topics, partitions=partitions)


@read(VERIFIED_TIERS, actions="repair.upload", example="\norders --read-all --tier /mnt/kafka-tier")
def verify(
    session: Session,
    topics: TieredTopics = (),
    *,
    tier: _ReportedStore = None,
    tier_config: _StoreSettings = None,
    read_all: _ReadAll = False,
) -> View:
    """Find missing, damaged and orphaned objects, and offsets that are neither local nor in a remote segment.

    Nothing is changed without --repair. Exits with 0 if nothing was found, 1 after a finding, and 4 if a part could not
    be checked.

    Details:
    Compares the store's listing, sizes and manifests with the topic __remote_log_metadata. Uploads and deletions may
    run meanwhile. The command reads the store itself, with your credentials; a store with its own endpoint, or in
    Azure, must be named with --tier. --timeout limits each wait.
    """
    from logctl.admin.tier.verify import verify_tier

    return verify_tier(session, topics, tier, tier_config or {}, read_all=read_all)


@read(STORED_TOPICS, example="--tier /mnt/kafka-tier")
def list_(session: Session, *, tier: _Store, tier_config: _StoreSettings = None) -> View:
    """List the topics in a store, with their ids, segments and sizes. No cluster is needed."""
    from logctl.admin.tier.restore_topics import stored_topics
    from logctl.admin.tier.store_access import open_named_store

    return stored_topics(open_named_store(tier, tier_config or {}))


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="tier.configure",
    risk=Risk.DESTRUCTIVE,
    example={"topics": ["orders"], "local_retention": "1d", "retention": "365d"},
)
def enable(
    topics: Topics = (),
    *,
    matching: MatchingTopics = (),
    local_retention: Annotated[
        str | None,
        Argument("How long the brokers' disks keep records that are also in remote storage, such as 1d.", "DURATION"),
    ] = None,
    local_size: Annotated[
        str | None, Argument("Keep this many bytes of each partition on the brokers' disks, such as 10GB.", "SIZE")
    ] = None,
    retention: Annotated[
        str | None,
        Argument("Delete records at this age, also from remote storage; for example 365d, or unlimited.", "DURATION"),
    ] = None,
    retention_size: Annotated[
        str | None,
        Argument(
            "Limit each partition's size on disk and in remote storage together, such as 5TB or unlimited.", "SIZE"
        ),
    ] = None,
) -> Operation | Unresolved:
    """Upload the closed segments of topics to remote storage, or resume stopped uploads.

    A limit that is not given stays as it is. The total retention still deletes records, by default after 7 days. The
    brokers need a store (`logctl up --tier URL`), and compacted topics are refused.

    Details:
    `logctl audit undo` stops the uploads, keeps the remote records readable, and never lowers the total retention.
    """
    from logctl.admin.tier.switching import OPTIONS, EnableTier, limit_value
    from logctl.admin.topics.changes import combined
    from logctl.admin.topics.matching import NOT_COMPACTED, for_topics

    given = zip(OPTIONS, (local_retention, local_size, retention, retention_size), strict=True)
    limits = {setting: limit_value(setting, text) for setting, text in given if text is not None}

    def build(names: tuple[str, ...]) -> Operation:
        return combined("enable tiered storage for", [EnableTier(name, limits) for name in names])

    return for_topics(topics, matching, build, only=NOT_COMPACTED)


@change(actions="tier.configure config.change", risk=Risk.DESTRUCTIVE, example={"topics": ["orders"]})
def disable(
    topics: Topics = (),
    *,
    matching: MatchingTopics = (),
    delete: Annotated[
        bool, Argument("Also delete the remote segments; records that are not on the brokers' disks are lost.")
    ] = False,
) -> Operation | Unresolved:
    """Stop the uploads of topics, and keep their remote records readable.

    The local retention is reset, so new records stay on the disks until the total retention deletes them. With
    --delete the topics are no longer tiered, and begin at their first local record; brokers delete the objects in the
    background. That cannot be undone.
    """
    from logctl.admin.tier.switching import DisableTier
    from logctl.admin.topics.changes import combined
    from logctl.admin.topics.matching import TIERED, for_topics

    def build(names: tuple[str, ...]) -> Operation:
        return combined("disable tiered storage for", [DisableTier(name, delete) for name in names])

    return for_topics(topics, matching, build, only=TIERED)


@change(actions="repair.upload", example={"topics": ["orders"]}, restricted_by=(("topics", "matching"),))
def repair(
    topics: TieredTopics = (),
    *,
    matching: Annotated[
        tuple[str, ...], Argument("Repair the tiered topics that match this shell pattern.", "PATTERN")
    ] = (),
    tier: _ReportedStore = None,
    tier_config: _StoreSettings = None,
    read_all: _ReadAll = False,
) -> Operation | Unresolved:
    """Upload missing and damaged objects again from any replica that still has the segment.

    Verifies the store as `logctl tier verify` does, and reads every segment in full that a broker still has. The repair
    deletes nothing, and cannot be undone.

    Details:
    A broker replaces only faulty objects, and only from an undamaged copy. The command then reads the objects back.
    --timeout limits each wait, not the whole repair.

    Exits with 0 if no fault remains, 1 if nothing could be repaired, and 4 if some faults remain.
    """
    from logctl.admin.tier.repair import RepairRequest
    from logctl.admin.topics.matching import TIERED, for_topics
    from logctl.client.names import refuse_partitions

    def build(names: tuple[str, ...]) -> Unresolved:
        return RepairRequest(names, tier, tier_config or {}, read_all)

    refuse_partitions(topics)
    return for_topics(topics, matching, build, only=TIERED, is_optional=True, takes_patterns=True)


@change(
    actions="restore.copy topic.create",
    example={"topic": "orders", "tier": "/mnt/kafka-tier", "name": "orders-restored"},
)
def restore(
    topic: Annotated[
        str | None,
        Argument("The topic to restore from remote storage. Without NAME, the stored topics are listed.", "NAME"),
    ] = None,
    *,
    tier: _Store,
    tier_config: _StoreSettings = None,
    name: Annotated[
        str | None, Argument("Name of the new topic. Default: the topic's name in remote storage.", "NEW", "--as")
    ] = None,
    topic_id: Annotated[
        str | None,
        Argument("Id of the topic to restore, if the remote storage has several topics of the same name.", "ID"),
    ] = None,
    partitions: Annotated[
        int | None,
        Argument("Partition count of the new topic. Default: the highest partition number in remote storage plus 1."),
    ] = None,
    replication_factor: Annotated[
        int | None,
        Argument("Replicas per partition of the new topic. Default: the broker's default.replication.factor."),
    ] = None,
    config: Annotated[
        Mapping[str, str] | None,
        Argument("A setting of the new topic, such as remote.storage.enable=true.", "NAME=VALUE"),
    ] = None,
    skip_damaged: Annotated[
        bool, Argument("Skip and report missing or damaged remote segments, and offsets that are in no segment.")
    ] = False,
    up_to_segment: Annotated[
        tuple[str, ...],
        Argument("Restore a partition as it was when this segment was uploaded. Default: its newest segment.", "KEY"),
    ] = (),
) -> Unresolved:
    """Copy the uploaded records of a topic from a store into a new topic, in any cluster.

    Partitions, order, keys, values, headers and timestamps are kept; offsets start at 0. Aborted transactions, and
    transactions whose outcome is not in the store, are left out.

    Details:
    The new topic has unlimited retention, unless --config gives limits that keep all records. The store is only read,
    and the cluster that wrote it is not needed.

    Repeat the command to continue an interrupted restore; no record is written twice. A topic with other records is
    refused. --timeout limits each wait, not the whole restore.
    """
    from logctl.admin.configs.input import plain_settings
    from logctl.admin.tier.restore import RestoreRequest
    from logctl.admin.tier.restore_topics import UnnamedRestore
    from logctl.admin.topics.changes import CreateTopic

    if topic is None:
        others = name, topic_id, partitions, replication_factor
        if config or skip_damaged or up_to_segment or any(one is not None for one in others):
            raise UsageError(
                "no topic was named",
                "name the topic to restore; to list the topics in the remote storage, give only --tier URL",
            )
        return UnnamedRestore(tier, tier_config or {})
    create = CreateTopic(topic if name is None else name, partitions, replication_factor, plain_settings(config or {}))
    return RestoreRequest(topic, topic_id, tier, tier_config or {}, create, skip_damaged, up_to_segment)
