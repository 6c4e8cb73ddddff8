"""Definitions of continuous queries, and mirrors that have copied their topics."""

from __future__ import annotations

import re
from typing import Any

from support.fakes.fixed_results import id_text

from logctl.services.mirror.model.control import MirrorPhase
from logctl.services.mirror.model.local_copies import LocalCopies, TopicCopy
from logctl.services.sql.model.continuous.plan import SqlRelation
from logctl.services.sql.model.definitions import QueryDefinition, SqlDefinitions


def relation(name: str) -> SqlRelation:
    """Return a table for a name in capitals, and else a stream. The topic has the same name."""
    return SqlRelation(name, "TABLE" if name.isupper() else "STREAM", name, ())


def query(inputs: str, sink: str, **fields: Any) -> QueryDefinition:
    """Return the query `Q_<sink>`, which was defined on inputs with the id `id_text(1)`."""
    names = inputs.split()
    ids = dict.fromkeys(names, id_text(1))
    return QueryDefinition(f"Q_{sink}", "", tuple(map(relation, names)), relation(sink), {}, ids)._replace(**fields)


def definitions_of(*queries: QueryDefinition) -> SqlDefinitions:
    definitions = SqlDefinitions()
    for entry in queries:
        definitions.queries[entry.id] = entry
        definitions.relations.update({used.name: used for used in (*entry.inputs, entry.sink)})
    return definitions


def mirror_of(topics: str, *phase: Any, source_id: int = 1, **phase_fields: Any) -> LocalCopies:
    """Return the mirror 'dr', which has copied ten records of each topic."""
    copies = dict.fromkeys(topics.split(), TopicCopy(id_text(source_id), {0: 10}, True))
    return LocalCopies("dr", MirrorPhase(*phase, **phase_fields), copies)


def restarts_in(advice: str) -> list[tuple[str, str]]:
    """Return the query and the value of --from of each restart that the advice names."""
    return re.findall(r"sql query restart (\w+) --from (\w+)", advice)
