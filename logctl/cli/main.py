"""The app: the module of each command, and the only place where a failure becomes a message and an exit code.

Only the module of the command that was asked for is imported: start-up is most of what a short command costs.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from itertools import chain
from typing import Any, Final

import typer
from typer.core import TyperGroup

from logctl import __version__
from logctl.admin.plugins import service_commands
from logctl.cli.shell.apache_options import translated
from logctl.cli.shell.exits import Exit, exit_code_for
from logctl.cli.shell.output import fail, flush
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
    "context": "logctl.cli.context",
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


def _declared(heading: str) -> tuple[str, ...]:
    return tuple(word for word, command in service_commands().items() if command.heading == heading)


_OWN_WORDS: Final = {
    "Run nodes": ("up", "down", "node", "engine"),
    "Run services": (*_declared("Run services"), "service"),
    "Monitor a cluster": ("dash", "observe", "cluster"),
    "Topics, records and consumers": ("topic", "record", "group", "stream", "txn", "config"),
    "SQL": (),
    "Schemas and connectors": (),
    "Partitions and storage": ("partition", "reassign", "logdir", "compact", "tier"),
    "Security and quotas": ("user", "token", "acl", "quota", "tls"),
    "Playbooks, state files and the audit journal": ("playbook", "state", "audit"),
    "Set up logctl": ("context", "completion", "apache"),
}
HEADINGS: Final = {title: tuple(dict.fromkeys((*words, *_declared(title)))) for title, words in _OWN_WORDS.items()}
"""Heading in `logctl --help` -> the commands below it."""


class _GroupedHelp(TyperGroup):
    """Lists the commands under HEADINGS. Typer's own panels need Rich, which is slow to import."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        grouped = {word for words in HEADINGS.values() for word in words}
        others = tuple(word for word in self.commands if word not in grouped)
        width = max(map(len, self.commands))
        for heading, words in {**HEADINGS, "Other commands": others}.items():
            if rows := [(word.ljust(width), self.commands[word].short_help) for word in words if word in self.commands]:
                with formatter.section(heading):
                    formatter.write_dl(rows)


def build(arguments: Sequence[str]) -> typer.Typer:
    """The app with what `arguments` can mean: the one command that the first word names, or, for the help of the whole
    and for a word that there is not, every word with its help and nothing behind it."""
    app = _bare()
    if arguments and arguments[0].isalpha() and _register(app, arguments[0]):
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
    for word in dict.fromkeys(chain(*HEADINGS.values(), COMMANDS, nouns())):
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
    from logctl.cli.completion.complete import tree

    for word, command in tree()["commands"].items():
        app.add_typer(typer.Typer(help=f"{command['help']}."), name=word)


def first_sentence(text: str) -> str:
    """Of a help text, without its full stop."""
    line = text.strip().split("\n\n")[0].replace("\n", " ")
    return line.split(". ")[0].rstrip(".")


def _list_whole_sentences(command: Any) -> None:
    """Let the help of a group list its commands with whole sentences: by itself it cuts them after 45 characters."""
    for one in getattr(command, "commands", {}).values():
        one.short_help = f"{first_sentence(one.help or '')}."
        _list_whole_sentences(one)


def _root(
    version: bool = typer.Option(False, "--version", help="Print the version and exit.", is_eager=True),
) -> None:
    if version:
        print(f"logctl {__version__}")
        raise typer.Exit


def main(arguments: Sequence[str] | None = None) -> int:
    """Run one command; answers the exit code. No failure an operator can meet leaves as a traceback."""
    given = list(sys.argv[1:] if arguments is None else arguments)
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
        command: Any = typer.main.get_command(build(arguments))
        _list_whole_sentences(command)
        result = command.main(translated(arguments), prog_name="logctl", standalone_mode=False)
        return result if isinstance(result, int) else Exit.DONE
    except LogctlError as error:
        return _failed(error)
    except (ReaderGone, OutputLost, KeyboardInterrupt):
        raise
    except Exception as error:
        # Typer carries Click inside itself in some versions and depends on it in others; both name their complaints so.
        if hasattr(error, "format_message") and hasattr(error, "exit_code"):
            return _misused(error)
        if os.environ.get("LOGCTL_DEBUG") == "1":
            raise
        if isinstance(error, OSError) and error.strerror:
            where = f"{error.filename}: " if error.filename is not None else ""
            return _failed(OperationFailed(f"{where}{error.strerror}"))
        kind = type(error).__name__
        return _failed(
            OperationFailed(
                f"unexpected internal error: {kind}: {error}",
                "repeat the command with LOGCTL_DEBUG=1, and report the traceback as a bug",
            )
        )


def _failed(error: LogctlError) -> int:
    with suppress(ReaderGone, OutputLost):
        flush()  # the failure is more useful than the lost output before it
    fail(error)
    return exit_code_for(error)


def _misused(error: Any) -> int:
    """A complaint of the parser, or the help that is shown instead of one."""
    if type(error).__name__ == "NoArgsIsHelpError":
        print(error.format_message(), file=sys.stderr)
        return Exit.USAGE
    from logctl.cli.shell.misuse import complaint

    return _failed(complaint(error))
