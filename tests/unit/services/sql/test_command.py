"""`logctl sql` without a node: wrong input, and completion."""

from __future__ import annotations

import pytest
from support.command_runner import run_command

from logctl.cli.completion.complete import answer


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (["SELECT 1", "-f", "views.sql"], "cannot be combined with --file"),
        (["SELECT", "1"], "unexpected extra argument"),
        ([" ; /* nothing */"], "the argument contains no SQL statement"),
        ([], "stdin contains no SQL statement"),
        (["SELECT '\udcff'"], "not UTF-8"),
        (["-f", "missing.sql"], "missing.sql"),
        (["--strict", "run"], "must come after `run`"),
        (["SELECT 1", "--memory", "lots"], "--memory lots"),
        (["SELECT 1", "--memory", "1KiB"], "from 64MiB"),
        (["SELECT 1", "--allow-file", "missing.csv"], "missing.csv does not exist"),
        (["SHOW TOPICS", "--mask", "colour"], "masking rule 'colour'"),
        (["SELECT 1", "--overwrite"], "--overwrite requires --parquet"),
        (["SELECT 1", "--parquet", "missing/out.parquet"], "the folder missing does not exist"),
        (["SELECT 1", "--parquet", "."], "regular file"),
        (["SELECT 1; SELECT 2", "--parquet", "out.parquet"], "exactly one statement"),
        (["SELECT 1", "--parquet", "out.parquet", "-o", "csv"], "cannot be combined"),
        (["SELECT 1", "--plan", "plan.json"], "--plan cannot be combined"),
    ],
)
def test_wrong_input_is_refused_before_connecting(arguments, message, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    done = run_command("sql", "-b", "127.0.0.1:1", *arguments)
    assert (done.code, done.out) == (2, "")
    assert message in done.err


def test_the_shell_completes_options_behind_a_statement():
    assert answer(["sql", "SELECT 1", "--parq"]).startswith("--parquet\t")
    assert answer(["sql", "run", "--deta"]).startswith("--detach\t")
