"""The common flags and the common course of all commands, so that a command's file has only its own part.

Theory of operation
-------------------
Typer reads the signature of a function. A command is written as if there were no common flags: its first parameter is
the session, the others are its own. A decorator here gives Typer a function whose signature has the common flags added,
and which does around the command what all commands of its kind do:

    cluster_command  -b -C --command-config -X --timeout         the command prints for itself
                     --trace
    streaming        the same, with --timeout for each request   the command reads or writes any number of records
    reading          those, -o --columns --sort --no-headers     the command returns a View, which is shown
                     --schema
    polling          the same, and --watch where it makes sense  the command returns a function for each round's View
    local_listing    -o --columns --sort --no-headers --schema   the command reads local files, and returns a View
    changing         those of cluster_command, -o -y --confirm   the command returns an Operation, which goes the same
                     --dry-run --exit-code --plan                way as every change (cli/shell/change.py)
    journal_command  the same without --plan                     the command continues a change of the journal
    sql_command      those of changing, --no-headers             the command runs statements that read or change
    starting         those of changing                           the command starts nodes, also without a cluster

What a command needs beyond the flags is imported when it runs: help and usage errors cost nothing but Typer.
"""

from __future__ import annotations

import inspect
import os
import sys
from collections.abc import Callable, Collection
from contextlib import AbstractContextManager, nullcontext
from contextvars import copy_context
from functools import partial
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

import typer

from logctl.admin.contexts.service_kinds import KINDS
from logctl.admin.listings.listing import Listing, View
from logctl.admin.plugins import needs_broker, service_commands
from logctl.cli.shell import options, output
from logctl.cli.shell.output import Format, Layout
from logctl.common.advice import selected_cluster
from logctl.common.errors import UsageError
from logctl.common.system.posix_only import require_posix
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from pathlib import Path

    from logctl.admin.catalogue.read_registry import Poll, Repeat
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import ClusterTarget, Session
    from logctl.cli.shell.change_flags import ChangeFlags

Command = Callable[..., Any]
Flags = dict[str, tuple[Any, Any]]
"""Name of a parameter -> its annotation and its default."""

TRACE_FLAG: Final[Flags] = {"trace": (options.Trace, False)}
CONNECTION_FLAGS: Final[Flags] = {
    "bootstrap": (options.Bootstrap, None),
    "context": (options.ContextName, None),
    "command_config": (options.CommandConfig, None),
    "properties": (options.Properties, None),
    "timeout": (options.Timeout, options.DEFAULT_TIMEOUT),
    **TRACE_FLAG,
}
_RECORD_TIMEOUT: Final[Flags] = {"timeout": (options.RecordTimeout, options.DEFAULT_TIMEOUT)}
_NAMING_CLUSTER: Final = {
    "bootstrap": "--bootstrap-server",
    "context": "--context",
    "command_config": "--command-config",
    "to_cluster": "--to",
    **{f"{name}_url": f"--{name}" for name in KINDS},
}
_SHOWING: Final[Flags] = {
    "form": (options.Output, Format.TABLE),
    "columns": (options.Columns, None),
    "sort": (options.Sort, None),
    "filter_terms": (options.Filter, None),
    "no_headers": (options.NoHeaders, False),
    "schema": (options.ShowSchema, False),
}
_READING: Final[Flags] = {**CONNECTION_FLAGS, **_SHOWING}
_WATCHING: Final[Flags] = {**_READING, "watch": (options.Watch, None)}
_FOLLOWING: Final[Flags] = {
    **CONNECTION_FLAGS,
    "form": (options.Output, Format.TABLE),
    "yes": (options.Yes, False),
    "confirm": (options.Confirm, None),
    "allow": (options.Allow, None),
    "override_rules": (options.OverrideRules, None),
    "dry_run": (options.DryRun, False),
    "verbose": (options.Verbose, False),
    "exit_code": (options.ExitCode, False),
    "place": (typer.Context, inspect.Parameter.empty),
}
_CHANGING: Final[Flags] = {**_FOLLOWING, "plan_file": (options.PlanFile, None), "execute": (options.Execute, False)}
FLAG_NAMES: Final = tuple(name for name in {**_WATCHING, **_CHANGING} if name not in ("place", "execute"))
"""Parameters that are added to commands: they mean the same everywhere."""


