"""A query writes the same records, with the same times, wherever its input is cut into steps."""

import json
import random
from collections import defaultdict
from itertools import accumulate, pairwise

import pytest
from support.fakes.sql_changelog import LoggedQuery
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_cases import CASES
from support.generators.sql_join_oracle import with_cards
from support.generators.sql_oracle import PARTITIONS, OracleEvent, declarations, random_events

from logctl.services.sql.model.continuous.step_tables import StepTooLarge
from logctl.services.sql.model.formats.encoding import topic_partition
from logctl.services.sql.model.ksql.parsing import parse_statement
from logctl.services.sql.model.ksql.planning import plan_query
from logctl.services.sql.model.ksql.relations import declared_relation
from logctl.services.sql.model.ksql.rules import QueryRules

MERGEABLE = "aggregate retraction hopping collecting table_collecting sessions full_table_join foreign_key_totals"
CHAIN = [
    "TABLE prices AS SELECT id, LATEST_BY_OFFSET(paid) AS price FROM payments GROUP BY id",
    "STREAM priced AS SELECT o.id AS id, customer, item, price FROM orders o LEFT JOIN prices p ON o.id = p.id",
    "TABLE spent AS SELECT customer, SUM(price) AS total FROM priced GROUP BY customer HAVING COUNT(*) % 5 <> 0",
    "TABLE known AS SELECT s.customer, total, region FROM spent s JOIN customers c ON s.customer = c.id",
    "TABLE regions AS SELECT region, SUM(total) AS total FROM known GROUP BY region",
    "TABLE visits AS SELECT item, SUM(price) AS total FROM priced WINDOW SESSION (2 SECONDS) GROUP BY item",
    "TABLE minutes AS SELECT item, MAX(price) AS top FROM priced "
    "WINDOW TUMBLING (SIZE 10 SECONDS, GRACE PERIOD 3 SECONDS) GROUP BY item",
]
BY_KEY = "SELECT id, COUNT_DISTINCT(amount) FROM orders WINDOW {} GROUP BY id EMIT {}"
WINDOWS = ["TUMBLING (SIZE 1 SECOND, GRACE PERIOD 0 SECONDS)", "SESSION (1 SECOND, GRACE PERIOD 0 SECONDS)"]


def in_reading_order(plan, events):
    """Return the query's events as the service hands them to steps: joined tables first, then by stream time."""
    topics, times_ms, placed = [relation.topic for relation in reversed(plan.inputs)], defaultdict(int), []
    for number, event in enumerate(event for event in events if event.topic in topics):
        time_ms = times_ms[event[:2]] = max(times_ms[event[:2]], event.time_ms)
        is_timed = event.topic not in plan.lookup_topics
        placed.append((is_timed, time_ms, topics.index(event.topic), event.partition, number, event))
    return [event for *_, event in sorted(placed)]


def written(plan, events, steps, folder, **options):
    """Return the records of random steps. Before one of them, another instance takes the query over."""
    query, records = LoggedQuery(plan, folder, partitions=PARTITIONS, created_ms=0), []
    events, rng = in_reading_order(plan, events), random.Random(len(events))
    cuts = rng.sample(range(1, len(events)), steps - 1)
    for first, end in pairwise([0, *sorted(cuts), len(events)]):
        if first in cuts[:1]:
            query.take_over()
        query.step(events[first:end], **options)
        records += query.pipeline.records()
    return records


def chain_results(seed, steps, folder):
    events, results = random_events(seed, 200, has_late=False), []
    relations = {
        item.name: item for item in (declared_relation(parse_statement(text), None) for text in declarations())
    }
    for text in CHAIN:
        plan = plan_query(parse_statement(f"CREATE {text}"), relations)
        relations[plan.sink.name] = plan.sink
        results.append(written(plan, events, steps, folder))
        for key, value, _, time_ms in () if plan.sink.is_windowed else results[-1]:
            partition = topic_partition(plan.sink, key, PARTITIONS)
            events.append(OracleEvent(plan.sink.topic, partition, time_ms, key.decode(), value and json.loads(value)))
    return results


