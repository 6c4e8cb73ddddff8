"""The app: the module of each command, and the only place where a failure becomes a message and an exit code.

Only the module of the command that was asked for is imported: start-up is most of what a short command costs.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from itertools import chain, pairwise, takewhile
from typing import Any, Final

import typer
from typer.core import TyperGroup

from logctl.admin.command_nesting import PARENTS, unnested
from logctl.admin.plugins import service_commands
from logctl.cli.posix_commands import check_system
from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.cli.shell.output import as_json_line, fail, flush, stdout, write_data
from logctl.cli.shell.repeats import check_repeats_in
from logctl.cli.shell.streams import OutputLost, ReaderGone, sentence
from logctl.common.errors import LogctlError, OperationFailed

COMMANDS: Final = {
    "up": "logctl.cli.local.up",
    "down": "logctl.cli.local.up",
    "node": "logctl.cli.node.node",
    "engine": "logctl.cli.local.engine",
    "service": "logctl.cli.service.service",
    "cluster": "logctl.cli.cluster.cluster",
    "dash": "logctl.cli.dash",
    "observe": "logctl.cli.observe",
    "partition": "logctl.cli.topic.partition",
    "reassign": "logctl.cli.topic.reassign",
    "record": "logctl.cli.record.record",
    "group": "logctl.cli.group.group",
    "config": "logctl.cli.config.config",
    "tier": "logctl.cli.tier",
    "audit": "logctl.cli.audit",
    "completion": "logctl.cli.completion.completion",
    "context": "logctl.cli.context.context",
    "acl": "logctl.cli.access.acl",
    "quota": "logctl.cli.access.quota",
    "tls": "logctl.cli.access.tls",
    "state": "logctl.cli.state",
    "playbook": "logctl.cli.playbook",
    "apache": "logctl.cli.apache.link",
    **{word: command.shell for word, command in service_commands().items() if command.shell},
}
"""First word -> the module whose `register(app)` adds it to the app. A noun of `admin/catalogue` needs a module only
for commands or flags that the shell alone has."""


_OWN_WORDS: Final = {
    "The six duties": {
        "topic": "Topics: list, describe, create, alter, trim and delete.",
        "reassign": "Reassignment: move topics, balance or drain brokers.",
        "quota": "Quotas: limit users, client ids and IP addresses.",
        "acl": "ACLs: grant, revoke and explain access.",
        "compact": "Compaction: show its state, and compact a topic now.",
        "group": "Consumer lag: show groups and their lag, reset offsets.",
    },
    "Records and services": {
        "record": "Produce, consume, search and verify records.",
        "stream": "Show and reset Kafka Streams applications.",
        "txn": "List transactions, and abort those that hang.",
        "service": "Run Connect, a schema registry or Flink; list and stop services.",
    },
    "Clusters and nodes": {
        "dash": "Open the dashboard, or record its data.",
        "cluster": "Show health, quorum, features and APIs.",
        "up": "Start a local cluster.",
        "down": "Stop the local cluster.",
        "node": "List, install, restart and decommission brokers.",
        "config": "Show and change settings of topics, brokers and groups.",
        "partition": "List partitions, and elect their leaders.",
        "logdir": "Show log directories, and move replicas between them.",
        "tier": "Keep older records in remote storage.",
        "engine": "List engines, and install Apache Kafka or Apache Flink.",
    },
    "Logins": {
        "user": "Manage users with a password (SCRAM).",
        "token": "Manage delegation tokens.",
        "tls": "Create certificates, and list their expiry dates.",
    },
    "Automation and set-up": {
        "playbook": "Plan and run operations of several steps.",
        "state": "Export a cluster's definitions to files, and apply such files.",
        "audit": "List, resume or undo changes, and share them with a team.",
        "context": "Name clusters, and switch between them.",
        "completion": "Print a completion script for your shell.",
        "apache": "Run Apache Kafka's kafka-*.sh scripts without a JVM.",
    },
}
HEADINGS: Final = {
    heading: summaries | {word: entry.summary for word, entry in service_commands().items() if entry.heading == heading}
    for heading, summaries in _OWN_WORDS.items()
}
"""Heading in `logctl --help` -> the commands below it, each with a summary that fits one line at 80 columns."""


class _GroupedHelp(TyperGroup):
    """Lists the commands under HEADINGS. Typer's own panels need Rich, which is slow to import."""

    def format_options(self, ctx: Any, formatter: Any) -> None:
        width = max(map(len, self.commands))
        for heading, summaries in HEADINGS.items():
            with formatter.section(heading):
                formatter.write_dl([(word.ljust(width), summary) for word, summary in summaries.items()])
        formatter.write_paragraph()
        formatter.write_text("`logctl COMMAND --help` explains a command; --version prints the version.")


