"""The rule for how a query's results change if they are computed again from compacted or expired inputs. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from logctl.services.sql.model.definitions import QueryDefinition


class InputHistory(NamedTuple):
    """What an input topic has kept. `policy`: its cleanup.policy, or None if that is unknown. `firsts`: the first
    offset of each partition. `topic_id`: of the topic to which these offsets refer. `keeps_all`: the topic's
    retention is known to be unlimited."""

    policy: str | None = None
    firsts: tuple[int, ...] = ()
    topic_id: str | None = None
    keeps_all: bool = False


def result_changes(
    query: QueryDefinition, histories: Mapping[str, InputHistory], earlier: QueryDefinition | None
) -> Iterator[str]:
    """Yield a sentence for each way in which the query's results can differ from those that `earlier` has written. A
    table's topic with an unknown policy counts as compacted."""
    sink = f"{query.sink.kind.lower()} {query.sink.name}"
    streams = {relation.topic for relation in query.inputs if relation.kind == "STREAM"}
    for topic in query.input_topics:
        policy, firsts, topic_id, keeps_all = histories.get(topic, InputHistory())
        policy = policy or ("delete" if topic in streams else "compact")
        known = earlier if earlier and earlier.topic_ids.get(topic) in (None, topic_id) else None
        gone = sum(max(0, first - (known.start_offset(topic, n) if known else 0)) for n, first in enumerate(firsts))
        if gone and (topic in streams or "delete" in policy):
            yield (
                f"the new query starts after {gone:,} deleted or skipped offset{'s' * (gone > 1)} of topic {topic}, "
                f"so {sink} may lose results for good"
            )
        is_copy = earlier is not None and known is None and topic_id is not None
        if is_copy and not gone and not keeps_all and "delete" in policy and query.sink.kind == "TABLE":
            yield (
                f"topic {topic} was copied or restored; if records had expired before that copy, {sink} may lose "
                "results for good"
            )
        if "compact" in policy and topic in streams:
            yield (
                f"compaction removes the earlier records of each key from topic {topic}, so {sink} may lose results "
                "for good"
            )
        elif "compact" in policy and streams:
            yield (
                f"compaction removes the earlier rows of each key from topic {topic}, so old records are joined with "
                f"the current rows: values in {sink} can change, and a record whose row was deleted finds no match"
            )


def reads_from_start(query: QueryDefinition, histories: Mapping[str, InputHistory]) -> bool:
    """Return whether the query began without state, and at or before the present start of each input."""
    starts = (
        (query.start_offset(topic, number), first)
        for topic in query.input_topics
        for number, first in enumerate(histories.get(topic, InputHistory()).firsts)
    )
    return not (query.inherited or query.replayed) and all(start <= first for start, first in starts)