def add_group(app: typer.Typer, name: str, help_text: str, /, **commands: Command) -> typer.Typer:
    """Add a group of commands, each under its keyword, and return the group. `list` gets the hidden alias `ls`."""
    group = typer.Typer(no_args_is_help=True, help=help_text)
    for verb, command in commands.items():
        group.command(verb)(command)
        if verb == "list":
            group.command("ls", hidden=True)(command)
    app.add_typer(group, name=name)
    return group


def cluster_command(command: Callable[..., int | None], flags: Flags = CONNECTION_FLAGS) -> Command:
    """Decorate a command that connects to a cluster and prints its output itself: (session, ...) -> exit code."""

    def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
        from logctl.cli.shell.session import connected

        with connected(target_of(common, own.get("data")), common["timeout"]) as session:
            return command(session, **own)

    return with_flags(command, flags, run)


def streaming(command: Callable[..., int | None]) -> Command:
    """Decorate a command that runs for as long as there are records. Unlike in `cluster_command`, --timeout limits each
    request."""
    return cluster_command(command, CONNECTION_FLAGS | _RECORD_TIMEOUT)


def reading(listing: Listing, *, streams: bool = False) -> Callable[[Callable[..., View]], Command]:
    """Decorate a command of the shell alone that ends with a listing: (session, ...) -> View of `listing`. `streams`:
    --timeout is that of `streaming`."""
    flags = _READING | _RECORD_TIMEOUT if streams else _READING
    return lambda command: _listing(listing, command, lambda session, **own: partial(command, **own), flags)


class ReadMode(NamedTuple):
    """Flags that only the shell adds to a read with --watch. If any of them is given, `run` takes over the command:
    (session, the function that reads a round, all arguments by name, layout) -> exit code."""

    flags: Flags
    run: Callable[[Session, Poll, dict[str, Any], Layout], int]


def polling(
    command: Callable[..., Poll], listing: Listing, watch: Repeat | None, mode: ReadMode | None = None
) -> Command:
    """Build the command of a registered read: (session, ...) -> the function that reads each round."""
    if watch is None:
        return _listing(listing, command, command, _READING)
    flags = {**(mode.flags if mode else {}), **_READING, "watch": (options.Watch, watch.interval)}
    return _listing(listing, command, command, flags, watch.until, mode)


def _listing(
    listing: Listing,
    command: Callable[..., Any],
    begin: Callable[..., Poll],
    flags: Flags,
    until: Callable[[View], bool] = lambda view: False,
    mode: ReadMode | None = None,
) -> Command:
    def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
        asks_all = bool(own.get("all_contexts"))
        if common["schema"]:
            _print_schema(listing, of_all_contexts=asks_all)
            return None
        from logctl.cli.shell.overviews import view_to_show
        from logctl.cli.shell.session import connected

        layout = _layout(common)
        if asks_all and layout.form is Format.NAME:
            hint = "use -o csv, which has the column `context`"
            raise UsageError("-o name cannot be combined with --all-contexts: a name does not tell its cluster", hint)
        with connected(target_of(common), common["timeout"], has_cluster=not asks_all) as session:
            session = session._replace(shows_details=output.shows_details(layout))
            if mode and any(common[name] for name in mode.flags):
                return mode.run(session, begin(session, **own), common | own, layout)
            if common.get("watch"):
                from logctl.cli.shell.watch import watch

                session = session._replace(watched=True)
                look = begin(session, **own)
                return watch(lambda: look(session.renewed()), layout, common["watch"], until)
            is_table = layout.form in (Format.TABLE, Format.WIDE)
            session = session._replace(on_terminal=is_table and sys.stdout.isatty())
            view = begin(session, **own)(session)
            output.lay_out(view_to_show(view, layout), layout)
        output.finish(view.errors)
        return view.code

    decorated = with_flags(command, flags, run)
    decorated.listing = listing  # type: ignore[attr-defined]
    return decorated


