"""Searches every assigned replica of a topic for the records of one key."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from logctl.admin.compaction.replicas import AssignedReplica, assigned_replicas
from logctl.admin.contexts.session import Session
from logctl.client.positions import Range, ranges
from logctl.common.errors import AccessDenied, Cancelled, LogctlError, OperationFailed, UsageError
from logctl.security.secrets import Secret

SCHEMA: Final = "schema"

KeyTest = Callable[[bytes], bool]


@dataclass
class KeyRecords:
    """The records of the key in one replica. One key has several encodings if its schema has several ids."""

    values: int = 0
    uncovered: set[bytes] = field(default_factory=set)
    """The encodings with a value that no later tombstone removes. A transaction's tombstone counts once committed."""
    has_tombstone: bool = False
    tombstone_horizon_ms: int | None = None
    """From when the cleaner may remove the last tombstone; None until that tombstone's first compaction."""
    encodings: set[bytes] = field(default_factory=set)
    """The encodings with a value, whether or not a tombstone follows."""


class KeySearchResult(NamedTuple):
    """`unread`: why a replica was not read to its end, as words after 'the replica is'."""

    replicas: dict[AssignedReplica, KeyRecords]
    unread: dict[AssignedReplica, str]


def key_bytes(key: Secret, key_format: str) -> bytes:
    """Return the key as producers write it, or its JSON for SCHEMA, where a text without quotes may stand for a string.
    Raises UsageError, without quoting the key."""
    from logctl.admin.records.drafts import as_bytes

    try:
        return as_bytes(key.reveal(), key_format, "the key") or b""
    except UsageError:
        if key_format == SCHEMA and _is_bare_text(key):
            return json.dumps(key.reveal()).encode()
        form = "JSON" if key_format == SCHEMA else key_format
        raise UsageError(f"the key is not valid {form}", "check the key and its format") from None


def _is_bare_text(key: Secret) -> bool:
    return key.reveal().lstrip()[:1] not in ("", '"', "{", "[")


def key_test(session: Session, key: Secret, key_format: str) -> KeyTest:
    """Return the test whether a record's key is this key. With SCHEMA, keys are compared as decoded JSON, and a key
    that cannot be decoded raises UsageError, because it may be this key. A string also matches by its text; such a
    text that is no JSON is refused for other keys, which it could never match."""
    wanted = key_bytes(key, key_format)
    if key_format != SCHEMA:
        return lambda data: data == wanted
    from logctl.admin.records.record_view import find_registry
    from logctl.admin.records.schemas import RecordSchemas

    schemas, document = RecordSchemas(), json.loads(wanted)
    schemas.use_registry(find_registry(session), session.timeout_s)

    text = key.reveal() if _is_bare_text(key) else None

    def is_key(data: bytes) -> bool:
        try:
            decoded = json.loads(schemas.decode(data))
        except ValueError as error:
            hint = "check the schema registry, or give the key's bytes in the format hex"
            raise UsageError(f"a key of the topic cannot be decoded with a schema: {error}", hint) from None
        if isinstance(decoded, str):
            return decoded in (document, text)
        if text is not None and document == text:
            raise UsageError("the key is not valid JSON, and the topic's keys are no strings", "give the key as JSON")
        return bool(decoded == document)

    return is_key


def search_replicas(session: Session, topic: str, is_key: KeyTest) -> KeySearchResult:
    """Read each replica up to its leader's present high watermark. The timeout counts from the last progress."""
    cluster, deadline = session.cluster, session.deadline
    [described] = cluster.refresh(deadline, [topic]).topics
    places = [(topic, entry.partition_index) for entry in described.partitions]
    if not places:
        raise OperationFailed(f"topic {topic} does not exist, or may not be described")
    result = KeySearchResult({}, {})
    for place in sorted(places):
        span = ranges(cluster, [place], False, deadline)[place]
        for replica, state in assigned_replicas(cluster, [place], deadline).items():
            try:
                if state:
                    result.unread[replica] = state
                else:
                    result.replicas[replica] = _search(session, replica, span, is_key)
            except AccessDenied, Cancelled, UsageError:
                raise
            except LogctlError as error:
                result.unread[replica] = f"not readable ({error.message})"
            deadline.renew()
    return result


def _search(session: Session, replica: AssignedReplica, span: Range, is_key: KeyTest) -> KeyRecords:
    from logctl.client.consuming.replica_reader import replica_batches

    found = KeyRecords()
    undecided: dict[bytes, int] = {}  # the producer of each tombstone in an open transaction
    for header, records, commits in replica_batches(
        session.cluster, replica.broker, replica.place, span, session.deadline
    ):
        session.deadline.renew()
        if header.is_control:
            ended = {key for key, producer in undecided.items() if producer == header.producer_id}
            undecided = {key: producer for key, producer in undecided.items() if key not in ended}
            found.uncovered -= ended if commits else set()
        for record in records:
            if record.key is None or not is_key(record.key):
                continue
            if record.value is not None:
                found.values += 1
                found.encodings.add(record.key)
                found.uncovered.add(record.key)
                undecided.pop(record.key, None)
                continue
            found.has_tombstone, found.tombstone_horizon_ms = True, header.delete_horizon_ms
            if header.is_transactional:
                undecided[record.key] = header.producer_id
            else:
                found.uncovered.discard(record.key)
    return found