def build(arguments: Sequence[str]) -> typer.Typer:
    """The app with what `arguments` can mean: the one command that the first word names, or, for the help of the whole
    and for a word that there is not, every word with nothing behind it."""
    app = _bare()
    if arguments and arguments[0].isalpha() and _register(app, arguments[0]):
        _name_nested(app, arguments[0])
        _keep_only(app, arguments)
    else:
        _name_all(app)
    return app


def _register(app: typer.Typer, word: str) -> bool:
    """Add the command of a first word; False if there is no such command."""
    if word in COMMANDS:
        import_module(COMMANDS[word]).register(app)
        return True
    from logctl.admin.changes.registry import is_noun
    from logctl.cli.shell.registered import add_noun

    if not is_noun(word):
        return False
    add_noun(app, word)
    return True


def _name_nested(app: typer.Typer, parent: str) -> None:
    """List the nested commands of services in the help of their parent."""
    for word, entry in service_commands().items():
        if entry.parent == parent:
            group = app.registered_groups[0].typer_instance
            assert group is not None
            group.add_typer(typer.Typer(help=entry.summary), name=word)


def _keep_only(app: typer.Typer, words: Sequence[str]) -> None:
    """Drop the commands beside the one that the words name: Typer takes milliseconds to make each of them."""
    if not words:
        return
    commands = [one for one in app.registered_commands if _name_of(one) == words[0]]
    groups = [one for one in app.registered_groups if one.name == words[0]]
    if commands or groups:
        app.registered_commands, app.registered_groups = commands, groups
    for group in groups:
        if group.typer_instance is not None:
            _keep_only(group.typer_instance, words[1:])


def _name_of(command: Any) -> str:
    return command.name or typer.main.get_command_name(command.callback.__name__)


def whole() -> typer.Typer:
    """The app with every command."""
    from logctl.admin.changes.registry import nouns

    app = _bare()
    for word in dict.fromkeys(chain(*HEADINGS.values(), PARENTS, COMMANDS, nouns())):
        _register(app, word)
    return app


def _bare() -> typer.Typer:
    app = typer.Typer(
        name="logctl",
        cls=_GroupedHelp,
        help="Run Kafka-compatible brokers, and administer any Kafka-compatible cluster.",
        no_args_is_help=True,
        add_completion=False,
        rich_markup_mode=None,
        pretty_exceptions_enable=False,
        context_settings={"help_option_names": ["-h", "--help"]},
    )
    app.callback()(_root)
    return app


def _name_all(app: typer.Typer) -> None:
    for word in chain(*HEADINGS.values()):
        app.add_typer(typer.Typer(), name=word)


def first_sentence(text: str) -> str:
    """Of a help text, without its full stop."""
    line = text.strip().split("\n\n")[0].replace("\n", " ")
    return line.split(". ")[0].rstrip(".")


def _list_whole_sentences(command: Any) -> None:
    """Let the help of a group list its commands with whole sentences: by itself it cuts them after 45 characters."""
    for one in getattr(command, "commands", {}).values():
        one.short_help = f"{first_sentence(one.help or '')}."
        _list_whole_sentences(one)


