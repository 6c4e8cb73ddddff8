"""The flags that mean the same in every command, spelt once."""

from __future__ import annotations

from typing import Annotated, Final

import typer

from logctl.cli.shell.output import Format

# `chosen_target` in admin/contexts/target.py applies the two variables for every front end. They are also declared
# here, for the help and for the commands that read an inventory without connecting.
Bootstrap = Annotated[
    str | None,
    typer.Option(
        "-b",
        "--bootstrap-server",
        metavar="HOST:PORT,...",
        envvar="LOGCTL_BOOTSTRAP_SERVER",
        help="Bootstrap brokers. Default: the current context, or the local node of `logctl up`.",
    ),
]
ContextName = Annotated[
    str | None,
    typer.Option(
        "-C",
        "--context",
        metavar="NAME",
        envvar="LOGCTL_CONTEXT",
        help="Context to use; `logctl context list` lists the contexts.",
    ),
]
CommandConfig = Annotated[
    str | None,
    typer.Option("--command-config", metavar="FILE", help="File of client properties, as for Apache Kafka's tools."),
]
Properties = Annotated[
    list[str] | None,
    typer.Option(
        "-X",
        "--command-property",
        metavar="NAME=VALUE",
        help="A client property, by its Apache Kafka name. May be repeated.",
    ),
]
Timeout = Annotated[
    str,
    typer.Option(
        "--timeout",
        metavar="DURATION",
        help="Time limit for the command, or for each step of a long command: 500ms, 30s, 2m.",
    ),
]
RecordTimeout = Annotated[
    str,
    typer.Option(
        "--timeout",
        metavar="DURATION",
        help="Time limit for each request or batch of records, with its retries (not the whole command): 30s, 2m.",
    ),
]
RequestTimeout = Annotated[
    str,
    typer.Option(
        "--timeout",
        metavar="DURATION",
        help="Time limit for each statement that changes the cluster, and for each network request of a SELECT "
        "(not the whole SELECT): 30s, 2m.",
    ),
]
Trace = Annotated[
    bool, typer.Option("--trace", help="Print each connection, login and request to stderr, without its content.")
]
Output = Annotated[Format, typer.Option("-o", "--output", help="Output format.")]
NoHeaders = Annotated[bool, typer.Option("--no-headers", help="Do not print column headers.")]
Yes = Annotated[bool, typer.Option("-y", "--yes", help="Do not ask for confirmation.")]
Execute = Annotated[bool, typer.Option("--execute", hidden=True)]
"""-y as Apache's tools write it."""
Confirm = Annotated[
    str | None,
    typer.Option(
        "--confirm",
        metavar="NAME",
        help="Confirm a change by naming the resource to change (or the context, if several resources change). Risky "
        "changes need --confirm instead of -y if the context was saved with `--guard type-name`.",
    ),
]
Allow = Annotated[
    list[str] | None,
    typer.Option("--allow", metavar="KIND", help="Accept this kind of harm, which a refusal names. May be repeated."),
]
OverrideRules = Annotated[
    str | None,
    typer.Option("--override-rules", metavar="REASON", help="Break the site's rules; the journal keeps REASON."),
]
Columns = Annotated[
    str | None, typer.Option("--columns", metavar="TITLE,...", help="Show only these columns, in this order.")
]
Sort = Annotated[
    str | None,
    typer.Option(
        "--sort", metavar="TITLE", help="Sort by the column with this title; -TITLE sorts in descending order."
    ),
]
Filter = Annotated[
    list[str] | None,
    typer.Option(
        "--filter", metavar="TERMS", help="Show only the rows that match, as in 'size>1MB !test'. Repeatable."
    ),
]
ShowSchema = Annotated[bool, typer.Option("--schema", help="Print the JSON schema of the output and exit.")]
Watch = Annotated[
    str | None,
    typer.Option("--watch", metavar="DURATION", help="Repeat the command at this interval until Ctrl-C."),
]
PlanFile = Annotated[
    str | None,
    typer.Option(
        "--plan", metavar="FILE", help="Carry out a plan saved from the output of `--dry-run -o json`; '-' reads stdin."
    ),
]
DryRun = Annotated[bool, typer.Option("--dry-run", help="Show the planned changes without making them.")]
Verbose = Annotated[
    bool, typer.Option("-v", "--verbose", help="Show the whole preview, with the raw difference of each resource.")
]
ExitCode = Annotated[bool, typer.Option("--exit-code", help="With --dry-run: exit with code 3 if changes are planned.")]

DEFAULT_TIMEOUT: Final = "30s"
AllClusters = Annotated[bool, typer.Option("--all-clusters", help="List all clusters, whichever is selected.")]
