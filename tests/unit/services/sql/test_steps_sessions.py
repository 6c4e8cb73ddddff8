"""Session windows: their keys, tombstones and closing, and a record-by-record model of Kafka Streams' rule."""

import json
import random
import struct

import pytest
from support.fakes.sql_records import chunk_of
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.common.errors import UsageError
from logctl.services.sql.model.continuous import keyed_state
from logctl.services.sql.model.definitions import relation_document, relation_from
from logctl.services.sql.model.formats.encoding import topic_partition

pytestmark = pytest.mark.slow

COUNTS = "CREATE TABLE t AS SELECT item, COUNT(*) AS n FROM orders WINDOW SESSION ({}) GROUP BY item {}"
VISITS = (
    "CREATE {} visits (item STRING {}, n BIGINT) WITH (KAFKA_TOPIC='v', VALUE_FORMAT='JSON', WINDOW_TYPE='SESSION')"
)


def order(time_ms, item="a", partition=0, amount=1):
    return OracleEvent("orders", partition, time_ms, "o", {"item": item, "amount": amount})


def session_key(item, start_ms, end_ms):
    return item.encode() + struct.pack(">qq", end_ms, start_ms)


def counting(tmp_path, window, rest="EMIT CHANGES", **options):
    return SteppedQuery(plan_of_text(COUNTS.format(window, rest)), tmp_path, **options)


def changes(query, *events):
    """The item, start, end and count of each record of a step; the count of a tombstone is None."""
    query.last = query.step(events)
    records = query.pipeline.records()
    assert all(record.key[-16:-8] == record[3].to_bytes(8) for record in records)
    return [
        (key[:-16].decode(), *struct.unpack(">qq", key[-16:])[::-1], value and json.loads(value)["N"])
        for key, value, *_ in records
    ]


def test_record_between_sessions_replaces_both(tmp_path):
    query = counting(tmp_path, "10 MILLISECONDS")
    assert changes(query, order(100), order(120), order(131)) == [("a", t, t, 1) for t in (100, 120, 131)]
    assert changes(query, order(110)) == [("a", 100, 100, None), ("a", 120, 120, None), ("a", 100, 120, 3)]
    assert changes(query, order(131)) == [("a", 131, 131, 2)]
    assert changes(query, order(105)) == [("a", 100, 120, None), ("a", 100, 120, 4)]


def test_only_a_session_that_passed_having_gets_a_tombstone(tmp_path):
    query = counting(tmp_path, "10 MILLISECONDS", "HAVING COUNT(*) = 2")
    assert changes(query, order(100)) == []
    assert changes(query, order(101)) == [("a", 100, 101, 2)]
    assert changes(query, order(102)) == [("a", 100, 101, None)]
    assert changes(query, order(103)) == []


def test_final_session_is_written_once_after_gap_and_grace(tmp_path):
    query = counting(tmp_path, "10 MILLISECONDS, GRACE PERIOD 5 MILLISECONDS", "EMIT FINAL")
    assert changes(query, order(100), order(104), order(119, "b")) == []
    assert changes(query, order(120, "b")) == [("a", 100, 104, 2)]
    assert (changes(query, order(104)), query.last.late, query.pipeline.state_rows()) == ([], 1, 1)


def test_slow_partition_keeps_a_session_open(tmp_path):
    query = counting(tmp_path, "10 MILLISECONDS", "EMIT FINAL", partitions=2)
    assert changes(query, order(100), order(900), order(90, partition=1)) == []
    assert changes(query, order(108, partition=1), order(900, partition=1)) == [("a", 90, 108, 3)]


def model_sessions(events, gap_ms, grace_ms):
    """The sessions, each with its amounts by arrival, and the number of late records."""
    sessions, late, now_ms = {}, 0, 0
    for number, event in enumerate(events):
        item, time_ms = event.value["item"], event.time_ms
        now_ms = max(now_ms, time_ms)
        closed_ms = now_ms - gap_ms - grace_ms
        met = [
            (i, s, e) for i, s, e in sessions if i == item and e >= closed_ms and s - gap_ms <= time_ms <= e + gap_ms
        ]
        times_ms = [time_ms, *(bound for _, *bounds in met for bound in bounds)]
        if max(times_ms) < closed_ms:
            late += 1
        else:
            sessions[item, min(times_ms), max(times_ms)] = [number, *(n for key in met for n in sessions.pop(key))]
    return {session_key(*key): [len(numbers), max(numbers)] for key, numbers in sessions.items()}, late


