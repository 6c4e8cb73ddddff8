"""Avro's schema resolution: whether a reader's type can read all data of a writer's type."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Any

from logctl.schemas.avro.types import NO_DEFAULT, AvroField, AvroType
from logctl.schemas.comparison import READER, WRITER, Mismatch, Steps, below, compare
from logctl.schemas.json_text import quoted
from logctl.schemas.schema import shortened

PROMOTED_FROM = {
    "long": ("int",),
    "float": ("int", "long"),
    "double": ("int", "long", "float"),
    "bytes": ("string",),
    "string": ("bytes",),
}


def resolution_differences(reader: AvroType, writer: AvroType) -> Sequence[Mismatch]:
    """A path is a field's name, with dots between records, `[]` for an array's items and `{}` for a map's values."""
    return [found._replace(path=found.path.removeprefix(".")) for found in compare(_resolve, reader, writer)]


def _resolve(reader: AvroType, writer: AvroType) -> Steps:
    if reader is writer:
        return []
    if "union" in (reader.kind, writer.kind):
        return (yield from _unions(reader, writer))
    if reader.kind != writer.kind:
        if writer.kind in PROMOTED_FROM.get(reader.kind, ()):
            return []
        return [Mismatch("TYPE_MISMATCH", "", f"{_label(reader)} in {READER} cannot read {_written(writer)}")]
    if reader.members:
        return (yield from below("[]" if reader.kind == "array" else "{}", reader.members[0], writer.members[0]))
    yield (len(reader.fields) + len(writer.fields) + len(reader.symbols) + len(writer.symbols)) // 8
    found = _name(reader, writer) + _size(reader, writer) + _symbols(reader, writer)
    return found + (yield from _fields(reader, writer))


def _unions(reader: AvroType, writer: AvroType) -> Steps:
    found: list[Mismatch] = []
    branches = writer.members if writer.kind == "union" else (writer,)
    if reader.kind != "union":
        for branch in branches:
            found += yield reader, branch
        return found
    candidates = _branches_by_written_type(reader)
    yield len(reader.members) // 8
    for branch in branches:
        matching = candidates[branch.kind, branch.short_name] + candidates[branch.kind, f"alias {branch.name}"]
        found += yield from _any_branch(matching, branch)
    return found


def _branches_by_written_type(union: AvroType) -> defaultdict[tuple[str, str], list[AvroType]]:
    branches = defaultdict(list)
    for branch in union.members:
        for kind in (branch.kind, *PROMOTED_FROM.get(branch.kind, ())):
            branches[kind, branch.short_name].append(branch)
        for alias in branch.aliases:
            branches[branch.kind, f"alias {alias}"].append(branch)
    return branches


def _any_branch(branches: list[AvroType], writer: AvroType) -> Steps:
    """The differences of the branch with the writer's name are reported, because they have the inner field."""
    closest: Sequence[Mismatch] = ()
    for branch in sorted(branches, key=lambda branch: branch.name != writer.name):
        found = yield branch, writer
        if not found:
            return []
        closest = closest or found
    problem = f"the union in {READER} has no branch for {_written(writer)}"
    return list(closest) or [Mismatch("MISSING_UNION_BRANCH", "", problem)]


def _name(reader: AvroType, writer: AvroType) -> list[Mismatch]:
    if reader.short_name == writer.short_name or writer.name in reader.aliases:
        return []
    problem = f"{_label(reader)} in {READER} has a different name and no alias for {_written(writer)}"
    return [Mismatch("NAME_MISMATCH", "", problem)]


def _size(reader: AvroType, writer: AvroType) -> list[Mismatch]:
    if reader.size == writer.size:
        return []
    problem = f"{_label(reader)} has {reader.size} bytes in {READER} and {writer.size} bytes in {WRITER}"
    return [Mismatch("FIXED_SIZE_MISMATCH", "", problem)]


def _symbols(reader: AvroType, writer: AvroType) -> list[Mismatch]:
    missing = sorted(set(writer.symbols) - set(reader.symbols))
    if not missing or reader.default_symbol is not None:
        return []
    symbols = shortened(", ".join(missing))
    problem = f"{_label(reader)} in {READER} has no default and lacks the symbols {symbols} of {WRITER}"
    return [Mismatch("MISSING_ENUM_SYMBOLS", "", problem)]


def _fields(reader: AvroType, writer: AvroType) -> Steps:
    found: list[Mismatch] = []
    written = {field.name: field for field in writer.fields}
    for field in reader.fields:
        sources = [written[name] for name in dict.fromkeys((field.name, *field.aliases)) if name in written]
        if len(sources) > 1:
            names = shortened(" and ".join(source.name for source in sources))
            problem = f"by its name and aliases, the field in {READER} matches the fields {names} of {WRITER}"
            found.append(Mismatch("AMBIGUOUS_FIELD_ALIAS", f".{field.name}", problem))
        for source in sources:
            found += yield from below(f".{field.name}", field.type, source.type)
        if not sources:
            found += _default(field)
    return found


def _default(field: AvroField) -> list[Mismatch]:
    if field.default is NO_DEFAULT:
        problem = f"the field has no default in {READER} and is missing in {WRITER}"
    elif not fits_default(field):
        problem = (
            f"the field is missing in {WRITER}, and its default {quoted(field.default)} in {READER} "
            "does not fit the field's type"
        )
    else:
        return []
    return [Mismatch("READER_FIELD_MISSING_DEFAULT_VALUE", f".{field.name}", problem)]


def fits_default(field: AvroField) -> bool:
    return _fits(field.default, field.type, {})


def _fits(value: Any, node: AvroType, checked: dict[tuple[int, AvroType], bool]) -> bool:
    """`checked` keeps nested unions of records from taking exponential time."""
    key = (id(value), node)
    if key not in checked:
        checked[key] = False
        if node.kind == "union":
            checked[key] = any(_fits(value, branch, checked) for branch in node.members)
        else:
            parts = _parts(value, node)
            checked[key] = parts is not None and all(_fits(part, inner, checked) for part, inner in parts)
    return checked[key]


def _parts(value: Any, node: AvroType) -> list[tuple[Any, AvroType]] | None:
    """The inner values of a default with their types, or None if the default has the wrong form."""
    if node.kind == "array":
        return [(item, node.members[0]) for item in value] if isinstance(value, list) else None
    if node.kind not in ("map", "record"):
        return [] if _fits_scalar(value, node) else None
    if not isinstance(value, dict):
        return None
    if node.kind == "map":
        return [(item, node.members[0]) for item in value.values()]
    given = [field for field in node.fields if field.name in value or field.default is NO_DEFAULT]
    return [(value.get(field.name, NO_DEFAULT), field.type) for field in given]


def _fits_scalar(value: Any, node: AvroType) -> bool:
    if value is None or isinstance(value, bool):
        return node.kind == ("null" if value is None else "boolean")
    if node.kind in ("int", "long"):
        bound = 2**31 if node.kind == "int" else 2**63
        return isinstance(value, int) and -bound <= value < bound
    if node.kind in ("float", "double"):
        return isinstance(value, int | float) or value in ("NaN", "Infinity", "-Infinity")
    if node.kind == "enum":
        return value in node.symbols
    return isinstance(value, str) and node.kind in ("string", "bytes", "fixed")


def _label(node: AvroType) -> str:
    return f"{node.kind} {shortened(node.name)}" if node.name else node.kind


def _written(node: AvroType) -> str:
    return f"the type {_label(node)} that {WRITER} uses"
