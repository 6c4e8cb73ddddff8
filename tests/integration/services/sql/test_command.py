"""`logctl sql` against a node: inputs, options, changes, Ctrl-C and the prompt."""

from __future__ import annotations

import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import termios
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from support.clusters.node import running_node
from support.command_runner import CommandResult, run_command

ORDERS = (
    'a:{"customer": "alice", "amount": 3, "card": "4111"}\n'
    'b:{"customer": "bob", "amount": 5, "card": "5500"}\n'
    'a:{"customer": "alice", "amount": 4, "card": "4111"}\n'
)
TOTALS = "SELECT customer, sum(amount) AS total FROM orders GROUP BY 1 ORDER BY 1"
ENDLESS = "SELECT count(*) FROM range(1000000000000000) WHERE hash(range) = 1"
LOGCTL = [sys.executable, "-m", "logctl"]


def stream(name: str) -> str:
    return f"CREATE STREAM {name} (customer VARCHAR, amount INT) WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON')"


@pytest.fixture(scope="module")
def address(tmp_path_factory) -> Iterator[str]:
    with running_node(tmp_path_factory.mktemp("node")) as node:
        for topic, records in (("orders", ORDERS), ("mixed", 'a:{"n": 1}\nb:{"n": 2}\nc:{"n": \n')):
            assert run_command("topic", "create", topic, "-b", node.address).code == 0
            produce = ("record", "produce", topic, "--key-separator", ":", "-b", node.address)
            assert run_command(*produce, stdin=records.encode()).code == 0
        yield node.address


@pytest.fixture
def environment(address, tmp_path) -> dict[str, str]:
    homes = {"XDG_STATE_HOME": str(tmp_path / "state"), "XDG_CONFIG_HOME": str(tmp_path / "config")}
    return {**os.environ, **homes, "LOGCTL_BOOTSTRAP_SERVER": address}


@pytest.fixture
def sql(environment):
    def run(*arguments: str, code: int = 0, stdin: bytes = b"", **variables: str) -> CommandResult:
        done = run_command("sql", *arguments, stdin=stdin, env=environment | variables)
        assert done.code == code, done.err
        return done

    return run


@pytest.mark.smoke
def test_an_adhoc_query(sql):
    done = sql(TOTALS)
    assert (done.out, done.err) == ("customer  total\nalice         7\nbob           5\n", "")


class TestAdhocQueries:
    def test_scripts_come_from_files_as_saved_and_from_stdin(self, sql, tmp_path):
        script = f"-- totals; by customer\r\n{TOTALS};\r\nSELECT 'ä;'"
        (tmp_path / "a.sql").write_text(script, encoding="utf-8-sig")
        expected = "alice,7\nbob,5\nä;\n"
        assert sql("-f", str(tmp_path / "a.sql"), "-o", "csv", "--no-headers").out == expected
        assert sql("-o", "csv", "--no-headers", stdin=script.encode("utf-8-sig")).out == expected

    def test_a_script_stops_at_its_first_failure_and_names_the_line(self, sql):
        done = sql("-o", "name", stdin=b"SELECT 1;\n\nSELECT colour FROM orders;\nSELECT 3", code=2)
        assert done.out == "1\n"
        assert done.err.startswith("error: stdin, statement at line 3: ")
        assert "\\x0a" not in done.err

    def test_unreadable_records_are_counted_and_make_the_result_incomplete(self, sql):
        done = sql("SELECT sum(n) AS n FROM mixed", "-o", "json", code=4)
        assert (done.json["rows"], done.json["complete"]) == ([{"n": 3}], False)
        accepted = sql("SELECT sum(n) AS n FROM mixed", "--no-strict", "-o", "json")
        assert "offset 2" in accepted.err
        assert (accepted.json["notices"], accepted.json["complete"]) == (accepted.err.splitlines(), False)
        assert sql("SELECT sum(n) FROM mixed", "--strict", code=1).out == ""

    def test_masks_of_the_flag_and_the_properties_add_up(self, sql):
        masks = ("--mask", "value:$.card", "-X", "logctl.mask=value:$.customer")
        text = sql("SELECT card, customer, _value FROM orders", *masks).out
        assert "***" in text
        assert not re.search("4111|alice", text)

    def test_parquet_is_written_and_files_are_read_only_when_named(self, sql, tmp_path, monkeypatch):
        monkeypatch.chdir(tmp_path)
        assert sql(TOTALS, "--parquet", "totals.parquet").out == ""
        assert "--overwrite" in sql(TOTALS, "--parquet", "totals.parquet", code=2).err
        sql(f"{TOTALS} LIMIT 1", "--parquet", "totals.parquet", "--overwrite")
        query = "SELECT customer FROM 'totals.parquet'"
        assert sql(query, "--allow-file", "totals.parquet", "-o", "name").out == "alice\n"
        assert sql(query, code=2).out == ""