def local_listing(listing: Listing, *, connects: bool = False) -> Callable[[Callable[..., View]], Command]:
    """Decorate a command that lists local data: (None, ...) -> View of `listing`. `connects`: the command may open a
    session of its own, and so has --trace."""

    def decorate(command: Callable[..., View]) -> Command:
        def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
            if common["schema"]:
                _print_schema(listing)
                return None
            view = command(None, **own)
            output.lay_out(view, _layout(common))
            output.finish(view.errors)
            return view.code

        decorated = with_flags(command, _SHOWING | TRACE_FLAG if connects else _SHOWING, run)
        decorated.listing = listing  # type: ignore[attr-defined]
        return decorated

    return decorate


def changing(command: Callable[..., Operation | Unresolved]) -> Command:
    """Decorate a command that makes a change: (session, ...) -> Operation. With --plan FILE the command is not called,
    so the command, and not Typer, must check for required arguments."""

    def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
        from logctl.cli.shell.change import carry_out_file, change
        from logctl.cli.shell.session import connected

        flags = _change_flags(common)
        flags = flags._replace(yes=flags.yes or common["execute"])
        if common["plan_file"] is not None:
            _warn_of_arguments_beside_plan(common["place"], own.keys() - {"data", "allow"})
        with connected(target_of(common, own.get("data")), common["timeout"]) as session:
            if _is_typed(common["place"], "timeout"):  # also with the value of the default
                session = session._replace(has_chosen_timeout=True)
            if common["plan_file"] is not None:
                return carry_out_file(session, common["plan_file"], flags)
            return change(session, command(session, **own), flags)

    decorated = with_flags(command, _CHANGING, run)
    decorated.changes = True  # type: ignore[attr-defined]
    return decorated


def _warn_of_arguments_beside_plan(place: Any, names: Collection[str]) -> None:
    """Warn of those of the named parameters that the command line has: the plan's file decides what is changed."""
    typed = [
        parameter.opts[0] if parameter.param_type_name == "option" else parameter.human_readable_name.strip("[].")
        for parameter in place.command.params
        if parameter.name in names and _is_typed(place, parameter.name)
    ]
    warn_of_unused(output.warn, "with --plan: the file alone says what is changed", dict.fromkeys(typed, True))


def _is_typed(place: Any, name: str) -> bool:
    """Return whether the command line has the parameter; an environment variable or a default does not count."""
    source = place.get_parameter_source(name)
    return source is not None and source.name == "COMMANDLINE"


class CommonOptions(NamedTuple):
    """The common flags of a command that makes its own session: without them the journal names the cluster."""

    target: ClusterTarget
    timeout: str
    flags: ChangeFlags


def journal_command(command: Callable[..., int | None]) -> Command:
    """Decorate a command that resumes or undoes a change of the journal: (CommonOptions, ...) -> exit code."""

    def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
        return command(CommonOptions(target_of(common), common["timeout"], _change_flags(common)), **own)

    decorated = with_flags(command, _FOLLOWING, run)
    decorated.changes = True  # type: ignore[attr-defined]
    return decorated


class StartingOptions(NamedTuple):
    """The common flags of a command that starts nodes. `typed`: the names of the common flags on the command line,
    without those from the environment."""

    common: CommonOptions
    plan_file: str | None
    typed: frozenset[str]


def starting(command: Callable[..., int | None]) -> Command:
    """Decorate a command that starts nodes, as a change or by itself: (StartingOptions, ...) -> exit code."""

    def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
        typed = frozenset(name for name in common if name != "timeout" and _is_typed(common["place"], name))
        flags = _change_flags(common)._replace(yes=common["yes"] or common["execute"])
        options = CommonOptions(target_of(common), common["timeout"], flags)
        return command(StartingOptions(options, common["plan_file"], typed), **own)

    decorated = with_flags(command, {**_CHANGING, "timeout": (options.Timeout, "60s")}, run)
    decorated.changes = True  # type: ignore[attr-defined]
    return decorated


class StatementOptions(NamedTuple):
    """The common flags of a command whose statements print rows or make changes."""

    target: ClusterTarget
    timeout: str
    flags: ChangeFlags
    layout: Layout
    plan_file: str | None


