"""logctl mirror run."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from logctl.cli.service.run_command import PreparedService, ServiceLaunch, service_command_with_own_clusters
from logctl.cli.shell.output import Format
from logctl.common.errors import UsageError


def _option(flag: str, metavar: str, text: str) -> Any:
    return typer.Option(flag, metavar=metavar, help=text, show_default=False)


_From = Annotated[str | None, _option("--from", "CLUSTER", "The source cluster: a context, or HOST:PORT,...")]
_To = Annotated[str | None, _option("--to", "CLUSTER", "The target cluster: a context, or HOST:PORT,...")]
_Topics = Annotated[
    list[str] | None,
    _option("--topic", "PATTERN", "Copy the topics that match this shell pattern; repeatable. Default: all topics."),
]
_Exclude = Annotated[
    list[str] | None,
    _option("--exclude", "PATTERN", "Do not copy the topics that match this shell pattern; repeatable."),
]
_Groups = Annotated[
    list[str] | None,
    _option(
        "--group",
        "PATTERN",
        "Translate the committed offsets of the consumer groups that match this shell pattern to the target cluster; "
        "repeatable. Default: all groups.",
    ),
]
_ExcludeGroups = Annotated[
    list[str] | None,
    _option(
        "--exclude-group",
        "PATTERN",
        "Do not translate the offsets of the consumer groups that match this shell pattern; repeatable.",
    ),
]
_ExcludeSubjects = Annotated[
    list[str] | None,
    _option(
        "--exclude-subject",
        "PATTERN",
        "With --schemas: do not copy the subjects that match this shell pattern; repeatable.",
    ),
]
_Prefix = Annotated[
    bool, typer.Option("--prefix", help="Name each copied topic SOURCE_ALIAS.TOPIC, as MirrorMaker does.")
]
_Acls = Annotated[
    bool | None,
    typer.Option(
        "--acls/--no-acls",
        help="Copy the ACLs of the mirrored topics and groups, and of transactional ids. Default: on.",
        show_default=False,
    ),
]
_Schemas = Annotated[
    bool, typer.Option("--schemas", help="Also copy the schema registry, with its schema ids and settings.")
]
_NoMirrorMakerTopics = Annotated[
    bool,
    typer.Option(
        "--no-mirror-maker-topics",
        help="Do not write MirrorMaker's heartbeats and checkpoints to the target cluster. In a file: "
        "`mirror-maker-topics: false`.",
    ),
]
_Rate = Annotated[
    str | None, _option("--rate", "SIZE", "Maximum bytes per second that this mirror instance copies, such as 50MiB.")
]
_Once = Annotated[
    bool,
    typer.Option(
        "--once",
        help="Copy up to the source cluster's current end offsets, commit the consumer groups' translated offsets on "
        "the target cluster, and exit.",
    ),
]
_DryRun = Annotated[
    bool,
    typer.Option(
        "--dry-run",
        help="Show the topics, sizes, settings and consumer groups that the mirror would copy; write nothing.",
    ),
]
_Output = Annotated[Format | None, typer.Option("-o", "--output", help="With --dry-run: the output format.")]
_File = Annotated[
    str | None,
    typer.Option(
        "-f",
        "--file",
        metavar="FILE",
        help="Read options from this YAML file; options on the command line take precedence.",
    ),
]
_Mirror = Annotated[
    str | None, _option("--mirror", "NAME", "The name of the mirror. Default: the source cluster's alias.")
]
_SourceAlias = Annotated[
    str | None,
    _option(
        "--source-alias",
        "NAME",
        "Name of the source cluster in topic prefixes and checkpoints. Default: the name of its context, or 'source'.",
    ),
]
_TargetAlias = Annotated[
    str | None,
    _option(
        "--target-alias",
        "NAME",
        "Name of the target cluster in topic prefixes and heartbeats. Default: the name of its context, or 'target'.",
    ),
]
_Replicas = Annotated[
    int | None,
    _option(
        "--replication-factor",
        "N",
        "Replication factor of the topics created on the target cluster. Default: as on the source, if the target has "
        "enough brokers.",
    ),
]
_SourceRegistry = Annotated[
    str | None,
    _option(
        "--source-registry",
        "URL",
        "URL of the source cluster's schema registry. Default: the source context's schema.registry.url, or else the "
        "registry that logctl runs for that cluster on this machine.",
    ),
]
_TargetRegistry = Annotated[
    str | None,
    _option(
        "--target-registry",
        "URL",
        "URL of the target cluster's schema registry. Default: the target context's schema.registry.url, or else the "
        "registry that logctl runs for that cluster on this machine.",
    ),
]
_SessionTimeout = Annotated[
    str | None,
    _option(
        "--session-timeout",
        "DURATION",
        "Time without heartbeats after which other mirror instances take over an instance's partitions. Default: 10s.",
    ),
]
_TopicInterval = Annotated[
    str | None,
    _option(
        "--topic-interval",
        "DURATION",
        "Time between checks for changed topics, ACLs and schemas. Partitions whose copying was stopped by a problem "
        "are checked again at the same interval. Default: 10s.",
    ),
]
_GroupInterval = Annotated[
    str | None,
    _option(
        "--group-interval", "DURATION", "Time between updates of group offsets on the target cluster. Default: 5s."
    ),
]
_StatusInterval = Annotated[
    str | None,
    _option(
        "--status-interval",
        "DURATION",
        "Time between a mirror instance's updates of its status, which `logctl mirror status` shows. Default: 2s.",
    ),
]


@service_command_with_own_clusters(
    "mirror", "With --detach, --once or --dry-run: how long to wait for the mirror to start."
)
def run_command(
    launch: ServiceLaunch,
    source: _From = None, target: _To = None,
    topics: _Topics = None, exclude: _Exclude = None, groups: _Groups = None, exclude_groups: _ExcludeGroups = None,
    prefix: _Prefix = False, acls: _Acls = None, schemas: _Schemas = False,
    exclude_subjects: _ExcludeSubjects = None, rate: _Rate = None,
    once: _Once = False, dry_run: _DryRun = False, form: _Output = None, file: _File = None,
    mirror: _Mirror = None, source_alias: _SourceAlias = None, target_alias: _TargetAlias = None,
    replication_factor: _Replicas = None, no_mirror_maker_topics: _NoMirrorMakerTopics = False,
    source_registry: _SourceRegistry = None, target_registry: _TargetRegistry = None,
    session_timeout: _SessionTimeout = None, topic_interval: _TopicInterval = None,
    group_interval: _GroupInterval = None, status_interval: _StatusInterval = None,
) -> PreparedService:  # fmt: skip
    """Copy topics from one cluster to another exactly once, and translate the offsets of consumer groups.

    New topics, new partitions and changed settings are copied too. The mirror keeps its state on the target, and never
    writes to the source.

    Details:
    Instances with the same mirror name share the partitions; the options of the instance that started last decide what
    all instances copy. With --once, the exit code is 1 if a problem has stopped the copying of a partition, or if no
    topic is selected.

    \b
    Examples:
      logctl mirror run --from old --to new --dry-run
      logctl mirror run --from old --to new --topic 'orders*' --detach
      logctl mirror run --from kafka-1:9092 --to localhost:9092 --once
      logctl mirror run -f mirror.yaml --systemd-unit
    """
    from logctl.cli.mirror.launch import prepare_mirror
    from logctl.cli.mirror.run_options import merged_options

    if launch.mode is not None and (once or dry_run):
        raise UsageError(f"{'--once' if once else '--dry-run'} cannot be combined with {launch.mode}")
    if launch.has_metrics and dry_run:
        raise UsageError("--dry-run cannot be combined with --metrics-port: a dry run starts no service")
    if form is not None and not dry_run:
        raise UsageError("--output requires --dry-run", "`mirror status` shows a mirror's state")
    if file == "-" and launch.mode is not None:
        raise UsageError(f"--file - (stdin) cannot be combined with {launch.mode}", "give --file a path")
    given = {
        "from": source, "to": target, "mirror": mirror, "source-alias": source_alias, "target-alias": target_alias,
        "topics": topics, "exclude": exclude, "groups": groups, "exclude-groups": exclude_groups,
        "prefix": prefix or None, "acls": acls, "schemas": schemas or None, "rate": rate,
        "mirror-maker-topics": False if no_mirror_maker_topics else None, "exclude-subjects": exclude_subjects,
        "source-registry": source_registry, "target-registry": target_registry,
        "replication-factor": replication_factor, "session-timeout": session_timeout,
        "topic-interval": topic_interval, "group-interval": group_interval, "status-interval": status_interval,
    }  # fmt: skip
    return prepare_mirror(launch, merged_options(given, file), once, (form or Format.TABLE) if dry_run else None)
