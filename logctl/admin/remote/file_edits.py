"""Edits the settings file and the unit that a machine already has. Lines that no edit names stay byte for byte."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Final

from logctl.common.files.properties import Pair, escaped, parse_settings
from logctl.security.secrets import HIDDEN, looks_secret

Edits = Mapping[str, str | None]
"""Name -> the new value, or None to remove the name."""

_CONTINUED: Final = re.compile(r"(?<!\\)(\\\\)*\\\r?\n?\Z")
_WITHOUT_SECRET: Final = re.compile(r"\$\{[^}]*\}|[\w.]+ required;")
_UNIT_ENTRY: Final = re.compile(r"^(User|ExecStart)[ \t]*=[ \t]*((?:.*\\\n)*.*)", re.MULTILINE)


def _pairs(text: str, source: str) -> list[Pair]:
    return parse_settings(text.removeprefix("\ufeff").replace("\r\n", "\n"), source)


def settings_in(text: str, source: str) -> dict[str, str]:
    """Return the settings of a file; the last line of a repeated name counts. Raises UsageError."""
    return {pair.name: pair.value for pair in _pairs(text, source)}


def setting_lines(text: str, source: str) -> dict[str, int]:
    """Return the number of the line that counts for each setting. Raises UsageError."""
    return {pair.name: pair.line for pair in _pairs(text, source)}


def edit_settings(text: str, edits: Edits, source: str) -> str:
    """Remove the lines of changed settings, and append the new values. Applying the edits again changes nothing."""
    edits = effective(settings_in(text, source), edits)
    lines = re.findall(r".*\n|.+", text)
    for pair in _pairs(text, source):
        if pair.name in edits:
            for index in range(pair.line - 1, len(lines)):
                line, lines[index] = lines[index], ""
                if not _CONTINUED.search(line):
                    break
    kept = "".join(lines)
    added = "".join(f"{name}={escaped(value)}\n" for name, value in edits.items() if value is not None)
    if kept and added:
        kept = kept.removesuffix("\n") + ("\n\n" if _CONTINUED.search(kept) else "\n")
    return kept + added


def unit_entries(text: str) -> dict[str, str]:
    """Return the entries of a unit that `node install` decides: User and ExecStart."""
    return dict(_UNIT_ENTRY.findall(text))


def edit_unit(text: str, edits: Edits) -> str:
    """Give User or ExecStart another value."""
    present = unit_entries(text)
    text = _UNIT_ENTRY.sub(lambda entry: f"{entry[1]}={edits[entry[1]]}" if entry[1] in edits else entry[0], text)
    added = "".join(f"{name}={value}\n" for name, value in edits.items() if name not in present)
    return text.replace("[Service]\n", f"[Service]\n{added}", 1)


def effective(present: Mapping[str, str], edits: Edits) -> dict[str, str | None]:
    """Return the edits that change a value."""
    return {name: value for name, value in edits.items() if present.get(name) != value}


def difference(present: Mapping[str, str], edits: Edits) -> Iterator[str]:
    """Removed and added lines, for a preview. The machine's secrets are not shown."""
    for name, value in edits.items():
        if name in present:
            yield f"- {name}={masked(name, present[name])}"
        if value is not None:
            yield f"+ {name}={masked(name, value)}"


def masked(name: str, value: str) -> str:
    """Return the value of a setting or of a unit's line, without secrets. In a line, all after a secret's name is
    hidden."""
    if looks_secret(name) and not _WITHOUT_SECRET.fullmatch(value):
        return HIDDEN
    assigned = (found for found in re.finditer(r"([\w.-]+)=", value) if looks_secret(found[1].lower()))
    return next((value[: found.end()] + HIDDEN for found in assigned), value)
