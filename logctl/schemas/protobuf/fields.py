"""Properties of the fields of compiled Protobuf messages. The Protobuf library is not imported."""

from __future__ import annotations

from typing import Any, Final

DECIMAL_MESSAGE: Final = "confluent.type.Decimal"
WRAPPERS_FILE: Final = "google/protobuf/wrappers.proto"


def is_map(field: Any) -> bool:
    return field.message_type is not None and bool(field.message_type.GetOptions().map_entry)
