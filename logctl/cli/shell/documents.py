"""Writing documents that other commands read again: YAML or JSON on stdout, nothing around it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

import typer

from logctl.cli.shell import output
from logctl.cli.shell.output import Format
from logctl.common.errors import UsageError

DocumentForm = Annotated[Format, typer.Option("-o", "--output", metavar="yaml|json", help="Output format.")]


def write_document(document: Mapping[str, Any], form: Format) -> None:
    """Raises UsageError for a form that cannot be read again."""
    if form not in (Format.YAML, Format.JSON):
        raise UsageError(f"-o {form.value}: this command writes only yaml or json")
    output.write_document(document, form)
