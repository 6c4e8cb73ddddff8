"""The rules of joins, one case each: which rows meet, what comes of a row without a partner, and the result's key."""

import random
from collections import Counter

import pytest
from support.fakes.sql_steps import SteppedQuery, plan_of_text
from support.generators.sql_oracle import OracleEvent

from logctl.common.errors import UsageError
from logctl.services.sql.model.ksql.rules import FIRST_VERSION, FormerRule, QueryRules

pytestmark = pytest.mark.slow

HOUR_MS = 3_600_000
DECLARED = [
    *(f"CREATE STREAM {name} (k STRING KEY, v INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON')" for name in "abc"),
    *(
        f"CREATE TABLE {name} (k STRING PRIMARY KEY, v INT, ref STRING) "
        f"WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON')"
        for name in "xyz"
    ),
    *(
        f"CREATE {kind} {name} (k STRING {key}, v INT, ref BIGINT) "
        f"WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', TIMESTAMP='ref')"
        for kind, name, key in (("STREAM", "ta", "KEY"), ("STREAM", "tb", "KEY"), ("TABLE", "tx", "PRIMARY KEY"))
    ),
    "CREATE STREAM named (rowkey STRING KEY, v INT) WITH (KAFKA_TOPIC='named', VALUE_FORMAT='JSON')",
    *(
        f"CREATE {kind} {name} (k STRING {key}, v INT) "
        f"WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', WINDOW_TYPE='TUMBLING', WINDOW_SIZE='{size} SECONDS')"
        for kind, name, key, size in (
            ("STREAM", "wa", "KEY", 1),
            ("STREAM", "wb", "KEY", 1),
            ("STREAM", "wider", "KEY", 2),
            ("TABLE", "wx", "PRIMARY KEY", 1),
            ("TABLE", "wy", "PRIMARY KEY", 1),
        )
    ),
]
LOOKUP = "SELECT a.v, x.v FROM a {} JOIN x ON a.k = x.k EMIT CHANGES"
STREAMS = "SELECT a.v, b.v FROM a {} JOIN b WITHIN {} ON a.k = b.k EMIT CHANGES"


@pytest.fixture
def start(tmp_path):
    def start(statement, rules=None, **options):
        return SteppedQuery(plan_of_text(statement, DECLARED, rules), tmp_path, **options)

    return start


def row(topic, time_ms, v, key="k", ref=None):
    """Without `v`, a tombstone."""
    return OracleEvent(topic, 0, time_ms, key, None if v is None else {"v": v, "ref": ref})


def one_by_one(query, *events):
    """Return the rows of a step for each event, after each of which all partitions are idle."""
    rows = []
    for event in events:
        query.last = query.step([event], idle=query.partitions)
        rows += query.pipeline.rows()
    return rows


# ---- a stream with a table ----------------------------------------------------------------------------------------


def test_record_older_than_a_key_meets_its_first_version(start):
    query = start(LOOKUP.format("LEFT"))
    query.rows(row("x", 5, None), row("x", 10, 1), row("x", 20, 2), row("x", 30, None), row("x", 40, 3))
    records = [row("a", time_ms, time_ms) for time_ms in (1, 19, 20, 35, 40)]
    assert query.rows(*records) == [(1, 1), (19, 1), (20, 2), (35, None), (40, 3)]
    assert (query.last.unmatched, query.last.late, query.pipeline.state_rows()) == (1, 0, 1)


@pytest.mark.parametrize(("version", "met"), [(2, 1), (3, None)])
def test_record_after_a_long_stop_meets_no_row_that_was_added_later(start, version, met):
    query = start(LOOKUP.format("LEFT"), QueryRules(version), created_ms=100)
    query.catch_up(row("x", 50 * HOUR_MS, 1), row("a", 99, 7), row("a", 48 * HOUR_MS, 8))
    assert query.pipeline.rows() == [(7, 1), (8, met)]
    assert query.rows(row("a", 49 * HOUR_MS, 9)) == [(9, 1)]