class TestChanges:
    def test_a_dry_run_changes_nothing_and_its_plan_can_be_carried_out(self, sql):
        script = f"{stream('planned')}; CREATE STREAM derived AS SELECT * FROM planned"
        plan = sql(script, "--dry-run", "--exit-code", "-o", "json", code=3).data
        assert "PLANNED" not in sql("SHOW STREAMS").out
        sql("--plan", "-", stdin=plan)
        assert {"PLANNED", "DERIVED"} <= set(sql("SHOW STREAMS", "-o", "name").out.split())

    def test_a_syntax_error_anywhere_stops_a_script_before_its_first_change(self, sql):
        assert "statement 3: " in sql(f"{stream('early')}; SELECT 1; CREATE STREAM", code=2).err
        assert "EARLY" not in sql("SHOW STREAMS").out

    def test_read_only_refuses_changes_and_answers_adhoc_queries(self, sql):
        done = sql(f"{TOTALS}; {stream('refused')}", code=5, LOGCTL_READ_ONLY="1")
        assert "alice" in done.out

    def test_set_holds_for_later_statements_and_a_push_query_writes_json_lines(self, sql):
        push = "SELECT amount FROM pushed EMIT CHANGES LIMIT 2"
        sql(stream("pushed"))
        for arguments in ([f"SET 'auto.offset.reset'='earliest'; {push}"], [push, "--from-beginning"]):
            lines = sql(*arguments, "-o", "json").out.splitlines()
            assert list(map(json.loads, lines)) == [{"AMOUNT": 3}, {"AMOUNT": 5}]


class PromptTerminal:
    def __init__(self, descriptor: int, process: subprocess.Popen) -> None:
        self.process = process
        self._descriptor = descriptor
        self._unread = ""

    def type(self, keys: str) -> None:
        os.write(self._descriptor, keys.encode())

    def until(self, wanted: str) -> None:
        """Consumes the output up to the text."""
        while wanted not in self._unread:
            assert select.select([self._descriptor], [], [], 60)[0], f"waited for {wanted!r} in {self._unread!r}"
            self._unread += os.read(self._descriptor, 1 << 16).decode(errors="replace")
        self._unread = self._unread.partition(wanted)[2]


@contextmanager
def at_terminal(environment: dict[str, str]) -> Iterator[PromptTerminal]:
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (24, 100))
    variables = environment | {"TERM": "xterm", "PROMPT_TOOLKIT_NO_CPR": "1"}
    with subprocess.Popen([*LOGCTL, "sql"], stdin=theirs, stdout=theirs, stderr=theirs, env=variables) as process:
        try:
            yield PromptTerminal(ours, process)
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)


def test_the_prompt_completes_and_outlives_errors_and_ctrl_c(environment, tmp_path):
    with at_terminal(environment) as terminal:
        terminal.until("sql>")
        terminal.type("SELECT max(amount) * 111\rFROM ord\t")
        terminal.until("ers")
        terminal.type(" WHERE cust\t")
        terminal.until("omer")
        terminal.type(" = 'alice';\r")
        terminal.until("444")
        terminal.until("sql>")
        terminal.type("SELECT * FROM missing;\r")
        terminal.until("error: ")
        terminal.until("sql>")
        terminal.type(f"SELECT 5 * 111; {ENDLESS};\r")
        terminal.until("1 row in")
        terminal.process.send_signal(signal.SIGINT)
        terminal.until("the SQL statement was interrupted")
        terminal.until("sql>")
        terminal.type("SELECT 6 * 111;\r")
        terminal.until("666")
        terminal.until("sql>")
        terminal.type("\x04")
        assert terminal.process.wait(60) == 0
    first = (tmp_path / "state" / "logctl" / "sql-history").read_text().splitlines()[0]
    assert json.loads(first) == "SELECT max(amount) * 111\nFROM orders WHERE customer = 'alice';"


@pytest.mark.parametrize(("number", "code"), [(signal.SIGINT, 130), (signal.SIGTERM, -signal.SIGTERM)])
def test_a_signal_ends_a_push_query_and_leaves_no_temporary_file(sql, environment, tmp_path, number, code):
    sql(stream("followed"))
    (temporary := tmp_path / "temporary").mkdir()
    command = [*LOGCTL, "sql", "SELECT amount FROM followed EMIT CHANGES", "--from-beginning", "-o", "name"]
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen(command, env=environment | {"TMPDIR": str(temporary)}, text=True, **pipes) as process:
        try:
            assert process.stdout.readline() == "3\n"
            process.send_signal(number)
            assert process.wait(60) == code
        finally:
            process.kill()
        assert "Traceback" not in process.stderr.read()
    assert list(temporary.iterdir()) == []
