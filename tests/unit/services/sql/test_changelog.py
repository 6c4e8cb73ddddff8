"""The entries of a changelog give the state back, whatever its types and changes, and stay in proportion to it."""

import random

import pytest
from support.fakes.sql_changelog import MemoryChangelog, state_text

from logctl.services.sql.model.continuous import changelog
from logctl.services.sql.model.continuous.changelog_entries import StateMismatch
from logctl.services.sql.model.continuous.event_time import EventTime
from logctl.services.sql.model.continuous.keyed_state import KeyedState
from logctl.services.sql.model.continuous.step_tables import StepTables
from logctl.services.sql.model.database import open_database

pytestmark = pytest.mark.slow

VALUES = {
    "HUGEINT": ["170141183460469231731687303715884105727", "-170141183460469231731687303715884105727"],
    "BIGNUM": [f"'-{'9' * 60}'"],
    "DOUBLE[]": ["['-0.0', 'nan', '-inf', '4.9e-324', NULL]", "[]"],
    "VARCHAR": ["''", "'a' || chr(0) || '\U0001f600'", "repeat('x', 100000)"],
    'MAP(VARCHAR, STRUCT("a b" DECIMAL(38, 9)[], y BLOB))': ["MAP{'k': ([0.000000001], '\\xFF'), '': NULL}", "MAP{}"],
    "STRUCT(t TIME, s TIMESTAMP, d DATE, b BOOLEAN)[]": [
        "[('23:59:59.999999', '0001-01-01 00:00:00.000001', '9999-12-31', true), (NULL, NULL, NULL, NULL), NULL]"
    ],
}


class Tables:
    """Two state tables with the key `k`."""

    def __init__(self, folder, value_type="VARCHAR"):
        self.database = open_database(folder, threads=1)
        EventTime.create_table(self.database)
        tables, values = StepTables(self.database), {"v": value_type, "_expires_ms": "BIGINT"}
        self.changes = tables.changes
        self.states = [KeyedState(tables, name, {"k": "BIGINT"}, values) for name in ("state_b", "state_a")]

    def text(self):
        return state_text(self.database, self.changes.tables)


def rows(first, end, value="'v'", expires_ms=0):
    return f"(SELECT range AS k, {value} AS v, {expires_ms} AS _expires_ms FROM range({first}, {end}))"


def logged(log, change=lambda: None):
    log.before_step()
    change()
    log.after_step()


@pytest.fixture
def small_snapshots(monkeypatch):
    monkeypatch.setattr(changelog, "SPARE_BYTES", 5000)
    monkeypatch.setattr(changelog, "COPY_BYTES", 1500)


@pytest.mark.parametrize("value_type", VALUES)
def test_every_value_is_restored_exactly(value_type, tmp_path):
    first, second = Tables(tmp_path, value_type), Tables(tmp_path, value_type)
    log = MemoryChangelog(first.database, first.changes)
    for value in (*VALUES[value_type], "NULL"):
        logged(log, lambda value=value: first.states[0].insert(rows(0, 2, f"CAST({value} AS {value_type})")))
    log.restore(second.database, second.changes)
    assert second.text() == first.text()


@pytest.mark.parametrize("seed", [1, 2])
def test_random_changes_are_restored_before_during_and_after_snapshots(seed, tmp_path, small_snapshots):
    rng, tables = random.Random(seed), Tables(tmp_path)
    tables.states[0].insert(rows(0, 200, expires_ms=30))  # before the query has a changelog
    log, restored_in_snapshot = MemoryChangelog(tables.database, tables.changes), set()
    for step in range(50):
        log.before_step()
        for state in rng.choices(tables.states, k=2):
            keys = rows(first := rng.randrange(200), first + rng.randrange(20), f"'{step}'", step + rng.randrange(20))
            match rng.randrange(6):
                case 0:
                    state.take(keys, "taken")
                case 1:
                    state.update(keys, "v = v || '+'")
                case 2:
                    state.remove_expired(step) if step % 2 else state.take_expired(step, "taken")
                case _:
                    state.insert(keys)
        EventTime({"l": {0: step, 7: 1}, "r": {}}, step).store(tables.database)
        log.after_step()
        if log.position.complete and rng.random() < 0.25:
            restored_in_snapshot.add(log.position.snapshot is not None)
            before, tables = tables.text(), Tables(tmp_path)
            log.restore(tables.database, tables.changes)
            assert tables.text() == before
    assert restored_in_snapshot == {False, True}


def test_the_changelog_follows_the_size_of_the_state(tmp_path, small_snapshots):
    tables = Tables(tmp_path)
    [state, _], log, sizes = tables.states, MemoryChangelog(tables.database, tables.changes), []
    logged(log, lambda: state.insert(rows(0, 2000)))
    state_bytes = log.position.complete.plain_bytes
    for _ in range(60):
        logged(log, lambda: state.update(rows(0, 200), "v = 'w'"))
        sizes.append(log.position.complete.plain_bytes)
    assert max(sizes) < 4.5 * state_bytes  # twice the state, a copy, the steps during the copy, and the headers
    assert 2 < log.snapshots < 10
    logged(log, lambda: state.remove_expired(0))
    for _ in range(3):
        logged(log)
    assert log.position.complete.plain_bytes < state_bytes / 10


def test_a_change_that_bypasses_the_changelog_is_noticed(tmp_path):
    first, second = Tables(tmp_path), Tables(tmp_path)
    log = MemoryChangelog(first.database, first.changes)
    logged(log, lambda: first.states[0].insert(rows(0, 3)))
    first.database.execute("DELETE FROM state_b WHERE k = 0")
    logged(log, first.states[0].count)
    with pytest.raises(StateMismatch, match="state_b"):
        log.restore(second.database, second.changes)