def test_record_out_of_order_meets_the_version_of_its_partitions_time(start):
    query = start(LOOKUP.format(""))
    query.rows(row("x", 10, 1), row("x", 20, 2))
    assert query.rows(row("a", 48 * HOUR_MS, 7), row("a", 15, 8), row("a", 15, 9, "other")) == [(7, 2), (8, 2)]
    assert (query.last.unmatched, query.last.late) == (1, 0)


def test_live_record_meets_the_current_row_whatever_its_time(start):
    query, keys = start(LOOKUP.format("LEFT")), ("updated", "deleted", "back")
    query.catch_up(*(row("x", 10, 1, key) for key in keys), row("x", 20, None, "back"))
    query.catch_up(row("x", 90, 2, "updated"), row("x", 90, None, "deleted"), row("x", 90, 3, "back"))
    assert query.rows(*(row("a", 30, 7, key) for key in keys)) == [(7, 2), (7, None), (7, 3)]
    assert query.pipeline.state_rows() == 3


@pytest.mark.parametrize("is_one_step", [False, True])
@pytest.mark.parametrize(("kind", "met"), [("LEFT", [1, 2, 2, None, 3]), ("ASOF LEFT", [1] * 5)])
def test_record_with_an_old_time_meets_the_row_that_was_written_before_it(start, kind, met, is_one_step):
    query = start(f"SELECT x.v FROM ta {kind} JOIN x ON ta.k = x.k EMIT CHANGES", created_ms=0)
    table = [row("x", 1, 1), row("x", 100, 2), row("x", 110, None), row("x", 120, 3)]
    stream = [row("ta", written_ms, 7, ref=5) for written_ms in (99, 100, 109, 110, 130)]
    events = sorted(table + stream, key=lambda event: event.time_ms)
    assert (query.rows(*events) if is_one_step else one_by_one(query, *events)) == [(v,) for v in met]


def test_records_from_before_the_query_are_ordered_by_time_alone(start):
    query = start("SELECT tx.v FROM ta JOIN tx ON ta.k = tx.k EMIT CHANGES", created_ms=200)
    table = [row("tx", 100, 1, ref=10), row("tx", 101, 2, ref=20), row("tx", 102, 3, ref=30)]
    stream = [row("ta", 198, 7, ref=15), row("ta", 199, 7, ref=25), row("ta", 200, 7, ref=25)]
    assert query.rows(*table, *stream) == [(1,), (2,), (3,)]


def test_versions_of_the_same_time_are_told_apart_by_when_they_were_written(start):
    query = start("SELECT tx.v FROM a JOIN tx ON a.k = tx.k EMIT CHANGES", created_ms=0)
    query.rows(row("tx", 10, 1, ref=900), row("tx", 20, 2, ref=900), row("tx", 20, 3, ref=800))
    query.rows(row("tx", 30, 4, ref=900))
    assert query.rows(*(row("a", time_ms, 7) for time_ms in (15, 25, 35, 900))) == [(1,), (3,), (4,), (4,)]
    assert query.pipeline.state_rows() == 1


def test_pair_of_records_meets_the_row_that_was_written_before_the_later_record(start):
    select = "SELECT x.v FROM ta JOIN tb WITHIN 1 SECOND ON ta.k = tb.k JOIN x ON ta.k = x.k EMIT CHANGES"
    query = start(select, created_ms=0)
    query.rows(row("x", 1, 1), row("x", 100, 2), row("x", 200, 3), row("ta", 50, 7, ref=5))
    assert query.rows(row("tb", 150, 8, ref=5)) == [(2,)]


def test_table_records_from_the_preceding_offsets_on_are_ordered_by_time(start):
    query = start(LOOKUP.format(""))
    query.step([row("x", 10, 1), row("x", 20, 2), row("x", 30, 3)], preceding_offsets={("x", 0): 2})
    assert query.rows(row("a", 15, 7), row("a", 25, 8), row("a", 35, 9)) == [(7, 2), (8, 2), (9, 3)]


