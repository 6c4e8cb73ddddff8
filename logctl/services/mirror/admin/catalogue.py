"""Copy a cluster to another cluster, and move its consumer groups there."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Literal

from logctl.admin.catalogue.read_registry import Repeat, RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.services.mirror.admin.account_listing import SOURCE_ACCOUNT
from logctl.services.mirror.admin.listing import (
    MIRROR_GROUPS,
    MIRROR_STATUS,
    MIRRORS,
    TRANSLATED_OFFSETS,
    ListedMirror,
    ListedMirrorTopic,
)
from logctl.services.mirror.admin.verify.listing import VERIFIED_COPIES

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session

_WHICH_MIRROR = "The name of the mirror. Default: the only mirror, or the only one that has not failed over."
_Mirror = Annotated[str | None, Argument(_WHICH_MIRROR, "MIRROR")]
_MirrorOption = Annotated[str | None, Argument(_WHICH_MIRROR, "MIRROR", option="--mirror")]
_Source = Annotated[
    str | None,
    Argument(
        "The source cluster: a context name, or HOST:PORT,... Default: the source given to `logctl mirror run`.",
        "CLUSTER",
        "--from",
    ),
]
_Topics = Annotated[
    tuple[str, ...], Argument("Select only source topics that match this shell pattern.", "PATTERN", option="--topic")
]
_Groups = Annotated[tuple[str, ...], Argument("Show only groups that match this shell pattern.", "PATTERN", "--group")]


# -- reads -------------------------------------------------------------------------------------------------------------


@read(MIRRORS, example="--to new", watch=Repeat(), fact=RowsFact("mirrors", ListedMirror))
def list_(session: Session) -> View:
    """List the mirrors that copy to a cluster, with the figures that their instances last reported."""
    from logctl.services.mirror.admin.status import list_mirrors

    return list_mirrors(session)


@read(
    MIRROR_STATUS,
    example="--to new\nold --to new --partitions --topic orders",
    watch=Repeat(),
    fact=RowsFact("mirrored_topics", ListedMirrorTopic),
)
def status(
    session: Session,
    mirror: Annotated[str | None, Argument("The name of the mirror. Default: all mirrors.", "MIRROR")] = None,
    *,
    source: _Source = None,
    topics: _Topics = (),
    partitions: Annotated[bool, Argument("Show a row for each partition.")] = False,
    source_lost: Annotated[
        bool, Argument("Do not connect to the source cluster; show the status that the mirror last reported.")
    ] = False,
) -> View:
    """Show how far each topic is behind its source, what a failover would lose now, and why a partition has stopped.

    Exits with code 1 if a partition has stopped, or if the mirror reports a problem with topics, groups, ACLs or
    schemas.

    Details:
    BEHIND counts the records that exist only on the source, without transaction markers and aborted records. '<=' marks
    an upper limit. If the source cannot be reached, the figures are those that the mirror last reported, marked with
    '?', and AGE is their age.
    """
    from logctl.services.mirror.admin.status import mirror_status

    return mirror_status(session, mirror, source, topics, by_partition=partitions, is_source_lost=source_lost)


@read(SOURCE_ACCOUNT, example="--to new\n--to new --status left_behind -o wide")
def account(
    session: Session,
    mirror: _Mirror = None,
    *,
    source: _Source = None,
    kind: Annotated[
        Literal["topic", "group", "acl", "user", "quota", "subject", "setting"] | None,
        Argument("Show only items of this kind."),
    ] = None,
    status: Annotated[
        Literal["copied", "excluded", "left_behind"] | None, Argument("Show only items with this status.")
    ] = None,
    source_lost: Annotated[
        bool, Argument("Do not connect to the source cluster; show the account that the mirror last stored.")
    ] = False,
) -> View:
    """List every topic, group, ACL, user, quota and schema subject of the source: copied, excluded, or left behind.

    An item is excluded by a rule of the operator, such as --exclude. For an item that is left behind, -o wide shows the
    cause and the remedy. Settings of the brokers and of the schema registry are listed if the target differs.
    """
    from logctl.services.mirror.admin.account_view import list_account

    return list_account(session, mirror, source, kind, status, source_lost)


@read(MIRROR_GROUPS, example="--to new\n--to new --group billing --source-lost", watch=Repeat())
def groups(
    session: Session,
    mirror: _Mirror = None,
    *,
    source: _Source = None,
    groups: _Groups = (),
    source_lost: Annotated[
        bool, Argument("Do not connect to the source cluster; use the source group offsets that the mirror last saved.")
    ] = False,
) -> View:
    """Show each consumer or share group's offsets on the source, their translation, and its offsets on the target."""
    from logctl.services.mirror.admin.groups import mirror_groups

    return mirror_groups(session, mirror, source, groups, is_source_lost=source_lost)


@read(TRANSLATED_OFFSETS, example="orders:0=1500 orders:1=1380 --to new")
def translate(
    session: Session,
    offsets: Annotated[
        tuple[str, ...],
        Argument("The source cluster's offsets to translate into target cluster offsets.", "TOPIC:PARTITION=OFFSET"),
    ],
    *,
    mirror: _MirrorOption = None,
) -> View:
    """Translate offsets of the source to offsets of the target, for consumers that store offsets outside Kafka.

    The result is the offset of the first copied record at or after the given offset. The source is not needed. Exits
    with code 1 if an offset has no exact translation.
    """
    from logctl.services.mirror.admin.translate import translate_offsets

    return translate_offsets(session, mirror, offsets)


