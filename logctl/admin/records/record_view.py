"""How records may be shown, for every front end: what decodes their keys and values, and what masks them first."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final, NamedTuple

from logctl.admin.contexts.record_settings import RecordSettings
from logctl.admin.contexts.service_kinds import KINDS, AmbiguousService, LocalServiceDown
from logctl.admin.contexts.services import find_service
from logctl.admin.contexts.session import Session
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.masks import Masked, has_field_rules, parse_masks
from logctl.admin.records.schemas import RecordSchemas
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.security.http_json import JsonService

REGISTRY_KIND: Final = KINDS["registry"]


class RecordView(NamedTuple):
    """`masked`: to be applied before anything else sees a record; None without rules."""

    decoder: PayloadDecoder
    masked: Masked | None
    schemas: RecordSchemas

    def connect(self, session: Session) -> RecordView:
        """Use the session's registry from now on, if it has one. Nothing is sent to it. Raises UsageError."""
        if not self.schemas.has_registry:
            with suppress(AmbiguousService, LocalServiceDown):  # records can be shown without their schemas
                self.schemas.use_registry(find_registry(session), session.timeout_s, session.front_end.warn)
        return self


def find_registry(session: Session) -> JsonService | None:
    """Return the schema registry of the session's cluster, if one is known."""
    return find_service(session, REGISTRY_KIND)


def record_view(
    masks: Sequence[str] = (),
    schema_file: str = "",
    key_schema_file: str = "",
    proto_path: Sequence[str] = (),
    overridden: Sequence[RecordSettings] = (),
) -> RecordView:
    """The view of `RecordSettings`. Raises UsageError for settings that cannot be used, so that nothing is shown
    unmasked."""
    schemas = RecordSchemas(schema_file, key_schema_file, proto_path)
    for saved in overridden:
        if (saved.schema_file, saved.key_schema_file, saved.proto_path) == (schema_file, key_schema_file, proto_path):
            continue
        for part, location in (("value", schema_file), ("key", key_schema_file or schema_file)):
            if location and has_field_rules(saved.masks, part):
                own = RecordSchemas(saved.schema_file, saved.key_schema_file, saved.proto_path)
                if not schemas.files[part].reads_like(own.files.get(part)):
                    raise unmasking_file(location, part, "is not the schema file that is set with the rules")
    decoder = PayloadDecoder(schemas)
    return RecordView(decoder, parse_masks(masks, decoder.exact, decoder.described, decoder.has_schema), schemas)


def unmasking_file(location: str, part: str, reason: str) -> UsageError:
    """Return the refusal of a schema file that could show a masked field under another name."""
    name = "logctl.key.schema.location" if part == "key" else "logctl.schema.location"
    return UsageError(
        f"the schema {location} could show masked fields of the {part} under other names: the file {reason}",
        f"decode with the schema registry, or set {name} beside the rules, in the context",
    )
