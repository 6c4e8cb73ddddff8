"""Writing documents that other commands read again: YAML or JSON on stdout, nothing around it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

import typer

from logctl.cli.shell import output
from logctl.cli.shell.output import Format
from logctl.common.errors import UsageError
from logctl.common.files.sizes import VALUES_MAX

DocumentForm = Annotated[Format, typer.Option("-o", "--output", metavar="yaml|json", help="Output format.")]


def write_document(document: Mapping[str, Any], form: Format) -> None:
    """Write the document, with a warning if it has more values than its reader takes.

    Raises UsageError for a form that cannot be read again.
    """
    if form not in (Format.YAML, Format.JSON):
        raise UsageError(f"-o {form.value}: this command writes only yaml or json")
    output.write_document(document, form)
    warn_if_too_large(document, VALUES_MAX)


def warn_if_too_large(document: Mapping[str, Any], max_values: int) -> None:
    """Warn if the document has more values than the command that reads the document takes."""
    if (values := _count_values(document)) > max_values:
        output.warn(
            f"the output has {values:,} values, but logctl reads at most {max_values:,} from one file; to use the "
            "output, repeat the command for smaller selections"
        )


def _count_values(value: object) -> int:
    if isinstance(value, dict):
        return 1 + len(value) + sum(map(_count_values, value.values()))
    return 1 + sum(map(_count_values, value)) if isinstance(value, list | tuple) else 1
