"""logctl metrics run, and logctl metrics show."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Annotated

import typer

from logctl.admin.listings.text import neutral
from logctl.cli.service.run_command import Port, ServiceCall, service_command
from logctl.cli.shell.command import cluster_command
from logctl.cli.shell.output import write_bytes
from logctl.common.durations import parse_timeout_s
from logctl.common.errors import PartialFailure, UsageError
from logctl.services.exporter.model.scope import ExportScope, name_filter, parts_without

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.services.runtime.process import ServiceMain

_Host = Annotated[
    str,
    typer.Option("--host", metavar="ADDRESS", help="Address to listen on. A non-loopback address needs --insecure."),
]

_ReadTimeout = Annotated[
    str,
    typer.Option(
        metavar="DURATION",
        help="Time limit for reading the cluster in each scrape; a shorter scrape_timeout in Prometheus lowers the "
        "limit.",
    ),
]
_TopicFilter = Annotated[
    list[str] | None,
    typer.Option(
        metavar="REGEX", help="Export only topics whose name contains a match of this regular expression. Repeatable."
    ),
]
_TopicExclude = Annotated[
    list[str] | None,
    typer.Option(
        metavar="REGEX", help="Leave out topics whose name contains a match of this regular expression. Repeatable."
    ),
]
_GroupFilter = Annotated[
    list[str] | None,
    typer.Option(
        metavar="REGEX", help="Export only groups whose name contains a match of this regular expression. Repeatable."
    ),
]
_GroupExclude = Annotated[
    list[str] | None,
    typer.Option(
        metavar="REGEX", help="Leave out groups whose name contains a match of this regular expression. Repeatable."
    ),
]
_Unsubscribed = Annotated[
    bool,
    typer.Option(
        "--exclude-unsubscribed", help="Leave out a running group's offsets in topics that none of its members reads."
    ),
]
_Skip = Annotated[
    list[str] | None,
    typer.Option(metavar="groups|time_lag|sizes|health", help="Do not collect this category of metrics. Repeatable."),
]
_Fetches = Annotated[
    int | None,
    typer.Option(
        metavar="N",
        min=1,
        help="Maximum number of records fetched per scrape for the exact lag in seconds; other ages are estimated. "
        "Default: the records that decide a verdict or an alert, or all if few partitions lag.",
    ),
]


@service_command("metrics", writes=False, has_metrics_port=False)
def run_command(
    call: ServiceCall,
    host: _Host = "127.0.0.1",
    port: Port = 9308,
    topic_filter: _TopicFilter = None,
    topic_exclude: _TopicExclude = None,
    group_filter: _GroupFilter = None,
    group_exclude: _GroupExclude = None,
    skip: _Skip = None,
    time_lag_fetches: _Fetches = None,
    exclude_unsubscribed: _Unsubscribed = False,
    read_timeout: _ReadTimeout = "7s",
) -> ServiceMain:
    """Export the topics, groups, sizes and health of any cluster to Prometheus.

    Each scrape of /metrics reads the cluster. The metric names are those of kafka_exporter, and logctl_* for the lag in
    seconds, group states, sizes and health findings.

    Details:
    A value that cannot be read is absent, and counted in logctl_exporter_errors_total. /health and /ready are on the
    same port. The exporter also starts while the cluster is unreachable.

    \b
    Examples:
      logctl metrics run --detach
      logctl metrics run -C prod --host 0.0.0.0 --insecure --group-exclude '^console-'
    """
    from logctl.cli.metrics.exporter_service import ExporterService
    from logctl.services.runtime.listening import check_exposure

    check_exposure(
        host, is_secured=False, insecure=call.insecure, how_to_secure="run the exporter on loopback behind a TLS proxy"
    )
    scope = _scope(
        (topic_filter, topic_exclude), (group_filter, group_exclude), skip, time_lag_fetches, exclude_unsubscribed
    )
    timeout_s = parse_timeout_s(read_timeout)
    return lambda service: ExporterService(service, call, scope, timeout_s).serve(host, port)


@cluster_command
def show_command(
    session: Session,
    topic_filter: _TopicFilter = None,
    topic_exclude: _TopicExclude = None,
    group_filter: _GroupFilter = None,
    group_exclude: _GroupExclude = None,
    skip: _Skip = None,
    time_lag_fetches: _Fetches = None,
    exclude_unsubscribed: _Unsubscribed = False,
) -> None:
    """Print a cluster's metrics once, in Prometheus's text format.

    The metrics are those of `logctl metrics run`. Exits with 4 if some metrics could not be read, and with 7 if no
    broker answered; the values that were read are printed in both cases.

    \b
    Examples:
      logctl metrics show --group-filter '^billing$'
      logctl metrics show -C prod > kafka.tmp; mv kafka.tmp kafka.prom
    """
    from logctl.common.metrics.exposition import render
    from logctl.services.exporter.server.exporter import ClusterExporter
    from logctl.services.exporter.server.filter_check import filter_warnings
    from logctl.services.exporter.server.reading import ClusterReader

    scope = _scope(
        (topic_filter, topic_exclude), (group_filter, group_exclude), skip, time_lag_fetches, exclude_unsubscribed
    )
    with ClusterReader(session.connection_settings, session.target, scope) as reader:
        reading = reader.read(session.deadline.left_s)
    _print(render(ClusterExporter().families(reading)))
    if reading.metadata is None:
        raise reading.failures[reading.parts[0]][0]
    for sentence in filter_warnings(session.cluster, scope, session.renewed().deadline):
        session.front_end.warn(sentence)
    if reading.failures:
        sentences = (f"{part}: {error}" for part, errors in reading.failures.items() for error in errors)
        raise PartialFailure("some of the cluster's metrics could not be read", list(dict.fromkeys(sentences)))


def _print(body: bytes) -> None:
    """Label values can hold control characters, which a terminal must not receive."""
    if sys.stdout.isatty():
        body = "\n".join(map(neutral, body.decode().split("\n"))).encode()
    write_bytes(body)


_Patterns = tuple[list[str] | None, list[str] | None]


def _scope(
    topics: _Patterns, groups: _Patterns, skip: list[str] | None, fetches: int | None, subscribed_only: bool
) -> ExportScope:
    parts = parts_without(skip or ())
    if "groups" not in parts and any(groups):
        raise UsageError(
            "`--skip groups` cannot be combined with --group-filter or --group-exclude",
            "leave out either `--skip groups`, or --group-filter and --group-exclude",
        )
    if "groups" not in parts and subscribed_only:
        raise UsageError("--exclude-unsubscribed has no effect with `--skip groups`", "leave out one of the two")
    if "time_lag" not in parts and fetches is not None:
        raise UsageError(
            "--time-lag-fetches has no effect when --skip turns off the time_lag metrics",
            "leave out --time-lag-fetches",
        )
    topic_filter = name_filter("topic", topics[0] or (), topics[1] or ())
    group_filter = name_filter("group", groups[0] or (), groups[1] or ())
    return ExportScope(topic_filter, group_filter, parts, fetches, subscribed_only)
