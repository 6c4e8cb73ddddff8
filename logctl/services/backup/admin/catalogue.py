"""Save topics, groups and schemas in a folder or bucket, and restore them to a point in time."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Annotated

from logctl.admin.catalogue.read_registry import RowsFact, read
from logctl.admin.changes.arguments import Argument
from logctl.admin.changes.registry import change
from logctl.admin.changes.risk import Risk
from logctl.admin.listings.listing import View
from logctl.common.durations import span_ms
from logctl.common.errors import UsageError
from logctl.security.secrets import looks_secret
from logctl.services.backup.admin.listing import FAULTS, POINTS, ListedPoint

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Unresolved
    from logctl.admin.contexts.session import Session

_Store = Annotated[
    str | None,
    Argument(
        "An existing folder, or a URL such as s3://BUCKET/PREFIX. Default: LOGCTL_BACKUP_STORE, or the context's.",
        "URL",
    ),
]
_StoreSettings = Annotated[
    Mapping[str, str] | None,
    Argument(
        "Credentials for the store, named as for tiered storage; give a secret as env:NAME or file:PATH.",
        "NAME=VALUE",
        is_secret_name=looks_secret,
    ),
]
_Topics = Annotated[
    tuple[str, ...], Argument("A topic name or shell pattern. Default: all topics.", "PATTERN", "--topic")
]
_Exclude = Annotated[
    tuple[str, ...], Argument("Leave out the topics that match this name or shell pattern.", "PATTERN")
]
_NoSchemas = Annotated[bool, Argument("Leave out the schemas of the schema registry.")]


@read(POINTS, example="--store /mnt/backup", fact=RowsFact("backup_points", ListedPoint))
def list_(session: Session, *, store: _Store = None, store_config: _StoreSettings = None, topics: _Topics = ()) -> View:
    """List the points in a store, oldest first. No cluster is needed."""
    from logctl.services.backup.admin.location import StoreOptions, open_backups
    from logctl.services.backup.admin.reads import list_points

    return list_points(open_backups(StoreOptions(store, store_config).locate(session), session), topics)


@read(FAULTS, example="--store /mnt/backup --max-age 2h")
def verify(
    session: Session,
    *,
    store: _Store = None,
    store_config: _StoreSettings = None,
    max_age: Annotated[
        str | None,
        Argument(
            "Also fail if the last complete point, or the end of a regularly saved partition, is older, such as 2h.",
            "DURATION",
        ),
    ] = None,
    read_last: Annotated[
        str | None,
        Argument(
            "Download only the records saved in this time, such as 2d, and check only the size of older objects.",
            "DURATION",
        ),
    ] = None,
) -> View:
    """Read all points with their records, and list the missing and damaged objects. No cluster is needed.

    Exits with 1 after a finding, and if the store has no point. Exits with 4 if the newest point lacks something.
    """
    from logctl.services.backup.admin.location import StoreOptions, open_backups
    from logctl.services.backup.admin.reads import verify_store

    backups = open_backups(StoreOptions(store, store_config).locate(session), session, checks_copies=True)
    return verify_store(session, backups, _age_ms("--max-age", max_age), _age_ms("--read-last", read_last))


@change(actions="backup-point.create", example={"store": "/mnt/backup"}, restricted_by=("topics",))
def create(
    *,
    store: _Store = None,
    store_config: _StoreSettings = None,
    topics: _Topics = (),
    exclude: _Exclude = (),
    full: Annotated[bool, Argument("Fetch all records again, and share no object with earlier points.")] = False,
    no_schemas: _NoSchemas = False,
    fail_on_gaps: Annotated[
        bool | None,
        Argument(
            "Exit with 4 if records expired unsaved, a topic or log was replaced or hidden, a transaction outlasts "
            "--timeout, or the cluster's schema registry is not known. Default: on.",
            option="--fail-on-gaps/--no-fail-on-gaps",
        ),
    ] = None,
) -> Unresolved:
    """Add a point to a store: committed records, topic settings, group offsets, ACLs, quotas and schemas.

    Only the records since the last point are fetched. The cluster is not changed. If anything cannot be saved, the
    point has the rest and the exit code is 4. --timeout limits each wait, not the whole backup.
    """
    from logctl.services.backup.admin.create import CreateRequest
    from logctl.services.backup.admin.location import StoreOptions

    return CreateRequest(
        StoreOptions(store, store_config), topics, full, not no_schemas, exclude, fail_on_gaps is not False
    )


@change(
    actions="backup-topic.restore backup-topic.give_up schema-import.run paused-connectors.store acl.grant "
    "quota.change",
    risk=Risk.DESTRUCTIVE,
    example={"store": "/mnt/backup", "topics": ["orders"], "until": "2h ago", "name": "orders-restored"},
    restricted_by=("topics", "until", "point", "end_offset"),
)
def restore(
    *,
    store: _Store = None,
    store_config: _StoreSettings = None,
    topics: _Topics = (),
    exclude: _Exclude = (),
    until: Annotated[
        str | None, Argument("Restore the state at this time, such as 2026-01-31T12:00:00Z or '2h ago'.", "TIME")
    ] = None,
    point: Annotated[str | None, Argument("Ignore the points after this point, and other clusters.", "ID")] = None,
    end_offset: Annotated[
        Mapping[str, str] | None,
        Argument(
            "End a partition of the one selected topic before this saved offset, in place of --until.",
            "PARTITION=OFFSET",
        ),
    ] = None,
    name: Annotated[str | None, Argument("A new name for the one selected topic.", "NAME", "--as")] = None,
    replace: Annotated[
        bool, Argument("Rewrite a topic that was created again: the saved records first, then its new records.")
    ] = False,
    replication_factor: Annotated[int | None, Argument("Replicas per partition. Default: as saved.")] = None,
    config: Annotated[
        Mapping[str, str] | None,
        Argument("A topic setting in place of the saved value; an empty value drops the setting.", "NAME=VALUE"),
    ] = None,
    no_groups: Annotated[bool, Argument("Set no offsets of groups.")] = False,
    no_schemas: _NoSchemas = False,
    acls: Annotated[
        bool, Argument("Also add all saved ACLs, not only the restrictions of the restored topics.")
    ] = False,
    quotas: Annotated[bool, Argument("Also set all saved quotas.")] = False,
    skip_damaged: Annotated[bool, Argument("Skip the records of damaged objects, and exit with 4.")] = False,
    give_up: Annotated[bool, Argument("End an unfinished restore into --topic as it is.")] = False,
) -> Unresolved:
    """Create topics from a backup, in any cluster, with their records, settings, groups and schemas.

    Records get new offsets, and groups continue at the same record. An empty topic is filled. Repeat the command to
    continue an interrupted restore; no record is written twice.

    Details:
    A group that is reading and a conflicting schema id are refused. A topic with other records needs --replace, which
    first saves those records in the store. A retention limit that would delete restored records at once is raised.

    If a topic is refused, the other topics are restored only with --allow restore-refused.

    --timeout limits each wait.
    """
    from logctl.admin.configs.input import plain_settings
    from logctl.services.backup.admin.giving_up import GiveUpRequest
    from logctl.services.backup.admin.location import StoreOptions
    from logctl.services.backup.admin.restore import RestoreRequest
    from logctl.services.backup.admin.restore_topic import TopicOptions

    given = {setting: value for setting, value in (config or {}).items() if value}
    configs = {**(config or {}), **plain_settings(given)}
    options = TopicOptions(name, replication_factor, configs, not no_groups, skip_damaged)
    if give_up:
        others = exclude, until, point, end_offset, replace, no_schemas, acls, quotas, options != TopicOptions()
        return GiveUpRequest(StoreOptions(store, store_config), topics, any(others))
    return RestoreRequest(
        StoreOptions(store, store_config),
        topics,
        until,
        point,
        options,
        not no_schemas,
        acls,
        quotas,
        end_offset or {},
        exclude,
        replace,
    )


@change(actions="backup-store.prune", risk=Risk.DESTRUCTIVE, example={"store": "/mnt/backup", "older_than": "30d"})
def prune(
    *,
    store: _Store = None,
    store_config: _StoreSettings = None,
    older_than: Annotated[str | None, Argument("Remove the points older than this, such as 30d.", "DURATION")] = None,
    points: Annotated[tuple[str, ...], Argument("Remove this point, whatever it holds.", "ID", "--point")] = (),
) -> Unresolved:
    """Remove old points, and the objects that no remaining point needs. No cluster is needed.

    --older-than keeps the last complete point, and the last point of each topic that still exists. The preview names
    the topics whose last copy is removed.
    """
    from logctl.services.backup.admin.location import StoreOptions
    from logctl.services.backup.admin.prune import PruneRequest

    return PruneRequest(StoreOptions(store, store_config), _age_ms("--older-than", older_than), points)


def _age_ms(option: str, text: str | None) -> float | None:
    if text is None:
        return None
    if (age_ms := span_ms(text)) is None or age_ms <= 0:
        raise UsageError(f"{option} {text} is not a duration above zero with a unit", "write, for example, 12h or 30d")
    return age_ms
