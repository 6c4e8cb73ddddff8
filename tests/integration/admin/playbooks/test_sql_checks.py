"""Checks on the result of an ad-hoc query."""

from __future__ import annotations

import os
import threading
from collections.abc import Iterator

import pytest
from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.common.errors import Cancelled
from logctl.services.sql.admin.playbook_check import query_rows

HEAD = "name: trial\ndescription: For a test.\nparameters:\n  who: {type: text, description: A name., default: x}\n"
ORDERS = b'{"customer": "alice", "amount": 3}\n{"customer": "o\'neil", "amount": 5}\n'


@pytest.fixture(scope="module")
def address(tmp_path_factory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        for topic, records in (("orders", ORDERS), ("mixed", ORDERS + b'{"amount": \n')):
            assert run_command("topic", "create", topic, "-b", node.address).code == 0
            assert run_command("record", "produce", topic, "-b", node.address, stdin=records).code == 0
        yield node.address


@pytest.fixture
def play(address, tmp_path):
    def run(steps: str, *arguments: str) -> CommandResult:
        (path := tmp_path / "trial.yaml").write_text(f"{HEAD}steps:\n{steps}")
        environment = {**os.environ, "XDG_STATE_HOME": str(tmp_path)}
        return run_command("playbook", "run", str(path), "-y", "-b", address, *arguments, env=environment)

    return run


class TestRuns:
    def test_a_check_reads_the_rows_and_so_does_its_message(self, play):
        steps = """\
  - sql: SELECT sum(amount) AS total FROM orders WHERE customer = ${who}
    check: rows[0].total == 5
    otherwise: ${who} has ordered ${rows[0].total}
"""
        assert play(steps, "-p", "who=o'neil").code == 0
        failed = play(steps, "-p", "who=alice")
        assert failed.code != 0
        assert "alice has ordered 3" in failed.out + failed.err

    def test_an_adhoc_query_behind_a_change_is_asked_when_it_is_reached(self, play):
        done = play("""\
  - {change: topic create, with: {topic: fresh}}
  - {sql: "SELECT count(*) AS n FROM fresh", check: "rows[0].n == 0"}
  - {sql: "FROM orders", until: size(rows) == 3, deadline: 100ms, otherwise: "only ${size(rows)} orders"}
""")
        assert done.code != 0
        assert "only 2 orders" in done.err

    @pytest.mark.parametrize(
        ("query", "message"), [("SELECT amount FROM mixed", "offset 2"), ("FROM range(1001)", "than 1,000 rows")]
    )
    def test_no_condition_is_judged_on_a_part(self, play, query, message):
        done = play(f"  - {{sql: {query}, check: 'true'}}\n")
        assert done.code != 0
        assert message in done.out + done.err

    def test_masks_hold(self, play):
        steps = "  - sql: SELECT DISTINCT customer FROM orders\n    check: rows.map(r, r.customer) == ['***']\n"
        assert play(steps, "-X", "logctl.mask=value:$.customer").code == 0

    def test_numbers_that_expressions_cannot_hold_become_text(self, address):
        query = "SELECT 2.00 AS a, 0.10 AS b, 0.12345678901234567890123 AS c, 1::HUGEINT << 64 AS d"
        with open_session(ClusterTarget(address), 30) as session:
            [row] = query_rows(session, query)
        assert row == {"a": 2, "b": 0.1, "c": "0.12345678901234567890123", "d": "18446744073709551616"}

    def test_cancelling_the_run_ends_its_query(self, address):
        with open_session(ClusterTarget(address), 30) as session:
            threading.Timer(0.3, session.deadline.cancel).start()
            with pytest.raises(Cancelled):
                query_rows(session, "SELECT count(*) FROM range(1000000000000000) WHERE hash(range) = 1")
