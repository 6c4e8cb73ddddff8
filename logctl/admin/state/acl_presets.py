"""Reads an entry of `acls` that names a preset. Its fields are the arguments of `logctl acl preset`, whose function
makes the ACLs."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from contextlib import suppress
from functools import cache, lru_cache
from typing import Any, Final, cast

from logctl.admin.acls.acls import Grant
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.documents import Value
from logctl.admin.changes.registry import RegisteredChange, changes_of
from logctl.common.errors import UsageError

EXPANDED_ACLS_MAX: Final = 200_000
"""The most ACLs that the presets and the lists of operations may declare, in all files of one command."""


@cache
def presets() -> Mapping[str, RegisteredChange]:
    """Return the commands of `logctl acl preset`, by the preset's name."""
    return {verb.split()[1]: change for verb, change in changes_of("acl").items() if verb.startswith("preset ")}


def preset_fields(preset: str) -> dict[str, ChangeArgument]:
    """Return the fields of a preset's entry, by name."""
    return {field.name: field for field in presets()[preset].fields if field.name != "remove"}


def expand_preset(preset: str, arguments: Mapping[str, Any]) -> tuple[Rule, ...]:
    """Return the ACLs that the preset's command would grant. Raises UsageError."""
    presets()[preset].refuse_empty(arguments)
    grant = cast(Grant, presets()[preset].operation(arguments))
    grant.check()
    return grant.rules


def preset_rules(entry: Value) -> list[Rule]:
    """Return the ACLs of a preset's entry. Raises UsageError with the position."""
    preset, arguments = _read_entry(entry)
    try:
        return list(expand_preset(preset, arguments))
    except UsageError as error:
        raise entry.wrong(_with_fields(error.message), _with_fields(error.hint)) from None


def _read_entry(entry: Value) -> tuple[str, dict[str, Any]]:
    named = entry.pairs()["preset"]
    if (preset := named.text()) not in presets():
        raise named.wrong(f"there is no preset {preset!r}", f"valid presets: {', '.join(presets())}")
    known = preset_fields(preset)
    required = [name for name, field in known.items() if field.required]
    fields = entry.fields(("preset", *known), required, restricting=known)
    return preset, {
        name: tuple(value.texts()) if known[name].type is tuple else value.text()
        for name, value in fields.items()
        if name in known
    }


def _with_fields(sentence: str) -> str:
    """Return a sentence of the command with the file's fields in place of options."""
    return re.sub(r"(?<!\S)--([a-z-]+)", lambda option: f"`{option[1].replace('-', '_')}:`", sentence)


# -- the limit ---------------------------------------------------------------------------------------------------------


class TooManyAcls(UsageError):
    """The files exceed EXPANDED_ACLS_MAX, so none of their entries is read."""


def refuse_large_expansion(documents: Iterable[Value]) -> None:
    """Count the ACLs of the presets and lists without making the ACLs. Raises TooManyAcls at the largest entry."""
    counts: dict[Value, int] = {}
    for document in documents:
        section = document.pairs().get("acls")
        for entry in section.each() if section and section.is_list else ():
            with suppress(UsageError):  # the entry's reader reports the error
                counts[entry] = _expanded_count(entry)
    if (total := sum(counts.values())) > EXPANDED_ACLS_MAX:
        largest = max(counts, key=counts.__getitem__)
        raise TooManyAcls(
            f"{largest.where}: the presets and lists of operations declare {total:,} ACLs, {counts[largest]:,} of them "
            f"in this entry, but the limit is {EXPANDED_ACLS_MAX:,}",
            "replace a list of names by their prefix with `pattern: prefixed`, or apply each owner's files separately",
        )


def _expanded_count(entry: Value) -> int:
    """Return the number of ACLs of a preset or a list. A preset gives each pair of principal and host the same ACLs,
    and each further name in a list adds as many ACLs as the second name."""
    if not entry.has_field("preset"):
        operations = entry.pairs().get("operation")
        return len(operations.node.value) if operations and operations.is_list else 0
    preset, arguments = _read_entry(entry)
    pairs = sum(
        len(arguments.pop(principals, ())) * max(1, len(arguments.pop(hosts, ())))
        for principals, hosts in (("principal", "host"), ("deny_principal", "deny_host"))
    )
    lengths = {name: len(value) for name, value in arguments.items() if isinstance(value, tuple) and value}
    sample = arguments | dict.fromkeys(lengths, ("a",))
    first = _count_for_one_principal(preset, **sample)
    further = sum(
        (length - 1) * (_count_for_one_principal(preset, **sample | {name: ("a", "b")}) - first)
        for name, length in lengths.items()
        if length > 1
    )
    return pairs * (first + further)


@lru_cache
def _count_for_one_principal(preset: str, **arguments: str | tuple[str, ...]) -> int:
    return len(expand_preset(preset, {**arguments, "principal": ("User:a",)}))
