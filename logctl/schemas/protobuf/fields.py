"""Properties of the fields of compiled Protobuf messages. The Protobuf library is not imported."""

from __future__ import annotations

from typing import Any, Final

DECIMAL_MESSAGE: Final = "confluent.type.Decimal"
WRAPPERS_FILE: Final = "google/protobuf/wrappers.proto"


def is_repeated(field: Any) -> bool:
    """Newer releases of the Protobuf library have a property in place of `label`."""
    return bool(field.is_repeated if hasattr(field, "is_repeated") else field.label == field.LABEL_REPEATED)


def is_map(field: Any) -> bool:
    return field.message_type is not None and bool(field.message_type.GetOptions().map_entry)
