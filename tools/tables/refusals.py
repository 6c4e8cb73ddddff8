"""The kinds of consequence that refuse a plan, from the table that the guard decides by."""

from __future__ import annotations

from itertools import groupby

from logctl.admin.changes.consequence_classes import KindRow, kind_rows


def kinds() -> str:
    refusing = (row for row in kind_rows().values() if row.category.refuses)
    header = "| Kind | Class | Meaning | Also allowed by |\n| --- | --- | --- | --- |\n"
    sections = groupby(refusing, key=lambda row: row.subject)
    return "\n".join(f"### {subject}\n\n{header}{''.join(map(_line, rows))}" for subject, rows in sections)


def _line(row: KindRow) -> str:
    flags = ", ".join(f"`{flag}`" for flag in row.flags)
    return f"| `{row.kind}` | {row.category} | {row.meaning} | {flags} |\n"
