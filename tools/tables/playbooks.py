"""The steps, fields and facts of playbooks, and the ready-made playbooks."""

from __future__ import annotations

from collections.abc import Iterable

from logctl.admin.expressions.functions import FUNCTIONS
from logctl.admin.expressions.parameters import TYPES
from logctl.admin.listings.wording import first_paragraph
from logctl.admin.playbooks.facts import FACTS, ORDERS, UNRESERVED, fields_of
from logctl.admin.playbooks.places import ready_made_folder
from logctl.admin.playbooks.reader import STEP_KINDS, read_file
from tools.playbook_schema import playbook_schema


def parameter_types() -> str:
    return f"Types: {_names(TYPES)}.\n"


def steps() -> str:
    rows = [
        (f"`{name}`", _names(kind.needs), _names(field for field in kind.fields if field not in kind.needs))
        for name, kind in STEP_KINDS.items()
    ]
    return _table(("Kind", "Required fields", "Optional fields"), rows)


def fields() -> str:
    """The fields that the JSON schema describes; the page explains the others."""
    properties = playbook_schema()["$defs"]["step"]["properties"]
    rows = [(f"`{name}`", field["description"]) for name, field in sorted(properties.items()) if "description" in field]
    return _table(("Field", "Meaning"), rows)


def loops() -> str:
    rows = [(f"`{item}`", _names(orders), _names(fields_of(f"{item}s"))) for item, orders in ORDERS.items()]
    return _table(("`for_each`", "`order` (the first is the default)", "Fields of an item"), rows)


def facts() -> str:
    rows = [(f"`{name}`", _names(fields_of(name)), "no" if name in UNRESERVED else "yes") for name in sorted(FACTS)]
    return _table(("Fact", "Fields", "Reserved name"), rows)


def functions() -> str:
    return _table(("Call", "Result"), [(f"`{function.example}`", function.result) for function in FUNCTIONS.values()])


def ready_made() -> str:
    playbooks = [read_file(path) for path in sorted(ready_made_folder().glob("*.yaml"))]
    return _table(("Playbook", "Purpose"), [(f"`{one.name}`", first_paragraph(one.description)) for one in playbooks])


def _names(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def _table(headings: tuple[str, ...], rows: Iterable[tuple[str, ...]]) -> str:
    return "".join(f"| {' | '.join(row)} |\n" for row in (headings, ("---",) * len(headings), *rows))
