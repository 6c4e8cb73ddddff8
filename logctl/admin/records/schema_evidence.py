"""Whether the consumers of a topic expect values with a schema id, as far as a short look-up shows."""

from __future__ import annotations

from typing import Final

from logctl.admin.contexts.session import SILENT, Session
from logctl.admin.records.key_placement import newest_records
from logctl.admin.records.registry_look_up import look_up
from logctl.client.deadline import Deadline
from logctl.schemas.codecs.id_headers import may_have_schema_id
from logctl.wire.records import Record

_LOOK_UP_S: Final = 0.5
_OFFSETS: Final = 10
"""The last offsets of a partition may hold transaction markers, tombstones or earlier mistakes."""
_NUMBER_BYTES: Final = 8


def missing_id_warning(session: Session, topic: str) -> str:
    """Return the warning for values without a schema id; '' if nothing shows in time that the topic needs ids."""
    deadline = Deadline(_LOOK_UP_S)
    sample = newest_records(session.cluster, topic, deadline, _OFFSETS)
    valued = [record for _, record in sample or () if record.value is not None]
    if valued:
        if not any(map(_has_id, valued)):
            return ""
        evidence = f"recent values of topic {topic} have a schema id"
    elif sample is not None and _has_subject(session, f"{topic}-value"):
        evidence = f"the schema registry has the subject {topic}-value"
    else:
        return ""
    return (
        f"{evidence}, but the input is written without a schema id, so consumers that use the schema registry will "
        "fail on these records; to encode JSON with the topic's schema, give --encode"
    )


def _has_id(record: Record) -> bool:
    value = record.value or b""
    return may_have_schema_id(b"" if len(value) == _NUMBER_BYTES else value, record.headers)


def _has_subject(session: Session, subject: str) -> bool:
    """Return whether a known registry confirms the subject in time."""
    from logctl.admin.records.record_view import find_registry

    silent = session._replace(front_end=SILENT, services={})
    version, _ = look_up(lambda: find_registry(silent), lambda registry: registry.version(subject, -1), _LOOK_UP_S)
    return version is not None
