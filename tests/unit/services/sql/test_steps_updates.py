"""A query writes the same records, with the same times, wherever its input is cut into steps."""

import random
from collections import defaultdict
from itertools import accumulate, pairwise

import pytest
from support.fakes.sql_changelog import LoggedQuery
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_cases import CASES
from support.generators.sql_oracle import PARTITIONS, OracleEvent, random_events

from logctl.services.sql.model.continuous.step_tables import StepTooLarge
from logctl.services.sql.model.ksql.rules import QueryRules

AGGREGATES = ["aggregate", "retraction", "hopping", "collecting", "table_collecting", "sessions"]
BY_KEY = "SELECT id, COUNT_DISTINCT(amount) FROM orders WINDOW {} GROUP BY id EMIT {}"
WINDOWS = ["TUMBLING (SIZE 1 SECOND, GRACE PERIOD 0 SECONDS)", "SESSION (1 SECOND, GRACE PERIOD 0 SECONDS)"]


def in_reading_order(name, seed):
    """Return events by stream time, partition and offset, as the service hands them to steps."""
    times_ms, placed = defaultdict(int), []
    for number, event in enumerate(random_events(seed, 240)):
        times_ms[event[:2]] = max(times_ms[event[:2]], event.time_ms)
        placed.append((times_ms[event[:2]], event.partition, number, event))
    return [event for *_, event in sorted(placed) if event.topic in CASES[name].topics]


def written(name, events, cuts, folder, **options):
    query, records = LoggedQuery(plan_of_text(CASES[name].create("result")), folder, partitions=PARTITIONS), []
    for number, (first, end) in enumerate(pairwise([0, *cuts, len(events)])):
        if number == 2:
            query.take_over()
        query.step(events[first:end], **options)
        records += query.pipeline.records()
    return records


def order(time_ms, amount=1, partition=0):
    return OracleEvent("orders", partition, time_ms, f"shop{partition}", {"item": "tea", "amount": amount})


@pytest.mark.slow
@pytest.mark.parametrize("name", AGGREGATES)
def test_steps_change_no_update_and_merging_changes_no_final_row(name, tmp_path):
    events = in_reading_order(name, seed=7)
    cuts = sorted(random.Random(name).sample(range(1, len(events)), 5))
    whole = written(name, events, [], tmp_path)
    assert written(name, events, cuts, tmp_path) == whole

    merged = written(name, events, cuts[1::2], tmp_path, merges_updates=True)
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


def test_only_a_new_query_that_groups_by_the_key_has_time_for_each_partition():
    by_key = BY_KEY.format(WINDOWS[0], "CHANGES")
    assert plan_of_text(by_key).has_partition_time
    assert not plan_of_text(by_key, rules=QueryRules(2)).has_partition_time
    assert not plan_of_text(by_key.replace(" id", " item")).has_partition_time