def test_unmatched_rows_of_a_backlog_meet_the_versions_of_their_time(start):
    query = start("SELECT a.v, x.v FROM a LEFT JOIN b WITHIN 1 SECOND ON a.k = b.k JOIN x ON a.k = x.k EMIT CHANGES")
    query.catch_up(row("x", 10, 1), row("x", 20, 2), row("x", 90, 3), row("a", 15, 7), row("a", 25, 8))
    query.step(idle=query.partitions)
    assert query.pipeline.rows() == [(7, 1), (8, 2)]
    assert one_by_one(query, row("a", 30, 9)) == [(9, 3)]


@pytest.mark.parametrize("is_removed", [False, True])
def test_day_old_tombstone_counts_as_removed_whether_or_not_a_step_removed_it(start, is_removed):
    query = start(LOOKUP.format(""))
    query.rows(row("x", 0, 1), row("x", 1, None), *[row("a", 25 * HOUR_MS, 7, "other")] * is_removed)
    assert query.rows(row("x", 30 * HOUR_MS, 2), row("a", 26 * HOUR_MS, 8)) == [(8, 2)]


@pytest.mark.parametrize(("kind", "version"), [("ASOF LEFT", 2), ("LEFT", FIRST_VERSION)])
def test_as_of_join_meets_only_the_version_of_each_rowtime(start, kind, version):
    rules = QueryRules(version)
    query = start(LOOKUP.format(kind), rules)
    query.catch_up(row("x", 10, 1), row("x", 20, 2), row("x", 30, None))
    records = [row("a", time_ms, time_ms) for time_ms in (9, 10, 29, 30, 19)]
    assert query.rows(*records) == [(9, None), (10, 1), (29, 2), (30, None), (19, 1)]
    assert query.last.unmatched == 2
    assert rules.kept == ({FormerRule.JOIN_AS_OF} if version == FIRST_VERSION else set())


def test_history_of_an_as_of_join_is_bounded_and_older_records_are_late(start):
    query = start(LOOKUP.format("ASOF"))
    query.rows(row("x", 0, 1), row("x", HOUR_MS, 2), row("x", 0, 3, "gone"), row("x", 1, None, "gone"))
    assert query.pipeline.state_rows() == 4
    assert query.rows(row("a", 25 * HOUR_MS, 7)) == [(7, 2)]
    assert query.pipeline.state_rows() == 1
    assert query.rows(row("a", 5, 8)) == [(8, 2)]
    assert query.last.late == 1


# ---- two streams --------------------------------------------------------------------------------------------------


def test_unmatched_row_comes_when_its_span_and_grace_have_passed(start):
    query = start(STREAMS.format("LEFT", "5 SECONDS GRACE PERIOD 1 SECOND"))
    assert one_by_one(query, row("a", 0, 7), row("b", 6_000, 1, "other")) == []
    assert one_by_one(query, row("b", 6_001, 1, "other")) == [(7, None)]
    assert query.last.unmatched == 1


def test_outer_join_without_grace_gives_the_unmatched_row_at_once_and_the_pair_later(start):
    query = start(STREAMS.format("FULL", "5 SECONDS"))
    events = row("a", 0, 1), row("b", 0, 2), row("a", 1, 3), row("b", 9_000, 4)
    assert one_by_one(query, *events) == [(1, None), (1, 2), (3, 2), (None, 4)]


def test_unmatched_row_waits_for_a_side_that_is_read_later(start):
    query = start(STREAMS.format("LEFT", "5 SECONDS"))
    assert query.rows(row("a", 100, 1), row("a", 100, 2, "other")) == []
    assert query.rows(row("b", 100, 3, "third")) == []
    assert query.rows(row("b", 100, 4)) == [(1, 4)]
    query.step(idle=query.partitions)
    assert query.pipeline.rows() == [(2, None)]


@pytest.mark.parametrize("kind", ["INNER", "LEFT"])
def test_record_out_of_order_finds_its_partner_without_a_grace_period(start, kind):
    query = start(STREAMS.format(kind, "30 SECONDS"))
    one_by_one(query, row("b", 15_000, 1), row("a", 100_000, 2, "other"))
    assert one_by_one(query, row("a", 10_000, 3)) == [(3, 1)]
    assert query.last.late == 0


