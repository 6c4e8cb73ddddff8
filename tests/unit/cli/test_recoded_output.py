"""Output into a pipe that PowerShell decodes with the console's code page."""

import json
import sys

import pytest

from logctl.cli.shell import output, streams
from logctl.common.system import console


@pytest.fixture(autouse=True)
def legacy_pipe(monkeypatch):
    monkeypatch.setattr(console, "may_recode_stdout", lambda: True)


def test_json_survives_the_code_page():
    assert json.loads(output.as_json(["jörg"]).encode().decode("cp850")) == ["jörg"]


@pytest.mark.parametrize(("text", "warnings"), [("plain", 0), ("jörg", 1)])
def test_other_output_is_unchanged_and_warns_once(capfd, text, warnings):
    with streams._writer(1, sys.__stdout__, raises=True) as stream:
        stream.buffer.write(text.encode())
        stream.buffer.write(text.encode())
    printed = capfd.readouterr()
    assert (printed.out, printed.err.count("warning:")) == (text * 2, warnings)