def sql_command(command: Callable[..., int | None]) -> Command:
    """Decorate a command that runs statements: (StatementOptions, ...) -> exit code."""

    def run(common: dict[str, Any], own: dict[str, Any]) -> int | None:
        flags, layout = _change_flags(common), Layout(common["form"], not common["no_headers"])
        given = StatementOptions(target_of(common), common["timeout"], flags, layout, common["plan_file"])
        return command(given, **own)

    added = {"timeout": (options.RequestTimeout, options.DEFAULT_TIMEOUT), "no_headers": _SHOWING["no_headers"]}
    return with_flags(command, {**_FOLLOWING, "plan_file": _CHANGING["plan_file"], **added}, run)


def _change_flags(common: dict[str, Any]) -> ChangeFlags:
    from logctl.admin.changes.consequence_classes import allowed_kinds
    from logctl.cli.shell.change_flags import ChangeFlags

    if common["exit_code"] and not common["dry_run"]:
        raise UsageError("--exit-code requires --dry-run", "add --dry-run, or leave out --exit-code")
    return ChangeFlags(
        common["yes"],
        common["dry_run"],
        common["exit_code"],
        common["form"],
        common["confirm"],
        common["place"].command_path,
        common["verbose"],
        allowed=allowed_kinds(common["allow"] or ()),
    )


def required(value: Any, sentence: str) -> Any:
    """Return the value of a required argument. Raises UsageError with `sentence` ('no topic was named') if the value is
    missing."""
    if value is None or value in ("", [], ()):
        raise UsageError(sentence, "add --help to see the command's arguments and options")
    return value


# -- how it is done ----------------------------------------------------------------------------------------------------


def with_flags(
    command: Callable[..., Any],
    flags: Flags,
    run: Callable[[dict[str, Any], dict[str, Any]], int | None],
    without: Collection[str] = (),
) -> Command:
    """Return a function that Typer sees with the command's own parameters and then the flags. `without`: flags of
    services that the noun has, and this command does not use."""
    name = getattr(command, "catalogue_name", "")
    noun = name.partition(" ")[0] or command.__module__.removeprefix("logctl.cli.").partition(".")[0]
    service = service_commands().get(noun)
    to_names = service.to_names if service and name else ""
    if "bootstrap" in flags:
        for kind in KINDS.values():
            if (name in kind.flag_of or noun in kind.flag_of) and f"{kind.name}_url" not in without:
                flags = flags | {f"{kind.name}_url": _text_flag(f"--{kind.name}", kind.metavar, kind.flag_help)}
        if to_names:
            text = f"{to_names[0].upper()}{to_names[1:]}: a context, or HOST:PORT,... Use instead of -C or -b."
            flags = {"to_cluster": _text_flag("--to", "CLUSTER", text), **flags}
    own = list(inspect.signature(command).parameters.values())[1:]
    # `connector describe --trace` also shows stack traces, and the API's methods for moves take `allow`.
    shared = {"trace", "allow"} & {parameter.name for parameter in own}
    flags = {name: flag for name, flag in flags.items() if name not in shared}
    # Typer asks for evaluated annotations; those of the session and of the answer exist for type checkers alone.
    annotations = {
        parameter.name: eval(parameter.annotation, command.__globals__)
        if isinstance(parameter.annotation, str)
        else parameter.annotation
        for parameter in own
    }
    added = [inspect.Parameter(name, _KEYWORD, default=default) for name, (_, default) in flags.items()]
    annotations.update({name: annotation for name, (annotation, _) in flags.items()})

    def shown(**given: Any) -> int | None:
        common = {name: given.pop(name) for name in flags} | {name: given[name] for name in shared}
        has_topic = given.get("topic") is not None or bool(common.get("plan_file"))
        broker_optional = not needs_broker(name or noun, has_topic=has_topic)
        context = copy_context()  # the cluster that `target_of` selects is this command's alone
        context.run(selected_cluster.set, None)
        with traced_if(bool(common.get("trace"))):
            return context.run(run, common | {"broker_optional": broker_optional, "to_names": to_names}, given)

    shown.__name__, shown.__doc__, shown.__module__ = command.__name__, command.__doc__, command.__module__
    parameters = [parameter.replace(kind=_KEYWORD) for parameter in own] + added
    shown.__signature__ = inspect.Signature(  # type: ignore[attr-defined]
        [parameter.replace(annotation=annotations[parameter.name]) for parameter in parameters]
    )
    shown.__annotations__ = annotations
    return shown


