"""Where playbooks are found: the ready-made ones, the user's own in `~/.config/logctl/playbooks`, and any file by its
path. A user's playbook of the same name comes before a ready-made one."""

from __future__ import annotations

import os
from difflib import get_close_matches
from pathlib import Path
from typing import TYPE_CHECKING

from logctl.admin.expressions.fields import root
from logctl.admin.listings.wording import first_paragraph
from logctl.admin.playbooks.listings import ListedPlaybook
from logctl.admin.playbooks.places import ENDINGS, PlaybookFile, files
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files.text import read_document_text

if TYPE_CHECKING:
    from logctl.admin.playbooks.model import Playbook


def open_playbook(name: str) -> Playbook:
    """The playbook of that name, or in the file of that path. Raises UsageError."""
    from logctl.admin.playbooks.reader import read_file

    if os.path.dirname(name) or name.endswith(ENDINGS):
        return read_file(Path(name))
    known = {one.name: one for one in files()}
    if name not in known:
        near = get_close_matches(name, known, 1)
        hint = (
            f"did you mean the playbook {near[0]}?"
            if near
            else "run `logctl playbook list` to list the playbooks, or give the path of a file"
        )
        raise UsageError(f"there is no playbook {name!r}", hint)
    return read_file(known[name].path)


def every_playbook() -> tuple[list[ListedPlaybook], dict[str, LogctlError]]:
    """The valid playbooks, and why others cannot be read. Only the user's own are validated: tests validate the
    ready-made playbooks, and validation imports most commands."""
    found: list[ListedPlaybook] = []
    failures: dict[str, LogctlError] = {}
    for file in files():
        try:
            if not file.ready_made:
                open_playbook(str(file.path))
            found.append(_listed(file))
        except LogctlError as error:
            failures[file.name] = error
    return found, failures


def _listed(file: PlaybookFile) -> ListedPlaybook:
    """The name is the file's, because commands look a playbook up by the name of its file."""
    fields = root(read_document_text(str(file.path)), str(file.path)).table()
    parameters = fields["parameters"].table() if "parameters" in fields else {}
    optional = [name for name, parameter in parameters.items() if "default" in parameter.table()]
    return {
        "name": file.name,
        "description": first_paragraph(fields["description"].text()),
        "needs": [name for name in parameters if name not in optional],
        "takes": optional,
        "path": str(file.path),
        "ready_made": file.ready_made,
    }