def test_late_record_of_an_outer_join_comes_without_its_partner(start):
    query = start(STREAMS.format("LEFT", "1 SECOND GRACE PERIOD 1 SECOND"))
    one_by_one(query, row("b", 0, 1), row("b", 3_001, 2, "other"))
    assert one_by_one(query, row("a", 0, 3)) == [(3, None)]
    assert (query.last.late, query.last.unmatched) == (1, 1)


def test_inner_join_counts_a_record_when_its_range_has_passed_without_a_partner(start):
    query = start(STREAMS.format("INNER", "1 SECOND"))
    query.rows(row("a", 0, 1), row("b", 0, 2), row("a", 0, 3, "a"), row("b", 0, 4, "b"))
    assert query.last.unmatched == 0
    assert (query.rows(row("a", 1_001, 5, "c"), row("b", 1_001, 6, "c")), query.last.unmatched) == ([(5, 6)], 2)


def test_range_of_a_right_join_lies_around_the_right_record(start):
    query = start(STREAMS.format("RIGHT", "(0 SECONDS, 2 SECONDS)"))
    assert one_by_one(query, row("a", 0, 1), row("b", 1_000, 2), row("a", 3_000, 3)) == [(None, 2), (3, 2)]


def test_former_outer_join_has_no_grace_and_drops_late_records(start):
    rules = QueryRules(FIRST_VERSION)
    query = start(STREAMS.format("LEFT", "1 SECOND"), rules)
    assert one_by_one(query, row("a", 0, 1)) == []
    assert one_by_one(query, row("b", 1_001, 2), row("a", 0, 3)) == [(1, None)]
    assert (query.last.late, rules.kept) == (1, {FormerRule.JOIN_GRACE})
    assert start(STREAMS.format("INNER", "1 SECOND"), rules).step().unmatched is None


def test_windows_after_a_join_without_grace_close_without_delay(start):
    query = start(
        "SELECT a.k, COUNT(*) FROM a JOIN b WITHIN 1 SECOND ON a.k = b.k "
        "WINDOW TUMBLING (SIZE 5 SECONDS) GROUP BY a.k EMIT FINAL"
    )
    assert one_by_one(query, row("a", 0, 1), row("b", 1, 2), row("a", 5_000, 3)) == [("k", 1)]
    assert (one_by_one(query, row("b", 2, 4)), query.last.late) == ([], 1)


def test_keys_of_different_integer_types_match(tmp_path):
    declared = "CREATE STREAM t (v BIGINT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON')"
    select = "SELECT a.v, t.v FROM a JOIN t WITHIN 1 SECOND ON a.v = t.v EMIT CHANGES"
    query = SteppedQuery(plan_of_text(select, [*DECLARED, declared]), tmp_path)
    query.rows(*(row("a", 0, -v) for v in range(3000)))
    assert query.rows(row("t", 0, -5)) == [(-5, -5)]


# ---- tables -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        ("INNER", [(1, 2), None, None]),
        ("LEFT", [(1, None), (1, 2), None, None]),
        ("RIGHT", [(1, 2), (None, 2), (None, 2), None]),
        ("FULL", [(1, None), (1, 2), (None, 2), (None, 2), None]),
    ],
)
def test_join_of_tables_follows_both_rows_under_their_key(start, kind, expected):
    key = "ROWKEY" if kind == "FULL" else "x.k"
    query = start(f"CREATE TABLE r AS SELECT {key} AS k, x.v, y.v FROM x {kind} JOIN y ON x.k = y.k")
    rows = one_by_one(query, row("x", 0, 1), row("y", 1, 2), row("x", 2, None), row("x", 3, None), row("y", 4, None))
    assert rows == [("k", *(values or (None, None))) for values in expected]
    assert (query.pipeline.state_rows(), query.last.unmatched) == (0, None)


