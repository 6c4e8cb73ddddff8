"""The JSON of the values in a mirror's control topic."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from typing import Any, Final, NamedTuple

from logctl.common.errors import OperationFailed
from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause, UnmatchedRecords

VERSION: Final = 1
UNMATCHED_FIELDS: Final = StoredFields(UnmatchedRecords, "first end records")
_TOPIC_IDS: Final = ("source_topic_id", "target_topic_id")
_UNMATCHED: Final = ("source_only", "target_only")

ControlEntry = tuple[str, bytes | None]
"""A key and its value; None deletes the key."""


class UnreadableControl(OperationFailed):
    """A record of the control topic is malformed, or has a later version."""


def encode(fields: Mapping[str, Any]) -> bytes:
    return json.dumps({"version": VERSION, **fields}, separators=(",", ":")).encode()


def decode(value: bytes) -> dict[str, Any]:
    """Call it within `reading`."""
    fields: dict[str, Any] = json.loads(value)
    if fields["version"] > VERSION:
        raise ValueError(f"the record has format version {fields['version']}, but this logctl reads version {VERSION}")
    return fields


@contextmanager
def reading(mirror: str, kind: str) -> Iterator[None]:
    """Turns the errors of a malformed record into UnreadableControl."""
    try:
        yield
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError) as error:
        reason = f"the record lacks the field {error}" if isinstance(error, KeyError) else error
        raise UnreadableControl(
            f"cannot read the stored '{kind}' record of mirror {mirror}: {reason}",
            "use the version of logctl that runs the mirror, or a later one",
        ) from None


def from_fields[TupleT: NamedTuple](kind: type[TupleT], fields: Mapping[str, Any]) -> TupleT:
    """A named tuple from the fields that this version knows."""
    make: Any = kind
    made: TupleT = make(**{name: value for name, value in fields.items() if name in kind._fields})
    return made


def stop_to_json(stop: PartitionStop) -> dict[str, Any]:
    resumed = None
    if stop.resumed is not None:
        resumed = stop.resumed._asdict() | {field: getattr(stop.resumed, field).hex() for field in _TOPIC_IDS}
        resumed |= {field: UNMATCHED_FIELDS.values(resumed[field]) for field in _UNMATCHED}
    return stop._asdict() | {"cause": stop.cause.value, "resumed": resumed}


def stop_from_json(fields: Mapping[str, Any]) -> PartitionStop:
    resumed = None
    if (stored := fields["resumed"]) is not None:
        stored = stored | {field: UNMATCHED_FIELDS.read(stored[field]) for field in _UNMATCHED}
        resumed = from_fields(CopyPosition, stored | {field: bytes.fromhex(stored[field]) for field in _TOPIC_IDS})
    return PartitionStop(
        cause=StopCause(fields["cause"]), problem=fields["problem"], advice=fields["advice"], resumed=resumed
    )
