"""Writes the plan or the result of a change or a playbook in the formats for programs."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from logctl.admin.listings.columns import Column, plain
from logctl.admin.listings.listing import View
from logctl.cli.shell import output
from logctl.cli.shell.output import Format


def _state_column(field: str) -> Column:
    return Column(
        field.upper(), lambda change: None if change[field] is None else json.dumps(change[field], ensure_ascii=False)
    )


_RESOURCE: Final = (plain("KIND", "kind"), plain("NAME", "name"))
PLANNED_CHANGES: Final = (*_RESOURCE, _state_column("before"), _state_column("after"))
MADE_CHANGES: Final = (*_RESOURCE, _state_column("now"))


def is_for_programs(form: Format) -> bool:
    """Return whether stdout must have no sentences in this format."""
    return form not in (Format.TABLE, Format.WIDE)


def write_for_programs(
    form: Format, document: Mapping[str, Any], rows: Iterable[Mapping[str, Any]], columns: Sequence[Column]
) -> None:
    """Write the document as JSON or YAML, or its rows as CSV or names. Writes nothing for a table."""
    if form in (Format.JSON, Format.YAML):
        output.write_document(document, form)
    elif is_for_programs(form):
        output.show(View("rows", rows, columns), form)