def test_change_of_a_referenced_row_changes_each_row_that_refers_to_it(start):
    query = start("CREATE TABLE r AS SELECT x.k, y.v FROM x JOIN y ON x.ref = y.k")
    assert query.rows(row("x", 0, 0, "1", "p"), row("x", 0, 0, "2", "p"), row("x", 0, 0, "3")) == []
    assert query.rows(row("y", 5, 7, "p")) == [("1", 7), ("2", 7)]
    assert query.rows(row("x", 1, 0, "1", "q")) == [("1", None)]
    assert query.rows(row("y", 6, None, "p"), row("y", 7, 8, "q")) == [("2", None), ("1", 8)]
    assert [(change.time_ms, change.is_tombstone) for change in query.pipeline.changes()] == [(6, True), (7, False)]


def random_rows(seed, topics):
    rng = random.Random(seed)
    return [
        row(
            rng.choice(topics), number * 100 - rng.choice((0, 0, 3000)) + 3000, v, rng.choice("pqrs"), rng.choice("pqt")
        )
        for number in range(90)
        for v in [None if rng.random() < 0.25 else number]
    ]


@pytest.mark.parametrize("seed", range(2))
def test_three_tables_give_the_join_of_their_last_rows(start, seed):
    query = start("CREATE TABLE r AS SELECT z.k, x.v, y.v, z.v FROM x LEFT JOIN y ON x.ref = y.k JOIN z ON z.k = x.k")
    events, result = random_rows(seed, "xyz"), {}
    for end in range(15, len(events) + 1, 15):
        result |= {key: tuple(values) for key, *values in query.rows(*events[end - 15 : end])}
        x, y, z = ({event.key: event.value for event in events[:end] if event.topic == topic} for topic in "xyz")
        assert {key: values for key, values in result.items() if values != (None,) * 3} == {
            key: (left["v"], (y.get(left["ref"]) or {}).get("v"), z[key]["v"])
            for key, left in x.items()
            if left and z.get(key)
        }


# ---- three inputs, and keys ---------------------------------------------------------------------------------------


def test_three_streams_give_the_same_rows_in_any_order_of_reading(start):
    select = (
        "SELECT a.v, b.v, c.v FROM a LEFT JOIN b WITHIN 1 SECOND GRACE PERIOD 1 SECOND ON a.k = b.k "
        "FULL JOIN c WITHIN 1 SECOND ON c.k = a.k EMIT CHANGES"
    )
    events, results = random_rows(1, "abc"), []
    for steps in (
        [events],
        [[event for event in events if event.topic == topic] for topic in "cab"],
        [events[:40], events[40:]],
    ):
        query = start(select)
        rows = [joined for step in steps for joined in query.rows(*step)]
        query.step(idle=query.partitions)
        results.append(Counter(rows + query.pipeline.rows()))
    assert results[0] == results[1] == results[2]
    assert len({tuple(v is None for v in joined) for joined in results[0]}) == 5


def test_later_join_on_the_key_of_an_outer_join_needs_no_row_of_the_named_side(start):
    query = start("SELECT a.v, x.v, y.v FROM a LEFT JOIN x ON a.k = x.k JOIN y ON x.k = y.k EMIT CHANGES")
    assert query.rows(row("y", 0, 2), row("a", 1, 1)) == [(1, None, 2)]


@pytest.mark.parametrize(("version", "key"), [(2, "k"), (FIRST_VERSION, None)])
def test_result_has_the_joins_key_although_the_selected_side_is_missing(start, version, key):
    query = start("CREATE STREAM r AS SELECT x.k, a.v FROM a LEFT JOIN x ON a.k = x.k", QueryRules(version))
    assert query.rows(row("a", 0, 1)) == [(key, 1)]


