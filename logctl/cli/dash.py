"""logctl dash: the dashboard."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from pathlib import Path
from typing import Annotated

import typer

from logctl.cli.shell.output import note, warn
from logctl.cli.shell.prompts import ask_unseen
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.system import console
from logctl.common.system.posix_only import require_posix
from logctl.common.unused_options import warn_of_unused

Context = Annotated[
    str | None,
    typer.Option("-C", "--context", metavar="NAME", help="Context to use; `logctl context list` lists the contexts."),
]
Bootstrap = Annotated[
    str | None,
    typer.Option("-b", "--bootstrap-server", metavar="HOST:PORT,...", help="Bootstrap brokers of the cluster."),
]
CommandConfig = Annotated[
    str | None, typer.Option("--command-config", metavar="FILE", help="File of Kafka client properties.")
]
Masks = Annotated[
    list[str] | None,
    typer.Option(
        "--mask",
        metavar="RULE",
        help="Show a field of every record as ***: key, header:NAME, or a JSON path such as 'value:$.card'.",
    ),
]
Registry = Annotated[
    str | None,
    typer.Option(
        "--registry",
        "--schema-registry",
        metavar="URL",
        help="URL of the schema registry, used to show schemas and to decode records.",
    ),
]
Connect = Annotated[
    str | None,
    typer.Option("--connect", metavar="URL,...", help="URLs of the Kafka Connect workers whose connectors are shown."),
]
Schema = Annotated[
    str | None,
    typer.Option(
        "--schema",
        "--schema-file",
        metavar="FILE[:MESSAGE]",
        help="Local schema for decoding records: .proto, a descriptor set, or Avro. Example: shop.proto:Order. The "
        "properties logctl.key.schema.location and logctl.proto.path name a schema for keys and folders of imports.",
    ),
]
About = Annotated[
    str, typer.Argument(metavar="[NAME]", help="The resource to show when the dashboard opens, such as a topic name.")
]
Demo = Annotated[
    bool,
    typer.Option("--demo", help="Start and show a temporary three-node cluster with sample traffic and services."),
]
Incidents = Annotated[
    list[str] | None,
    typer.Option(
        "--incident",
        metavar="broker|group",
        help="With --demo: simulate a failure to practise on: a killed broker, or a consumer group stuck at a record. "
        "May be repeated.",
    ),
]
RecordFile = Annotated[
    Path | None,
    typer.Option(
        "--record", metavar="FILE", help="Record the dashboard's data in a new file, to view later with --replay."
    ),
]


def register(app: typer.Typer) -> None:
    """Add `logctl dash`."""
    app.command("dash")(dash_command)


def _refuse_trace(is_given: bool) -> None:
    if is_given:
        hint = f"trace the dashboard's reads with {Command('dash observe --record FILE --trace')}"
        raise UsageError("the dashboard cannot print a trace, because it fills the terminal", hint)


def dash_command(
    context: Context = None,
    bootstrap: Bootstrap = None,
    command_config: CommandConfig = None,
    view: Annotated[
        str, typer.Argument(metavar="[VIEW]", help="The dashboard view to open, such as topics or groups.")
    ] = "overview",
    about: About = "",
    read_only: Annotated[bool, typer.Option("--read-only", help="Refuse every change to the cluster.")] = False,
    record: RecordFile = None,
    replay: Annotated[
        Path | None,
        typer.Option("--replay", metavar="FILE", help="Show a file written with --record instead of a live cluster."),
    ] = None,
    demo: Demo = False,
    incidents: Incidents = None,
    masks: Masks = None,
    registry: Registry = None,
    connect: Connect = None,
    schema: Schema = None,
    trace: Annotated[bool, typer.Option("--trace", hidden=True, callback=_refuse_trace)] = False,
) -> None:
    """Monitor and manage the cluster in a full-screen terminal dashboard.

    Keys are listed with '?'; ':' goes to a view or runs an action, '/' filters.

    Details:
    Fields selected by --mask are replaced by *** before a record is searched, shown, copied or exported; a key or value
    that cannot be parsed is masked entirely. A context stores mask rules and the schema registry's URL as the
    properties logctl.mask and schema.registry.url.

    \b
    Examples (observe records without a screen; --replay shows a recording):
      logctl dash -b localhost:9092
      logctl dash observe --record monday.rec --for 1h && logctl dash --replay monday.rec
      logctl dash --demo --incident broker
      logctl dash messages orders --mask 'value:$.card'
    """
    _check_demo(incidents or (), demo)
    _check_terminal()
    if (replay or demo) and (context or bootstrap or command_config):
        raise UsageError(
            "--replay and --demo cannot be combined with connection options", "leave out -C, -b and --command-config"
        )
    if replay is not None:
        if demo or record:
            raise UsageError("--replay cannot be combined with --demo or --record", "leave out --demo and --record")
        from logctl.tui.run import replay as play

        of_records = {"--mask": masks, "--registry": registry, "--connect": connect, "--schema": schema}
        warn_of_unused(warn, "with --replay, which shows the recording as it is", of_records)
        play(replay, view, about)
        return
    properties = _properties(masks or (), registry, connect, schema)
    if demo:
        _show_demo(view, about, read_only, record, properties, incidents or ())
        return
    from logctl.admin.contexts.target import chosen_target, resolve_connection
    from logctl.tui.run import run

    target = chosen_target(bootstrap, context, command_config, properties)
    _note_each(run(target, resolve_connection(target, ask_unseen), view, about, read_only=read_only, record=record))


def _properties(masks: Iterable[str], registry: str | None, connect: str | None, schema: str | None) -> list[str]:
    """The flags about records and services as the properties that a context has for them."""
    properties = [f"logctl.mask={rule}" for rule in masks]
    properties += [f"schema.registry.url={registry}"] if registry else []
    properties += [f"connect.url={connect}"] if connect else []
    return properties + ([f"logctl.schema.location={schema}"] if schema else [])


def _check_demo(incidents: Iterable[str], demo: bool) -> None:
    if demo:
        require_posix("the demo")
    for name in incidents:
        from logctl.sandbox.demo.cluster import check_incident

        if not demo:
            raise UsageError("--incident works only with --demo", "add --demo")
        check_incident(name)


def _show_demo(
    view: str, about: str, read_only: bool, record: Path | None, properties: list[str], incidents: Iterable[str]
) -> None:
    from logctl.sandbox.demo.cluster import demo_cluster

    record = None if record is None else record.absolute()
    with demo_cluster() as cluster:
        for name in dict.fromkeys(incidents):
            cluster.stage(name)
        from logctl.admin.contexts.target import ClusterTarget, resolve_connection
        from logctl.tui.run import run

        target = ClusterTarget(cluster.addresses, properties=properties, is_temporary=True)
        said = run(
            target,
            resolve_connection(target),
            view,
            about,
            read_only=read_only,
            label="demo",
            record=record,
            start=cluster,
        )
    _note_each(said)


def _note_each(sentences: Iterable[str]) -> None:
    for sentence in filter(None, sentences):
        note(sentence)


def _check_terminal() -> None:
    """Raises UsageError where nothing can be drawn."""
    if not (sys.stdin.isatty() and sys.stdout.isatty()):
        raise UsageError(
            "the dashboard needs a terminal",
            f"in scripts and pipes, use {Command('cluster health')} or {Command('group lag')} instead of the dashboard",
        )
    if not sys.stderr.isatty():
        raise UsageError("the dashboard needs standard error to be a terminal", "leave out 2>FILE")
    if console.is_dumb():
        raise UsageError("the dashboard cannot run when TERM is unset or 'dumb'", "set TERM=xterm-256color")
