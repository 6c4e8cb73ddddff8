"""`record consume --decode`: keys and values become JSON text before filters and output formats see them.

A key or value that cannot be decoded keeps its bytes, and is reported with its partition and offset, also when a
filter leaves its record out. A registry that does not answer ends the command, so that no offset is committed past it.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from logctl.admin.contexts.record_settings import record_settings
from logctl.admin.contexts.services import service_of
from logctl.admin.records.masks import MASK
from logctl.admin.records.record_view import record_view
from logctl.admin.records.schemas import SchemaUnavailable
from logctl.admin.records.text import DecodedJson, Undecodable
from logctl.admin.wording import counted
from logctl.common.errors import PartialFailure
from logctl.services.registry.plugin import REGISTRY

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.records.browse import Record
    from logctl.client.consumer import ConsumeOptions, Delivered


class RecordDecoding:
    """`parts`: 'key', 'value' or both. Raises UsageError without a registry or a schema file."""

    def __init__(self, session: Session, parts: Sequence[str]) -> None:
        view = record_view(*record_settings(session.target, session.connection_settings)).connect(session)
        if not view.schemas.has_file:
            service_of(session, REGISTRY)
        self._parts = parts
        self._schemas = view.schemas
        self._masked = view.masked
        self._left_out: list[Record] = []
        self._failures = 0

    def applied_to(self, options: ConsumeOptions) -> ConsumeOptions:
        keep = options.keep
        if keep is None:
            return options._replace(prepare=self._prepared)

        def keep_or_note(record: Record) -> bool:
            is_kept = keep(record)
            if not is_kept and Undecodable in (type(record.key), type(record.value)):
                self._left_out.append(record)
            return is_kept

        return options._replace(prepare=self._prepared, keep=keep_or_note)

    def _prepared(self, stored: Record) -> Record:
        decoded: dict[str, Any] = {part: self._decoded(getattr(stored, part)) for part in self._parts}
        record = stored._replace(**decoded)
        if self._masked is None:
            return record
        masked = self._masked(record)
        decoded = {part: _after_masks(data, getattr(masked, part)) for part, data in decoded.items()}
        return masked._replace(**decoded)

    def _decoded(self, data: bytes | None) -> Any:
        try:
            return None if data is None else self._schemas.decode(data)
        except SchemaUnavailable as error:
            raise error.cause from None
        except ValueError as error:
            return Undecodable.of(data or b"", str(error))

    def warnings(self, event: Delivered) -> list[str]:
        """About the records of the event, and those that were left out of it."""
        records, self._left_out = [*event.records, *self._left_out], []
        found = sorted(
            (record.offset, part, data.reason)
            for record in records
            for part in self._parts
            if isinstance(data := getattr(record, part), Undecodable)
        )
        self._failures += len({offset for offset, _, _ in found})
        return [
            f"topic {event.topic}, partition {event.partition}, offset {offset}: the {part} was not decoded: {reason}"
            for offset, part, reason in found
        ]

    def finish(self) -> None:
        """Raises PartialFailure if a record could not be decoded."""
        if self._failures:
            hint = "-o json prints undecodable keys and values as base64, which `record produce --json` reads"
            raise PartialFailure(f"{counted(self._failures, 'record')} could not be decoded", [], hint)


def _after_masks(decoded: bytes | None, masked: bytes | None) -> bytes | None:
    """Masked JSON loses its schema id, and a reason could quote masked data."""
    if masked is not None and isinstance(decoded, Undecodable):
        return Undecodable.of(masked, "the reason is not shown, because it could reveal masked data")
    if masked is decoded or masked is None:
        return masked
    return masked if masked == MASK.encode() else DecodedJson.of(masked)