def order(time_ms, amount=1, partition=0):
    return OracleEvent("orders", partition, time_ms, f"shop{partition}", {"item": "tea", "amount": amount})


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "steps"), [(1, 4), (2, 25), (3, 25)])
def test_steps_and_restarts_change_no_record_of_a_chain(seed, steps, tmp_path):
    whole = chain_results(seed, 1, tmp_path)
    assert all(whole)
    assert chain_results(seed, steps, tmp_path) == whole


@pytest.mark.slow
@pytest.mark.parametrize("name", MERGEABLE.split())
def test_steps_change_no_update_and_merging_changes_no_final_row(name, tmp_path):
    plan, events = plan_of_text(CASES[name].create("result")), with_cards(random_events(7, 240), 7)
    whole = written(plan, events, 1, tmp_path)
    assert written(plan, events, 5, tmp_path) == whole

    merged = written(plan, events, 3, tmp_path, merges_updates=True)
    assert len(merged) < len(whole)
    assert CASES[name].result(record[:2] for record in merged) == CASES[name].expected(events)


def test_each_update_has_its_time_and_adds_doubles_in_order(tmp_path):
    select = "SELECT item, COUNT(*), SUM(CAST(amount AS DOUBLE) / 10) FROM orders GROUP BY item EMIT CHANGES"
    query, amounts = SteppedQuery(plan_of_text(select), tmp_path), range(1, 200)
    query.step([order(amount, amount) for amount in amounts])
    totals = accumulate(amount / 10 for amount in amounts)
    expected = [(("tea", count, total), count) for count, total in enumerate(totals, 1)]
    assert [change[:2] for change in query.pipeline.changes()] == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "rest",
    ["COLLECT_LIST(amount) FROM orders", "COUNT(*) FROM orders WINDOW HOPPING (SIZE 1 HOUR, ADVANCE BY 1 SECOND)"],
)
def test_step_with_too_many_updates_asks_for_fewer_records(rest, tmp_path):
    query = SteppedQuery(plan_of_text(f"SELECT item, {rest} GROUP BY item EMIT CHANGES"), tmp_path)
    with pytest.raises(StepTooLarge):
        query.step([order(10**9)] * 20_000, can_shrink=True)


@pytest.mark.slow
@pytest.mark.parametrize("emit", ["CHANGES", "FINAL"])
@pytest.mark.parametrize("window", WINDOWS)
def test_partitions_that_arrive_in_turn_close_their_own_windows(window, emit, tmp_path):
    query = SteppedQuery(plan_of_text(BY_KEY.format(window, emit)), tmp_path, partitions=3)
    state_rows = []
    for partition in (0, 1):
        result = query.step([order(time_ms, partition=partition) for time_ms in (0, 5000, 9000)], query.partitions)
        assert (result.late, query.pipeline.rows()) == (0, [(f"shop{partition}", 1)] * (2 if emit == "FINAL" else 3))
        state_rows.append(query.pipeline.state_rows())
    assert state_rows[1] == 2 * state_rows[0] <= 6
    assert query.step([order(0, partition=1)]).late == 1


def test_a_derived_record_is_late_by_its_partitions_time_within_the_step(tmp_path):
    query = SteppedQuery(plan_of_text(BY_KEY.format(WINDOWS[0], "CHANGES")), tmp_path, partitions=2)
    derived = dict.fromkeys(query.partitions, 0)
    query.step([order(9000)], query.partitions, derived_offsets=derived)
    assert query.step([order(5000, partition=1), order(0, partition=1)], derived_offsets=derived).late == 1


def test_only_a_new_query_that_groups_by_the_key_has_time_for_each_partition():
    by_key = BY_KEY.format(WINDOWS[0], "CHANGES")
    assert plan_of_text(by_key).has_partition_time
    assert not plan_of_text(by_key, rules=QueryRules(2)).has_partition_time
    assert not plan_of_text(by_key.replace(" id", " item")).has_partition_time
