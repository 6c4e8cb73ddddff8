"""The saved state of a query: the entries of its changelog, and how a restarted query takes them over. Pure.

Theory of operation
-------------------
A query's checkpoint is the metadata of its group's first offset. The checkpoint names the steps whose entries give the
state, and their digest. A mirror and a restore carry that metadata along with the translated offsets. Entries are found
by their keys, so the changelog can be read in a copy too, where the offsets differ.

`sql query restart --from state` stores these steps in the definition of the new query. The SQL service loads the state
from the old query's changelog, and deletes that topic once the new query has saved its own state. If that
changelog is out of reach, a join of streams rebuilds its state from its inputs. A table does not: a total without its
expired input would look right, so the operator must choose `--from earliest`.
"""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

from logctl.services.sql.model.definitions import InheritedState, QueryDefinition, ReplayedState

CHANGELOG_SETTINGS: Final = {"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}


class EntriesMissing(ValueError):
    """The changelog ends before the last step that is needed."""


def digest_seed(query_id: str, query: QueryDefinition) -> str:
    """Return the beginning of each digest in the changelog of `query_id`. No other statement can restore that state."""
    definition = json.dumps([query_id, query.statement, query.input_topics, query.sink.topic])
    return hashlib.sha256(definition.encode()).hexdigest()


def next_digest(digest: str, entry: bytes) -> str:
    chain = hashlib.sha256(digest.encode())
    chain.update(entry)
    return chain.hexdigest()


def joined_entries(
    records: Iterable[tuple[bytes | None, bytes | None]], first_step: int, last_step: int
) -> Iterator[bytes]:
    """Yield the entries of these steps from the keys and values of a changelog. Records with any other key are passed
    over. Raises EntriesMissing."""
    step, parts = first_step, list[bytes]()
    for key, value in records:
        part, _, count = (key or b"").partition(b"/")
        if part != b"%d:%d" % (step, len(parts) + 1):
            continue
        parts.append(value or b"")
        if count == b"%d" % len(parts):
            yield b"".join(parts)
            if step == last_step:
                return
            step, parts = step + 1, []
    raise EntriesMissing(f"the records of step {step} are missing")


def needs_state(query: QueryDefinition) -> bool:
    """Return whether results depend on earlier records of a stream, or on earlier rows of the result. A stream that is
    joined with tables needs no state, because a restarted query reads those tables again."""
    streams = sum(relation.kind == "STREAM" for relation in query.inputs)
    return query.sink.kind == "TABLE" or streams > 1


def saved_state(query: QueryDefinition, checkpoint_text: str) -> InheritedState | None:
    """Return the state that a successor of the query can take over; None unless the checkpoint has a complete changelog
    of a query that needs its state."""
    if query.engine != "logctl" or not needs_state(query):
        return None
    generation = query.inherited.generation + 1 if query.inherited else 1
    with suppress(ValueError, RecursionError):
        match json.loads(checkpoint_text):
            case {"step": int(last_step), "changelog": [_, _, [_, int(first_step), str(digest), *_], _]}:
                return InheritedState(query.id, first_step, last_step, digest, generation)
    return None


def can_replay(query: QueryDefinition) -> bool:
    """Return whether the query is a join of streams in the SQL service."""
    return query.engine == "logctl" and query.sink.kind == "STREAM" and needs_state(query)


def replayed_state(query: QueryDefinition, checkpoint_text: str) -> ReplayedState | None:
    """Return how a successor rebuilds the query's state; None for another query, and without a checkpoint. Without the
    checkpoint's watermark, an outer join would write its unmatched records again."""
    with suppress(ValueError, RecursionError):
        match json.loads(checkpoint_text):
            case {"watermark_ms": int() | None as watermark_ms} if can_replay(query):
                return ReplayedState(watermark_ms)
    return None