def _print_version(is_asked: bool) -> None:
    if is_asked:
        from logctl.common.build import this_build

        print(f"logctl {this_build()}")
        raise typer.Exit


def _root(version: bool = typer.Option(False, "--version", help="Print the version.", callback=_print_version)) -> None:
    """Do nothing: Typer takes the options of the app from this signature."""


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; answers the exit code. No failure an operator can meet leaves as a traceback."""
    given = list(sys.argv[1:] if arguments is None else arguments)
    stdout.is_used = False
    try:
        code = _run(given)
        flush()
    except ReaderGone:
        code = Exit.DONE
    except OutputLost as lost:
        fail(OperationFailed(sentence(lost), "free disk space, or redirect the output elsewhere"))
        code = Exit.REFUSED
    except KeyboardInterrupt:
        code = Exit.INTERRUPTED
    return int(code)


def _run(arguments: list[str]) -> int:
    try:
        return _invoke(arguments)
    except LogctlError as error:
        return _failed(arguments, error)
    except ReaderGone, OutputLost, KeyboardInterrupt:
        raise
    except Exception as error:
        if os.environ.get("LOGCTL_DEBUG") == "1":
            raise
        if isinstance(error, OSError) and error.strerror:
            where = f"{error.filename}: " if error.filename is not None else ""
            return _failed(arguments, OperationFailed(f"{where}{error.strerror}"))
        if isinstance(error, MemoryError):
            error.__traceback__ = None  # its frames hold the memory
            hint = "give the command more memory (see `ulimit -v`), or a smaller input"
            return _failed(arguments, OperationFailed("logctl ran out of memory", hint))
        kind = type(error).__name__
        return _failed(
            arguments,
            OperationFailed(
                f"unexpected internal error: {kind}: {error}",
                "repeat the command with LOGCTL_DEBUG=1, and report the traceback as a bug",
            ),
        )


def _invoke(arguments: list[str]) -> int:
    """Run the command. Words that the parser refuses are looked up among those of other tools, replaced in
    `arguments`, and parsed again."""
    with_details = arguments[:1] == ["help"]
    while True:
        words = unnested(arguments)
        program = " ".join(["logctl", *arguments[: len(arguments) - len(words)]])
        command: Any = typer.main.get_command(build(words))
        _list_whole_sentences(command)
        check_repeats_in(command)
        if "--help" in words or "-h" in words:
            from logctl.cli.help_screens import arrange_help

            arrange_help(command, with_details=with_details)
        else:
            check_system(words)
        try:
            result = command.main(words, prog_name=program, standalone_mode=False)
            return result if isinstance(result, int) else Exit.DONE
        except typer.TyperException as error:  # Typer does not export the subclasses
            if type(error).__name__ == "NoArgsIsHelpError":
                print(error.format_message(), file=sys.stderr)
                return Exit.USAGE
            from logctl.cli.misuse import corrected

            arguments[:] = corrected(arguments, error)


def _expects_json_document(arguments: Sequence[str]) -> bool:
    """Return whether the command line, which the parser may have refused, asks for a JSON document. The reader of a
    stream of records or rows would take a failure for data."""
    words = list(takewhile(lambda word: word != "--", unnested(arguments)))
    if words[:1] == ["sql"] or words[:2] == ["record", "consume"]:
        return False
    spellings = {"-ojson", "--output=json", ("-o", "json"), ("--output", "json")}
    return not spellings.isdisjoint([*words, *pairwise(words)])


def _failed(arguments: Sequence[str], error: LogctlError) -> int:
    with suppress(ReaderGone, OutputLost):
        if os.environ.get("LOGCTL_JSON_FAILURES") == "1" and not stdout.is_used and _expects_json_document(arguments):
            write_data(as_json_line({"failure": error.document()}))
        flush()  # the failure is more useful than the lost output before it
    fail(error)
    return exit_code_for(error)