@pytest.mark.parametrize(
    ("clauses", "keys"),
    [
        ("* FROM a JOIN x ON a.k = x.k JOIN y ON a.k = y.k", ["A_K"]),
        ("y.k, x.k, a.v FROM a JOIN x ON a.k = x.k JOIN y ON y.k = a.k", ["X_K"]),
        ("* FROM a JOIN x ON a.k = x.k JOIN y ON x.ref = y.k", ["X_REF"]),
        ("* FROM a JOIN x ON a.k = x.k JOIN b WITHIN 1 DAY ON a.v + 1 = b.v + 1", ["ROWKEY"]),
        ("* FROM a FULL JOIN named WITHIN 1 DAY ON k = rowkey", ["ROWKEY_1"]),
        ("y.v, a.v FROM a JOIN x ON a.k = x.k JOIN y ON a.k = y.k PARTITION BY y.v", ["Y_V"]),
    ],
)
def test_key_of_the_result_is_that_of_the_last_join(clauses, keys):
    sink = plan_of_text(f"CREATE STREAM r AS SELECT {clauses}", DECLARED).sink
    assert [column.name for column in sink.key_columns] == keys


def test_former_join_calls_its_key_rowkey_in_any_case():
    statement = "CREATE STREAM r AS SELECT * FROM a FULL JOIN named WITHIN 1 DAY ON a.k = named.rowkey"
    assert plan_of_text(statement, DECLARED, QueryRules(FIRST_VERSION)).sink.columns[0].name == "ROWKEY"


@pytest.mark.parametrize(("kind", "left", "right"), [("STREAM", "wa", "wb"), ("TABLE", "wx", "wy")])
def test_windowed_keys_match_only_in_the_same_window(start, kind, left, right):
    within = "WITHIN 1 HOUR" if kind == "STREAM" else ""
    query = start(f"CREATE {kind} r AS SELECT l.k, l.v, r.v FROM {left} l RIGHT JOIN {right} r {within} ON l.k = r.k")
    first, second = ("k" + "\0" * 7 + last_byte for last_byte in "\0\1")
    changes = []
    for event in (row(left, 0, 1, first), row(right, 1, 2, second), row(right, 2, 3, first)):
        one_by_one(query, event)
        changes += [(change.values, change.window_start_ms) for change in query.pipeline.changes()]
    assert changes == [(("k", None, 2), 1), (("k", 1, 3), 0)]


@pytest.mark.parametrize(
    ("clauses", "named"),
    [
        ("a RIGHT JOIN x ON a.k = x.k", "RIGHT JOIN of a stream with a table"),
        ("a ASOF JOIN b WITHIN 1 DAY ON a.k = b.k", "ASOF JOIN needs"),
        ("x FULL JOIN y ON x.ref = y.k", "FULL JOIN of two tables on a foreign key"),
        ("x JOIN y ON x.v = y.k", "INTEGER and STRING"),
        ("x JOIN y WITHIN 1 DAY ON x.k = y.k", "WITHIN needs two streams"),
        ("x JOIN y ON x.k = y.k JOIN z ON x.ref = z.k", "first join of tables"),
        ("x JOIN y ON x.ref = y.k JOIN z ON y.k = z.k", "first join of tables"),
        ("x FULL JOIN y ON x.k = y.k JOIN z ON x.k = z.k", "first join of tables"),
        ("x JOIN y ON x.k = y.k JOIN a WITHIN 1 DAY ON x.k = a.k", "a table first and a stream second"),
        ("a JOIN x ON a.k = x.k JOIN y ON a.k = x.k", "only the columns of Y"),
        ("a JOIN x ON a.k = x.k JOIN y ON a.k + x.k = y.k", "one earlier input"),
        ("a JOIN x ON a.k = x.k JOIN x again ON a.k = again.k", "topic x with itself"),
        ("wa JOIN x ON wa.k = x.k", "same windows"),
        ("wa JOIN wider WITHIN 1 DAY ON wa.k = wider.k", "same windows"),
        ("wa JOIN wb WITHIN 1 DAY ON wa.v = wb.v", "key column of both sides"),
    ],
)
def test_join_is_refused_by_name(clauses, named):
    with pytest.raises(UsageError, match=named):
        plan_of_text(f"SELECT * FROM {clauses} EMIT CHANGES", DECLARED)
