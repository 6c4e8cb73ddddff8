"""Writes the classes in `logctl/api/nouns`, and `logctl/api/rows.py`, from the catalogue."""

from __future__ import annotations

import json
import re
import textwrap
from enum import Enum
from pathlib import Path

from logctl.admin.catalogue.read_registry import RegisteredRead
from logctl.admin.changes.arguments import ChangeArgument
from logctl.admin.changes.consequence import ListedConsequence
from logctl.admin.changes.registry import CatalogueEntry, entries_of, module_of, nouns
from logctl.admin.journal.listing import ListedPlan, ShownPlan
from logctl.admin.playbooks.listings import ListedPlaybook, PlaybookRunItem
from logctl.api import exports
from logctl.api.values import DURATIONS, parameters_of, python_name

PACKAGE = Path(__file__).parents[1] / "logctl/api"
_NOTICE = "Generated from the catalogue by `.ci/generate`."
_TEXTS = {
    **dict.fromkeys(DURATIONS, "Duration"),
    **dict.fromkeys(("FILE", "DIR", "PATH", "PLAN"), "File"),
    **dict.fromkeys(("RATE", "SIZE"), "Size"),
    **dict.fromkeys(("'>N'", "VERSION"), "int | str"),
    "TIME": "Time",
    "PLACE": "Secret | str",
    "BROKER,...": "Numbers",
    "1:2,2:3": "Assignment",
}
"""The placeholder of a text argument -> its type."""
_MAPPINGS = {"BROKER=NEW-BROKER": "Mapping[int, int]", "[TOPIC=]N": "int | Mapping[str, int]"}
_NUMBERED = ("BROKER", "BROKER,...", "NODE", "NUMBER", "N", "ID")
_IMPORTS = {
    "collections.abc": "Mapping",
    "typing": "TYPE_CHECKING Literal",
    "logctl.api.commands": "Commands",
    "logctl.api.exports": " ".join(name for name in vars(exports) if name.endswith("Export")),
    "logctl.api.plans": "Plan",
    "logctl.api.records": "RecordIo",
    "logctl.api.results": "Rows",
    "logctl.api.values": "OMITTED Assignment Duration File Files Names Numbers Settings Size Time",
    "logctl.security.secrets": "Secret",
}


def entries(noun: str) -> list[CatalogueEntry]:
    """Return the commands that become methods: neither old spellings, nor reads that only repeat another read."""
    return [
        entry
        for entry in entries_of(noun, CatalogueEntry).values()
        if not entry.replaced_by and not (isinstance(entry, RegisteredRead) and entry.watch and entry.watch.interval)
    ]


def _type(entry: CatalogueEntry, field: ChangeArgument) -> str:
    placeholder = field.about.value
    choices = [member.value for member in field.type] if issubclass(field.type, Enum) else field.choices
    if choices or (field.type is str and "|" in placeholder):
        return f"Literal{json.dumps(list(choices or placeholder.split('|')))}"
    if field.type is dict:
        return _MAPPINGS.get(placeholder, "Settings")
    if field.type is tuple:
        is_numbered = field.element is int or (placeholder in _NUMBERED and field.name != "transactional_id")
        return "Numbers" if is_numbered else "Files" if placeholder == "FILE" else "Names"
    if entry.name == "schema diff" and placeholder in ("OLD", "NEW"):
        return _TEXTS["VERSION"]
    if field.type is str:
        return _TEXTS.get(placeholder, "Names" if field.takes_list_as_text else "str")
    return field.type.__name__


def _parameter(entry: CatalogueEntry, name: str, field: ChangeArgument) -> str:
    declared = f"{name}: {_type(entry, field)}"
    if field.required or field.default == "prompt:":
        return declared
    if field.type in (tuple, dict) or any(field.name in names for names in getattr(entry, "restricted_by", ())):
        return f"{declared} = OMITTED"
    if field.default is None:
        return f"{declared} | None = None"
    return f"{declared} = {json.dumps(field.default) if isinstance(field.default, str) else field.default}"


def _wrapped(text: str, first_indent: int, later_indent: int) -> str:
    indents = {"initial_indent": " " * first_indent, "subsequent_indent": " " * later_indent}
    return textwrap.fill(text.replace("\\", "\\\\"), 120, break_on_hyphens=False, **indents)


