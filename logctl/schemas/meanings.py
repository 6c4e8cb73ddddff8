"""What the formats share in the search for hazards: units of values, defaults, and the walk over pairs of types."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any, Final

from logctl.schemas.comparison import MAX_STEPS, READER, TOO_COMPLEX, WRITER, Mismatch
from logctl.schemas.json_text import quoted
from logctl.schemas.schema import shortened

_MAX_PATH_LENGTH: Final = 1000
_CONNECT, _DEBEZIUM = "org.apache.kafka.connect.data.", "io.debezium.time."
_LOGICAL_TYPES: Final = {
    f"{_CONNECT}Decimal": "decimal",
    f"{_CONNECT}Date": "date",
    f"{_CONNECT}Time": "time-millis",
    f"{_CONNECT}Timestamp": "timestamp-millis",
    f"{_DEBEZIUM}Date": "date",
    f"{_DEBEZIUM}Time": "time-millis",
    f"{_DEBEZIUM}MicroTime": "time-micros",
    f"{_DEBEZIUM}NanoTime": "time-nanos",
    f"{_DEBEZIUM}Timestamp": "timestamp-millis",
    f"{_DEBEZIUM}MicroTimestamp": "timestamp-micros",
    f"{_DEBEZIUM}NanoTimestamp": "timestamp-nanos",
}


def logical_type_of(connect_name: Any) -> str:
    """Return Avro's name for a logical type of Connect or Debezium, or ''."""
    return _LOGICAL_TYPES.get(str(connect_name), "")


def logical_type_change(path: str, new: str, old: str) -> Iterator[Mismatch]:
    """Yield a hazard if both versions say what a value means, and disagree."""
    if new and old and new != old:
        problem = f"the value is {old} in {WRITER} and {new} in {READER}; stored values are not converted"
        yield Mismatch("LOGICAL_TYPE_CHANGED", path, problem)


def default_change(path: str, new: Any, old: Any) -> Iterator[Mismatch]:
    if not _is_same_default(new, old):
        problem = (
            f"the default is {quoted(old)} in {WRITER} and {quoted(new)} in {READER}, "
            "so readers disagree about records without the field"
        )
        yield Mismatch("DEFAULT_CHANGED", path, problem)


def _is_same_default(new: Any, old: Any) -> bool:
    """The default of a record changes with its fields, so only the members of both versions are compared."""
    if isinstance(new, dict) and isinstance(old, dict) and (shared := new.keys() & old.keys()):
        return all(_is_same_default(new[name], old[name]) for name in shared)
    return bool(new == old) and isinstance(new, bool) == isinstance(old, bool)


def connect_scale_change(path: str, new: Any, old: Any) -> Iterator[Mismatch]:
    """Yield a hazard if Connect's parameter `scale`, which is None where it is missing, differs."""
    if new is not None and old is not None and str(new) != str(old):
        problem = (
            f"the decimal's scale is {shortened(str(old))} in {WRITER} and {shortened(str(new))} in {READER}, "
            "so Connect misreads or refuses stored values"
        )
        yield Mismatch("DECIMAL_SCALE_CHANGED", path, problem)


def bare_name(name: str) -> str:
    """Return a text that is equal for `user_id` and `userId`."""
    return name.replace("_", "").casefold()


def value_changes[Type](
    new: Type,
    old: Type,
    inner: Callable[[Type, Type], Iterable[tuple[str, Type, Type]]],
    rule: Callable[[str, Type, Type], Iterable[Mismatch]],
) -> Iterator[Mismatch]:
    """Apply the rule once to each pair of types, with the pair's shortest path. `inner` gives the pairs within a pair,
    each with its part of the path."""
    seen, pending = {(new, old)}, deque([("", new, old)])
    while pending and len(seen) < MAX_STEPS:
        path, new, old = pending.popleft()
        yield from (change._replace(path=change.path.removeprefix(".")) for change in rule(path, new, old))
        for step, new_inner, old_inner in inner(new, old):
            if (new_inner, old_inner) not in seen:
                seen.add((new_inner, old_inner))
                pending.append((path[-_MAX_PATH_LENGTH:] + step, new_inner, old_inner))
    if pending:
        yield TOO_COMPLEX
