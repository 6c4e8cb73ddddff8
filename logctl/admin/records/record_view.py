"""How records may be shown, for every front end: what decodes their keys and values, and what masks them first."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from logctl.admin.contexts.service_kinds import KINDS, AmbiguousService, LocalServiceDown
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.masks import Masked, parse_masks
from logctl.admin.records.schemas import RecordSchemas


class RecordView(NamedTuple):
    """`masked`: to be applied before anything else sees a record; None without rules."""

    decoder: PayloadDecoder
    masked: Masked | None
    schemas: RecordSchemas

    def connect(self, session: Session) -> RecordView:
        """Use the session's registry from now on, if it has one. Nothing is sent to it. Raises UsageError."""
        if not self.schemas.has_registry:
            with suppress(AmbiguousService, LocalServiceDown):  # records can be shown without their schemas
                registry = find_service(session, KINDS["registry"])
                self.schemas.use_registry(registry, session.timeout_s)
        return self


def record_view(
    masks: Sequence[str] = (), schema_file: str = "", key_schema_file: str = "", proto_path: Sequence[str] = ()
) -> RecordView:
    """The view of `RecordSettings`. Raises UsageError for settings that cannot be used, so that nothing is shown
    unmasked."""
    schemas = RecordSchemas(schema_file, key_schema_file, proto_path)
    decoder = PayloadDecoder(schemas)
    return RecordView(decoder, parse_masks(masks, decoder.exact, decoder.described), schemas)