def _method(entry: CatalogueEntry) -> str:
    fields, is_read = parameters_of(entry), isinstance(entry, RegisteredRead)
    parameters = [_parameter(entry, name, field) for name, field in fields.items()]
    if (positional := sum(field.positional for field in fields.values())) < len(fields):
        parameters.insert(positional, "*")
    listed = (
        "".join("\n" + _wrapped(f"{parameter},", 8, 12) for parameter in ("self", *parameters)) + "\n    "
        if fields
        else "self"
    )
    result = f"Rows[rows.{entry.listing.item.__name__}]" if is_read else "Plan"
    effect = f"rows of `{entry.command}`" if is_read else f"plan of `{entry.command}`; its `apply()` makes the change"
    lines = [
        f"    def {python_name(entry.verb)}({listed}) -> {result}:",
        _wrapped(f'"""{entry.summary}', 8, 8),
        f"\n        Returns the {effect}." + ("\n\n        Args:" if fields else ""),
        *(_wrapped(f"{name}: {_help(field)}", 12, 16) for name, field in fields.items()),
        '        """',
        f'        return self.{"_read" if is_read else "_change"}("{entry.name}", locals())\n',
    ]
    return "\n".join(lines)


def _help(field: ChangeArgument) -> str:
    if field.about.value == "PLACE":
        return "The password as a `Secret`, or its source: env:NAME, file:PATH or keyring:SERVICE/USER."
    return field.about.help


def _class_name(noun: str) -> str:
    return f"{noun.title()}Commands"


def _noun_module(noun: str) -> str:
    base = f"{noun.title()}Export" if hasattr(exports, f"{noun.title()}Export") else "Commands"
    base = "RecordIo" if noun == "record" else base
    summary = module_of(noun).__doc__.partition("\n")[0]
    body = f'\n\nclass {_class_name(noun)}({base}):\n    """{summary}"""\n\n' + "\n".join(map(_method, entries(noun)))
    if "Rows[" in body:
        body = f"\nif TYPE_CHECKING:\n    from logctl.api import rows\n{body}"
    used = set(re.findall(r"\w+", re.sub(r'(?s)""".*?"""', "", body)))
    standard, own = [], []
    for module, offered in _IMPORTS.items():
        if names := [name for name in offered.split() if name in used]:
            (own if module.startswith("logctl") else standard).append(f"from {module} import {', '.join(names)}\n")
    head = f'"""The methods of `Connection.{noun}`. {_NOTICE}"""\n\nfrom __future__ import annotations\n'
    return "\n".join(filter(None, (head, "".join(standard), "".join(own)))) + body


def _package_module() -> str:
    imports = "".join(f"from logctl.api.nouns.{noun} import {_class_name(noun)}\n" for noun in sorted(nouns()))
    attributes = "".join(f"        self.{noun} = {_class_name(noun)}(sessions)\n" for noun in nouns())
    return (
        f'"""The generated methods of the Python API, a class for each noun. {_NOTICE}"""\n\n'
        f"{imports}from logctl.api.sessions import Sessions\n\n\n"
        f"class Nouns:\n    def __init__(self, sessions: Sessions) -> None:\n{attributes}"
    )


def _rows_module() -> str:
    types = {entry.listing.item for noun in nouns() for entry in entries(noun) if isinstance(entry, RegisteredRead)}
    types |= {ListedConsequence, ListedPlan, ListedPlaybook, PlaybookRunItem, ShownPlan}
    names = sorted({row.__name__ for row in types})
    assert len(names) == len(types), "two row types have the same name"
    imports = "".join(sorted(f"from {row.__module__} import {row.__name__}\n" for row in types))
    exported = "".join(f'    "{name}",\n' for name in names)
    return f'"""The types of rows, for annotations. {_NOTICE}"""\n\n{imports}\n__all__ = [\n{exported}]\n'


def modules() -> dict[Path, str]:
    """Return the text of each generated file."""
    of_nouns = {PACKAGE / f"nouns/{noun}.py": _noun_module(noun) for noun in nouns()}
    return of_nouns | {PACKAGE / "nouns/__init__.py": _package_module(), PACKAGE / "rows.py": _rows_module()}


if __name__ == "__main__":
    for path, text in modules().items():
        path.write_text(text, encoding="utf-8")
