"""Each kind of continuous query gives SQLite's batch result, however the records are divided into steps."""

import random
from itertools import pairwise

import pytest
from support.fakes.sql_changelog import LoggedQuery
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_cases import CASES
from support.generators.sql_join_oracle import DATED, FORMER_STREAM_JOIN, dated_join, with_cards, with_dates
from support.generators.sql_oracle import PARTITIONS, START_MS, random_events

from logctl.services.sql.model.continuous import keyed_state
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, QueryRules

pytestmark = pytest.mark.slow


def start(name, tmp_path, kind=SteppedQuery, **options):
    return kind(plan_of_text(CASES[name].create("result")), tmp_path, partitions=PARTITIONS, **options)


def events_of(name, seed, count):
    return [event for event in with_cards(random_events(seed, count), seed) if event.topic in CASES[name].topics]


def divide(events, steps, seed):
    """Partitions are read at different speeds, as from a cluster, and a stream's table is read first."""
    first_topic = "customers" if any(event.topic == "orders" for event in events) else None
    rng = random.Random(seed)
    delays = {(event.topic, event.partition): rng.randrange(len(events) // 4) for event in events}
    numbered = sorted(enumerate(events), key=lambda item: (item[1].topic != first_topic, item[0] + delays[item[1][:2]]))
    cuts = [0, *sorted(rng.sample(range(1, len(events)), min(steps, len(events)) - 1)), len(events)]
    return [[event for _, event in numbered[first:end]] for first, end in pairwise(cuts)]


def run(query, steps, takeover_step=None):
    """The output, and the numbers of late and unmatched records. In the last step, all partitions are idle."""
    records, late, unmatched = [], 0, 0
    for number, events in enumerate([*steps, []]):
        if number == takeover_step:
            query.take_over()
        result = query.step(events, idle=() if events else query.partitions)
        assert (result.records_read, result.unreadable, result.failed_rows) == (len(events), 0, 0)
        records += query.records()
        late, unmatched = late + result.late, unmatched + (result.unmatched or 0)
    return records, (late, unmatched)


@pytest.mark.parametrize("name", ["aggregate", "hopping", "as_of_join", "full_stream_join"])
def test_result_equals_the_batch_result(name, tmp_path):
    events = events_of(name, seed=1, count=400)
    records, _ = run(start(name, tmp_path), divide(events, 3, seed=1))
    assert CASES[name].result(records) == CASES[name].expected(events) != {}


@pytest.mark.parametrize("name", CASES)
def test_neither_step_size_nor_a_takeover_changes_result_or_counts(name, tmp_path):
    events = events_of(name, seed=2, count=300)
    all_counts = set()
    for steps, kind, takeover_step in ((1, SteppedQuery, None), (7, LoggedQuery, 5)):
        records, counts = run(start(name, tmp_path, kind), divide(events, steps, seed=steps), takeover_step)
        assert CASES[name].result(records) == CASES[name].expected(events) != {}
        all_counts.add(counts)
    assert len(all_counts) == 1


@pytest.mark.parametrize("name", ["table_join", "as_of_join"])
def test_table_records_that_precede_the_stream_count_also_after_a_takeover(name, tmp_path):
    case, events, preceding = CASES[name], events_of(name, seed=5, count=300), 40
    assert {event.topic for event in events[: preceding + 10]} == {"customers"}
    query = start(name, tmp_path, LoggedQuery)
    query.catch_up(*events[:preceding])
    records, _ = run(query, divide(events[preceding:], 2, seed=5), takeover_step=0)
    assert case.result(records) == case.expected(events, preceding)
    assert (case.result(records) == case.expected(events)) == (name == "as_of_join")


@pytest.mark.parametrize(("steps", "takeover_step"), [(1, None), (6, 3)])
def test_versions_that_were_written_before_a_record_count_in_steps_of_any_size(tmp_path, steps, takeover_step):
    case = dated_join(created_ms := START_MS + 40_000)
    events = [event for event in with_dates(random_events(6), seed=6) if event.topic in case.topics]
    query = LoggedQuery(
        plan_of_text(case.create("result"), DATED), tmp_path, partitions=PARTITIONS, created_ms=created_ms
    )
    records, _ = run(query, divide(events, steps, seed=steps), takeover_step)
    assert case.result(records) == case.expected(events)
    assert case.expected(events) not in (dated_join(0).expected(events), dated_join(2 * START_MS).expected(events))


def test_former_join_of_streams_keeps_its_result(tmp_path):
    case, events = FORMER_STREAM_JOIN, events_of("full_stream_join", seed=2, count=300)
    plan = plan_of_text(case.create("result"), rules=QueryRules(FIRST_VERSION))
    records, _ = run(SteppedQuery(plan, tmp_path, partitions=PARTITIONS), divide(events, 5, seed=5))
    assert case.result(records) == case.expected(events) != CASES["full_stream_join"].expected(events)


STATEFUL = [
    "table_filter",
    "collecting",
    "table_collecting",
    "final_sessions",
    "table_join_window",
    "stream_join_window",
]


@pytest.mark.parametrize("name", [*STATEFUL, "foreign_key_totals"])
def test_state_is_found_by_index_despite_collisions_rollbacks_and_restarts(name, tmp_path, monkeypatch):
    monkeypatch.setattr(keyed_state, "SMALL_STATE_ROWS", 0)
    monkeypatch.setattr(keyed_state, "ROWS_PER_LOOKUP", 0.001)
    monkeypatch.setattr(keyed_state, "key_hash", lambda columns: f"(hash({', '.join(columns)}) % 3)")
    events = events_of(name, seed=3, count=300)
    query = start(name, tmp_path, file=tmp_path / "state.duckdb")
    records = []
    for number, step in enumerate(divide(events, 4, seed=3)):
        if number % 2:
            offsets = query.offsets.copy()
            query.database.begin()
            query.pipeline.step(query.chunks(step), query.partitions, query.partitions)
            query.database.rollback()
            query.offsets = offsets
        elif number:
            query.reopen()
        query.step(step)
        records += query.records()
    records += run(query, [])[0]
    assert CASES[name].result(records) == CASES[name].expected(events)


@pytest.mark.parametrize("name", ["table_filter", "emit_final"])
def test_rebuilt_state_continues_the_result(name, tmp_path):
    events = events_of(name, seed=4, count=300)
    steps = divide(events, 4, seed=4)
    lost, records = start(name, tmp_path), []
    for step in steps[:3]:
        watermark_ms = lost.step(step).watermark_ms
        records += lost.records()

    rebuilt = start(name, tmp_path)
    rebuilt.step([event for step in steps[:3] for event in step], watermark_limit_ms=-1)
    rebuilt.pipeline.restore_watermark(watermark_ms)

    assert rebuilt.records() == []
    assert rebuilt.pipeline.state_rows() == lost.pipeline.state_rows()
    assert CASES[name].result(records + run(rebuilt, steps[3:])[0]) == CASES[name].expected(events)