_KEYWORD: Final = inspect.Parameter.KEYWORD_ONLY


def traced_if(trace: bool) -> AbstractContextManager[None]:
    """Return the context in which a command runs, given the value of --trace."""
    if not trace:
        return nullcontext()
    from logctl.cli.shell.tracing import tracing

    return tracing()


def _text_flag(flag: str, metavar: str, text: str) -> tuple[Any, None]:
    return Annotated[str | None, typer.Option(flag, metavar=metavar, help=text)], None


def target_of(common: dict[str, Any], data: Path | str | None = None) -> ClusterTarget:
    """Return the cluster that the flags name, and advise commands for it from now on."""
    target = _named_target(common, data)
    selected_cluster.set(target)
    return target


def _named_target(common: dict[str, Any], data: Path | str | None) -> ClusterTarget:
    """Return the cluster that the flags name. A data folder stands for the nodes that run there, unless another flag
    names a cluster. A secured folder is entered through its context, whose guard and rules then apply."""
    from pathlib import Path

    from logctl.admin.contexts.target import chosen_target

    for name, flag in _NAMING_CLUSTER.items():
        if common.get(name) == "":  # an unset variable must not select the default cluster
            raise UsageError(f"the value of {flag} is empty", f"give {flag} a value, or leave {flag} out")
    if (common.get("override_rules") or "").startswith("-"):  # a swallowed --dry-run must not become a change
        raise UsageError("--override-rules is followed by another option", "give the reason after --override-rules")
    target = chosen_target(
        common["bootstrap"], common["context"], common["command_config"], tuple(common["properties"] or ())
    )
    if common.get("to_cluster") is not None:
        named = _to_cluster(common)
        target = target._replace(bootstrap=named.bootstrap, context=named.context)
    bootstrap = target.bootstrap
    if data is not None and not (bootstrap or target.context or target.command_config or target.properties):
        from logctl.admin.nodes.secured_folder import required_context
        from logctl.local.known_folders import ports_of
        from logctl.local.local_nodes import addresses_in

        require_posix("--data")
        bootstrap = ",".join(addresses_in(Path(data).absolute()))
        if not bootstrap and common["broker_optional"]:
            bootstrap = ",".join(f"127.0.0.1:{port}" for port in ports_of(Path(data).absolute()))
        if not bootstrap:
            hint = "start a node with `logctl up`, or name a cluster with -b"
            raise UsageError(f"no broker runs in the data folder {data}", hint)
        target = target._replace(context=required_context(Path(data).absolute()))
    return target.overriding(common.get("override_rules"))._replace(
        bootstrap=bootstrap,
        services={name: url for name in KINDS if (url := common.get(f"{name}_url"))},
        broker_optional=common["broker_optional"],
    )


def _to_cluster(common: dict[str, Any]) -> ClusterTarget:
    """Return the cluster of --to, which takes precedence over the environment, and is refused beside -b or -C."""

    from logctl.admin.contexts.target import BOOTSTRAP_VARIABLE, CONTEXT_VARIABLE, named_cluster

    for name, flag, variable in (("bootstrap", "-b", BOOTSTRAP_VARIABLE), ("context", "-C", CONTEXT_VARIABLE)):
        if common[name] and common[name] != os.environ.get(variable):
            raise UsageError(
                f"--to and {flag} both name {common['to_names']}, so they cannot be combined",
                f"give either --to or {flag}, not both",
            )
    return named_cluster(common["to_cluster"])


def _layout(common: dict[str, Any]) -> Layout:
    columns = tuple(title for title in (common["columns"] or "").split(",") if title.strip())
    terms = " ".join(common["filter_terms"] or ())
    return Layout(common["form"], not common["no_headers"], columns, common["sort"] or "", terms)


def _print_schema(listing: Listing, *, of_all_contexts: bool = False) -> None:
    from logctl.admin.contexts.combined_listing import combined_listing
    from logctl.admin.listings.schema import schema_of

    output.write(output.as_json(schema_of(combined_listing(listing) if of_all_contexts else listing)))
