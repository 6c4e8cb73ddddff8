"""logctl sql: statements from the command line, a file, stdin or a prompt."""

from __future__ import annotations

import os
import sys
from collections.abc import Sequence
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from typer.core import TyperGroup

from logctl.cli.shell.command import StatementOptions, sql_command
from logctl.cli.sql.run import run_command
from logctl.common.amounts import size_bytes
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.services.sql.admin.answer import SqlOptions

_MEMORY_BYTES_RANGE: Final = range(64 << 20, (1 << 50) + 1)
_QUERY_VERBS: Final = ("list", "ls", "describe", "apply", "pause", "resume", "restart", "terminate")
"""Words that are no statement by themselves, and were meant for `logctl sql query`."""


class SqlEngine(str, Enum):  # noqa: UP042 - Typer shows the values of a str enum as the choices
    LOGCTL = "logctl"
    FLINK = "flink"


def _option(flag: str, metavar: str, text: str) -> Any:
    return typer.Option(flag, metavar=metavar, help=text)


_Statement = Annotated[
    str | None,
    typer.Argument(metavar="[STATEMENT]", help="An SQL statement, or several statements separated by semicolons."),
]
_File = Annotated[
    list[str] | None,
    typer.Option("-f", "--file", metavar="FILE", help="Run the statements of this file; '-' is stdin. Repeatable."),
]
_MaxDropped = Annotated[
    int | None,
    typer.Option(
        "--max-dropped",
        metavar="N",
        min=0,
        help="Accept up to this many dropped records from each upstream query. Default: 0.",
    ),
]
_Strict = Annotated[
    bool | None,
    typer.Option(
        "--strict/--no-strict",
        help="A result is incomplete if a record cannot be decoded, a calculation fails, or a stream or table may be "
        "out of date or lacks dropped records. --strict fails at once, also for a hidden topic with another answer, "
        "and --no-strict accepts the result. Default: print the rows, and exit with 4.",
        show_default=False,
    ),
]
_FromBeginning = Annotated[
    bool, typer.Option("--from-beginning", help="Start a SELECT ... EMIT at the earliest offset, not at the end.")
]
_Engine = Annotated[
    SqlEngine, typer.Option("--engine", help="SQL engine that runs the queries: logctl's own, or Apache Flink.")
]
_Memory = Annotated[
    str | None,
    _option(
        "--memory",
        "SIZE",
        "DuckDB's memory limit for a query; data beyond the limit goes to temporary files. Default: 256MiB.",
    ),
]
_Masks = Annotated[
    list[str] | None,
    _option(
        "--mask",
        "RULE",
        "Replace this field of every record by *** before the query runs: key, header:NAME or 'value:$.card'.",
    ),
]
_AllowedFiles = Annotated[
    list[str] | None, _option("--allow-file", "FILE", "Let a SELECT read this CSV, JSON or Parquet file. Repeatable.")
]
_Parquet = Annotated[
    str | None, _option("--parquet", "FILE", "Write the result of a SELECT without EMIT to this Parquet file.")
]
_Overwrite = Annotated[bool, typer.Option("--overwrite", help="With --parquet: replace the file if it exists.")]


@sql_command
def run_sql(
    common: StatementOptions,
    statement: _Statement = None,
    files: _File = None,
    strict: _Strict = None,
    max_dropped: _MaxDropped = None,
    from_beginning: _FromBeginning = False,
    engine: _Engine = SqlEngine.LOGCTL,
    memory: _Memory = None,
    masks: _Masks = None,
    allowed_files: _AllowedFiles = None,
    parquet: _Parquet = None,
    overwrite: _Overwrite = False,
) -> int:
    """Query topics with SQL, and define streams, tables and continuous queries.

    Without a statement or file, statements are read from stdin, or from a prompt at a terminal. A script stops at its
    first failure. Changes need your confirmation, and are recorded for `logctl audit`.

    Details:
    A SELECT without EMIT is a one-time query in DuckDB's SQL: it reads the committed records of the topics in FROM, and
    needs no CREATE STREAM. If it reads a stream or table, its expressions are KSQL's. Other statements have KSQL's
    syntax; `logctl sql run` runs the continuous queries.

    \b
    Examples (the last example opens the prompt):
      logctl sql "SELECT customer, sum(amount) FROM orders GROUP BY 1"
      logctl sql "SELECT * FROM latest(customers)" --parquet customers.parquet
      logctl sql "PRINT orders FROM BEGINNING INTERVAL 100 LIMIT 5"
      logctl sql -f views.sql
      logctl sql
    """
    from logctl.cli.sql.scripts import read_statements
    from logctl.cli.sql.statement_runner import statement_runner
    from logctl.services.sql.admin.answer import SqlOptions
    from logctl.services.sql.model.packages import require_sql_packages

    options = SqlOptions(
        strict=bool(strict),
        accepts_gaps=strict is False,
        max_dropped=max_dropped or 0,
        masks=_checked_masks(masks or ()),
        parquet_file=_parquet_file(parquet, overwrite),
        allowed_files=tuple(path for name in allowed_files or () for path in _allowed_paths(name)),
        engine=engine.value,
        from_beginning=True if from_beginning else None,
    )
    options = options if memory is None else options._replace(memory_bytes=_memory_bytes(memory))
    if common.plan_file is not None:
        return _carry_out_plan(common, common.plan_file, bool(statement or files) or options != SqlOptions())
    require_sql_packages()
    if statement is None and not files and sys.stdin.isatty():
        return _prompt(common, options)
    statements = read_statements(statement, files or ())
    with statement_runner(common, options) as runner:
        return runner.run_script(statements)


