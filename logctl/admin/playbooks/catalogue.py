"""Where playbooks are found: the ready-made ones, the user's own in `~/.config/logctl/playbooks`, and any file by its
path. A user's playbook of the same name comes before a ready-made one."""

from __future__ import annotations

from difflib import get_close_matches
from pathlib import Path

from logctl.admin.playbooks.listings import ListedPlaybook, listed
from logctl.admin.playbooks.model import Playbook
from logctl.admin.playbooks.places import ENDINGS, files
from logctl.admin.playbooks.reader import read_file
from logctl.errors import LogctlError, UsageError


def open_playbook(name: str) -> Playbook:
    """The playbook of that name, or in the file of that path. Raises UsageError."""
    if "/" in name or name.endswith(ENDINGS):
        return read_file(Path(name))
    known = {one.name: one for one in files()}
    if name not in known:
        near = get_close_matches(name, known, 1)
        hint = (
            f"did you mean {near[0]}?"
            if near
            else "run `logctl playbook list` to list the playbooks, or give the path of a file"
        )
        raise UsageError(f"there is no playbook {name!r}", hint)
    return read_file(known[name].path)


def every_playbook() -> tuple[list[ListedPlaybook], dict[str, LogctlError]]:
    """All with a name, and why others cannot be read."""
    found: list[ListedPlaybook] = []
    failures: dict[str, LogctlError] = {}
    for file in files():
        try:
            found.append(listed(read_file(file.path), file))
        except LogctlError as error:
            failures[file.name] = error
    return found, failures
