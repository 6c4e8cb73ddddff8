"""Reads an entry of `acls` that names a preset. Its fields are the arguments of `logctl acl preset`, whose function
makes the ACLs."""

from __future__ import annotations

import re
from typing import Final, cast

from logctl.admin.acls.acls import Grant
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.documents import Value
from logctl.admin.changes.registry import find, written_operation
from logctl.common.errors import UsageError

PRESETS: Final = ("producer", "consumer", "streams")


def preset_fields(preset: str) -> dict[str, ChangeArgument]:
    """Return the fields of a preset's entry, by name."""
    return {field.name: field for field in find("acl", f"preset {preset}").fields if field.name != "remove"}


def preset_rules(entry: Value) -> list[Rule]:
    """Return the ACLs of a preset. Raises UsageError with the position."""
    named = entry.pairs()["preset"]
    if (preset := named.text()) not in PRESETS:
        raise named.wrong(f"there is no preset {preset!r}", f"valid presets: {', '.join(PRESETS)}")
    known = preset_fields(preset)
    required = [name for name, field in known.items() if field.required]
    fields = entry.fields(("preset", *known), required, restricting=known)
    arguments = {
        name: value.texts() if known[name].type is tuple else value.text()
        for name, value in fields.items()
        if name in known
    }
    try:
        grant = cast(Grant, written_operation("acl", f"preset {preset}", arguments))
        grant.check()
    except UsageError as error:
        raise entry.wrong(_with_fields(error.message), _with_fields(error.hint)) from None
    return list(grant.rules)


def _with_fields(sentence: str) -> str:
    """Return a sentence of the command with the file's fields in place of options."""
    return re.sub(r"(?<!\S)--([a-z-]+)", lambda option: f"`{option[1].replace('-', '_')}:`", sentence)
