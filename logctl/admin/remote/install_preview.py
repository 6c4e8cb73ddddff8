"""The files that the preview of an installation shows."""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.changes.operation import Step
from logctl.admin.changes.preview import INDENT, LineRole, PreviewLine, diff_line


def file_lines(step: Step) -> Iterator[PreviewLine]:
    """Yield the text of each file that the step writes, and the difference of each file that it edits."""
    if step.action == "machine.install":
        for path, text in step.arguments["files"].items():
            yield PreviewLine(f"{path}:", lead=INDENT)
            yield from (PreviewLine(line, LineRole.ASIDE, INDENT * 2) for line in text.splitlines())
        for path, lines in step.arguments.get("differences", {}).items():
            yield PreviewLine(f"{path}:", lead=INDENT)
            yield from (diff_line(line, INDENT * 2) for line in lines)
