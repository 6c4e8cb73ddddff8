"""The changes of an Avro schema that resolution accepts, but that give a reader other values than were written."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from logctl.schemas.avro.resolution import PROMOTED_FROM
from logctl.schemas.avro.types import NO_DEFAULT, AvroField, AvroType
from logctl.schemas.comparison import READER, WRITER, Mismatch
from logctl.schemas.meanings import bare_name, default_change, logical_type_change, logical_type_of, value_changes
from logctl.schemas.schema import shortened

_LOSSY_PROMOTIONS: Final = {
    ("int", "float"): "rounds numbers above 16,777,216",
    ("long", "float"): "rounds numbers above 16,777,216",
    ("long", "double"): "rounds numbers above 2^53",
    ("bytes", "string"): "replaces or refuses bytes that are not UTF-8",
}
_DECIMALS: Final = ("decimal", "big-decimal")


def avro_value_changes(new: AvroType, old: AvroType) -> Iterator[Mismatch]:
    return value_changes(new, old, _inner_pairs, _changes)


def _inner_pairs(new: AvroType, old: AvroType) -> Iterator[tuple[str, AvroType, AvroType]]:
    if "union" in (new.kind, old.kind):
        readers: dict[tuple[str, str], AvroType] = {}
        for key, branch in _readable_types(new.members if new.kind == "union" else (new,)):
            readers.setdefault(key, branch)
        for written in old.members if old.kind == "union" else (old,):
            reader = readers.get((written.kind, written.name)) or readers.get((written.kind, written.short_name))
            if reader is not None:
                yield "", reader, written
    elif new.kind == old.kind and new.members:
        yield "[]" if new.kind == "array" else "{}", new.members[0], old.members[0]
    else:
        yield from ((f".{field.name}", field.type, source.type) for field, source in _field_pairs(new, old))


def _readable_types(branches: tuple[AvroType, ...]) -> Iterator[tuple[tuple[str, str], AvroType]]:
    """Yield the kind and name of each written type that a branch reads; a branch of the same kind comes first."""
    for branch in branches:
        yield from (((branch.kind, name), branch) for name in (branch.name, branch.short_name, *branch.aliases))
    for branch in branches:
        yield from (((kind, ""), branch) for kind in PROMOTED_FROM.get(branch.kind, ()))


def _field_pairs(new: AvroType, old: AvroType) -> Iterator[tuple[AvroField, AvroField]]:
    written = {field.name: field for field in old.fields}
    for field in new.fields:
        yield from ((field, written[name]) for name in (field.name, *field.aliases) if name in written)


def _changes(path: str, new: AvroType, old: AvroType) -> Iterator[Mismatch]:
    if "union" in (new.kind, old.kind):
        return
    if new.kind == old.kind == "record":
        yield from _field_changes(path, new, old)
    elif new.kind == old.kind == "enum":
        yield from _symbol_changes(path, new, old)
    elif new.kind == old.kind or old.kind in PROMOTED_FROM.get(new.kind, ()):
        yield from _scalar_changes(path, new, old)


def _field_changes(path: str, new: AvroType, old: AvroType) -> Iterator[Mismatch]:
    pairs = list(_field_pairs(new, old))
    for field, source in pairs:
        if field.default is not NO_DEFAULT and source.default is not NO_DEFAULT:
            yield from default_change(f"{path}.{field.name}", field.default, source.default)
    matched = {field for pair in pairs for field in pair}
    dropped = {position: field for position, field in enumerate(old.fields) if field not in matched}
    by_name = {bare_name(field.name): field for field in dropped.values()}
    for position, field in enumerate(new.fields):
        if field in matched or field.default is NO_DEFAULT:
            continue
        replaced = by_name.get(bare_name(field.name))
        if replaced is None and position in dropped and _kinds(dropped[position].type) == _kinds(field.type):
            replaced = dropped[position]
        if replaced is not None:
            problem = (
                f"the field takes the place of {shortened(replaced.name)} in {WRITER}, whose stored values {READER} "
                "drops; if that is the same field with a new name, add the old name as an alias"
            )
            yield Mismatch("FIELD_RENAMED_WITHOUT_ALIAS", f"{path}.{field.name}", problem)


def _kinds(node: AvroType) -> set[tuple[str, str]]:
    branches = node.members if node.kind == "union" else (node,)
    return {(branch.kind, branch.short_name) for branch in branches if branch.kind != "null"}


def _symbol_changes(path: str, new: AvroType, old: AvroType) -> Iterator[Mismatch]:
    if new.default_symbol is None:
        return
    if removed := sorted(set(old.symbols) - set(new.symbols)):
        problem = f"{READER} reads {shortened(', '.join(removed))} of {WRITER} as {shortened(new.default_symbol)}"
        yield Mismatch("ENUM_SYMBOL_REPLACED", path, problem)
    if old.default_symbol not in (None, new.default_symbol):
        problem = (
            f"an unknown symbol is read as {old.default_symbol} by {WRITER} and as {new.default_symbol} by {READER}"
        )
        yield Mismatch("ENUM_DEFAULT_CHANGED", path, problem)


def _scalar_changes(path: str, new: AvroType, old: AvroType) -> Iterator[Mismatch]:
    """A number that gains or loses a logical type keeps its value; the bytes of a decimal do not."""
    new_logical, old_logical = _logical_type(new), _logical_type(old)
    if new_logical == old_logical == "decimal":
        yield from _decimal_changes(path, new, old)
    elif new_logical in _DECIMALS or old_logical in _DECIMALS:
        yield from logical_type_change(path, new_logical or new.kind, old_logical or old.kind)
    else:
        yield from logical_type_change(path, new_logical, old_logical)
        if effect := _LOSSY_PROMOTIONS.get((old.kind, new.kind)):
            yield Mismatch(
                "TYPE_NARROWED", path, f"the type is {old.kind} in {WRITER}, and {new.kind} in {READER} {effect}"
            )


def _logical_type(node: AvroType) -> str:
    named = node.properties.get("logicalType")
    return shortened(str(named)) if named else logical_type_of(node.properties.get("connect.name"))


def _decimal_changes(path: str, new: AvroType, old: AvroType) -> Iterator[Mismatch]:
    new_scale, old_scale = _number(new, "scale") or 0, _number(old, "scale") or 0
    new_digits, old_digits = _number(new, "precision"), _number(old, "precision")
    if new_scale != old_scale:
        problem = (
            f"the decimal's scale is {old_scale} in {WRITER} and {new_scale} in {READER}, "
            f"so stored values are read {'smaller' if new_scale > old_scale else 'larger'} "
            f"by a factor of 10^{abs(new_scale - old_scale)}"
        )
        yield Mismatch("DECIMAL_SCALE_CHANGED", path, problem)
    elif new_digits is not None and old_digits is not None and new_digits < old_digits:
        problem = (
            f"the decimal has {old_digits} digits in {WRITER} and {new_digits} in {READER}, "
            "so readers round or refuse longer values"
        )
        yield Mismatch("DECIMAL_PRECISION_REDUCED", path, problem)


def _number(node: AvroType, name: str) -> int | None:
    """Return an attribute of a decimal. Connect has the scale among its parameters, as text."""
    parameters: Any = node.properties.get("connect.parameters")
    value = node.properties.get(name, parameters.get(name) if isinstance(parameters, dict) else None)
    text = str(value)
    return int(text) if text.removeprefix("-").isdecimal() and len(text) < 20 else None
