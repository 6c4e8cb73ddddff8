"""Whether the consumers of a topic expect values with a schema id, as far as a short look-up shows."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import SILENT, Session
from logctl.admin.records.loading.target import RecordTarget
from logctl.admin.records.registry_look_up import look_up
from logctl.schemas.codecs.id_headers import may_have_schema_id
from logctl.wire.records import Record

_LOOK_UP_S: Final = 2.0
_NUMBER_BYTES: Final = 8


def missing_id_consequence(session: Session, target: RecordTarget) -> Iterator[Consequence]:
    """Yield the harm of values without a schema id if at least half of the newest values have one, or if the topic has
    a subject and no value that can be read."""
    topic = target.topic
    if valued := [record for _, record in target.sample or () if record.value is not None]:
        if 2 * sum(map(_has_id, valued)) < len(valued):
            return
        evidence = f"recent values of topic {topic} have a schema id"
    elif _has_subject(session, f"{topic}-value"):
        evidence = f"the schema registry has the subject {topic}-value"
    else:
        return
    message = f"{evidence}, but the input has values without one, on which the registry's deserializers fail"
    advice = "to encode JSON with the topic's schema, give --encode, or else --subject with another topic's subject"
    yield warning("schema-id-missing", message, advice, topic=topic)


def _has_id(record: Record) -> bool:
    value = record.value or b""
    return may_have_schema_id(b"" if len(value) == _NUMBER_BYTES else value, record.headers)


def _has_subject(session: Session, subject: str) -> bool:
    """Return whether a known registry confirms the subject in time."""
    from logctl.admin.records.record_view import find_registry

    silent = session._replace(front_end=SILENT, services={})
    version, _ = look_up(lambda: find_registry(silent), lambda registry: registry.version(subject, -1), _LOOK_UP_S)
    return version is not None
