"""logctl state: what a cluster shall hold, in files: export, lint, plan, diff, apply."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, cast

import typer

from logctl.admin.changes.registry import find
from logctl.admin.listings.listing import View
from logctl.admin.state.lint_listing import LINT_FINDINGS, lint_view
from logctl.cli.shell import output
from logctl.cli.shell.command import add_group, cluster_command, local_listing
from logctl.cli.shell.documents import DocumentForm, write_document
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.options import Output, Verbose
from logctl.cli.shell.output import Format
from logctl.cli.shell.registered import Arguments, add_changes, add_reads, with_arguments_of
from logctl.common.errors import UsageError
from logctl.common.unused_options import warn_of_unused

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.state.export import Exported
    from logctl.admin.state.imports import ApplyFiles

Subjects = Annotated[
    list[str] | None,
    typer.Option("--subject", metavar="PATTERN", help="Export only the schemas of subjects that match this pattern."),
]
Connectors = Annotated[
    list[str] | None,
    typer.Option("--connector", metavar="PATTERN", help="Export only the connectors that match this pattern."),
]


def register(app: typer.Typer) -> None:
    """Add `logctl state`."""
    help_text = "Export topics, ACLs, quotas, users, schemas and connectors to files, and apply such files."
    group = add_group(app, "state", help_text, export=export_command, lint=lint_command, plan=plan_command)
    add_reads(group, "state")
    add_changes(group, "state")


@cluster_command
def export_command(
    session: Session,
    kind: Annotated[
        list[str] | None,
        typer.Option(
            "--kind",
            metavar="KIND",
            help="Resources to export: topics, acls, quotas, users, schemas or connectors. "
            "Default: all that the cluster has.",
        ),
    ] = None,
    owner: Annotated[
        str,
        typer.Option("--owner", metavar="NAME", help="Team or application to name as owner of the exported resources."),
    ] = "exported",
    topic: Annotated[
        list[str] | None,
        typer.Option(
            "--topic", metavar="PATTERN", help="Export only the topics that match this pattern. May be repeated."
        ),
    ] = None,
    principal: Annotated[
        list[str] | None,
        typer.Option(
            "--principal", metavar="PATTERN", help="Export only the ACLs of principals that match this pattern."
        ),
    ] = None,
    quota: Annotated[
        list[str] | None,
        typer.Option(
            "--quota", metavar="PATTERN", help="Export only the quotas that match this pattern, such as 'user=app-*'."
        ),
    ] = None,
    user: Annotated[
        list[str] | None,
        typer.Option("--user", metavar="PATTERN", help="Export only the SCRAM users that match this pattern."),
    ] = None,
    subject: Subjects = None,
    connector: Connectors = None,
    fold_acls: Annotated[
        bool,
        typer.Option("--fold-acls", help="Write the same ACLs in fewer lines, as presets and lists of operations."),
    ] = False,
    form: DocumentForm = Format.YAML,
) -> None:
    """Export the cluster's resources as a state file, in a fixed order, without internal topics.

    The patterns become the file's `scope`: the resources that it manages. No secret is exported, and no settings of
    brokers, groups or client metrics; a full export names the groups and client metrics that have some.

    Details:
    Right after an export, `state plan` finds no differences between the file and the cluster.

    \b
    Example:
      logctl state export --kind topics --topic 'orders*' --owner orders > orders.yaml
    """
    from logctl.admin.state.export import export_scope, export_state

    patterns = {"topics": topic, "acls": principal, "quotas": quota, "users": user}
    scope, everything = export_scope(kind, patterns | {"schemas": subject, "connectors": connector})
    if scope.of("acls") is None:
        warn_of_unused(output.warn, "in an export without ACLs", {"--fold-acls": fold_acls})
    exported = export_state(session, owner, scope, as_far_as_offered=everything)
    _print_export(exported.with_folded_acls() if fold_acls else exported, form)


def _print_export(exported: Exported, form: Format) -> None:
    """Print the document. Raises AccessDenied if a whole kind was denied, and PartialFailure for other failures."""
    for sentence in exported.left_out:
        output.warn(sentence)
    write_document(exported.document, form)
    if exported.denial:
        for error in exported.failures.values():
            if error is not exported.denial:
                output.warn(error.message)
        raise exported.denial
    output.finish(exported.failures)


@local_listing(LINT_FINDINGS)
@with_arguments_of("state", "apply", ("files", "parameters", "strimzi_users"))
def lint_command(
    session: None,
    declared: Arguments,
    rules: Annotated[
        str | None, typer.Option("--rules", metavar="FILE", help="Also check the declared topics against these rules.")
    ] = None,
) -> View:
    """Check state files without a cluster and without secrets.

    Reports errors with file and line, and names the rules that only `state plan` can decide. Exits with 2 for an error,
    and otherwise with 5 for a broken rule.

    \b
    Example:
      logctl state lint state/ --rules rules.yaml
    """
    from logctl.admin.state.lint import lint_state

    if not declared["files"] or rules == "":
        raise UsageError("a file name is missing", "write `logctl state lint FILE... [--rules FILE]`")
    findings = lint_state(
        declared["files"], rules, declared["parameters"] or {}, strimzi_users=declared["strimzi_users"]
    )
    kinds = {finding["kind"] for finding in findings}
    code = Exit.USAGE if "error" in kinds else Exit.DECLINED if "broken-rule" in kinds else Exit.DONE
    return lint_view(findings)._replace(code=code)


@cluster_command
@with_arguments_of(
    "state",
    "apply",
    (
        "files",
        "delete",
        "prune",
        "take_over",
        "parameters",
        "throttle",
        "allow",
        "set_passwords",
        "start_groups",
        "on_drift",
        "revert_drift",
        "strimzi_users",
    ),
)
def plan_command(
    session: Session,
    declared: Arguments,
    form: Output = Format.TABLE,
    exit_code: Annotated[
        bool, typer.Option("--exit-code", help="Exit with code 3 if `state apply` would make changes.")
    ] = False,
    fail_on_drift: Annotated[
        bool,
        typer.Option("--fail-on-drift", help="List all drift without a revert, and exit with code 3 for any."),
    ] = False,
    verbose: Verbose = False,
) -> int:
    """Show what `state apply` would change, without changing anything.

    Also lists what the files no longer declare, and the undeclared resources in their `scope`. With -o json the output
    is a plan that `state apply --plan FILE` carries out, unless the cluster has changed.

    \b
    Example:
      logctl state plan kafka/ --prune --exit-code
    """
    from logctl.admin.changes.consequence_classes import allowed_kinds
    from logctl.cli.shell.change import change
    from logctl.cli.shell.change_flags import ChangeFlags
    from logctl.common.collector import collector_paused

    operation = cast("ApplyFiles", find("state", "apply").operation(declared))
    operation = operation._replace(is_preview=True)
    if fail_on_drift:
        reverting = {
            "--on-drift": operation.on_drift not in (None, "keep"),
            "--revert-drift": bool(operation.reverts),
            "--set-passwords": operation.set_passwords,
        }
        warn_of_unused(output.warn, "with --fail-on-drift", reverting)
        operation = operation.as_drift_check()
    flags = ChangeFlags(dry_run=True, exit_code=exit_code, form=form, verbose=verbose, fails_on_drift=fail_on_drift)
    with collector_paused():
        return change(session, operation, flags._replace(allowed=allowed_kinds(declared.get("allow") or ())))