@pytest.mark.parametrize(("grace_ms", "steps"), [(0, 1), (0, 12), (7, 3), (40, 12)])
def test_one_partition_follows_the_model_in_any_steps(grace_ms, steps, tmp_path, monkeypatch):
    monkeypatch.setattr(keyed_state, "SMALL_STATE_ROWS", 0)
    rng, now_ms, events = random.Random(grace_ms + steps), 100, []
    for number in range(600):
        now_ms += rng.choice((0, 1, 1, 2, 9))
        behind_ms = rng.choice((0, 0, rng.randrange(12), rng.randrange(70)))
        events.append(order(now_ms - behind_ms, rng.choice("aab"), amount=number))
    text = COUNTS.format(f"5 MILLISECONDS, GRACE PERIOD {grace_ms} MILLISECONDS", "")
    query = SteppedQuery(plan_of_text(text.replace(" AS n", " AS n, LATEST_BY_OFFSET(amount) AS x")), tmp_path)
    table, late, size = {}, 0, len(events) // steps
    for first in range(0, len(events), size):
        late += query.step(events[first : first + size]).late
        table |= dict(query.records())
    result = {key: list(json.loads(value).values()) for key, value in table.items() if value}
    assert (result, late) == model_sessions(events, 5, grace_ms)
    assert late


def test_overdue_records_move_the_start_of_an_open_session_one_after_another(tmp_path):
    query = counting(tmp_path, "10 MILLISECONDS, GRACE PERIOD 0 SECONDS")
    updates = changes(query, *map(order, (100, 90, 70, 80, 70, 59)))[::2]
    assert updates == [("a", 100, 100, 1), ("a", 90, 100, 2), ("a", 80, 100, 3), ("a", 70, 100, 4)]
    assert query.last.late == 2


def test_push_query_names_the_session_of_a_tombstone(tmp_path):
    text = "SELECT item, WINDOWSTART, WINDOWEND, COUNT_DISTINCT(amount) FROM orders WINDOW SESSION (1 SECOND)"
    query = SteppedQuery(plan_of_text(f"{text} GROUP BY item EMIT CHANGES"), tmp_path)
    query.rows(order(100))
    assert query.rows(order(200), order(300, amount=2)) == [
        ("a", 100, 100, None),
        ("a", 100, 200, 1),
        ("a", 100, 200, None),
        ("a", 100, 300, 2),
    ]


def step_with_keys(query, *records):
    keys, values = zip(*records, strict=True)
    result = query.pipeline.step({"v": [chunk_of(values, keys)]}, query.partitions)
    return query.records(), result.unreadable


def test_session_keys_are_read_and_written_again(tmp_path):
    text = "CREATE STREAM s AS SELECT item, WINDOWEND - WINDOWSTART AS ms FROM visits PARTITION BY item"
    plan = plan_of_text(text, [VISITS.format("STREAM", "KEY")])
    key, reversed_key = session_key("a", 5, 12), session_key("a", 12, 5)
    given = (key, b"{}"), (key[-12:], b"{}"), (reversed_key, b"{}")
    assert step_with_keys(SteppedQuery(plan, tmp_path), *given) == ([(key, b'{"MS":7}')], 2)
    assert relation_from(json.loads(json.dumps(relation_document(plan.sink)))) == plan.sink
    assert len({topic_partition(plan.sink, session_key("a", start, 2 * start), 50) for start in range(20)}) == 1


def test_table_of_sessions_is_regrouped_without_its_replaced_sessions(tmp_path):
    text = "CREATE TABLE s AS SELECT item, COUNT(*) AS visits FROM visits GROUP BY item"
    query = SteppedQuery(plan_of_text(text, [VISITS.format("TABLE", "PRIMARY KEY")]), tmp_path)
    given = [(session_key("a", 1, end), value) for end, value in ((1, b"{}"), (2, b"{}"), (3, b"{}"), (1, None))]
    assert step_with_keys(query, *given) == ([(b"a", b'{"VISITS":%d}' % count) for count in (1, 2, 3, 2)], 0)


@pytest.mark.parametrize(
    ("window", "named"),
    [
        ("0 SECONDS", "gap"),
        ("1 HOUR, RETENTION 2 HOURS", "86,400,000 ms"),
        ("1 HOUR, RETENTION 2 DAYS, RETENTION 2 DAYS", "at most once"),
    ],
)
def test_impossible_window_is_refused(window, named):
    with pytest.raises(UsageError, match=named):
        plan_of_text(COUNTS.format(window, ""))