@read(VERIFIED_COPIES, example="--to new\n--to new --topic orders --partitions --strict")
def verify(
    session: Session,
    mirror: _Mirror = None,
    *,
    source: _Source = None,
    topics: _Topics = (),
    partitions: Annotated[bool, Argument("Show a row for each partition.")] = False,
    strict: Annotated[
        bool, Argument("Exit with 1 unless everything was compared and is equal, and the mirror has no lag.")
    ] = False,
) -> View:
    """Compare the records and group offsets of the source with their copies, and account for what is not copied.

    Compares key, value, headers, timestamp, order and offset map; the mirror may be running or failed over.

    Details:
    A running mirror gets up to --timeout to copy what the source holds now. Records that retention or compaction has
    removed on one side are counted as not compared, and after compaction the newest record of each key must agree. A
    difference is named by its offsets; no data of a record is printed. --timeout limits each wait, not the whole
    comparison.

    Exits with 0 if no difference was found and nothing is missing, 1 for a difference, and 4 if a partition or a group
    could not be read. Exits with 6 if a selected topic, record or group offset is not copied, or if nothing could be
    compared.
    """
    from logctl.services.mirror.admin.verify.command import verify_mirror

    return verify_mirror(session, mirror, source, topics, by_partition=partitions, strict=strict)


# -- changes -----------------------------------------------------------------------------------------------------------


@change(
    actions="mirror.stop mirror.move_groups mirror.complete mirror.leave",
    risk=Risk.DESTRUCTIVE,
    example={"mirror": "old"},
    restricted_by=("mirror",),
)
def failover(
    mirror: _Mirror = None,
    *,
    source: _Source = None,
    source_lost: Annotated[
        bool, Argument("Fail over without the source cluster, and give up the records that have not been copied.")
    ] = False,
    quiet_period: Annotated[
        str | None,
        Argument(
            "Watch the mirrored topics on the source cluster for this long, and refuse the failover if a record is "
            "written to them. Default: 2s.",
            "DURATION",
        ),
    ] = None,
    leave_open: Annotated[
        bool, Argument("Do not close the source's topics. Records that producers still write there are not copied.")
    ] = False,
    leave: Annotated[
        tuple[str, ...],
        Argument(
            "Fail over without this topic or group that the mirror leaves behind, such as topic:_schemas or "
            "'group:console-*'. "
            "A group that has yet to read records deleted on the target is moved past them.",
            "KIND:NAME",
        ),
    ] = (),
) -> Unresolved:
    """Stop a mirror permanently, and move the consumer groups to the target.

    Stop the source's producers and consumers first. With --source-lost the command does not wait for the last records,
    and reports for each group how many records may be read again or are lost. A repeated command completes an
    interrupted failover.

    Details:
    The command waits until every record has been copied, closes the source's topics to producers until a failback,
    stops the mirror, commits each group's translated offsets, and applies the settings and ACLs that were held back.
    --source-lost changes nothing on the source. While the command waits, --timeout limits the time without progress.

    The command refuses while a selected topic with records, or a selected group with offsets, is left behind, until
    --leave names it. `logctl mirror account` lists these items.
    """
    from logctl.services.mirror.admin.failover import FailOverMirror

    return FailOverMirror(mirror, source, source_lost, quiet_period, leave, leave_open)


@change(actions="mirror.resume mirror.decide", risk=Risk.DESTRUCTIVE, example={"topics": ["orders:3"]})
def resume(
    topics: Annotated[
        tuple[str, ...],
        Argument("Source topics to resume mirroring, with optional partitions, such as orders:0,3.", "TOPIC[:0,1]"),
    ],
    *,
    mirror: _MirrorOption = None,
    follow: Annotated[
        tuple[str, ...],
        Argument("Give the copies the source's value of this setting, and let it follow the source.", "SETTING"),
    ] = (),
    keep: Annotated[
        tuple[str, ...],
        Argument("Refuse the source's waiting change of this setting, and keep the copies' value for good.", "SETTING"),
    ] = (),
) -> Unresolved:
    """Continue copying stopped partitions, and accept the loss or the mixed data that the preview names.

    For a topic without a stopped partition, the command accepts the source's changes of settings that wait because they
    would delete copied records, such as a lower retention.ms.

    Details:
    A stop whose cause can be removed, such as a missing permission, ends by itself and needs no command.

    With --follow or --keep the command decides only on the named settings: `--keep retention.ms` refuses that change,
    and `--follow retention.ms` gives up a value that you have set on the target.
    """
    from logctl.services.mirror.admin.resume import ResumeMirror
    from logctl.services.mirror.admin.setting_decisions import SettingChoice

    return ResumeMirror(topics, mirror, SettingChoice(follow, keep))


@change(actions="mirror.delete", risk=Risk.DESTRUCTIVE, example={"mirror": "old"})
def delete(
    mirror: Annotated[str, Argument("The name of the mirror.", "MIRROR")],
    *,
    if_exists: Annotated[bool, Argument("Do not fail if the mirror does not exist.")] = False,
    apply: Annotated[
        Literal["retention", "all", "none"] | None,
        Argument(
            "Before the deletion, apply what the mirror holds back until a failover: only the copies' retention, all "
            "settings and ACLs, or none. Default: retention."
        ),
    ] = None,
) -> Unresolved:
    """Delete a mirror's definition, positions and offset map. The copied topics and the groups' offsets remain.

    Stop the mirror's instances first. Afterwards its offsets cannot be translated, and it cannot be reversed.
    """
    from logctl.services.mirror.admin.delete import DeleteMirror

    return DeleteMirror(mirror, if_exists, apply)
