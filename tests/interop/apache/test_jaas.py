"""sasl.jaas.config says the same here as to Apache's clients."""

from __future__ import annotations

import base64
import subprocess
from pathlib import Path

import pytest
from support.java import compile_java, java_command

from logctl.common.errors import UsageError
from logctl.security.sasl import jaas

MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
OPTIONS = {
    "double quotes": 'username="ann" password="p;=w"',
    "single quotes": "username='reports' password='plum=7;x'",
    "one kind within the other": """username="o'neil" password='say "x"'""",
    "escapes": r"""username="a\"b" password='c\'d\\e\tf\161\1011'""",
    "blanks": 'username = "ann"\n\t password\t=\t" x "',
    "comments": "username='ann' /* of the\n team */ password='x//y' // really",
    "bare": "username=ann password=secret_1",
    "letters": 'username="jörg" password="schlüssel 😀"',
    "no value": "username='ann' password",
}


@pytest.fixture(scope="module")
def theirs() -> dict[str, str]:
    questions = (base64.b64encode(_whole(options).encode()).decode() for options in OPTIONS.values())
    command = java_command("ReadJaas", compile_java([Path(__file__).parent / "java" / "ReadJaas.java"]))
    done = subprocess.run(command, input="\n".join(questions), capture_output=True, text=True, check=True)
    return dict(zip(OPTIONS, done.stdout.splitlines(), strict=True))


@pytest.mark.parametrize("name", OPTIONS)
def test_options_are_read_as_apache_reads_them(name: str, theirs: dict[str, str]) -> None:
    assert _ours(_whole(OPTIONS[name])) == theirs[name]


def _whole(options: str) -> str:
    return f"{MODULE} {options}\n;"


def _ours(text: str) -> str:
    try:
        options = jaas.parse(text).options
    except UsageError:
        return "!"
    return " ".join(("=", *(f"{name}:{base64.b64encode(options[name].encode()).decode()}" for name in sorted(options))))
