"""Getting continuous queries back from a backup, without doubled or skipped results. No SQL service runs."""

from __future__ import annotations

import re
import shlex

import pytest
from support.clients.sql_statements import LARGE, ORDERS, TOTALS, SqlOperator, order

from logctl.embedded import Node
from logctl.services.sql.model.definitions import DEFINITIONS_TOPIC


class LostCluster:
    """A backup of the query LARGE, which has read one of three orders, and an empty cluster."""

    def __init__(self, old: SqlOperator, new: SqlOperator) -> None:
        self.old, self.new, self.store = old, new, old.home / "store"
        self.store.mkdir()
        old.produce("orders", *[order("a", 5)] * 3)
        old.apply(ORDERS, LARGE)
        self.query = old.query("LARGE")

    def save(self, *, has_run: bool = True) -> None:
        if has_run:
            self.old.produce("LARGE", order("a", 5))
            self.old.run("group", "reset", self.query.group_id, "--topic", "orders:0", "--to-offset", "1", "-y")
        self.old.run("backup", "create", "--store", str(self.store))

    def restore(self, *options: str) -> str:
        return self.new.run("backup", "restore", "--store", str(self.store), "-y", *options).err

    def follow(self, text: str, command: str) -> str:
        """Run the first printed command that starts with these words."""
        return self.new.run(*shlex.split(re.findall(f"`logctl ({command}.*?)`", text)[0]), "-y").err


@pytest.fixture
def lost(operator, tmp_path):
    with Node() as node:
        yield LostCluster(operator, SqlOperator(node.bootstrap_servers, tmp_path))


def starts(advice: str) -> set[str]:
    return set(re.findall(r"--from (\w+)", advice))


def test_the_printed_commands_bring_a_query_back_at_its_next_record(lost) -> None:
    lost.save()
    advice = lost.follow(lost.restore(), "backup restore")
    assert starts(advice) == {"earliest", "committed"}
    lost.follow(advice, r"sql query restart \S+ --from committed")
    assert lost.new.query("LARGE").start_offsets == {"orders": (1, 0)}


@pytest.mark.parametrize(
    ("has_run", "earlier", "start"),
    [(True, (), "committed"), (True, ("--no-groups",), "latest"), (False, (), "committed"), (True, None, "committed")],
    ids=["restored offsets", "no offsets", "no results", "no topics yet"],
)
def test_records_are_skipped_only_if_results_would_be_doubled_otherwise(lost, has_run, earlier, start) -> None:
    lost.save(has_run=has_run)
    if earlier is not None:
        lost.restore(*earlier)
    assert starts(lost.restore("--topic", DEFINITIONS_TOPIC)) == {"earliest", start}


def test_a_script_stops_before_it_doubles_restored_results(lost) -> None:
    lost.save()
    restored = lost.restore()
    refusal = lost.new.run("sql", stdin=f"{ORDERS};\n{LARGE};\n{TOTALS};", code=5).err
    assert "--allow sql-results-doubled" in refusal
    assert not lost.new.definitions().queries
    lost.follow(restored, "backup restore")
    assert lost.new.query("LARGE").id == lost.query.id


def test_a_create_is_refused_only_if_it_would_double_results(operator) -> None:
    operator.run("topic", "create", "LARGE")
    operator.produce("LARGE", order("a", 5))
    operator.apply(ORDERS, LARGE)  # has no input yet
    operator.produce("orders", order("a", 5))
    operator.sql("DROP STREAM large", "-y")
    assert "--allow sql-results-doubled" in operator.run("query", "apply", LARGE, "-y", code=5).err
    assert "twice" not in operator.apply("SET 'auto.offset.reset' = 'latest'", LARGE).err
    operator.sql("DROP STREAM large", "-y")
    operator.sql(LARGE, "--allow", "sql-results-doubled")


def test_an_insert_warns_of_results_that_no_present_query_has_written(operator) -> None:
    operator.run("topic", "create", "merged")
    for topic in ("orders", "merged"):
        operator.produce(topic, order("a", 5))
    operator.apply(ORDERS, ORDERS.replace("orders", "merged"))
    assert "twice" in operator.sql("INSERT INTO merged SELECT * FROM orders").err
    assert "twice" not in operator.sql("INSERT INTO merged SELECT * FROM orders WHERE amount > 9").err
