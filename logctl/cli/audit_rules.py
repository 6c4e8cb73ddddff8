"""logctl audit rules: prints the rules that a cluster keeps."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.cli.shell import output
from logctl.cli.shell.command import cluster_command
from logctl.common.advice import Command
from logctl.common.errors import NotFound

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session


@cluster_command
def rules_command(session: Session) -> None:
    """Print the cluster's rules, as `audit share --rules` has published them.

    Exits with 1 if the cluster has no rules. The rules file of a context is not included.

    \b
    Example:
      logctl audit rules > rules.yaml
    """
    from logctl.admin.listings.text import neutral_text
    from logctl.admin.rules.shared_rules import present_text

    if (text := present_text(session)) is None:
        raise NotFound("the cluster has no rules", f"publish rules with {Command('audit share --rules FILE')}")
    output.write_data("".join(f"{neutral_text(line)}\n" for line in text.splitlines()))