def _carry_out_plan(common: StatementOptions, path: str, has_other_input: bool) -> int:
    from logctl.cli.shell.change import carry_out_file
    from logctl.cli.shell.session import connected

    if has_other_input:
        raise UsageError("--plan cannot be combined with a statement, --file or query options such as --engine")
    with connected(common.target, common.timeout) as session:
        return carry_out_file(session, path, common.flags)


def _prompt(common: StatementOptions, options: SqlOptions) -> int:
    from logctl.common.extras import require_packages

    if options.parquet_file is not None or common.flags.exit_code:
        flag = "--exit-code" if common.flags.exit_code else "--parquet"
        raise UsageError(
            f"{flag} cannot be used at the interactive SQL prompt",
            "give the SQL statement as an argument, or with --file",
        )
    require_packages("the SQL prompt", {"prompt_toolkit": "prompt-toolkit"})
    from logctl.cli.sql.cluster_names import ClusterSqlNames
    from logctl.cli.sql.prompt import run_prompt
    from logctl.cli.sql.scripts import statements_of
    from logctl.cli.sql.statement_runner import statement_runner

    with statement_runner(common, options) as runner:
        session = runner.session
        session.cluster.refresh(session.deadline)
        names = ClusterSqlNames(session, options)

        def run(text: str) -> None:
            names.forget()
            runner.run_script(statements_of(text, ""))

        run_prompt(run, names, session.label)
    return 0


def _checked_masks(rules: Sequence[str]) -> tuple[str, ...]:
    if rules:
        from logctl.admin.records.record_view import record_view

        record_view(rules)
    return tuple(rules)


def _memory_bytes(text: str) -> int:
    size = size_bytes(text)
    if size is None or not _MEMORY_BYTES_RANGE.start <= size < _MEMORY_BYTES_RANGE.stop:
        raise UsageError(f"--memory {text}: expected a size from 64MiB to 1024TiB", "give --memory a size such as 2GiB")
    return int(size)


def _allowed_paths(name: str) -> tuple[str, ...]:
    """A statement may name the file as the option does, or by its absolute path."""
    if not os.path.isfile(name):
        cause = "is not a regular file" if os.path.exists(name) else "does not exist"
        raise UsageError(f"--allow-file: {name} {cause}", "give --allow-file the path of an existing file")
    return tuple(dict.fromkeys((name, os.path.abspath(name))))


def _parquet_file(name: str | None, overwrite: bool) -> Path | None:
    if name is None:
        if overwrite:
            raise UsageError("--overwrite requires --parquet")
        return None
    path = Path(name)
    if name in ("", "-") or (os.path.exists(path) and not os.path.isfile(path)):
        raise UsageError(f"--parquet {name!r}: expected the name of a regular file")
    if not os.path.isdir(path.parent):
        raise UsageError(f"--parquet: the folder {path.parent} does not exist")
    if os.path.lexists(path) and not overwrite:
        raise UsageError(f"--parquet: {name} exists", f"add --overwrite to replace {name}, or name another file")
    return path


class _SqlGroup(TyperGroup):
    """A command with an argument, unless its first word names a subcommand."""

    allow_extra_args = False
    allow_interspersed_args = True

    def make_context(self, info_name: str | None, args: list[str], parent: Any = None, **extra: Any) -> Any:
        if args and args[0] in self.commands:
            return self.commands[args[0]].make_context(f"{info_name} {args[0]}", args[1:], parent, **extra)
        if args and args[0] in _QUERY_VERBS:
            self.context_class(self, parent, info_name).fail(f"No such command {args[0]!r}.")
        return super().make_context(info_name, args, parent, **extra)


def register(app: typer.Typer) -> None:
    group = typer.Typer(cls=_SqlGroup, rich_markup_mode=None, subcommand_metavar="| run [OPTIONS] | query COMMAND")
    group.callback(invoke_without_command=True)(run_sql)
    group.command("run")(run_command)
    app.add_typer(group, name="sql")
